//! `host.scan` with Sigma rules over event logs of Windows.

#[path = "../support/evtx.rs"]
mod evtx;

use std::sync::Arc;

use serde_json::{Value, json};

use self::evtx::log_of_start;
use crate::needs::{Test, tests};
use crate::support::{Shelf, context, environment, run};

pub const TESTS: &[Test] = tests![
    event_logs_are_searched_beyond_their_damage,
    event_logs_with_wiped_or_changed_records_are_malformed,
    event_logs_are_not_missed_on_linux
];

const RULES: &str = "
title: Decoding
logsource: {product: windows, category: process_creation}
detection: {a: {CommandLine|windash|contains: ' -decode'}, condition: a}
---
title: Any line
logsource: {product: linux}
detection: {a: [intruder], condition: a}
";

fn scan(logs: &[(&str, Vec<u8>)]) -> Value {
    let (folder, shelf) = (tempfile::tempdir().unwrap(), Arc::new(Shelf::default()));
    let state = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("syslog"), "quiet\n").unwrap();
    for (name, bytes) in logs {
        std::fs::write(folder.path().join(name), bytes).unwrap();
    }
    let with = json!({"sigma": shelf.publish(RULES), "logs": [folder.path()], "max_cpu": "100%"});
    let mut environment = environment(&[], &shelf);
    environment.state_dir = state.path().to_owned();
    let output = tokio::runtime::Runtime::new()
        .unwrap()
        .block_on(run("host.scan", context(environment, with)))
        .unwrap();
    serde_json::from_str(
        &output
            .to_string()
            .replace(&format!("{}/", folder.path().display()), ""),
    )
    .unwrap()
}

fn event_logs_are_searched_beyond_their_damage() {
    let mut damaged = log_of_start("certutil /decode a b");
    damaged.splice(4096..4096, vec![7; 64 << 10]);
    let output = scan(&[
        ("a.evtx", damaged),
        ("b.evtx", log_of_start("certutil /dump")),
        ("c.evtx", b"wiped".into()),
        ("d.evtx", log_of_start("cut")[..4096].into()),
    ]);
    assert_eq!(output["matches"].as_array().unwrap().len(), 1, "{output}");
    assert_eq!(output["matches"][0]["path"], "a.evtx");
    assert_eq!(output["records"], 3);
    assert_eq!(
        output["skipped"],
        json!(["a.evtx", "c.evtx", "d.evtx"].map(|path| json!({"path": path, "code": "malformed"})))
    );
}

fn event_logs_with_wiped_or_changed_records_are_malformed() {
    let [mut wiped, mut changed] = ["a", "certutil /decode a b"].map(log_of_start);
    wiped[4096 + 512..].fill(0);
    // Without its flag, the chunk needs checksums that fit.
    changed[4096 + 120] = 0;
    let output = scan(&[("a.evtx", wiped), ("b.evtx", changed)]);
    assert_eq!(output["matches"][0]["path"], "b.evtx");
    assert_eq!(
        output["skipped"],
        json!(["a.evtx", "b.evtx"].map(|path| json!({"path": path, "code": "malformed"})))
    );
}

fn event_logs_are_not_missed_on_linux() {
    let output = scan(&[]);
    assert_eq!(output["skipped"], json!([]));
    assert_eq!(output["sigma"]["evaluated"], 1);
}
