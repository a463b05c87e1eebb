//! Any bytes as a list of indicators: it is refused with a reason, or gives a set that agents can read and search.

#![no_main]

#[path = "../seed/office.rs"]
mod office;

use indicators::{List, Set};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    check(bytes, &[]);
    check(bytes, &["value".to_owned()]);
    // Checksums keep mutations out of archives, so XML is packed here.
    if bytes.starts_with(b"<") {
        check(&office::workbook(bytes), &[]);
        check(&office::zip(&[("word/document.xml", bytes)]), &[]);
    }
    if let Ok(set) = Set::decode(bytes.to_vec()) {
        set.find_in_text(bytes);
    }
});

fn check(file: &[u8], columns: &[String]) {
    let mut list = List::default();
    let Ok(report) = list.read(file, columns) else {
        return;
    };
    assert_eq!(report.counts.values().sum::<usize>(), list.len());
    assert_eq!(report.unread_total, list.unread());
    if let (false, Ok(encoded)) = (list.is_empty(), list.encode()) {
        let set = Set::decode(encoded).expect("agents read every set that a list gives");
        set.find_in_text(file);
    }
}
