//! Searches in one event store, in this process, beside a plain read of the store's files.

use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Instant;

use anyhow::{Error, ensure};
use coordinator::events::filter_of;
use eventstore::{Event, Head, Query, Record, Store, encode_block};
use expr::eval::Condition;
use serde_json::{Value, json};

use crate::percentile;

const AUTHENTICATION: u64 = 3002;
const START_MS: u64 = 1_800_000_000_000;

/// Few events match, so no search ends early. The last one has no shortcut, and evaluates each distinct address.
const CONDITIONS: [&str; 6] = [
    "event.status_id == 1 && event.src_endpoint.ip == '10.0.0.0'",
    "event.src_endpoint.ip == '10.0.0.0' || event.user.name in ['nobody', 'guest']",
    "event.src_endpoint.port > 65533",
    "event.message.contains('10.0.0.0 port')",
    "event.message.matches('user0 from 10[.]0[.]')",
    "size(event.src_endpoint.ip) == 8 && event.status_id == 1",
];

/// Prints one line for the store, and one for each condition.
pub fn run(events: u64, block_events: u64, rounds: usize) -> anyhow::Result<()> {
    ensure!(block_events > 0, "a block has at least one event");
    let folder = tempfile::tempdir()?;
    let blocks = events.div_ceil(block_events);
    let events = blocks * block_events;
    let began = Instant::now();
    let (head, json_bytes) = fill(&Store::open(folder.path())?, blocks, block_events)?;
    let written_per_s = (events as f64 / began.elapsed().as_secs_f64()) as u64;
    let store = Store::open(folder.path())?;
    let read_us = read_files_us(folder.path())?;
    let line = json!({
        "bench": "search-store", "events": events, "json_bytes": json_bytes, "stored_bytes": store.size_bytes(),
        "written_per_s": written_per_s, "read_files_us": read_us,
    });
    println!("{line}");

    for source in CONDITIONS {
        let condition = Condition::new(source, &Value::Null, &Value::Null).map_err(Error::msg)?;
        let query = Query {
            class: AUTHENTICATION,
            since_ms: 0,
            head,
            hosts: None,
            filter: filter_of(condition.requirement()),
            matches: &|json| {
                serde_json::from_str(json).is_ok_and(|event| condition.holds(&event) == Ok(true))
            },
            limit: 10_000,
            bytes_max: usize::MAX,
            is_cancelled: &|| false,
        };
        let (mut took_us, mut matched) = (Vec::new(), 0);
        for _ in 0..rounds {
            let began = Instant::now();
            let found = store.search(&query)?;
            took_us.push(began.elapsed().as_micros() as u64);
            ensure!(
                found.searched == events,
                "{source} searched only {} events",
                found.searched
            );
            matched = found.events.len();
        }
        took_us.sort_unstable();
        let p50_us = percentile(&took_us, 50);
        let line = json!({
            "bench": "search", "where": source, "events": events, "matched": matched, "p50_us": p50_us,
            "times_read_files": p50_us as f64 / read_us as f64, "n": rounds,
        });
        println!("{line}");
    }
    Ok(())
}

/// Returns the last block, and the size of all events as JSON.
fn fill(store: &Store, blocks: u64, block_events: u64) -> anyhow::Result<(Head, usize)> {
    let (mut head, mut json_bytes) = (Head::default(), 0);
    for block in 0..blocks {
        let first = block * block_events;
        let at_ms = START_MS + first * 50;
        let texts: Vec<_> = (first..first + block_events).map(|n| login(n, at_ms)).collect();
        json_bytes += texts.iter().map(String::len).sum::<usize>();
        let events: Vec<_> = texts
            .iter()
            .map(|json| Event {
                class: AUTHENTICATION,
                time_ms: at_ms,
                json,
            })
            .collect();
        store.append(Record {
            number: block + 1,
            at_ms,
            previous_at_ms: head.at_ms,
            block: encode_block("", &events),
        })?;
        head = Head {
            number: block + 1,
            at_ms,
        };
        if block % 1_000 == 0 {
            store.write_due(0)?;
        }
    }
    store.write_all()?;
    Ok((head, json_bytes))
}

/// Nearly every address and message is unique, which is the worst case for the columns.
fn login(n: u64, time_ms: u64) -> String {
    let mixed = n.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let ip = Ipv4Addr::from(10 << 24 | (mixed >> 40) as u32);
    let (port, user, host) = ((mixed >> 24) as u16, mixed % 4_999, mixed % 997);
    let (status_id, verb) = if n.is_multiple_of(10) {
        (1, "Accepted")
    } else {
        (2, "Failed")
    };
    format!(
        r#"{{"class_uid":3002,"category_uid":3,"activity_id":1,"type_uid":300201,"severity_id":1,
"status_id":{status_id},"time":{time_ms},"metadata":{{"version":"1.6.0","product":{{"name":"OpenSSH"}}}},
"user":{{"name":"user{user}"}},"src_endpoint":{{"ip":"{ip}","port":{port}}},
"device":{{"uid":"web-{host}","hostname":"web-{host}"}},
"message":"{verb} password for user{user} from {ip} port {port} ssh2"}}"#
    )
}

fn read_files_us(folder: &Path) -> std::io::Result<u64> {
    let began = Instant::now();
    for entry in std::fs::read_dir(folder)? {
        std::hint::black_box(std::fs::read(entry?.path())?);
    }
    Ok(began.elapsed().as_micros() as u64)
}
