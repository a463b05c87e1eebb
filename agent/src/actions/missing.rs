//! Tracks requested targets that could not be examined, to distinguish "nothing found" from "not searched".
//!
//! An action that searches or reads requested paths returns through [`Missing::end`]. A walk records its unreadable
//! roots in [`host::walk::Walked::unseen`]:
//!
//! ```text
//! let mut walked = walk(...)?;
//! if scanned == 0 {
//!     walked.unseen.add("no file was scanned");
//! }
//! parameters.missing.end(&walked.unseen, output)
//! ```

use host::{ActionError, MissingTargets};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::output;

/// The parameter `missing`: the outcome of a task that could not examine a requested target.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Missing {
    /// The task fails.
    #[default]
    Fail,
    /// The task succeeds, and the playbook evaluates the listed problems.
    Allow,
}

impl Missing {
    /// Ends an action with its output.
    ///
    /// # Errors
    /// `incomplete`, with the partial output, if a target was not examined and the playbook does not allow that.
    pub fn end(self, unseen: &MissingTargets, result: impl Serialize) -> Result<Value, ActionError> {
        let result = output::to_json(result)?;
        if self == Missing::Allow || unseen.is_empty() {
            return Ok(result);
        }
        let message = format!(
            "some targets could not be examined: {unseen}. The output has the results for the others. \
             Correct the targets, or set `missing: allow` if they may be absent"
        );
        Err(ActionError::new("incomplete", message).with_output(result))
    }
}
