//! This coordinator's connections to other systems. No reply has a secret, or the path of a URL.

use std::time::Instant;

use proto::v1;

use super::{Operators, not_found};
use crate::actions::connection_tests;
use crate::error::ApiError;

impl Operators {
    pub(super) async fn list_connections(
        &self,
        operator: String,
        _: v1::ListConnectionsRequest,
    ) -> Result<v1::ListConnectionsReply, ApiError> {
        let (config, files) = (
            self.actions.merged_config.get(),
            self.actions.merged_config.of_files(),
        );
        let stored = self.control.local(|state| state.stored_connections().clone());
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
                is_stored: stored.contains_key(name),
                is_in_files: files.connections.kind(name).is_some(),
                summary: stored
                    .get(name)
                    .map(|stored| stored.definition.summary.clone())
                    .unwrap_or_default(),
            }
        };
        Ok(v1::ListConnectionsReply {
            coordinator: self.about.node_name.clone(),
            connections: connections.names().map(describe).collect(),
            reloads: config.reloads,
            approval_recipients: config.approvals.notify.clone(),
            storing: self.storing_for(&operator).into(),
        })
    }

    pub(super) async fn test_connection(
        &self,
        _: String,
        asked: v1::TestConnectionRequest,
    ) -> Result<v1::TestConnectionReply, ApiError> {
        let is_known = || self.actions.connections().kind(&asked.name).is_some();
        // Another coordinator may have stored it a moment ago. Without a leader, that cannot be so.
        if !is_known() && self.control.raft().status().leader.is_some() {
            self.control.query(|_| ()).await?;
        }
        if !is_known() {
            return Err(not_found("connection", asked.name));
        }
        Ok(self
            .report_test(connection_tests::test(&self.actions, &asked.name))
            .await)
    }

    pub(super) async fn report_test(
        &self,
        test: impl Future<Output = Result<String, connect::CallError>>,
    ) -> v1::TestConnectionReply {
        let began = Instant::now();
        let (error_code, message) = match test.await {
            Ok(verified) => (String::new(), verified),
            Err(error) => (error.code, error.message),
        };
        v1::TestConnectionReply {
            coordinator: self.about.node_name.clone(),
            error_code,
            message,
            elapsed_ms: began.elapsed().as_millis() as u64,
        }
    }
}
