//! Finds BPF programs that traffic control does not list (tcx, netkit), using `BPF_PROG_QUERY` of bpf(2).

use rustix::io::Errno;

const BPF_PROG_QUERY: libc::c_long = 16;

/// Where programs see packets before the firewall does: linux/bpf.h, `enum bpf_attach_type`.
const ATTACHED: [(u32, &str); 3] = [(46, "tcx"), (54, "netkit"), (55, "netkit")];

/// The part of `union bpf_attr` that is for queries.
#[repr(C)]
#[derive(Default)]
struct Query {
    link: u32,
    attach_type: u32,
    query_flags: u32,
    attach_flags: u32,
    program_ids: u64,
    count: u32,
    reserved: u32,
    program_attach_flags: u64,
    link_ids: u64,
    link_attach_flags: u64,
    revision: u64,
}

/// The kinds of programs on the link with this number. A kernel without them has none.
///
/// # Errors
/// The agent may not ask: a container or its service forbids it.
pub fn attached(link: u32) -> rustix::io::Result<Vec<&'static str>> {
    let mut kinds = Vec::new();
    for (attach_type, kind) in ATTACHED {
        if count(link, attach_type)? > 0 {
            kinds.push(kind);
        }
    }
    Ok(kinds)
}

#[expect(
    unsafe_code,
    reason = "no library has this call without a loader of programs around it"
)]
fn count(link: u32, attach_type: u32) -> rustix::io::Result<u32> {
    let mut query = Query {
        link,
        attach_type,
        ..Query::default()
    };
    // SAFETY: the kernel writes into `query` only, whose size it is told; without room for ids it gives the count.
    match unsafe { crate::linux::bpf::call(BPF_PROG_QUERY, &mut query) } {
        Ok(_) => Ok(query.count),
        // The kernel has no such programs, or the link has just gone.
        Err(Errno::INVAL | Errno::NOSYS | Errno::NODEV) => Ok(0),
        Err(error) => Err(error),
    }
}
