//! The table `kernel`.

super::table! {
    /// The kernel, the code that was loaded into it, and what is hidden from its lists.
    pub struct KernelItem in "kernel" takes ["provenance"] {
        /// `kernel`, `taint`, `module`, `hidden_module` (in `/sys/module`, but not in `/proc/modules`), `bpf`,
        /// `helper` (a setting that makes the kernel start a program) or
        /// `hidden_process` (it answers, but `/proc` does not show it).
        kind: &'static str = shown => [
            "kernel", "taint", "module", "hidden_module", "bpf", "helper", "hidden_process",
        ],
        /// The kernel's release, the taint's letter, or the name of the module, BPF program, setting or process.
        name: String = shown,
        /// The kernel's arguments, the taint's meaning, the module's state and taints, the BPF program's type, the
        /// helper's command, or how the process is hidden.
        detail: String = shown,
        /// Of a module: its bytes in memory.
        size: Option<u64>,
        /// Of a module: the modules that need it.
        used_by: Option<Vec<String>>,
        /// Of a BPF program: its id, as `bpftool` shows it.
        program_id: Option<u32>,
        /// Of a BPF program: a hash of its instructions.
        tag: Option<String>,
        /// Of a BPF program: who loaded it.
        uid: Option<u32>,
        /// Of a BPF program: when it was loaded, in milliseconds since 1970.
        loaded_ms: Option<u64>,
        /// Of a hidden process: its id.
        pid: Option<i32> = shown,
        /// Of a hidden process: when it started, in ticks since boot, if that can be read.
        start_ticks: Option<u64>,
        /// Of a hidden process: its program, if that can be read.
        exe: Option<String>,
        /// With `provenance`, of a module, by its name: `packaged`, `modified`, `unowned` or `unknown`.
        provenance: Option<&'static str> => ["packaged", "modified", "unowned", "missing", "unknown"],
        /// With `provenance`: its package, as `NAME=VERSION`.
        package: Option<String>,
    }
}
