//! The memory of a process, as the scanner's child is handed it.

use std::fs::File;
use std::mem::offset_of;
use std::os::windows::io::AsRawHandle as _;

use os::ffi::{check, check_status};
use windows_sys::Wdk::System::Threading::{NtQueryInformationProcess, ProcessBasicInformation};
use windows_sys::Win32::Foundation::UNICODE_STRING;
use windows_sys::Win32::System::Diagnostics::Debug::ReadProcessMemory;
use windows_sys::Win32::System::Memory::*;
use windows_sys::Win32::System::Threading::{
    PEB, PROCESS_BASIC_INFORMATION, PROCESS_QUERY_INFORMATION, PROCESS_VM_READ, RTL_USER_PROCESS_PARAMETERS,
};

use super::confined::code_of_io;
use super::process;
use crate::Refusal;

/// These cannot be read, or reading them would disturb the process.
const UNTOUCHED: u32 = PAGE_NOACCESS | PAGE_GUARD;
/// These may be a device, unless code can run in them.
const UNCACHED: u32 = PAGE_NOCACHE | PAGE_WRITECOMBINE;
/// Every stack ends in a few pages that cannot be read.
const FENCE_BYTES_MAX: usize = 32 << 10;
const EXECUTABLE: u32 = PAGE_EXECUTE | PAGE_EXECUTE_READ | PAGE_EXECUTE_READWRITE | PAGE_EXECUTE_WRITECOPY;

/// The size of a page on every processor that Windows supports.
pub fn page_bytes() -> u64 {
    4096
}

/// Opens the process for reading. Its handle travels like that of a file.
pub fn open(pid: i32) -> Result<Vec<File>, Refusal> {
    Ok(vec![process::open(pid, PROCESS_VM_READ)?.into()])
}

/// The address and the length of each readable region.
pub fn regions(pid: i32) -> Result<Vec<(u64, u64)>, Refusal> {
    let readable = committed(pid)?.into_iter().filter(is_readable);
    Ok(readable
        .map(|region| (region.BaseAddress.addr() as u64, region.RegionSize as u64))
        .collect())
}

/// Whether [`regions`] leaves out memory in which the process may keep code, as an implant does while it sleeps.
pub fn has_unreadable_pages(pid: i32) -> bool {
    let may_hide = |region: &MEMORY_BASIC_INFORMATION| {
        let is_for_code = (region.Protect | region.AllocationProtect) & EXECUTABLE != 0;
        let is_private_data = region.Type == MEM_PRIVATE && region.RegionSize > FENCE_BYTES_MAX;
        !is_readable(region) && (is_for_code || is_private_data)
    };
    committed(pid).ok().is_none_or(|all| all.iter().any(may_hide))
}

fn is_readable(region: &MEMORY_BASIC_INFORMATION) -> bool {
    let has = |flags: u32| region.Protect & flags != 0;
    !has(UNTOUCHED) && (has(EXECUTABLE) || !has(UNCACHED))
}

fn committed(pid: i32) -> Result<Vec<MEMORY_BASIC_INFORMATION>, Refusal> {
    let process = process::open(pid, PROCESS_QUERY_INFORMATION)?;
    let (mut found, mut address, mut region) = (Vec::new(), 0usize, MEMORY_BASIC_INFORMATION::default());
    // SAFETY: the answer has the given size. The call fails beyond the last region.
    while unsafe {
        VirtualQueryEx(
            process.as_raw_handle(),
            address as _,
            &mut region,
            size_of::<MEMORY_BASIC_INFORMATION>(),
        )
    } != 0
    {
        found.extend((region.State == MEM_COMMIT).then_some(region));
        address += region.RegionSize;
    }
    if found.is_empty() {
        Err("denied")
    } else {
        Ok(found)
    }
}

/// Reads the command line from the process's own block, for systems that cannot be asked for it.
pub(super) fn command_line(pid: i32) -> Result<String, Refusal> {
    let process = process::open(pid, PROCESS_VM_READ)?;
    let read = |address: usize, to: &mut [u8]| {
        // SAFETY: the buffer has this length. The address is one of the other process, and Windows checks it.
        check(unsafe {
            ReadProcessMemory(
                process.as_raw_handle(),
                address as _,
                to.as_mut_ptr().cast(),
                to.len(),
                &mut 0,
            )
        })
        .map_err(|error| code_of_io(&error))
    };
    let word = |base: usize, offset: usize| {
        let mut bytes = [0; size_of::<usize>()];
        read(base.wrapping_add(offset), &mut bytes).map(|()| usize::from_le_bytes(bytes))
    };
    let mut basic = PROCESS_BASIC_INFORMATION::default();
    // SAFETY: the answer has the given size.
    check_status(unsafe {
        NtQueryInformationProcess(
            process.as_raw_handle(),
            ProcessBasicInformation,
            (&raw mut basic).cast(),
            size_of_val(&basic) as u32,
            &mut 0,
        )
    })
    .map_err(|error| code_of_io(&error))?;
    let line = word(basic.PebBaseAddress.addr(), offset_of!(PEB, ProcessParameters))?
        .wrapping_add(offset_of!(RTL_USER_PROCESS_PARAMETERS, CommandLine));
    let mut bytes = vec![0; usize::from(word(line, offset_of!(UNICODE_STRING, Length))? as u16)];
    read(word(line, offset_of!(UNICODE_STRING, Buffer))?, &mut bytes)?;
    Ok(String::from_utf16_lossy(&Vec::from_iter(
        bytes.as_chunks().0.iter().copied().map(u16::from_le_bytes),
    )))
}
