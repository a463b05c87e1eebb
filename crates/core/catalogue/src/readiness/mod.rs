//! What keeps a fleet from noticing, tracing or ending a break-in. `cordon status` and the weekly message name these gaps.

mod gap;
mod host;

use serde::Serialize;

pub use self::gap::{Gap, Kind};
pub use self::host::Host;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Question {
    Notice,
    Trace,
    Act,
}

/// The worst is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    No,
    Partly,
    Unknown,
    Yes,
}

impl Question {
    pub fn as_str(self) -> &'static str {
        match self {
            Question::Notice => "notice",
            Question::Trace => "trace",
            Question::Act => "act",
        }
    }

    pub fn in_words(self) -> &'static str {
        match self {
            Question::Notice => "Would we notice?",
            Question::Trace => "Could we trace?",
            Question::Act => "Could we act?",
        }
    }
}

impl Answer {
    pub fn as_str(self) -> &'static str {
        match self {
            Answer::No => "no",
            Answer::Partly => "partly",
            Answer::Unknown => "unknown",
            Answer::Yes => "yes",
        }
    }
}
