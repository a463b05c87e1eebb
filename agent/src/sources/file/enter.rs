//! Decides where to begin in a file that has no open position: it may be new, a copy, or a rewrite.

use std::io;

use super::{FOLLOWED_FILES_MAX, Pass};
use crate::sources::finder::{Found, Role};
use crate::sources::log_file::LogFile;
use crate::sources::position::{Position, State, head_of};

/// A file that was not written for this long may be forgotten, to make room for another.
const IDLE_NS: i64 = 3_600_000_000_000;

impl<'a> Pass<'a> {
    /// Begins to read a file that has no open position. Returns false if it must be looked at again.
    pub(super) fn enter(&mut self, found: &'a Found) -> io::Result<bool> {
        if found.compression().is_some_and(|compression| compression != "gz") {
            self.skipped.push(found);
            return Ok(true);
        }
        if self.batch.is_full() {
            return Ok(false);
        }
        let Some(mut file) = self.open(found)? else {
            return Ok(false);
        };
        if let Some(original) = self.original_of(found, &mut file)? {
            // After the truncation, the original's position is found in this copy.
            return Ok(self.cursor.open_in(original).is_some());
        }
        if !self.make_room(found) {
            return Ok(false);
        }
        let known = self.find_start(found, &mut file)?;
        let mut position = known.unwrap_or_default();
        let is_at_end = position.take_lines(&mut file, &mut self.batch)?;
        if position.offset == 0 {
            let start = file.start()?;
            // An archive of an empty log is no loss.
            if found.role == Role::Rotated && is_at_end && (!start.is_empty() || file.is_damaged) {
                self.skipped.push(found);
            } else if has_only_cr_line_ends(&start) {
                // No line of such a file ever ends, so it would pass for a quiet log.
                let advice = "end in CR alone: let the program write LF or CRLF";
                self.batch.problem = Some(format!("the lines of {} {advice}", found.path.display()));
            }
            return Ok(is_at_end);
        }
        if known.is_none() && found.role == Role::Live {
            self.note_repeats(found, &mut file)?;
        }
        self.has_entered_live |= found.role == Role::Live;
        self.cursor
            .positions
            .retain(|earlier| earlier.state == State::Open || Some(*earlier) != known);
        (position.file, position.state) = (found.id, State::Open);
        self.cursor.positions.push(position);
        self.log.held.insert(found.id, file);
        self.at_end.extend(is_at_end.then_some(found.id));
        Ok(true)
    }

    /// The id of the log that has all lines of this file, as it has between the copy and the truncation.
    fn original_of(&mut self, found: &Found, file: &mut LogFile) -> io::Result<Option<u64>> {
        let is_origin = |other: &&Found| Some(&other.path) == found.origin.as_ref();
        if found.compression().is_none()
            && let Some(origin) = self.listing.files.iter().find(is_origin)
            && let Some(mut original) = self.open(origin)?
            && file.is_prefix_of(&mut original)?
        {
            return Ok(Some(origin.id));
        }
        Ok(None)
    }

    /// Where a file continues one that was read before. None: all its lines are new.
    fn find_start(&mut self, found: &Found, file: &mut LogFile) -> io::Result<Option<Position>> {
        let mut closed = self.cursor.positions.clone();
        closed.retain(|position| position.state != State::Open);
        closed.sort_by_key(|position| std::cmp::Reverse(position.offset));
        for position in &closed {
            // Two live files may have the same lines.
            if (found.role == Role::Rotated || position.file == found.id) && position.is_in(file)? {
                return Ok(Some(*position));
            }
        }
        for position in closed.iter().filter(|position| position.state == State::Lost) {
            if (found.role == Role::Rotated || found.origin.is_some()) && position.is_beyond(file)? {
                let path = found.path.display();
                self.batch.note_loss(&format!(
                    "{path} looks like a copy of lines that were sent, and was skipped"
                ));
                return Position::after_all_lines(file).map(Some);
            }
        }
        match found.role {
            Role::Live => self.find_rewritten(found, file),
            _ => Ok(None),
        }
    }

    /// Looks for the last lines of a file that is gone, in case this one is the same after trimming or editing.
    fn find_rewritten(&mut self, found: &Found, file: &mut LogFile) -> io::Result<Option<Position>> {
        for at in (0..self.cursor.positions.len()).rev() {
            let position = self.cursor.positions[at];
            if (position.state == State::Lost || self.is_unlisted(&position))
                && let Some(sighting) = position.search(file)?
            {
                self.cursor.positions[at].state = State::Finished;
                if !sighting.is_certain {
                    self.batch.note_loss(&format!(
                        "{} was rewritten: reading continues at byte {}, after a line like the last one sent",
                        found.path.display(),
                        sighting.offset
                    ));
                }
                return Position::at(file, sighting.offset).map(Some);
            }
        }
        Ok(None)
    }

    /// Whether the position is in a file that was deleted or moved away, and is still open.
    fn is_unlisted(&self, position: &Position) -> bool {
        position.state == State::Open && self.listing.get(position.file).is_none()
    }

    /// Shows that a file which is read from its beginning may have lines that were sent.
    fn note_repeats(&mut self, found: &Found, file: &mut LogFile) -> io::Result<()> {
        let forgotten_ns = self.cursor.forgotten_ns;
        let mut may_repeat = forgotten_ns != 0 && found.created_ns <= forgotten_ns;
        let first_lines = head_of(&file.start()?).0;
        let probe = Position::at(file, first_lines as u64)?;
        for replaced in self.log.held.values_mut() {
            may_repeat |= replaced.is_deleted()? && probe.search(replaced)?.is_some();
        }
        if may_repeat {
            let path = found.path.display();
            self.batch.note_loss(&format!(
                "{path} is read from its beginning, so lines may count twice"
            ));
        }
        Ok(())
    }

    /// Forgets the file that has been idle longest, if the source follows as many as it may.
    fn make_room(&mut self, found: &Found) -> bool {
        let open = self.cursor.with_state(State::Open);
        if open.len() < FOLLOWED_FILES_MAX {
            return true;
        }
        // Rotated files make room by themselves.
        if open
            .iter()
            .any(|at| !self.is_live(self.cursor.positions[*at].file))
        {
            return false;
        }
        let before_ns = (self.now_ns - IDLE_NS).min(self.pending_ns.unwrap_or(found.modified_ns));
        let idle = self.listing.files.iter().find_map(|file| {
            let is_idle = file.modified_ns < before_ns && self.at_end.contains(&file.id);
            Some((
                self.cursor.open_in(file.id).filter(|_| is_idle)?,
                file.modified_ns,
            ))
        });
        let Some((at, modified_ns)) = idle else {
            self.batch.problem = Some(format!(
                "more than {FOLLOWED_FILES_MAX} files are being written, and new ones wait: narrow the path"
            ));
            return false;
        };
        self.log.held.remove(&self.cursor.positions[at].file);
        self.cursor.positions[at].state = State::Finished;
        self.cursor.forgotten_ns = self.cursor.forgotten_ns.max(modified_ns);
        true
    }
}

fn has_only_cr_line_ends(start: &[u8]) -> bool {
    // A CR at the very end may still get its LF.
    !start.contains(&b'\n') && start.trim_ascii_end().contains(&b'\r')
}
