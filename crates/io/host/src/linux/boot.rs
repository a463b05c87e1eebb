//! The present boot.

use std::sync::OnceLock;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// The kernel's name of this boot.
///
/// # Errors
/// `/proc` cannot be read.
pub fn boot_id() -> std::io::Result<String> {
    // Thousands of blocks each have a lease, which asks for it.
    static ID: OnceLock<String> = OnceLock::new();
    if let Some(id) = ID.get() {
        return Ok(id.clone());
    }
    let id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id")?;
    Ok(ID.get_or_init(|| id.trim().to_owned()).clone())
}

/// The time since boot. It includes suspend and is unaffected by changes to the date.
pub fn since_boot() -> Duration {
    let now = clock_gettime(ClockId::Boottime);
    Duration::new(now.tv_sec.unsigned_abs(), now.tv_nsec.unsigned_abs() as u32)
}
