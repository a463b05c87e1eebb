//! Playbooks that come with Cordon, each with its tests.

use crate::compat::EDITIONS;

/// Name, text and tests of each, sorted by name.
macro_rules! library {
    ($($name:literal),* $(,)?) => {
        const PLAYBOOKS: &[(&str, &str)] =
            &[$(($name, include_str!(concat!("../../../../library/playbooks/", $name, ".yaml")))),*];
        const TESTS: &[&str] = &[$(include_str!(concat!("../../../../library/playbooks/", $name, ".test.yaml"))),*];
    };
}

library![
    "check",
    "check-containers",
    "contain",
    "contain-propose",
    "contain-watch",
    "container-response",
    "cryptominer",
    "enrich-incident",
    "failed-logins",
    "hunt",
    "ioc-sweep",
    "isolate",
    "leaked-credential",
    "linux-triage",
    "login-response",
    "offboarding",
    "phishing-response",
    "ransomware-contain",
    "ransomware-response",
    "ransomware-restore",
    "ransomware-spread",
    "summary",
    "suspicious-login",
    "suspicious-process",
    "trace",
    "un-isolate",
    "webshell",
];

/// What stands before a name to mean the library's playbook.
pub const PREFIX: &str = "library:";

/// Every playbook of the library: (name, text), sorted by name.
pub fn all() -> &'static [(&'static str, &'static str)] {
    PLAYBOOKS
}

/// The text of the playbook of this name.
pub fn find(name: &str) -> Option<&'static str> {
    PLAYBOOKS
        .iter()
        .find(|(known, _)| *known == name)
        .map(|(_, text)| *text)
}

/// Whether a text is one of the library, today's or a frozen one.
pub fn has_text(text: &str) -> bool {
    for_level(text, u32::MAX).is_some()
}

/// The text that a cluster of this feature level gets in place of a text of the library. It is never a newer one.
/// None: the text is not from the library.
pub fn for_level(text: &str, level: u32) -> Option<&'static str> {
    let frozen = EDITIONS
        .iter()
        .map(|edition| (edition.level_max, edition.playbooks));
    let editions = frozen.chain([(u32::MAX, PLAYBOOKS)]);
    let mut all =
        editions.flat_map(|(level_max, playbooks)| playbooks.iter().map(move |one| (level_max, one)));
    let (_, (name, _)) = all.clone().find(|(_, (_, known))| *known == text)?;
    all.find(|(level_max, (other, known))| other == name && (level <= *level_max || *known == text))
        .map(|(_, (_, known))| *known)
}

/// The test file of the playbook of this name.
pub fn tests(name: &str) -> Option<&'static str> {
    let at = PLAYBOOKS.iter().position(|(known, _)| *known == name)?;
    TESTS.get(at).copied()
}
