//! Tracks requested targets that could not be examined, to distinguish "nothing found" from "not searched".
//!
//! An action that searches or reads requested paths returns through [`Missing::end`]. A walk records its unreadable
//! roots in [`super::walk::Walked::unseen`]:
//!
//! ```text
//! let mut walked = walk(...)?;
//! if scanned == 0 {
//!     walked.unseen.add("no file was scanned");
//! }
//! parameters.missing.end(&walked.unseen, output)
//! ```

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::confined_open::Refusal;
use super::output::ExactPath;
use super::{ActionError, output};

/// The maximum number of targets named in the error message. The output lists more.
const NAMED_MAX: usize = 5;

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

/// One message for each requested target that could not be examined at all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MissingTargets(Vec<String>);

impl MissingTargets {
    /// Records a path that could not be examined.
    pub(crate) fn add_path(&mut self, path: &[u8], refusal: Refusal) {
        let reason = match refusal {
            "not_found" => "is not there",
            "denied" => "may not be read by the agent",
            "outside_policy" => "is outside of this host's policy",
            "symlink" => "is a symbolic link or is behind one: use the link's target",
            "not_a_folder" => "is not a folder",
            "not_regular" => "is not a regular file",
            "not_responding" => "is on a share that does not answer",
            other => other,
        };
        self.0.push(format!("{} {reason}", ExactPath::new(path).path));
    }

    /// Records any other omission as free text.
    pub fn add(&mut self, what: impl Into<String>) {
        self.0.push(what.into());
    }

    /// Whether every requested target was examined.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Missing {
    /// Ends an action with its output.
    ///
    /// # Errors
    /// `incomplete`, with the partial output, if a target was not examined and the playbook does not allow that.
    pub fn end(self, unseen: &MissingTargets, result: impl Serialize) -> Result<Value, ActionError> {
        let result = output(result)?;
        if self == Missing::Allow || unseen.is_empty() {
            return Ok(result);
        }
        let named: Vec<&str> = unseen.0.iter().take(NAMED_MAX).map(String::as_str).collect();
        let others = match unseen.0.len() - named.len() {
            0 => String::new(),
            more => format!(", and {more} more"),
        };
        let message = format!(
            "some targets could not be examined: {}{others}. The output has the results for the others. \
             Correct the targets, or set `missing: allow` if they may be absent",
            named.join("; ")
        );
        Err(ActionError::new("incomplete", message).with_output(result))
    }
}
