//! Actions that run either on hosts or over a connection, and how the two uses differ.

use serde_json::Value;

use crate::schema::{about, name};
use crate::{Action, RunsOn};

/// The parameter that sends an action to another system.
pub const CONNECTION: &str = "connection";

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

    /// The rules for its parameters on hosts.
    pub fn on_hosts(&self) -> Placement {
        let (required, refused): (&[_], &[_]) = match self.name {
            "backup.restore" => (&[], &[CONNECTION, "host"]),
            "host.isolate" => (&["ttl"], &[CONNECTION, "device", "reason"]),
            "host.release" => (&[], &[CONNECTION, "device"]),
            _ => (&[], &[CONNECTION]),
        };
        Placement { required, refused }
    }

    /// The rules for its parameters over a connection.
    pub fn over_connection(&self) -> Placement {
        let (required, refused): (&[_], &[_]) = match self.name {
            "backup.restore" => (&[CONNECTION, "host"], &["repository", "outdated", "snapshots"]),
            "host.isolate" => (
                &[CONNECTION, "device"],
                &["ttl", "allow", "confirm_within", "dry_run"],
            ),
            "host.release" => (&[CONNECTION, "device"], &["dry_run"]),
            _ => (&[CONNECTION], &[]),
        };
        Placement { required, refused }
    }

    /// The output field that is true if a call changed nothing. A rollback skips the inverse of such a call.
    pub fn found_already_done(&self) -> Option<&'static str> {
        match self.name {
            "account.disable" => Some("was_disabled"),
            "host.isolate" => Some("was_isolated"),
            "net.block" => Some("was_blocked"),
            _ => None,
        }
    }
}

/// The schema of [`CONNECTION`].
pub(crate) fn connection() -> Value {
    about(
        name(),
        "A connection in the coordinators' configuration. Without it, the step's `targets` carry the action out.",
    )
}
