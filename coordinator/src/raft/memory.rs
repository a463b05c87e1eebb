//! Checks a follower's log against its leader's messages. A contradiction means that a disk lost acknowledged data, so
//! the node halts instead of continuing to vote and serve.
//!
//! Raft itself trusts its storage: it acknowledges entries below its commit index without comparing them.

use raft::RaftLog;
use raft::eraftpb::{Entry, EntryType, Message};

use super::cache::Cache;
use super::io::Halt;

/// Checks that a heartbeat commits only entries that this node acknowledged. `term` is this node's.
pub(super) fn check_acknowledged_entries(
    log: &RaftLog<Cache>,
    term: u64,
    heartbeat: &Message,
) -> Result<(), Halt> {
    let last_index = log.last_index();
    if heartbeat.term < term || heartbeat.commit <= last_index {
        return Ok(());
    }
    Err(Halt::Forgot {
        last_index,
        acknowledged: heartbeat.commit,
        leader: heartbeat.from,
    })
}

/// A leader of this term or a later one holds every entry that this node knows to be committed.
pub(super) fn check_committed_entries(log: &RaftLog<Cache>, term: u64, append: &Message) -> Result<(), Halt> {
    if append.term < term {
        return Ok(());
    }
    let before = (append.index, append.log_term);
    let entries = append.entries.iter().map(|entry| (entry.index, entry.term));
    for (index, term) in std::iter::once(before).chain(entries) {
        check_committed_term(log, index, term, append.from)?;
    }
    // A lost vote can produce two leaders in one term, so compare the data too.
    let commands = append
        .entries
        .iter()
        .filter(|entry| entry.entry_type == EntryType::EntryNormal);
    for said in commands.take_while(|entry| entry.index <= log.committed) {
        if own_entry(log, said.index).is_some_and(|own| own.data != said.data) {
            return Err(Halt::Contradicted {
                index: said.index,
                leader: append.from,
            });
        }
    }
    Ok(())
}

/// This node's entry at `index`. Unstable entries take precedence, because the store keeps replaced entries until the
/// new ones are written.
fn own_entry(log: &RaftLog<Cache>, index: u64) -> Option<&Entry> {
    match index.checked_sub(log.unstable.offset) {
        Some(offset) => log.unstable.entries.get(offset as usize),
        None => log.store.entry(index),
    }
}

/// Checks that the entry at `index`, if committed here, has the term that the leader claims.
pub(super) fn check_committed_term(
    log: &RaftLog<Cache>,
    index: u64,
    term: u64,
    leader: u64,
) -> Result<(), Halt> {
    if index > log.committed {
        return Ok(());
    }
    let compacted = log.first_index() - 1;
    let own = log.term(index.max(compacted))?;
    // Only the last term of the compacted prefix is known, but terms never decrease.
    let agrees = if index < compacted {
        term <= own
    } else {
        term == own
    };
    match agrees {
        true => Ok(()),
        false => Err(Halt::Contradicted { index, leader }),
    }
}
