use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use super::*;

const EVERYTHING: Retention = Retention {
    since_ms: 0,
    size_bytes_max: u64::MAX,
};

/// Block `number` is accepted in second `number`, and has three events.
fn record(number: u64) -> Record {
    let texts = [0, 1, 2].map(|n| format!(r#"{{"block":{number},"user":{{"name":"u{n}"}}}}"#));
    let events = texts.each_ref().map(|json| Event {
        class: 3002,
        time_ms: u64::MAX,
        json,
    });
    Record {
        number,
        at_ms: number * 1_000,
        previous_at_ms: (number - 1) * 1_000,
        block: encode_block(&format!("host-{}", number % 2), &events),
    }
}

fn head(number: u64) -> Head {
    Head {
        number,
        at_ms: number * 1_000,
    }
}

fn query<'a>(last: u64) -> Query<'a> {
    Query {
        class: 3002,
        since_ms: 0,
        head: head(last),
        hosts: None,
        filter: Filter::All(Vec::new()),
        matches: &|_| true,
        limit: 100_000,
        bytes_max: usize::MAX,
        is_cancelled: &|| false,
    }
}

/// A store with a segment after every tenth block.
fn filled(numbers: impl IntoIterator<Item = u64>) -> (tempfile::TempDir, Store) {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    for number in numbers {
        store.append(record(number)).unwrap();
        if number % 10 == 0 {
            store.write_all().unwrap();
        }
    }
    (folder, store)
}

fn segment(folder: &Path, last: u64) -> PathBuf {
    folder.join(format!("{last:020}.events"))
}

/// The file is what that version wrote of the events in `tests/tests/data/released-c711c8d.tar.zst`.
#[test]
fn released_segment_is_searched() {
    let folder = tempfile::tempdir().unwrap();
    let released = include_bytes!("../tests/released-c711c8d.events");
    fs::write(segment(folder.path(), 2), released).unwrap();
    let store = Store::open(folder.path()).unwrap();
    let found = store.search(&query(2)).unwrap();
    let user = |(_, json): &(u64, String)| {
        serde_json::from_str::<serde_json::Value>(json).unwrap()["user"]["name"].clone()
    };
    let users: Vec<_> = found.events.iter().map(user).collect();
    assert_eq!(users, ["u2", "u1", "u0", "root", "root"]);
    assert_eq!(found.missing_until_ms, None);
}

#[test]
fn the_newest_events_come_first_within_the_limits() {
    let (_folder, store) = filled(1..=25);
    let all = store.search(&query(25)).unwrap();
    assert_eq!(
        (all.events.len(), all.searched, all.has_more, all.missing_until_ms),
        (75, 75, false, None)
    );
    assert_eq!(
        all.events[0],
        (25_000, r#"{"block":25,"user":{"name":"u2"}}"#.to_owned())
    );
    for limit in [1, 15, 16, 74, 75] {
        let found = store.search(&Query { limit, ..query(25) }).unwrap();
        assert_eq!(
            (&found.events[..], found.has_more),
            (&all.events[..limit], limit < 75)
        );
    }
    let count = |query| store.search(&query).unwrap().events.len();
    assert_eq!(
        count(Query {
            bytes_max: 70,
            ..query(25)
        }),
        2
    );
    assert_eq!(
        count(Query {
            since_ms: 19_000,
            ..query(25)
        }),
        21
    );
    assert_eq!(
        count(Query {
            class: 2004,
            ..query(25)
        }),
        0
    );
    let hosts = BTreeSet::from(["host-0".to_owned()]);
    assert_eq!(
        count(Query {
            hosts: Some(&hosts),
            ..query(25)
        }),
        36
    );
    let filter = Filter::Field(
        vec!["user".into(), "name".into()],
        Box::new(|json| json == Some(r#""u1""#)),
    );
    assert_eq!(count(Query { filter, ..query(25) }), 25);
    assert!(matches!(
        store.search(&Query {
            is_cancelled: &|| true,
            ..query(25)
        }),
        Err(Error::Cancelled)
    ));
}

#[test]
fn replaying_the_log_after_a_crash_stores_each_block_once() {
    let (folder, store) = filled(1..=25);
    let before = store.search(&query(25)).unwrap();
    fs::write(folder.path().join("writing"), "half a segment").unwrap();
    let store = Store::open(folder.path()).unwrap();
    assert_eq!(
        store.gaps(head(25), EVERYTHING),
        [Gap {
            first: 21,
            last: 25,
            newest_ms: 25_000
        }]
    );
    (5..=25).for_each(|number| store.append(record(number)).unwrap());
    store.write_all().unwrap();
    assert_eq!(store.search(&query(25)).unwrap(), before);
}

#[test]
fn gaps_are_reported_until_a_peer_fills_them() {
    let ((_folder, peer), (_own, store)) = (filled(1..=35), filled([4, 5, 30, 34, 35]));
    let missing = |since_ms| {
        store
            .search(&Query {
                since_ms,
                ..query(35)
            })
            .unwrap()
            .missing_until_ms
    };
    assert_eq!((missing(33_000), missing(33_001)), (Some(33_000), None));
    while let Some(gap) = store.gaps(head(35), EVERYTHING).first() {
        let sent = Record::encode_all(&peer.fetch(gap.first, gap.last, 300).unwrap());
        assert!(Record::decode_all(&sent[..sent.len() - 1]).is_err());
        Record::decode_all(&sent)
            .unwrap()
            .into_iter()
            .for_each(|record| store.append(record).unwrap());
    }
    assert_eq!(
        store.search(&query(35)).unwrap(),
        peer.search(&query(35)).unwrap()
    );
    assert_eq!(peer.fetch(9, 3, 300).unwrap(), []);
}

#[test]
fn damage_to_any_byte_becomes_a_gap() {
    let (folder, store) = filled(1..=20);
    let whole = store.search(&query(20)).unwrap();
    let path = segment(folder.path(), 10);
    let bytes = fs::read(&path).unwrap();
    for at in 0..bytes.len() {
        fs::write(&path, &bytes).unwrap();
        let store = Store::open(folder.path()).unwrap();
        let mut damaged = bytes.clone();
        damaged[at] ^= 0x10;
        fs::write(&path, damaged).unwrap();
        let found = store.search(&query(20)).unwrap();
        if found.missing_until_ms.is_none() {
            assert_eq!(found, whole);
            store.verify_next(&mut 0).unwrap_err();
        }
        assert_eq!(
            store.gaps(head(20), EVERYTHING),
            [Gap {
                first: 1,
                last: 10,
                newest_ms: 10_000
            }],
            "byte {at}"
        );
    }
    fs::write(&path, &bytes[..5]).unwrap();
    assert_eq!(
        Store::open(folder.path())
            .unwrap()
            .gaps(head(20), EVERYTHING)
            .len(),
        1
    );
}

#[test]
fn trimmed_events_are_reported_but_not_fetched_again() {
    let (folder, store) = filled(1..=50);
    let by_age = Retention {
        since_ms: 15_000,
        ..EVERYTHING
    };
    let by_size = Retention {
        size_bytes_max: store.size_bytes() * 7 / 10,
        ..EVERYTHING
    };
    for (retention, last) in [(by_age, 10), (by_size, 20)] {
        store.trim(retention).unwrap();
        assert!(!segment(folder.path(), last).exists());
        assert_eq!(store.gaps(head(50), retention), []);
        assert_eq!(
            store.search(&query(50)).unwrap().missing_until_ms,
            Some(last * 1_000)
        );
    }
}

#[test]
fn blocks_wait_in_memory_while_writes_fail() {
    let (folder, store) = filled(1..=5);
    let obstacle = folder.path().join("writing");
    fs::create_dir(&obstacle).unwrap();
    store.write_all().unwrap_err();
    assert_eq!(store.search(&query(5)).unwrap().events.len(), 15);
    fs::remove_dir(obstacle).unwrap();
    store.write_all().unwrap();
    assert_eq!(Store::open(folder.path()).unwrap().gaps(head(5), EVERYTHING), []);
}

#[test]
fn a_segment_is_written_when_it_is_full_or_old() {
    let (folder, store) = filled([]);
    (1..=6_000).for_each(|number| {
        store
            .append(Record {
                at_ms: 1,
                ..record(number)
            })
            .unwrap();
    });
    for (now_ms, files) in [(1, 1), (3_600_001, 2)] {
        store.write_due(now_ms).unwrap();
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), files);
    }
    assert_eq!(store.search(&query(6_000)).unwrap().events.len(), 18_000);
}

/// `matches` accepts everything, so the result shows which events were read.
fn having<'a>(text: &str, last: u64) -> Query<'a> {
    Query {
        filter: Filter::HasText(vec![text.to_owned()]),
        ..query(last)
    }
}

fn record_of(number: u64, json: &str) -> Record {
    let events = [3002, 2004].map(|class| Event {
        class,
        time_ms: u64::MAX,
        json,
    });
    Record {
        block: encode_block("host-0", &events),
        ..record(number)
    }
}

#[test]
fn address_search_reads_only_what_may_have_it_and_counts_the_rest() {
    let hosts = BTreeSet::from(["host-0".to_owned()]);
    for json in [
        r#"{"ip":"192.0.2.1"}"#,
        r#"{"a":"\"\\","b":[{"ip":["192.0.2.1"]}]}"#,
        r#"{"ip":"192\u002e0.2.1"}"#,
        r#"{"a":"\ud800","ip":"192.0.2.1"}"#,
    ] {
        let (_folder, store) = filled(1..=20);
        store.append(record_of(21, json)).unwrap();
        store.append(record_of(22, "{}")).unwrap();
        // First block 21 alone, then the segment of both.
        for read in [1, 2] {
            for (since_ms, hosts) in [(0, None), (15_000, None), (0, Some(&hosts))] {
                let search = |query| {
                    store
                        .search(&Query {
                            since_ms,
                            hosts,
                            ..query
                        })
                        .unwrap()
                };
                let (found, all) = (search(having("192.0.2.1", 22)), search(query(22)));
                assert_eq!(found.events, all.events[2 - read..2], "{json}");
                assert_eq!(found.searched, all.searched);
                assert_eq!(search(having("192.0.2.2", 22)).searched, all.searched);
                assert_eq!(search(having("no address", 22)), all);
            }
            store.write_all().unwrap();
        }
    }
}

#[test]
fn address_search_reads_a_segment_without_an_index() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(
        segment(folder.path(), 2),
        include_bytes!("../tests/released-c711c8d.events"),
    )
    .unwrap();
    let store = Store::open(folder.path()).unwrap();
    assert_eq!(store.search(&having("192.0.2.99", 2)).unwrap().events.len(), 5);
}

#[test]
fn address_search_never_takes_damage_for_absence() {
    let (folder, store) = filled([]);
    store.append(record_of(1, r#"{"ip":"192.0.2.1"}"#)).unwrap();
    store.write_all().unwrap();
    let path = segment(folder.path(), 1);
    let bytes = fs::read(&path).unwrap();
    let (_, entry) = addresses::key_of("192.0.2.1").unwrap();
    let entry_at = memchr::memmem::find(&bytes, &entry).unwrap();
    for at in 0..bytes.len() {
        let mut damaged = bytes.clone();
        damaged[at] ^= 0x10;
        fs::write(&path, damaged).unwrap();
        let found = Store::open(folder.path())
            .unwrap()
            .search(&having("192.0.2.1", 1))
            .unwrap();
        assert!(
            found.events.len() == 1 || (at != entry_at && found.missing_until_ms.is_some()),
            "byte {at}"
        );
    }
}
