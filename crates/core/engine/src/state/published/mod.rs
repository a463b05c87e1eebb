//! What people publish for runs to read: playbooks, documents, rule sets, constants and the allow list.

pub mod allowlist;
pub mod constants;
pub mod documents;
pub mod playbooks;
mod rulesets;
