//! What hosts and people read about noticing. The crate `responder` decides what becomes of signals.
//!
//! `rules` has the rules that hosts get, and `status` the warnings.

mod rules;
mod status;

pub(crate) use self::rules::SignalRules;
pub(crate) use self::status::{silent_hosts, warnings};
