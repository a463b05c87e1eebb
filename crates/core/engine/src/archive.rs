//! Chooses what moves from the state to the archive. It reads all runs, so the leader calls it with a clone of the state.

use std::collections::{BTreeMap, BTreeSet};

use crate::active::Holders;
use crate::command::Selection;
use crate::command::incidents::IncidentId;
use crate::id::{AgentId, Digest, RunId};
use crate::limits::{
    AUDIT_ITEM_RECORDS, AUDIT_RECORDS_KEPT, BATCH_AUDIT_RECORDS_MAX, BATCH_BYTES, BATCH_CUSTODY_RECORDS_MAX,
    BATCH_ITEMS_MAX, CUSTODY_RECORDS_MAX, FINISHED_RUNS_KEPT, FINISHED_TASK_BYTES_MAX, INCIDENTS_BYTES_MAX,
    RETRIABLE_RUNS_KEPT,
};
use crate::state::history::archive::ARCHIVE_LEVEL;
use crate::state::{Run, RunStatus, State, StepStatus};
use crate::time::Timestamp;

/// A batch waits for company until its oldest item is overdue by this share of the rollback window.
const GATHER_DIVISOR: u64 = 100;

/// The next batch, if one is due.
///
/// A closed incident or a finished run leaves when the rollback window has passed. A run stays while its incident does,
/// while a page will need its story, and while a measure that it asked for is in force. If finished runs pile up,
/// those that changed nothing leave early, and last those that could be retried or that an open incident offers.
pub fn select(state: &State, now: Timestamp) -> Option<Selection> {
    if state.feature_level() < ARCHIVE_LEVEL {
        return None;
    }
    let window_ms = state.retention().rollback_window_ms;
    let mut chooser = Chooser {
        state,
        now,
        window_ms,
        is_due: false,
    };
    let audit_until = audit_until(state);
    let incidents = chooser.incidents();
    let runs = chooser.runs(&incidents);
    let custody = chooser.custody(&runs);
    let submitted = chooser.submitted();
    (chooser.is_due || audit_until > 0).then(|| Selection {
        seen_index: state.applied_index(),
        incidents,
        runs,
        custody,
        submitted,
        audit_until,
    })
}

fn audit_until(state: &State) -> u64 {
    let held = state.audit.len() as u64;
    let excess = held
        .saturating_sub(AUDIT_RECORDS_KEPT)
        .min(BATCH_AUDIT_RECORDS_MAX);
    match excess - excess % AUDIT_ITEM_RECORDS {
        0 => 0,
        leaving => state.audit_sequence() - held + leaving,
    }
}

struct Chooser<'a> {
    state: &'a State,
    now: Timestamp,
    window_ms: u64,
    /// Something that was chosen should wait no longer.
    is_due: bool,
}

impl Chooser<'_> {
    fn is_old(&self, ended_at: Timestamp) -> bool {
        ended_at.plus_ms(self.window_ms) <= self.now
    }

    fn note_chosen(&mut self, ended_at: Timestamp, is_crowded: bool) {
        self.is_due |= is_crowded || self.is_old(ended_at.plus_ms(self.window_ms / GATHER_DIVISOR));
    }

    fn incidents(&mut self) -> Vec<IncidentId> {
        let (state, mut chosen, mut bytes) = (self.state, Vec::new(), 0);
        for incident in state.incidents().closed() {
            let closed_at = incident.closure.as_ref().map_or(self.now, |closure| closure.at);
            let is_crowded = state.incidents().size_bytes() - bytes > INCIDENTS_BYTES_MAX / 2;
            if (is_crowded || self.is_old(closed_at)) && state.is_settled(incident) {
                self.note_chosen(closed_at, is_crowded);
                chosen.push(incident.id);
                bytes += incident.size_bytes();
            }
            if chosen.len() == BATCH_ITEMS_MAX || bytes >= BATCH_BYTES {
                break;
            }
        }
        chosen
    }

    fn custody(&mut self, roots: &[RunId]) -> Vec<RunId> {
        let state = self.state;
        let has_left = |run: &RunId| state.run(run).is_none();
        let all = state.runs_with_custody_to_archive(self.now);
        let leaving = all.filter(|run| has_left(run) || roots.contains(&state.runs.root_of(*run)));
        let chosen = Vec::from_iter(leaving.take(BATCH_CUSTODY_RECORDS_MAX));
        self.is_due |= chosen.iter().any(has_left);
        chosen
    }

    fn submitted(&mut self) -> Vec<Digest> {
        let (state, now) = (self.state, self.now);
        let is_crowded = state.evidence.len() > CUSTODY_RECORDS_MAX / 2;
        let until = Timestamp(now.0.saturating_sub(if is_crowded { 0 } else { self.window_ms }));
        let chosen = state
            .submitted_to_archive(until, now)
            .take(BATCH_CUSTODY_RECORDS_MAX);
        let chosen = chosen.inspect(|(since, _)| self.note_chosen(*since, is_crowded));
        chosen.map(|(_, sha256)| sha256).collect()
    }

    fn runs(&mut self, incidents: &[IncidentId]) -> Vec<RunId> {
        let state = self.state;
        // Runs of triggers are counted apart, so that a storm of alerts does not push out what people have started.
        let (mut roots, mut finished) = (Vec::new(), [0_usize; 2]);
        let kind_of = |root: RunId| {
            usize::from(
                state
                    .run(&root)
                    .is_some_and(|run| run.trigger.is_some() || run.batch.is_some()),
            )
        };
        for run in state.runs.iter() {
            let Some(ended_at) = run.ended_at else { continue };
            finished[kind_of(state.runs.root_of(run.id))] += 1;
            roots.extend(run.parent.is_none().then_some((ended_at, run.id)));
        }
        roots.sort_unstable();

        // Each batch leaves a record in the audit, so a busy cluster waits until it can fill one.
        let weight_fills_batch = state.runs.finished_bytes >= FINISHED_TASK_BYTES_MAX / 2 + BATCH_BYTES;
        let holders = Holders::new(state, self.now);
        let offers = std::cell::LazyCell::new(|| Offers::new(state));
        let traces_for_pages = BTreeSet::from_iter(state.notices().traces_for_pages());
        let (mut chosen, mut leaving, mut bytes) = (Vec::new(), BTreeSet::new(), 0);
        for (ended_at, root) in roots {
            if chosen.len() == BATCH_ITEMS_MAX || bytes >= BATCH_BYTES {
                break;
            }
            let excess = finished[kind_of(root)].saturating_sub(FINISHED_RUNS_KEPT);
            let is_heavy = state.runs.finished_bytes - bytes > FINISHED_TASK_BYTES_MAX / 2;
            let may_leave_early = excess > 0 || is_heavy;
            if !(may_leave_early || self.is_old(ended_at)) || traces_for_pages.contains(&root) {
                continue;
            }
            let Some(tree) = state.settled_tree(root, incidents) else {
                continue;
            };
            // A child can be rolled back after its parent has ended.
            let ended_at = tree
                .iter()
                .filter_map(|run| run.ended_at)
                .fold(ended_at, Timestamp::max);
            let is_crowded = is_heavy || finished[kind_of(root)] > RETRIABLE_RUNS_KEPT;
            let is_expendable =
                |run: &&Run| run.changed_nothing() && (is_crowded || has_nothing_to_retry(run));
            let is_time = self.is_old(ended_at) || (may_leave_early && tree.iter().all(is_expendable));
            let is_offered = || !is_crowded && tree.iter().any(|run| offers.include(run));
            if is_time && !is_offered() && holders.can_do_without(&tree, &leaving) {
                self.note_chosen(ended_at, weight_fills_batch || excess >= BATCH_ITEMS_MAX);
                chosen.push(root);
                finished[kind_of(root)] -= tree.len();
                leaving.extend(tree.iter().map(|run| run.id));
                bytes += tree
                    .iter()
                    .filter(|run| !run.trimmed)
                    .map(|run| run.task_bytes())
                    .sum::<usize>();
            }
        }
        chosen
    }
}

/// The hosts of open incidents, each with the time from which its runs are offered. Only a run in the state can be attached.
struct Offers<'a>(BTreeMap<&'a AgentId, Timestamp>);

impl<'a> Offers<'a> {
    fn new(state: &'a State) -> Offers<'a> {
        let mut hosts = BTreeMap::new();
        for incident in state.incidents().open() {
            let start = *incident.period_of_related_runs().start();
            for host in state.hosts_touched_by(incident) {
                let since = hosts.entry(host).or_insert(start);
                *since = start.min(*since);
            }
        }
        Offers(hosts)
    }

    fn include(&self, run: &Run) -> bool {
        let is_of_incident = |host: &AgentId| self.0.get(host).is_some_and(|since| *since <= run.created_at);
        // A trace has the whole fleet as its target, so one open incident would keep the traces of all hosts.
        if run.is_inquiry() {
            return run
                .hosts_with_tasks(0..run.manifest().step_count())
                .any(is_of_incident);
        }
        run.targets.values().flatten().any(is_of_incident)
    }
}

/// A run succeeds despite the failures that it allows, and those can be retried.
fn has_nothing_to_retry(run: &Run) -> bool {
    run.status == RunStatus::Succeeded
        && run.steps.iter().all(|step| {
            matches!(step.status, StepStatus::Succeeded | StepStatus::Skipped)
                && step.counts.succeeded == step.counts.total()
        })
}
