//! Searches a record, which may be hostile, damaged, or being written.

use std::io::{self, ErrorKind, Read as _};
use std::ops::ControlFlow;
use std::os::fd::OwnedFd;

use sha2::{Digest as _, Sha256};

use crate::filter::Search;
use crate::folder::Folder;
use crate::frame::invalid;
use crate::items::Decoder;
use crate::piece::{self, Cursor, Extent, Name};
use crate::status::Status;
use crate::{Event, Filter, Gap, GapCause, Piece, gap};

/// A writer that has not flushed for so long counts as not running.
const SILENCE_MS_MAX: i64 = 10_000;

/// The pieces and gaps that a record had when it was opened. It never writes.
pub struct Reader {
    pub(crate) folder: Folder,
    pub(crate) status: Option<Status>,
    pub(crate) pieces: Vec<Piece>,
    pub(crate) gaps: Vec<Gap>,
}

impl Reader {
    /// Reads the head of each piece. `folder` may have been opened with `O_PATH`.
    ///
    /// # Errors
    /// The folder cannot be listed, or has far more pieces than a writer keeps. Damage is a gap, not an error.
    pub fn open(folder: OwnedFd) -> io::Result<Reader> {
        let folder = Folder(folder);
        // The status is read first, so that the pieces have at least what it promises.
        let status = Status::load(&folder);
        let names = folder.list()?;
        let mut gaps = Vec::new();
        if let Some(status) = &status {
            let missing = status
                .open
                .iter()
                .flatten()
                .filter(|open| !names.contains(&open.name));
            gaps.extend(missing.map(|open| GapCause::Damaged.between(open.from_ms, open.to_ms)));
            gaps.extend(&status.gaps);
        }
        let mut reader = Reader {
            folder,
            status,
            pieces: Vec::new(),
            gaps,
        };
        for (position, name) in names.iter().enumerate() {
            let next = names[position + 1..].iter().find(|next| next.lane == name.lane);
            reader.add_piece(*name, next)?;
        }
        if reader.status.is_none() {
            // The gaps since the last finished piece were only in the status.
            let open = reader.pieces.iter().filter(|piece| !piece.is_finished);
            reader
                .gaps
                .extend(open.map(|piece| GapCause::Damaged.between(piece.from_ms, piece.to_ms)));
        }
        Ok(reader)
    }

    /// How far back the record reaches. None: nothing was ever recorded here.
    pub fn reach_ms(&self) -> Option<i64> {
        let is_whole = self.gaps.iter().all(|gap| gap.cause != GapCause::Evicted);
        let began_ms = self
            .status
            .as_ref()
            .filter(|_| is_whole)
            .map(|status| status.began_ms);
        self.pieces
            .iter()
            .map(|piece| piece.from_ms)
            .chain(began_ms)
            .min()
    }

    /// All pieces, oldest first.
    pub fn pieces(&self) -> &[Piece] {
        &self.pieces
    }

    /// The hash of a piece's file. Of a file that is larger than any piece, only the start is hashed.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn sha256(&self, piece: &Piece) -> io::Result<[u8; 32]> {
        let mut hash = Sha256::new();
        io::copy(
            &mut self.folder.read(&piece.name)?.take(piece::BYTES_MAX),
            &mut hash,
        )?;
        Ok(hash.finalize().into())
    }

    /// The gaps that are known without reading events, oldest first. Only [`Reader::read`] finds damage inside a piece.
    pub fn gaps(&self, now_ms: i64) -> Vec<Gap> {
        let mut gaps = self.gaps.clone();
        let stopped_ms = self
            .alive_ms()
            .filter(|alive_ms| now_ms.saturating_sub(*alive_ms) > SILENCE_MS_MAX);
        gaps.extend(stopped_ms.map(|stopped_ms| GapCause::NotRunning.between(stopped_ms, now_ms)));
        gap::merge(&mut gaps);
        gaps
    }

    /// Visits the events that pass the filter, in no particular order. Returns the gaps that overlap the filter's period.
    pub fn read(
        &self,
        filter: &Filter,
        now_ms: i64,
        visit: &mut dyn FnMut(&Event) -> ControlFlow<()>,
    ) -> Vec<Gap> {
        let (search, mut gaps) = (Search::new(filter), self.gaps(now_ms));
        for piece in &self.pieces {
            if piece.is_finished && !filter.overlaps(piece.from_ms, piece.to_ms) {
                continue;
            }
            match self.read_piece(piece, &search, visit) {
                Ok(ControlFlow::Continue(())) => {}
                Ok(ControlFlow::Break(())) => break,
                Err(error) => gaps.push(cause_of(&error).between(piece.from_ms, piece.to_ms)),
            }
        }
        gaps.retain(|gap| match gap.cause {
            GapCause::Refused(kind) if !filter.wants(kind) => false,
            _ => filter.overlaps(gap.from_ms, gap.to_ms),
        });
        gap::merge(&mut gaps);
        gaps
    }

    /// The last time at which the writer is known to have run.
    pub(crate) fn alive_ms(&self) -> Option<i64> {
        let of_status = self.status.as_ref().map(|status| status.alive_ms);
        of_status.or_else(|| self.pieces.iter().map(|piece| piece.to_ms).max())
    }

    /// What the status says about a piece, if that was open.
    pub(crate) fn promised(&self, name: &str) -> Option<Extent> {
        let name = Name::parse(name)?;
        self.status.as_ref()?.open[name.lane as usize].filter(|open| open.name == name)
    }

    fn add_piece(&mut self, name: Name, next_in_lane: Option<&Name>) -> io::Result<()> {
        let file = name.to_string();
        let stat = match self.folder.stat(&file) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                self.gaps
                    .push(GapCause::Evicted.between(name.from_ms, next_in_lane.unwrap_or(&name).from_ms));
                return Ok(());
            }
            stat => stat?,
        };
        let changed_ms = stat
            .st_ctime
            .saturating_mul(1000)
            .saturating_add((stat.st_ctime_nsec / 1_000_000) as i64);
        let alive_ms = self.status.as_ref().map_or(changed_ms, |status| status.alive_ms);
        let mut piece = Piece {
            name: file,
            from_ms: name.from_ms,
            to_ms: next_in_lane
                .map_or(alive_ms, |next| next.from_ms)
                .max(name.from_ms),
            size_bytes: stat.st_size.unsigned_abs(),
            changed_ms,
            is_finished: true,
        };
        if let Some(open) = self.promised(&piece.name) {
            (piece.from_ms, piece.to_ms) = (open.from_ms, open.to_ms);
        }
        match Cursor::open(&self.folder, &piece.name).map(|cursor| cursor.summary) {
            Ok(None) => piece.is_finished = false,
            Ok(Some(summary)) => {
                (piece.from_ms, piece.to_ms) = (summary.from_ms, summary.to_ms);
                self.gaps.extend(summary.gaps);
                gap::merge(&mut self.gaps);
            }
            Err(error) => self
                .gaps
                .push(cause_of(&error).between(piece.from_ms, piece.to_ms)),
        }
        self.pieces.push(piece);
        Ok(())
    }

    fn read_piece(
        &self,
        piece: &Piece,
        search: &Search<'_>,
        visit: &mut dyn FnMut(&Event) -> ControlFlow<()>,
    ) -> io::Result<ControlFlow<()>> {
        let mut cursor = Cursor::open(&self.folder, &piece.name)?;
        if cursor
            .read_index()?
            .is_some_and(|index| !search.can_match(index.as_chunks().0))
        {
            return Ok(ControlFlow::Continue(()));
        }
        let is_open = cursor.summary.is_none();
        let mut decoder = Decoder::default();
        let mut visit_match = |event: &Event| {
            if search.matches(event) {
                visit(event)
            } else {
                ControlFlow::Continue(())
            }
        };
        loop {
            let items = match cursor.read_items() {
                // The writer may be appending this frame.
                Err(error) if is_open && error.kind() == ErrorKind::UnexpectedEof => None,
                items => items?,
            };
            let Some(items) = items else { break };
            if decoder.decode(&items, &mut visit_match)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        if is_open
            && self
                .promised(&piece.name)
                .is_some_and(|open| cursor.offset < open.size_bytes)
        {
            return Err(invalid("an open piece has shrunk"));
        }
        Ok(ControlFlow::Continue(()))
    }
}

/// Why a piece that was listed a moment ago cannot be read.
fn cause_of(error: &io::Error) -> GapCause {
    match error.kind() {
        ErrorKind::NotFound => GapCause::Evicted,
        _ => GapCause::Damaged,
    }
}
