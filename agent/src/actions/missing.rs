//! Tracks requested targets that could not be examined, to distinguish "nothing found" from "not searched".
//!
//! An action that searches or reads requested paths returns through [`end`]. A walk records its unreadable
//! roots in [`host::walk::Walked::unseen`]:
//!
//! ```text
//! let mut walked = walk(...)?;
//! if scanned == 0 {
//!     walked.unseen.add("no file was scanned");
//! }
//! missing::end(parameters.missing, &walked.unseen, output)
//! ```

use catalogue::{Json, Missing};
use host::{ActionError, MissingTargets};

/// Ends an action with its output.
///
/// # Errors
/// `incomplete`, with the partial output, if a target was not examined and the playbook does not allow that.
pub(super) fn end<T: Json>(missing: Missing, unseen: &MissingTargets, result: T) -> Result<T, ActionError> {
    if missing == Missing::Allow || unseen.is_empty() {
        return Ok(result);
    }
    let message = format!(
        "some targets could not be examined: {unseen}. The output has the results for the others. \
             Correct the targets, or set `missing: allow` if they may be absent"
    );
    Err(ActionError::new("incomplete", message).with_output(result.to_json()))
}
