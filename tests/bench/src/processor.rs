//! Processor time, which is steadier than the clock on a shared machine.

use anyhow::Context as _;

/// The time that these processes, their children and this process have used so far, in user and kernel mode.
pub fn used_us(others: impl Iterator<Item = Option<u32>>) -> anyhow::Result<u64> {
    let own = procfs::process::Process::myself()?.stat()?;
    Ok(host::process::ticks_to_ms(own.utime + own.stime) * 1_000 + used_by_others_us(others)?)
}

/// The same without this process.
pub fn used_by_others_us(others: impl Iterator<Item = Option<u32>>) -> anyhow::Result<u64> {
    let others: Vec<u32> = others.collect::<Option<_>>().context("a process has ended")?;
    let mut ticks = 0;
    // A process that ends meanwhile is counted by its parent, from the next call on.
    for stat in procfs::process::all_processes()?.filter_map(|process| process.ok()?.stat().ok()) {
        if [stat.pid, stat.ppid]
            .iter()
            .any(|pid| others.contains(&pid.unsigned_abs()))
        {
            ticks += stat.utime + stat.stime + (stat.cutime + stat.cstime).unsigned_abs();
        }
    }
    Ok(host::process::ticks_to_ms(ticks) * 1_000)
}
