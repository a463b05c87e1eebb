//! `host.info`: reports the host's operating system, hardware, interfaces and disks.

use std::path::Path;

use catalogue::Gap;
use catalogue::host::{Disk, Info, Interface};
use host::ActionError;
use host::boot;
use host::identity::{self, memory_bytes};
use host::mounts::{self, Mount, Mounts};
use host::path::bytes_of;
use sysinfo::System;

use super::output::Listing;

/// Interfaces and disks in one answer, at most (containers make many).
const ITEMS_MAX: usize = 128;

/// Addresses of one interface, at most.
const ADDRESSES_MAX: usize = 32;

/// Stands for the address of a link that is not like Ethernet, such as a tunnel.
const NO_MAC: &str = "00:00:00:00:00:00";

/// Runs the action. It blocks the calling thread, which in a child has nothing else to do.
pub fn run() -> Result<Info, ActionError> {
    let failed = |doing| move |error| ActionError::io(doing, &error);
    let mut interfaces = Listing::new(ITEMS_MAX, 24 * 1024);
    for mut interface in identity::interfaces().map_err(failed("listing the network interfaces"))? {
        interface.addresses.sort();
        interface.addresses.truncate(ADDRESSES_MAX);
        let mac = interface.mac.filter(|mac| mac.len() == NO_MAC.len());
        interfaces.push(Interface {
            mac: mac.or_else(|| Some(NO_MAC.to_owned())),
            ..interface
        });
    }

    let (disks, errors) = disks();
    Ok(Info {
        hostname: identity::hostname(),
        os: System::distribution_id(),
        os_version: System::os_version().unwrap_or_default(),
        kernel: System::kernel_version().unwrap_or_default(),
        arch: std::env::consts::ARCH.to_owned(),
        boot_id: boot::boot_id().map_err(failed("reading the id of this boot"))?,
        uptime_s: System::uptime()
            .map_err(|error| ActionError::new("io", format!("cannot read the uptime: {error}")))?,
        cpus: std::thread::available_parallelism().map_or(1, |cpus| cpus.get() as u64),
        memory_bytes: memory_bytes().map_err(failed("reading the size of the memory"))?,
        users_logged_in: None,
        truncated: Some(interfaces.truncated() || disks.truncated() || errors.truncated()),
        interfaces: interfaces.into_items(),
        disks: disks.into_items(),
        errors: Some(errors.into_items()),
    })
}

/// Lists mounted file systems with their sizes. Remote mounts are only named, because querying one can hang.
fn disks() -> (Listing<Disk>, Listing<Gap>) {
    let (mut disks, mut errors) = (Listing::new(ITEMS_MAX, 20 * 1024), Listing::of_problems());
    let all = Mounts::read();
    let listed = all.all().iter().filter(|mount| holds_data(mount));
    let local = listed.clone().filter(|mount| !mount.is_remote());
    let mut sizes = mounts::sizes(local.map(|mount| mount.point.clone())).into_iter();
    for mount in listed {
        let path = &bytes_of(&mount.point);
        if mount.is_remote() {
            errors.push(Gap::new(path, "remote_mount"));
            continue;
        }
        match sizes.next().flatten() {
            Some((total_bytes, free_bytes)) => {
                disks.push(Disk {
                    mount: mount.point.to_string_lossy().into_owned(),
                    total_bytes,
                    free_bytes,
                });
            }
            None => {
                errors.push(Gap::new(path, "not_responding"));
            }
        }
    }
    (disks, errors)
}

/// Excludes pseudo, in-memory and read-only file system types.
fn holds_data(mount: &Mount) -> bool {
    const WITHOUT: &[&str] = &[
        "bpf",
        "cgroup",
        "cgroup2",
        "devpts",
        "devtmpfs",
        "hugetlbfs",
        "iso9660",
        "mqueue",
        "nsfs",
        "proc",
        "pstore",
        "rootfs",
        "rpc_pipefs",
        "squashfs",
        "sysfs",
        "tmpfs",
    ];
    let within = |folder: &str| mount.point.starts_with(Path::new(folder));
    let made_up = within("/sys") || within("/proc") || (within("/run") && !within("/run/media"));
    !made_up && !WITHOUT.contains(&mount.kind.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_info_agrees_with_sysinfo() {
        let info = run().unwrap();
        let memory = sysinfo::RefreshKind::nothing().with_memory(sysinfo::MemoryRefreshKind::everything());
        assert_eq!(
            info.memory_bytes,
            System::new_with_specifics(memory).unwrap().total_memory()
        );
        let networks = sysinfo::Networks::new_with_refreshed_list().unwrap();
        let mut compared = 0;
        for (name, network) in networks.iter() {
            for address in network.ip_networks() {
                let own = info.interfaces.iter().find(|own| *name == *own.name).unwrap();
                assert!(
                    own.addresses
                        .contains(&format!("{}/{}", address.addr, address.prefix))
                );
                assert_eq!(own.mac, Some(network.mac_address().to_string()));
                compared += 1;
            }
        }
        assert!(compared > 0);
    }
}
