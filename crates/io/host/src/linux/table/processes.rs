//! The table `processes`.

use std::collections::{BTreeSet, HashMap};

use catalogue::table::processes::Process as Row;
use catalogue::table::{LIST_BYTES_MAX, TEXT_BYTES_MAX};

use super::{Gaps, Query, Rows, Stop, text};
use crate::owners::Owners;
use crate::process::{self, ProgramHashes, ticks_to_ms};
use crate::running::{self, GONE, Running};
use crate::{ActionError, ExactPath, Refusal, containers};

/// The most ancestors in a row.
const ANCESTORS_MAX: usize = 32;
/// The most bytes of a process's map of memory.
const MAPS_BYTES_MAX: usize = 16 << 20;

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Row>) -> Result<(), Stop> {
    let mut reader = Reader {
        query,
        boot_ms: process::tick_zero_ms().map_err(|code| ActionError::new(code, "cannot read /proc/stat"))?,
        owners: Owners::read(),
        hashes: ProgramHashes::default(),
        parents: HashMap::new(),
        groups: HashMap::new(),
    };
    let mut unread = Vec::new();
    let wanted = running::within(&query.fence)?
        .filter_map(|running| running.map_err(|problem| unread.push(problem)).ok())
        .filter(|running| query.wants("pid", running.process.pid));
    // One more byte shows that a command line is too long, and another is for the zero that ends it.
    let outcome = running::with_commands(wanted, TEXT_BYTES_MAX + 2).try_for_each(|(running, command)| {
        match reader.row(&running, command, rows.gaps()) {
            Ok(row) => rows.push(row),
            Err(code) => {
                rows.gaps().add_of_process(running.process.pid, "status", code);
                Ok(())
            }
        }
    });
    for (pid, code) in unread {
        rows.gaps().add_of_process(pid, "stat", code);
    }
    outcome
}

struct Reader<'a> {
    query: &'a Query<'a>,
    boot_ms: u64,
    owners: Owners,
    hashes: ProgramHashes,
    /// The name and the parent of each process that was read.
    parents: HashMap<i32, Option<(String, i32)>>,
    /// The container and the path for each text of control groups. Many processes have the same.
    groups: HashMap<String, (String, String)>,
}

impl Reader<'_> {
    fn row(
        &mut self,
        running: &Running,
        command: Result<Vec<u8>, Refusal>,
        gaps: &mut Gaps,
    ) -> Result<Row, Refusal> {
        let process = &running.process;
        self.parents
            .insert(process.pid, Some((process.name.clone(), process.ppid)));
        let mut row = Row {
            pid: process.pid,
            parent: process.ppid,
            name: process.name.clone(),
            state: process.state.to_string(),
            start_time: (self.boot_ms + ticks_to_ms(process.start_ticks)) / 1000,
            start_ticks: process.start_ticks,
            user_time: ticks_to_ms(process.user_ticks),
            system_time: ticks_to_ms(process.system_ticks),
            resident_size: process.resident_pages.saturating_mul(procfs::page_size()),
            threads: process.threads,
            kernel_thread: process.kernel_thread,
            ancestors: self.ancestors(process.ppid),
            ..Row::default()
        };
        if running.runs_a_program() {
            self.add_program(running, command, &mut row, gaps);
        }
        // This comes last. If it succeeds, all that was read before by the id belongs to this process.
        if !process.kernel_thread {
            let status = running.status()?;
            (row.uid, row.euid, row.gid, row.egid) = (status.uid, status.euid, status.gid, status.egid);
            row.tracer = status.tracer;
        }
        row.user = self.owners.name(row.euid);
        Ok(row)
    }

    fn add_program(
        &mut self,
        running: &Running,
        command: Result<Vec<u8>, Refusal>,
        row: &mut Row,
        gaps: &mut Gaps,
    ) {
        let (query, pid) = (self.query, running.process.pid);
        let mut cells = Cells { pid, gaps };
        if let Some(mut command) = cells.read("cmdline", command) {
            command.truncate(
                command
                    .iter()
                    .rposition(|byte| *byte != 0)
                    .map_or(0, |last| last + 1),
            );
            command
                .iter_mut()
                .filter(|byte| **byte == 0)
                .for_each(|byte| *byte = b' ');
            row.cmdline = text(&command);
        }
        if let Some(cgroups) = cells.read("cgroup", running.cgroups()) {
            let parsed = self.groups.entry(cgroups).or_insert_with_key(|cgroups| {
                let (id, path) = (containers::short_id(cgroups), containers::cgroup_path(cgroups));
                (id.to_owned(), path.to_owned())
            });
            (row.container, row.cgroup_path) = parsed.clone();
        }
        if !query.wants("container", row.container.as_str()) {
            return;
        }
        if let Some(known) = query.fence.container_with_id(&row.container) {
            row.container_name = Some(known.name());
            row.escaped = known.has_lost(running).then_some(true);
        }
        if let Some(exe) = cells.read("exe", running.executable()) {
            let path = ExactPath::new(&exe.path);
            (row.exe, row.exe_base64) = (path.path, path.path_base64);
            row.on_disk = Some(!exe.deleted);
            row.in_memory = exe.deleted && exe.path.starts_with(b"/memfd:");
            // It needs the same right as the program, so a refusal would only repeat the gap.
            row.cwd = text(&cells.read("cwd", running.link("cwd")).unwrap_or_default());
            if query.includes("hash") {
                let hash = self.hashes.of(pid, &query.cancel);
                row.sha256 = cells.read(
                    "exe",
                    hash.map_err(|code| if code == "not_found" { GONE } else { code }),
                );
            }
        }
        if query.includes("environment") {
            let variables = match query.secrets {
                Some(_) => Err("secret"),
                None => environment(running),
            };
            row.environment = cells.read("environ", variables);
        }
        if query.includes("open_files") {
            row.open_files = cells.read("fd", open_files(running));
        }
        if query.includes("libraries") {
            row.libraries = cells.read("maps", libraries(running, &row.exe));
        }
    }

    fn ancestors(&mut self, mut pid: i32) -> Vec<String> {
        let mut names = Vec::new();
        while pid != 0 && names.len() < ANCESTORS_MAX {
            let read = || process::read(pid).map(|process| (process.name, process.ppid));
            let Some((name, parent)) = self.parents.entry(pid).or_insert_with(read) else {
                break;
            };
            names.push(name.clone());
            pid = *parent;
        }
        names
    }
}

/// Turns the errors of one process into gaps.
struct Cells<'a> {
    pid: i32,
    gaps: &'a mut Gaps,
}

impl Cells<'_> {
    fn read<T>(&mut self, file: &str, cell: Result<T, Refusal>) -> Option<T> {
        cell.map_err(|code| self.gaps.add_of_process(self.pid, file, code))
            .ok()
    }
}

fn environment(running: &Running) -> Result<Vec<String>, Refusal> {
    // More is read than a cell takes, so that the cut is noticed.
    let bytes = running.read_from_memory("environ", 4 * LIST_BYTES_MAX)?;
    let variables = bytes
        .split(|byte| *byte == 0)
        .filter(|variable| !variable.is_empty());
    Ok(variables.map(text).collect())
}

fn open_files(running: &Running) -> Result<Vec<String>, Refusal> {
    let mut paths = BTreeSet::new();
    running.descriptors(|_, target| {
        if target.starts_with(b"/") {
            paths.insert(text(target));
        }
    })?;
    Ok(paths.into_iter().collect())
}

/// A line of `maps` is `address perms offset dev inode path`.
fn libraries(running: &Running, exe: &str) -> Result<Vec<String>, Refusal> {
    let maps = running.read_from_memory("maps", MAPS_BYTES_MAX)?;
    if maps.len() == MAPS_BYTES_MAX {
        return Err("too_large");
    }
    let code = maps.split(|byte| *byte == b'\n').filter_map(|line| {
        let mut fields = line.splitn(6, |byte| *byte == b' ');
        let (rights, path) = (fields.nth(1)?, fields.nth(3)?.trim_ascii_start());
        (rights.contains(&b'x') && path.starts_with(b"/")).then(|| text(path))
    });
    let others = code.filter(|path| path.strip_suffix(" (deleted)").unwrap_or(path) != exe);
    Ok(others.collect::<BTreeSet<_>>().into_iter().collect())
}
