//! How a child is started.

/// The first argument of a child. The second is its kind.
pub(crate) const CHILD_ARGUMENT: &str = "__agent-child";

/// The kind that runs read-only actions. The third argument is its lifetime in seconds.
pub(crate) const ACTION: &str = "action";

/// The kind that records. The record's folder, its budget in bytes and the agent's process id follow.
pub(crate) const RECORDER: &str = "recorder";

/// Whether this process is a child.
pub(crate) fn is_child() -> bool {
    std::env::args_os()
        .nth(1)
        .is_some_and(|argument| argument == CHILD_ARGUMENT)
}
