//! Any text as a line of each log that the table `timeline` reads, and as a private key.

#![no_main]

use host::formats::records::{history, mentions, messages, packages, private_key, requests};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    for program in messages::PROGRAMS {
        messages::parse(program, text);
    }
    requests::Parser::default().parse(text).map(requests::Request::into_row);
    history::Parser::default().parse(text);
    packages::parse(text, &jiff::tz::TimeZone::UTC);
    mentions::of_command(text);
    private_key::fingerprint(text);
});
