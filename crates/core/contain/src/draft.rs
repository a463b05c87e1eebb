//! The items so far, each once.

use std::collections::BTreeSet;

use catalogue::contain::{Change, FilePath, Item, ProcessKey, Proposal, ProposedWay, Step};
use catalogue::findings::{Remedy, Removal};
use catalogue::process::Signal;
use catalogue::trace::{Certainty, Traced, Verdict};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::grounds::Grounds;
use crate::{Survey, short};

pub(crate) struct Draft<'a> {
    pub story: &'a Traced,
    pub survey: &'a Survey,
    pub items: Vec<Item>,
    pub tasks: Vec<String>,
    /// The ids of the items whose object the story names. The others come from a check alone, or are mere offers.
    pub traced: BTreeSet<String>,
    pub provider_ways: Vec<ProposedWay>,
}

impl<'a> Draft<'a> {
    pub fn new(story: &'a Traced, survey: &'a Survey) -> Draft<'a> {
        Draft {
            story,
            survey,
            items: Vec::new(),
            tasks: Vec::new(),
            traced: BTreeSet::new(),
            provider_ways: Vec::new(),
        }
    }

    /// Nothing of a story is certain unless it is that of an intrusion.
    pub fn trusted(&self, certainty: Certainty) -> Certainty {
        if self.story.verdict == Verdict::Intrusion {
            certainty
        } else {
            Certainty::Inferred
        }
    }

    /// Adds an item whose object the story names.
    pub fn add_traced(&mut self, item: Item) {
        self.traced.insert(item.id.clone());
        self.add(item);
    }

    /// Of two items that do the same, the more certain one stays.
    pub fn add(&mut self, item: Item) {
        let is_same = |known: &&mut Item| (&known.change, &known.hosts) == (&item.change, &item.hosts);
        match self.items.iter_mut().find(is_same) {
            Some(known) if known.certainty < item.certainty => *known = item,
            Some(_) => {}
            None => self.items.push(item),
        }
    }

    /// The item that carries a remedy out on one host. A remedy that lacks a parameter becomes a task for people.
    pub fn item_or_task(
        &mut self,
        host: &str,
        remedy: &Remedy,
        certainty: Certainty,
        why: &str,
    ) -> Option<Item> {
        let line = remedy.text.iter().map(|line| format!(": {}", short(line)));
        let text = match (remedy.action, &remedy.user) {
            (Removal::DisableAccount, Some(user)) => format!("Disable the account {}", short(user)),
            _ => checks::remedy::words(remedy, short) + &String::from_iter(line),
        };
        let Some(change) = change_of(remedy) else {
            self.add_task(format!(
                "{text}. Do this by hand on {host}, whose answer was incomplete. {why}"
            ));
            return None;
        };
        Some(item_on(host, change, text, why, certainty))
    }

    pub fn add_traced_remedy(&mut self, host: &str, remedy: &Remedy, grounds: Grounds, why: &str) {
        if let Some(item) = self.item_or_task(
            host,
            remedy,
            self.trusted(grounds.last_link),
            &grounds.qualify(why),
        ) {
            self.add_traced(item);
        }
    }

    pub fn add_remedy(&mut self, host: &str, remedy: &Remedy, certainty: Certainty, why: &str) {
        if let Some(item) = self.item_or_task(host, remedy, certainty, why) {
            self.add(item);
        }
    }

    /// The highest certainty among the items that remove this key on a host.
    pub fn certainty_of_key(&self, host: &str, key: &str) -> Option<Certainty> {
        self.certainty_of(
            host,
            |change| matches!(change, Change::Keys { fingerprint, .. } if fingerprint == key),
        )
    }

    /// The highest certainty among the items of a step that change this file on a host.
    pub fn certainty_of_file(&self, host: &str, step: Step, path: &FilePath) -> Option<Certainty> {
        self.certainty_of(host, |change| {
            change.step() == step && change.path() == Some(path)
        })
    }

    fn certainty_of(&self, host: &str, is_wanted: impl Fn(&Change) -> bool) -> Option<Certainty> {
        let own = self.items.iter().filter(|item| is_wanted(&item.change));
        own.filter(|item| item.hosts.iter().any(|one| one == host))
            .map(|item| item.certainty)
            .max()
    }

    /// After an edit, a file's hash no longer fits its quarantine. So only one of the two can be carried out.
    pub fn drop_outdone_items(&mut self) {
        let is_outdone = |item: &&Item| {
            let other = |step| self.certainty_of_file(&item.hosts[0], step, item.change.path()?);
            match item.change.step() {
                Step::Lines => other(Step::Files) == Some(Certainty::Recorded),
                Step::Files => item.certainty == Certainty::Inferred && other(Step::Lines).is_some(),
                _ => false,
            }
        };
        self.items = Vec::from_iter(self.items.iter().filter(|item| !is_outdone(item)).cloned());
    }

    pub fn finish(mut self) -> Proposal {
        self.items
            .sort_by_key(|item| (!item.is_default(), item.change.step()));
        Proposal {
            ways: self.ways(),
            keys: self.keys_to_watch(),
            addresses: self.addresses_to_watch(),
            accounts: self.accounts_to_watch(),
            items: self.items,
            tasks: self.tasks,
            ..Proposal::default()
        }
    }
}

/// An item for one host, before it is weighed.
pub(crate) fn item_on(host: &str, change: Change, text: String, why: &str, certainty: Certainty) -> Item {
    Item {
        id: id(&json!([change.step().name(), host, change.parameters()])),
        change,
        hosts: vec![host.to_owned()],
        text,
        why: why.to_owned(),
        breaks: None,
        certainty,
        by_default: None,
    }
}

/// None: the remedy lacks a parameter of its action.
pub(crate) fn change_of(remedy: &Remedy) -> Option<Change> {
    let (secrets, remedy) = (checks::remedy::needs_secrets(remedy), remedy.clone());
    let path = remedy.path.map(|path| match remedy.path_base64 {
        Some(path_base64) => FilePath::Bytes { path, path_base64 },
        None => FilePath::Text(path),
    });
    Some(match remedy.action {
        Removal::RemoveKey => Change::Keys {
            user: remedy.user?,
            fingerprint: remedy.fingerprint?,
        },
        Removal::DisableAccount => Change::Accounts { user: remedy.user? },
        Removal::DisableService => match remedy.unit {
            Some(unit) => Change::Units { unit },
            None => Change::Lines {
                path: path?,
                text: remedy.text?,
                secrets,
            },
        },
        Removal::Quarantine => match (remedy.only, remedy.target) {
            (Some(only), _) => Change::Traits {
                path: path?,
                sha256: remedy.sha256?,
                only,
                secrets,
            },
            (None, Some(target)) => Change::Links {
                path: path?,
                target,
                secrets,
            },
            (None, None) => Change::Files {
                path: path?,
                sha256: remedy.sha256?,
                secrets,
            },
        },
        Removal::Kill => Change::Processes {
            signal: Signal::Kill,
            processes: [ProcessKey {
                pid: remedy.pid?,
                start_ticks: remedy.start_ticks?,
            }],
        },
    })
}

/// Short enough to type.
pub(crate) fn id(identity: &Value) -> String {
    let digest = Sha256::digest(identity.to_string());
    format!("{:08x}", u32::from_be_bytes(std::array::from_fn(|at| digest[at])))
}
