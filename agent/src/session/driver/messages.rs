//! Opens and closes the connection to a coordinator, and builds the messages for it.

use std::collections::btree_map::Entry;
use std::time::{Duration, Instant};

use proto::v1;
use proto::v1::agent_message::Body;
use proto::v1::coordinator_message::Body as CoordinatorBody;

use super::{Connection, Driver};
use crate::session::connection::{self, Ended, Event};
use crate::session::event::{Input, OutgoingMessage};
use crate::session::wire;

/// The version of the protocol that this agent speaks.
const PROTOCOL: u32 = 1;
/// How often the host's facts are read again.
const FACTS_EVERY: Duration = Duration::from_secs(600);
/// How long the same reason for having no session is not logged again.
const LOG_AGAIN_AFTER: Duration = Duration::from_secs(60);

impl Driver {
    pub(super) fn connect(&mut self, connection: u64) {
        self.disconnect();
        let named = |index: usize| Some((index, self.endpoints.get(index)?.clone()));
        let candidates = Vec::from_iter(self.machine.candidates().into_iter().filter_map(named));
        let (tls, events) = (self.tls.clone(), self.events_in.clone());
        // Slightly shorter than the state machine's timeout, so that it receives the actual error.
        let within = std::time::Duration::from_millis(self.machine.connect_ms_max()).mul_f32(0.9);
        let (addresses, lapsed) = (self.addresses.clone(), self.lapsed(connection));
        let task = tokio::spawn(Box::pin(async move {
            let ended =
                connection::run_session(connection, &candidates, within, &addresses, &tls, lapsed, &events)
                    .await;
            // The receiver is gone only when the agent has ended.
            let _ = events.send(Event::Lost { connection, ended }).await;
        }));
        self.connection = Some(Connection {
            number: connection,
            outgoing: None,
            task: task.abort_handle(),
        });
    }

    pub(super) fn lost(&mut self, connection: u64, ended: Ended) {
        if self
            .connection
            .as_ref()
            .is_some_and(|own| own.number == connection)
        {
            self.disconnect();
        }
        if ended.is_turned_away {
            self.last.forget();
        }
        let reason = ended.reason;
        self.input(match ended.is_turned_away {
            true => Input::Refused { connection, reason },
            false => Input::Lost { connection, reason },
        });
    }

    /// Logs why there is no session. A long outage would otherwise fill the host's log with the same lines.
    pub(super) fn log_detached(&mut self, reason: String, retry_in_ms: u64) {
        self.logged.retain(|_, at| at.elapsed() < LOG_AGAIN_AFTER);
        if let Entry::Vacant(new) = self.logged.entry(reason) {
            tracing::info!(reason = new.key(), retry_in_ms, "not attached");
            new.insert(Instant::now());
        }
    }

    pub(super) fn disconnect(&mut self) {
        if let Some(connection) = self.connection.take() {
            connection.task.abort();
        }
        self.syncing_roots = None;
        self.current.set(None);
        self.recorded.set(None);
    }

    /// Stores the cluster state that a coordinator's message carries.
    pub(super) fn learn(&mut self, message: &v1::CoordinatorMessage) {
        match &message.body {
            Some(CoordinatorBody::Welcome(welcome)) => {
                self.is_identity_refused = false;
                self.environment.record.set_cluster_level(welcome.feature_level);
                self.cluster
                    .enrolment
                    .store_endpoints(welcome.enroll_endpoints.clone());
                self.learn_members(&welcome.agent_endpoints);
                self.admit_members();
                let clock = &self.cluster.clock;
                clock.record_time(&welcome.node_id, welcome.server_time_ms, &self.status);
            }
            Some(CoordinatorBody::Mark(mark)) => {
                self.cluster.machine.marked(mark.mark.clone());
                self.recorded.set(self.current.peek());
            }
            Some(CoordinatorBody::RootsChanged(_)) => self.sync_roots(),
            _ => {}
        }
    }

    pub(super) fn send(&mut self, message: OutgoingMessage) {
        let body = match message {
            OutgoingMessage::Hello { running } => {
                self.facts_sent = self.read_facts();
                // Read before the status: a change in between is sent again with the next heartbeat.
                self.status_sent = self.status.version();
                Body::Hello(v1::Hello {
                    agent_id: self.agent_id.clone(),
                    trust_domain: self.trust_domain.clone(),
                    agent_version: program::version().to_owned(),
                    boot_id: host::boot::boot_id().unwrap_or_default(),
                    facts_json: self.facts_sent.clone(),
                    running: running.iter().map(wire::wire_key).collect(),
                    protocol: PROTOCOL,
                    status: Some(self.status.to_wire()),
                    machine: Some(self.cluster.machine.to_wire()),
                    packs_rows: true,
                    checks_sought: true,
                })
            }
            OutgoingMessage::Heartbeat { sequence } => {
                self.cluster.clock.check(&self.status);
                self.repair_lost_records();
                let facts_json = self.changed_facts();
                Body::Heartbeat(v1::Heartbeat {
                    sequence,
                    facts_json,
                    status: self.changed_status(),
                })
            }
            OutgoingMessage::Reports(reports) => {
                // The status goes first, so that it is current when an isolation or a release is reported.
                if let Some(status) = self.changed_status() {
                    self.say(Body::Heartbeat(v1::Heartbeat {
                        sequence: 0,
                        facts_json: String::new(),
                        status: Some(status),
                    }));
                }
                Body::Reports(wire::wire_reports(reports))
            }
        };
        self.say(body);
    }

    pub(super) fn say(&mut self, body: Body) {
        let Some(connection) = &self.connection else {
            return;
        };
        let Some(outgoing) = &connection.outgoing else {
            return;
        };
        if outgoing
            .try_send(Box::new(v1::AgentMessage { body: Some(body) }))
            .is_err()
        {
            let reason = "the send queue to the coordinator is full or closed".to_owned();
            self.lost(connection.number, reason.into());
        }
    }

    fn read_facts(&mut self) -> String {
        (self.facts_read, self.recorder_read) = (Some(Instant::now()), self.environment.record.status());
        self.facts
            .read(self.recorder_read.as_ref(), self.signals.is_some())
    }

    /// Returns the facts if they changed since they were last sent, otherwise an empty string.
    fn changed_facts(&mut self) -> String {
        if self.facts_read.is_some_and(|read| read.elapsed() < FACTS_EVERY)
            && self.recorder_read == self.environment.record.status()
        {
            return String::new();
        }
        self.addresses.refresh(&self.endpoints);
        let facts = self.read_facts();
        if facts == self.facts_sent {
            return String::new();
        }
        self.facts_sent.clone_from(&facts);
        facts
    }

    /// The status of the host, when it changed since it was sent.
    fn changed_status(&mut self) -> Option<v1::HostStatus> {
        let version = self.status.version();
        if version == self.status_sent {
            return None;
        }
        self.status_sent = version;
        Some(self.status.to_wire())
    }
}
