//! What the cluster stores for the files of one source on one host.

use serde::{Deserialize, Serialize};

use super::position::{Position, State};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Cursor {
    /// The checksum of the source's path.
    pub log: u32,
    /// The oldest first. No two open ones are in the same file.
    pub positions: Vec<Position>,
    /// A rotated file that was last modified up to this time has an open position, or needs no reading.
    pub rotated_ns: i64,
    /// The same for files that match the path. 0: none was ever forgotten.
    pub forgotten_ns: i64,
}

impl Cursor {
    /// None: the text is not a cursor of this log.
    pub fn parse(text: &str, log: u32) -> Option<Cursor> {
        let cursor = serde_json::from_str(text).ok();
        let cursor = cursor.or_else(|| {
            serde_json::from_str::<compat::Cursor>(text)
                .ok()
                .map(Cursor::from)
        });
        cursor.filter(|cursor| cursor.log == log)
    }

    /// The numbers of the positions in this state.
    pub fn with_state(&self, state: State) -> Vec<usize> {
        (0..self.positions.len())
            .filter(|at| self.positions[*at].state == state)
            .collect()
    }

    pub fn open_in(&self, file: u64) -> Option<usize> {
        self.positions
            .iter()
            .position(|position| position.state == State::Open && position.file == file)
    }

    /// Whether only offsets differ.
    pub fn has_files_of(&self, other: &Cursor) -> bool {
        let file = |position: &Position| (position.file, position.state);
        (self.rotated_ns, self.forgotten_ns) == (other.rotated_ns, other.forgotten_ns)
            && self
                .positions
                .iter()
                .map(file)
                .eq(other.positions.iter().map(file))
    }

    /// Drops the oldest positions that are not open, until at most `count` are left or all are open.
    pub fn trim(&mut self, count: usize) {
        let mut excess = self.positions.len().saturating_sub(count);
        self.positions.retain(|position| {
            let is_dropped = excess > 0 && position.state != State::Open;
            excess -= usize::from(is_dropped);
            !is_dropped
        });
    }
}

/// The cursors of agents that followed one file at a time.
mod compat {
    use serde::Deserialize;

    use super::State;

    #[derive(Deserialize)]
    pub(super) struct Cursor {
        log: u32,
        position: Option<Position>,
        modified_ns: i64,
        is_finished: bool,
        /// The newest first.
        #[serde(default)]
        earlier: Vec<Position>,
    }

    #[derive(Deserialize)]
    struct Position {
        inode: u64,
        offset: u64,
        head: (usize, u32),
        tail: u32,
        is_skipping: bool,
    }

    impl From<Cursor> for super::Cursor {
        fn from(old: Cursor) -> super::Cursor {
            let convert = |position: &Position, is_finished| super::Position {
                file: position.inode,
                offset: position.offset,
                head: position.head,
                tail: position.tail,
                last_line: 0,
                is_skipping: position.is_skipping,
                state: if is_finished { State::Finished } else { State::Open },
            };
            let earlier = old.earlier.iter().rev().map(|position| convert(position, true));
            let current = old
                .position
                .iter()
                .map(|position| convert(position, old.is_finished));
            super::Cursor {
                log: old.log,
                positions: earlier.chain(current).collect(),
                rotated_ns: old.modified_ns,
                forgotten_ns: 0,
            }
        }
    }
}
