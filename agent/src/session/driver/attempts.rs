//! Begins an attempt, if the host's policy allows it at that moment.

use std::sync::Arc;

use approval::Permit;
use program::{now_ms, unix_ms};
use tokio_util::sync::CancellationToken;

use super::Driver;
use crate::runner;
use crate::session::connection::Event;
use crate::session::event::{Assignment, Failure, Input, Outcome, Status};

impl Driver {
    pub(super) fn begin(&mut self, assignment: Assignment) {
        let (key, at_ms) = (assignment.key.clone(), unix_ms(self.cluster.clock.latest()));
        let signed = match self.admit(&assignment, at_ms) {
            Ok(permit) => self.signatures.clone().zip(permit),
            Err(Failure { code, message }) => {
                let outcome = Outcome::not_run(Status::Failed, &code, message, now_ms());
                return self.input(Input::Ended { key, outcome });
            }
        };
        let mut environment = self.environment.clone();
        if signed.is_some() {
            Arc::make_mut(&mut environment).secret_paths = None;
        }
        let cancel = CancellationToken::new();
        self.running.insert(key.clone(), cancel.clone());
        let (executor, events) = (self.executor.clone(), self.events_in.clone());
        tokio::spawn(async move {
            let spent = match signed {
                Some((guard, permit)) => guard.spend(&assignment, &permit, at_ms).await,
                None => Ok(()),
            };
            let outcome = match spent {
                Ok(()) => runner::run(executor, environment, assignment, cancel).await,
                Err(outcome) => outcome,
            };
            // The receiver is gone if the agent has stopped. The intent is in the journal.
            let _ = events.send(Event::Ended { key, outcome }).await;
        });
    }

    /// The policy may have been reloaded, and a signature may have expired, while the attempt waited.
    fn admit(&self, assignment: &Assignment, at_ms: u64) -> Result<Option<Permit>, Failure> {
        if let Some(message) = self.policy.denial(assignment) {
            let code = "denied".to_owned();
            return Err(Failure { code, message });
        }
        match &self.signatures {
            Some(guard) => guard.admit(assignment, &self.agent_id, at_ms),
            None => Ok(None),
        }
    }
}
