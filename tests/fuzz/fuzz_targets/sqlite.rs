//! Any bytes as an SQLite database, followed by its write-ahead log.

#![no_main]

mod common;

use std::ops::ControlFlow;

use host::formats::sqlite::Database;
use libfuzzer_sys::fuzz_target;

const LOG_MAGIC: &[u8] = b"\x37\x7f\x06";

fuzz_target!(|bytes: &[u8]| {
    // The log begins after a whole page.
    let log_at = (0..bytes.len())
        .step_by(512)
        .find(|at| bytes[*at..].starts_with(LOG_MAGIC));
    let file = common::file(&bytes[..log_at.unwrap_or(bytes.len())]);
    let log = log_at.map(|at| common::file(&bytes[at..]));
    if let Ok(database) = Database::open(&file, log.as_ref()) {
        let _ = database.rows("wtmp", |_| ControlFlow::Continue(()));
    }
});
