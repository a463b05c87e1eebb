//! The memory of a process, as the scanner's child is handed it.

use std::fs::File;

use super::confined::code_of_io;
pub use super::memory::page_bytes;
use crate::Refusal;

/// Opens `mem` and `pagemap`.
pub fn open(pid: i32) -> Result<Vec<File>, Refusal> {
    let open = |name: &str| File::open(format!("/proc/{pid}/{name}")).map_err(|error| code_of_io(&error));
    Ok(vec![open("mem")?, open("pagemap")?])
}

/// Lists readable memory regions. Device and kernel mappings are excluded, because reads could have side effects.
pub fn regions(pid: i32) -> Result<Vec<(u64, u64)>, Refusal> {
    let maps = std::fs::read(format!("/proc/{pid}/maps")).map_err(|error| code_of_io(&error))?;
    // Malware also hides beneath /dev, so check the type of the mapped file as well as its path.
    let is_file = |start: u64, end: u64| {
        std::fs::metadata(format!("/proc/{pid}/map_files/{start:x}-{end:x}"))
            .is_ok_and(|mapped| mapped.is_file())
    };
    let lines = maps.split(|byte| *byte == b'\n');
    Ok(lines.filter_map(|line| region(line, is_file)).collect())
}

/// Parses the address and length from `start-end permissions offset device inode path`. An attacker may choose the
/// path, so it can contain any bytes.
fn region(line: &[u8], is_file: impl Fn(u64, u64) -> bool) -> Option<(u64, u64)> {
    let mut fields = line.splitn(6, |byte| *byte == b' ');
    let (start, end) = std::str::from_utf8(fields.next()?).ok()?.split_once('-')?;
    let start = u64::from_str_radix(start, 16).ok()?;
    let end = u64::from_str_radix(end, 16).ok()?;
    let is_readable = fields.next()?.starts_with(b"r");
    let path = fields.nth(3).unwrap_or_default().trim_ascii_start();
    let is_shared_memory = path.starts_with(b"/dev/shm/") || path.starts_with(b"/dev/zero");
    let is_device = path.starts_with(b"/dev/") && !is_shared_memory && !is_file(start, end);
    let is_of_kernel = [&b"[vvar"[..], b"[vsyscall]", b"[vdso]"]
        .iter()
        .any(|name| path.starts_with(name));
    (is_readable && !is_device && !is_of_kernel).then_some((start, end.checked_sub(start)?))
}

#[cfg(test)]
mod tests {
    use super::region;

    #[test]
    fn readable_memory_is_found_whatever_it_is_called() {
        type Case = (&'static [u8], Option<(u64, u64)>);
        let lines: [Case; 7] = [
            (
                b"1000-3000 r-xp 00000000 08:02 12      /tmp/\xff \xfe name",
                Some((0x1000, 0x2000)),
            ),
            (b"7f00-7f10 rw-p 00000000 00:00 0 ", Some((0x7f00, 0x10))),
            (b"1000-3000 ---p 00000000 00:00 0 ", None),
            (b"1000-3000 rw-s 00000000 00:05 9      /dev/dri/card0", None),
            (
                b"00005000-00006000 r-xp 00000000 00:05 9      /dev/.x/program",
                Some((0x5000, 0x1000)),
            ),
            (
                b"1000-3000 rw-s 00000000 00:05 9      /dev/shm/x",
                Some((0x1000, 0x2000)),
            ),
            (
                b"ffffffffff600000-ffffffffff601000 r-xp 00000000 00:00 0      [vsyscall]",
                None,
            ),
        ];
        for (line, expected) in lines {
            let found = region(line, |start, _| start == 0x5000);
            assert_eq!(found, expected, "{}", String::from_utf8_lossy(line));
        }
    }
}
