//! The table `mounts`.

super::table! {
    /// The mounted file systems, in the order in which they were mounted.
    pub struct Mount in "mounts" takes ["container"] {
        /// Where it is mounted.
        path: String = shown,
        /// The type of the file system.
        r#type: String = shown,
        /// What is mounted: a device, `server:/export`, or a name.
        device: String = shown,
        /// The options of the mount, such as `ro,nosuid`.
        flags: String = shown,
        /// The folder of the file system that is mounted. It is not `/` for a bind mount.
        root: String,
        /// Whether another machine or a process serves it.
        remote: bool,
    }
}
