//! What an agent must know about an action before it runs it.

use serde::Deserialize;

use crate::{Action, Condition};

/// How agents carry out an action.
#[derive(Clone, Copy, Debug)]
pub struct OnAgent {
    /// The operating systems whose agents have it, from [`PLATFORMS`](crate::PLATFORMS).
    pub platforms: &'static [&'static str],
    /// What the host's own policy must say.
    pub consent: Consent,
    /// The process that does the work.
    pub runs_in: RunsIn,
    /// An agent withholds the action while its self-test of one of these fails. An action that ends a measure needs none.
    pub needs: &'static [Protection],
    /// When a host that demands signatures demands them for a task, although it destroys nothing.
    pub sensitive: Sensitive,
}

/// What a host's own policy must say for an action to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consent {
    /// Nothing: it runs unless the policy excludes it.
    ByDefault,
    /// `actions` names the action.
    ByName,
    /// `diagnostics` lists the task's `program` with its `arguments`.
    ByCommand,
}

/// The process in which an action runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunsIn {
    /// The agent itself. For an action that changes the host, copies files to the cluster, or starts programs.
    Agent,
    /// A child that can only read, and that the agent abandons if it hangs. For every other action.
    Child(Reuse),
}

/// Which later tasks a child may serve. Hostile input may have taken it over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reuse {
    /// None, because the action always reads the files of containers.
    Never,
    /// Those of the same run, unless the parameters name a container.
    WithinRun,
    /// Those of any run. The action takes no parameters, and reads the same for everyone.
    AcrossRuns,
}

/// Something that the agent relies on, and tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Protection {
    /// Other users cannot read the agent's key. With it they could answer in the host's name, and fetch what its tasks name.
    KeyAccess,
    /// No link or junction leads out of the policy's roots.
    Links,
    /// The scanner cannot exceed its memory, write a file or read the key.
    ScannerLimits,
}

/// Which tasks of an action are sensitive, besides all with `secrets: true`.
///
/// The state machine reads this, so a change for a released action changes the meaning of stored logs.
#[derive(Clone, Copy, Debug)]
pub enum Sensitive {
    /// No others.
    No,
    /// All, because the action always copies secrets.
    Always,
    /// Those whose parameters meet the condition, because they copy secrets.
    If(Condition),
    /// Those that name a secret file in this list parameter.
    IfReadsSecretFile(&'static str),
    /// Those that name a file of the system, or a secret one, in this parameter.
    IfRemovesSystemFile(&'static str),
}

impl Protection {
    /// As in `agent.toml`.
    pub fn name(self) -> &'static str {
        match self {
            Protection::KeyAccess => "key_access",
            Protection::Links => "links",
            Protection::ScannerLimits => "scanner_limits",
        }
    }

    /// Whether the action with this name rests on it. One that agents do not know rests on all.
    pub fn is_needed_by(self, action: &str) -> bool {
        OnAgent::of(action).is_none_or(|agent| agent.needs.contains(&self))
    }
}

impl OnAgent {
    /// The rules of the action with this name. None: agents of this version have no such action.
    pub fn of(action: &str) -> Option<OnAgent> {
        crate::find(action)?.agent
    }
}

impl Action {
    /// The operating systems whose agents have it. Empty for an action on coordinators.
    pub fn platforms(&self) -> &'static [&'static str] {
        self.agent.map_or(&[], |agent| agent.platforms)
    }

    /// Whether agents on this operating system have the action.
    pub fn runs_on_platform(&self, os: &str) -> bool {
        self.platforms().contains(&os)
    }

    /// Whether the host's own policy must name it.
    pub fn is_opt_in(&self) -> bool {
        self.agent.is_some_and(|agent| agent.consent == Consent::ByName)
    }
}
