//! Counts the lines that name a sought address or account and give no row, so that a search does not deny them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

use super::Selection;
use crate::formats::records::mentions;
use crate::formats::records::messages::PROGRAMS;
use crate::formats::sshd;
use crate::table::Gaps;
use crate::table::system::disk::shown;

/// These programs only accompany a login, a job or a change of an account that another message records.
#[rustfmt::skip]
const COMPANIONS: [&str; 10] = [
    "(systemd)", "atd", "chage", "chfn", "dbus-daemon", "groupdel", "login", "polkitd", "runuser", "unix_chkpwd",
];

#[derive(Default)]
pub(super) struct Unread<'a> {
    pub addresses: BTreeSet<IpAddr>,
    accounts: Vec<&'a str>,
    /// By file.
    counts: BTreeMap<String, u64>,
}

impl<'a> Unread<'a> {
    pub fn new(selection: &Selection<'a>) -> Self {
        let terms = selection
            .sought("mentions")
            .or(selection.sought("remote_address"));
        Unread {
            addresses: terms
                .iter()
                .flatten()
                .filter_map(|term| term.parse().ok())
                .collect(),
            accounts: selection.sought("user").unwrap_or_default(),
            counts: BTreeMap::new(),
        }
    }

    /// Each line that can count has one of these.
    pub fn words(&self) -> impl Iterator<Item = String> {
        let addresses = self
            .addresses
            .iter()
            .flat_map(|address| mentions::spellings(&address.to_string()));
        addresses.chain(self.accounts.iter().map(|name| (*name).to_owned()))
    }

    pub fn has_address(&self, line: &str) -> bool {
        !self.addresses.is_empty() && mentions::addresses(line).any(|found| self.addresses.contains(&found))
    }

    /// Takes a message of an auth log that gave no row. The known programs log much that needs none, such as the end
    /// of a connection.
    pub fn check_message(&mut self, path: &Path, program: &str, message: &str) {
        let is_known =
            PROGRAMS.contains(&program) || COMPANIONS.contains(&program) || sshd::is_program(program);
        if is_known && !message.starts_with("Accepted p") && !message.contains("COMMAND=") {
            return;
        }
        let mut words = message.split(|letter: char| !letter.is_alphanumeric() && !"-_./".contains(letter));
        let has_account = !message.starts_with("pam_")
            && words.any(|word| self.accounts.contains(&word.trim_end_matches('.')));
        if has_account || self.has_address(message) {
            self.count(path);
        }
    }

    pub fn count(&mut self, path: &Path) {
        *self.counts.entry(shown(path)).or_default() += 1;
    }

    pub fn finish(self, gaps: &mut Gaps) {
        for (path, count) in self.counts {
            let noun = if count == 1 { "line" } else { "lines" };
            gaps.add(format!("{count} {noun} of {path}"), "not_understood");
        }
    }
}
