//! Why an evaluation failed: a kind for programs, and a reason for people.

/// Why an expression could not be evaluated.
#[derive(Clone, Debug, thiserror::Error, PartialEq, Eq)]
#[error("`{expression}`: {reason}")]
pub struct EvalError {
    /// The source text, as its author wrote it.
    pub expression: String,
    pub kind: ErrorKind,
    /// The cause, for people. It may quote the values that the expression read.
    pub reason: String,
}

/// The failures that callers treat differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// A map lacks the field, or the field was read from null.
    MissingField,
    /// The comparison of two versions could mislead.
    VersionInDoubt,
    /// The result exceeds [`RESULT_BYTES_MAX`](super::RESULT_BYTES_MAX).
    TooLarge,
    Other,
}

/// An [`EvalError`] without its expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub kind: ErrorKind,
    pub reason: String,
}

impl EvalError {
    /// See [`ErrorKind::TooLarge`].
    pub fn is_too_large(&self) -> bool {
        self.kind == ErrorKind::TooLarge
    }
}

impl From<String> for Failure {
    fn from(reason: String) -> Failure {
        Failure {
            kind: ErrorKind::Other,
            reason,
        }
    }
}
