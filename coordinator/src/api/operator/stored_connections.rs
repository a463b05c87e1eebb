//! Changes of the connections that the cluster stores. A secret is sealed before it becomes part of a command.

use std::sync::Arc;

use connect::{Connections, Definition};
use engine::access::Permission;
use engine::command::DocumentKind;
use engine::command::connections::{ChangeConnection, ConnectionChange};
use engine::level::CONNECTIONS_LEVEL;
use engine::{Command, Refusal};
use proto::v1;
use proto::v1::change_connection_request::Change;

use super::{Operators, not_found};
use crate::actions::connection_tests;
use crate::error::{ApiError, invalid};
use crate::stored_connections::{open, seal, unseal};

/// Encoding and sealing make a definition larger, and the result must fit into the state.
const DEFINITION_BYTES_MAX: usize = 256 << 10;

impl Operators {
    pub(super) async fn change_connection(
        &self,
        operator: String,
        asked: v1::ChangeConnectionRequest,
    ) -> Result<v1::ChangeConnectionReply, ApiError> {
        let (name, mut test) = (asked.name, None);
        // The checks below read this node's state, which must have every earlier change.
        self.control.query(|_| ()).await?;
        let change = match asked.change {
            Some(Change::Put(put)) => {
                let definition = read_definition(&put)?;
                let connections = self.check_new_connection(&name, &definition, &put)?;
                // A test is a call to an address of the admin's choice, so none is made before approvers have agreed.
                if !put.skips_test && self.storing_for(&operator) == v1::Storing::AtOnce {
                    let tested = self
                        .report_test(connection_tests::preflight(&connections, &name))
                        .await;
                    if !tested.error_code.is_empty() {
                        return Ok(v1::ChangeConnectionReply { test: Some(tested) });
                    }
                    test = Some(tested);
                }
                ConnectionChange::Put {
                    definition: seal(&self.about.authorities.get(), &name, &definition),
                    may_replace: put.may_replace,
                    announces_approvals: put.announces_approvals,
                }
            }
            Some(Change::Move(true)) => match self.move_from_files(&name)? {
                Some(change) => change,
                None => return Ok(v1::ChangeConnectionReply::default()),
            },
            Some(Change::Remove(true)) => ConnectionChange::Remove,
            Some(Change::AnnouncesApprovals(wanted)) => ConnectionChange::AnnounceApprovals(wanted),
            Some(Change::Move(false) | Change::Remove(false)) | None => {
                return Err(invalid("change", "give put, move, remove or announces_approvals"));
            }
        };
        let command = Command::Connection(ChangeConnection { name, change });
        self.submit(operator, &asked.request_id, command).await?;
        // The caller's next request finds the change on this node.
        self.control.query(|_| ()).await?;
        Ok(v1::ChangeConnectionReply { test })
    }

    pub(super) fn storing_for(&self, operator: &str) -> v1::Storing {
        self.control.local(|state| {
            let is_admin = state.permits(operator, Permission::Administer).is_ok();
            if !is_admin || state.feature_level() < CONNECTIONS_LEVEL {
                v1::Storing::Unavailable
            } else if state.policy().is_some_and(|policy| policy.approvers > 0) {
                v1::Storing::AfterApproval
            } else {
                v1::Storing::AtOnce
            }
        })
    }

    /// Returns this one connection, ready for its test.
    fn check_new_connection(
        &self,
        name: &str,
        definition: &Definition,
        put: &v1::PutConnection,
    ) -> Result<Connections, ApiError> {
        let (is_block_list, stored, published) = self.control.local(|state| {
            let published = state.document(DocumentKind::Integration, &definition.kind());
            (
                state.stores().block_lists().any(|list| list == name),
                state.stored_connections().contains_key(name),
                published.cloned(),
            )
        });
        if is_block_list {
            return Err(conflict(format!(
                "{name} is the name of a block list: choose another name with `--name`"
            )));
        }
        // `apply` refuses the name of a stored connection. Only there is a repeated request told from a new one.
        let is_in_files = self
            .actions
            .merged_config
            .of_files()
            .connections
            .kind(name)
            .is_some();
        if is_in_files && !stored && !put.may_replace {
            return Err(conflict(format!(
                "the connection {name} exists already, in the files of {}: choose another name with `--name`, or add `--replace`",
                self.about.node_name
            )));
        }
        let opened = open(name, definition).map_err(|problems| invalid("keys", problems))?;
        let mut connections = Connections::from_iter([(name.to_owned(), opened)]);
        if let Some(published) = published {
            let compiled =
                integration::compile(&published.text).map_err(|problems| invalid("kind", problems))?;
            connections = connections.with_version(Arc::new(compiled));
        }
        let usable = if put.must_notify {
            connections.provider(name, connect::NOTIFY)
        } else {
            connections.get(name)
        };
        usable.map_err(|error| invalid("kind", error.message))?;
        Ok(connections)
    }

    /// None: the cluster stores exactly this connection already.
    fn move_from_files(&self, name: &str) -> Result<Option<ConnectionChange>, ApiError> {
        let (files, authorities) = (
            self.actions.merged_config.of_files(),
            self.about.authorities.get(),
        );
        let in_files = files
            .connections
            .find(name)
            .map_err(|_| not_found("connection in files", name))?;
        let definition = in_files
            .definition()
            .map_err(|problem| invalid("name", problem))?;
        check_size(&definition)?;
        open(name, &definition).map_err(|problems| invalid("keys", problems))?;
        let stored = self
            .control
            .local(|state| state.stored_connections().get(name).cloned());
        let Some(stored) = stored else {
            return Ok(Some(ConnectionChange::Put {
                definition: seal(&authorities, name, &definition),
                may_replace: false,
                announces_approvals: files.approvals.notify.contains(&format!("webhook:{name}")),
            }));
        };
        if unseal(&authorities, name, &stored.definition)
            .is_some_and(|stored| stored.definition == definition)
        {
            return Ok(None);
        }
        Err(conflict(format!(
            "the cluster stores another connection {name} than {} has in its files, and that one is in force: delete the one that is outdated",
            self.about.node_name
        )))
    }
}

fn read_definition(put: &v1::PutConnection) -> Result<Definition, ApiError> {
    // The whole error would quote the line, which can have a secret.
    let keys = put.keys_toml.parse::<toml::Table>();
    let keys = keys.map_err(|error| invalid("keys_toml", error.message()))?;
    let files = put
        .files
        .iter()
        .map(|(name, content)| (name.clone(), content.to_vec()));
    let definition = Definition {
        keys,
        files: files.collect(),
    };
    check_size(&definition)?;
    Ok(definition)
}

fn check_size(definition: &Definition) -> Result<(), ApiError> {
    let of_files: usize = definition
        .files
        .iter()
        .map(|(name, content)| name.len() + content.len())
        .sum();
    let size_bytes = of_files + definition.keys.to_string().len();
    if size_bytes <= DEFINITION_BYTES_MAX {
        return Ok(());
    }
    Err(invalid(
        "files",
        format!("the connection has {size_bytes} bytes with its files; the limit is {DEFINITION_BYTES_MAX}"),
    ))
}

fn conflict(why: String) -> ApiError {
    Refusal::State(why).into()
}
