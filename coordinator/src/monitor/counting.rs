//! Counts what ends while this node leads.

use std::collections::BTreeSet;
use std::time::Duration;

use engine::id::RunId;
use engine::state::{RunStatus, StepStatus};
use engine::{Effect, Timestamp};
use tokio::sync::broadcast::error::{RecvError, TryRecvError};

use super::endings::{Ending, Endings, ROLLBACK_INCOMPLETE, ROLLED_BACK};
use super::traces::{Traces, spans_of};
use crate::control::Control;
use crate::metrics::METRICS;

/// The pause after each look, in which changes gather.
const LOOK_PAUSE: Duration = Duration::from_millis(50);
/// Runs that are read while the state is held.
const RUNS_AT_ONCE: usize = 64;

/// What has changed since the last look.
#[derive(Default)]
struct Changes {
    runs: BTreeSet<RunId>,
    has_approvals: bool,
    are_incomplete: bool,
}

/// Counts during one term. The caller drops it when the term ends. Returns only if the node stops.
pub(super) async fn count_term(control: &Control, term: u64, traces: &Traces) {
    let mut effects = control.watch();
    let mut endings = control.local(Endings::after);
    loop {
        let mut changes = Changes::default();
        match effects.recv().await {
            Ok(batch) => changes.add(&batch),
            Err(RecvError::Lagged(_)) => changes.are_incomplete = true,
            Err(RecvError::Closed) => return,
        }
        loop {
            match effects.try_recv() {
                Ok(batch) => changes.add(&batch),
                Err(TryRecvError::Lagged(_)) => changes.are_incomplete = true,
                Err(TryRecvError::Empty | TryRecvError::Closed) => break,
            }
        }
        if changes.are_incomplete {
            changes
                .runs
                .extend(control.local(|state| endings.candidates(state)));
        }
        let (mut found, mut spans) = (Vec::new(), Vec::new());
        if changes.has_approvals || changes.are_incomplete {
            control.local(|state| endings.look_at_approvals(state, &mut found));
        }
        let are_traced = traces.are_wanted();
        for page in Vec::from_iter(changes.runs).chunks(RUNS_AT_ONCE) {
            control.local(|state| {
                for run in page.iter().filter_map(|id| state.run(id)) {
                    if endings.look_at_run(state, run, &mut found) && are_traced {
                        spans.push(spans_of(run));
                    }
                }
            });
            tokio::task::yield_now().await;
        }
        if !found.is_empty() {
            confirm_term(control, term).await;
            found.into_iter().for_each(count);
            spans.into_iter().for_each(|trace| traces.send(trace));
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}

/// Shows a playbook's counters before its first run ends. Prometheus cannot see the increase of a new series.
pub(super) fn announce_playbook(name: &str) {
    use StepStatus::{Cancelled, Failed, Skipped, Succeeded, Unknown};
    let playbook = METRICS.playbooks.label(name);
    let statuses = [RunStatus::Succeeded, RunStatus::Failed, RunStatus::Cancelled].map(RunStatus::as_str);
    for outcome in statuses.into_iter().chain([ROLLED_BACK, ROLLBACK_INCOMPLETE]) {
        METRICS.runs_ended.with([playbook, outcome]);
    }
    for outcome in [Succeeded, Failed, Skipped, Cancelled, Unknown] {
        METRICS.steps_ended.with([playbook, outcome.as_str()]);
    }
}

impl Changes {
    fn add(&mut self, effects: &[Effect]) {
        for effect in effects {
            match effect {
                Effect::Run(id) => self.runs.extend([*id]),
                Effect::Approvals => self.has_approvals = true,
                _ => {}
            }
        }
    }
}

/// Returns once the term is known to have lasted until now, and never otherwise. A deposed leader applies the entries
/// of its successor a moment before it publishes its new role, and the successor counts those.
async fn confirm_term(control: &Control, term: u64) {
    let role = control.raft().role();
    while control.raft().read_index().await.is_err() || role.borrow().term != term {
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}

fn count(ending: Ending) {
    match ending {
        Ending::Run {
            playbook,
            outcome,
            at,
            duration_ms,
        } => {
            announce_playbook(&playbook);
            let playbook = METRICS.playbooks.label(&playbook);
            METRICS.runs_ended.with([playbook, outcome]).inc();
            if let Some(ms) = duration_ms {
                METRICS.run_duration.with([playbook]).observe(seconds(ms));
            }
            if [RunStatus::Failed.as_str(), ROLLBACK_INCOMPLETE].contains(&outcome) {
                note_failure(playbook, outcome, at);
            }
        }
        Ending::Step {
            playbook,
            action,
            outcome,
            at,
            duration_ms,
            host_waits_ms,
        } => {
            announce_playbook(&playbook);
            let playbook = METRICS.playbooks.label(&playbook);
            METRICS.steps_ended.with([playbook, outcome.as_str()]).inc();
            if let Some(ms) = duration_ms {
                let action = METRICS.actions.label(&action);
                METRICS.step_duration.with([action]).observe(seconds(ms));
            }
            for ms in host_waits_ms {
                METRICS.host_wait.observe(seconds(ms));
            }
            if outcome == StepStatus::Unknown {
                note_failure(playbook, outcome.as_str(), at);
            }
        }
        Ending::Approval {
            kind,
            outcome,
            wait_ms,
        } => METRICS
            .approval_wait
            .with([kind, outcome])
            .observe(seconds(wait_ms)),
    }
}

/// Alerts use this time instead of the counters, so that they do not miss the first failure of a playbook.
fn note_failure(playbook: &str, outcome: &str, at: Timestamp) {
    METRICS
        .last_failure
        .with([playbook, outcome])
        .set((at.0 / 1_000) as i64);
}

pub(super) fn seconds(ms: u64) -> f64 {
    ms as f64 / 1_000.0
}
