//! What hosts and people read about noticing. The crate `responder` decides what becomes of signals.
//!
//! `rules` has the rules that hosts get, and `status` the warnings. `doubt` says who must not answer a question.

mod doubt;
mod rules;
mod status;

pub(crate) use self::doubt::host_in_doubt;
pub(crate) use self::rules::SignalRules;
pub(crate) use self::status::{silent_hosts, warnings};
