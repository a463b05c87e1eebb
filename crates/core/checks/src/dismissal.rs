//! A person's decision that one finding is harmless.
//!
//! It names the finding by the digest of its content, so the finding returns when that content changes. In a cluster
//! it is a mute whose rule is [`Dismissal::rule`], and so has the reason, the end, the scope, the approvers and the
//! audit of any mute. Without a cluster it is a line of a file.

use catalogue::findings::{Finding, Match, Severity};

use crate::Inventory;
use crate::judge::{is_related, is_tree};

/// What stands before the digest in a rule.
const RULE_START: &str = "finding:";
const DIGEST_LETTERS: usize = 32;

/// One dismissed finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dismissal {
    digest: String,
    /// Whether it also holds for a sign of high severity.
    covers_high: bool,
}

impl Dismissal {
    /// The rule of the mute that dismisses this match.
    pub fn rule(found: &Match) -> String {
        format!("{RULE_START}{}", found.digest)
    }

    /// None: the rule is that of a mute for alerts.
    pub fn of_rule(rule: &str, covers_high: bool) -> Option<Dismissal> {
        let digest = rule.strip_prefix(RULE_START)?;
        let is_digest = digest.len() == DIGEST_LETTERS && digest.bytes().all(|byte| byte.is_ascii_hexdigit());
        is_digest.then(|| Dismissal {
            digest: digest.to_ascii_lowercase(),
            covers_high,
        })
    }

    /// The line of a file that dismisses this match. The reason and the place are for people.
    pub fn line(found: &Match, reason: &str) -> String {
        // A host chooses the place, and must not add a line of its own with it.
        let note = format!("{reason} ({})", found.place).replace(char::is_control, " ");
        format!("{} {note}\n", Dismissal::rule(found))
    }

    /// Reads a file of [`Dismissal::line`]s. It may have empty lines, and comments that begin with `#`.
    ///
    /// # Errors
    /// The first line that is none of these.
    pub fn read_lines(text: &str) -> Result<Vec<Dismissal>, String> {
        let lines = text.lines().map(str::trim).zip(1..);
        let entries = lines.filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
        entries
            .map(|(line, number)| {
                let entry = line.split_once(char::is_whitespace);
                entry
                    .and_then(|(rule, _reason)| Dismissal::of_rule(rule, true))
                    .ok_or_else(|| {
                        format!("line {number} must be `{RULE_START}DIGEST`, followed by a reason")
                    })
            })
            .collect()
    }

    /// Whether a finding can be dismissed by itself. The summary of a folder has no content of its own, and what is
    /// only related to a sign goes with that sign.
    pub fn applies_to(finding: &Finding) -> bool {
        !is_tree(finding) && !is_related(finding)
    }

    fn covers(&self, found: &Match) -> bool {
        self.digest == found.digest && (self.covers_high || found.severity != Severity::High)
    }
}

impl Inventory {
    /// Takes the dismissed matches out. Returns how many things those were, as several checks can hold for one.
    pub fn dismiss(&mut self, dismissals: &[Dismissal]) -> u64 {
        let is_dismissed = |found: &mut Match| dismissals.iter().any(|one| one.covers(found));
        let digests = self
            .matches
            .extract_if(.., is_dismissed)
            .map(|found| found.digest);
        std::collections::BTreeSet::from_iter(digests).len() as u64
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::Check;

    fn high_sign(text: &str) -> Match {
        let check = Check::parse(include_str!("../../../../library/checks/starts-from-temp.yaml")).unwrap();
        check.describe(&json!({"path": "/etc/a\nb", "line": 1, "text": text}), None)
    }

    /// How many things are dismissed, and the details of those that stay.
    fn dismiss(dismissals: &[Dismissal]) -> (u64, Vec<String>) {
        let mut inventory = Inventory {
            matches: vec![
                high_sign("/tmp/a"),
                high_sign("/tmp/a"),
                high_sign("/tmp/a --changed"),
            ],
            ..Inventory::default()
        };
        let count = inventory.dismiss(dismissals);
        (
            count,
            inventory.matches.into_iter().map(|found| found.detail).collect(),
        )
    }

    #[test]
    fn dismissal_covers_one_content_and_a_high_sign_only_if_it_may() {
        let rule = Dismissal::rule(&high_sign("/tmp/a"));
        let [approved, unapproved] = [true, false].map(|high| Dismissal::of_rule(&rule, high).unwrap());
        assert_eq!(dismiss(&[approved]), (1, vec!["/tmp/a --changed".to_owned()]));
        assert_eq!(dismiss(&[unapproved]).0, 0);
        assert_eq!(Dismissal::of_rule("5710", true), None);
    }

    #[test]
    fn file_has_a_reason_for_each_dismissal_and_names_a_wrong_line() {
        let sign = high_sign("/tmp/a");
        let text = format!("# Ours\r\n\r\n{}", Dismissal::line(&sign, "our build"));
        assert_eq!(dismiss(&Dismissal::read_lines(&text).unwrap()).0, 1);
        let error = Dismissal::read_lines(&format!("{text}{}", Dismissal::rule(&sign))).unwrap_err();
        assert!(error.starts_with("line 4 "), "{error}");
    }
}
