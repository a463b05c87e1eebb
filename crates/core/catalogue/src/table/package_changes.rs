//! The table `package_changes`.

super::table! {
    /// Files that differ from what the host's deb or rpm database says about them.
    pub struct PackageChange in "package_changes" takes ["paths", "changed_since", "container"] {
        /// `deb` or `rpm`. A check of a container compares with its `image`.
        kind: &'static str => ["deb", "rpm", "image"],
        /// The package that installed the file.
        package_name: String = shown,
        /// The file, with the links among its folders resolved.
        path: String = shown,
        /// The bytes of `path`, if they are not UTF-8.
        path_base64: Option<String>,
        /// What differs: `missing`, `type` or `content`, and for rpm also `link`, `mode`, `user` and `group`.
        changes: Vec<String> = shown => ["missing", "type", "content", "link", "mode", "user", "group"],
        /// Whether it is a configuration file, which administrators are meant to edit.
        config: bool = shown,
        /// The hash of the file as it is now.
        sha256: Option<String>,
        /// Its size in bytes.
        size: Option<u64>,
        /// The later of its mtime and ctime. A missing file has none, and is listed whatever `changed_since` says.
        changed_ms: Option<i64>,
    }
}
