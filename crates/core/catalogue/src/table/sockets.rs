//! The table `sockets`.

super::table! {
    /// The sockets of all network namespaces. A socket has a row for each process that holds it.
    pub struct Socket in "sockets" takes ["container", "provenance"] {
        /// `tcp`, `udp`, `icmp`, `raw`, `packet` or `unix`; for others the kernel's name, such as `netlink` or `sctp`.
        protocol: String = shown,
        /// `listen` for all that wait for packets from anybody, `established`, another state of TCP such as `time_wait`,
        /// or `unconnected`. `unlisted`: a process holds it, and none of the tables of these six protocols has it.
        state: &'static str = shown => [
            "listen", "established", "syn_sent", "syn_recv", "fin_wait1", "fin_wait2", "time_wait", "close",
            "close_wait", "last_ack", "closing", "unconnected", "unlisted", "unknown",
        ],
        /// The local IP address, or the path of a Unix socket. An abstract name begins with `@`.
        address: String = shown,
        /// The local port, or 0.
        port: u16 = shown,
        /// The peer's IP address, or empty.
        remote_address: String = shown,
        /// The peer's port, or 0.
        remote_port: u16 = shown,
        /// The process. The kernel's own sockets and closed ones have none.
        pid: Option<i32> = shown,
        /// When the process started, in ticks since boot. With `pid` it identifies the process.
        start_ticks: Option<u64>,
        /// The name of the process.
        name: String,
        /// The program of the process.
        exe: String = shown,
        /// The effective user id of the process.
        uid: Option<u32>,
        /// Its name in the host's `/etc/passwd`, or the number.
        user: String,
        /// The lowest descriptor by which the process holds it. 0, 1 or 2 on a shell is typical of a reverse shell.
        fd: Option<i32>,
        /// The first 12 characters of the id of the process's container. Empty on the host.
        container: String,
        /// The name of that container, in Kubernetes as `NAMESPACE/POD/CONTAINER`.
        container_name: Option<String>,
        /// The IP protocol of a raw socket, or the EtherType of a packet socket (3: all frames).
        protocol_number: Option<u16>,
        /// The inode of the socket, or 0.
        socket: u64,
        /// The inode of its network namespace.
        net_namespace: Option<u64>,
        /// With `provenance`, of the file at `exe`: `packaged`, `modified`, `unowned`, `missing` or `unknown`.
        provenance: Option<&'static str> => ["packaged", "modified", "unowned", "missing", "unknown"],
        /// With `provenance`: its package, as `NAME=VERSION`.
        package: Option<String>,
    }
}
