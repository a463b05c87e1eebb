//! `host.info`: reports the host's operating system, hardware, interfaces and disks.

use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use catalogue::Gap;
use catalogue::host::{Disk, Info, Interface};
use host::ActionError;
use host::mounts::{self, Mount, Mounts};
use host::threads::blocking;
use sysinfo::{MemoryRefreshKind, Networks, RefreshKind, System};

use super::output::Listing;
use crate::context::Context;

/// Interfaces and disks in one answer, at most (containers make many).
const ITEMS_MAX: usize = 128;

/// Addresses of one interface, at most.
const ADDRESSES_MAX: usize = 32;

/// Runs the action.
pub async fn run(_context: Context) -> Result<Info, ActionError> {
    blocking(host_info).await
}

fn host_info() -> Result<Info, ActionError> {
    let failed = |what: &str| {
        let what = format!("cannot read the system's {what}");
        move |error: sysinfo::Error| ActionError::new("io", format!("{what}: {error}"))
    };
    let memory = RefreshKind::nothing().with_memory(MemoryRefreshKind::nothing().with_ram());
    let system = System::new_with_specifics(memory).map_err(failed("memory"))?;
    let boot_id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id")
        .map_err(|error| ActionError::io("reading /proc/sys/kernel/random/boot_id", &error))?;

    let mut interfaces = Listing::new(ITEMS_MAX, 24 * 1024);
    let networks = Networks::new_with_refreshed_list().map_err(failed("network interfaces"))?;
    let mut sorted: Vec<_> = networks.iter().collect();
    sorted.sort_by_key(|(name, _)| *name);
    for (name, network) in sorted {
        let mut addresses: Vec<String> = network
            .ip_networks()
            .iter()
            .map(|network| format!("{}/{}", network.addr, network.prefix))
            .collect();
        addresses.sort();
        addresses.truncate(ADDRESSES_MAX);
        let name = name.to_string_lossy().into_owned();
        interfaces.push(Interface {
            name,
            mac: Some(network.mac_address().to_string()),
            addresses,
        });
    }

    let (disks, errors) = disks();
    Ok(Info {
        hostname: crate::facts::hostname(),
        os: System::distribution_id(),
        os_version: System::os_version().unwrap_or_default(),
        kernel: System::kernel_version().unwrap_or_default(),
        arch: std::env::consts::ARCH.to_owned(),
        boot_id: boot_id.trim().to_owned(),
        uptime_s: System::uptime().map_err(failed("uptime"))?,
        cpus: std::thread::available_parallelism().map_or(1, |cpus| cpus.get() as u64),
        memory_bytes: system.total_memory(),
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
    for mount in Mounts::read().all().iter().filter(|mount| holds_data(mount)) {
        let path = mount.point.as_os_str().as_bytes();
        if mount.is_remote() {
            errors.push(Gap::new(path, "remote_mount"));
            continue;
        }
        match mounts::size(&mount.point) {
            Some(size) => {
                disks.push(Disk {
                    mount: mount.point.to_string_lossy().into_owned(),
                    total_bytes: size.f_blocks.saturating_mul(size.f_frsize),
                    free_bytes: size.f_bavail.saturating_mul(size.f_frsize),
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
