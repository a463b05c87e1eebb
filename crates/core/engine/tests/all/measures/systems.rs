//! Models of the hosts and of a directory. They know what is really in force.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::measure::Kind;
use engine::Assignment;
use engine::command::{HostStatus, Measure, Measures};
use engine::id::RunId;
use serde_json::Value;

pub const ADDRESS: &str = "203.0.113.9";
/// The hosts' policy shortens each block to this.
pub const TTL_MS_MAX: u64 = 600_000;

/// The subject of a measure. The number is that of its host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Thing {
    Account(usize),
    Block(usize),
    InDirectory,
}

#[derive(Default)]
pub struct Systems {
    /// The agents' ledgers, with the end of each run's order.
    orders: BTreeMap<(Thing, RunId), u64>,
    /// The orders that the intruder has deleted from the ledgers.
    deleted: BTreeSet<(Thing, RunId)>,
    /// Whether each account is disabled.
    disabled: BTreeMap<Thing, bool>,
}

impl Thing {
    pub fn of(task: &Assignment, host: Option<usize>) -> Thing {
        match host {
            None => Thing::InDirectory,
            Some(host) if task.action.starts_with("net.") => Thing::Block(host),
            Some(host) => Thing::Account(host),
        }
    }

    pub fn host(self) -> Option<usize> {
        match self {
            Thing::Account(host) | Thing::Block(host) => Some(host),
            Thing::InDirectory => None,
        }
    }

    pub fn measure(self) -> (Kind, String) {
        match self {
            Thing::Account(_) | Thing::InDirectory => (Kind::Account, "eve".to_owned()),
            Thing::Block(_) => (Kind::Block, ADDRESS.to_owned()),
        }
    }

    /// As the audit names it.
    pub fn name(self) -> String {
        let (kind, subject) = self.measure();
        let place = self.host().map_or("via ad".to_owned(), |host| format!("a{host}"));
        format!("{} {place} {subject}", kind.as_str())
    }
}

impl Systems {
    pub fn is_in_force(&self, thing: Thing, now: u64) -> bool {
        match thing {
            Thing::Block(_) => self.until(thing) > now,
            _ => self.disabled.get(&thing) == Some(&true),
        }
    }

    /// Carries out a task that begins a measure. Returns when its order ends.
    pub fn begin(&mut self, thing: Thing, task: &Assignment, now: u64) -> u64 {
        let parameters: Value = serde_json::from_str(&task.parameters).unwrap();
        let ttl_ms = parameters["ttl"]
            .as_str()
            .map(|ttl| catalogue::parse_duration(ttl).unwrap());
        let until = self.orders.entry((thing, task.key.task.run)).or_default();
        *until = ttl_ms.map_or(u64::MAX, |ms| now + ms.min(TTL_MS_MAX)).max(*until);
        self.disabled.insert(thing, true);
        *until
    }

    /// Carries out an inverse. Only an agent tells an undo from a lift.
    pub fn end(&mut self, thing: Thing, task: &Assignment) {
        let spares_others = task.is_undo && thing.host().is_some();
        self.orders
            .retain(|(its, run), _| *its != thing || (spares_others && *run != task.key.task.run));
        if self.until(thing) == 0 {
            self.disabled.remove(&thing);
        }
    }

    /// The intruder undoes a measure.
    pub fn tamper(&mut self, thing: Thing, deletes_record: bool) {
        self.disabled.remove(&thing);
        let deleted = self
            .orders
            .extract_if(.., |(its, _), _| deletes_record && *its == thing);
        self.deleted.extend(deleted.map(|(order, _)| order));
    }

    /// Whether the intruder has deleted this run's order from its agent's ledger, and nothing has brought it back.
    pub fn has_lost(&self, thing: Thing, run: RunId) -> bool {
        thing.host().is_some()
            && self.deleted.contains(&(thing, run))
            && !self.orders.contains_key(&(thing, run))
    }

    pub fn status(&self, host: usize, now: u64) -> HostStatus {
        let listed = [Thing::Account(host), Thing::Block(host)]
            .into_iter()
            .filter(|thing| self.until(*thing) > now);
        let measures = listed.map(|thing| Measure {
            kind: thing.measure().0.as_str().to_owned(),
            subject: thing.measure().1,
            runs: Vec::new(),
            until: matches!(thing, Thing::Block(_)).then(|| self.until(thing) - now),
            is_in_force: self.is_in_force(thing, now),
            inverse: String::new(),
        });
        HostStatus {
            measures: Some(Measures {
                measures: measures.collect(),
                left_out: 0,
            }),
            ..HostStatus::default()
        }
    }

    fn until(&self, thing: Thing) -> u64 {
        let own = self.orders.iter().filter(|((its, _), _)| *its == thing);
        own.map(|(_, until)| *until).max().unwrap_or(0)
    }
}
