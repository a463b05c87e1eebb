//! Takes away the intruder's keys, passwords and accounts, and blocks their addresses.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::account::AccountPart;
use catalogue::contain::{Change, Item, KeyHabits};
use catalogue::findings::{Remedy, Removal};
use catalogue::trace::Certainty::{self, Inferred, Recorded};
use catalogue::trace::{Credential, Detail, Exposure, IndicatorKind};
use serde_json::json;

use crate::draft::{Draft, id, item_on};
use crate::grounds::Grounds;
use crate::{host_of, of_kinds, rows, rows_on, short};

/// The id of the item that removes a key from an account, and of the way back that it closes.
pub(crate) fn id_of_key_item(fingerprint: &str, user: &str, certainty: Certainty) -> String {
    id(&json!([fingerprint, user, certainty]))
}

impl Draft<'_> {
    /// One item for each key and name of an account, on all hosts that it opens.
    pub(crate) fn revoke_keys(&mut self) {
        let mut places = BTreeMap::<_, (BTreeSet<_>, BTreeMap<_, _>)>::new();
        // Accounts can share a file of keys. Its line goes once, and then opens none of them.
        let mut lines = BTreeSet::new();
        let keys = rows(&self.survey.keys);
        for (host, key) in keys
            .filter(|(host, key)| key.path.is_empty() || lines.insert((*host, &key.path, &key.fingerprint)))
        {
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
            self.add_traced(Item {
                id: id_of_key_item(fingerprint, user, certainty),
                change: Change::Keys {
                    user: user.clone(),
                    fingerprint: fingerprint.clone(),
                },
                hosts: Vec::from_iter(hosts),
                text: format!("Remove the key {} from the account {}", habits.name, short(user)),
                breaks: None,
                by_default: None,
                why: Vec::from_iter(reasons.iter().map(|(why, grounds)| grounds.qualify(why))).join(" "),
                certainty: self.trusted(certainty),
            });
        }
    }

    /// The keys that the intruder has used, read or added, whether or not a host accepts them now, and those with an item.
    pub(crate) fn keys_to_watch(&self) -> BTreeMap<String, KeyHabits> {
        let planted = of_kinds(self.story, &[IndicatorKind::Key]).map(|key| &key.value);
        let stolen = (self.story.credentials.iter()).filter(|one| one.exposure != Exposure::Readable);
        let accepted = rows(&self.survey.keys).map(|(_, key)| &key.fingerprint);
        let all = BTreeSet::from_iter(
            planted
                .chain(stolen.filter_map(|one| one.fingerprint.as_ref()))
                .chain(accepted),
        );
        all.into_iter()
            .map(|key| (key.clone(), self.habits_of_key(key)))
            .collect()
    }

    pub(crate) fn addresses_to_watch(&self) -> BTreeSet<String> {
        let blocks = self.items.iter().filter_map(|item| match &item.change {
            Change::Addresses { address } if item.breaks.is_none() => Some(address.clone()),
            _ => None,
        });
        let accounts = self
            .story
            .accounts()
            .iter()
            .filter(|account| crate::providers::is_compromised(account));
        let at_providers = accounts
            .flat_map(|account| &account.addresses)
            .filter(|address| self.other_users_of_address(address).is_none());
        blocks.chain(at_providers.cloned()).collect()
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
        let story = self.story;
        for account in of_kinds(story, &[IndicatorKind::Account]) {
            let grounds = Grounds::of_indicator(account);
            let why = match grounds.last_link {
                Recorded => "The intruder created it.",
                Inferred => "It was created while the intruder was there.",
            };
            self.disable_account(host_of(account), &account.value, grounds, why);
        }
        for password in story.credentials.iter().filter(|one| one.fingerprint.is_none()) {
            let grounds = self.grounds_of_use(password);
            let why = match grounds.last_link {
                Recorded => "The intruder logged in with its password.",
                Inferred => "The intruder may have logged in with its password.",
            };
            if let Some(user) = password.account.as_ref().filter(|_| self.exists(password)) {
                self.lock_password(&password.host, user, grounds, why);
            }
        }
        for account in of_kinds(story, &[IndicatorKind::ChangedAccount]) {
            let (host, user) = (host_of(account), &account.value);
            if account.detail == Some(Detail::NewPassword) {
                let why = "The intruder set its password.";
                self.lock_password(host, user, Grounds::of_indicator(account), why);
            } else {
                let why = "The intruder changed it, and may be able to log in to it.";
                self.disable_account(host, user, Grounds::INFERRED, why);
            }
        }
    }

    /// The whole account is disabled instead if it is the intruder's own, or if the host's agent is too old for this.
    fn lock_password(&mut self, host: &str, user: &str, grounds: Grounds, why: &str) {
        let is_planted = self.indicator(&[IndicatorKind::Account], host, user).is_some();
        if is_planted || !self.survey.with_narrow_measures.contains(host) {
            return self.disable_account(host, user, grounds, why);
        }
        if self.users_on(host).any(|(name, _)| name == user) {
            let change = Change::Passwords {
                user: user.to_owned(),
                only: AccountPart::Password,
            };
            let (text, certainty) = (
                format!("Lock the password of {}", short(user)),
                self.trusted(grounds.last_link),
            );
            self.add_traced(item_on(host, change, text, &grounds.qualify(why), certainty));
        }
    }

    fn disable_account(&mut self, host: &str, user: &str, grounds: Grounds, why: &str) {
        // The tasks name the passwords of root and of a directory.
        if user != "root" && self.users_on(host).any(|(name, _)| name == user) {
            let remedy = Remedy {
                user: Some(user.to_owned()),
                ..Remedy::new(Removal::DisableAccount)
            };
            self.add_traced_remedy(host, &remedy, grounds, why);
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
            let has_come = (self.story.visits.iter())
                .any(|visit| visit.address.as_ref() == Some(&address.value))
                || self
                    .story
                    .accounts()
                    .iter()
                    .any(|account| account.addresses.contains(&address.value));
            let grounds = Grounds::of_indicator(address);
            let is_shared = self.other_users_of_address(&address.value).is_some();
            self.add_traced(Item {
                id: id(&json!(address.value)),
                change: Change::Addresses {
                    address: address.value.clone(),
                },
                hosts: hosts.clone(),
                text: format!("Block {}", address.value),
                why: grounds.qualify(match (has_come, grounds.last_link) {
                    (true, Recorded) => "The intruder came from it.",
                    (true, Inferred) => "The intruder probably came from it.",
                    (false, Recorded) => "The intruder's commands or programs called it.",
                    (false, Inferred) => {
                        "It was called while the intruder was there. Others may need it too."
                    }
                }),
                // It may be the team's gateway, or a proxy in front of the web servers.
                certainty: if is_shared {
                    Inferred
                } else {
                    self.trusted(grounds.last_link)
                },
                breaks: None,
                by_default: None,
            });
        }
    }
}
