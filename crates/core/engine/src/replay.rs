//! Replays a run from the log, to verify that its leaders' decisions follow from the state that they saw.
//!
//! The log is applied again to a state from before the run. Wherever a leader planned the run, the decisions are
//! recomputed from the state at that index and compared with the logged ones. External inputs (reports, answers, call
//! results, the time) are taken from the log unchanged. The wording of failures is not compared.

mod lists;

use std::collections::BTreeMap;

use crate::codec::{DecodeError, to_bytes};
use crate::command::{Command, Decision, Entry};
use crate::compat::without_wording;
use crate::id::RunId;
use crate::state::{Run, State};

use lists::Lists;
pub use lists::Load;

/// The summary of a replay that found no difference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replayed {
    /// The index of the entry that started the run.
    pub first: u64,
    /// The index of the last entry that was applied again.
    pub last: u64,
    /// The number of planning passes that were repeated.
    pub passes: usize,
    /// The number of logged decisions, all of which were verified.
    pub decisions: usize,
}

/// Why a replay differs from the log, or is impossible.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// The log does not go back so far.
    #[error(
        "run {run} cannot be replayed: it began before entry {first}, and this coordinator has compacted the earlier log"
    )]
    TooOld {
        /// The run's id.
        run: RunId,
        /// The first index.
        first: u64,
    },
    /// No coordinator delivers a long list that the run has read.
    #[error("the run cannot be replayed: {0}")]
    ListUnavailable(String),
    /// The log has a gap or bytes that are no entry.
    #[error("cannot replay log entry {index}: {why}")]
    Unreadable {
        /// The entry's index.
        index: u64,
        /// The cause.
        why: String,
    },
    /// The logged decisions differ from the recomputed ones.
    #[error("entry {index} records {recorded}, but the state at entry {seen_index} gives {again}")]
    Decided {
        /// The index of the entry with the decision.
        index: u64,
        /// The index of the state on which the decision was based.
        seen_index: u64,
        /// The logged decision, in `Debug` format.
        recorded: String,
        /// The recomputed decision.
        again: String,
    },
    /// The replayed run differs from the run in the state.
    #[error("the run replayed up to entry {last} differs from the stored run: {what}")]
    Different {
        /// The last index.
        last: u64,
        /// What differs.
        what: String,
    },
}

impl From<(u64, DecodeError)> for ReplayError {
    fn from((index, error): (u64, DecodeError)) -> ReplayError {
        ReplayError::Unreadable {
            index,
            why: error.to_string(),
        }
    }
}

/// Replays a run. `state` predates the run. `entries` is the log after it, in order and without gaps; Raft's own
/// entries are empty. `expected` is the run as of the last entry, or as it was archived. `load` fetches the long lists that the run's
/// expressions read.
///
/// # Errors
/// The first difference; or why there is nothing to compare.
pub fn replay<B: AsRef<[u8]>>(
    mut state: State,
    entries: &[(u64, B)],
    expected: &Run,
    load: Load<'_>,
) -> Result<Replayed, ReplayError> {
    let id = expected.id;
    let lists = Lists::new(load);
    let base = state.applied_index();
    let by_pass = decisions_by_pass(entries, id)?;
    let mut found = Replayed {
        first: 0,
        last: base,
        passes: 0,
        decisions: 0,
    };
    if state.run(&id).is_some() {
        let first = base + 1;
        return Err(ReplayError::TooOld { run: id, first });
    }
    for (index, bytes) in entries {
        if *index != state.applied_index() + 1 {
            return Err(ReplayError::Unreadable {
                index: *index,
                why: format!("the log has a gap after entry {}", state.applied_index()),
            });
        }
        match bytes.as_ref() {
            [] => state.skip_to(*index),
            bytes => {
                let entry = Entry::decode(bytes).map_err(|error| (*index, error))?;
                let archived = state.apply(*index, entry.at, &entry.envelope).archived;
                if let Some(run) = archived.as_ref().and_then(|batch| batch.run(id)) {
                    return conclude(found, run, expected);
                }
            }
        }
        if found.first == 0 && state.run(&id).is_some() {
            found.first = *index;
        }
        if let Some(recorded) = by_pass.get(index) {
            found.passes += 1;
            found.decisions += compare(&state, id, *index, recorded, &lists)?;
        }
        found.last = *index;
    }
    match state.run(&id) {
        None => Err(ReplayError::TooOld {
            run: id,
            first: base + 1,
        }),
        Some(run) => conclude(found, run, expected),
    }
}

fn conclude(found: Replayed, run: &Run, expected: &Run) -> Result<Replayed, ReplayError> {
    match run == expected {
        true => Ok(found),
        false => Err(ReplayError::Different {
            last: found.last,
            what: difference(run, expected),
        }),
    }
}

/// Decisions of one run in one entry.
struct Recorded {
    index: u64,
    decisions: Vec<Decision>,
}

/// A run's logged decisions, by the index of the state on which they were based.
fn decisions_by_pass<B: AsRef<[u8]>>(
    entries: &[(u64, B)],
    run: RunId,
) -> Result<BTreeMap<u64, Vec<Recorded>>, ReplayError> {
    let mut by_pass: BTreeMap<u64, Vec<Recorded>> = BTreeMap::new();
    for (index, bytes) in entries.iter().filter(|(_, bytes)| !bytes.as_ref().is_empty()) {
        let entry = Entry::decode(bytes.as_ref()).map_err(|error| (*index, error))?;
        let Command::Decide {
            seen_index,
            decisions,
        } = entry.envelope.command
        else {
            continue;
        };
        let decisions: Vec<_> = decisions.into_iter().filter(|d| d.run() == run).collect();
        if !decisions.is_empty() {
            let index = *index;
            by_pass
                .entry(seen_index)
                .or_default()
                .push(Recorded { index, decisions });
        }
    }
    Ok(by_pass)
}

/// Recomputes the decisions based on this state, and compares them with the log. One pass may span several entries,
/// some may be lost with their leader, and two leaders may make the same pass. So each entry must match a contiguous
/// part of the result.
fn compare(
    state: &State,
    run: RunId,
    seen_index: u64,
    recorded: &[Recorded],
    lists: &Lists<'_>,
) -> Result<usize, ReplayError> {
    // Compare the encoded form, because that is what was applied.
    let bytes = |decisions: &[Decision]| -> Vec<Vec<u8>> {
        decisions
            .iter()
            .map(|decision| to_bytes(&without_wording(decision)))
            .collect()
    };
    let all: Vec<_> = recorded.iter().flat_map(|entry| &entry.decisions).collect();
    let possible = lists.possible_decisions(state, run, &all);
    let possible_bytes: Vec<_> = possible.iter().map(|decisions| bytes(decisions)).collect();
    let (again, again_bytes) = (&possible[0], &possible_bytes[0]);
    let mut count = 0;
    for Recorded { index, decisions } in recorded {
        let there = bytes(decisions);
        count += there.len();
        let mut parts = possible_bytes.iter().flat_map(|all| all.windows(there.len()));
        if parts.any(|part| part == there) {
            continue;
        }
        if let Some(why) = lists.failure() {
            return Err(ReplayError::ListUnavailable(why));
        }
        // The alignment with the longest match shows the difference best.
        let agree = |from: usize| {
            let pairs = there.iter().zip(&again_bytes[from..]);
            pairs.take_while(|(a, b)| a == b).count()
        };
        let from = (0..=again.len()).max_by_key(|&from| (agree(from), std::cmp::Reverse(from)));
        let from = from.unwrap_or(0);
        let at = agree(from);
        let show = |decision: Option<&Decision>| {
            decision.map_or("nothing more".to_owned(), |decision| format!("{decision:?}"))
        };
        return Err(ReplayError::Decided {
            index: *index,
            seen_index,
            recorded: show(decisions.get(at)),
            again: show(again.get(from + at)),
        });
    }
    Ok(count)
}

/// The first thing in which two versions of a run differ, for people.
fn difference(replayed: &Run, held: &Run) -> String {
    if replayed.status_name() != held.status_name() {
        return format!(
            "it is {} in the replay, but {} in the state",
            replayed.status_name(),
            held.status_name()
        );
    }
    for number in 0..held.steps.len().min(replayed.steps.len()) {
        let (there, here) = (&replayed.steps[number], &held.steps[number]);
        if there == here {
            continue;
        }
        let name = &held.declared(number as u16).name;
        if there.status != here.status {
            return format!(
                "step {name} is {} in the replay, but {} in the state",
                there.status.as_str(),
                here.status.as_str()
            );
        }
        let differ = there.tasks.iter().zip(&here.tasks).position(|(a, b)| a != b);
        return match differ {
            Some(item) => format!(
                "task {name}/{item} is {} after {} attempts in the replay, but {} after {} in the state",
                there.tasks[item].status.as_str(),
                there.tasks[item].attempt,
                here.tasks[item].status.as_str(),
                here.tasks[item].attempt
            ),
            None => format!(
                "step {name} has {} tasks in the replay, but {} in the state",
                there.tasks.len(),
                here.tasks.len()
            ),
        };
    }
    match replayed.outputs == held.outputs {
        false => "its outputs differ".to_owned(),
        true => "a field other than its status, steps and outputs differs".to_owned(),
    }
}
