//! The table `packages`.

super::table! {
    /// Installed software. npm and Python packages are looked for on all local disks, or beneath `paths`.
    pub struct Package in "packages" takes ["paths", "depth", "container", "hash"] {
        /// `deb`, `rpm`, `npm`, `python`, or on Windows `program`.
        kind: &'static str = shown => ["deb", "rpm", "npm", "python", "program"],
        /// The package's name.
        name: String = shown,
        /// Its whole version. For rpm that is `EPOCH:VERSION-RELEASE`, without the epoch if there is none.
        version: String = shown,
        /// The architecture of a deb or rpm package.
        arch: Option<String>,
        /// The source package.
        source: Option<String>,
        /// The version of a deb package's source, if that differs from `version`.
        source_version: Option<String>,
        /// The module that an rpm package belongs to, as `NAME:STREAM:VERSION:CONTEXT`.
        module: Option<String>,
        /// The maintainer of a deb package, or the vendor of an rpm package.
        vendor: Option<String>,
        /// dpkg's words for its state, such as `install ok installed`.
        status: Option<String>,
        /// When it was installed. Except for rpm, that is when its record last changed.
        installed_ms: Option<i64>,
        /// The database of a deb or rpm package, or the folder of another.
        path: String = shown,
        /// With `include: [hash]`: one hash of the digests that a deb or rpm package records, without its configuration.
        sha256: Option<String>,
    }
}
