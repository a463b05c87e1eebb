//! The table `network`.

super::table! {
    /// Where the host sends packets, and whom it asks for names.
    pub struct NetworkItem in "network" takes [] {
        /// `interface`, `address`, `route`, `neighbour`, `resolver` or `host` (a line of `/etc/hosts`).
        kind: &'static str = shown => ["interface", "address", "route", "neighbour", "resolver", "host"],
        /// An IP address. For `address` and `route` it has the prefix length, such as `0.0.0.0/0`.
        address: String = shown,
        /// The network interface.
        interface: String = shown,
        /// Of a route: the next hop.
        gateway: Option<String> = shown,
        /// Of an interface or a neighbour: its hardware address.
        mac: Option<String> = shown,
        /// Of a host: its names.
        hostnames: Option<Vec<String>> = shown,
        /// Of an interface: `up` or `down`. Of a neighbour: `reachable`, `stale`, `permanent`, ...
        state: Option<&'static str> => [
            "up", "down", "incomplete", "reachable", "stale", "delay", "probe", "failed", "permanent", "none",
        ],
        /// Of an interface: whether it takes frames for other hosts, as it does for a sniffer or a bridge.
        promiscuous: Option<bool>,
        /// Of a route: `unicast`, `blackhole`, `unreachable`, ...
        r#type: Option<&'static str> => [
            "unspecified", "unicast", "local", "broadcast", "anycast", "multicast", "blackhole",
            "unreachable", "prohibit", "throw", "other",
        ],
        /// Of a route: its table. The main table is 254.
        route_table: Option<u32>,
        /// Of a route: the lowest wins.
        metric: Option<u32>,
        /// Of a resolver or a host: the file that names it.
        path: Option<String>,
        /// Of a host: its line as it is written.
        text: Option<String>,
    }
}
