//! The mechanics of the firewall: nftables and netlink. The agent chooses the rules.

mod bpf;
pub mod changes;
pub mod connections;
pub mod document;
pub mod links;
pub mod nft;
mod tables;
