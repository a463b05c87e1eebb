//! People and programs: what they may do, and the approvals that they give.

pub mod access;
mod announcements;
pub mod approvals;
pub(super) mod gates;
pub mod roles;
