//! Any bytes as a file of journald.

#![no_main]

use std::io::{self, Read};

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    // The agent, too, limits what it reads after decompression.
    let mut room = 1 << 20;
    let _ = host::formats::journal::read(&mut &*bytes, |field| {
        room -= io::copy(&mut field.take(room), &mut io::sink()).map_err(|_| "io")?;
        if room == 0 { Err("too_large") } else { Ok(()) }
    });
});
