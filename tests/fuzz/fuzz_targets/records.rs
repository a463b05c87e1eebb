//! Any text as a line of each log that the table `timeline` reads, as a web server's configuration, and as a private key.

#![no_main]

use host::formats::records::{body_file, history, mentions, messages, packages, private_key, requests, server_config};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    for program in messages::PROGRAMS {
        if let Some(messages::Message::Row(row)) = messages::parse(program, text) {
            let (_, words) = messages::WORDS.iter().find(|(kind, _)| *kind == row.kind()).unwrap();
            assert!(words.iter().any(|word| text.contains(word)), "the prefilter would lose this row");
        }
    }
    requests::Parser::default().parse(text).map(requests::Request::into_row);
    history::Parser::default().parse(text);
    packages::parse(text, &jiff::tz::TimeZone::UTC);
    body_file::parse(text);
    server_config::Parser::default().parse(text);
    mentions::of_command(text);
    private_key::fingerprint(text);
});
