//! Any bytes as the header of a package, and as each of rpm's databases.

#![no_main]

mod common;

use std::ops::ControlFlow;

use host::formats::rpm::{self, Header, stores};
use libfuzzer_sys::fuzz_target;

fn read_header(bytes: &[u8]) -> ControlFlow<()> {
    if let Ok(header) = Header::parse(bytes) {
        let _ = (header.text(rpm::NAME), header.digest_algorithm(), header.files());
    }
    ControlFlow::Continue(())
}

fuzz_target!(|bytes: &[u8]| {
    let _ = read_header(bytes);
    let file = common::file(bytes);
    let _ = stores::sqlite(&file, None, &mut read_header);
    let _ = stores::berkeley(&file, &mut read_header);
    let _ = stores::ndb(&file, &mut read_header);
});
