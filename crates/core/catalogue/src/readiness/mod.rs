//! What keeps a fleet from noticing, tracing or ending a break-in. `cordon status` and the weekly message name these gaps.

mod gap;
mod host;

use serde::Serialize;

pub use self::gap::{Gap, Kind};
pub use self::host::Host;

/// The three answers, for the hosts in one person's scope.
#[derive(Clone, Debug, Serialize)]
pub struct Readiness {
    pub notice: Answer,
    pub trace: Answer,
    pub act: Answer,
    /// The gravest first.
    pub gaps: Vec<Gap>,
    /// What the answers do not cover, in sentences.
    pub not_examined: Vec<String>,
}

impl Readiness {
    /// Gives each question the worst answer among its gaps.
    pub fn new(mut gaps: Vec<Gap>, not_examined: Vec<String>) -> Readiness {
        gaps.sort_by_key(|gap| (gap.answer, gap.kind));
        let answer = |question| {
            let relevant = gaps.iter().filter(|gap| gap.questions.contains(&question));
            relevant.map(|gap| gap.answer).min().unwrap_or(Answer::Yes)
        };
        Readiness {
            notice: answer(Question::Notice),
            trace: answer(Question::Trace),
            act: answer(Question::Act),
            gaps,
            not_examined,
        }
    }

    pub fn answers(&self) -> [(Question, Answer); 3] {
        [
            (Question::Notice, self.notice),
            (Question::Trace, self.trace),
            (Question::Act, self.act),
        ]
    }
}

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

/// Where the cluster remembers the servers that should have an agent.
pub mod inventory {
    /// The name of the store. The key of a row is the name of a server.
    pub const STORE: &str = "server-inventory";
    /// The field with a server's addresses and other names, as a list of texts.
    pub const ALIASES: &str = "aliases";
}
