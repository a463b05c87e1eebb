//! How this host is called, and what it consists of.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader};

pub use super::table::network::interfaces;

/// The name of this host. `sysinfo` cannot read one of the greatest length, 64 bytes.
pub fn hostname() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

/// The firmware's machine id. It survives a move to another hypervisor and differs for most clones. It is empty in some
/// virtual machines, and for other users than root.
pub fn hardware_id() -> String {
    let id = std::fs::read_to_string("/sys/class/dmi/id/product_uuid");
    id.unwrap_or_default().trim().to_owned()
}

/// The id that systemd gives an installation at its first boot. It is confidential, and empty if there is none.
pub fn system_id() -> String {
    let id = std::fs::read_to_string("/etc/machine-id").unwrap_or_default();
    // An image has an empty file or the word "uninitialized".
    let is_id = id.trim().bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_id {
        id.trim().to_owned()
    } else {
        String::new()
    }
}

/// The host's memory. In a container, `/proc` may show its limit, which sysinfo(2) does not.
pub fn memory_bytes() -> io::Result<u64> {
    let mut line = String::new();
    BufReader::new(File::open("/proc/meminfo")?).read_line(&mut line)?;
    let kib = line
        .strip_prefix("MemTotal:")
        .and_then(|rest| rest.split_whitespace().next());
    let kib = kib.and_then(|kib| kib.parse::<u64>().ok());
    Ok(kib.ok_or(io::ErrorKind::InvalidData)? * 1024)
}
