//! Processor time, which is steadier than the clock on a shared machine.

use anyhow::Context as _;

/// The time that these processes and this one have used so far, in user and kernel mode.
pub fn used_us(others: impl Iterator<Item = Option<u32>>) -> anyhow::Result<u64> {
    let mut ticks = 0;
    for pid in others.chain([Some(std::process::id())]) {
        let pid = pid.context("a process has ended")?;
        let stat = procfs::process::Process::new(i32::try_from(pid)?)?.stat()?;
        ticks += stat.utime + stat.stime;
    }
    Ok(host::process::ticks_to_ms(ticks) * 1_000)
}
