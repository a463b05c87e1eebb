//! Finds the children of a thread. Only Linux lists them.

/// A thread of this process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Thread(Option<i32>);

impl Thread {
    pub(crate) fn current() -> Thread {
        #[cfg(target_os = "linux")]
        return Thread(Some(rustix::thread::gettid().as_raw_nonzero().get()));
        #[cfg(not(target_os = "linux"))]
        Thread(None)
    }

    /// The ids of the children that are not reaped. Empty if the kernel has no such list.
    pub(crate) fn children(self) -> Vec<u32> {
        let read = |id| std::fs::read_to_string(format!("/proc/self/task/{id}/children")).ok();
        let list = self.0.and_then(read).unwrap_or_default();
        list.split_whitespace().flat_map(str::parse).collect()
    }
}
