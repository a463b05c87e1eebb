//! The gaps of a check in words. docs/reference/table-sources.md explains all codes.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::findings::HostGap;
use client::view::Run;
use client::words::named;

use super::STEP;

/// The code of each table that only a running system has.
const NOT_ON_A_DISK: &str = "not_on_a_disk";

/// A line for each place that was not checked, with its hosts. A check without a cluster has no run.
pub(super) fn lines(run: Option<&Run>, gaps: &[HostGap]) -> Vec<String> {
    let mut by_gap: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
    for gap in gaps {
        let place = match gap.code.as_str() {
            NOT_ON_A_DISK => "what was running",
            _ => &gap.place,
        };
        by_gap
            .entry((place, gap.code.as_str()))
            .or_default()
            .insert(&gap.host);
    }
    let line = |((place, code), hosts): ((&str, &str), BTreeSet<&str>)| {
        let (hosts, why) = (named(&Vec::from_iter(hosts)), reason(code));
        match run.filter(|_| place.is_empty()) {
            Some(run) => format!(
                "Gap on {hosts}: {why}; see `cordon results {} --step {STEP}`",
                run.id
            ),
            None => format!("Gap on {hosts}: {place} ({why})"),
        }
    };
    by_gap.into_iter().map(line).collect()
}

/// A newer host may send a code that this program does not know, which is then shown as it is.
fn reason(code: &str) -> &str {
    match code {
        NOT_ON_A_DISK => "a disk has no processes, connections, mounts, containers or kernel to check",
        "command_not_run" => "sshd also takes keys from a command, which Cordon does not run",
        "denied" => "Cordon lacks the right to read it",
        "directory_service" => "accounts also come from a directory such as LDAP, which Cordon does not ask",
        "foreign_link" => "an account's link leads to a file that the account may not read",
        "malformed" => "it is damaged, and was read only in part",
        "no_baseline" => "the host has no baseline to compare with",
        "no_digest" => "its package has no hash to compare it with",
        "no_package_database" => "there is no database of dpkg or rpm to compare files with",
        "not_listed" => "the answer had no room for them",
        "not_responding" => "it is on a network share that does not answer",
        "not_started" => "the host was offline, or did not begin in time",
        "other_mount" => "it is a network share, which checks do not enter",
        "outside_policy" => "the host's policy keeps Cordon out of it",
        "secret" => "the host treats it as a secret file",
        "too_deep" => "its folders are nested too deeply",
        "too_large" => "it is too large to read",
        "too_many" => "it has more entries than a check reads",
        "unfinished" => "dpkg is running or was interrupted",
        "unsupported" => "Cordon cannot read this kind of content",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_are_in_words_and_those_of_a_disk_are_one_line() {
        let gaps = [
            ("table kernel", NOT_ON_A_DISK),
            ("table sockets", NOT_ON_A_DISK),
            ("/a", "too_large"),
            ("/b", "of_a_newer_host"),
        ];
        let gaps = gaps.map(|(place, code)| HostGap {
            host: "disk".to_owned(),
            place: place.to_owned(),
            code: code.to_owned(),
        });
        let expected = [
            "Gap on disk: /a (it is too large to read)",
            "Gap on disk: /b (of_a_newer_host)",
            "Gap on disk: what was running (a disk has no processes, connections, mounts, containers or kernel to check)",
        ];
        assert_eq!(lines(None, &gaps), expected);
    }
}
