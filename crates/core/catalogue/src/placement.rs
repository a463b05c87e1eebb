//! How an action uses connections, and how its use over a connection differs from that on hosts.

use serde_json::Value;

use crate::schema::{about, name};
use crate::{Action, RunsOn};

/// The parameter that sends an action to another system.
pub const CONNECTION: &str = "connection";

/// The connections that an action uses on a coordinator.
#[derive(Clone, Copy, Debug)]
pub enum Connections {
    /// None that a plan could check.
    None,
    /// These parameters name them, one or a list each. A plan warns of those that are missing.
    Named(&'static [&'static str]),
    /// [`CONNECTION`] names it. Without that, it is the only one that provides the action.
    NamedOrOnlyProvider,
    /// A connection gets the action as the playbook wrote it, so an integration can provide it.
    Forwarded(Forwarding),
    /// [`CONNECTION`] names one of the integration that declares the action.
    OfIntegration(&'static crate::custom::Declaration),
}

/// How an action that a connection provides differs from the same action on hosts.
#[derive(Clone, Copy, Debug)]
pub struct Forwarding {
    /// The rules for its parameters on hosts.
    pub on_hosts: Placement,
    /// The rules for its parameters over a connection.
    pub over_connection: Placement,
    /// A JSON object with the required fields of the output that only mean something on hosts.
    pub output_defaults: Option<&'static str>,
}

impl Forwarding {
    /// Only [`CONNECTION`] differs.
    pub const UNCHANGED: Forwarding = Forwarding {
        on_hosts: Placement {
            required: &[],
            refused: &[CONNECTION],
        },
        over_connection: Placement {
            required: &[CONNECTION],
            refused: &[],
        },
        output_defaults: None,
    };
}

/// What one place asks of the parameters, beyond their schema.
#[derive(Clone, Copy, Debug)]
pub struct Placement {
    /// Parameters that must be given there.
    pub required: &'static [&'static str],
    /// Parameters that cannot be honoured there.
    pub refused: &'static [&'static str],
}

impl Action {
    /// Whether the leader carries it out, given whether the parameters have a [`CONNECTION`].
    pub fn is_call(&self, has_connection: bool) -> bool {
        match self.runs_on {
            RunsOn::Agent => false,
            RunsOn::Coordinator => true,
            RunsOn::Either => has_connection,
        }
    }

    /// How a connection provides it, if one can.
    pub fn forwarding(&self) -> Option<Forwarding> {
        match self.connections {
            Connections::Forwarded(forwarding) => Some(forwarding),
            Connections::None
            | Connections::Named(_)
            | Connections::NamedOrOnlyProvider
            | Connections::OfIntegration(_) => None,
        }
    }

    /// The rules for its parameters on hosts.
    pub fn on_hosts(&self) -> Placement {
        self.forwarding().unwrap_or(Forwarding::UNCHANGED).on_hosts
    }

    /// The rules for its parameters over a connection.
    pub fn over_connection(&self) -> Placement {
        self.forwarding().unwrap_or(Forwarding::UNCHANGED).over_connection
    }
}

/// The schema of [`CONNECTION`].
pub(crate) fn connection() -> Value {
    about(
        name(),
        "A connection in the coordinators' configuration. Without it, the step's `targets` carry the action out.",
    )
}
