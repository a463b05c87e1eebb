//! One address or program in a full record, beside reading all of it.

use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::{Arc, mpsc};

use anyhow::ensure;
use recording::{Action, Change, Connection, Event, Filter, Process, Protocol, Reader, Writer};
use rustix::time::{ClockId, clock_gettime};
use serde_json::json;
use tempfile::TempDir;

use super::compare;
use crate::compare::rounds::Rounds;

pub const BUDGET_BYTES: u64 = 256 << 20;
const RARE_ADDRESS: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 7);
const RARE_PROGRAM: &str = "/tmp/implant";
/// One of so many processes has the rare program and address, which is about every third day.
const RARE_EVERY: u64 = 250_000;

/// Writes a process with three events for each second, until the first piece is evicted.
pub fn fill_record() -> anyhow::Result<TempDir> {
    let (folder, (sender, changes)) = (TempDir::new()?, mpsc::channel());
    let mut writer = Writer::open(&folder, BUDGET_BYTES, 0)?;
    writer.listen(move |change| sender.send(change).expect("the receiver outlives the writer"));
    let mut second: u64 = 0;
    while !changes
        .try_iter()
        .any(|change| matches!(change, Change::Evicted { .. }))
    {
        second += 1;
        let (time_ms, random) = (second as i64 * 1000, second.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let (program, address) = match second % RARE_EVERY {
            0 => (RARE_PROGRAM.to_owned(), RARE_ADDRESS),
            _ => (
                format!("/usr/bin/tool-{}", random % 200),
                Ipv4Addr::from(10 << 24 | (random >> 44) as u32),
            ),
        };
        let process = Arc::new(Process {
            pid: second as i32,
            start_ms: time_ms,
            parent: None,
            arguments: format!("{program} --order {random:x}").into(),
            program: program.into(),
            script: None,
            uid: 33,
            session: None,
            cgroup: format!("/system.slice/shop-{}.service", random % 7).into(),
        });
        let connection = Connection {
            protocol: Protocol::Tcp,
            local: SocketAddr::from(([192, 0, 2, 1], random as u16)),
            remote: SocketAddr::from((address, 443)),
        };
        let write = Action::Write {
            path: format!("/srv/orders/{random:x}.csv").into(),
            mode: 0o644,
            is_new: true,
        };
        for action in [Action::Execute, Action::Connect(connection), write] {
            writer.add(&Event {
                time_ms,
                process: process.clone(),
                action,
                client: None,
                first_seen_ms: 0,
                repeats: 0,
            })?;
        }
    }
    writer.flush(second as i64 * 1000)?;
    println!(
        "{}",
        json!({"events_in_full_record": 3 * second, "days": second / 86_400})
    );
    Ok(folder)
}

pub fn measure(rounds: &mut Rounds, folder: &Path) -> anyhow::Result<()> {
    let (all_ms, expected) = read(folder, &Filter::default())?;
    for (work, filter) in [
        (
            "one address in a full record",
            Filter {
                addresses: vec![RARE_ADDRESS.into()],
                ..Filter::default()
            },
        ),
        (
            "one program in a full record",
            Filter {
                paths: vec![RARE_PROGRAM.into()],
                ..Filter::default()
            },
        ),
    ] {
        let (took_ms, found) = read(folder, &filter)?;
        ensure!(
            found == expected && found > 0,
            "{work}: found {found} of {expected} events"
        );
        compare(
            rounds,
            work,
            "reading all of it",
            "processor_ms",
            [json!(took_ms), json!(all_ms)],
        )?;
    }
    Ok(())
}

/// Returns the processor time, and how many connections to the rare address passed the filter.
fn read(folder: &Path, filter: &Filter) -> anyhow::Result<(f64, u32)> {
    let (began, mut found) = (clock_gettime(ClockId::ThreadCPUTime), 0);
    Reader::open(File::open(folder)?.into())?.read(filter, 0, &mut |event| {
        found += u32::from(event.remote().is_some_and(|remote| remote.ip() == RARE_ADDRESS));
        ControlFlow::Continue(())
    });
    let took = clock_gettime(ClockId::ThreadCPUTime) - began;
    Ok((took.tv_sec as f64 * 1e3 + took.tv_nsec as f64 / 1e6, found))
}
