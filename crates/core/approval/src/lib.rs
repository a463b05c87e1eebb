//! Signed approvals: what a person signs, and what a host checks before it destroys or hands out a secret.
//!
//! | module | noun |
//! |---|---|
//! | `tree` | [`Task`], [`Tree`]: one hash over many tasks, and the path that proves one of them |
//! | `statement` | [`Statement`], [`Envelope`]: the signed bytes, in a DSSE envelope |
//! | `check` | [`check()`]: whether the signatures of an order meet a host's demand |
//! | [`secrets`] | which files are secret, and which tasks ask for them |
//! | [`system`] | which files belong to the system, and which tasks remove them |
//!
//! Invariants: whoever signs or checks computes every hash from the tasks. No hash of a coordinator is trusted. A
//! signature counts for one attempt of one task on one host.
//!
//! Deliberately absent: keys, certificates and clocks. The caller verifies the cryptography and passes the time in.

mod check;
pub mod secrets;
mod statement;
pub mod system;
mod tree;

pub use check::{Demand, Order, Permit, Proof, Refusal, Signer, check};
pub use statement::{Envelope, PAYLOAD_TYPE, Statement, Work};
pub use tree::{Hash, Task, Tree};

/// The most signatures that a host can demand, and that an order carries.
pub const SIGNATURES_MAX: u32 = 8;
/// How long `cordon approval approve` makes a signature last. A request is open for up to two hours, and an approval
/// counts for one more.
pub const VALIDITY_MS: u64 = 3 * 3_600_000;
/// A signature that would last longer counts for nothing.
pub const VALIDITY_MS_MAX: u64 = 24 * 3_600_000;

/// Whether a task that does not destroy needs signatures all the same, on a host that demands them.
pub fn is_sensitive(action: &str, parameters_json: &str, defaults: secrets::Defaults) -> bool {
    secrets::are_asked_for(action, parameters_json, defaults)
        || system::is_removed_by(action, parameters_json, defaults)
}
