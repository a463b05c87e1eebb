//! Reads the memory of a process without stopping it.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use super::confined::code_of_io;
use crate::error::Refusal;

/// The bits of an entry of `pagemap` for a page in memory and for one in swap.
const PAGE_IS_USED: u64 = 0b11 << 62;
const PAGES_PER_READ: u64 = 64 << 10;

/// A process's open memory. It stays that of the same program, also if the id is reused.
pub struct Memory {
    content: File,
    pagemap: File,
    /// In the order of their addresses.
    pub regions: Vec<Region>,
    /// What the kernel told the program at its start.
    pub auxv: Vec<u8>,
}

/// One mapping.
#[derive(Debug, PartialEq, Eq)]
pub struct Region {
    /// Its addresses.
    pub range: Range<u64>,
    /// Such as `r-xp`.
    pub permissions: String,
    /// Its place in the mapped file.
    pub offset: u64,
    /// The mapped file, or a name such as `[heap]`. An attacker may choose it.
    pub name: Vec<u8>,
    /// False for private memory, whose unused pages are zeros.
    pub has_file: bool,
    /// Some of its pages are in memory or in swap.
    pub is_used: bool,
    /// Reading a device can have side effects.
    pub is_device: bool,
}

impl Memory {
    /// # Errors
    /// `gone`, `denied`, or another code as for files.
    pub fn open(pid: i32) -> Result<Memory, Refusal> {
        let folder = super::running::Running::open(pid)?.path();
        let code = |error: std::io::Error| match error.raw_os_error() {
            Some(libc::ENOENT | libc::ESRCH) => "gone",
            _ => code_of_io(&error),
        };
        let open = |name: &str| File::open(format!("{folder}/{name}")).map_err(code);
        let read = |name: &str| std::fs::read(format!("{folder}/{name}")).map_err(code);
        let memory = Memory {
            content: open("mem")?,
            pagemap: open("pagemap")?,
            regions: parse_smaps(&read("smaps")?),
            auxv: read("auxv")?,
        };
        if memory.regions.is_empty() {
            Err("gone")
        } else {
            Ok(memory)
        }
    }

    /// Reads from an address, and returns how many bytes it got. None: the page there cannot be read.
    ///
    /// # Errors
    /// `gone`.
    pub fn read(&self, address: u64, buffer: &mut [u8]) -> Result<Option<usize>, Refusal> {
        match self.content.read_at(buffer, address) {
            Ok(0) => Err("gone"),
            read => Ok(read.ok()),
        }
    }

    /// The parts of a range whose pages were ever used. Parts with less than `gap_bytes` between them are joined.
    ///
    /// # Errors
    /// `gone`, `cancelled`.
    pub fn used_parts(
        &self,
        range: &Range<u64>,
        gap_bytes: u64,
        cancel: &tokio_util::sync::CancellationToken,
    ) -> Result<Vec<Range<u64>>, Refusal> {
        let page_bytes = page_bytes();
        let (mut parts, mut entries) = (Vec::<Range<u64>>::new(), Vec::new());
        let (mut page, end) = (range.start / page_bytes, range.end / page_bytes);
        while page < end {
            if cancel.is_cancelled() {
                return Err("cancelled");
            }
            entries.resize(((end - page).min(PAGES_PER_READ) * 8) as usize, 0);
            self.pagemap
                .read_exact_at(&mut entries, page * 8)
                .map_err(|_| "gone")?;
            for entry in entries.as_chunks::<8>().0 {
                let start = page * page_bytes;
                page += 1;
                if u64::from_ne_bytes(*entry) & PAGE_IS_USED == 0 {
                    continue;
                }
                match parts.last_mut() {
                    Some(last) if start - last.end < gap_bytes => last.end = start + page_bytes,
                    _ => parts.push(start..start + page_bytes),
                }
            }
        }
        Ok(parts)
    }
}

impl Region {
    /// Its addresses and its name, as `/proc/PID/maps` shows them.
    pub fn label(&self) -> Vec<u8> {
        let addresses = format!("{:x}-{:x} ", self.range.start, self.range.end);
        [addresses.as_bytes(), &self.name]
            .concat()
            .trim_ascii_end()
            .to_vec()
    }
}

/// The size of a page.
pub fn page_bytes() -> u64 {
    procfs::page_size()
}

/// Each mapping has a line as in `maps`, and then lines of `Name: value`.
fn parse_smaps(smaps: &[u8]) -> Vec<Region> {
    let mut regions: Vec<Region> = Vec::new();
    for line in smaps.split(|byte| *byte == b'\n') {
        if let Some(region) = parse_mapping(line) {
            regions.push(region);
        } else if let Some(region) = regions.last_mut() {
            let line = String::from_utf8_lossy(line);
            let mut words = line.split_whitespace();
            match words.next() {
                Some("Rss:" | "Swap:" | "Private_Hugetlb:" | "Shared_Hugetlb:") => {
                    region.is_used |= words.next() != Some("0");
                }
                Some("VmFlags:") => region.is_device = words.any(|flag| matches!(flag, "io" | "pf")),
                _ => {}
            }
        }
    }
    regions
}

/// Reads `start-end permissions offset device inode name`.
fn parse_mapping(line: &[u8]) -> Option<Region> {
    let mut fields = line.splitn(6, |byte| *byte == b' ');
    let mut text = || std::str::from_utf8(fields.next()?).ok();
    let number = |hex| u64::from_str_radix(hex, 16).ok();
    let (start, end) = text()?.split_once('-')?;
    let (permissions, offset, device) = (text()?, text()?, text()?);
    Some(Region {
        range: number(start)?..number(end)?,
        permissions: permissions.to_owned(),
        offset: number(offset)?,
        has_file: device != "00:00",
        name: fields.nth(1).unwrap_or_default().trim_ascii_start().to_vec(),
        is_used: false,
        is_device: false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_smaps_reads_any_name_and_finds_devices() {
        let smaps = b"1000-3000 r-xp 00002000 08:02 12      /tmp/\xff Rss: x\nRss: 4 kB\nVmFlags: rd ex\n\
            4000-5000 ---p 00000000 00:00 0 \nRss: 0 kB\nSwap: 0 kB\n\
            6000-7000 rw-s 00000000 00:05 9      /dev/dri/card0\nVmFlags: rd wr pf io\n";
        let regions = parse_smaps(smaps);
        let flags = |region: &Region| (region.has_file, region.is_used, region.is_device);
        assert_eq!(
            regions.iter().map(flags).collect::<Vec<_>>(),
            [(true, true, false), (false, false, false), (true, false, true)]
        );
        assert_eq!(regions[0].label(), b"1000-3000 /tmp/\xff Rss: x");
        assert_eq!(
            (regions[0].offset, regions[1].label()),
            (0x2000, b"4000-5000".to_vec())
        );
    }
}
