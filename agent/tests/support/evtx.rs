//! Writes small event logs of Windows.

/// A log with one record of Sysmon, for a program that has just started.
pub fn log_of_start(command_line: &str) -> Vec<u8> {
    const FIRST_RECORD: usize = 512;
    const MS_FROM_1601_TO_1970: u64 = 11_644_473_600_000;
    let mut chunk = b"ElfChnk\0".to_vec();
    chunk.extend([1u64; 4].map(u64::to_le_bytes).concat());
    chunk.extend([128, FIRST_RECORD as u32].map(u32::to_le_bytes).concat());
    chunk.resize(FIRST_RECORD, 0);
    chunk.extend(b"**\0\0size");
    let now_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
    chunk.extend(
        [1, (now_ms + MS_FROM_1601_TO_1970) * 10_000]
            .map(u64::to_le_bytes)
            .concat(),
    );
    chunk.extend([0x0f, 1, 1, 0]);
    element(&mut chunk, "Event", |chunk| {
        element(chunk, "System", |chunk| {
            field(chunk, "EventID", "1");
            field(chunk, "Channel", "Microsoft-Windows-Sysmon/Operational");
        });
        element(chunk, "EventData", |chunk| {
            field(chunk, "CommandLine", command_line);
        });
    });
    chunk.push(0);
    let end = chunk.len() + 4;
    chunk.resize(64 << 10, 0);
    for (at, number) in [
        (FIRST_RECORD + 4, end - FIRST_RECORD),
        (end - 4, end - FIRST_RECORD),
        (48, end),
        // The flag of a chunk without checksums.
        (120, 4),
    ] {
        set(&mut chunk, at, number);
    }
    let mut header = b"ElfFile\0".to_vec();
    header.resize(4096, 0);
    // The number of chunks.
    header[42] = 1;
    [header, chunk].concat()
}

fn element(chunk: &mut Vec<u8>, name: &str, content: impl FnOnce(&mut Vec<u8>)) {
    chunk.push(1);
    let start = chunk.len();
    // Its size, the place of its name, and that name's link and hash.
    chunk.extend([0; 14]);
    set(chunk, start + 4, start + 8);
    text(chunk, name);
    chunk.extend([0, 0, 2]);
    content(chunk);
    chunk.push(4);
    let size = chunk.len() - start - 4;
    set(chunk, start, size);
}

fn field(chunk: &mut Vec<u8>, name: &str, value: &str) {
    element(chunk, name, |chunk| {
        chunk.extend([5, 1]);
        text(chunk, value);
    });
}

fn text(chunk: &mut Vec<u8>, text: &str) {
    chunk.extend((text.encode_utf16().count() as u16).to_le_bytes());
    chunk.extend(text.encode_utf16().flat_map(u16::to_le_bytes));
}

fn set(chunk: &mut [u8], at: usize, number: usize) {
    chunk[at..at + 4].copy_from_slice(&(number as u32).to_le_bytes());
}
