//! The child of read-only actions is confined, and still sees what the agent sees.

use std::sync::Arc;

use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::needs::{Test, tests};
use crate::support::{Shelf, context, environment, run, run_confined};

pub const TESTS: &[Test] = tests![the_child_is_confined, the_child_reads_what_the_agent_reads];

fn task(parameters: &Value) -> agent::context::Context {
    context(environment(&[], &Arc::new(Shelf::default())), parameters.clone())
}

fn the_child_is_confined() {
    let large = tempfile::NamedTempFile::new().unwrap();
    large.as_file().set_len(60 << 30).unwrap();
    let (runtime, task) = (Runtime::new().unwrap(), task(&json!({"paths": [large.path()]})));
    let cancel = task.cancel.clone();
    let hashing = runtime.spawn(run_confined("file.hash", task));
    let is_hashing = |process: &procfs::process::Process| {
        let target = procfs::process::FDTarget::Path(large.path().to_owned());
        let mut open = process.fd().into_iter().flatten().flatten();
        process
            .cmdline()
            .is_ok_and(|words| words.contains(&"cordon-agent-child".to_owned()))
            && open.any(|file| file.target == target)
    };
    let child = wait::until_blocking("a child that has the file open", || {
        procfs::process::all_processes()
            .unwrap()
            .flatten()
            .find(is_hashing)
    });
    let status = child.status().unwrap();
    cancel.cancel();
    assert_eq!((status.seccomp, status.nonewprivs), (Some(2), Some(1)));
    assert_eq!(runtime.block_on(hashing).unwrap().unwrap_err().code, "cancelled");
}

/// The kernel's tables change all the time. The tests in `root` compare those with the host's tools.
fn the_child_reads_what_the_agent_reads() {
    let runtime = Runtime::new().unwrap();
    let both = |action, parameters: Value| {
        let own = runtime.block_on(run(action, task(&parameters)));
        (
            own.unwrap(),
            runtime.block_on(run_confined(action, task(&parameters))).unwrap(),
        )
    };
    for query in [
        json!({"table": "accounts"}),
        json!({"table": "files", "paths": [concat!(env!("CARGO_MANIFEST_DIR"), "/src/child")], "missing": "allow"}),
        json!({"table": "logins"}),
        json!({"table": "package_changes", "equals": {"package_name": ["bash"]}}),
        json!({"table": "packages", "equals": {"kind": ["deb", "rpm"]}}),
        json!({"table": "ssh_keys"}),
        json!({"table": "startup"}),
    ] {
        let (own, confined) = both("host.query", query);
        assert_eq!(own, confined);
    }
    let (own, confined) = both("host.info", json!({}));
    for field in ["hostname", "os", "kernel", "cpus", "memory_bytes", "interfaces"] {
        assert_eq!(own[field], confined[field], "{field}");
    }
}
