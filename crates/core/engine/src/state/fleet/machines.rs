//! The machines that present one agent's identity. There is one, unless it was copied with its agent.
//!
//! Three things distinguish machines:
//! - Each start of an agent generates a *life* id. On a single machine, a replaced life never reappears.
//! - Each recorded session gets a *mark*, which the next session presents. The marks of a machine and its copy diverge
//!   at the first session after copying. A mark may be lost in transit, so the previous one is accepted too.
//! - The firmware's machine id decides when both a lost mark and a copy would explain a session.
//!
//! Reboots, power losses, agent restarts, migrations of virtual machines and coordinator failures affect none of this.
//! For an agent that reports no life, its boot id serves as one.
//!
//! A copy that differs enough from its original never becomes one of these machines: see `copies`.
//!
//! While an agent has several machines, nothing above `observe` is assigned to it. Therefore only a machine with a
//! valid key counts as one of them; `former_keys` tracks the others.

use catalogue::Impact;
use serde::{Deserialize, Serialize};
use values::first_chars;

use super::agents::Agent;
use crate::command::ShownMachine;
use crate::id::{AgentId, Digest};
use crate::limits::{COPY_GONE_MS, MACHINES_MAX, MESSAGE_LATE_MS, SUPERSEDED_MAX};
use crate::names::stem;
use crate::time::Timestamp;

/// The prefix of a life that is the kernel's boot id, used for agents that report no life.
pub const BOOT: &str = "boot:";

/// The maximum number of earlier lives kept per machine.
const LIVES_MAX: usize = 4;
/// The maximum number of marks kept that were issued since one was last presented. Any of them may come next.
const MARKS_MAX: usize = 8;
/// The maximum length of a text that a machine reports about itself, in characters.
const TEXT_CHARS_MAX: usize = 128;

/// One machine, as described by its agent and its coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    /// The number by which people refer to the machine: from 1, in order of detection.
    pub number: u32,
    /// The host name that it reported.
    pub hostname: String,
    /// The address that it last connected from.
    pub address: String,
    /// When it last connected.
    pub seen_at: Timestamp,
    /// The key that it last presented.
    pub key: Digest,
    /// A new key that it has requested but not yet presented.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    next_key: Option<Digest>,
    /// The identity that an admin assigned to it. The machine adopts it at its next connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub becomes: Option<AgentId>,
    life: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    lives_before: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    mark: Option<Digest>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    given: Vec<Digest>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    hardware: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    system_id: String,
}

/// All machines of one agent, the one with the newest session first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Machines(Vec<Machine>);

/// The result of matching a session to a machine.
enum MachineMatch {
    /// The machine at this index.
    As(usize),
    /// One that was not seen before.
    New,
    /// The original machine has returned, after a copy took over its record at this index.
    Returned(usize),
}

impl Machines {
    /// Whether no machine is recorded, as for agents of earlier versions.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The machines that have not been split off, the one with the newest session first.
    pub fn iter(&self) -> impl Iterator<Item = &Machine> {
        self.0.iter().filter(|machine| machine.becomes.is_none())
    }

    /// Whether several machines present the identity.
    pub fn is_copied(&self) -> bool {
        self.iter().nth(1).is_some()
    }

    /// The machine that was given this identity.
    pub fn promised_to(&self, id: &AgentId) -> Option<&Machine> {
        self.0.iter().find(|machine| machine.becomes.as_ref() == Some(id))
    }

    /// The matching machine, if it was split off. It must present its own key, because everything else that
    /// distinguishes machines is self-reported.
    pub(crate) fn leaving(&self, shown: &ShownMachine, key: &Digest) -> Option<&Machine> {
        let (MachineMatch::As(at) | MachineMatch::Returned(at)) = self.find(shown, 0) else {
            return None;
        };
        let machine = &self.0[at];
        (machine.becomes.is_some() && machine.holds(key)).then_some(machine)
    }

    /// Whether a machine that has not been split off holds this key.
    pub(crate) fn hold(&self, key: &Digest) -> bool {
        self.iter().any(|machine| machine.holds(key))
    }

    /// Whether this machine was active so recently that a message with its old key may just be delayed.
    pub(crate) fn may_be_late(&self, shown: &ShownMachine, now: Timestamp) -> bool {
        self.0.iter().any(|machine| {
            let is_same = machine.life == shown.life || machine.lives_before.contains(&shown.life);
            is_same && machine.seen_at.plus_ms(MESSAGE_LATE_MS) > now
        })
    }

    /// Records a renewal for the machine that last presented `current`.
    pub(crate) fn note_next_key(&mut self, current: &Digest, next: Digest) {
        let shows = |machine: &Machine| machine.becomes.is_none() && machine.key == *current;
        let at = self.0.iter().position(shows).unwrap_or(0);
        if let Some(machine) = self.0.get_mut(at) {
            machine.next_key = Some(next);
        }
    }

    /// Whether this renewal is already recorded.
    pub(crate) fn has_pending_renewal(&self, current: &Digest, next: &Digest) -> bool {
        self.iter()
            .any(|machine| machine.key == *current && machine.next_key == Some(*next))
    }

    /// Forgets machines whose key opens no session, except those that were given an identity of their own.
    pub(crate) fn retain_keys(&mut self, is_good: impl Fn(&Digest) -> bool) {
        self.0
            .retain(|machine| machine.becomes.is_some() || is_good(&machine.key));
    }

    /// Notes a session. `superseded`: how many sessions have replaced each other lately.
    pub(crate) fn record_session(
        &mut self,
        shown: &ShownMachine,
        key: Digest,
        superseded: u32,
        now: Timestamp,
    ) {
        let at = match self.find(shown, superseded) {
            MachineMatch::As(at) if self.is_another(at, &key) => self.add(shown, None),
            MachineMatch::As(at) => at,
            MachineMatch::New => self.add(shown, None),
            MachineMatch::Returned(at) => {
                // The record now describes the copy. Renumber it, so that the original machine keeps its number.
                let mut first = Machine::new(self.0[at].number, shown);
                first.lives_before = std::mem::take(&mut self.0[at].lives_before);
                first.lives_before.retain(|life| *life != shown.life);
                self.0[at].number = self.next_number();
                self.add(shown, Some(first))
            }
        };
        let mut machine = self.0.remove(at);
        machine.note(shown, key, now);
        self.0.insert(0, machine);
        self.forget(now);
    }

    /// Forgets copies that were not seen for long. True when that changed something.
    pub(crate) fn forget(&mut self, now: Timestamp) -> bool {
        let before = self.0.len();
        let mut newest = true;
        self.0.retain(|machine| {
            let is_newest = std::mem::take(&mut newest);
            is_newest || machine.becomes.is_some() || machine.seen_at.plus_ms(COPY_GONE_MS) > now
        });
        self.0.len() != before
    }

    /// The identities that machines were given and may not have taken yet.
    pub(crate) fn promised(&self) -> impl Iterator<Item = &AgentId> {
        self.0.iter().filter_map(|machine| machine.becomes.as_ref())
    }

    /// Gives a machine an identity of its own, which it takes when it comes next.
    pub(crate) fn split(&mut self, number: u32, becomes: AgentId) {
        if let Some(machine) = self.0.iter_mut().find(|machine| machine.number == number) {
            machine.becomes = Some(becomes);
        }
    }

    /// Whether the sender cannot be the machine at `at`: that machine was split off, or the key is another machine's.
    fn is_another(&self, at: usize, key: &Digest) -> bool {
        let machine = &self.0[at];
        machine.becomes.is_some() || (!machine.holds(key) && self.iter().any(|other| other.key == *key))
    }

    fn find(&self, shown: &ShownMachine, superseded: u32) -> MachineMatch {
        let lives = |machine: &Machine| machine.life == shown.life;
        let fits = |machine: &Machine| shown.mark.is_none_or(|mark| machine.knows(&mark));
        if let Some(at) = self.0.iter().position(|machine| lives(machine) && fits(machine)) {
            return MachineMatch::As(at);
        }
        // Same life, unknown mark: the opening may be delayed, after the agent presented a newer mark elsewhere. Or the
        // machine was copied while running: both copies then share one life, and keep superseding each other.
        if let Some(at) = self.0.iter().position(lives) {
            return match superseded >= SUPERSEDED_MAX {
                true => MachineMatch::New,
                false => MachineMatch::As(at),
            };
        }
        let returned = |machine: &Machine| machine.lives_before.contains(&shown.life);
        if let Some(at) = self.0.iter().position(returned) {
            return MachineMatch::Returned(at);
        }
        match shown.mark {
            Some(mark) => {
                let at = self.0.iter().position(|machine| machine.knows(&mark));
                let at = at.filter(|&at| !self.0[at].mark_reused_on_other_hardware(shown, &mark));
                match at {
                    Some(at) => MachineMatch::As(at),
                    // Agents begin to keep marks when they are upgraded.
                    None if self
                        .0
                        .iter()
                        .all(|machine| machine.mark.is_none() && machine.given.is_empty()) =>
                    {
                        self.rebooted(shown)
                    }
                    None => MachineMatch::New,
                }
            }
            None => self.rebooted(shown),
        }
    }

    /// The most likely machine for a new life without a usable mark. Assumes a reboot rather than a copy.
    fn rebooted(&self, shown: &ShownMachine) -> MachineMatch {
        let same =
            |machine: &&Machine| machine.hardware == shown.hardware && machine.hostname == shown.hostname;
        let likely = self.iter().find(same).or(self.iter().next());
        let at = likely.and_then(|likely| self.0.iter().position(|machine| machine.number == likely.number));
        at.map_or(MachineMatch::New, MachineMatch::As)
    }

    fn next_number(&self) -> u32 {
        self.0.iter().map(|machine| machine.number).max().unwrap_or(0) + 1
    }

    /// Adds a machine and returns its index. At the limit, evicts the least recently seen one.
    fn add(&mut self, shown: &ShownMachine, machine: Option<Machine>) -> usize {
        if self.0.len() >= MACHINES_MAX {
            self.0.pop();
        }
        let number = self.next_number();
        // Nearly every agent has one machine.
        self.0.reserve_exact(1);
        self.0
            .push(machine.unwrap_or_else(|| Machine::new(number, shown)));
        self.0.len() - 1
    }
}

impl Machine {
    fn new(number: u32, shown: &ShownMachine) -> Machine {
        Machine {
            number,
            hostname: String::new(),
            address: String::new(),
            seen_at: Timestamp(0),
            key: Digest([0; 32]),
            next_key: None,
            becomes: None,
            life: first_chars(&shown.life, TEXT_CHARS_MAX).to_owned(),
            lives_before: Vec::new(),
            mark: None,
            given: Vec::new(),
            hardware: String::new(),
            system_id: String::new(),
        }
    }

    fn note(&mut self, shown: &ShownMachine, key: Digest, now: Timestamp) {
        if self.life != shown.life {
            let before = std::mem::replace(
                &mut self.life,
                first_chars(&shown.life, TEXT_CHARS_MAX).to_owned(),
            );
            // An agent that is upgraded, and taken back, tells its boot id again.
            if is_boot(&before) == is_boot(&self.life) {
                self.lives_before.push(before);
            }
            if self.lives_before.len() > LIVES_MAX {
                self.lives_before.remove(0);
            }
        }
        if let Some(mark) = shown.mark
            && self.mark != Some(mark)
        {
            self.mark = Some(mark);
            self.given.clear();
        }
        if let Some(next) = shown.next_mark {
            self.given.push(next);
            if self.given.len() > MARKS_MAX {
                self.given.remove(0);
            }
        }
        self.hardware = first_chars(&shown.hardware, TEXT_CHARS_MAX).to_owned();
        self.system_id = first_chars(&shown.system_id, TEXT_CHARS_MAX).to_owned();
        self.hostname = first_chars(&shown.hostname, TEXT_CHARS_MAX).to_owned();
        self.address = first_chars(&shown.address, TEXT_CHARS_MAX).to_owned();
        self.key = key;
        self.next_key = self.next_key.filter(|next| *next != key);
        self.seen_at = now;
    }

    fn holds(&self, key: &Digest) -> bool {
        self.key == *key || self.next_key == Some(*key)
    }

    fn knows(&self, mark: &Digest) -> bool {
        self.mark == Some(*mark) || self.given.contains(mark)
    }

    /// Whether a mark that was already presented now comes from different hardware, which indicates a copy.
    fn mark_reused_on_other_hardware(&self, shown: &ShownMachine, mark: &Digest) -> bool {
        self.mark == Some(*mark)
            && !self.hardware.is_empty()
            && !shown.hardware.is_empty()
            && self.hardware != first_chars(&shown.hardware, TEXT_CHARS_MAX)
    }

    /// Whether the sender is clearly another machine. `is_running`: this one has a session.
    ///
    /// One machine can get a new name, move to other hardware or lose its system's id, but seldom two of these at once.
    pub(super) fn differs_from(&self, shown: &ShownMachine, is_running: bool) -> bool {
        let differs = |own: &str, other: &str| {
            let other = first_chars(other, TEXT_CHARS_MAX);
            usize::from(!own.is_empty() && !other.is_empty() && !own.eq_ignore_ascii_case(other))
        };
        let ids = differs(&self.hardware, &shown.hardware) + differs(&self.system_id, &shown.system_id);
        let name = differs(stem(&self.hostname), stem(&shown.hostname));
        let runs_beside = is_running && self.life != shown.life;
        ids > 0 && (ids + name > 1 || runs_beside)
    }

    /// Whether the sender reports the same name and ids.
    pub(super) fn looks_like(&self, shown: &ShownMachine) -> bool {
        [&self.hardware, &self.system_id, &self.hostname]
            == [&shown.hardware, &shown.system_id, &shown.hostname]
    }

    /// The machine's number, host name and address, for display.
    pub fn in_words(&self) -> String {
        let hostname = match self.hostname.as_str() {
            "" => "a host",
            hostname => hostname,
        };
        match self.address.as_str() {
            "" => format!("machine {} ({hostname})", self.number),
            address => format!("machine {} ({hostname} at {address})", self.number),
        }
    }
}

impl Agent {
    /// Whether the agent is online and may be assigned a task of this impact. A copied agent gets only `observe`,
    /// because it is unknown which machine would run the task.
    pub fn takes(&self, impact: Impact) -> bool {
        self.is_online() && (impact == Impact::Observe || !self.machines.is_copied())
    }

    /// A message that explains why nothing above `observe` is assigned. None unless the agent was copied.
    pub fn copied(&self) -> Option<String> {
        if !self.machines.is_copied() {
            return None;
        }
        let machines: Vec<_> = self.machines.iter().map(Machine::in_words).collect();
        Some(format!(
            "a machine was copied with its agent, and {} all are {id}: nothing above observe is handed to any of them until \
             `cordon agent split {id}` gives the copy an identity of its own",
            machines.join(" and "),
            id = self.id,
        ))
    }
}

/// Whether this life is a boot id.
fn is_boot(life: &str) -> bool {
    life.starts_with(BOOT)
}
