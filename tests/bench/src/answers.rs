//! The tables and inventories of simulated hosts. They are made up, and travel through the agent's own code.

use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write as _;
use std::sync::LazyLock;

use agent::context::{Context, Receipt};
use catalogue::WHOLE_LIST_BYTES_MAX;
use catalogue::query::PACKED_ROWS;
use checks::{Check, Inventory};
use host::ActionError;
use rustix::fs::{MemfdFlags, memfd_create};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::sync::Semaphore;

/// The rows of `startup` that all hosts have, and those that each host has alone.
pub const COMMON_ROWS: usize = 998;
pub const OWN_ROWS: usize = 2;
/// The listening services of a host, and its packages.
const SERVICES: i32 = 5;
const PACKAGES: usize = 600;

/// All hosts share the memory and the open files of this process.
static QUERYING: Semaphore = Semaphore::const_new(1_500);
/// They share its threads too. If all made their rows at once, no upload and no heartbeat would leave for seconds.
static MAKING: Semaphore = Semaphore::const_new(8);
/// They also share the threads that one agent has for uploads.
static CHECKING: Semaphore = Semaphore::const_new(16);

/// `startup`. The time in every row differs between hosts and between runs, as if each host were installed by itself.
pub async fn query(context: &Context) -> Result<Value, ActionError> {
    static COMMON: LazyLock<Vec<String>> = LazyLock::new(|| {
        Vec::from_iter((0..COMMON_ROWS).map(|number| unit(&number.to_string()).to_string()))
    });
    let _turn = QUERYING.acquire().await;
    let making = MAKING.acquire().await;
    tokio::task::yield_now().await;
    drop(making);
    let (host, seed) = (&context.environment.agent_id, seed(context));
    let own = Vec::from_iter((0..OWN_ROWS).map(|number| unit(&format!("{host}-{number}")).to_string()));
    let mut rows = Vec::from_iter(COMMON.iter());
    for (number, row) in own.iter().enumerate() {
        rows.insert((seed >> (16 * number)) as usize % COMMON_ROWS, row);
    }
    let receipt = store(context, PACKED_ROWS, |content| {
        (0..).zip(&rows).try_for_each(|(number, row): (u64, _)| {
            let changed_ms = 1_700_000_000_000 + (seed >> 32) + seed.wrapping_mul(number) % 600_011;
            writeln!(
                content,
                "{},\"changed_ms\":{changed_ms}}}",
                row.trim_end_matches('}')
            )
        })
    });
    let Receipt {
        sha256, size_bytes, ..
    } = receipt.await?;
    let list = json!({"sha256": sha256, "size_bytes": size_bytes, "entries": rows.len(), "truncated": false});
    Ok(
        json!({"table": "startup", "rows": [], "whole_list": list, "gaps": [], "complete": true, "truncated": true}),
    )
}

/// A host without findings. It has one package of its own, and its services have new process ids in each run.
pub async fn check(context: &Context) -> Result<Value, ActionError> {
    static LIBRARY: LazyLock<Vec<Check>> = LazyLock::new(checks::library::all);
    let _turn = CHECKING.acquire().await;
    let describe = |name: &str, row: Value| {
        let check = LIBRARY.iter().find(|check| check.name() == name);
        check.expect("the library has it").describe(&row, None)
    };
    let files = (0..COMMON_ROWS).map(|number| describe("other-startup-file", unit(&number.to_string())));
    let services = (0..SERVICES).map(|number| {
        let pid = i32::from(seed(context) as u16) + number + 2;
        let socket = json!({"protocol": "tcp", "address": "0.0.0.0", "port": 80 + number, "pid": pid, "start_ticks": pid});
        describe("other-listener", socket)
    });
    let packages = (0..PACKAGES).map(|number| format!("package-{number}=1.{number}-2"));
    let mut inventory = Inventory {
        checks: LIBRARY.iter().map(|check| check.name().to_owned()).collect(),
        packages: packages
            .chain([format!("{}=1", context.environment.agent_id)])
            .collect(),
        matches: files.chain(services).collect(),
        ..Inventory::default()
    };
    let running = inventory.take_running();
    let receipt = store(context, "host.check/inventory.json.gz", |content| {
        inventory.write(content)
    })
    .await?;
    Ok(
        json!({"findings": [], "rows": COMMON_ROWS, "inventory": receipt.sha256, "running": running, "gaps": [], "truncated": false}),
    )
}

fn unit(name: &str) -> Value {
    json!({
        "kind": "systemd_unit", "name": format!("unit-{name}.service"), "path": format!("/usr/lib/systemd/system/unit-{name}.service"),
        "entry": 1, "line": 9, "text": format!("ExecStart=/usr/sbin/daemon-{name}"), "command": format!("/usr/sbin/daemon-{name}"),
        "sha256": hex::encode(Sha256::digest(name)), "package_name": format!("package-{name}"),
    })
}

fn seed(context: &Context) -> u64 {
    let mut hasher = DefaultHasher::new();
    (&context.environment.agent_id, &context.key.run_id).hash(&mut hasher);
    hasher.finish()
}

async fn store(
    context: &Context,
    name: &str,
    write: impl FnOnce(&mut Vec<u8>) -> std::io::Result<()>,
) -> Result<Receipt, ActionError> {
    let make = || {
        let (mut file, mut content) = (
            File::from(memfd_create("answer", MemfdFlags::CLOEXEC)?),
            Vec::new(),
        );
        write(&mut content)?;
        file.write_all(&content).map(|()| file)
    };
    let file = make().map_err(|error| ActionError::io("writing an answer", &error))?;
    let (key, cancel) = (context.key.clone(), context.cancel.clone());
    context
        .environment
        .evidence
        .put(key, file, name.into(), WHOLE_LIST_BYTES_MAX, cancel)
        .await
}
