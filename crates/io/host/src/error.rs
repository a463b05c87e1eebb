//! The errors of everything that is done on a host.

/// Why a path was not opened: a stable code for outputs.
pub type Refusal = &'static str;

/// Why an action did not succeed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{code}: {message}")]
pub struct ActionError {
    /// Stable, `[a-z_]+`: `not_found`, `timeout`, `cancelled`, `unsupported`, `denied`, `limit`, `io`, ...
    pub code: &'static str,
    /// A human-readable description.
    pub message: String,
    /// The effect may have happened all the same: the task ends `unknown`, not `failed`.
    pub uncertain: bool,
    /// The action's partial output, or null if there is none.
    pub output: serde_json::Value,
}

impl ActionError {
    /// Creates an error for an action that had no effect.
    pub fn new(code: &'static str, message: impl Into<String>) -> Self {
        ActionError {
            code,
            message: message.into(),
            uncertain: false,
            output: serde_json::Value::Null,
        }
    }

    /// The task was cancelled, or its time is over, before anything was changed.
    pub fn cancelled() -> Self {
        Self::new("cancelled", "the task was cancelled or timed out")
    }

    /// Wraps an unexpected IO error.
    pub fn io(doing: &str, error: &std::io::Error) -> Self {
        Self::new("io", format!("{doing}: {error}"))
    }

    /// Marks that the action may have taken effect.
    pub fn uncertain(mut self) -> Self {
        self.uncertain = true;
        self
    }

    /// Attaches the action's partial output.
    pub fn with_output(mut self, output: serde_json::Value) -> Self {
        self.output = output;
        self
    }
}
