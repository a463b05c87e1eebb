//! BPF programs on links, as Cilium attaches them.

use std::ffi::CStr;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};

use super::Namespace;

/// linux/bpf.h.
const BPF_PROG_LOAD: libc::c_long = 5;
const BPF_LINK_CREATE: libc::c_long = 28;
const BPF_LINK_DETACH: libc::c_long = 34;
const BPF_PROG_TYPE_SCHED_CLS: u32 = 3;
const BPF_TCX_INGRESS: u32 = 46;

/// `r0 = -1; exit`: each packet goes on as it would without the program.
const PASS_ON: [u64; 2] = [0xffff_ffff_0000_00b7, 0x95];

/// The parts of `union bpf_attr` for the two commands.
#[repr(C)]
struct Load {
    kind: u32,
    instructions: u32,
    first_instruction: u64,
    license: u64,
}

#[repr(C)]
struct Attach {
    program: i32,
    link: u32,
    place: u32,
    flags: u32,
}

/// A program on a link.
pub struct Attached(OwnedFd);

impl Drop for Attached {
    // Closing is not enough: a child that another test has just forked holds a copy of the descriptor.
    fn drop(&mut self) {
        assert_eq!(
            bpf(BPF_LINK_DETACH, &self.0.as_raw_fd()),
            0,
            "the program is detached"
        );
    }
}

/// Attaches a program to what a link receives (tcx), until the result is dropped. None: Linux before 6.6, or this
/// machine allows no programs.
pub fn attach(namespace: &Namespace, link: &'static CStr) -> Option<Attached> {
    namespace.run(move |_| {
        let load = Load {
            kind: BPF_PROG_TYPE_SCHED_CLS,
            instructions: PASS_ON.len() as u32,
            first_instruction: PASS_ON.as_ptr().expose_provenance() as u64,
            license: c"GPL".as_ptr().expose_provenance() as u64,
        };
        let program = create(BPF_PROG_LOAD, &load)?;
        let attach = Attach {
            program: program.as_raw_fd(),
            link: index(link),
            place: BPF_TCX_INGRESS,
            flags: 0,
        };
        create(BPF_LINK_CREATE, &attach).map(Attached)
    })
}

#[expect(unsafe_code, reason = "the descriptor comes from a raw system call")]
fn create<T>(command: libc::c_long, attributes: &T) -> Option<OwnedFd> {
    let descriptor = bpf(command, attributes);
    // SAFETY: both commands give a new descriptor.
    (descriptor >= 0).then(|| unsafe { OwnedFd::from_raw_fd(descriptor as i32) })
}

#[expect(unsafe_code, reason = "no library has it without a loader around it")]
fn bpf<T>(command: libc::c_long, attributes: &T) -> libc::c_long {
    // SAFETY: the kernel reads `attributes`, whose size it is given, and constants that they point to.
    unsafe {
        libc::syscall(
            libc::SYS_bpf,
            command,
            &raw const *attributes,
            std::mem::size_of::<T>(),
        )
    }
}

#[expect(unsafe_code, reason = "no library has it for a name alone")]
fn index(link: &CStr) -> u32 {
    // SAFETY: it reads a text that ends with a zero.
    unsafe { libc::if_nametoindex(link.as_ptr()) }
}
