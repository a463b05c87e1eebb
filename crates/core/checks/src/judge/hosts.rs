//! A verdict for each host, and their rank.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use catalogue::findings::{Finding, HostVerdict, JudgedHost, Severity, Signal};

use super::groups::{is_shared, is_sign};

/// The characters of a sign in a host's reason.
const SIGN_CHARS_MAX: usize = 160;

/// What is known about each host so far.
#[derive(Default)]
pub struct Hosts(BTreeMap<String, Standing>);

#[derive(Default)]
struct Standing {
    /// The title and the place of its gravest sign.
    sign: Option<String>,
    signs: usize,
    is_compromised: bool,
    /// How many signs it has that the other hosts of its kind lack: of high severity, and of any.
    own_signs: (usize, usize),
    changes: usize,
    rare_changes: usize,
    is_judged: bool,
    gaps: usize,
    /// How many of the gaps are limits that no check can overcome.
    limits: usize,
}

impl Hosts {
    pub fn add_gap(&mut self, host: &str, is_limit: bool) {
        let standing = self.0.entry(host.to_owned()).or_default();
        standing.gaps += 1;
        standing.limits += usize::from(is_limit);
    }

    /// Takes the ranked groups of a host.
    pub fn add(&mut self, host: &str, groups: &[Vec<Finding>]) {
        let standing = self.0.entry(host.to_owned()).or_default();
        standing.is_judged = true;
        for group in groups {
            let first = &group[0];
            if !is_sign(first) {
                standing.changes = group.len();
                standing.rare_changes = group
                    .iter()
                    .filter(|one| one.signals.contains(&Signal::Rare))
                    .count();
                continue;
            }
            let is_high = first.severity == Severity::High && !first.signals.contains(&Signal::Accepted);
            if standing.sign.is_none() || (is_high && !standing.is_compromised) {
                let words = format!("{}: {}", first.r#match.title, first.r#match.place);
                standing.sign = Some(values::shorten(&words, SIGN_CHARS_MAX).to_string());
            }
            standing.signs += 1;
            standing.is_compromised |= is_high;
            if !is_shared(first) {
                standing.own_signs.0 += usize::from(is_high);
                standing.own_signs.1 += 1;
            }
        }
    }

    /// The host to look at first comes first.
    pub fn ranked(self) -> Vec<JudgedHost> {
        let mut all = Vec::from_iter(self.0);
        all.sort_by_key(|(_, one)| {
            (
                one.verdict(),
                Reverse((one.own_signs, one.rare_changes, one.changes, one.signs)),
            )
        });
        let judged = |(host, standing): (String, Standing)| JudgedHost {
            host,
            verdict: standing.verdict(),
            reason: standing.reason(),
        };
        all.into_iter().map(judged).collect()
    }
}

impl Standing {
    fn verdict(&self) -> HostVerdict {
        match self {
            _ if self.is_compromised => HostVerdict::Compromised,
            _ if self.signs + self.changes > 0 => HostVerdict::Suspicious,
            _ if self.gaps > 0 => HostVerdict::Incomplete,
            _ => HostVerdict::NothingFound,
        }
    }

    fn reason(&self) -> String {
        if !self.is_judged {
            return "it was not checked".to_owned();
        }
        let counted = |count: usize, one: &str, many: &str| match count {
            0 => None,
            1 => Some(format!("1 {one}")),
            _ => Some(format!("{count} {many}")),
        };
        let parts = [
            self.sign.clone(),
            counted(self.signs.saturating_sub(1), "more sign", "more signs"),
            counted(
                self.rare_changes,
                "thing that its peers lack",
                "things that its peers lack",
            ),
            counted(
                self.changes - self.rare_changes,
                "change since the baseline",
                "changes since the baseline",
            ),
            counted(
                self.gaps - self.limits,
                "place was not checked",
                "places were not checked",
            ),
        ];
        match Vec::from_iter(parts.into_iter().flatten()) {
            parts if parts.is_empty() && self.limits > 0 => {
                "no sign of an intruder, within the limits of a disk or a directory".to_owned()
            }
            parts if parts.is_empty() => "no sign of an intruder".to_owned(),
            parts => parts.join("; "),
        }
    }
}
