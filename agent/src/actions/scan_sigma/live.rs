//! What the running host knows about the processes and files that its audit log names.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;

use host::confined::Fence;
use host::process;
use host::table::text;
use rulesets::logs::{FileId, Host, Program};

/// The most bytes of a parent's command line, which is copied for each child.
const LINE_BYTES_MAX: usize = 16 << 10;

pub(super) struct Live<'a> {
    fence: &'a Fence,
    boot_ms: Option<u64>,
    /// The running processes that were asked for.
    programs: RefCell<BTreeMap<i32, Program>>,
}

impl<'a> Live<'a> {
    pub fn new(fence: &'a Fence) -> Live<'a> {
        Live {
            fence,
            boot_ms: process::tick_zero_ms().ok(),
            programs: RefCell::default(),
        }
    }
}

impl Host for Live<'_> {
    fn program(&self, pid: i32) -> Option<Program> {
        if let Some(known) = self.programs.borrow().get(&pid) {
            return Some(known.clone());
        }
        let process = process::read(pid)?;
        let program = Program {
            since_ms: self.boot_ms? + process::ticks_to_ms(process.start_ticks),
            image: match process.kernel_thread {
                true => String::new(),
                false => text(&process::executable(pid)?.path),
            },
            called: super::processes::called(&process),
            line: process::command_text(pid)
                .ok()
                .filter(|line| line.len() <= LINE_BYTES_MAX),
            uid: process::uid(pid),
        };
        self.programs.borrow_mut().insert(pid, program.clone());
        Some(program)
    }

    fn file_id(&self, path: &str) -> Option<FileId> {
        host::files::audit_id(Path::new(path), self.fence)
    }
}
