//! The table `files`.

super::table! {
    /// What the folders of `paths` hold, or the file that a path names. With `changed_since` it is a timeline, and `depth` has no limit by default.
    pub struct File in "files" takes ["paths", "depth", "changed_since", "sought", "container", "hash", "provenance", "traits", "code"] {
        /// The permissions in octal, such as `4755`.
        mode: String = shown,
        /// The owner's name, if it is a local account.
        user: Option<String> = shown,
        /// The size in bytes.
        size: u64 = shown,
        /// The later of mtime and ctime.
        changed_ms: i64 = shown,
        /// `regular`, `directory`, `symlink`, `fifo`, `socket`, `character` or `block`.
        r#type: String = shown => [
            "regular", "directory", "symlink", "fifo", "socket", "character", "block", "unknown",
        ],
        /// The whole path, with the links among its folders resolved.
        path: String = shown,
        /// The bytes of `path`, if they are not UTF-8.
        path_base64: Option<String>,
        /// The last part of the path.
        filename: String,
        /// What a link says.
        target: Option<String>,
        /// The owner's number.
        uid: u32,
        /// The group's number.
        gid: u32,
        /// The group's name, if it is a local group.
        groupname: Option<String>,
        /// When it was last read, in seconds since 1970.
        atime: i64,
        /// When its content last changed. Its owner can set this to any time.
        mtime: i64,
        /// When its content, name, owner or mode last changed. Only the kernel sets this.
        ctime: i64,
        /// When it was created, if the file system records that.
        btime: Option<i64>,
        /// Its number in its file system.
        inode: u64,
        /// How many names it has.
        hard_links: u32,
        /// With `include: [hash]`: the hash of a regular file.
        sha256: Option<String>,
        /// With `include: [hash]`: whether collecting the file needs signed approvals on this host.
        secret: Option<bool>,
        /// With `provenance`, of the entry: `packaged`, `modified`, `unowned` or `unknown`.
        provenance: Option<&'static str> => ["packaged", "modified", "unowned", "missing", "unknown"],
        /// With `provenance`: its package, as `NAME=VERSION`.
        package: Option<String>,
        /// With `provenance`: the permissions that its package manager records, in octal. dpkg records only overrides.
        package_mode: Option<String>,
        /// With `provenance`: how long after the installation of its package its content, owner or mode last changed.
        after_install_ms: Option<i64>,
        /// With `provenance`, of a setuid or setgid file from no package: the packaged file that has the same content.
        copy_of: Option<String>,
        /// With `traits`: `executable`, `setuid`, `setgid`, `capabilities`, `world_writable`, `immutable`, `append_only`.
        traits: Option<Vec<String>>,
        /// With `code`: the packaged program or library whose name now leads to this entry, through a link, an alternative or a diversion.
        replaces: Option<String>,
        /// With `code`: the top folder of its application. A script that starts by itself, outside of any, is its own.
        application: Option<String>,
        /// With `code`, if no package vouches for it: `code`, `settings`, or `system_root` for the root folder of another system.
        role: Option<&'static str> => ["code", "settings", "system_root"],
        /// With `code`: the folder of the library that it belongs to, such as a package of npm, pip or Composer.
        dependency: Option<String>,
        /// With `code`, of a library's file: whether it is `intact`, `changed` or `added` since the library was installed.
        /// Other code is `backdated` if it has the mtime of a neighbour that is older than itself.
        integrity: Option<&'static str> => ["intact", "changed", "added", "backdated"],
        /// With `code`, of a `changed` file of pip that is not secret: the lines without which it is as it was installed.
        added_block: Option<String>,
        /// With `code`, of code and settings from no package: what the file does, such as `runs_request`. The gravest comes first.
        /// With `traits` too, capabilities that are as good as root are `grants_access`.
        behaviour: Option<Vec<String>> => super::BEHAVIOURS,
        /// With `code`: the number of the line that shows the first behaviour, from 1.
        line: Option<u32>,
        /// With `sought`: its paths through the links that were named, such as `/bin/sh` for `/usr/bin/sh`.
        linked_paths: Option<Vec<String>>,
    }
}
