//! Appends events, finishes pieces, and keeps the record within its budget.

use std::collections::VecDeque;
use std::fs::{DirBuilder, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt as _, FileExt as _};
use std::path::Path;

use crate::folder::{Folder, is_disk_full};
use crate::items::Encoder;
use crate::lanes::{Allowances, Lane};
use crate::piece::{self, Extent, Intact, Name};
use crate::status::Status;
use crate::{Event, Gap, GapCause, LINEAGE_MAX, Reader, frame, gap};

/// A smaller budget is raised to this.
const BUDGET_BYTES_MIN: u64 = 128 << 10;
/// The coordinators keep a hash of each finished piece, so their number is limited too.
const PIECES_MAX: u64 = 1000;
/// No hash protects an open piece. With this age, [`PIECES_MAX`] pieces last a quiet host at least 55 days.
const OPEN_MS_MAX: u64 = 4 * 3_600_000;
const PENDING_BYTES_MAX: u64 = 64 << 10;
const DISK_BLOCK_BYTES: u64 = 4096;

/// Writes a record. The caller ensures that a folder has only one writer.
///
/// A full disk is a gap. Any other failure of the disk is an error, after which the writer must be opened again.
pub struct Writer {
    folder: Folder,
    budget_bytes: u64,
    status: Status,
    allowances: Allowances,
    pending: [Pending; 3],
    /// For each lane, oldest first.
    finished: [VecDeque<Extent>; 3],
    listener: Box<dyn FnMut(Change) + Send>,
}

/// A change to the set of finished pieces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    Finished {
        name: String,
        from_ms: i64,
        to_ms: i64,
        sha256: [u8; 32],
    },
    Evicted {
        name: String,
    },
}

/// The events of a lane that are not yet in its open piece. They refer to earlier items of that piece.
#[derive(Default)]
struct Pending {
    encoder: Encoder,
    items: Vec<u8>,
    period_ms: Option<(i64, i64)>,
}

impl Writer {
    /// Creates or continues a record. The time since the previous writer's last flush becomes a gap.
    ///
    /// Open pieces are continued, so that many restarts do not use up the number of pieces.
    pub fn open(folder: impl AsRef<Path>, budget_bytes: u64, now_ms: i64) -> io::Result<Writer> {
        DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
        let found = Reader::open(File::open(folder)?.into())?;
        let mut status = Status {
            began_ms: found.reach_ms().unwrap_or(now_ms),
            alive_ms: now_ms,
            gaps: found.gaps.clone(),
            ..Status::default()
        };
        if let Some(old) = &found.status {
            (status.generation, status.began_ms, status.copied_ms) =
                (old.generation, old.began_ms, old.copied_ms);
        }
        let stopped_ms = found.alive_ms().filter(|alive_ms| *alive_ms != now_ms);
        status
            .gaps
            .extend(stopped_ms.map(|stopped_ms| GapCause::NotRunning.between(stopped_ms, now_ms)));
        gap::merge(&mut status.gaps);
        let mut writer = Writer {
            folder: Folder(found.folder.0.try_clone()?),
            budget_bytes: budget_bytes.max(BUDGET_BYTES_MIN),
            status,
            allowances: Allowances::default(),
            pending: Default::default(),
            finished: Default::default(),
            listener: Box::new(drop),
        };
        for piece in found.pieces.iter().rev() {
            let name = Name::parse(&piece.name).expect("the reader lists only valid names");
            let extent = Extent {
                name,
                from_ms: piece.from_ms,
                to_ms: piece.to_ms,
                size_bytes: piece.size_bytes,
            };
            if piece.is_finished || writer.status.open[name.lane as usize].is_some() {
                writer.finished[name.lane as usize].push_front(extent);
            } else {
                writer.repair(found.promised(&piece.name).unwrap_or(extent))?;
            }
        }

        // Both slots get their space now.
        writer.save_status()?;
        writer.save_status()?;
        Ok(writer)
    }

    /// Calls `listener` after a piece is finished, and before one is evicted.
    pub fn listen(&mut self, listener: impl FnMut(Change) + Send + 'static) {
        self.listener = Box::new(listener);
    }

    /// Adds an event, whose lineage must not exceed [`LINEAGE_MAX`]. Readers see it after the next flush at the latest.
    ///
    /// Events that share an `Arc<Process>` store that process once.
    pub fn add(&mut self, event: &Event) -> io::Result<()> {
        if event.process.lineage().count() > LINEAGE_MAX {
            return Err(io::Error::new(
                ErrorKind::InvalidInput,
                "the process has too many ancestors",
            ));
        }
        let (lane, used_bytes) = self.allowances.choose(event, self.budget_bytes);
        let pending = &mut self.pending[lane as usize];
        let before_bytes = pending.items.len();
        pending.encoder.encode(event, &mut pending.items);
        if let Some(used_bytes) = used_bytes {
            *used_bytes += (pending.items.len() - before_bytes) as u64;
        }
        let (from_ms, to_ms) = pending.period_ms.unwrap_or((event.time_ms, event.time_ms));
        pending.period_ms = Some((from_ms.min(event.time_ms), to_ms.max(event.time_ms)));
        if pending.items.len() as u64 >= PENDING_BYTES_MAX.min(self.piece_bytes() / 4) {
            self.flush_lane(lane, |_| false)?;
        }
        Ok(())
    }

    /// Adds a gap. Readers see it after the next flush.
    pub fn add_gap(&mut self, gap: Gap) {
        self.status.gaps.push(gap);
        self.status.copied_ms = self.status.copied_ms.min(gap.to_ms);
        gap::merge(&mut self.status.gaps);
    }

    /// Makes all events readable, and states that the record is complete up to `now_ms`. Call it at least once a second.
    pub fn flush(&mut self, now_ms: i64) -> io::Result<()> {
        self.flush_all(now_ms, |open| now_ms.abs_diff(open.from_ms) >= OPEN_MS_MAX)
    }

    /// Flushes, and finishes the open pieces unless the disk is full. Later events begin new pieces.
    pub fn finish(&mut self, now_ms: i64) -> io::Result<()> {
        self.flush_all(now_ms, |_| true)
    }

    fn flush_all(&mut self, now_ms: i64, is_due: impl Fn(&Extent) -> bool) -> io::Result<()> {
        // One long gap says more than a short one for each dropped event.
        if self
            .folder
            .require_room(0)
            .is_err_and(|error| is_disk_full(&error))
        {
            self.add_gap(GapCause::DiskFull.between(self.status.alive_ms, now_ms));
        }
        for lane in Lane::ALL {
            self.flush_lane(lane, &is_due)?;
        }
        // The previous writer may have had a larger budget.
        self.evict()?;
        self.status.alive_ms = now_ms;
        self.save_status()
    }

    /// Writes the pending events, and finishes the piece if it is large or due.
    fn flush_lane(&mut self, lane: Lane, is_due: impl Fn(&Extent) -> bool) -> io::Result<()> {
        if let Some(open) = self.status.open[lane as usize]
            && !self
                .folder
                .stat(&open.name.to_string())
                .is_ok_and(|stat| stat.st_size.unsigned_abs() == open.size_bytes)
        {
            // Somebody else has changed the file.
            self.drop_pending(lane, GapCause::Damaged);
            self.repair(open)?;
        }
        match self.append(lane) {
            Err(error) if is_disk_full(&error) => self.drop_pending(lane, GapCause::DiskFull),
            result => result?,
        }
        match self.status.open[lane as usize] {
            Some(open) if open.size_bytes >= self.piece_bytes() || is_due(&open) => {
                postpone_if_full(self.finish_piece(open))
            }
            _ => Ok(()),
        }
    }

    fn append(&mut self, lane: Lane) -> io::Result<()> {
        let (pending, open) = (
            &mut self.pending[lane as usize],
            &mut self.status.open[lane as usize],
        );
        let Some((from_ms, to_ms)) = pending.period_ms else {
            return Ok(());
        };
        let frame = frame::wrap(&pending.items);
        // A piece grows only while there is also room to finish it.
        self.folder
            .require_room(2 * frame.len() as u64 + open.map_or(0, |open| open.size_bytes))?;
        if let Some(open) = open {
            let file = self.folder.write(&open.name.to_string())?;
            if let Err(error) = file.write_all_at(&frame, open.size_bytes) {
                return file.set_len(open.size_bytes).and(Err(error));
            }
            open.size_bytes += frame.len() as u64;
            (open.from_ms, open.to_ms) = (open.from_ms.min(from_ms), open.to_ms.max(to_ms));
        } else {
            let (name, bytes) = (Name::new(from_ms, lane), [&piece::OPEN[..], &frame].concat());
            self.folder.remove(piece::TEMPORARY)?;
            self.folder.write(piece::TEMPORARY)?.write_all_at(&bytes, 0)?;
            self.folder.rename(piece::TEMPORARY, &name.to_string())?;
            *open = Some(Extent {
                name,
                from_ms,
                to_ms,
                size_bytes: bytes.len() as u64,
            });
        }
        pending.items.clear();
        pending.period_ms = None;
        Ok(())
    }

    fn drop_pending(&mut self, lane: Lane, cause: GapCause) {
        if let Some((from_ms, to_ms)) = std::mem::take(&mut self.pending[lane as usize]).period_ms {
            self.add_gap(cause.between(from_ms, to_ms));
        }
    }

    /// Cuts an open piece to its intact part, and makes that the lane's open piece. What is missing becomes a gap.
    fn repair(&mut self, expected: Extent) -> io::Result<Option<Intact>> {
        let (intact, file) = (
            Intact::scan(&self.folder, expected.name),
            expected.name.to_string(),
        );
        let extent = intact.as_ref().map(|intact| intact.extent);
        if extent.is_none_or(|extent| extent.size_bytes < expected.size_bytes) {
            self.add_gap(GapCause::Damaged.between(
                extent.map_or(expected.from_ms, |extent| extent.to_ms),
                expected.to_ms,
            ));
        }
        match extent {
            Some(extent) => self.folder.write(&file)?.set_len(extent.size_bytes)?,
            None => self.folder.remove(&file)?,
        }
        self.status.open[expected.name.lane as usize] = extent;
        Ok(intact)
    }

    fn finish_piece(&mut self, open: Extent) -> io::Result<()> {
        let lane = open.name.lane as usize;
        self.folder.require_room(open.size_bytes)?;
        self.pending[lane] = Pending::default();
        let Some(intact) = self.repair(open)? else {
            return Ok(());
        };
        let gaps = self
            .status
            .gaps
            .iter()
            .filter(|gap| gap.to_ms >= self.status.copied_ms);
        let (extent, sha256) = intact.finish(&self.folder, gaps.copied().collect())?;
        (self.status.open[lane], self.status.copied_ms) = (None, self.status.alive_ms);
        self.finished[lane].push_back(extent);
        (self.listener)(Change::Finished {
            name: extent.name.to_string(),
            from_ms: extent.from_ms,
            to_ms: extent.to_ms,
            sha256,
        });
        self.evict()
    }

    /// Deletes the oldest pieces of the largest lane until the record fits.
    fn evict(&mut self) -> io::Result<()> {
        // The rest is for three open pieces, the temporary file and the status.
        let room_bytes = self.budget_bytes - 6 * (self.piece_bytes() + DISK_BLOCK_BYTES);
        let weight = |piece: &Extent| {
            piece
                .size_bytes
                .min(piece::BYTES_MAX)
                .next_multiple_of(DISK_BLOCK_BYTES)
                .max(room_bytes / PIECES_MAX)
        };
        loop {
            let weights = self
                .finished
                .each_ref()
                .map(|pieces| pieces.iter().map(weight).sum::<u64>());
            if weights.iter().sum::<u64>() <= room_bytes {
                return Ok(());
            }
            let largest = self
                .finished
                .iter_mut()
                .zip(weights)
                .max_by_key(|(_, weight)| *weight);
            let oldest = largest
                .and_then(|(pieces, _)| pieces.pop_front())
                .expect("the largest lane has a piece");
            // The gap is saved first, so that a crash cannot hide the eviction.
            self.add_gap(GapCause::Evicted.between(self.status.began_ms.min(oldest.from_ms), oldest.to_ms));
            self.save_status()?;
            let name = oldest.name.to_string();
            // A piece that somebody else has deleted must not pass as evicted.
            if self.folder.stat(&name).is_ok() {
                (self.listener)(Change::Evicted { name: name.clone() });
                self.folder.remove(&name)?;
            }
        }
    }

    /// A file system that copies on write can refuse even this. Until it has room, readers see a writer that is not running.
    fn save_status(&mut self) -> io::Result<()> {
        postpone_if_full(self.status.save(&self.folder))
    }

    /// The size at which an open piece is finished.
    fn piece_bytes(&self) -> u64 {
        (self.budget_bytes / 128).clamp(2 * DISK_BLOCK_BYTES, piece::BYTES_MAX / 2)
    }
}

/// For work that the next flush tries again.
fn postpone_if_full(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if is_disk_full(&error) { Ok(()) } else { Err(error) })
}
