//! Takes away the intruder's keys, passwords and accounts, and blocks their addresses.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::contain::{Change, Item};
use catalogue::findings::{Remedy, Removal};
use catalogue::trace::Certainty::{Inferred, Recorded};
use catalogue::trace::{Credential, Exposure, IndicatorKind};
use serde_json::json;

use crate::draft::{Draft, id};
use crate::grounds::Grounds;
use crate::{host_of, of_kinds, rows, rows_on, short};

impl Draft<'_> {
    /// One item for each key and name of an account, on all hosts that it opens.
    pub(crate) fn revoke_keys(&mut self) {
        let mut places = BTreeMap::<_, (BTreeSet<_>, BTreeMap<_, _>)>::new();
        for (host, key) in rows(&self.survey.keys) {
            match (
                &key.user,
                self.suspicion_of_key(&key.fingerprint, host, key.user.as_deref()),
            ) {
                (Some(user), Some((grounds, why))) => {
                    let (hosts, reasons) = places
                        .entry((&key.fingerprint, user, grounds.last_link))
                        .or_default();
                    hosts.insert(host.to_owned());
                    let weakest = reasons.entry(why).or_insert(grounds);
                    *weakest = grounds.min(*weakest);
                }
                (None, Some(_)) => self.add_task(format!(
                    "Replace the SSH certificate authority {}, whose key the intruder could read.",
                    key.fingerprint
                )),
                (_, None) => {}
            }
        }
        for ((fingerprint, user, certainty), (hosts, reasons)) in places {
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
                why: Vec::from_iter(reasons.iter().map(|(why, grounds)| grounds.qualify(why))).join(" "),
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
    ) -> Option<(Grounds, String)> {
        let planted = of_kinds(self.story, &[IndicatorKind::Key]).filter(|key| key.value == fingerprint);
        let planted = planted.map(|key| {
            let grounds = Grounds::of_indicator(key);
            match (
                host_of(key) == host && key.account.as_deref() == user,
                grounds.last_link,
            ) {
                (true, Recorded) => (grounds, "The intruder added it.".to_owned()),
                (true, Inferred) => (
                    Grounds::INFERRED,
                    "The intruder wrote its file, and nobody had used the key before.".to_owned(),
                ),
                // It may be a key of the team that the intruder has copied.
                (false, _) => (
                    Grounds::INFERRED,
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
            let (place, grounds) = (
                format!("{} on {}", short(&key.place), key.host),
                self.grounds_of_use(key),
            );
            let why = match (key.exposure, &key.account, grounds.last_link) {
                (_, Some(account), Recorded) if Grounds::of_credential(key).last_link == Inferred => {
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
            (grounds, why)
        });
        exposed.chain(planted).max_by_key(|(grounds, _)| *grounds)
    }

    /// A login whose method is unknown was still made with something. If only one thing fits, it was that.
    fn grounds_of_use(&self, credential: &Credential) -> Grounds {
        let is_of_account = |host: &String, account: &Option<String>| {
            credential.account.is_some() && (host, account) == (&credential.host, &credential.account)
        };
        let visits = (self.story.visits.iter()).filter(|visit| is_of_account(&visit.host, &visit.account));
        // In a story without `last_link`, an inferred visit may rest on time alone.
        let login = (visits.map(|visit| visit.certainty).max())
            .filter(|login| *login == Recorded || credential.last_link.is_some());
        let possible = (self.story.credentials.iter())
            .filter(|one| is_of_account(&one.host, &one.account) && self.exists(one));
        match login {
            Some(path) if possible.eq([credential]) => Grounds {
                last_link: Recorded,
                path,
            },
            _ => Grounds::of_credential(credential),
        }
    }

    /// False for the password of an account that has none.
    pub(crate) fn exists(&self, credential: &Credential) -> bool {
        let mut accounts = rows_on(&self.survey.accounts, &credential.host).iter();
        credential.fingerprint.is_some()
            || Grounds::of_credential(credential).last_link == Recorded
            || !accounts.any(|one| {
                one.username == credential.account
                    && matches!(one.password_status, Some("locked" | "not_set"))
            })
    }

    pub(crate) fn disable_accounts(&mut self) {
        let added = of_kinds(self.story, &[IndicatorKind::Account])
            .map(|one| (host_of(one), &one.value, Grounds::of_indicator(one), true));
        let passwords =
            (self.story.credentials.iter()).filter(|one| one.fingerprint.is_none() && self.exists(one));
        let passwords = passwords.filter_map(|one| {
            Some((
                one.host.as_str(),
                one.account.as_ref()?,
                self.grounds_of_use(one),
                false,
            ))
        });
        for (host, user, grounds, is_added) in Vec::from_iter(added.chain(passwords)) {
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
            let why = match (is_added, grounds.last_link) {
                (true, Recorded) => "The intruder created it.",
                (true, Inferred) => "It was created while the intruder was there.",
                (false, Recorded) => "The intruder logged in with its password.",
                (false, Inferred) => "The intruder may have logged in with its password.",
            };
            let breaks = "Nobody can log in to this account, not even with a key, and its cron jobs stop.";
            if let Some(item) = self.item_or_task(
                host,
                &remedy,
                self.trusted(grounds.last_link),
                &grounds.qualify(why),
            ) {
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
            let grounds = Grounds::of_indicator(address);
            let breaks = self.other_users_of_address(&address.value);
            self.add(Item {
                id: id(&json!(address.value)),
                change: Change::Addresses {
                    address: address.value.clone(),
                },
                hosts: hosts.clone(),
                text: format!("Block {}", address.value),
                why: grounds.qualify(match (has_come, grounds.last_link) {
                    (true, Recorded) => "The intruder came from it.",
                    (true, Inferred) => "The intruder probably came from it.",
                    (false, Recorded) => "A command of the intruder names it.",
                    (false, Inferred) => "A command that was probably the intruder's names it.",
                }),
                // It may be the team's gateway, or a proxy in front of the web servers.
                certainty: if breaks.is_some() {
                    Inferred
                } else {
                    self.trusted(grounds.last_link)
                },
                breaks,
            });
        }
    }
}
