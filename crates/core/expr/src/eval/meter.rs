//! The budget of an evaluation, and the faults that end one.

use std::sync::Arc;

use super::value::Cel;
use super::{ALLOCATED_BYTES_MAX, ErrorKind, Failure, STEPS_MAX};

/// The memory cost of one list item.
const ITEM_BYTES: u64 = size_of::<Cel>() as u64;

/// Why an evaluation stopped.
#[derive(Clone, Debug)]
pub(crate) enum Fault {
    /// The expression is wrong for these values. `false && error` is still false.
    Error {
        failure: Failure,
        /// The node, once known.
        node: Option<u64>,
    },
    /// A limit was reached. Nothing absorbs this.
    Limit(Failure),
}

impl Fault {
    pub(crate) fn error(message: impl Into<String>) -> Fault {
        Fault::of_kind(ErrorKind::Other, message.into())
    }

    pub(super) fn of_kind(kind: ErrorKind, reason: String) -> Fault {
        Fault::Error {
            failure: Failure { kind, reason },
            node: None,
        }
    }

    pub(super) fn at(self, id: u64) -> Fault {
        match self {
            Fault::Error { failure, node: None } => Fault::Error {
                failure,
                node: Some(id),
            },
            other => other,
        }
    }
}

/// The remaining budget of an evaluation.
pub(crate) struct Meter {
    pub(super) steps_left: u64,
    bytes_left: u64,
}

impl Meter {
    pub(super) fn new(steps_max: u64) -> Meter {
        Meter {
            steps_left: steps_max,
            bytes_left: ALLOCATED_BYTES_MAX,
        }
    }

    pub(crate) fn steps(&mut self, steps: u64) -> Result<(), Fault> {
        let left = self.steps_left.checked_sub(steps);
        self.steps_left = left.unwrap_or(0);
        match left {
            Some(_) => Ok(()),
            None => Err(Fault::Limit(
                format!(
                    "the evaluation exceeds {STEPS_MAX} steps; use shorter lists, or split the expression"
                )
                .into(),
            )),
        }
    }

    pub(crate) fn bytes(&mut self, bytes: u64) -> Result<(), Fault> {
        self.bytes_left = self.bytes_left.checked_sub(bytes).ok_or_else(|| {
            Fault::Limit(format!("the evaluation allocates more than {ALLOCATED_BYTES_MAX} bytes").into())
        })?;
        Ok(())
    }

    pub(crate) fn items(&mut self, items: u64) -> Result<(), Fault> {
        self.bytes(items * ITEM_BYTES)
    }

    pub(crate) fn text(&mut self, text: String) -> Result<Cel, Fault> {
        self.steps(text.len() as u64 / 64)?;
        self.bytes(text.len() as u64)?;
        Ok(Cel::Text(Arc::from(text)))
    }

    pub(crate) fn list(&mut self, items: Vec<Cel>) -> Result<Cel, Fault> {
        self.items(items.len() as u64)?;
        Ok(Cel::list(items))
    }
}
