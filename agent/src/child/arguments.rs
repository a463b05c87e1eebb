//! How a child is started, and how it ends.

/// The first argument of a child. The second is its kind.
pub(crate) const CHILD_ARGUMENT: &str = "__agent-child";

/// The kind that runs a read-only action.
pub(crate) const ACTION: &str = "action";

/// Exit code of a child that failed.
pub(crate) const EXIT_FAILED: u8 = 1;

/// Whether this process is a child.
pub(crate) fn is_child() -> bool {
    std::env::args_os()
        .nth(1)
        .is_some_and(|argument| argument == CHILD_ARGUMENT)
}
