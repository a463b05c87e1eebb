//! This coordinator's connections to other systems. No reply has a URL or a secret.

use std::time::Instant;

use proto::v1;

use super::{Operators, not_found};
use crate::actions::connection_tests;
use crate::error::ApiError;

impl Operators {
    pub(super) async fn list_connections(
        &self,
        _: String,
        _: v1::ListConnectionsRequest,
    ) -> Result<v1::ListConnectionsReply, ApiError> {
        let config = self.actions.config.borrow().clone();
        let connections = self.actions.connections();
        let all_actions = self.control.local(engine::State::custom_actions);
        let describe = |name: &str| {
            let connector = connections.get(name);
            let integration = connections.integration_of(name);
            let custom = integration
                .iter()
                .flat_map(|one| one.actions())
                .filter_map(|name| Some(all_actions.find(name)?.0.action().name));
            let actions = catalogue::all()
                .iter()
                .map(|action| action.name)
                .chain([connect::NOTIFY])
                .chain(custom);
            let provided = actions.filter(|action| {
                connector
                    .as_ref()
                    .is_ok_and(|connector| connector.provides(action))
            });
            v1::ConfiguredConnection {
                name: name.to_owned(),
                kind: connections.kind(name).unwrap_or_default().to_owned(),
                actions: provided.map(str::to_owned).collect(),
                device_pattern: integration
                    .as_ref()
                    .and_then(|one| one.devices.clone())
                    .unwrap_or_default(),
                problem: connector.err().map(|error| error.message).unwrap_or_default(),
            }
        };
        Ok(v1::ListConnectionsReply {
            coordinator: self.about.node_name.clone(),
            connections: connections.names().map(describe).collect(),
            reloads: config.reloads,
            approval_recipients: config.approvals.notify.clone(),
        })
    }

    pub(super) async fn test_connection(
        &self,
        _: String,
        asked: v1::TestConnectionRequest,
    ) -> Result<v1::TestConnectionReply, ApiError> {
        let connections = self.actions.connections();
        if connections.kind(&asked.name).is_none() {
            return Err(not_found("connection", asked.name));
        }
        let began = Instant::now();
        let (error_code, message) = match connection_tests::test(&self.actions, &asked.name).await {
            Ok(verified) => (String::new(), verified),
            Err(error) => (error.code, error.message),
        };
        Ok(v1::TestConnectionReply {
            coordinator: self.about.node_name.clone(),
            error_code,
            message,
            elapsed_ms: began.elapsed().as_millis() as u64,
        })
    }
}
