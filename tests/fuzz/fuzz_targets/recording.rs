//! Any bytes as a piece of a host's record, or as its status.

#![no_main]

use std::fs::{self, File};
use std::ops::ControlFlow;

use libfuzzer_sys::fuzz_target;
use recording::{Filter, LINEAGE_MAX, Reader, STATUS_FILE, Writer};

fuzz_target!(|bytes: &[u8]| {
    let (name, start) = match bytes.starts_with(b"CORDON") {
        true => ("0000000000000-rare-00000000.piece", 8),
        false => (STATUS_FILE, 0),
    };
    let mut bytes = bytes.to_vec();
    correct_checksums(bytes.get_mut(start..).unwrap_or_default());
    let folder = tempfile::tempdir_in("/dev/shm").unwrap();
    fs::write(folder.path().join(name), bytes).unwrap();

    let reader = Reader::open(File::open(&folder).unwrap().into()).unwrap();
    for paths in [vec![], vec!["passwd".to_owned()]] {
        let filter = Filter {
            paths,
            ..Filter::default()
        };
        reader.read(&filter, 60_000, &mut |event| {
            assert!(event.process.lineage().count() <= LINEAGE_MAX);
            ControlFlow::Continue(())
        });
    }
    // No content may keep a recorder from starting.
    let mut writer = Writer::open(&folder, 0, 60_000).unwrap();
    writer.finish(60_000).unwrap();
});

/// An intruder can do this too. Without it, the fuzzer would never get inside a frame.
fn correct_checksums(mut frames: &mut [u8]) {
    while let Some(head) = frames.split_off_mut(..8) {
        let length = (u32::from_le_bytes(head[..4].try_into().unwrap()) as usize).min(frames.len());
        let content = frames.split_off_mut(..length).unwrap();
        head[..4].copy_from_slice(&(length as u32).to_le_bytes());
        head[4..].copy_from_slice(&crc32c::crc32c(content).to_le_bytes());
    }
}
