//! Any bytes as a file of journald.

#![no_main]

mod common;

use std::io::{self, Read};

use host::formats::journal::{self, Selection};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    // The agent, too, limits what it reads after decompression.
    let mut room = 1 << 20;
    let _ = journal::read(&mut &*bytes, |field| {
        room -= io::copy(&mut field.take(room), &mut io::sink()).map_err(|_| "io")?;
        if room == 0 { Err("too_large") } else { Ok(()) }
    });
    let wanted = Selection {
        fields: &["MESSAGE"],
        any_of: &[],
        message: Some(&|message| message.len() % 2 == 0),
        since_ms: 0,
    };
    let _ = journal::entries(&common::file(bytes), &wanted, |_| Ok(()));
});
