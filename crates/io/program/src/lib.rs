//! What Cordon's programs share as processes: the wall clock, the [`command_line`] and the [`config`] file of a
//! [`daemon`], its life, and its [`refusal_limit`].

pub mod command_line;
pub mod config;
pub mod daemon;
pub mod refusal_limit;
mod version;

use std::time::{SystemTime, UNIX_EPOCH};

pub use version::{is_unoptimised, set_commit, version};

/// This computer's date in milliseconds since 1970. It may be wrong, and it may jump.
pub fn now_ms() -> u64 {
    unix_ms(SystemTime::now())
}

/// A date in milliseconds since 1970; 0 for an earlier one.
pub fn unix_ms(date: SystemTime) -> u64 {
    date.duration_since(UNIX_EPOCH)
        .map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}
