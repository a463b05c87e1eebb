//! Follows an intrusion through what hosts have recorded (docs/design/adr/0212-trace.md).
//!
//! [`follow`] takes the answers of hosts so far, and returns the next questions or the story. It starts from nothing in
//! each round, so whoever has the answers can continue a trace.
//!
//! | module | question |
//! |---|---|
//! | `fleet` | What have the hosts answered, and what must they still be asked? |
//! | `host` | Which rows does one host have, by kind and time? |
//! | `classify` | What kind of file, request or address is this? |
//! | `erased` | Which logins are missing from logs that were cleared? |
//! | `actors` | Which session, job, client or service has caused a row? |
//! | `containers` | Which container has caused a row, also on its host? |
//! | `history` | Which session has typed a line of a shell history, which has no times? |
//! | `leads` | Which actors could have caused an alert? |
//! | `origin` | Where has an actor come from? |
//! | `habits` | Is that usual? |
//! | `innocent` | Has a person said that it was not the intruder? |
//! | `spread` | Which other actors are the same intruder? |
//! | `signs` | Does an actor behave like an intruder? |
//! | `verdict` | Is it an intrusion? |
//! | `extent` | Where has the intruder been, and which other alerts are theirs? |
//! | `indicators` | What have they left? |
//! | `steps`, `credentials`, `story` | How is that told? |
//! | `merge` | What remains of an earlier story? |
//!
//! Answers are typed rows. The modules compare cells across kinds, so they keep each row as its flat columns.
//!
//! # Invariants
//! - The crate is pure. The same answers give the same story.
//! - It follows causes, and knows no sequence of an attack.
//! - What was not found or not read is never taken for innocent.

mod actors;
mod classify;
mod containers;
mod credentials;
mod erased;
mod extent;
mod fleet;
mod habits;
mod history;
mod host;
mod indicators;
mod innocent;
mod leads;
mod merge;
mod origin;
mod signs;
mod spread;
mod steps;
mod story;
#[cfg(test)]
mod tests;
mod verdict;

use catalogue::trace::Traced;

pub use self::extent::accounts_for;
pub use self::fleet::{Answer, Finding, Fleet, Removal};
pub use self::leads::Lead;
pub use self::merge::merge;

/// How many of equal rows a question asks for. More would crowd out the others.
pub const REPEATS_MAX: usize = 30;
/// The most rounds of questions. The library's playbook has the same number.
pub const ROUNDS_MAX: usize = 30;

const SECOND: i64 = 1_000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;

/// The next questions, or the story if there are none or if `must_finish`.
pub fn follow(mut fleet: Fleet, leads: &[Lead], must_finish: bool) -> Traced {
    fleet.prepare(leads);
    let judgement = verdict::judge(&fleet, leads);
    // Telling the story can raise questions too.
    let told = story::tell(&fleet, leads, &judgement);
    let (questions, search) = fleet.open_questions();
    match questions.is_empty() && search.is_none() {
        true => told,
        false if must_finish => story::cut_short(told),
        false => story::ask(questions, search),
    }
}
