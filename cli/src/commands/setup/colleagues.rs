//! Proposes who is who, from the comments of the keys that open the hosts' accounts.
//!
//! It changes nothing. An intruder's key has a comment too, so a person must read the proposal.

use std::collections::{BTreeMap, BTreeSet};

use adhoc::job::Job;
use catalogue::table::Row as _;
use catalogue::table::ssh_keys::SshKey;
use client::Client;
use serde::Serialize;
use serde_json::Map;

use crate::args::HostFlags;
use crate::commands::{hosts, trace};
use crate::error::Result;
use crate::output::{Output, clean};

/// A team's keys are the same on most hosts, and `setup` must stay quick in a large fleet.
const HOSTS_MAX: usize = 50;
const WAIT_MS: u64 = 10_000;
/// The most keys that the text names.
const NAMED_MAX: usize = 20;
/// The endings of the names that computers give themselves. `ssh-keygen` writes those into comments.
const LOCAL_DOMAINS: [&str; 5] = [".home", ".internal", ".lan", ".local", ".localdomain"];

/// A key whose owner Cordon cannot ask yet.
#[derive(Debug, Serialize)]
pub(super) struct Colleague {
    fingerprint: String,
    accounts: BTreeSet<String>,
    comment: String,
    /// None: the comment has no mail address.
    recipient: Option<String>,
}

/// `known` has the accounts and keys whose owners Cordon asks already.
pub(super) async fn propose(
    out: Output,
    client: &mut Client,
    known: &BTreeSet<String>,
) -> Result<Vec<Colleague>> {
    let online = hosts::agents(client, &HostFlags::default(), true, false).await?;
    let chosen = Vec::from_iter(online.iter().take(HOSTS_MAX).map(|agent| agent.id.clone()));
    if chosen.is_empty() {
        return Ok(Vec::new());
    }
    let with = Map::from_iter([("table".to_owned(), SshKey::TABLE.name.into())]);
    let mut job = Job::action("who-is-who", &catalogue::HOST_QUERY, with)?;
    job.wait_for_hosts(WAIT_MS);
    job.set_hosts(chosen);
    let (rows, _) = trace::rows_of::<SshKey>(out, client, job).await?;
    Ok(of_keys(rows.into_iter().map(|(_, key)| key), known))
}

fn of_keys(keys: impl Iterator<Item = SshKey>, known: &BTreeSet<String>) -> Vec<Colleague> {
    let mut by_key = BTreeMap::new();
    // A key with a forced command belongs to a program.
    for key in keys.filter(|key| !key.options.contains("command=")) {
        let Some(account) = key.user else { continue };
        let colleague = by_key.entry(key.fingerprint.clone()).or_insert(Colleague {
            fingerprint: key.fingerprint,
            accounts: BTreeSet::new(),
            recipient: mail_address(&key.comment).map(|address| format!("email:{address}")),
            comment: key.comment,
        });
        colleague.accounts.insert(account);
    }
    let is_open = |colleague: &Colleague| {
        !known.contains(&colleague.fingerprint) && colleague.accounts.is_disjoint(known)
    };
    by_key.into_values().filter(is_open).collect()
}

/// It goes into a command that people copy, so it may have no character that a shell reads.
fn mail_address(comment: &str) -> Option<&str> {
    let words = comment.split_whitespace();
    words
        .map(|word| word.trim_matches(['<', '>', '(', ')']))
        .find(|word| {
            let is_plain = word
                .chars()
                .all(|letter| letter.is_ascii_alphanumeric() || "@._+-".contains(letter));
            word.split_once('@').is_some_and(|(name, domain)| {
                let is_local = LOCAL_DOMAINS
                    .iter()
                    .any(|end| domain.to_ascii_lowercase().ends_with(end));
                is_plain && !name.is_empty() && name != "root" && domain.contains('.') && !is_local
            })
        })
}

/// Empty if there is nothing to propose.
pub(super) fn in_words(colleagues: &[Colleague]) -> String {
    if colleagues.is_empty() {
        return String::new();
    }
    let mut text = "Cordon asks the owner of a key about a doubtful login, if it knows how to reach them.\n\
        Run only the lines of the keys that you know: an intruder's key is listed too. Mail needs a connection: `cordon connection add smtp`.\n"
        .to_owned();
    for colleague in colleagues.iter().take(NAMED_MAX) {
        let accounts = Vec::from_iter(colleague.accounts.iter().map(String::as_str)).join(", ");
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || ":+/".contains(letter);
        let fingerprint = colleague.fingerprint.replace(|letter| !is_plain(letter), "");
        let about = format!("The key \"{}\" opens {accounts}.", colleague.comment);
        text += &format!("  # {}\n", clean(&values::escape::visible(&about)));
        let command = format!("cordon notice configure --ask {fingerprint}=");
        text += &match &colleague.recipient {
            Some(recipient) => format!("  {command}{recipient}\n"),
            None => format!("  # Add its owner's mail address to this: {command}email:\n"),
        };
    }
    if colleagues.len() > NAMED_MAX {
        text += &format!(
            "There are {} more keys. `-o json` lists all.\n",
            colleagues.len() - NAMED_MAX
        );
    }
    text + "\n"
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn colleagues_are_proposed_once_for_each_key_of_a_person_who_is_not_known() {
        let rows = [
            ("ann", "SHA256:a", "Ann <ann@example.com>", ""),
            ("root", "SHA256:a", "", ""),
            ("ben", "SHA256:b", "ben@Bens-MacBook.local", ""),
            ("cara", "SHA256:c", "cara@example.com", ""),
            ("backup", "SHA256:d", "ops@example.com", "command=\"rrsync /\""),
            ("eve", "SHA256:e", "eve@example.com;id\nid", ""),
        ];
        let keys = rows.into_iter().map(|(user, fingerprint, comment, options)| {
            let cells = json!({"kind": "key", "user": user, "fingerprint": fingerprint, "comment": comment, "options": options});
            SshKey::from_json(&cells)
        });
        let text = in_words(&of_keys(keys, &["cara".to_owned()].into()));
        let commands = text.lines().skip(2).filter(|line| !line.starts_with("  # "));
        assert_eq!(
            Vec::from_iter(commands),
            [
                "  cordon notice configure --ask SHA256:a=email:ann@example.com",
                "",
            ]
        );
        assert!(text.contains("opens ann, root."), "{text}");
        assert_eq!(text.matches("Add its owner's mail address").count(), 2, "{text}");
    }
}
