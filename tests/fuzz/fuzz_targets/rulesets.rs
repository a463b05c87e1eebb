//! Any text as Sigma rules, as definitions of artifacts, and as a log that these rules search.

#![no_main]

use std::collections::BTreeMap;

use libfuzzer_sys::fuzz_target;
use rulesets::logs::Reader;
use rulesets::{artifacts, sigma};

fuzz_target!(|text: &str| {
    let _ = artifacts::Set::load(text, "linux").resolve("A");
    let users = BTreeMap::new();
    let written = jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let mut reader = Reader::new("/var/log/syslog", written, &users);
    let mut events = Vec::new();
    for line in text.lines() {
        events.extend(reader.read_journal_record(line).unwrap_or_else(|| reader.read_line(line)));
    }
    events.extend(reader.finish());
    for rule in sigma::Set::load(text).rules {
        assert!(events.iter().all(|event| rule.fits(event) || !rule.matches(event)));
    }
});
