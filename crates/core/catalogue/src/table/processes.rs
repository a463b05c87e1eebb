//! The table `processes`.

super::table! {
    /// The processes, also those of containers and the kernel's threads.
    pub struct Process in "processes" takes ["container", "hash", "environment", "open_files", "libraries", "provenance", "code"] {
        /// Its id on the host.
        pid: i32 = shown,
        /// The id of its parent.
        parent: i32 = shown,
        /// The name of `euid` in the host's `/etc/passwd`, or the number.
        user: String = shown,
        /// The name that it gives itself.
        name: String,
        /// Its program; `path` in osquery. Empty for a zombie and a kernel thread.
        exe: String = shown,
        /// Only if `exe` is not UTF-8: its bytes.
        exe_base64: Option<String>,
        /// Its arguments, joined by spaces. A process can change them.
        cmdline: String = shown,
        /// False if the program's file was deleted or replaced, or never existed.
        on_disk: Option<bool>,
        /// Whether the program exists only in memory (`memfd_create`).
        in_memory: bool,
        /// With `hash`: of the program as it was started, even if it was deleted.
        sha256: Option<String>,
        /// `R` runs, `S` sleeps, `D` waits for a device, `T` is stopped, `Z` has ended.
        state: String => ["R", "S", "D", "T", "t", "Z", "X", "x", "I", "P", "K", "W"],
        /// Its working folder.
        cwd: String,
        /// The real user id.
        uid: u32,
        /// The effective user id.
        euid: u32,
        /// The real group id.
        gid: u32,
        /// The effective group id.
        egid: u32,
        /// When it started, in seconds since 1970.
        start_time: u64,
        /// When it started, in ticks since boot. With `pid` it identifies the process.
        start_ticks: u64,
        /// Processor time in the program, in milliseconds.
        user_time: u64,
        /// Processor time in the kernel, in milliseconds.
        system_time: u64,
        /// Bytes of memory in use.
        resident_size: u64,
        /// The number of its threads.
        threads: u32,
        /// Whether it is a thread of the kernel. A program that only calls itself `[kworker/0:1]` is not.
        kernel_thread: bool,
        /// The names of its parent, of that one's parent, and so on.
        ancestors: Vec<String>,
        /// The process that traces it, as a debugger does.
        tracer: Option<i32>,
        /// Its control group, which names its service or login.
        cgroup_path: String,
        /// The first 12 characters of the id of its container. Empty on the host.
        container: String,
        /// The name of that container, in Kubernetes as `NAMESPACE/POD/CONTAINER`.
        container_name: Option<String>,
        /// True if it was started in a container, and now has the host's files as its own, as after `nsenter` or `chroot`.
        escaped: Option<bool>,
        /// With `environment`: its variables at its start, as `NAME=value`.
        environment: Option<Vec<String>>,
        /// With `open_files`: the paths of its open files.
        open_files: Option<Vec<String>>,
        /// With `libraries`: the other files whose code it has mapped.
        libraries: Option<Vec<String>>,
        /// With `provenance`, of the file at `exe`: `packaged`, `modified`, `unowned`, `missing` or `unknown`.
        provenance: Option<&'static str> => ["packaged", "modified", "unowned", "missing", "unknown"],
        /// With `provenance`: its package, as `NAME=VERSION`.
        package: Option<String>,
        /// With `provenance`: the packaged file of which the program is a copy.
        copy_of: Option<String>,
        /// With `provenance`: the script that an interpreter runs, if it is not as a package ships it.
        foreign_program: Option<String>,
        /// With `provenance` and `libraries`: the libraries that are not as a package ships them.
        foreign_libraries: Option<Vec<String>>,
        /// With `code`: what its command line does, such as `remote_shell`.
        behaviour: Option<Vec<String>> => super::BEHAVIOURS,
    }
}
