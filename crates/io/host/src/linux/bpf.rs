//! The BPF programs that are loaded, by bpf(2).

use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};

use rustix::io::Errno;

const BPF_PROG_GET_NEXT_ID: libc::c_long = 11;
const BPF_PROG_GET_FD_BY_ID: libc::c_long = 13;
const BPF_OBJ_GET_INFO_BY_FD: libc::c_long = 15;

/// `enum bpf_prog_type` of linux/bpf.h.
const TYPES: &str = "unspec socket_filter kprobe sched_cls sched_act tracepoint xdp perf_event cgroup_skb cgroup_sock \
    lwt_in lwt_out lwt_xmit sock_ops sk_skb cgroup_device sk_msg raw_tracepoint cgroup_sock_addr lwt_seg6local \
    lirc_mode2 sk_reuseport flow_dissector cgroup_sysctl raw_tracepoint_writable cgroup_sockopt tracing struct_ops ext \
    lsm sk_lookup syscall netfilter";

/// The start of `struct bpf_prog_info`.
#[repr(C)]
#[derive(Debug, Default)]
pub(crate) struct Program {
    kind: u32,
    pub id: u32,
    pub tag: [u8; 8],
    /// With lengths of 0, the kernel copies no instructions.
    instructions: [u64; 3],
    /// Nanoseconds since boot.
    pub loaded_ns: u64,
    pub uid: u32,
    maps: u32,
    map_ids: u64,
    pub name: [u8; 16],
}

/// The part of `union bpf_attr` for ids.
#[repr(C)]
#[derive(Default)]
struct ById {
    id: u32,
    next_id: u32,
    open_flags: u32,
}

/// The part of `union bpf_attr` for information about an object.
#[repr(C)]
struct Information {
    descriptor: i32,
    length: u32,
    address: u64,
}

impl Program {
    /// The name of its type, or the number of a newer one.
    pub(crate) fn kind(&self) -> String {
        let name = TYPES.split_whitespace().nth(self.kind as usize);
        name.map_or_else(|| self.kind.to_string(), str::to_owned)
    }
}

/// All programs. A kernel without BPF has none.
///
/// # Errors
/// The agent may not ask.
#[expect(
    unsafe_code,
    reason = "no library has these calls without a loader of programs around them"
)]
pub(crate) fn programs() -> rustix::io::Result<Vec<Program>> {
    let (mut programs, mut id) = (Vec::new(), 0);
    loop {
        let mut next = ById {
            id,
            ..ById::default()
        };
        // SAFETY: the command takes a `ById`, which holds no address.
        match unsafe { call(BPF_PROG_GET_NEXT_ID, &mut next) } {
            Ok(_) => id = next.next_id,
            Err(Errno::NOENT | Errno::NOSYS) => return Ok(programs),
            Err(error) => return Err(error),
        }
        // SAFETY: as above.
        let descriptor = match unsafe {
            call(
                BPF_PROG_GET_FD_BY_ID,
                &mut ById {
                    id,
                    ..ById::default()
                },
            )
        } {
            // SAFETY: the command gives a new descriptor.
            Ok(descriptor) => unsafe { OwnedFd::from_raw_fd(descriptor) },
            // It was unloaded meanwhile.
            Err(Errno::NOENT) => continue,
            Err(error) => return Err(error),
        };
        let mut program = Program::default();
        let mut information = Information {
            descriptor: descriptor.as_raw_fd(),
            length: size_of::<Program>() as u32,
            address: (&raw mut program).expose_provenance() as u64,
        };
        // SAFETY: the kernel writes at most `length` bytes into `program`, which is valid with any bytes.
        unsafe { call(BPF_OBJ_GET_INFO_BY_FD, &mut information) }?;
        programs.push(program);
    }
}

/// Calls bpf(2).
///
/// # Safety
/// `attributes` must be the command's part of `union bpf_attr`, and each address in it must be valid for the command.
#[expect(
    unsafe_code,
    reason = "no library has this call without a loader of programs around it"
)]
pub(crate) unsafe fn call<T>(command: libc::c_long, attributes: &mut T) -> rustix::io::Result<i32> {
    // SAFETY: the kernel is told the size of `attributes`, and the caller vouches for their content.
    let answer = unsafe { libc::syscall(libc::SYS_bpf, command, &raw mut *attributes, size_of::<T>()) };
    match i32::try_from(answer) {
        Ok(answer @ 0..) => Ok(answer),
        _ => Err(Errno::from_io_error(&std::io::Error::last_os_error()).unwrap_or(Errno::IO)),
    }
}
