//! The rules of access, as plain values: what roles allow, scopes, the cluster's policy and revocations.
//!
//! The state stores these values (`state::people::access`) and checks them when it applies a command. The coordinator checks
//! every call against the same rules.

mod guards;
mod identity;
mod permission;
mod policy;
mod retention;
mod revocation;
mod scope;

pub(crate) use guards::normal;
pub use guards::{Caps, ConnectionRule, Guards, GuardsChange};
pub use identity::{Account, Invitation, LinkedAccount, Passkey, Program};
pub use permission::{ADMIN, Denial, Permission};
pub(crate) use permission::{APPROVER, BUILT_IN_ROLES, EVENT_READER, RESPONDER, VIEWER};
pub use policy::{APPROVERS_DEFAULT, ISOLATE, Policy, PolicyChange};
pub(crate) use policy::{Footprint, RELEASE, ends_processes, is_containment, openings};
pub use retention::{Retention, RetentionChange};
pub use revocation::{Certificate, Certificates, Party, Revocation};
pub use scope::Scope;
