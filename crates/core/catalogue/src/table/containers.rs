//! The table `containers`.

super::table! {
    /// The containers that have a process, by their control groups and the state files of their runtimes.
    pub struct Container in "containers" takes ["container"] {
        /// The first 12 characters of `id`, as other tables have it.
        container: String = shown,
        /// Its name.
        name: String = shown,
        /// The image, as it was named at the start.
        image: String = shown,
        /// `docker`, `containerd`, `podman`, `cri-o` or `lxc`. Empty if it is not known.
        runtime: &'static str = shown => ["docker", "containerd", "podman", "cri-o", "lxc", ""],
        /// Its id.
        id: String,
        /// The image's digest, if the runtime's files have it.
        image_id: String,
        /// In Kubernetes: its pod, as `NAMESPACE/NAME`.
        pod: String,
        /// Its oldest process, by the id on the host.
        pid: i32 = shown,
        /// When that process started, in ticks since boot.
        start_ticks: u64,
        /// When that process started, in seconds since 1970.
        start_time: u64,
        /// The program of that process.
        exe: String,
        /// The number of its processes.
        processes: u32,
        /// The path under which actions reach its files.
        root: String,
        /// In Kubernetes: the controller of its pod, such as `deployment/web`.
        owner: Option<String>,
        /// Its rights beyond the usual ones: `privileged`, `host_pid`, `host_network`, `host_ipc`, and capabilities such as `SYS_ADMIN`.
        privileges: Option<Vec<String>>,
        /// The files and folders of the host that are mounted in it, besides the runtime's own.
        host_mounts: Option<Vec<String>>,
    }
}
