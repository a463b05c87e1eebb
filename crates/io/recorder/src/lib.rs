//! Records processes, connections and files with eBPF.
