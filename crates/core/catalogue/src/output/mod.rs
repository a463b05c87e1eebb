//! What actions return. The file of each noun declares its outputs with `outputs!`, and this module has what they share.
//!
//! A type reads every output that its schema accepts, and writes it back unchanged. Coordinators of released versions
//! refuse a field that they do not know, and stored outputs lack it. So a new field is an `Option`, and must not
//! reach an older coordinator.

pub(crate) mod declare;
mod json;
mod path;

use serde_json::Value;

pub(crate) use self::declare::{Schema, outputs};
pub use self::json::{Json, ReadError};
pub use self::path::ExactPath;
use crate::coverage::{Coverage, Covered, Ending};
pub use crate::list::Output;
use crate::schema::{code, sha256};

impl Output {
    /// Reads an output of the action with this name. Limits are not checked, so a whole list may stand for its start.
    ///
    /// # Errors
    /// The catalogue has no such action, or a field is missing or has a wrong type.
    pub fn read(action: &str, output: &Value) -> Result<Output, ReadError> {
        match crate::find(action) {
            Some(action) => (action.output.read)(output),
            None => Err(ReadError::new(format!("the catalogue has no action `{action}`"))),
        }
    }
}

outputs! {
    /// Something that an action did not read.
    #[derive(Eq)]
    pub struct Gap {
        /// The file or folder, or another source such as `log:journal`.
        path: ExactPath,
        /// Why it was not read, such as `denied` or `too_large`.
        code: String => code(),
    }

    /// Evidence with a list that is too long for an answer. It continues the first required list of the same object.
    pub struct WholeList {
        /// The evidence.
        sha256: String => sha256(),
        size_bytes: u64,
        /// The length of the list.
        entries: u64,
        /// Whether something is missing even with the whole list.
        truncated: Option<bool>,
    }
}

impl Gap {
    /// From the bytes of a path.
    pub fn new(path: &[u8], code: &str) -> Gap {
        Gap {
            path: ExactPath::new(path),
            code: code.to_owned(),
        }
    }
}

/// The type of an action's output.
#[derive(Debug)]
pub(crate) struct Returns {
    pub(crate) schema: fn() -> Value,
    pub(crate) read: fn(&Value) -> Result<Output, ReadError>,
    /// None: a task that succeeds has left nothing out.
    pub(crate) coverage: Option<ReadCoverage>,
    pub(crate) promise: Option<Promise>,
}

type ReadCoverage = fn(&Value, Ending) -> Result<Coverage, ReadError>;

/// Optional fields of an output that certain parameters make certain. A playbook may then read them without `has`.
#[derive(Clone, Copy, Debug)]
pub struct Promise {
    /// The fields, at any depth.
    pub fields: &'static [&'static str],
    /// One of these parameters must be set. Empty: none is needed.
    pub if_any: &'static [&'static str],
    /// None of these parameters may be set.
    pub unless: &'static [&'static str],
}

impl Promise {
    /// Whether an output has this field, given which parameters are set.
    pub fn covers(self, field: &str, is_set: impl Fn(&str) -> bool) -> bool {
        let any = |names: &[&str]| names.iter().any(|name| is_set(name));
        self.fields.contains(&field) && (self.if_any.is_empty() || any(self.if_any)) && !any(self.unless)
    }
}

impl Returns {
    pub(crate) fn coverage_of(&self, output: &Value, ending: Ending) -> Result<Coverage, ReadError> {
        match self.coverage {
            Some(coverage) => coverage(output, ending),
            None => (self.read)(output).map(|_| Coverage::new(0)),
        }
    }
}

/// An output that says what its action left out.
pub(crate) const fn returns<T: Schema + Json + Into<Output> + Covered>() -> Returns {
    Returns {
        coverage: Some(|output, ending| Ok(T::from_json(output)?.coverage(ending))),
        ..returns_without_gaps::<T>()
    }
}

/// The output of an action that does all of its work, or fails.
pub(crate) const fn returns_without_gaps<T: Schema + Json + Into<Output>>() -> Returns {
    Returns {
        schema: T::schema,
        read: |output| Ok(T::from_json(output)?.into()),
        coverage: None,
        promise: None,
    }
}
