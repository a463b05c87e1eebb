//! What only older versions and their data need. New work does not belong here.
//!
//! A log must give the same state and audit records on every version, so old rules are kept, not migrated.
//!
//! | file | keeps working |
//! |---|---|
//! | `roles_off` | clusters that were founded without roles, with their audit records and their two-person rule |
//! | `runs` | runs with the old label rule, without a plan hash, or of an old manifest format |
//! | `custody` | custody records that do not say when they were stored |
//! | `measures` | clusters that do not store their measures yet |
//! | `peers` | what older coordinators and agents report |
//! | `logged` | older coordinators, which must halt at a command that they would misread |
//! | `wording` | logs and audit records with messages that have been reworded since |
//!
//! Old snapshots and entries need no code. A field that was added has `#[serde(default)]`, and is left out while it has
//! that value, so that the hash of an old state stays the same.

mod custody;
pub(crate) mod logged;
pub(crate) mod measures;
mod peers;
mod roles_off;
mod runs;
mod wording;

pub(crate) use custody::stored_at;
pub(crate) use peers::{is_whole_list_truncated, session_alarm};
pub(crate) use roles_off::two_person_reason;
pub use runs::LabelRule;
pub(crate) use wording::without_wording;
