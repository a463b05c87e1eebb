//! Enforces the host's local policy. A coordinator can only narrow it.
//!
//! Every assignment passes here before the machine sees it. A refusal is an outcome with a code (`denied`,
//! `not_implemented`, `invalid_parameters`), journaled and reported like any other. People's signatures are
//! checked at the last moment, when the attempt is to begin ([`SignatureGuard`]).

pub(crate) mod pinned_id;
pub(crate) mod programs;
mod protected;
mod secrets;
mod signatures;
mod used;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use catalogue::custom::program::Program;
use catalogue::{Consent, Impact, NOT_IMPLEMENTED, OnAgent, Protection, RunsOn};
use serde::Deserialize;

pub use self::programs::AllowedProgram;
pub use self::protected::Protected;
pub(crate) use self::secrets::Secrets;
pub use self::signatures::{SignatureGuard, SignaturePolicy};
use crate::backup::Repository;
use crate::peer::Peer;
use crate::self_test;
use crate::session::event::{Assignment, Failure};
use crate::source_policy::SourcePolicy;

/// The local policy.
#[derive(Clone, Debug, Default)]
pub struct Policy {
    /// The kinds of action that this host permits.
    pub mode: Mode,
    /// Allowed actions; None: all that the mode allows.
    pub actions: Option<Vec<String>>,
    /// Paths that actions on files never leave; empty: all.
    pub roots: Vec<PathBuf>,
    /// Users whom no action disables or logs out.
    pub protected_users: Vec<String>,
    /// Files and units that no action removes or disables.
    pub protected: Protected,
    /// The commands of `host.diagnose`: each a program with its arguments.
    pub diagnostics: Vec<Vec<String>>,
    /// The programs of custom actions.
    pub programs: Vec<AllowedProgram>,
    /// The repositories from which this host restores, by name.
    pub backups: BTreeMap<String, Repository>,
    /// The peers that playbooks may exempt from isolation, besides the coordinators and DNS. `None` allows any.
    pub isolation_allow: Option<Vec<Peer>>,
    /// The longest isolation or block that one order can give. `None` allows any.
    pub isolation_ttl_max: Option<Duration>,
    /// The signatures that this host demands. `None`: it trusts its coordinators.
    pub signatures: Option<SignaturePolicy>,
    /// The logs that this host may send.
    pub sources: SourcePolicy,
    /// Whether `agent.toml` lets this host raise signals.
    pub signals: bool,
    /// The protections that failed the self-test, and are not accepted.
    pub lacking: Vec<Protection>,
}

/// The kinds of action that a host permits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    /// All actions.
    #[default]
    Full,
    /// Only actions that observe, without collecting or changing anything.
    ObserveOnly,
}

/// The catalogue's properties of an assigned action.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActionProperties {
    /// The higher of the catalogue's impact and the coordinator's.
    pub impact: Impact,
    /// The default timeout, used if the coordinator sets none.
    pub timeout_ms: u64,
}

/// Looks up the action in the catalogue. An unknown action has the `claimed` impact.
pub(crate) fn traits_of(action: &str, claimed: Impact) -> ActionProperties {
    match catalogue::find(action) {
        Some(known) => ActionProperties {
            impact: known.impact.max(claimed),
            timeout_ms: known.default_timeout_ms,
        },
        None => ActionProperties {
            impact: claimed,
            timeout_ms: 60_000,
        },
    }
}

fn program_of(assignment: &Assignment) -> Option<Program> {
    // The parameters of a built-in action may be long, and are parsed later.
    if catalogue::find(&assignment.action).is_some() {
        return None;
    }
    Program::of_task(
        &assignment.action,
        &serde_json::from_str(&assignment.parameters_json).ok()?,
    )
}

impl Policy {
    /// See [`crate::context::Environment::secret_paths`].
    pub(crate) fn secret_paths(&self) -> Option<Vec<String>> {
        self.signatures
            .as_ref()
            .map(|signatures| signatures.secret_paths.clone())
    }

    /// A signal tells the cluster what a query would, so a host that refuses queries raises none.
    pub(crate) fn allows_signals(&self) -> bool {
        let query = catalogue::HOST_QUERY.name;
        self.signals
            && self
                .actions
                .as_ref()
                .is_none_or(|allowed| allowed.iter().any(|name| name == query))
            && !self
                .lacking
                .iter()
                .any(|protection| protection.is_needed_by(query))
    }

    /// Returns the reason to refuse the assignment, or `None` if it is allowed.
    pub fn refusal(&self, assignment: &Assignment) -> Option<Failure> {
        let failure = |code: &str, message: String| {
            Some(Failure {
                code: code.to_owned(),
                message,
            })
        };
        let action = &assignment.action;
        if program_of(assignment).is_some() {
            return failure("denied", self.denial(assignment)?);
        }
        let Some(known) = catalogue::find(action) else {
            let version = program::version();
            return failure(
                NOT_IMPLEMENTED,
                format!("agent {version} knows no action {action:?}: upgrade it"),
            );
        };
        if let Some(message) = self.denial(assignment) {
            return failure("denied", message);
        }
        if known.runs_on == RunsOn::Coordinator {
            let message = format!("{action} runs on the coordinator, not on a host");
            return failure(NOT_IMPLEMENTED, message);
        }
        let os = std::env::consts::OS;
        if !known.runs_on_platform(os) {
            return failure("unsupported", known.missing_on(os));
        }
        let parameters: serde_json::Value = match serde_json::from_str(&assignment.parameters_json) {
            Ok(parameters) => parameters,
            Err(error) => {
                return failure(
                    "invalid_parameters",
                    format!("the parameters are not valid JSON: {error}"),
                );
            }
        };
        // The cluster judges a whole step, so it does not see a parameter that is computed for each host.
        let impact = known.impact_with(|name| parameters.get(name).cloned());
        if impact > assignment.impact.max(known.impact) {
            let message = format!(
                "with these parameters {action} is {}, but it was ordered as {}: give them the same value for all hosts",
                impact.as_str(),
                assignment.impact.as_str()
            );
            return failure("denied", message);
        }
        let mut problems = known.check_parameters(&parameters);
        let misplaced = known
            .on_hosts()
            .refused
            .iter()
            .filter(|name| parameters.get(name).is_some());
        problems.extend(misplaced.map(|name| format!("`{name}` applies only over a connection")));
        if problems.is_empty() {
            None
        } else {
            failure("invalid_parameters", problems.join("; "))
        }
    }

    /// Why the policy forbids the assignment.
    pub(crate) fn denial(&self, assignment: &Assignment) -> Option<String> {
        let action = &assignment.action;
        if self.mode == Mode::ObserveOnly && assignment.impact > Impact::Observe {
            let impact = assignment.impact.as_str();
            return Some(format!(
                "this host's policy is observe-only, and {action} is {impact}"
            ));
        }
        let lacking = Vec::from_iter(
            self.lacking
                .iter()
                .copied()
                .filter(|protection| protection.is_needed_by(action)),
        );
        if !lacking.is_empty() {
            return Some(format!(
                "this host withholds {action}, because {}",
                self_test::explain(&lacking)
            ));
        }
        if let Some(program) = program_of(assignment) {
            return programs::denial(&self.programs, &program, assignment.impact);
        }
        let consent = OnAgent::of(action).map(|agent| agent.consent);
        match &self.actions {
            Some(allowed) if !allowed.contains(action) => Some(format!(
                "this host's policy allows only {}, not {action}",
                allowed.join(", ")
            )),
            None if consent == Some(Consent::ByName) => Some(format!(
                "this host's policy does not enable {action}: add it to `[policy] actions` in agent.toml"
            )),
            _ if consent == Some(Consent::ByCommand) => self.denial_of_command(&assignment.parameters_json),
            _ => None,
        }
    }

    /// One more argument can make a harmless program write or run anything, so the whole command must be listed.
    fn denial_of_command(&self, parameters_json: &str) -> Option<String> {
        let asked: serde_json::Value = serde_json::from_str(parameters_json).unwrap_or_default();
        // Parameters that are no object never pass the schema's check, which says so better.
        asked.as_object()?;
        let arguments = asked["arguments"].as_array().into_iter().flatten();
        let words: Vec<_> = std::iter::once(&asked["program"]).chain(arguments).collect();
        let is_asked = |command: &Vec<String>| words.iter().copied().eq(command);
        (!self.diagnostics.iter().any(is_asked)).then(|| {
            format!(
                "this command is not in `[policy] diagnostics` of this host's agent.toml, which lists {:?}",
                self.diagnostics
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::actions::supported;
    use crate::attempt::AttemptKey;

    fn code(policy: &Policy, action: &str, parameters_json: &str) -> Option<String> {
        let assignment = Assignment {
            key: AttemptKey {
                run_id: "r".to_owned(),
                step: "s".to_owned(),
                item: 0,
                attempt: 1,
                token: 1,
            },
            action: action.to_owned(),
            parameters_json: parameters_json.to_owned(),
            impact: Impact::Observe,
            lane: crate::session::event::Lane::Normal,
            timeout_ms: 1_000,
            start_within_ms: 0,
            is_undo: false,
            first_attempt: Some(1),
            signatures: Vec::new(),
            refusal: None,
        };
        policy.refusal(&assignment).map(|failure| failure.code)
    }

    #[test]
    fn an_action_is_carried_out_or_refused_as_not_implemented() {
        let mut refused = 0;
        for action in catalogue::all() {
            let allowed = Policy {
                actions: Some(vec![action.name.to_owned()]),
                ..Policy::default()
            };
            let code = code(&allowed, action.name, "null");
            if action.runs_on != RunsOn::Coordinator {
                assert_eq!(code.as_deref(), Some("invalid_parameters"), "{}", action.name);
                assert!(
                    supported().contains(&action.name) || cfg!(not(feature = "yara")),
                    "{}",
                    action.name
                );
            } else {
                assert_eq!(code.as_deref(), Some(NOT_IMPLEMENTED), "{}", action.name);
                assert!(!supported().contains(&action.name), "{}", action.name);
                refused += 1;
            }
        }
        assert!(refused > 0, "this test shows nothing");
        assert_eq!(
            code(&Policy::default(), "host.explode", "{}").as_deref(),
            Some(NOT_IMPLEMENTED)
        );
    }

    #[test]
    fn diagnose_runs_only_the_listed_commands() {
        let policy = Policy {
            diagnostics: vec![vec!["/usr/bin/ss".to_owned(), "-tln".to_owned()]],
            ..Policy::default()
        };
        let listed = r#"{"program":"/usr/bin/ss","arguments":["-tln"]}"#;
        assert_eq!(code(&policy, "host.diagnose", listed), None);
        assert_eq!(code(&policy, "host.run", listed).as_deref(), Some("denied"));
        assert_eq!(
            code(&Policy::default(), "host.diagnose", listed).as_deref(),
            Some("denied")
        );
        for (parameters, expected) in [
            (r#"{"program":"/usr/bin/ss"}"#, "denied"),
            (r#"{"program":"/tmp/ss","arguments":["-tln"]}"#, "denied"),
            (r#"{"program":"/usr/bin/ss","arguments":["-tln","-K"]}"#, "denied"),
            (
                r#"{"program":"/usr/bin/ss","arguments":["-tln"],"stdin":"x"}"#,
                "invalid_parameters",
            ),
            (r#"{"program":"/bin/sh","accept":[1.0]}"#, "denied"),
        ] {
            assert_eq!(
                code(&policy, "host.diagnose", parameters).as_deref(),
                Some(expected),
                "{parameters}"
            );
        }
    }

    #[test]
    fn custom_program_needs_its_exact_command_and_at_least_its_impact() {
        let policy = |impact| Policy {
            programs: vec![AllowedProgram {
                command: vec!["/usr/bin/dig".to_owned(), "${with.name}".to_owned()],
                user: "nobody".to_owned(),
                impact,
            }],
            ..Policy::default()
        };
        let order = |arguments: &str| {
            format!(r#"{{"program":{{"command":["/usr/bin/dig",{arguments}],"accept":[0],"returns":[]}}}}"#)
        };
        let (exact, longer) = (order(r#""${with.name}""#), order(r#""-f","${with.name}""#));
        assert_eq!(code(&policy(Impact::Observe), "dns.dig", &exact), None);
        for (policy, order) in [
            (policy(Impact::Observe), &longer),
            (policy(Impact::Destroy), &exact),
            (Policy::default(), &exact),
        ] {
            assert_eq!(code(&policy, "dns.dig", order).as_deref(), Some("denied"));
        }
    }

    #[test]
    fn environments_are_not_read_by_an_order_that_only_observes() {
        let query = |extra: &str| {
            let parameters = format!(r#"{{"table":"processes","include":["{extra}"]}}"#);
            code(&Policy::default(), "host.query", &parameters)
        };
        assert_eq!(query("hash"), None);
        assert_eq!(query("environment").as_deref(), Some("denied"));
    }

    #[test]
    fn a_program_is_run_only_where_the_policy_names_it() {
        let parameters = r#"{"program":"/bin/true"}"#;
        assert_eq!(
            code(&Policy::default(), "host.run", parameters).as_deref(),
            Some("denied")
        );
        let other = Policy {
            actions: Some(vec!["host.info".to_owned()]),
            ..Policy::default()
        };
        assert_eq!(code(&other, "host.run", parameters).as_deref(), Some("denied"));
    }
}
