//! Reads the fields and expressions of a YAML document, and collects all of its problems.
//!
//! [`Reader`] reads documents whose expressions see a fixed set of [`Variables`], such as integrations and mappings. The
//! compiler of playbooks has scopes of its own: it implements [`ReadFields`] and [`ReadTemplates`] itself.

mod fields;
mod reader;
mod secrets;
mod source;
mod template;

pub use fields::{FieldNodes, Habit, ReadFields};
pub use reader::{Fields, Reader, Variables, drop_nulls};
pub use secrets::{find_secrets, is_secret_name};
pub use source::{Source, TEXT_BYTES_MAX};
pub use template::{ExpectedType, QUOTED_CHARS_MAX, ReadTemplates, SCOPE, is_spelt_as_path};
