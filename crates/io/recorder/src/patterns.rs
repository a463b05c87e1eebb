//! Remembers when each pattern of events was first seen, across restarts and evictions.
//!
//! The file is a hash table of a fixed size that changes in place. It has no checksum: a damaged entry matches nothing,
//! so its pattern only counts as new again.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, ErrorKind, Read as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;

use recording::{Action, Event};

use crate::files::folder_and_extension;

/// The hash of a pattern, and when it was first and last seen, each as a little-endian `i64`.
type Entry = [[u8; 8]; 3];

const BUCKETS: usize = 4096;
const BUCKET_ENTRIES: usize = 8;
/// The entry after the buckets is about the current boot.
const BOOT: usize = BUCKETS * BUCKET_ENTRIES;
pub(crate) const FILE_BYTES: u64 = ((BOOT + 1) * size_of::<Entry>()).next_multiple_of(4096) as u64;
/// The precision of the time at which a pattern was last seen. A finer one would cost a write for each event.
const LAST_SEEN_STEP_MS: u64 = 600_000;

pub(crate) struct Patterns {
    file: File,
    entries: Vec<Entry>,
    unsaved: BTreeSet<usize>,
}

impl Patterns {
    /// Waits until no other recorder uses the folder.
    pub fn open(folder: &Path) -> io::Result<Patterns> {
        let file = File::options()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(0o600)
            .custom_flags(libc::O_NOFOLLOW)
            .open(folder.join("patterns"))?;
        file.lock()?;
        file.set_len(FILE_BYTES)?;
        let mut entries = vec![Entry::default(); BOOT + 1];
        (&file).read_exact(entries.as_flattened_mut().as_flattened_mut())?;
        Ok(Patterns {
            file,
            entries,
            unsaved: BTreeSet::new(),
        })
    }

    /// The time of this boot as it was first measured. The identity of a process must not change when the clock is set.
    pub fn boot_ms(&mut self, boot_id: &str, measured_ms: i64) -> i64 {
        let mut hash = StableHash::new();
        hash.add(boot_id);
        if self.get(BOOT)[0] != hash.0 {
            self.set(BOOT, [hash.0, measured_ms, measured_ms]);
        }
        self.get(BOOT)[1]
    }

    /// Notes the event, and returns when its pattern was first seen.
    pub fn first_seen_ms(&mut self, event: &Event) -> i64 {
        self.note(pattern(event), event.time_ms)
    }

    /// On a full disk, the changes wait for the next call.
    pub fn save(&mut self) -> io::Result<()> {
        while let Some(&index) = self.unsaved.first() {
            match self.file.write_all_at(
                self.entries[index].as_flattened(),
                (index * size_of::<Entry>()) as u64,
            ) {
                Err(error) if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) => {
                    break;
                }
                result => result?,
            }
            self.unsaved.remove(&index);
        }
        Ok(())
    }

    fn note(&mut self, hash: i64, time_ms: i64) -> i64 {
        let start = (hash ^ hash >> 32) as usize % BUCKETS * BUCKET_ENTRIES;
        let bucket = start..start + BUCKET_ENTRIES;
        if let Some(index) = bucket.clone().find(|index| self.get(*index)[0] == hash) {
            let [_, first_ms, last_ms] = self.get(index);
            if time_ms.abs_diff(last_ms) >= LAST_SEEN_STEP_MS {
                self.set(index, [hash, first_ms, time_ms]);
            }
            return first_ms.min(time_ms);
        }
        // A pattern is worth keeping for a multiple of the time that it has lasted. So a flood of patterns that occur
        // once replaces its own entries, and not the habits of other services.
        let expiry_ms = |index: &usize| {
            let [_, first_ms, last_ms] = self.get(*index);
            last_ms.saturating_add(last_ms.saturating_sub(first_ms).saturating_mul(4))
        };
        self.set(
            bucket.min_by_key(expiry_ms).unwrap_or(start),
            [hash, time_ms, time_ms],
        );
        time_ms
    }

    fn get(&self, index: usize) -> [i64; 3] {
        self.entries[index].map(i64::from_le_bytes)
    }

    fn set(&mut self, index: usize, entry: [i64; 3]) {
        self.entries[index] = entry.map(i64::to_le_bytes);
        self.unsaved.insert(index);
    }
}

/// What stays the same when a service does the same thing again. A change here makes everything new on upgraded hosts.
fn pattern(event: &Event) -> i64 {
    let (process, mut hash) = (&event.process, StableHash::new());
    hash.add_without_ids(if event.is_of_login() {
        "login"
    } else {
        &process.cgroup
    });
    hash.add(process.uid.to_le_bytes());
    hash.add(process.script.as_deref().unwrap_or(&process.program));
    hash.add(event.action.kind().code());
    match &event.action {
        Action::Execute => {
            let starter = process
                .lineage()
                .find(|ancestor| ancestor.program != process.program);
            hash.add(starter.map_or("", |starter| &starter.program));
        }
        Action::Connect(connection) => hash.add(connection.remote.to_string()),
        Action::Accept(connection) => {
            hash.add(format!("{} {}", connection.remote.ip(), connection.local.port()));
        }
        Action::Write { path, .. } | Action::Rename { to: path, .. } | Action::Delete { path } => {
            let (folder, extension) = folder_and_extension(path);
            hash.add_without_ids(folder);
            hash.add_without_ids(extension);
        }
        Action::Read { path } => hash.add(&**path),
    }
    hash.0
}

/// FNV-1a. The standard library's hash may change between releases of Rust.
struct StableHash(i64);

impl StableHash {
    fn new() -> StableHash {
        StableHash(0xcbf2_9ce4_8422_2325_u64.cast_signed())
    }

    fn add(&mut self, field: impl AsRef<[u8]>) {
        for byte in field.as_ref().iter().chain(&[0]) {
            self.0 = (self.0 ^ i64::from(*byte)).wrapping_mul(0x100_0000_01b3);
        }
    }

    /// Leaves out digits, and the hexadecimal ids of containers, pods and transient units.
    fn add_without_ids(&mut self, text: &str) {
        for word in text.split(|letter: char| !letter.is_alphanumeric()) {
            let stem = word.trim_end_matches(|letter: char| letter.is_ascii_hexdigit());
            let tail = &word[stem.len()..];
            let is_id =
                (stem.is_empty() && tail.len() >= 4) || tail.contains(|letter: char| letter.is_ascii_digit());
            self.add(if is_id { stem } else { word }.replace(|letter: char| letter.is_ascii_digit(), ""));
        }
        self.add("/");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn habits_and_the_boot_survive_a_flood_and_a_restart() {
        let (folder, day_ms) = (tempfile::tempdir().unwrap(), 86_400_000);
        let mut patterns = Patterns::open(folder.path()).unwrap();
        patterns.boot_ms("first", 5);
        patterns.note(7, day_ms);
        patterns.note(7, 2 * day_ms);
        for rival in 1..100 {
            assert_eq!(patterns.note(7 + rival * BUCKETS as i64, 3 * day_ms), 3 * day_ms);
        }
        patterns.save().unwrap();
        drop(patterns);
        let mut patterns = Patterns::open(folder.path()).unwrap();
        assert_eq!(patterns.note(7, 4 * day_ms), day_ms);
        assert_eq!(
            [patterns.boot_ms("first", 6), patterns.boot_ms("second", 7)],
            [5, 7]
        );
    }

    #[test]
    fn units_are_equal_apart_from_their_ids() {
        let hash = |text| {
            let mut hash = StableHash::new();
            hash.add_without_ids(text);
            hash.0
        };
        assert_eq!(
            hash("/pod1f2e3d4c_abcd.slice/cri-9a8b.scope"),
            hash("/podaa07b1c2_41d9.slice/cri-f00d.scope")
        );
        assert_eq!(hash("/php8.2-fpm.service"), hash("/php8.3-fpm.service"));
        assert_ne!(hash("/db.service"), hash("/ca.service"));
    }
}
