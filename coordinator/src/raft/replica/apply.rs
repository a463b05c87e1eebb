//! Applies committed entries to the state, and compares its hash with the leader's.

use std::sync::Arc;

use engine::state::events::event_log::LastBlock;
use engine::{Command, State};
use raft::eraftpb::{Entry, EntryType};

use super::{Replica, check_level};
use crate::raft::codec;
use crate::raft::io::{AppliedEntry, Halt, Output};
use crate::raft::membership::Change;
use crate::raft::message::conf_from_raft;

/// Up to this [`State::hash_cost`], a state is hashed as often as configured.
const HASH_COST_SMALL: usize = 2_048;

impl Replica {
    pub(super) fn apply(&mut self, committed: Vec<Entry>, output: &mut Output) -> Result<(), Halt> {
        let Some(last) = committed.last() else {
            return Ok(());
        };
        let last_index = last.index;
        let state = Arc::clone(&self.state);
        let mut state = state.write();
        for entry in committed {
            self.bytes_since_checkpoint += (entry.data.len() + 24) as u64;
            let index = entry.index;
            match entry.entry_type {
                EntryType::EntryNormal if entry.data.is_empty() => state.skip_to(index),
                EntryType::EntryNormal => {
                    let command = codec::decode(&entry.data).map_err(|why| Halt::Entry { index, why })?;
                    check_level(
                        command.envelope.command.feature_level(),
                        self.config.feature_level,
                    )?;
                    let before = state.now();
                    let last_block = state.last_event_block();
                    let applied = state.apply(index, command.at, &command.envelope);
                    if state.now() < before {
                        self.time.reset(state.now(), index);
                    }
                    let proposal = self.waiters.pop_front_if(|w| w.index == index).map(|w| w.id);
                    output.applied.push(AppliedEntry {
                        index,
                        proposal,
                        reply: applied.reply,
                        effects: Arc::new(applied.effects),
                        archived: applied.archived.map(Arc::new),
                        events: accepted_events(command.envelope.command, last_block, &state),
                    });
                }
                EntryType::EntryConfChange | EntryType::EntryConfChangeV2 => {
                    state.skip_to(index);
                    self.apply_change(index, &entry.context, output)?;
                }
            }
            if is_hash_due(&state, self.config.hash_entries) {
                output.hash = Some(state.clone());
            }
        }
        drop(state);
        self.node.advance_apply_to(last_index);
        Ok(())
    }

    fn apply_change(&mut self, index: u64, context: &[u8], output: &mut Output) -> Result<(), Halt> {
        let change = Change::decode(context).ok_or_else(|| Halt::Entry {
            index,
            why: "not a membership change".to_owned(),
        })?;
        let conf = conf_from_raft(&self.node.apply_conf_change(&change.to_raft())?);
        self.node.mut_store().set_conf(conf.clone());
        // Raft 0.7 panics in a leader that is not a member. A leader normally transfers leadership before its removal.
        // If an old change removes it anyway, it steps down here.
        if self.is_leader() && !conf.voters.contains(&self.config.id) {
            let term = self.node.raft.term;
            self.node.raft.become_follower(term, 0);
        }
        output.removed |= change == Change::Remove(self.config.id);
        if let Some(waiter) = self.change.take_if(|w| w.index == index) {
            output.changed.push((waiter.id, conf));
        }
        Ok(())
    }

    pub(super) fn compare_hashes(&self) -> Result<(), Halt> {
        if let Some((index, leader, hash)) = self.leader_hash
            && let Some(own) = self.hashes.get(&index)
            && *own != hash
        {
            return Err(Halt::Diverged { index, leader });
        }
        Ok(())
    }
}

/// The distance between hashes doubles with the state, so that they cost each entry the same. It depends only on the
/// state, so all members hash at the same entries.
fn is_hash_due(state: &State, entries: u64) -> bool {
    let factor = (state.hash_cost() / HASH_COST_SMALL).next_power_of_two() as u64;
    entries != 0 && state.applied_index().is_multiple_of(entries * factor)
}

/// The block of a command that was just applied. A refused or repeated command leaves the last block as it was.
pub(in crate::raft) fn accepted_events(
    command: Command,
    before: LastBlock,
    state: &State,
) -> Option<eventstore::Record> {
    let (Command::Events(taken), after) = (command, state.last_event_block()) else {
        return None;
    };
    let block = taken.block.filter(|_| after.number > before.number)?;
    Some(eventstore::Record {
        number: after.number,
        at_ms: after.at.0,
        previous_at_ms: before.at.0,
        block: block.0,
    })
}
