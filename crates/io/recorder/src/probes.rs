//! Loads the probes into the kernel. They stay there until this process drops them or ends.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd as _, AsRawFd as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;

use aya::maps::{Map, MapData, RingBuf};
use aya::programs::{Program, ProgramError};
use aya::{Btf, Ebpf, EbpfLoader, VerifierLogLevel};
use memmap2::{MmapOptions, MmapRaw};
use rustix::process::{Resource, Rlimit, setrlimit};

use crate::{Cause, Error};

/// A program of probes/probes.c, and where it is attached.
pub(crate) type Hook = (&'static str, &'static str);

/// Without these, no event can be attributed.
const PROCESSES: &[Hook] = &[
    ("cordon_exit", "sched_process_exit"),
    ("cordon_fork", "sched_process_fork"),
    ("cordon_exec", "sched_process_exec"),
    ("cordon_receive", "tcp_rcv_space_adjust"),
];

/// Files and connections. These hooks also see io_uring and 32-bit programs, and cost other system calls nothing.
pub(crate) const FUNCTIONS: &[Hook] = &[
    ("cordon_connect", "tcp_connect"),
    ("cordon_udp", "inet_dgram_connect"),
    ("cordon_accept", "security_sock_graft"),
    ("cordon_open", "do_filp_open"),
    ("cordon_rename", "security_path_rename"),
    ("cordon_renamed", "do_renameat2"),
    ("cordon_delete", "security_path_unlink"),
    ("cordon_deleted", "do_unlinkat"),
];

/// Files and connections, where [`FUNCTIONS`] do not work.
pub(crate) const SYSTEM_CALLS: &[Hook] = &[("cordon_call", "sys_exit")];

const OBJECT: Option<&[u8]> = if cfg!(target_arch = "x86_64") {
    Some(aya::include_bytes_aligned!("../probes/x86_64.o"))
} else if cfg!(target_arch = "aarch64") {
    Some(aya::include_bytes_aligned!("../probes/aarch64.o"))
} else {
    None
};

/// The kernel gives its first PID namespace this number.
const FIRST_NAMESPACE_INODE: u64 = 0xEFFF_FFFC;
const REASON_CHARS_MAX: usize = 400;

pub(crate) struct Probes {
    pub ring: RingBuf<MapData>,
    ebpf: Ebpf,
    shared: MmapRaw,
    /// For each program, the file in /proc with its statistics.
    statistics: Vec<File>,
}

/// The start of `struct shared`. It is mapped into memory, so the running recorder needs no `bpf` call.
#[repr(C)]
struct Shared {
    namespace_inode: AtomicU64,
    recorder_pid: AtomicU64,
    agent_pid: AtomicU64,
    is_recording: AtomicU64,
    lost: AtomicU64,
}

impl Probes {
    /// Attaches the hooks for processes, and returns the kernel's types for further hooks.
    /// Until [`Probes::start`], the probes see only the children of this process.
    pub fn load(agent_pid: Option<i32>) -> Result<(Probes, Btf), Error> {
        let object = OBJECT.ok_or_else(|| {
            Error::Refused("the recorder needs an x86-64 or 64-bit ARM processor".to_owned())
        })?;
        // Only Linux 5.10 counts maps against this limit. If it stays too low there, loading fails and says so.
        let _ = setrlimit(
            Resource::Memlock,
            Rlimit {
                current: None,
                maximum: None,
            },
        );
        // A new loader has its own copy of the kernel's types. That one is dropped first, which halves the peak of memory.
        let mut loader = EbpfLoader::new();
        loader.btf(None).verifier_log_level(VerifierLogLevel::STATS);
        let btf = Btf::from_sys_fs()
            .map_err(|error| refusal("the recorder needs Linux 5.10 or later with BTF", &error))?;
        let loaded = { loader }.btf(Some(&btf)).load(object);
        let attached = loaded.map_err(Cause::from).and_then(|ebpf| {
            let mut probes = Probes::new(ebpf, agent_pid)?;
            probes.attach(PROCESSES, &btf)?;
            Ok(probes)
        });
        let needs = "the kernel refuses the probes, which need Linux 5.10 or later, root, and no `lockdown=confidentiality`";
        Ok((attached.map_err(|error| refusal(needs, &*error))?, btf))
    }

    /// After an error, some of the hooks may be attached.
    pub fn attach(&mut self, hooks: &[Hook], btf: &Btf) -> Result<(), ProgramError> {
        hooks
            .iter()
            .try_for_each(|(name, place)| match self.program(name) {
                Program::RawTracePoint(program) => {
                    program.load().and_then(|()| program.attach(place)).map(drop)
                }
                Program::BtfTracePoint(program) => {
                    program.load(place, btf).and_then(|()| program.attach()).map(drop)
                }
                Program::FEntry(program) => {
                    program.load(place, btf).and_then(|()| program.attach()).map(drop)
                }
                Program::FExit(program) => program.load(place, btf).and_then(|()| program.attach()).map(drop),
                _ => Err(ProgramError::UnexpectedProgramType),
            })
    }

    /// Whether [`FUNCTIONS`] are safe here. When process 1 of a PID namespace ends, it waits for all others. If one of
    /// them holds such a hook, Debian's Linux 6.1 deadlocks: removing the hook waits for every process that is ending.
    pub fn may_hook_functions(&self) -> bool {
        self.shared().namespace_inode.load(SeqCst) == FIRST_NAMESPACE_INODE
    }

    /// Removes those of [`FUNCTIONS`] that are loaded.
    pub fn detach_functions(&mut self) -> Result<(), ProgramError> {
        FUNCTIONS
            .iter()
            .try_for_each(|(name, _)| match self.program(name) {
                Program::FEntry(program) if program.fd().is_ok() => program.unload(),
                Program::FExit(program) if program.fd().is_ok() => program.unload(),
                _ => Ok(()),
            })
    }

    /// Widens the scope to the whole PID namespace, and returns the ids of the loaded programs.
    pub fn start(&mut self) -> Result<Vec<u32>, Cause> {
        let mut ids = Vec::new();
        for (_, program) in self.ebpf.programs() {
            let Ok(loaded) = program.fd() else { continue };
            ids.push(program.info()?.id());
            self.statistics.push(File::open(format!(
                "/proc/self/fdinfo/{}",
                loaded.as_fd().as_raw_fd()
            ))?);
        }
        self.shared().is_recording.store(1, SeqCst);
        Ok(ids)
    }

    /// How many messages found no room so far.
    pub fn lost(&self) -> u64 {
        self.shared().lost.load(SeqCst)
    }

    /// How often the kernel has skipped a probe because a preempted task was in it. Linux 5.10 skips none.
    pub fn skipped(&self) -> io::Result<u64> {
        let read = |file: &File| {
            let mut bytes = [0; 1024];
            let length = file.read_at(&mut bytes, 0)?;
            let text = String::from_utf8_lossy(&bytes[..length]);
            let count = text
                .lines()
                .find_map(|line| line.strip_prefix("recursion_misses:"));
            count.map_or(Ok(0), |count| {
                count.trim().parse::<u64>().map_err(io::Error::other)
            })
        };
        self.statistics.iter().map(read).sum()
    }

    fn new(mut ebpf: Ebpf, agent_pid: Option<i32>) -> Result<Probes, Cause> {
        let Some(Map::Array(shared)) = ebpf.map("shared") else {
            unreachable!("probes.c has this array")
        };
        let probes = Probes {
            shared: MmapOptions::new()
                .len(size_of::<Shared>())
                .map_raw(&shared.fd().as_fd())?,
            ring: ebpf.take_map("ring").expect("probes.c has this map").try_into()?,
            ebpf,
            statistics: Vec::new(),
        };
        let shared = probes.shared();
        shared
            .namespace_inode
            .store(std::fs::metadata("/proc/self/ns/pid")?.ino(), SeqCst);
        shared.recorder_pid.store(std::process::id().into(), SeqCst);
        shared
            .agent_pid
            .store(agent_pid.unwrap_or(0).unsigned_abs().into(), SeqCst);
        Ok(probes)
    }

    fn program(&mut self, name: &str) -> &mut Program {
        self.ebpf
            .program_mut(name)
            .expect("probes.c has the program of each hook")
    }

    #[expect(unsafe_code, reason = "the memory is shared with the kernel")]
    fn shared(&self) -> &Shared {
        // SAFETY: the mapping is writable, aligned to a page and large enough, and lives as long as `self`. All fields
        // are atomics, for which any bytes are valid.
        unsafe { &*self.shared.as_ptr().cast() }
    }
}

/// One line with the error and its causes.
fn refusal(summary: &str, error: &(dyn std::error::Error + 'static)) -> Error {
    let causes = std::iter::successors(Some(error), |error| error.source());
    let text = causes.fold(summary.to_owned(), |text, cause| format!("{text}: {cause}"));
    Error::Refused(text.replace('\n', " ").chars().take(REASON_CHARS_MAX).collect())
}
