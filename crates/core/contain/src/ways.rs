//! Lists the ways back of a story, each with the items that close it. A way is listed whether or not it has an item.

use std::collections::BTreeSet;

use catalogue::contain::{Change, Item, ProposedWay, Step, WayKind};
use catalogue::findings::Severity;
use catalogue::measure::Subject;
use catalogue::table::processes::Process;
use catalogue::trace::{Credential, Detail, Exposure, Indicator, IndicatorKind, Verdict};
use checks::judge::grouped;
use serde_json::json;

use crate::draft::{Draft, change_of, id};
use crate::files::{Identity, WRITTEN};
use crate::{host_of, of_kinds, rows, rows_on, short};

impl Draft<'_> {
    pub(crate) fn ways(&self) -> Vec<ProposedWay> {
        let mut ways = Vec::from_iter(self.open_entries().into_iter().map(|entry| ProposedWay {
            closed_by: entry.offers.into_iter().map(|offer| vec![offer.id]).collect(),
            ..way(WayKind::Entry, entry.host, "", entry.text, [])
        }));
        if self.story.verdict != Verdict::Explained {
            ways.extend(self.items.iter().filter_map(|item| self.way_of_item(item)));
            ways.extend(self.removed_keys());
            ways.extend(
                self.story
                    .credentials
                    .iter()
                    .filter_map(|one| self.way_of_secret(one)),
            );
            ways.extend(self.accounts_without_item());
            ways.extend(self.written_files());
        }
        ways.extend(self.signs(&ways));
        ways.extend_from_slice(&self.provider_ways);
        let mut seen = BTreeSet::new();
        ways.retain(|way| seen.insert(way.id.clone()));
        ways.sort_by_key(|way| way.kind);
        ways
    }

    /// The way of an item that closes it alone. Both have the same id.
    fn way_of_item(&self, item: &Item) -> Option<ProposedWay> {
        let (kind, text) = match &item.change {
            _ if !self.traced.contains(&item.id) => return None,
            Change::Keys { user, fingerprint } => (WayKind::Credential, self.describe_key(user, fingerprint)),
            Change::Accounts { user } => (WayKind::Credential, format!("The account {}", short(user))),
            Change::Passwords { user, .. } => {
                (WayKind::Credential, format!("The password of {}", short(user)))
            }
            Change::AccessKeys { key_id, .. } => {
                // Only one of the connections leads to the account that has the key.
                let same = self.items.iter().filter(
                    |other| matches!(&other.change, Change::AccessKeys { key_id: key, .. } if key == key_id),
                );
                return Some(ProposedWay {
                    closed_by: same.map(|other| vec![other.id.clone()]).collect(),
                    ..way(
                        WayKind::Credential,
                        &item.hosts[0],
                        key_id,
                        format!("The access key {key_id}"),
                        [],
                    )
                });
            }
            Change::Processes { processes: [key], .. } => {
                let process = rows_on(&self.survey.processes, &item.hosts[0])
                    .iter()
                    .find(|process| process.pid == key.pid)
                    .filter(|process| !only_waits(process))?;
                (
                    WayKind::Process,
                    format!("Process {} ({})", key.pid, short(&process.name)),
                )
            }
            _ => return None,
        };
        Some(ProposedWay {
            id: item.id.clone(),
            kind,
            text,
            hosts: item.hosts.clone(),
            connection: None,
            closed_by: vec![vec![item.id.clone()]],
            measure: None,
        })
    }

    fn describe_key(&self, user: &str, fingerprint: &str) -> String {
        format!(
            "The key {} of the account {}",
            self.habits_of_key(fingerprint).name,
            short(user)
        )
    }

    /// The story's keys that Cordon has removed, maybe for another incident. This one relies on that too.
    fn removed_keys(&self) -> Vec<ProposedWay> {
        let watched = self.keys_to_watch();
        let mut ways = Vec::<ProposedWay>::new();
        for (host, measure @ (kind, subject)) in rows(&self.survey.measures) {
            let Subject::Key { user, fingerprint } = kind.parse_subject(subject) else {
                continue;
            };
            let is_back = rows_on(&self.survey.keys, host)
                .iter()
                .any(|key| key.fingerprint == fingerprint && key.user.as_deref() == Some(user));
            if is_back || !watched.contains_key(fingerprint) {
                continue;
            }
            match ways.iter_mut().find(|way| way.measure.as_ref() == Some(measure)) {
                Some(known) => known.hosts.push(host.to_owned()),
                None => ways.push(ProposedWay {
                    measure: Some(measure.clone()),
                    ..way(
                        WayKind::Credential,
                        host,
                        subject,
                        self.describe_key(user, fingerprint),
                        [],
                    )
                }),
            }
        }
        ways
    }

    /// A stolen credential that only people can replace.
    fn way_of_secret(&self, secret: &Credential) -> Option<ProposedWay> {
        let (host, place) = (secret.host.as_str(), short(&secret.place));
        let text = match (&secret.fingerprint, &secret.account) {
            _ if secret.exposure == Exposure::Readable || !self.exists(secret) => return None,
            (Some(fingerprint), _) => {
                rows(&self.survey.keys)
                    .find(|(_, key)| key.fingerprint == *fingerprint && key.user.is_none())?;
                format!("The SSH certificate authority {fingerprint}")
            }
            (None, Some(user)) if self.has_account_item(host, user) => return None,
            (None, Some(user)) => format!("The password of {}", short(user)),
            (None, None) if secret.place == "/etc/shadow" => {
                let has_no_hash = self.survey.accounts.contains_key(host)
                    && self
                        .users_on(host)
                        .all(|(_, user)| matches!(user.password_status, Some("locked" | "not_set")));
                (!has_no_hash).then(|| format!("The passwords whose hashes are in {place}"))?
            }
            (None, None) => format!("The passwords and tokens in {place}"),
        };
        Some(way(WayKind::Credential, host, &secret.place, text, []))
    }

    fn has_account_item(&self, host: &str, account: &str) -> bool {
        self.items_on(host)
            .any(|item| matches!(&item.change, Change::Accounts { user } | Change::Passwords { user, .. } if user == account))
    }

    /// Root cannot be disabled, and a host that did not answer may still have an account.
    fn accounts_without_item(&self) -> impl Iterator<Item = ProposedWay> {
        let all = of_kinds(
            self.story,
            &[IndicatorKind::Account, IndicatorKind::ChangedAccount],
        );
        let is_open = |one: &&Indicator| {
            let is_locked =
                one.detail == Some(Detail::NewPassword) && self.has_account_item(host_of(one), &one.value);
            (one.value == "root" && !is_locked) || !self.survey.accounts.contains_key(host_of(one))
        };
        all.filter(is_open).map(|one| {
            let text = format!("The account {}, which the intruder changed", short(&one.value));
            way(WayKind::Credential, host_of(one), &one.value, text, [])
        })
    }

    fn written_files(&self) -> impl Iterator<Item = ProposedWay> {
        let all = of_kinds(self.story, &WRITTEN);
        let lasting =
            all.filter(|file| matches!(file.detail, None | Some(Detail::Moved)) && !self.is_mended(file));
        lasting.map(|file| {
            let (host, path) = (host_of(file), file.value.as_str());
            if self.identity_of(file) == Identity::Older {
                let text = format!(
                    "A file that the intruder wrote as {}, in a root folder or mount of their own",
                    short(path)
                );
                return way(WayKind::Implant, host, path, text, []);
            }
            // A check offers to remove each line of such a file, also the team's own.
            let (firm, offered): (Vec<_>, Vec<_>) = self
                .items_of_file(host, path)
                .partition(|item| item.is_default() || self.traced.contains(&item.id));
            let measure = self.removed_line(host, path).filter(|_| firm.is_empty()).cloned();
            let items = if firm.is_empty() && measure.is_none() {
                offered
            } else {
                firm
            };
            let text = match (file.kind, &file.moved_from) {
                (IndicatorKind::File, _) => format!("The file {}", short(path)),
                (_, Some(home)) => format!("The renaming of {} to {}", short(home), short(path)),
                (_, None) => format!("The change of {}", short(path)),
            };
            ProposedWay {
                measure,
                ..way(WayKind::Implant, host, path, text, items)
            }
        })
    }

    /// The findings that are not about one of the `known` ways.
    fn signs(&self, known: &[ProposedWay]) -> Vec<ProposedWay> {
        let is_known = |item: &&Item| {
            known
                .iter()
                .any(|way| way.closed_by.iter().any(|ids| ids.contains(&item.id)))
        };
        let groups = grouped(&self.survey.findings).filter(|group| group[0].severity > Severity::Low);
        let signs = groups.filter_map(|group| {
            let (first, found) = (&group[0], &group[0].r#match);
            let remedies = group
                .iter()
                .flat_map(|one| one.r#match.remedies.iter().chain(one.if_hostile.iter().flatten()));
            let changes = Vec::from_iter(remedies.filter_map(change_of));
            // The quarantine of a file and the removal of its line stand in for each other.
            let is_for = |item: &Item, change: &Change| {
                item.change == *change
                    || (change.path().is_some()
                        && item.change.path() == change.path()
                        && [item.change.step(), change.step()].contains(&Step::Files))
            };
            let items = Vec::from_iter(
                self.items_on(&first.host)
                    .filter(|item| changes.iter().any(|change| is_for(item, change))),
            );
            let text = format!("{}: {}", found.title.trim_end_matches('.'), short(&found.place));
            let is_put_back = self.items_on(&first.host).any(|item| {
                matches!(&item.change, Change::Moves { path, to, .. } if [path.as_text(), to.as_text()].contains(&found.place.as_str()))
            });
            (!is_put_back && (items.is_empty() || !items.iter().all(is_known)))
                .then(|| way(WayKind::Sign, &first.host, &first.id, text, items))
        });
        signs.collect()
    }

    fn items_on(&self, host: &str) -> impl Iterator<Item = &Item> {
        self.items
            .iter()
            .filter(move |item| item.hosts.iter().any(|one| one == host))
    }

    /// The items that change a file, or stop its unit.
    pub(crate) fn items_of_file(&self, host: &str, path: &str) -> impl Iterator<Item = &Item> {
        self.items_on(host).filter(move |item| match &item.change {
            Change::Units { unit } => self.file_of_unit(host, unit) == Some(path),
            change => change.path().is_some_and(|own| own.as_text() == path),
        })
    }
}

/// The system's own `sleep` runs nothing. One is often left over when a script is ended, and must not page.
fn only_waits(process: &Process) -> bool {
    let is_system_sleep = process.exe.ends_with("/bin/sleep") && process.provenance == Some("packaged");
    let has_only_system_libraries = process.foreign_libraries.as_ref().is_some_and(Vec::is_empty);
    is_system_sleep && has_only_system_libraries && process.tracer.is_none()
}

/// A way on one host, which all of `items` close together. `subject` tells it from the others of its kind.
fn way<'a>(
    kind: WayKind,
    host: &str,
    subject: &str,
    text: String,
    items: impl IntoIterator<Item = &'a Item>,
) -> ProposedWay {
    let ids = Vec::from_iter(items.into_iter().map(|item| item.id.clone()));
    ProposedWay {
        id: id(&json!([kind, host, subject])),
        kind,
        text,
        hosts: vec![host.to_owned()],
        connection: None,
        closed_by: Vec::from_iter(Some(ids).filter(|ids| !ids.is_empty())),
        measure: None,
    }
}
