//! Error codes that the engine itself gives to tasks. Playbooks match on them, so they never change.

/// The action completed, but its result did not meet the step's expectation.
pub const EXPECTATION: &str = "expectation";
/// No such playbook, or version of it, is published.
pub(crate) const NO_SUCH_PLAYBOOK: &str = "no_such_playbook";
/// The run would be nested deeper than `max_depth` lets it be.
pub(crate) const TOO_DEEP: &str = "too_deep";
/// The playbook does not take these inputs.
pub const INPUTS: &str = "inputs";
/// The playbook's target sets cannot be resolved, or are not allowed.
pub const TARGETS: &str = "targets";
/// The cluster refused the run: it is not runnable, or it conflicts with other runs.
pub const REFUSED: &str = "refused";
/// The block would cover an address of the allow list.
pub(crate) const ALLOW_LISTED: &str = "allow_listed";
/// The policy protects the account.
pub(crate) const PROTECTED: &str = "protected";
/// The host that a call names is not certainly within the scope of the person behind the call.
pub(crate) const OUT_OF_SCOPE: &str = "out_of_scope";
/// The rule of a connection does not let the person behind a call use it.
pub(crate) const NOT_ALLOWED: &str = "not_allowed";
/// The task is skipped, because another run with the same `dedupe.key` has it.
pub const DUPLICATE: &str = "duplicate";
/// The run that this one continues has done the task with other parameters.
pub(crate) const DONE_BEFORE: &str = "done_before";
/// An undo has left a measure in force, because another run or an incident holds it.
pub(crate) const HELD: &str = "held";
/// An undo is skipped, because its measure was lifted.
pub(crate) const ALREADY_ENDED: &str = "already_ended";
/// An undo is skipped, because the subject of its measure no longer exists.
pub(crate) const GONE: &str = "gone";
/// What agents and connections answer if the thing that a task names does not exist.
pub(crate) const NOT_FOUND: &str = "not_found";
/// The parameters do not fit the store that they name.
pub(crate) const PARAMETERS: &str = "parameters";
/// The write would exceed a limit of its store.
pub(crate) const STORE_LIMIT: &str = "store_limit";
