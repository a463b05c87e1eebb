//! The connections that the cluster stores. The state has only their sealed form.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::command::connections::{ChangeConnection, ConnectionChange, SealedDefinition};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::AgentId;
use crate::limits::{CONNECTION_BYTES_MAX, CONNECTIONS_MAX};
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::access::{Change, check_not_person};
use crate::state::{ApplyContext, State};

/// A connection that every coordinator has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredConnection {
    /// Its keys and secrets.
    pub definition: SealedDefinition,
    /// Whether approval requests are announced over it.
    pub announces_approvals: bool,
    /// The revision in which it last changed.
    pub version: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct StoredConnections {
    revision: u64,
    by_name: BTreeMap<String, StoredConnection>,
}

impl StoredConnections {
    pub(crate) fn is_unused(&self) -> bool {
        self.revision == 0
    }
}

impl State {
    /// The stored connections, by name.
    pub fn stored_connections(&self) -> &BTreeMap<String, StoredConnection> {
        &self.connections.by_name
    }

    /// Grows whenever a stored connection changes.
    pub fn connections_revision(&self) -> u64 {
        self.connections.revision
    }

    /// A connection decides where data goes and who hears of an incident, so each change by a person waits for approvers.
    pub(in crate::state) fn change_connection(
        &mut self,
        command: &ChangeConnection,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let name = &command.name;
        let text = match (&command.change, self.connections.by_name.get(name)) {
            (ConnectionChange::Reseal { version, .. }, current) => {
                check_not_person(ctx)?;
                if current.is_some_and(|current| current.version == *version) {
                    self.store_connection(command, "", ctx);
                }
                return Ok(Reply::Done);
            }
            (
                ConnectionChange::Put {
                    definition,
                    may_replace,
                    announces_approvals,
                },
                current,
            ) => {
                if current.is_some() && !may_replace {
                    return Err(Refusal::State(format!(
                        "the connection {name} exists already: choose another name with `--name`, or add `--replace`"
                    )));
                }
                self.check_room_for_connection(name, definition)?;
                let verb = if current.is_some() { "replace" } else { "add" };
                let mut text = format!(
                    "{verb} the connection {name} ({}): {}",
                    definition.kind, definition.summary
                );
                if *announces_approvals {
                    text += "; announce approval requests over it";
                }
                text
            }
            (_, None) => return Err(not_found("stored connection", name)),
            (ConnectionChange::AnnounceApprovals(wanted), Some(current)) => {
                if *wanted == current.announces_approvals {
                    return Ok(Reply::Done);
                }
                let verb = if *wanted { "announce" } else { "stop announcing" };
                format!("{verb} approval requests over the connection {name}")
            }
            (ConnectionChange::Remove, Some(_)) => format!("remove the connection {name}"),
        };
        self.ask_for_destruction(Change::Connection(command.clone()), text, ctx)
    }

    fn check_room_for_connection(&self, name: &str, definition: &SealedDefinition) -> Result<(), Refusal> {
        // Connections are named by the same rule as hosts.
        if name.parse::<AgentId>().is_err() {
            return Err(Refusal::Invalid(
                "the name of a connection has 1 to 63 characters of a-z, 0-9 and -".into(),
            ));
        }
        let size_bytes = definition.sealed.len() + definition.summary.len() + definition.kind.len();
        within("bytes of a sealed connection", size_bytes, CONNECTION_BYTES_MAX)?;
        let others = self.connections.by_name.keys().filter(|other| *other != name);
        within("stored connections", others.count() + 1, CONNECTIONS_MAX)
    }

    /// Applies a change that was checked, and approved if necessary.
    pub(in crate::state) fn store_connection(
        &mut self,
        command: &ChangeConnection,
        requester: &str,
        ctx: &mut ApplyContext<'_>,
    ) {
        self.connections.revision += 1;
        let (version, all) = (self.connections.revision, &mut self.connections.by_name);
        let mut current = all.remove(&command.name);
        match (&command.change, &mut current) {
            (
                ConnectionChange::Put {
                    definition,
                    announces_approvals,
                    ..
                },
                current,
            ) => {
                let announced_before = current.as_ref().is_some_and(|old| old.announces_approvals);
                *current = Some(StoredConnection {
                    definition: definition.clone(),
                    announces_approvals: *announces_approvals || announced_before,
                    version,
                });
            }
            (ConnectionChange::AnnounceApprovals(wanted), Some(current)) => {
                current.announces_approvals = *wanted;
            }
            (ConnectionChange::Reseal { sealed, .. }, Some(current)) => {
                current.definition.sealed = sealed.clone();
            }
            (ConnectionChange::Remove, current) => *current = None,
            (_, None) => {}
        }
        let mut detail = json!({"by": requester});
        if let Some(current) = current {
            detail["kind"] = json!(current.definition.kind);
            detail["summary"] = json!(current.definition.summary);
            detail["announces_approvals"] = json!(current.announces_approvals);
            all.insert(command.name.clone(), StoredConnection { version, ..current });
        }
        let (verb, subject) = command.name_and_subject();
        // A new seal changes nothing that approvers have seen.
        if !matches!(command.change, ConnectionChange::Reseal { .. }) {
            self.cancel_changes(|request| request.subject() == subject, ctx);
        }
        self.record(ctx, verb, subject, &detail);
    }
}
