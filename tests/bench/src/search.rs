//! Searches in one event store, in this process, beside a plain read of the store's files.

use std::io::Read as _;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Error, bail, ensure};
use coordinator::events::filter_of;
use eventstore::{Event, Found, Head, Query, Record, Store, encode_block};
use expr::eval::Condition;
use playbook::manifest::Kind;
use serde_json::{Value, json};

use crate::compare::rounds::Rounds;

const AUTHENTICATION: u64 = 3002;
const START_MS: u64 = 1_800_000_000_000;
/// All logins of one block come from here.
const ATTACKER: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 9);

/// Prints the rows of `compare`: the search with which `login-response` asks for an address, over all stored events.
pub async fn compare(events: u64, count: u16) -> anyhow::Result<()> {
    const BLOCK_EVENTS: u64 = 20;
    let (source, inputs) = (enrichment()?, json!({"ip": ATTACKER}));
    let folder = tempfile::tempdir()?;
    let store = Store::open(folder.path())?;
    let head = fill(&store, events / BLOCK_EVENTS, BLOCK_EVENTS)?;
    ensure!(store.size_bytes() > 0, "{events} events fill no file; give more");
    let events = head.number * BLOCK_EVENTS;
    let work = format!("one address among {events} stored events");
    Rounds::alternate(count, async |rounds| {
        let began = Instant::now();
        let condition = Condition::new(&source, &inputs, &Value::Null).map_err(Error::msg)?;
        let found = search(&store, head, &condition)?;
        let ours = json!({"took_us": began.elapsed().as_micros()});
        // One login in ten succeeds.
        let expected = (BLOCK_EVENTS / 10, events, None);
        ensure!(
            (found.events.len() as u64, found.searched, found.missing_until_ms) == expected,
            "wrong result: {found:?}"
        );
        for (peer, took_us) in [
            ("reading the files", read_files_us(folder.path())?),
            (
                "reading the files on all cores, into one buffer each",
                read_all(folder.path())?.as_micros() as u64,
            ),
        ] {
            rounds.record(&work, peer, "took_us", &ours, &Ok(json!({"took_us": took_us})))?;
        }
        Ok(())
    })
    .await
}

/// The condition of the library's search for earlier logins from an address.
fn enrichment() -> anyhow::Result<String> {
    let text = playbook::library::find("login-response").context("the library lacks login-response")?;
    for step in playbook::compile(text)?.manifest.steps {
        if let Kind::Do { action, with } = step.kind
            && action == "events.search"
            && let Some(condition) = with.get("where")
            && let Value::String(source) = expr::eval::Scope::new().preview(condition)
        {
            return Ok(source);
        }
    }
    bail!("login-response searches no events")
}

fn search(store: &Store, head: Head, condition: &Condition) -> Result<Found, eventstore::Error> {
    let query = Query {
        class: AUTHENTICATION,
        since_ms: 0,
        head,
        hosts: None,
        filter: filter_of(condition.requirement()),
        matches: &|json| serde_json::from_str(json).is_ok_and(|event| condition.holds(&event) == Ok(true)),
        limit: 10_000,
        bytes_max: usize::MAX,
        is_cancelled: &|| false,
    };
    store.search(&query)
}

/// Returns the last block. The newest blocks stay in memory, as on a coordinator.
fn fill(store: &Store, blocks: u64, block_events: u64) -> anyhow::Result<Head> {
    let mut head = Head::default();
    for block in 0..blocks {
        let first = block * block_events;
        let at_ms = START_MS + first * 50;
        let texts: Vec<_> = (first..first + block_events)
            .map(|n| login(n, at_ms, block == blocks / 2))
            .collect();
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
    store.write_due(0)?;
    Ok(head)
}

/// Nearly every address and message is unique, which is the worst case for the columns.
fn login(n: u64, time_ms: u64, is_attack: bool) -> String {
    let mixed = n.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let ip = if is_attack {
        ATTACKER
    } else {
        Ipv4Addr::from(10 << 24 | (mixed >> 40) as u32)
    };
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

/// How long it takes to read each file of a folder, on all cores.
fn read_all(folder: &Path) -> anyhow::Result<Duration> {
    let began = Instant::now();
    let paths = std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path()));
    let paths = paths.collect::<std::io::Result<Vec<_>>>()?;
    let share = paths.len().div_ceil(std::thread::available_parallelism()?.get());
    std::thread::scope(|scope| {
        let read = |paths: &[PathBuf]| {
            let mut buffer = vec![0; 128 << 10];
            for path in paths {
                let mut file = std::fs::File::open(path)?;
                while file.read(&mut buffer)? > 0 {}
            }
            anyhow::Ok(())
        };
        let threads = Vec::from_iter(paths.chunks(share).map(|paths| scope.spawn(move || read(paths))));
        let mut ended = threads.into_iter().map(|thread| thread.join());
        ended.try_for_each(|read| read.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })?;
    Ok(began.elapsed())
}
