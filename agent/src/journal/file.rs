//! The journal's file.
//!
//! `<folder>/journal-<16 hex digits>.log` has the magic number, then frames. A frame is `length: u32 LE | crc32c(length
//! and payload): u32 LE | payload`. The payload is a JSON array of records. Each durable write is one frame, so a crash
//! can tear only the last frame, which is then truncated. A bad frame followed by a good one is corruption: the
//! journal is rejected until `salvage` has rewritten it.
//!
//! Committed outcomes are retained to answer repeated assignments, until the state machine forgets them (by default
//! beyond 1,024 outcomes or 8 MiB). Once a file reaches 4 MiB and more than half is forgotten, the live records are
//! compacted into the next file. The folder stays below about 30 MiB.
//!
//! Blocks are preallocated past the end of the file, so that records can be written on a full disk. The first of them
//! are filled with zeros, so that most syncs need not write the file's length and extents. Older agents take the zeros
//! for a torn frame, and cut them off.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use os::{FileExt, sync_folder};

use super::frames::{FRAME_BYTES_MAX, FRAME_HEAD_BYTES, MAGIC, decode, encode, frames};
use super::record::Record;
use crate::attempt::AttemptKey;
use crate::disk_reserve;
use crate::session::event::{Intent, Outcome, Recovered, RecoveredAttempt};

/// The space preallocated past the end: enough for thousands of small outcomes or dozens of the largest.
const ROOM_BYTES: u64 = 2 * 1024 * 1024;
/// The zeros that are written ahead at once: enough for dozens of small tasks.
const ZEROS_BYTES: u64 = 64 * 1024;
/// Files smaller than this are not worth compacting.
const COMPACT_BYTES_MIN: u64 = 4 * 1024 * 1024;

/// Why the journal cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    /// The file system refused.
    #[error("cannot {doing} the journal {}: {source}", path.display())]
    Io {
        /// `open`, `read`, `write`, ...
        doing: &'static str,
        /// Which file or folder.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// A frame in the middle is bad.
    #[error(
        "the journal {} is damaged at byte {offset}: {problem}. At its next start, the agent keeps the intact records and goes on",
        path.display()
    )]
    Damaged {
        /// Which file.
        path: PathBuf,
        /// Where the bad frame begins.
        offset: u64,
        /// A description of the damage.
        problem: String,
    },
    /// Another agent holds the journal's lock.
    #[error("another agent runs with the journal {}: stop it first", path.display())]
    InUse {
        /// The folder.
        path: PathBuf,
    },
}

/// A journal in a folder, held by this process alone.
#[derive(Debug)]
pub struct FileJournal {
    folder: PathBuf,
    path: PathBuf,
    number: u64,
    file: File,
    end: u64,
    floor: u64,
    attempts: BTreeMap<AttemptKey, Attempt>,
    next_order: u64,
    live_bytes: u64,
    compact_bytes_min: u64,
    /// The end of the preallocated space.
    room_end: u64,
    /// The end of the zeros that follow the last frame.
    zeros_end: u64,
    /// Opening it cut off a last frame that was torn or damaged.
    pub(crate) was_cut: bool,
    _lock: Locked,
}

/// Closing the file would not release its lock while another thread starts a child, which shares it for a moment.
#[derive(Debug)]
struct Locked(File);

impl Drop for Locked {
    fn drop(&mut self) {
        if let Err(error) = self.0.unlock() {
            tracing::warn!(%error, "cannot unlock the journal");
        }
    }
}

/// The in-memory index entry of an attempt.
#[derive(Clone, Debug, Default)]
struct Attempt {
    order: u64,
    /// More than one intent would violate at-most-once execution. The count keeps compaction from hiding that.
    intents: u32,
    intent: Option<Intent>,
    /// Where the frame with its outcome begins.
    outcome_at: Option<u64>,
    acknowledged: bool,
    bytes: u64,
}

impl FileJournal {
    /// Whether the folder holds a journal. If not, [`FileJournal::open`] begins an empty one.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn exists(folder: &Path) -> Result<bool, JournalError> {
        if !folder.is_dir() {
            return Ok(false);
        }
        let Some(path) = numbers(folder)?.last().map(|number| path_of(folder, *number)) else {
            return Ok(false);
        };
        match fs::metadata(&path) {
            Ok(file) => Ok(file.len() >= MAGIC.len() as u64),
            Err(source) => Err(JournalError::Io {
                doing: "read",
                path,
                source,
            }),
        }
    }

    /// Opens or makes the journal; cuts a torn end off.
    ///
    /// # Errors
    /// When it is damaged, in use, or the disk refuses.
    pub fn open(folder: &Path) -> Result<FileJournal, JournalError> {
        let io = |doing, path: &Path| {
            let path = path.to_owned();
            move |source| JournalError::Io { doing, path, source }
        };
        certs::files::make_private_folder(folder)
            .map_err(|error| io("make", folder)(io::Error::other(error.to_string())))?;
        let lock = private().open(folder.join("lock")).map_err(io("lock", folder))?;
        lock.try_lock().map_err(|_| JournalError::InUse {
            path: folder.to_owned(),
        })?;
        let lock = Locked(lock);
        let numbers = numbers(folder)?;
        let number = numbers.last().copied().unwrap_or(1);
        let path = path_of(folder, number);
        let mut file = private().open(&path).map_err(io("open", &path))?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(io("read", &path))?;
        if bytes.len() < MAGIC.len() {
            // The file is new, or a crash interrupted its initialisation.
            file.set_len(0).map_err(io("cut", &path))?;
            file.write_all_at(MAGIC, 0)
                .and_then(|()| file.sync_all())
                .map_err(io("begin", &path))?;
            sync_folder(folder).map_err(io("begin", folder))?;
            bytes = MAGIC.to_vec();
        }
        let mut journal = FileJournal {
            folder: folder.to_owned(),
            path: path.clone(),
            number,
            file,
            end: 0,
            floor: 0,
            attempts: BTreeMap::new(),
            next_order: 0,
            live_bytes: 0,
            compact_bytes_min: COMPACT_BYTES_MIN,
            room_end: 0,
            zeros_end: 0,
            was_cut: false,
            _lock: lock,
        };
        let (frames, good) = frames(&bytes, &path)?;
        for (offset, size, records) in frames {
            journal.take_in(offset, size, &records);
        }
        journal.was_cut = bytes[good as usize..].iter().any(|byte| *byte != 0);
        if journal.was_cut {
            tracing::warn!(
                at_byte = good,
                "truncated an incomplete last write of the journal"
            );
            journal
                .file
                .set_len(good)
                .and_then(|()| journal.file.sync_all())
                .map_err(io("cut", &path))?;
        }
        journal.end = good;
        // Older files are left over from an interrupted compaction.
        for old in numbers.iter().filter(|old| **old != number) {
            let old = path_of(folder, *old);
            fs::remove_file(&old).map_err(io("remove", &old))?;
        }
        journal.preallocate_tail();
        Ok(journal)
    }

    /// Makes the records durable in one frame.
    ///
    /// # Errors
    /// When the disk fails; a failed fsync is not tried again.
    pub fn append(&mut self, records: &[Record]) -> Result<(), JournalError> {
        if records.is_empty() {
            return Ok(());
        }
        let frame = encode(records).map_err(|source| self.io("write", source))?;
        let offset = self.end;
        self.file
            .write_all_at(&frame, offset)
            .map_err(|source| self.io("write", source))?;
        self.zero_tail(offset + frame.len() as u64);
        self.file.sync_data().map_err(|source| self.io("write", source))?;
        self.end += frame.len() as u64;
        self.take_in(offset, frame.len() as u64, records);
        if self.end > self.compact_bytes_min && self.end > 2 * self.live_bytes {
            match self.compact() {
                // The records are durable. Keep using the old file and retry the compaction later.
                Err(error) if disk_reserve::is_full(&error) => {
                    self.compact_bytes_min = self.end + COMPACT_BYTES_MIN / 4;
                    tracing::warn!(%error, "cannot compact the journal");
                }
                other => other?,
            }
        }
        self.preallocate_tail();
        Ok(())
    }

    /// Writes zeros into the preallocated space after a frame that has used up the earlier ones.
    fn zero_tail(&mut self, from: u64) {
        if from > self.zeros_end && from + ZEROS_BYTES <= self.room_end {
            // Without the zeros, syncs are only slower.
            let _ = self.file.write_all_at(&vec![0; ZEROS_BYTES as usize], from);
            self.zeros_end = from + ZEROS_BYTES;
        }
    }

    /// Preallocates blocks past the end. Best effort: the disk may be full, or the file system may lack support.
    fn preallocate_tail(&mut self) {
        if self.room_end >= self.end + ROOM_BYTES / 2 {
            return;
        }
        if host::files::reserve(&self.file, self.end, ROOM_BYTES).is_ok() {
            self.room_end = self.end + ROOM_BYTES;
        }
    }

    /// The outcome of an attempt.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub(crate) fn recall(&mut self, key: &AttemptKey) -> Result<Option<Outcome>, JournalError> {
        let Some(offset) = self.attempts.get(key).and_then(|attempt| attempt.outcome_at) else {
            return Ok(None);
        };
        let mut head = [0; FRAME_HEAD_BYTES];
        self.file
            .read_exact_at(&mut head, offset)
            .map_err(|source| self.io("read", source))?;
        let length = u32::from_le_bytes([head[0], head[1], head[2], head[3]]) as usize;
        let mut frame = vec![0; FRAME_HEAD_BYTES + length.min(FRAME_BYTES_MAX)];
        self.file
            .read_exact_at(&mut frame, offset)
            .map_err(|source| self.io("read", source))?;
        let records = decode(&frame).ok_or_else(|| JournalError::Damaged {
            path: self.path.clone(),
            offset,
            problem: "a frame has become corrupt since it was written".to_owned(),
        })?;
        let of_key = |record: &&Record| matches!(record, Record::Outcome { key: found, .. } if AttemptKey::from(found) == *key);
        Ok(records.1.iter().rfind(of_key).and_then(Record::to_outcome))
    }

    /// The recovered state from which the state machine starts.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn recovered(&mut self) -> Result<Recovered, JournalError> {
        let mut ordered: Vec<(AttemptKey, Attempt)> = self
            .attempts
            .iter()
            .map(|(key, attempt)| (key.clone(), attempt.clone()))
            .collect();
        ordered.sort_by_key(|(_, attempt)| attempt.order);
        let mut records = Vec::with_capacity(ordered.len());
        for (key, attempt) in ordered {
            let outcome = self.recall(&key)?;
            records.push(RecoveredAttempt {
                key,
                intent: attempt.intent,
                outcome,
                acknowledged: attempt.acknowledged,
            });
        }
        Ok(Recovered {
            floor: self.floor,
            records,
        })
    }

    fn take_in(&mut self, offset: u64, size: u64, records: &[Record]) {
        let share = size / records.len().max(1) as u64;
        for record in records {
            match record {
                Record::Intent {
                    key,
                    action,
                    impact,
                    at_ms,
                } => {
                    let key = AttemptKey::from(key);
                    let intent = Intent {
                        key: key.clone(),
                        action: action.clone(),
                        impact: *impact,
                        at_ms: *at_ms,
                    };
                    let attempt = self.attempt(key, share);
                    attempt.intents += 1;
                    attempt.intent = Some(intent);
                }
                Record::Outcome { key, .. } => {
                    self.attempt(key.into(), share).outcome_at = Some(offset);
                }
                Record::Acknowledged { key } => {
                    let key = AttemptKey::from(key);
                    if let Some(attempt) = self.attempts.get_mut(&key) {
                        attempt.acknowledged = true;
                    }
                }
                Record::Forget { keys, floor } => {
                    for key in keys {
                        if let Some(attempt) = self.attempts.remove(&key.into()) {
                            self.live_bytes = self.live_bytes.saturating_sub(attempt.bytes);
                        }
                    }
                    self.floor = self.floor.max(*floor);
                }
            }
        }
    }

    fn attempt(&mut self, key: AttemptKey, bytes: u64) -> &mut Attempt {
        self.live_bytes += bytes;
        let next = &mut self.next_order;
        let attempt = self.attempts.entry(key).or_insert_with(|| {
            *next += 1;
            Attempt {
                order: *next,
                ..Attempt::default()
            }
        });
        attempt.bytes += bytes;
        attempt
    }

    /// Copies the live records to the next file and switches to it.
    fn compact(&mut self) -> Result<(), JournalError> {
        let number = self.number + 1;
        let path = path_of(&self.folder, number);
        let fresh = path.with_extension("new");
        let io = |doing, path: &Path| {
            let path = path.to_owned();
            move |source| JournalError::Io { doing, path, source }
        };
        if let Err(error) = fs::remove_file(&fresh)
            && error.kind() != io::ErrorKind::NotFound
        {
            return Err(io("remove", &fresh)(error));
        }
        let file = private().open(&fresh).map_err(io("make", &fresh))?;
        let mut writer = io::BufWriter::new(&file);
        writer.write_all(MAGIC).map_err(io("write", &fresh))?;
        let mut end = MAGIC.len() as u64;
        let mut taken = Vec::new();
        let mut put = |records: Vec<Record>, writer: &mut io::BufWriter<&File>| -> io::Result<()> {
            let frame = encode(&records)?;
            writer.write_all(&frame)?;
            taken.push((end, frame.len() as u64, records));
            end += frame.len() as u64;
            Ok(())
        };
        put(
            vec![Record::Forget {
                keys: Vec::new(),
                floor: self.floor,
            }],
            &mut writer,
        )
        .map_err(io("write", &fresh))?;
        let mut ordered: Vec<(AttemptKey, Attempt)> = self
            .attempts
            .iter()
            .map(|(key, attempt)| (key.clone(), attempt.clone()))
            .collect();
        ordered.sort_by_key(|(_, attempt)| attempt.order);
        for (key, attempt) in ordered {
            let mut records = Vec::new();
            if let Some(intent) = &attempt.intent {
                records.extend((0..attempt.intents).map(|_| Record::intent(intent)));
            }
            records.extend(self.recall(&key)?.map(|outcome| Record::outcome(&key, &outcome)));
            if attempt.acknowledged {
                records.push(Record::Acknowledged { key: (&key).into() });
            }
            put(records, &mut writer).map_err(io("write", &fresh))?;
        }
        writer.flush().map_err(io("write", &fresh))?;
        drop(writer);
        file.sync_all().map_err(io("write", &fresh))?;
        fs::rename(&fresh, &path).map_err(io("publish", &path))?;
        sync_folder(&self.folder).map_err(io("publish", &self.folder))?;
        fs::remove_file(&self.path).map_err(io("remove", &self.path))?;
        (self.attempts, self.live_bytes) = (BTreeMap::new(), 0);
        for (offset, size, records) in &taken {
            self.take_in(*offset, *size, records);
        }
        (self.file, self.path, self.number, self.end) = (file, path, number, end);
        (self.room_end, self.zeros_end) = (0, 0);
        self.compact_bytes_min = self.compact_bytes_min.min(COMPACT_BYTES_MIN);
        Ok(())
    }

    fn io(&self, doing: &'static str, source: io::Error) -> JournalError {
        JournalError::Io {
            doing,
            path: self.path.clone(),
            source,
        }
    }
}

/// Reads all records without locking the journal. A partly written last frame is ignored.
///
/// # Errors
/// When it is damaged or cannot be read.
pub(crate) fn read_records(folder: &Path) -> Result<Vec<Record>, JournalError> {
    let mut damaged_at = None;
    loop {
        let Some(number) = numbers(folder)?.last().copied() else {
            return Ok(Vec::new());
        };
        let path = path_of(folder, number);
        let bytes = match fs::read(&path) {
            Ok(bytes) => bytes,
            // Compacted meanwhile: the next file has taken its place.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(source) => {
                return Err(JournalError::Io {
                    doing: "read",
                    path,
                    source,
                });
            }
        };
        if bytes.len() < MAGIC.len() {
            return Ok(Vec::new());
        }
        match frames(&bytes, &path) {
            // The agent may have overtaken this read, and filled in what was read as zeros. Real damage stays in place.
            Err(JournalError::Damaged { offset, .. }) if damaged_at != Some(offset) => {
                damaged_at = Some(offset);
            }
            read => return Ok(read?.0.into_iter().flat_map(|(_, _, records)| records).collect()),
        }
    }
}

fn private() -> OpenOptions {
    let mut options = os::private_options();
    options.read(true).write(true).create(true).truncate(false);
    options
}

fn path_of(folder: &Path, number: u64) -> PathBuf {
    folder.join(format!("journal-{number:016x}.log"))
}

fn numbers(folder: &Path) -> Result<Vec<u64>, JournalError> {
    let io = |source| JournalError::Io {
        doing: "look for",
        path: folder.to_owned(),
        source,
    };
    let mut numbers = Vec::new();
    for entry in fs::read_dir(folder).map_err(io)? {
        let name = entry.map_err(io)?.file_name();
        let digits = name
            .to_str()
            .and_then(|name| name.strip_prefix("journal-")?.strip_suffix(".log"));
        numbers.extend(digits.and_then(|digits| u64::from_str_radix(digits, 16).ok()));
    }
    numbers.sort_unstable();
    Ok(numbers)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::event::Status;
    use catalogue::Impact;

    fn key(n: u32) -> AttemptKey {
        AttemptKey {
            run_id: "run".into(),
            step: "step".into(),
            item: n,
            attempt: 1,
            token: u64::from(n) + 10,
        }
    }

    fn intent(n: u32) -> Record {
        Record::intent(&Intent {
            key: key(n),
            action: "host.isolate".into(),
            impact: Impact::Contain,
            at_ms: 1,
        })
    }

    fn outcome(n: u32, output: &str) -> Record {
        let outcome = Outcome {
            status: Status::Succeeded,
            output_json: output.to_owned(),
            error: None,
            started_at_ms: 1,
            ended_at_ms: 2,
        };
        Record::outcome(&key(n), &outcome)
    }

    fn folder() -> (tempfile::TempDir, PathBuf) {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("journal");
        (root, folder)
    }

    fn only_file(folder: &Path) -> PathBuf {
        path_of(folder, numbers(folder).unwrap()[0])
    }

    /// Closes the journal, and returns its bytes without the zeros.
    fn frames_of(FileJournal { path, end, .. }: FileJournal) -> Vec<u8> {
        fs::read(path).unwrap()[..end as usize].to_vec()
    }

    #[test]
    fn append_succeeds_only_after_a_sync() {
        use seccompiler::{BpfProgram, SeccompAction, SeccompFilter};
        let (_root, folder) = folder();
        let mut journal = FileJournal::open(&folder).unwrap();
        journal.append(&[intent(0)]).unwrap();
        let without_syncs = std::thread::spawn(move || {
            let calls = [(libc::SYS_fdatasync, Vec::new())].into();
            let fail = SeccompAction::Errno(libc::EIO.unsigned_abs());
            let arch = std::env::consts::ARCH.try_into().unwrap();
            let filter = SeccompFilter::new(calls, SeccompAction::Allow, fail, arch).unwrap();
            seccompiler::apply_filter(&BpfProgram::try_from(filter).unwrap()).unwrap();
            for record in [intent(1), outcome(0, "{}"), outcome(0, &"x".repeat(100_000))] {
                assert!(matches!(journal.append(&[record]), Err(JournalError::Io { .. })));
            }
        });
        without_syncs.join().unwrap();
    }

    #[test]
    fn append_goes_on_after_a_frame_that_was_torn_among_zeros() {
        let (_root, folder) = folder();
        let mut journal = FileJournal::open(&folder).unwrap();
        journal.append(&[intent(0)]).unwrap();
        let (path, first) = (only_file(&folder), frames_of(journal));
        let frame = encode(&[outcome(0, &"x".repeat(1_000))]).unwrap();
        for lost in [0..frame.len(), 0..512, 512..frame.len()] {
            let mut torn = frame.clone();
            torn[lost].fill(0);
            fs::write(&path, [&first[..], &torn, &[0; 4_096]].concat()).unwrap();
            FileJournal::open(&folder).unwrap().append(&[intent(1)]).unwrap();
            assert_eq!(read_records(&folder).unwrap(), [intent(0), intent(1)]);
        }
    }

    #[test]
    fn what_was_written_is_there_after_a_restart() {
        let (_root, folder) = folder();
        let mut journal = FileJournal::open(&folder).unwrap();
        assert!(matches!(
            FileJournal::open(&folder),
            Err(JournalError::InUse { .. })
        ));
        journal.append(&[intent(1), intent(2)]).unwrap();
        journal
            .append(&[
                outcome(1, r#"{"a":1}"#),
                Record::Acknowledged {
                    key: (&key(1)).into(),
                },
            ])
            .unwrap();
        drop(journal);
        let mut journal = FileJournal::open(&folder).unwrap();
        let recovered = journal.recovered().unwrap();
        assert_eq!(recovered.records.len(), 2);
        assert!(recovered.records[0].acknowledged && recovered.records[0].outcome.is_some());
        assert!(recovered.records[1].intent.is_some() && recovered.records[1].outcome.is_none());
        assert_eq!(
            journal.recall(&key(1)).unwrap().unwrap().output_json,
            r#"{"a":1}"#
        );
    }

    #[test]
    fn cut_anywhere_it_holds_a_prefix() {
        let (_root, folder) = folder();
        let mut journal = FileJournal::open(&folder).unwrap();
        for n in 0..4 {
            journal.append(&[intent(n)]).unwrap();
            journal.append(&[outcome(n, "{}")]).unwrap();
        }
        let path = only_file(&folder);
        let whole = frames_of(journal);
        let all = read_records(&folder).unwrap();
        for length in 0..whole.len() {
            fs::write(&path, &whole[..length]).unwrap();
            drop(FileJournal::open(&folder).unwrap());
            let kept = read_records(&folder).unwrap();
            assert_eq!(kept, all[..kept.len()]);
        }
    }

    #[test]
    fn a_flipped_byte_is_refused_or_was_in_the_last_frame() {
        let (_root, folder) = folder();
        let mut journal = FileJournal::open(&folder).unwrap();
        for n in 0..4 {
            journal.append(&[intent(n)]).unwrap();
        }
        let path = only_file(&folder);
        let whole = frames_of(journal);
        let all = read_records(&folder).unwrap();
        for at in 0..whole.len() {
            let mut bytes = whole.clone();
            bytes[at] ^= 0x40;
            fs::write(&path, &bytes).unwrap();
            match FileJournal::open(&folder) {
                Err(JournalError::Damaged { .. }) => assert!(read_records(&folder).is_err()),
                Err(error) => panic!("{error}"),
                Ok(_) => assert_eq!(read_records(&folder).unwrap(), all[..3], "byte {at}"),
            }
        }
    }

    #[test]
    fn compaction_keeps_what_is_not_forgotten() {
        let (_root, folder) = folder();
        let mut journal = FileJournal::open(&folder).unwrap();
        journal.compact_bytes_min = 4_096;
        let big = format!(r#"{{"text":"{}"}}"#, "x".repeat(500));
        for n in 0..100 {
            journal.append(&[intent(n)]).unwrap();
            journal
                .append(&[
                    outcome(n, &big),
                    Record::Acknowledged {
                        key: (&key(n)).into(),
                    },
                ])
                .unwrap();
            if n >= 5 {
                let keys = vec![(&key(n - 5)).into()];
                journal
                    .append(&[Record::Forget {
                        keys,
                        floor: u64::from(n - 5) + 10,
                    }])
                    .unwrap();
            }
        }
        assert!(journal.end < 20_000, "{} bytes", journal.end);
        drop(journal);
        let mut journal = FileJournal::open(&folder).unwrap();
        let recovered = journal.recovered().unwrap();
        assert_eq!(recovered.floor, 94 + 10);
        let items: Vec<u32> = recovered.records.iter().map(|record| record.key.item).collect();
        assert_eq!(items, [95, 96, 97, 98, 99]);
        assert!(
            recovered
                .records
                .iter()
                .all(|r| r.acknowledged && r.outcome.is_some() && r.intent.is_some())
        );
        assert_eq!(numbers(&folder).unwrap().len(), 1);
    }
}
