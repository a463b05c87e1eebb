//! What people publish for runs to read: playbooks, documents, rule sets, connections, constants and the allow list.

pub mod allowlist;
pub mod connections;
pub mod constants;
pub mod documents;
pub mod playbooks;
mod rulesets;
