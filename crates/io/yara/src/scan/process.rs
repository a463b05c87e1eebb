//! Scanning the memory of a process through descriptors that the parent opened.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::pages::Pages;
use crate::Scanner;
use crate::memory::{FragmentedMemory, MemoryParams, Region, RegionDescription};

use super::{Item, Memory, Outcome, file, outcome};

/// Regions are read in pieces of at most this size. A string across the border of two pieces is not found.
const PIECE_BYTES_MAX: u64 = 32 << 20;

/// Scans the memory of the process that came with the item.
///
/// # Errors
/// An error code if the process was not fully scanned.
pub(super) fn scan(
    scanner: &mut Scanner,
    item: &Item,
    regions: &[(u64, u64)],
    pages: Pages,
    memory: &Memory,
) -> Result<Outcome, &'static str> {
    let pieces: Vec<RegionDescription> = regions.iter().flat_map(|region| pieces(*region)).collect();
    let largest = pieces.iter().map(|piece| piece.length).max().unwrap_or(0);
    let _share = memory.take(largest as u64);
    let mut buffer = Vec::new();
    buffer.try_reserve_exact(largest).map_err(|_| "limit_memory")?;
    let late = Arc::new(AtomicBool::new(false));
    file::describe(scanner, item, "");
    let memory = ProcessMemory {
        pages,
        pieces,
        next: 0,
        buffer,
        held: None,
        until: Instant::now() + Duration::from_secs(item.timeout_s.max(1)),
        late: late.clone(),
    };
    let done = outcome(scanner, scanner.scan_fragmented(memory), String::new)?;
    match late.load(Ordering::Relaxed) {
        true => Err("timeout"),
        false => Ok(done),
    }
}

fn pieces((start, length): (u64, u64)) -> impl Iterator<Item = RegionDescription> {
    (0..length)
        .step_by(PIECE_BYTES_MAX as usize)
        .map(move |at| RegionDescription {
            start: (start + at) as usize,
            length: (length - at).min(PIECE_BYTES_MAX) as usize,
        })
}

/// The memory of a process, piece by piece.
#[derive(Debug)]
struct ProcessMemory {
    pages: Pages,
    pieces: Vec<RegionDescription>,
    /// The piece after the current one.
    next: usize,
    buffer: Vec<u8>,
    /// The piece that the buffer has: conditions read the same one many times.
    held: Option<usize>,
    until: Instant,
    /// The time was over before everything was read.
    late: Arc<AtomicBool>,
}

impl FragmentedMemory for ProcessMemory {
    fn next(&mut self, _: &MemoryParams) -> Option<RegionDescription> {
        if self.next < self.pieces.len() && Instant::now() >= self.until {
            self.late.store(true, Ordering::Relaxed);
            return None;
        }
        let piece = self.pieces.get(self.next).copied()?;
        self.next += 1;
        Some(piece)
    }

    fn fetch(&mut self, _: &MemoryParams) -> Option<Region<'_>> {
        let current = self.next.checked_sub(1)?;
        let piece = self.pieces.get(current).copied()?;
        if self.held != Some(current) {
            self.held = None;
            // Nothing is in use, or the process has ended.
            if !self.pages.read(piece, &mut self.buffer)? {
                return None;
            }
            self.held = Some(current);
        }
        Some(Region {
            start: piece.start,
            mem: &self.buffer,
        })
    }

    fn reset(&mut self) {
        self.next = 0;
    }
}
