//! Lets a cluster's time pass faster, for tests of what happens after a minute or more.
//!
//! A file in the cluster's folder says how much time was skipped. The tests' own executable adds that to the wall clock
//! of each coordinator, and the cluster's time follows the wall clocks. The shipped programs ignore the file.

use std::io;
use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;

use jiff::Timestamp;

use crate::{Launch, WorldError};

/// The environment variable that gives a coordinator the file's path.
const FILE_VARIABLE: &str = "CORDON_TEST_SKIPPED_TIME";

/// Members learn each other's clocks from heartbeats. After a leap of more than 10 s, the leader would take its own
/// clock for wrong and step down, so time is skipped in smaller leaps.
const LEAP: Duration = Duration::from_secs(4);
/// The pause between two leaps, for the heartbeats.
const LEAP_EVERY: Duration = Duration::from_millis(200);

/// How much time the cluster of this coordinator process has skipped. Negative: its clock is set back.
///
/// # Panics
/// The file exists but cannot be read.
pub fn skipped_ms() -> i64 {
    static FILE: LazyLock<Option<std::ffi::OsString>> = LazyLock::new(|| std::env::var_os(FILE_VARIABLE));
    FILE.as_ref().map_or(0, |file| {
        read(file.as_ref()).expect("the test bed wrote the file")
    })
}

impl Launch {
    /// Makes a coordinator follow the clock in this file.
    pub fn with_clock(self, file: &Path) -> Launch {
        self.with_env(FILE_VARIABLE, file.to_string_lossy())
    }
}

/// Sets a clock to this date, from which it runs on. Call it before its coordinators start.
pub fn set_clock(file: &Path, date: Timestamp) -> Result<(), WorldError> {
    change(file, |_| {
        date.as_millisecond() - Timestamp::now().as_millisecond()
    })
}

/// Skips at least `time`.
pub(crate) async fn skip(file: &Path, time: Duration) -> Result<(), WorldError> {
    for _ in 0..time.as_millis().div_ceil(LEAP.as_millis()) {
        change(file, |skipped_ms| skipped_ms + LEAP.as_millis() as i64)?;
        tokio::time::sleep(LEAP_EVERY).await;
    }
    Ok(())
}

pub(crate) fn change(file: &Path, new_ms: impl FnOnce(i64) -> i64) -> Result<(), WorldError> {
    let write = || {
        // The rename keeps a coordinator from reading a half-written number.
        let next = file.with_extension("next");
        std::fs::write(&next, new_ms(read(file)?).to_string())?;
        std::fs::rename(next, file)
    };
    write().map_err(|source| WorldError::File {
        path: file.to_owned(),
        source,
    })
}

fn read(file: &Path) -> io::Result<i64> {
    match std::fs::read_to_string(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
        text => text?.parse().map_err(io::Error::other),
    }
}
