//! Follows the files of a source across rotation and rewriting.
//!
//! Each read lists the files, finds the file of each open position, and reads on there. A file without a position is
//! new, unless its time says that it was dealt with, or its content shows that it is a copy or a rewrite.

mod enter;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::time::{Duration, Instant};

use crc32c::crc32c;

use super::cursor::Cursor;
use super::finder::{Finder, Found, Listing, Role};
use super::log_file::LogFile;
use super::position::{Position, State};
use super::{Batch, Log};

/// Files that one source follows at once.
const FOLLOWED_FILES_MAX: usize = 100;
/// Positions in the cursor of one path, unless more are open. Older coordinators take no more.
const PATH_POSITIONS: usize = 4;
/// Positions in the cursor of a path with wildcards.
const PATTERN_POSITIONS: usize = 150;
/// A rotated file is left only after this long without a write: its writer may not have reopened the log yet.
const QUIET_NS: i64 = 500_000_000;
/// How long a rotated or deleted file stays open while no newer file has a line.
const LINGER: Duration = Duration::from_secs(60);

pub(super) struct FileLog {
    finder: Finder,
    from_beginning: bool,
    /// The files of the open positions, by id. Their rest can be read even if they are moved away or deleted.
    held: BTreeMap<u64, LogFile>,
    /// Since when a held file has been rotated and read to its end.
    left_at: BTreeMap<u64, Instant>,
}

/// One read.
struct Pass<'a> {
    log: &'a mut FileLog,
    listing: &'a Listing,
    cursor: Cursor,
    batch: Batch,
    now_ns: i64,
    /// The positions that this pass found in no file. A new file may still turn out to continue them.
    vanished: Vec<Position>,
    has_entered_live: bool,
    /// The files whose last whole line was reached.
    at_end: BTreeSet<u64>,
    /// The time of the oldest file without a position that is still to be read.
    pending_ns: Option<i64>,
    /// Rotated files without a line that can be read.
    skipped: Vec<&'a Found>,
}

impl Log for FileLog {
    fn read(&mut self, cursor: &str, lines_max: usize) -> Result<Batch, String> {
        let mut batch = match self.read_batch(cursor, lines_max) {
            Ok(batch) => batch,
            Err(error) => Batch {
                cursor: cursor.to_owned(),
                // A rotation came in between. The next read sees its result.
                problem: (error.kind() != ErrorKind::Interrupted).then(|| error.to_string()),
                ..Batch::default()
            },
        };
        if let Some(problem) = batch.problem.take() {
            self.finder.forget_mounts();
            let problem = format!("cannot read {}: {problem}", self.finder.path);
            if batch.cursor == cursor {
                return Err(problem);
            }
            batch.problem = Some(problem);
        }
        Ok(batch)
    }
}

impl FileLog {
    pub fn new(finder: Finder, from_beginning: bool) -> FileLog {
        FileLog {
            finder,
            from_beginning,
            held: BTreeMap::new(),
            left_at: BTreeMap::new(),
        }
    }

    fn read_batch(&mut self, text: &str, lines_max: usize) -> io::Result<Batch> {
        let log = crc32c(self.finder.path.as_bytes());
        let listing = self.finder.list()?;
        let before = Cursor::parse(text, log);
        let (cursor, mut batch) = match &before {
            Some(before) => Pass::new(self, &listing, before.clone(), lines_max).run()?,
            None => (self.first_cursor(log, &listing)?, Batch::default()),
        };
        // A listing that was made during a rotation can lack a file.
        let is_settled = before.as_ref().is_some_and(|before| cursor.has_files_of(before));
        if !is_settled && !self.finder.list()?.has_files_of(&listing) {
            return Err(ErrorKind::Interrupted.into());
        }
        let is_missing = !listing.has_match && before.as_ref() == Some(&cursor);
        batch.problem = (batch.problem.or(listing.problem)).or(is_missing.then(|| self.finder.why_none()));
        batch.cursor = serde_json::to_string(&cursor)?;
        Ok(batch)
    }

    fn first_cursor(&mut self, log: u32, listing: &Listing) -> io::Result<Cursor> {
        let newest_first = |role| listing.files.iter().rev().filter(move |file| file.role == role);
        let mut cursor = Cursor {
            log,
            rotated_ns: newest_first(Role::Rotated)
                .next()
                .map_or(0, |file| file.modified_ns),
            ..Cursor::default()
        };
        self.held.clear();
        if self.from_beginning {
            return Ok(cursor);
        }
        // Without its end, a file would later be sent from its beginning.
        if let Some(problem) = listing.problem.as_ref().filter(|_| !listing.has_match) {
            return Err(io::Error::other(problem.clone()));
        }
        let mut live = newest_first(Role::Live);
        for found in live.by_ref().take(FOLLOWED_FILES_MAX) {
            let mut file = match self.finder.open(found) {
                // The next read names it.
                Err(error) if error.kind() != ErrorKind::Interrupted && self.finder.has_wildcards() => {
                    continue;
                }
                opened => opened?,
            };
            let end = Position::at_end(&mut file)?;
            if end.offset > 0 {
                cursor.positions.insert(
                    0,
                    Position {
                        file: found.id,
                        ..end
                    },
                );
                self.held.insert(found.id, file);
            }
        }
        cursor.forgotten_ns = live.next().map_or(0, |file| file.modified_ns);
        Ok(cursor)
    }
}

impl<'a> Pass<'a> {
    fn new(log: &'a mut FileLog, listing: &'a Listing, cursor: Cursor, lines_max: usize) -> Pass<'a> {
        log.held.retain(|id, _| cursor.open_in(*id).is_some());
        log.left_at.retain(|id, _| log.held.contains_key(id));
        Pass {
            log,
            listing,
            cursor,
            batch: Batch::new(lines_max),
            now_ns: jiff::Timestamp::now().as_nanosecond() as i64,
            vanished: Vec::new(),
            has_entered_live: false,
            at_end: BTreeSet::new(),
            pending_ns: None,
            skipped: Vec::new(),
        }
    }

    fn run(mut self) -> io::Result<(Cursor, Batch)> {
        self.locate()?;
        // A late write can make a rotated file newer than its successors, so known ones come first.
        for at in self.cursor.with_state(State::Open) {
            if !self.is_live(self.cursor.positions[at].file) {
                self.read_on(at)?;
            }
        }
        let has_wildcards = self.log.finder.has_wildcards();
        let mut files = Vec::from_iter(&self.listing.files);
        files.sort_by_key(|file| file.role == Role::Live && !has_wildcards);
        for found in files {
            match self.cursor.open_in(found.id) {
                Some(at) if found.role == Role::Live => self.read_on(at)?,
                None if self.is_new(found) && !self.enter(found)? => {
                    let oldest = self.pending_ns.get_or_insert(found.modified_ns);
                    *oldest = found.modified_ns.min(*oldest);
                }
                _ => {}
            }
        }
        self.pass_rotated_files();
        self.finish()?;
        self.report_vanished();
        self.cursor.trim(match has_wildcards {
            true => PATTERN_POSITIONS,
            false => PATH_POSITIONS,
        });
        Ok((self.cursor, self.batch))
    }

    fn is_live(&self, id: u64) -> bool {
        self.listing.get(id).is_some_and(|file| file.role == Role::Live)
    }

    fn is_new(&self, found: &Found) -> bool {
        match found.role {
            Role::Live => self.cursor.forgotten_ns == 0 || found.modified_ns > self.cursor.forgotten_ns,
            Role::Rotated => found.modified_ns > self.cursor.rotated_ns,
            Role::Sibling => false,
        }
    }

    /// None: the file cannot be opened. That is a problem, but does not hold back the other files.
    fn open(&mut self, found: &Found) -> io::Result<Option<LogFile>> {
        match self.log.finder.open(found) {
            Err(error) if error.kind() != ErrorKind::Interrupted => {
                self.batch.problem = Some(format!("{}: {error}", found.path.display()));
                Ok(None)
            }
            opened => opened.map(Some),
        }
    }

    /// Finds the file of each open position. Among files with the same content, the same id wins.
    fn locate(&mut self) -> io::Result<()> {
        let mut moved = Vec::new();
        for at in self.cursor.with_state(State::Open) {
            let position = self.cursor.positions[at];
            let listed = self.listing.get(position.file);
            let file = match (self.log.held.remove(&position.file), listed) {
                (Some(file), _) => Some(file),
                (None, Some(found)) => match self.open(found)? {
                    None => continue,
                    file => file,
                },
                (None, None) => None,
            };
            if let Some(mut file) = file
                && position.is_in(&mut file)?
            {
                self.log.held.insert(position.file, file);
                moved.extend(listed.is_none().then_some((at, true)));
            } else {
                self.cursor.positions[at].state = State::Lost;
                moved.push((at, false));
            }
        }
        for (at, is_held) in moved {
            let position = self.cursor.positions[at];
            // A deleted file that is still open has all that a copy has. But its archive must not pass for a new file.
            match self.find(position, |found| !is_held || found.compression().is_some())? {
                Some((id, file)) => {
                    self.log.held.insert(id, file);
                    (self.cursor.positions[at].file, self.cursor.positions[at].state) = (id, State::Open);
                }
                None if is_held => {}
                None => self.vanished.push(self.cursor.positions[at]),
            }
        }
        Ok(())
    }

    /// The file without a position that holds this one. A header alone fits many files, so the next unread one wins.
    fn find(
        &mut self,
        position: Position,
        fits: impl Fn(&Found) -> bool,
    ) -> io::Result<Option<(u64, LogFile)>> {
        let (new, old): (Vec<_>, Vec<_>) = self.listing.files.iter().partition(|found| self.is_new(found));
        for found in new.into_iter().chain(old.into_iter().rev()) {
            if fits(found)
                && self.cursor.open_in(found.id).is_none()
                && let Some(mut file) = self.open(found)?
                && position.is_in(&mut file)?
            {
                return Ok(Some((found.id, file)));
            }
        }
        Ok(None)
    }

    fn read_on(&mut self, at: usize) -> io::Result<()> {
        let position = &mut self.cursor.positions[at];
        if let Some(file) = self.log.held.get_mut(&position.file)
            && position.take_lines(file, &mut self.batch)?
        {
            self.at_end.insert(position.file);
        }
        Ok(())
    }

    /// Moves `rotated_ns` past the rotated files that were dealt with, so that they are not opened again.
    fn pass_rotated_files(&mut self) {
        let before_ns = (self.now_ns - QUIET_NS).min(self.pending_ns.unwrap_or(i64::MAX));
        let passed = self.listing.files.iter().rev();
        let mut passed = passed.filter(|file| file.role == Role::Rotated && file.modified_ns < before_ns);
        let newest_ns = passed.next().map_or(0, |file| file.modified_ns);
        self.cursor.rotated_ns = self.cursor.rotated_ns.max(newest_ns);
        for file in self.skipped.iter().filter(|file| file.modified_ns <= newest_ns) {
            let path = file.path.display();
            self.batch
                .note_loss(&format!("{path} has no line that can be read, and was skipped"));
        }
    }

    /// Leaves the files that were rotated and read to their ends.
    fn finish(&mut self) -> io::Result<()> {
        let open = self.cursor.with_state(State::Open);
        let needs_room = open.len() >= FOLLOWED_FILES_MAX;
        for at in open {
            let position = self.cursor.positions[at];
            let may_leave = match self.listing.get(position.file) {
                // A file that is still to be read may be a rewrite of this one.
                None => self.pending_ns.is_none() || needs_room,
                Some(found) => found.role != Role::Live && !self.is_new(found),
            };
            let Some(file) = self.log.held.get_mut(&position.file) else {
                continue;
            };
            let modified_ns = file.modified_ns()?;
            if !may_leave
                || !self.at_end.contains(&position.file)
                || (self.now_ns - modified_ns).abs() < QUIET_NS
            {
                continue;
            }
            let is_successor = |other: &Found| other.id != position.file && other.modified_ns >= modified_ns;
            let left_at = self.log.left_at.entry(position.file).or_insert_with(Instant::now);
            if !self.listing.files.iter().any(is_successor) && left_at.elapsed() < LINGER {
                continue;
            }
            // Half a line can mean something else than the whole one, so it is never sent.
            if position.has_rest(file)? || file.is_damaged {
                self.batch
                    .note_loss("the end of a rotated file is half a line or damaged, and was skipped");
            }
            self.cursor.positions[at].state = State::Finished;
        }
        Ok(())
    }

    fn report_vanished(&mut self) {
        for at in self.cursor.with_state(State::Lost) {
            let position = self.cursor.positions[at];
            if self.vanished.contains(&position) {
                // A file that is still to be read may continue it.
                if self.pending_ns.is_some()
                    && !self.batch.lines.is_empty()
                    && self.cursor.open_in(position.file).is_none()
                {
                    self.cursor.positions[at].state = State::Open;
                    continue;
                }
                self.batch.note_loss(&format!(
                    "a file was truncated or removed, and no copy of it was found: any lines after byte {} are lost",
                    position.offset
                ));
            }
            if self.has_entered_live {
                self.cursor.positions[at].state = State::Finished;
            }
        }
    }
}
