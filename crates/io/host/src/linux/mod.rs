//! The host on Linux.

pub mod attributes;
pub mod boot;
mod bpf;
pub mod confined;
pub mod containers;
pub mod core_file;
pub mod descendants;
pub mod firewall;
pub mod hashing;
pub mod journal;
pub mod lock;
pub mod memory;
pub mod mounts;
mod netlink;
pub mod owners;
pub mod place;
pub mod privileges;
pub mod process;
mod resolve;
pub mod running;
pub mod sockets;
pub mod symlinks;
pub mod systemd;
pub mod table;
pub mod times;
pub mod tool;
pub mod walk;
