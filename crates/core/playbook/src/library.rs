//! Playbooks that come with Cordon, each with its tests.

use embedded::{Collection, Files};
use sha2::{Digest as _, Sha256};

/// What stands before a name to mean the library's playbook.
pub const PREFIX: &str = "library:";

/// A line for each text that an older `cordon` sends as the library's: its SHA-256, and the playbook's name.
const EARLIER_TEXTS: &str = include_str!("earlier_texts.txt");

/// The playbooks that Cordon starts itself, with inputs that only it can give.
pub const INTERNAL: [&str; 5] = ["contain", "contain-propose", "contain-watch", "hold", "summary"];

/// Every playbook of the library: (name, text), sorted by name.
pub fn all() -> Files {
    Collection::Playbooks.files()
}

/// The text of the playbook of this name.
pub fn find(name: &str) -> Option<&'static str> {
    Collection::Playbooks.text(name)
}

/// The text that a coordinator starts in a cluster of this feature level. A cluster whose upgrade is not finished must
/// go on tracing incidents, watching for intruders and holding them, so those playbooks have texts for older levels.
pub fn find_for_level(name: &str, level: u32) -> Option<&'static str> {
    let older = [
        (4, Collection::PlaybooksOfLevel4),
        (5, Collection::PlaybooksOfLevel5),
    ];
    (older.into_iter().filter(|(highest, _)| level <= *highest))
        .find_map(|(_, collection)| collection.text(name))
        .or_else(|| find(name))
}

/// Whether a text is one of the library, today's or that of an earlier release.
pub fn has_text(text: &str) -> bool {
    if all().iter().any(|(_, known)| *known == text) {
        return true;
    }
    let sha256 = hex::encode(Sha256::digest(text));
    EARLIER_TEXTS.lines().any(|line| line.starts_with(&sha256))
}

/// The test file of the playbook of this name.
pub fn tests(name: &str) -> Option<&'static str> {
    Collection::PlaybookTests.text(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn find_for_level_gives_level_4_what_it_can_run() {
        for name in ["contain-propose", "contain-watch", "trace"] {
            let older = find_for_level(name, 4).unwrap();
            assert!(!crate::compile(older).unwrap().manifest.needs_level_5(), "{name}");
            assert_eq!(find_for_level(name, 6), find(name));
        }
        assert_eq!(find_for_level("isolate", 4), find("isolate"));
    }

    #[test]
    fn find_for_level_gives_level_5_what_it_can_run() {
        for name in ["contain", "hold", "trace"] {
            let older = find_for_level(name, 5).unwrap();
            assert!(!crate::compile(older).unwrap().manifest.needs_level_6(), "{name}");
            assert!(has_text(older), "{name}");
            assert_eq!(find_for_level(name, 6), find(name));
        }
    }

    #[test]
    fn has_text_knows_earlier_texts_and_no_changed_one() {
        for level in [4, 5] {
            let text = find_for_level("trace", level).unwrap();
            assert!(has_text(text));
            assert!(!has_text(&format!("{text}# changed\n")));
        }
    }
}
