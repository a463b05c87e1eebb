//! Every action that Cordon can carry out, with its parameters, its output and its impact.
//!
//! Three parties use the same JSON Schemas (draft 2020-12): the compiler of playbooks, the coordinator (for
//! parameters that it renders and reports that it gets) and the agent (for its tasks). So a parameter means the same
//! everywhere.
//!
//! - `host`, `file`, `scan`, `indicators`, `process`: actions on hosts, one file for each noun.
//! - `query`, [`table`]: the action that reads a host's tables, and their columns.
//! - `findings`: the actions that check these tables for signs of an intruder.
//! - `removal`: actions on hosts that take things out of use. [`measure`] names what any action leaves in force.
//! - `alert`, `artifact`, `email`, `events`, `http`, `incident`, `intel`, `inventory`, `mail`: actions
//!   of the coordinators, on what they store or over a connection to another system.
//! - `account`, `backup`, `identity`, `net`: actions on hosts or over a connection. `placement` says how the two differ.
//! - `reach`: what an action touches besides its targets, for scopes and caps.
//! - `parameters`: declares an action's parameters once, as a schema and as the struct that its executor reads.
//! - [`output`]: declares what an action returns once, as a schema and as the struct that writers and readers share.
//! - [`schema`]: the building blocks of the schemas, and what `action describe` shows of them.
//! - `example`: valid parameters for each action, which `action describe` shows.
//! - `check`: compiled validators, and their errors as text for people.
//! - `typed`: the canonical spelling of hashes, addresses and other typed parameters.
//! - [`coverage`]: what a task read and left out, and whether its result is complete.
//! - [`units`]: durations and sizes as text.
//!
//! # Invariants
//! - Every object is closed (`additionalProperties: false`), and every text, list and number has a limit. So an agent
//!   cannot send more than its schema allows. Only data from other systems may be open, as OCSF events or any JSON;
//!   its total size is limited.
//! - An executor can read all parameters that pass [`Action::check_parameters`]: both use one parser for each type.
//! - An inverse is an action of the catalogue without an inverse. It takes its required parameters from the action
//!   that it undoes.
//! - "Succeeded" means done, as [`Action::success`] says for each action. Whatever was not done or not read fails the
//!   task, or is named in its output if the playbook allows it.
//! - The crate is pure: it has no clock, no files and no network, and carries nothing out.

pub mod account;
pub mod alert;
pub mod artifact;
pub mod backup;
mod check;
pub mod coverage;
pub mod email;
pub mod events;
mod example;
pub mod fault;
pub mod file;
pub mod findings;
pub mod host;
pub mod http;
pub mod identity;
pub mod incident;
pub mod indicators;
pub mod intel;
pub mod inventory;
pub mod mail;
pub mod measure;
pub mod net;
pub mod output;
mod parameters;
mod placement;
pub mod process;
pub mod query;
mod reach;
pub mod removal;
pub mod scan;
pub mod schema;
pub mod table;
mod typed;
pub mod units;

use std::sync::OnceLock;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use output::{ExactPath, Gap, Json, Output, WholeList};
pub use parameters::{Missing, Size, Span};
pub use placement::{CONNECTION, Placement};
pub use reach::{Asset, Reach};
pub use schema::{Parameter, REQUEST_PATH_PATTERN};
pub use typed::{canonical, kind_of};
pub use units::{format_clock_offset, format_duration, parse_duration, parse_size};

/// The operating systems of agents.
pub const PLATFORMS: &[&str] = &["linux", "windows"];

/// The error code of a task whose action is newer than the program that should carry it out.
pub const NOT_IMPLEMENTED: &str = "not_implemented";

/// The most bytes of a list that is stored as evidence because it is too long for an answer.
pub const WHOLE_LIST_BYTES_MAX: u64 = 32 << 20;

/// How grave an action is, to a host or another system. The order decides which rules apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Impact {
    /// Reads. Writes only Cordon's own records.
    Observe,
    /// Copies data from the host.
    Collect,
    /// Limits what a host, a process or a person can do. It can be undone, or ends by itself.
    Contain,
    /// Cannot be undone.
    Destroy,
    /// Changes the configuration of the agent, the host or another system.
    Configure,
}

impl Impact {
    /// The name, as in messages and playbooks.
    pub fn as_str(self) -> &'static str {
        match self {
            Impact::Observe => "observe",
            Impact::Collect => "collect",
            Impact::Contain => "contain",
            Impact::Destroy => "destroy",
            Impact::Configure => "configure",
        }
    }
}

/// Where an action is carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunsOn {
    /// On a host, by its agent, in a step with `targets`.
    Agent,
    /// On the leader, over connections to other systems or on what the cluster stores.
    Coordinator,
    /// On hosts in a step with `targets`, or on the leader if the parameters have a [`CONNECTION`].
    Either,
}

impl RunsOn {
    /// The name, as people read it.
    pub fn as_str(self) -> &'static str {
        match self {
            RunsOn::Agent => "agent",
            RunsOn::Coordinator => "coordinator",
            RunsOn::Either => "either",
        }
    }
}

/// An action with its properties and schemas.
#[derive(Debug)]
pub struct Action {
    /// `noun.verb`.
    pub name: &'static str,
    /// One line for people.
    pub summary: &'static str,
    /// What "succeeded" means for this action, and which doubts fail the task.
    pub success: &'static str,
    /// The impact while the parameters are not known. [`Action::impact_with`] gives it for known ones.
    pub impact: Impact,
    /// The action that undoes it. It gets the same parameters, as far as it has them.
    pub inverse: Option<&'static str>,
    /// Whether doing it twice has the same effect as doing it once.
    pub idempotent: bool,
    /// Whether it uses the urgent lane, ahead of scans and collection.
    pub urgent: bool,
    /// Where it is carried out.
    pub runs_on: RunsOn,
    /// Whether the host's own policy must name it.
    pub opt_in: bool,
    /// `std::env::consts::OS` values of supported hosts. Empty for actions on coordinators.
    pub platforms: &'static [&'static str],
    /// How long an attempt may run, unless the playbook says otherwise.
    pub default_timeout_ms: u64,
    /// Builds the schema for [`Action::parameters_schema`].
    parameters: fn() -> Value,
    /// The type of its output, for [`Action::output_schema`] and [`Output::read`].
    output: output::Returns,
    schemas: OnceLock<check::Schemas>,
}

/// Sorted by name, for the binary search in `find`. A test checks the order.
static ALL: [Action; 49] = [
    account::disable(),
    account::enable(),
    alert::raise(),
    artifact::quarantine(),
    artifact::release(),
    backup::plan(),
    backup::restore(),
    findings::judge(),
    email::authenticate(),
    email::parse(),
    events::search(),
    file::collect(),
    file::find(),
    file::hash(),
    removal::quarantine_file(),
    removal::restore_file(),
    file::scan(),
    findings::check(),
    host::collect(),
    host::diagnose(),
    host::info(),
    host::isolate(),
    query::query(),
    host::release(),
    host::run(),
    host::scan(),
    http::call(),
    identity::revoke_sessions(),
    incident::open(),
    incident::report(),
    incident::update(),
    intel::lookup(),
    inventory::find(),
    mail::purge(),
    mail::restore(),
    mail::search(),
    net::block(),
    net::unblock(),
    process::dump(),
    process::kill(),
    process::list_processes(),
    removal::pause(),
    removal::resume(),
    indicators::scan(),
    scan::yara(),
    removal::disable_service(),
    removal::enable_service(),
    removal::remove_key(),
    removal::restore_key(),
];

/// Finds an action by its name.
pub fn find(name: &str) -> Option<&'static Action> {
    ALL.binary_search_by_key(&name, |action| action.name)
        .ok()
        .map(|at| &ALL[at])
}

/// All actions, sorted by name.
pub fn all() -> &'static [Action] {
    &ALL
}

impl Action {
    /// Tells people that agents on this operating system lack the action, and what to do.
    pub fn missing_on(&self, os: &str) -> String {
        let advice = match self.device_parameter() {
            Some(_) => "order it from the host's EDR, with `connection`",
            None => "leave such hosts out",
        };
        format!("agents on {os} have no {}: {advice}", self.name)
    }

    /// Whether agents on this operating system have the action.
    pub fn runs_on_platform(&self, os: &str) -> bool {
        self.platforms.contains(&os)
    }

    /// The JSON Schema (draft 2020-12) of the parameters: always an object.
    pub fn parameters_schema(&self) -> &Value {
        &self.schemas().parameters
    }

    /// The JSON Schema (draft 2020-12) of the output: always an object.
    pub fn output_schema(&self) -> &Value {
        &self.schemas().output
    }

    /// The impact with these parameters. `parameter` returns the value of a parameter, if it is known.
    pub fn impact_with(&self, parameter: impl Fn(&str) -> Option<Value>) -> Impact {
        if self.name == "host.query"
            && parameter("include").is_some_and(|extras| query::copies_secrets(&extras))
        {
            return Impact::Collect;
        }
        let only_reads =
            self.name == "http.call" && parameter("method").is_some_and(|m| http::only_reads(&m));
        if only_reads { Impact::Observe } else { self.impact }
    }

    /// Whether it undoes another action, and so needs no inverse itself.
    pub fn undoes_another(&self) -> bool {
        ALL.iter().any(|action| action.inverse == Some(self.name))
    }

    /// Whether it can store a long list as evidence (`whole_list` in its output, or in a field of that).
    pub fn gives_whole_lists(&self) -> bool {
        let has_one = |object: &Value| object["properties"]["whole_list"].is_object();
        let mut fields = self.output_schema()["properties"]
            .as_object()
            .into_iter()
            .flatten();
        has_one(self.output_schema()) || fields.any(|(_, field)| has_one(field))
    }

    /// The parameters, for people: required ones first, then by name.
    pub fn parameters(&self) -> Vec<Parameter> {
        schema::parameters_of(self.parameters_schema())
    }

    /// The fields of the output, for people, in the same order.
    pub fn output_fields(&self) -> Vec<Parameter> {
        schema::parameters_of(self.output_schema())
    }

    /// The values that parameters have where a playbook does not give them.
    pub fn defaults(&self) -> impl Iterator<Item = (&str, &Value)> {
        let all = self.parameters_schema()["properties"].as_object();
        all.into_iter()
            .flatten()
            .filter_map(|(name, schema)| Some((name.as_str(), schema.get("default")?)))
    }

    /// Checks parameters and returns an error text for each problem. Empty: they are valid.
    pub fn check_parameters(&self, parameters: &Value) -> Vec<String> {
        let mut findings = self.schemas().check_parameters(parameters);
        typed::add_causes(self.parameters_schema(), parameters, &mut findings);
        if findings.is_empty() && self.name == "host.query" {
            findings = query::check(parameters);
        }
        findings
    }

    /// Checks an output and returns an error text for each problem. Empty: it is valid.
    pub fn check_output(&self, output: &Value) -> Vec<String> {
        self.schemas().check_output(output)
    }

    fn schemas(&self) -> &check::Schemas {
        self.schemas
            .get_or_init(|| check::Schemas::new((self.parameters)(), (self.output.schema)()))
    }
}
