//! The mappings that come with Cordon.

use std::sync::{LazyLock, OnceLock};

use embedded::{Collection::Mappings, Files};
use serde_json::Value;

use crate::{Mapping, Received};

/// The name and the text of each, sorted by name.
pub fn all() -> Files {
    Mappings.files()
}

/// The text of a built-in mapping.
pub fn text(name: &str) -> Option<&'static str> {
    Mappings.text(name)
}

/// The events that a built-in mapping makes of a record which was received at `at_ms`.
///
/// # Errors
/// There is no such mapping, or it cannot read the record.
pub fn apply(name: &str, record: &str, at_ms: i64) -> Result<Vec<Value>, String> {
    static COMPILED: LazyLock<Vec<OnceLock<Mapping>>> =
        LazyLock::new(|| all().iter().map(|_| OnceLock::new()).collect());
    let at = Mappings.position(name);
    let at = at.ok_or_else(|| format!("there is no built-in mapping `{name}`"))?;
    let mapping = COMPILED[at]
        .get_or_init(|| Mapping::compile(all()[at].1).expect("a test compiles the whole library"));
    let received = Received {
        at_ms,
        ..Received::default()
    };
    mapping.apply(record, received).map_err(|error| error.to_string())
}
