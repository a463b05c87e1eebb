//! Any bytes as a reported mail: it is refused with a reason, or taken apart.

#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let with_sender = [b"From: a@example.org\n", bytes].concat();
    for file in [bytes, &with_sender] {
        assert_eq!(
            mail::examine(file, true).is_ok(),
            mail::delivery(file, true).is_ok()
        );
    }
});
