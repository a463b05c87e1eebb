//! Any bytes as the alerts or the log of another product, and as a mapping: each record is refused, ignored or mapped.

#![no_main]

#[path = "../../../library/embed/mod.rs"]
mod embedded_library;

use std::ops::ControlFlow;
use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;
use mapping::{Mapping, Received, library, records};

const RECEIVED: Received = Received {
    at_ms: 1_798_761_600_000,
    utc_offset_seconds: 3600,
};

static LIBRARY: LazyLock<Vec<Mapping>> = LazyLock::new(|| {
    let compile = |(_, text): &(&str, &str)| Mapping::compile(text).expect("it compiles");
    library::all().iter().map(compile).collect()
});

// The first byte chooses a mapping of the library. With any other value, the rest is the text of a mapping.
fuzz_target!(|bytes: &[u8]| {
    let Some((choice, input)) = bytes.split_first() else {
        return;
    };
    if let Some(mapping) = LIBRARY.get(usize::from(*choice)) {
        map(mapping, input, false);
        map(mapping, input, true);
    } else if let Ok(mapping) = Mapping::compile(&String::from_utf8_lossy(input)) {
        mapping.test(&Ok);
    }
});

fn map(mapping: &Mapping, mut input: &[u8], is_live: bool) {
    records::read(&mut input, mapping.framing(), is_live, &mut |(_, record)| {
        let events = record.map(|record| mapping.apply(&record, RECEIVED));
        for event in events.into_iter().flatten().flatten() {
            assert!(event["class_uid"].is_u64(), "{event}");
        }
        ControlFlow::Continue(())
    });
}
