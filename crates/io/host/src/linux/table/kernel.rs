//! The table `kernel`. It compares the kernel's lists with each other, which shows a rootkit that edits only one.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;

use catalogue::table::kernel::KernelItem as Row;
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, geteuid, getpid, pidfd_open};

use super::system::helpers;
use super::{Gaps, Query, Rows, Stop, text};
use crate::confined::{code, code_of_io};
use crate::linux::{bpf, netlink};
use crate::running::{self, HIDDEN, Running};
use crate::{ActionError, process};

/// The bits of `/proc/sys/kernel/tainted`, from the lowest.
const TAINTS: [(&str, &str); 20] = [
    ("P", "a proprietary module was loaded"),
    ("F", "a module was loaded by force"),
    ("S", "the system is out of its specification"),
    ("R", "a module was unloaded by force"),
    ("M", "the processor reported a machine check"),
    ("B", "a bad page was found"),
    ("U", "a program asked for the taint"),
    ("D", "the kernel had an oops"),
    ("A", "an ACPI table was overridden"),
    ("W", "the kernel issued a warning"),
    ("C", "a staging driver was loaded"),
    ("I", "a bug of the firmware is worked around"),
    ("O", "a module from outside the kernel's tree was loaded"),
    ("E", "an unsigned module was loaded"),
    ("L", "a soft lockup occurred"),
    ("K", "the kernel was patched while it ran"),
    ("X", "a taint of the distribution"),
    ("T", "the layout of structures is randomised"),
    ("N", "a test ran in the kernel"),
    ("J", "a debugging command changed a device"),
];

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Row>) -> Result<(), Stop> {
    let gaps = rows.gaps();
    let mut found = vec![Row {
        kind: "kernel",
        name: text(rustix::system::uname().release().to_bytes()),
        detail: read_text("/proc/cmdline", gaps).unwrap_or_default(),
        ..Row::default()
    }];
    found.extend(
        read_number("/proc/sys/kernel/tainted", gaps)
            .into_iter()
            .flat_map(taints),
    );
    found.extend(modules(
        Path::new("/proc/modules"),
        Path::new("/sys/module"),
        gaps,
    ));
    found.extend(programs(gaps));
    found.extend(helpers::read(query, gaps));
    if query.wants("kind", "hidden_process") {
        found.extend(hidden_processes(gaps)?);
    }
    found.into_iter().try_for_each(|row| rows.push(row))
}

fn taints(bits: u64) -> impl Iterator<Item = Row> {
    (0..64).filter(move |bit| bits >> bit & 1 == 1).map(|bit: usize| {
        let (name, detail) = match TAINTS.get(bit) {
            Some((letter, meaning)) => ((*letter).to_owned(), *meaning),
            None => (format!("bit {bit}"), ""),
        };
        Row {
            kind: "taint",
            name,
            detail: detail.to_owned(),
            ..Row::default()
        }
    })
}

fn modules(list: &Path, folders: &Path, gaps: &mut Gaps) -> Vec<Row> {
    let listed = match std::fs::read(list) {
        Ok(listed) => text(&listed),
        // The kernel loads no modules.
        Err(error) if error.kind() == ErrorKind::NotFound => return Vec::new(),
        Err(error) => {
            gaps.add(list, code_of_io(&error));
            return Vec::new();
        }
    };
    let mut rows = Vec::new();
    for line in listed.lines() {
        match module(line) {
            Some(row) => rows.push(row),
            None => gaps.add(list, "malformed"),
        }
    }
    // Only a module that was loaded has `initstate`. The other folders are of parts that are built in.
    let entries = std::fs::read_dir(folders).map_err(|error| gaps.add(folders, code_of_io(&error)));
    for entry in entries.into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_loaded = || entry.path().join("initstate").exists();
        // The second look at the list rules out a module that was loaded just now.
        let is_listed_now = || {
            let now = text(&std::fs::read(list).unwrap_or_default());
            now.lines().any(|line| line.split(' ').next() == Some(&name))
        };
        if !rows.iter().any(|row| row.name == name) && is_loaded() && !is_listed_now() && is_loaded() {
            rows.push(Row {
                kind: "hidden_module",
                name,
                ..Row::default()
            });
        }
    }
    rows
}

/// `name size references used,by, state address (taints)`
fn module(line: &str) -> Option<Row> {
    let mut fields = line.split(' ');
    let (name, size) = (fields.next()?, fields.next()?.parse().ok()?);
    let (used_by, state) = (fields.nth(1)?, fields.next()?);
    let used_by = used_by
        .split(',')
        .filter(|name| !matches!(*name, "" | "-" | "[permanent]"));
    Some(Row {
        kind: "module",
        name: name.to_owned(),
        detail: fields
            .nth(1)
            .map_or_else(|| state.to_owned(), |taints| format!("{state} {taints}")),
        size: Some(size),
        used_by: Some(used_by.map(str::to_owned).collect()),
        ..Row::default()
    })
}

fn programs(gaps: &mut Gaps) -> Vec<Row> {
    let boot_ms = process::tick_zero_ms()
        .map_err(|code| gaps.add("/proc/stat", code))
        .ok();
    let programs = bpf::programs().map_err(|error| gaps.add("BPF programs", code(error)));
    let row = |program: bpf::Program| Row {
        kind: "bpf",
        name: netlink::text(&program.name),
        detail: program.kind(),
        program_id: Some(program.id),
        tag: Some(hex::encode(program.tag)),
        uid: Some(program.uid),
        loaded_ms: boot_ms.map(|boot_ms| boot_ms + program.loaded_ns / 1_000_000),
        ..Row::default()
    };
    programs.into_iter().flatten().map(row).collect()
}

fn hidden_processes(gaps: &mut Gaps) -> Result<Vec<Row>, ActionError> {
    let is_own_view = std::fs::read_link("/proc/self")
        .is_ok_and(|own| own == Path::new(&getpid().as_raw_pid().to_string()));
    let Some(pid_max) = read_number("/proc/sys/kernel/pid_max", gaps) else {
        return Ok(Vec::new());
    };
    if !is_own_view {
        gaps.add("hidden processes", "other_namespace");
        return Ok(Vec::new());
    }
    let covered = running::all()?
        .filter_map(Result::err)
        .filter(|(_, code)| *code == HIDDEN);
    let mut rows: Vec<_> = covered
        .map(|(pid, _)| hidden(pid, "its folder in /proc is covered"))
        .collect();
    let unlisted = unlisted(1..i32::try_from(pid_max).unwrap_or(i32::MAX), process::pids);
    let unlisted = unlisted.map_err(|error| ActionError::io("listing /proc", &error))?;
    // With the mount option `hidepid`, only root sees the processes of others.
    if !unlisted.is_empty() && !geteuid().is_root() {
        gaps.add("hidden processes", "denied");
        return Ok(rows);
    }
    rows.extend(
        unlisted
            .into_iter()
            .map(|pid| hidden(pid, "/proc does not list it")),
    );
    Ok(rows)
}

/// Asks for every id. A process is unlisted if it answers before and after a listing that lacks it.
fn unlisted(
    ids: std::ops::Range<i32>,
    list: impl Fn() -> std::io::Result<Vec<i32>>,
) -> std::io::Result<Vec<i32>> {
    let mut alive: Vec<i32> = ids.filter(|pid| running::answers(*pid)).collect();
    // A listing can miss a process while others end, so two are asked.
    for _ in 0..2 {
        let listed: BTreeSet<i32> = list()?.into_iter().collect();
        alive.retain(|pid| !listed.contains(pid) && is_process(*pid) && running::answers(*pid));
    }
    Ok(alive)
}

/// Threads have ids too, and `/proc` does not list them.
fn is_process(pid: i32) -> bool {
    match Pid::from_raw(pid).map(|pid| pidfd_open(pid, PidfdFlags::empty())) {
        Some(Ok(_)) => true,
        // Before Linux 5.3, or forbidden.
        Some(Err(Errno::NOSYS | Errno::PERM)) => std::fs::read(format!("/proc/{pid}/status"))
            .map_or(true, |status| {
                text(&status).contains(&format!("\nTgid:\t{pid}\n"))
            }),
        _ => false,
    }
}

fn hidden(pid: i32, how: &str) -> Row {
    let running = Running::open(pid).ok();
    let exe = running.as_ref().and_then(|running| running.executable().ok());
    Row {
        kind: "hidden_process",
        detail: how.to_owned(),
        pid: Some(pid),
        start_ticks: running.as_ref().map(|running| running.process.start_ticks),
        name: running.map(|running| running.process.name).unwrap_or_default(),
        exe: exe.map(|exe| text(&exe.path)),
        ..Row::default()
    }
}

fn read_text(path: &str, gaps: &mut Gaps) -> Option<String> {
    let bytes = std::fs::read(path).map_err(|error| gaps.add(path, code_of_io(&error)));
    Some(text(bytes.ok()?.trim_ascii()))
}

fn read_number(path: &str, gaps: &mut Gaps) -> Option<u64> {
    read_text(path, gaps)?
        .parse()
        .map_err(|_| gaps.add(path, "malformed"))
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kernel_modules_that_the_list_lacks_are_hidden() {
        let folder = tempfile::tempdir().expect("a folder");
        let (list, folders) = (folder.path().join("modules"), folder.path().join("module"));
        let lines = "nf_nat 65536 2 nft_nat,xt_nat, Live 0x0\nextra 4096 0 - Live 0x0 (OE)\nbroken\n";
        std::fs::write(&list, lines).expect("written");
        for (name, file) in [
            ("nf_nat", "initstate"),
            ("printk", "uevent"),
            ("quiet", "initstate"),
        ] {
            std::fs::create_dir_all(folders.join(name)).expect("made");
            std::fs::write(folders.join(name).join(file), "live\n").expect("written");
        }
        let mut gaps = Gaps::default();
        let rows = modules(&list, &folders, &mut gaps);
        let seen: Vec<_> = rows
            .iter()
            .map(|row| (row.kind, &*row.name, &*row.detail))
            .collect();
        let expected = [
            ("module", "nf_nat", "Live"),
            ("module", "extra", "Live (OE)"),
            ("hidden_module", "quiet", ""),
        ];
        assert_eq!(seen, expected);
        assert_eq!(
            rows[0].used_by,
            Some(vec!["nft_nat".to_owned(), "xt_nat".to_owned()])
        );
        assert_eq!(Vec::from_iter(gaps.all.iter().map(|gap| gap.code)), ["malformed"]);
    }

    #[test]
    fn kernel_taints_are_named_by_bit() {
        let names: Vec<_> = taints(1 << 12 | 1 << 13 | 1 << 40).map(|row| row.name).collect();
        assert_eq!(names, ["O", "E", "bit 40"]);
    }

    #[test]
    fn kernel_finds_an_unlisted_process_and_no_thread() {
        let (own, thread) = (getpid().as_raw_pid(), rustix::thread::gettid().as_raw_pid());
        let ids = own.min(thread)..own.max(thread) + 1;
        let without_own = || Ok(process::pids()?.into_iter().filter(|pid| *pid != own).collect());
        assert_eq!(unlisted(ids.clone(), without_own).expect("lists"), [own]);
        assert_eq!(unlisted(ids, process::pids).expect("lists"), [0; 0]);
    }
}
