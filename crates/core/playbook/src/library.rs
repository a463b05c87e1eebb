//! Playbooks that come with Cordon, each with its tests.

use embedded::{Collection, Files};

use crate::compat::editions;

/// What stands before a name to mean the library's playbook.
pub const PREFIX: &str = "library:";

/// Every playbook of the library: (name, text), sorted by name.
pub fn all() -> Files {
    Collection::Playbooks.files()
}

/// The text of the playbook of this name.
pub fn find(name: &str) -> Option<&'static str> {
    Collection::Playbooks.text(name)
}

/// Whether a text is one of the library, today's or a frozen one.
pub fn has_text(text: &str) -> bool {
    for_level(text, u32::MAX).is_some()
}

/// The text that a cluster of this feature level gets in place of a text of the library. It is never a newer one.
/// None: the text is not from the library.
pub fn for_level(text: &str, level: u32) -> Option<&'static str> {
    let editions = editions().into_iter().chain([(u32::MAX, all())]);
    let mut all =
        editions.flat_map(|(level_max, playbooks)| playbooks.iter().map(move |one| (level_max, one)));
    let (_, (name, _)) = all.clone().find(|(_, (_, known))| *known == text)?;
    all.find(|(level_max, (other, known))| other == name && (level <= *level_max || *known == text))
        .map(|(_, (_, known))| *known)
}

/// The test file of the playbook of this name.
pub fn tests(name: &str) -> Option<&'static str> {
    Collection::PlaybookTests.text(name)
}
