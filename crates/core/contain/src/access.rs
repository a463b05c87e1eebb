//! Takes away the intruder's keys, passwords and accounts, and blocks their addresses.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::contain::{Change, Item};
use catalogue::findings::{Remedy, Removal};
use catalogue::trace::Certainty::{self, Inferred, Recorded};
use catalogue::trace::{Credential, Exposure, IndicatorKind};
use serde_json::json;

use crate::draft::{Draft, id};
use crate::{host_of, of_kinds, rows, rows_on, short};

impl Draft<'_> {
    /// One item for each key and name of an account, on all hosts that it opens.
    pub(crate) fn revoke_keys(&mut self) {
        let mut places = BTreeMap::<_, BTreeSet<_>>::new();
        for (host, key) in rows(&self.survey.keys) {
            match (
                &key.user,
                self.suspicion_of_key(&key.fingerprint, host, key.user.as_deref()),
            ) {
                (Some(user), Some((certainty, why))) => {
                    places
                        .entry((&key.fingerprint, user, certainty, why))
                        .or_default()
                        .insert(host.to_owned());
                }
                (None, Some(_)) => self.add_task(format!(
                    "Replace the SSH certificate authority {}, whose key the intruder could read.",
                    key.fingerprint
                )),
                (_, None) => {}
            }
        }
        for ((fingerprint, user, certainty, why), hosts) in places {
            let habits = self.habits_of_key(fingerprint);
            let uses = self.team_logins(&self.survey.uses, |row| {
                row.event.fingerprint() == Some(fingerprint) && row.user.as_ref() == Some(user)
            });
            self.add(Item {
                id: id(&json!([fingerprint, user, certainty])),
                change: Change::Keys {
                    user: user.clone(),
                    fingerprint: fingerprint.clone(),
                },
                hosts: Vec::from_iter(hosts),
                text: format!("Remove the key {} from the account {}", habits.name, short(user)),
                breaks: uses.in_words("The key was used", "the last 30 days"),
                why,
                certainty: self.trusted(certainty),
            });
            self.keys.insert(fingerprint.clone(), habits);
        }
    }

    /// Why a key must leave an account on a host.
    fn suspicion_of_key(
        &self,
        fingerprint: &str,
        host: &str,
        user: Option<&str>,
    ) -> Option<(Certainty, String)> {
        let planted = of_kinds(self.story, &[IndicatorKind::Key]).filter(|key| key.value == fingerprint);
        let planted = planted.map(|key| {
            match (
                host_of(key) == host && key.account.as_deref() == user,
                key.certainty,
            ) {
                (true, Recorded) => (Recorded, "The intruder added it.".to_owned()),
                (true, Inferred) => (
                    Inferred,
                    "The intruder wrote its file, and nobody had used the key before.".to_owned(),
                ),
                // It may be a key of the team that the intruder has copied.
                (false, _) => (
                    Inferred,
                    format!(
                        "The same key is in a file that the intruder wrote on {}.",
                        host_of(key)
                    ),
                ),
            }
        });
        let exposed = self
            .story
            .credentials
            .iter()
            .filter(|one| one.fingerprint.as_deref() == Some(fingerprint));
        let exposed = exposed.map(|key| {
            let (place, certainty) = (
                format!("{} on {}", short(&key.place), key.host),
                self.certainty_of_use(key),
            );
            let why = match (key.exposure, &key.account, certainty) {
                (_, Some(account), Recorded) if key.certainty == Inferred => {
                    format!(
                        "The intruder logged in as {} on {}, and only this key opens that account.",
                        short(account),
                        key.host
                    )
                }
                (_, Some(_), Recorded) => "The intruder logged in with it.".to_owned(),
                (_, Some(_), Inferred) => "The intruder may have logged in with it.".to_owned(),
                (Exposure::Used, None, _) => {
                    format!("The intruder took it from {place}, and logged in with it.")
                }
                (Exposure::Read, None, Recorded) => format!("The intruder read {place}."),
                (Exposure::Read, None, Inferred) => format!("The intruder has probably read {place}."),
                (Exposure::Readable, None, _) => {
                    format!("The intruder could read {place}, but no record shows that they did.")
                }
            };
            (certainty, why)
        });
        exposed.chain(planted).max_by_key(|(certainty, _)| *certainty)
    }

    /// A recorded login whose method is unknown was still made with something. If only one thing fits, it was that.
    pub(crate) fn certainty_of_use(&self, credential: &Credential) -> Certainty {
        let is_of_account = |host: &String, account: &Option<String>| {
            credential.account.is_some() && (host, account) == (&credential.host, &credential.account)
        };
        let is_login_recorded = (self.story.visits.iter())
            .any(|visit| is_of_account(&visit.host, &visit.account) && visit.certainty == Recorded);
        let possible = (self.story.credentials.iter())
            .filter(|one| is_of_account(&one.host, &one.account) && self.exists(one));
        if is_login_recorded && possible.eq([credential]) {
            Recorded
        } else {
            credential.certainty
        }
    }

    /// False for the password of an account that has none.
    pub(crate) fn exists(&self, credential: &Credential) -> bool {
        let mut accounts = rows_on(&self.survey.accounts, &credential.host).iter();
        credential.fingerprint.is_some()
            || credential.certainty == Recorded
            || !accounts.any(|one| {
                one.username == credential.account
                    && matches!(one.password_status, Some("locked" | "not_set"))
            })
    }

    pub(crate) fn disable_accounts(&mut self) {
        let added = of_kinds(self.story, &[IndicatorKind::Account])
            .map(|one| (host_of(one), &one.value, one.certainty, true));
        let passwords =
            (self.story.credentials.iter()).filter(|one| one.fingerprint.is_none() && self.exists(one));
        let passwords = passwords.filter_map(|one| {
            Some((
                one.host.as_str(),
                one.account.as_ref()?,
                self.certainty_of_use(one),
                false,
            ))
        });
        for (host, user, certainty, is_added) in Vec::from_iter(added.chain(passwords)) {
            let is_local =
                (rows_on(&self.survey.accounts, host).iter()).any(|one| one.username.as_ref() == Some(user));
            // The tasks name the passwords of root and of a directory.
            if user == "root" || !is_local {
                continue;
            }
            let remedy = Remedy {
                user: Some(user.clone()),
                ..Remedy::new(Removal::DisableAccount)
            };
            let why = match (is_added, certainty) {
                (true, Recorded) => "The intruder created it.",
                (true, Inferred) => "It was created while the intruder was there.",
                (false, Recorded) => "The intruder logged in with its password.",
                (false, Inferred) => "The intruder may have logged in with its password.",
            };
            let breaks = "Nobody can log in to this account, not even with a key, and its cron jobs stop.";
            if let Some(item) = self.item_or_task(host, &remedy, self.trusted(certainty), why) {
                let breaks = (!is_added).then(|| breaks.to_owned());
                self.add(Item { breaks, ..item });
            }
        }
    }

    /// Blocks them on the hosts of the incident, and on those that the intruder's keys open.
    pub(crate) fn block_addresses(&mut self) {
        let opened = self
            .items
            .iter()
            .filter(|item| item.certainty == Recorded)
            .flat_map(|item| &item.hosts);
        let hosts = Vec::from_iter(
            BTreeSet::from_iter(opened.chain(&self.survey.hosts))
                .into_iter()
                .cloned(),
        );
        for address in of_kinds(self.story, &[IndicatorKind::Address]).filter(|_| !hosts.is_empty()) {
            let has_come =
                (self.story.visits.iter()).any(|visit| visit.address.as_ref() == Some(&address.value));
            let breaks = self.other_users_of_address(&address.value);
            self.add(Item {
                id: id(&json!(address.value)),
                change: Change::Addresses {
                    address: address.value.clone(),
                },
                hosts: hosts.clone(),
                text: format!("Block {}", address.value),
                why: if has_come {
                    "The intruder came from it."
                } else {
                    "A command of the intruder names it."
                }
                .to_owned(),
                // It may be the team's gateway, or a proxy in front of the web servers.
                certainty: if breaks.is_some() {
                    Inferred
                } else {
                    self.trusted(address.certainty)
                },
                breaks,
            });
        }
    }
}
