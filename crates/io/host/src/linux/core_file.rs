//! Writes the memory of a process as an ELF core file, by elf(5) and core(5). gdb and readelf read it.
//!
//! It has the mappings, the names of their files and the auxiliary vector. It has no registers: those need ptrace, which
//! stops the process and shows it that it is watched.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};

use tokio_util::sync::CancellationToken;

use super::confined::code_of_io;
use super::memory::{Memory, Region, page_bytes};
use super::process::Process;
use crate::error::Refusal;

/// A larger mapped file is left out if the disk has the same bytes.
const MAPPED_FILE_BYTES_MAX: u64 = 64 << 20;
/// Fewer unused bytes between used pages are copied, which saves segments.
const GAP_BYTES: u64 = 256 << 10;
/// The header counts segments in 16 bits.
const SEGMENTS_MAX: usize = 65_000;
const CHUNK_BYTES: usize = 1 << 20;

const HEADER_BYTES: u16 = 64;
const SEGMENT_HEADER_BYTES: u16 = 56;
const ET_CORE: u16 = 4;
const PT_LOAD: u32 = 1;
const PT_NOTE: u32 = 4;
const NT_PRPSINFO: u32 = 3;
const NT_AUXV: u32 = 6;
const NT_FILE: u32 = 0x4649_4c45;

/// A finished core file.
pub struct Written {
    /// Its size.
    pub size_bytes: u64,
    /// The mappings that it lacks in whole or in part: `over_limit`, `mapped_file`, `device` or `unreadable`.
    pub skipped: Vec<(Vec<u8>, Refusal)>,
}

/// Addresses whose bytes are copied.
type Segment<'a> = (Range<u64>, &'a Region);

/// Copies at most `bytes_max` of memory. What only the process has comes before what a file has too, and small before
/// large. Pages that were never used are left out: they hold zeros.
///
/// # Errors
/// `too_large` if nothing fits, `gone`, `cancelled`, `unsupported` on another processor, or the code of a failed write.
pub fn write(
    memory: &Memory,
    process: &Process,
    file: &File,
    bytes_max: u64,
    cancel: &CancellationToken,
) -> Result<Written, Refusal> {
    let mut skipped = Vec::new();
    let segments = choose(memory, bytes_max, &mut skipped, cancel)?;
    let notes = notes(memory, process);
    let notes_at = u64::from(HEADER_BYTES) + u64::from(SEGMENT_HEADER_BYTES) * (segments.len() as u64 + 1);
    let mut head = header(segments.len() as u16 + 1)?;
    head.extend(segment_header(PT_NOTE, 0, notes_at, &(0..notes.len() as u64), 4));
    let mut at = (notes_at + notes.len() as u64).next_multiple_of(page_bytes());
    let mut buffer = vec![0; CHUNK_BYTES];
    for (range, region) in &segments {
        let allowed = region.permissions.bytes().zip([4, 2, 1]);
        let flags = allowed
            .filter(|(letter, _)| *letter != b'-')
            .map(|(_, flag)| flag)
            .sum();
        head.extend(segment_header(PT_LOAD, flags, at, range, page_bytes()));
        if !copy(memory, range, file, at, &mut buffer, cancel)? {
            skipped.push((region.label(), "unreadable"));
        }
        at += range.end - range.start;
    }
    head.extend(notes);
    file.write_all_at(&head, 0).map_err(|error| code_of_io(&error))?;
    skipped.dedup();
    Ok(Written {
        size_bytes: at,
        skipped,
    })
}

fn choose<'a>(
    memory: &'a Memory,
    mut left_bytes: u64,
    skipped: &mut Vec<(Vec<u8>, Refusal)>,
    cancel: &CancellationToken,
) -> Result<Vec<Segment<'a>>, Refusal> {
    let mut wanted = Vec::new();
    for region in &memory.regions {
        let size_bytes = region.range.end - region.range.start;
        let is_reserved = region.permissions.starts_with("---") && !region.is_used;
        // Each process has these two of the kernel, and they cannot be read.
        if is_reserved || region.name.starts_with(b"[vvar") || region.name == b"[vsyscall]" {
            continue;
        } else if region.is_device {
            skipped.push((region.label(), "device"));
        } else if is_on_disk(region) && size_bytes > MAPPED_FILE_BYTES_MAX {
            skipped.push((region.label(), "mapped_file"));
        } else if region.has_file || region.name == b"[vdso]" {
            wanted.push((region.range.clone(), region));
        } else if region.is_used {
            let parts = memory.used_parts(&region.range, GAP_BYTES, cancel)?;
            wanted.extend(parts.into_iter().map(|part| (part, region)));
        }
    }
    wanted.sort_by_key(|(range, region)| (is_on_disk(region), range.end - range.start));
    let (mut chosen, mut cut) = (Vec::new(), std::collections::BTreeMap::new());
    for (range, region) in wanted {
        let room = if chosen.len() < SEGMENTS_MAX {
            left_bytes - left_bytes % page_bytes()
        } else {
            0
        };
        let kept = range.start..range.end.min(range.start.saturating_add(room));
        if kept != range {
            cut.insert(region.range.start, region);
        }
        if !kept.is_empty() {
            left_bytes -= kept.end - kept.start;
            chosen.push((kept, region));
        }
    }
    skipped.extend(cut.into_values().map(|region| (region.label(), "over_limit")));
    chosen.sort_by_key(|(range, _)| range.start);
    if chosen.is_empty() {
        Err("too_large")
    } else {
        Ok(chosen)
    }
}

/// Whether a file that still exists has the same bytes, unless the process has patched them.
fn is_on_disk(region: &Region) -> bool {
    let is_own_copy = region.permissions.contains('w') && region.permissions.ends_with('p');
    region.has_file && !is_own_copy && !region.name.ends_with(b" (deleted)")
}

/// Returns false if zeros stand for a page that cannot be read.
fn copy(
    memory: &Memory,
    range: &Range<u64>,
    file: &File,
    file_at: u64,
    buffer: &mut [u8],
    cancel: &CancellationToken,
) -> Result<bool, Refusal> {
    let (mut address, mut is_whole) = (range.start, true);
    while address < range.end {
        if cancel.is_cancelled() {
            return Err("cancelled");
        }
        let chunk = &mut buffer[..(range.end - address).min(CHUNK_BYTES as u64) as usize];
        let count = memory.read(address, chunk)?.unwrap_or_else(|| {
            is_whole = false;
            let count = chunk.len().min(page_bytes() as usize);
            chunk[..count].fill(0);
            count
        });
        file.write_all_at(&chunk[..count], file_at + (address - range.start))
            .map_err(|error| code_of_io(&error))?;
        address += count as u64;
    }
    Ok(is_whole)
}

fn header(segments: u16) -> Result<Vec<u8>, Refusal> {
    let machine: u16 = match std::env::consts::ARCH {
        "x86_64" => 62,
        "aarch64" => 183,
        _ => return Err("unsupported"),
    };
    // 64 bits, little-endian, version 1.
    let mut header = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0".to_vec();
    header.extend([ET_CORE, machine].map(u16::to_le_bytes).as_flattened());
    header.extend(1u32.to_le_bytes());
    // No entry point, the table of segments, no table of sections, no flags.
    header.extend(
        [0, u64::from(HEADER_BYTES), 0]
            .map(u64::to_le_bytes)
            .as_flattened(),
    );
    header.extend(0u32.to_le_bytes());
    let sizes = [HEADER_BYTES, SEGMENT_HEADER_BYTES, segments, 0, 0, 0];
    header.extend(sizes.map(u16::to_le_bytes).as_flattened());
    Ok(header)
}

fn segment_header(kind: u32, flags: u32, file_at: u64, range: &Range<u64>, alignment: u64) -> Vec<u8> {
    let size_bytes = range.end - range.start;
    let numbers = [file_at, range.start, 0, size_bytes, size_bytes, alignment];
    [
        [kind, flags].map(u32::to_le_bytes).as_flattened(),
        numbers.map(u64::to_le_bytes).as_flattened(),
    ]
    .concat()
}

fn notes(memory: &Memory, process: &Process) -> Vec<u8> {
    // `struct elf_prpsinfo` has the user and group at 16, the process ids at 24, the name at 40, and the command line at 56.
    let mut about = [0; 136];
    let owner = std::fs::metadata(format!("/proc/{}", process.pid));
    let owner = owner.map_or([u32::MAX; 2], |owner| [owner.uid(), owner.gid()]);
    about[16..24].copy_from_slice(owner.map(u32::to_le_bytes).as_flattened());
    about[24..32].copy_from_slice([process.pid, process.ppid].map(i32::to_le_bytes).as_flattened());
    let line = super::process::arguments(process.pid).join(" ");
    for (at, text) in [
        (40, values::first_bytes(&process.name, 15)),
        (56, values::first_bytes(&line, 79)),
    ] {
        about[at..at + text.len()].copy_from_slice(text.as_bytes());
    }

    let mapped: Vec<_> = memory.regions.iter().filter(|region| region.has_file).collect();
    let places = mapped
        .iter()
        .flat_map(|region| [region.range.start, region.range.end, region.offset / page_bytes()]);
    let numbers = [mapped.len() as u64, page_bytes()].into_iter().chain(places);
    let names = mapped
        .iter()
        .flat_map(|region| region.name.iter().copied().chain([0]));
    let files: Vec<u8> = numbers.flat_map(u64::to_le_bytes).chain(names).collect();

    let mut notes = Vec::new();
    for (kind, content) in [
        (NT_PRPSINFO, &about[..]),
        (NT_AUXV, &memory.auxv),
        (NT_FILE, &files),
    ] {
        notes.extend(
            [5, content.len() as u32, kind]
                .map(u32::to_le_bytes)
                .as_flattened(),
        );
        notes.extend(b"CORE\0\0\0\0");
        notes.extend(content);
        notes.resize(notes.len().next_multiple_of(4), 0);
    }
    notes
}
