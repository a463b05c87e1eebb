//! The items so far, each once.

use std::collections::BTreeMap;

use catalogue::contain::{Item, KeyHabits, Proposal};
use catalogue::findings::{Remedy, Removal};
use catalogue::trace::{Certainty, Traced, Verdict};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::{Survey, short};

/// The steps of the library's `contain`, in their order.
const STEPS: [&str; 10] = [
    "addresses",
    "keys",
    "accounts",
    "traits",
    "units",
    "lines",
    "links",
    "files",
    "processes",
    "access_keys",
];

pub(crate) struct Draft<'a> {
    pub story: &'a Traced,
    pub survey: &'a Survey,
    pub items: Vec<Item>,
    pub tasks: Vec<String>,
    pub keys: BTreeMap<String, KeyHabits>,
}

impl<'a> Draft<'a> {
    pub fn new(story: &'a Traced, survey: &'a Survey) -> Draft<'a> {
        Draft {
            story,
            survey,
            items: Vec::new(),
            tasks: Vec::new(),
            keys: BTreeMap::new(),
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

    /// Of two items that do the same, the more certain one stays.
    pub fn add(&mut self, item: Item) {
        let is_same = |known: &&mut Item| {
            (&known.step, &known.parameters, &known.hosts) == (&item.step, &item.parameters, &item.hosts)
        };
        match self.items.iter_mut().find(is_same) {
            Some(known) if known.certainty < item.certainty => *known = item,
            Some(_) => {}
            None => self.items.push(item),
        }
    }

    /// The most certain item on a host whose parameter has this value.
    pub fn certainty_of(&self, host: &str, step: &str, parameter: &str, value: &str) -> Option<Certainty> {
        let own = self
            .items
            .iter()
            .filter(|item| item.step == step && item.parameters[parameter] == value);
        own.filter(|item| item.hosts.iter().any(|one| one == host))
            .map(|item| item.certainty)
            .max()
    }

    pub fn finish(self) -> Proposal {
        // After an edit, a file's hash no longer fits its quarantine. So only one of the two can be carried out.
        let is_outdone = |item: &&Item| {
            let path = item.parameters["path"].as_str().unwrap_or_default();
            let other = |step| self.certainty_of(&item.hosts[0], step, "path", path);
            match item.step.as_str() {
                "lines" => other("files") == Some(Certainty::Recorded),
                "files" => item.certainty == Certainty::Inferred && other("lines").is_some(),
                _ => false,
            }
        };
        let mut items = Vec::from_iter(self.items.iter().filter(|item| !is_outdone(item)).cloned());
        items.sort_by_key(|item| {
            (
                std::cmp::Reverse(item.certainty),
                STEPS.iter().position(|step| *step == item.step),
            )
        });
        Proposal {
            items,
            tasks: self.tasks,
            keys: self.keys,
            ..Proposal::default()
        }
    }
}

/// The item that carries a remedy out on one host.
pub(crate) fn item(host: &str, remedy: &Remedy, certainty: Certainty, why: &str) -> Item {
    let step = match remedy.action {
        Removal::RemoveKey => "keys",
        Removal::DisableAccount => "accounts",
        Removal::DisableService if remedy.unit.is_some() => "units",
        Removal::DisableService => "lines",
        Removal::Quarantine if remedy.only.is_some() => "traits",
        Removal::Quarantine if remedy.target.is_some() => "links",
        Removal::Quarantine => "files",
        Removal::Kill => "processes",
    };
    let mut parameters = checks::remedy::parameters(remedy);
    if remedy.path.is_some() {
        parameters.entry("secrets").or_insert(false.into());
    }
    let line = remedy.text.iter().map(|line| format!(": {}", short(line)));
    let text = match (remedy.action, &remedy.user) {
        (Removal::DisableAccount, Some(user)) => format!("Disable the account {}", short(user)),
        _ => checks::remedy::words(remedy, short) + &String::from_iter(line),
    };
    Item {
        id: id(&json!([step, host, parameters])),
        step: step.to_owned(),
        action: remedy.action.as_str().to_owned(),
        parameters: parameters.into(),
        hosts: vec![host.to_owned()],
        text,
        why: why.to_owned(),
        breaks: None,
        certainty,
    }
}

/// Short enough to type.
pub(crate) fn id(identity: &Value) -> String {
    let digest = Sha256::digest(identity.to_string());
    format!("{:08x}", u32::from_be_bytes(std::array::from_fn(|at| digest[at])))
}
