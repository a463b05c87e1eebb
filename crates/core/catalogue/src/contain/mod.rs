//! `contain.*`: proposes how to end an intrusion, verifies the result, and watches for a return.

mod item;
mod way;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

pub use self::item::{AccessAt, Change, DISABLE_ACCESS_KEY, FilePath, Item, ProcessKey, Step};
pub use self::way::{ProposedWay, WayKind};
use crate::declaration::*;
use crate::output::outputs;
use crate::parameters::{Span, parameters};
use crate::schema::{TEXT_LENGTH_MAX, boolean, duration, filled_text, host, listing, name, sha256, text};
use crate::trace::ProviderQuestion;

pub static CONTAIN_PROPOSE: Action = Action {
    name: "contain.propose",
    summary: "Turns an incident's story, and what this run has read on its hosts, into the items of a containment.",
    success: "With `finish`, the incident has the proposal, which names what was not read.",
    example: r#"{"incident": "INC-7"}"#,
    levels: Levels::since(4),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: Some(Reach::Fleet),
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 600_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Round::schema,
    check: None,
    output: returns_without_gaps::<Proposed>(),
    schemas: OnceLock::new(),
};

pub static CONTAIN_VERIFY: Action = Action {
    name: "contain.verify",
    summary: "Asks whether the hosts confirm each item that this run has carried out, and begins the watch for a return.",
    success: "The incident has the result of each item, and the tasks for people. `open` counts the items that did not take effect.",
    example: r#"{"incident": "INC-7", "proposal": "5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e", "items": ["3fa2c1"]}"#,
    levels: Levels::since(4),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 120_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Verify::schema,
    check: None,
    output: returns_without_gaps::<Verified>(),
    schemas: OnceLock::new(),
};

pub static CONTAIN_WATCH: Action = Action {
    name: "contain.watch",
    summary: "Searches the rows of `timeline` that this run has read for a return of an incident's intruder.",
    success: "With `finish`, a return has reopened the incident. The incident names the hosts that were not read.",
    example: r#"{"incident": "INC-7"}"#,
    levels: Levels::since(4),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: Some(Reach::Fleet),
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 600_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Round::schema,
    check: None,
    output: returns_without_gaps::<Watched>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `contain.propose` and `contain.watch`.
    pub struct Round {
        /// The incident.
        incident: String => filled_text(32),
        /// Judge the answers of the hosts. Otherwise the output only says what to ask them. Default: false.
        finish: bool = false => boolean(),
    }

    /// The parameters of `contain.verify`.
    pub struct Verify {
        /// The incident.
        incident: String => filled_text(32),
        /// The evidence with the proposal.
        proposal: String => sha256(),
        /// The ids of the items that were chosen.
        items: Vec<String> => listing(text(16)),
        /// How long to watch for a return. Default: 30d.
        watch: Span = Span(std::time::Duration::from_secs(30 * 86_400)) => duration(),
    }
}

outputs! {
    /// The output of `contain.propose`.
    #[derive(Default)]
    pub struct Proposed {
        /// The hosts to examine.
        hosts: Vec<String> => listing(host()),
        /// The files that the intruder has written.
        files: Vec<HostFiles>,
        /// The fingerprints of the keys that the intruder has added or has had within reach.
        keys: Vec<String> => listing(text(64)),
        /// The intruder's addresses.
        addresses: Vec<String> => listing(text(64)),
        /// The accounts at providers whose access is to be listed.
        provider_accounts: Option<Vec<AccountAt>>,
        /// With `finish`: the evidence that has the proposal.
        proposal: Option<String> => sha256(),
        /// The evidence with the story that these questions are about.
        story: Option<String> => sha256(),
    }

    /// An account at a provider.
    #[derive(Eq, PartialOrd, Ord)]
    pub struct AccountAt {
        connection: String => name(),
        user: String => text(TEXT_LENGTH_MAX),
    }

    /// Some files of one host.
    pub struct HostFiles {
        host: String => host(),
        paths: Vec<String> => listing(text(4_096)),
    }

    /// The output of `contain.verify`.
    pub struct Verified {
        /// How many of the chosen items all their hosts confirm.
        closed: u64,
        /// How many of the chosen items failed, or are not confirmed.
        open: u64,
    }

    /// The output of `contain.watch`.
    pub struct Watched {
        /// How far back to ask, as a duration. It is enough for every host.
        since: String => text(32),
        /// The shorter duration that is enough for all hosts but those of `behind`.
        recent: Option<String> => text(32),
        /// The hosts that have missed a look.
        behind: Option<Vec<String>> => listing(host()),
        /// The hosts that the intruder reached.
        reached: Option<Vec<String>> => listing(host()),
        /// The keys and addresses to search all hosts for.
        mentions: Vec<String> => listing(text(64)),
        /// The accounts whose logins and refused logins are judged.
        accounts: Vec<String> => listing(text(256)),
        /// The hosts of these accounts.
        hosts: Vec<String> => listing(host()),
        /// What to ask providers, with `identity.activity`.
        providers: Option<Vec<ProviderQuestion>>,
        /// With `finish`: how many new signs of a return were found.
        returns: u64,
    }
}

/// How long a watch for the intruder's return may last: from a minute to a year.
pub const WATCH_MS: std::ops::RangeInclusive<u64> = 60_000..=31_536_000_000;

/// What would end an intrusion. It is stored as evidence.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Proposal {
    /// What the intruder does after this time is not covered.
    pub traced_at_ms: u64,
    /// How many days of logs cover the intrusion.
    pub log_days: u64,
    /// The hosts whose logs become evidence first.
    pub hosts: Vec<String>,
    /// The files that become evidence first.
    pub files: Vec<HostFiles>,
    pub items: Vec<Item>,
    /// Missing in proposals of earlier versions. An item that closes no way, such as a block, is a precaution.
    pub ways: Vec<ProposedWay>,
    /// What only people can do.
    pub tasks: Vec<String>,
    /// The intruder's files that do no harm and stay, in sentences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub leftovers: Vec<String>,
    /// The ids of the entries of the story for which it was made. Missing in proposals of earlier versions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entries: Option<BTreeSet<String>>,
    /// What was not read, in sentences.
    pub gaps: Vec<String>,
    /// The stolen and the planted keys, by fingerprint.
    pub keys: BTreeMap<String, KeyHabits>,
    /// The intruder's addresses that nobody else is known to use.
    pub addresses: BTreeSet<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub accounts: WatchedAccounts,
}

impl Proposal {
    /// Removes the items that programs below [`DETAILS_LEVEL`](crate::trace::DETAILS_LEVEL) cannot read. The quarantine that
    /// makes room for a moved file goes too, because it would leave the team without that file.
    pub fn leave_out_newer_items(&mut self) {
        let moves = self.items.iter().filter_map(|item| match &item.change {
            Change::Moves { to, .. } => Some((item.hosts.clone(), to.clone())),
            _ => None,
        });
        let moves = Vec::from_iter(moves);
        self.items.retain(|item| {
            let makes_room =
                (moves.iter()).any(|(hosts, to)| *hosts == item.hosts && item.change.path() == Some(to));
            !makes_room && !matches!(item.change.step(), Step::Moves | Step::Passwords)
        });
    }
}

/// By connection, and then by user.
pub type WatchedAccounts = BTreeMap<String, BTreeMap<String, AccountHabits>>;

/// What tells the intruder's use of an account at a provider from the owner's. The state stores it too.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AccountHabits {
    /// The owner's addresses.
    pub usual: BTreeSet<String>,
    /// The ids of the sessions, keys and tokens that the intruder has used or added.
    pub compromised: BTreeSet<String>,
}

/// What tells the intruder's use of a revoked key from the team's. The state stores it too.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct KeyHabits {
    /// Its comment, or else its fingerprint.
    pub name: String,
    /// The addresses from which the team uses the key or its accounts.
    pub usual: BTreeSet<String>,
    /// By host, the key's accounts that no stranger has tried lately. A refused login to such an account stands out.
    pub quiet: BTreeMap<String, BTreeSet<String>>,
}
