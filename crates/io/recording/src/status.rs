//! The one file that changes in place: the writer's heartbeat, its gaps and its open pieces.
//!
//! It has two slots of a fixed size, which are written in turn. So it needs no new space on a full disk, and one slot is
//! whole after a crash or during a write.

use std::io;
use std::os::unix::fs::FileExt as _;

use serde::{Deserialize, Serialize};

use crate::folder::Folder;
use crate::piece::Extent;
use crate::{Gap, frame};

/// The name of the file with the newest gaps. A copy of a record should include it beside the pieces.
pub const STATUS_FILE: &str = "status";
const SLOT_BYTES: usize = 4096;

/// The order of the fields is stored.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Status {
    /// The slot with the higher number is the newer.
    pub generation: u64,
    /// When the record began.
    pub began_ms: i64,
    /// Each event before this time is in a piece or in a gap.
    pub alive_ms: i64,
    /// The gaps that ended before this time are also in finished pieces.
    pub copied_ms: i64,
    /// The open piece of each lane.
    pub open: [Option<Extent>; 3],
    pub gaps: Vec<Gap>,
}

impl Status {
    /// None: the file is missing or damaged.
    pub fn load(folder: &Folder) -> Option<Status> {
        let file = folder.read(STATUS_FILE).ok()?;
        let slots = [0, SLOT_BYTES as u64].into_iter().filter_map(|offset| {
            let mut slot = [0; SLOT_BYTES];
            file.read_exact_at(&mut slot, offset).ok()?;
            frame::read_value::<Status>(&mut &slot[..]).ok()
        });
        slots.max_by_key(|status| status.generation)
    }

    pub fn save(&mut self, folder: &Folder) -> io::Result<()> {
        self.generation = self.generation.wrapping_add(1);
        let mut slot = frame::wrap_value(self);
        assert!(slot.len() <= SLOT_BYTES, "the number of gaps is limited");
        slot.resize(SLOT_BYTES, 0);
        folder
            .write(STATUS_FILE)?
            .write_all_at(&slot, self.generation % 2 * SLOT_BYTES as u64)
    }
}
