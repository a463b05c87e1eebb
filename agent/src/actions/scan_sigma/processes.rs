//! Each running process is an event of the category `process_creation`, however long ago it started.

use host::process::{self, Process};
use host::{ActionError, ExactPath, Refusal};
use rulesets::sigma::{Event, UNKNOWN_FOLDER};

use super::Search;
use super::verdicts::{OWN_PROCESSES, Place};
use crate::actions::scan_indicators::processes::{is_running, running};

pub(super) fn search(search: &mut Search) -> Result<(), ActionError> {
    let boot_ms = process::tick_zero_ms().ok();
    for process in running()? {
        search.rest().map_err(|_| ActionError::cancelled())?;
        match test(search, &process, boot_ms) {
            Err(code) if is_running(&process) => {
                search.skip(process::place(process.pid).as_bytes(), code);
            }
            _ => {}
        }
    }
    Ok(())
}

/// A process whose program is hidden is tested with its other fields, and is a gap.
fn test(search: &mut Search, process: &Process, boot_ms: Option<u64>) -> Result<(), Refusal> {
    let (pid, ppid) = (process.pid, process.ppid);
    let text = |bytes: &[u8]| ExactPath::new(bytes).path;
    let (program, line) = (process::executable(pid), process::command_text(pid)?);
    let folder = process::working_folder(pid);
    let at_ms = boot_ms.map(|boot_ms| boot_ms + process::ticks_to_ms(process.start_ticks));
    let mut event = Event::new(OWN_PROCESSES, at_ms, &line);
    let parent = process::read(ppid);
    let has_parent = ppid != 0 && !parent.as_ref().is_some_and(|parent| parent.kernel_thread);
    for (name, value) in [
        ("Image", program.as_ref().map(|program| text(&program.path))),
        ("CommandLine", Some(line)),
        ("CurrentDirectory", folder.map(|path| text(&path))),
        ("User", search.owners.of_process(pid)),
        ("ProcessId", Some(pid.to_string())),
        ("ParentProcessId", Some(ppid.to_string())),
        (
            "ParentImage",
            process::executable(ppid).map(|parent| text(&parent.path)),
        ),
        ("ParentCommandLine", process::command_text(ppid).ok()),
        ("ParentUser", search.owners.of_process(ppid)),
    ] {
        match value {
            Some(value) => event.add(name, &value),
            None if (has_parent || !name.starts_with("Parent")) && is_running(process) => {
                event.mark_unknown(name);
            }
            None => {}
        }
    }
    #[cfg(windows)]
    {
        process::sysmon_fields(pid)
            .iter()
            .for_each(|(name, value)| event.add(name, value));
        event.mark_absent_unknown();
    }
    #[cfg(target_os = "linux")]
    for (name, alias) in [
        ("Image", called(process)),
        ("ParentImage", parent.as_ref().and_then(called)),
    ] {
        alias.iter().for_each(|alias| event.add_alias(name, alias));
    }
    let path = program.as_ref().map_or(&[][..], |program| &program.path);
    search.verdicts.test(&[event], Place::Process(process, path));
    program.map(drop).ok_or("denied")
}

/// The link or script by which a process was started. The kernel keeps the first 15 bytes of its name.
pub(super) fn called(process: &Process) -> Option<String> {
    // An interpreter and its option stand before a script.
    process::arguments(process.pid)
        .into_iter()
        .take(3)
        .find_map(|path| {
            let name = path
                .rsplit('/')
                .next()
                .filter(|name| values::first_bytes(name, 15) == process.name)?;
            Some(if path.starts_with('/') {
                path.clone()
            } else {
                format!("{UNKNOWN_FOLDER}/{name}")
            })
        })
}
