//! Access times are evidence, so no action may change them.

use std::fs::{self, File, FileTimes};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use agent::context::{CoordinatorProbe, Environment};
use futures::future::BoxFuture;
use serde_json::json;
use sha2::{Digest, Sha256};
use tokio::runtime::Runtime;

use crate::needs::{Test, tests};
use crate::support::{Shelf, context, environment, run_confined};

pub const TESTS: &[Test] = tests![access_times_survive_every_action_that_reads];

const CONTENT: &str = "a line with a marker\n";
const YARA: &str = r#"rule marker { strings: $a = "marker" condition: $a }"#;
const SIGMA: &str =
    "title: Marker\nlogsource: {product: linux}\ndetection: {words: [marker], condition: words}\n";

/// Without a coordinator, a quarantine would be undone.
struct Reachable;

impl CoordinatorProbe for Reachable {
    fn probe(&self, _within: Duration) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }
}

fn access_times_survive_every_action_that_reads() {
    let (folder, state) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (root, file) = (folder.path(), folder.path().join("logs/auth.log"));
    fs::create_dir(root.join("logs")).unwrap();
    fs::write(&file, CONTENT).unwrap();
    let all = [root.to_owned(), root.join("logs"), file.clone()];
    for path in &all {
        File::open(path)
            .unwrap()
            .set_times(FileTimes::new().set_accessed(UNIX_EPOCH))
            .unwrap();
    }
    let was_read = |path: &&PathBuf| {
        path.metadata()
            .is_ok_and(|found| found.accessed().unwrap() != UNIX_EPOCH)
    };

    let (runtime, shelf) = (Runtime::new().unwrap(), Arc::new(Shelf::default()));
    let definitions = format!(
        "name: Logs\nsources: [{{type: FILE, attributes: {{paths: ['{}/*/*']}}}}]",
        root.display()
    );
    let sha256 = hex::encode(Sha256::digest(CONTENT));
    let mut list = indicators::List::default();
    list.read(sha256.as_bytes(), &[]).unwrap();
    let set = list.encode().unwrap();
    let indicators = format!("sha256:{}", hex::encode(Sha256::digest(&set)));
    shelf.named.lock().unwrap().push(set);
    for (action, parameters) in [
        ("file.find", json!({"roots": [root], "hash": true})),
        ("file.hash", json!({"paths": [file]})),
        ("file.collect", json!({"paths": [file], "max_bytes": "1MiB"})),
        (
            "host.collect",
            json!({"files": ["**/*.log"], "roots": [root], "max_bytes": "1MiB"}),
        ),
        (
            "host.collect",
            json!({"artifacts": ["Logs"], "definitions": shelf.publish(&definitions), "max_bytes": "1MiB"}),
        ),
        (
            "scan.indicators",
            json!({"indicators": indicators, "search": ["files"], "roots": [root]}),
        ),
        ("scan.yara", json!({"rules": YARA, "roots": [root]})),
        ("host.scan", json!({"yara": shelf.publish(YARA), "paths": [root]})),
        (
            "host.scan",
            json!({"sigma": shelf.publish(SIGMA), "logs": [root]}),
        ),
        (
            "host.query",
            json!({"table": "files", "paths": [root], "depth": 2, "include": ["hash"]}),
        ),
        ("host.query", json!({"table": "timeline"})),
        ("host.check", json!({"tables": ["files"]})),
        ("file.quarantine", json!({"path": file, "sha256": sha256})),
        ("file.restore", json!({"path": file, "sha256": sha256})),
    ] {
        let environment = Environment {
            state_dir: state.path().to_owned(),
            probe: Arc::new(Reachable),
            secret_paths: Some(vec![format!("{}/*/*.key", root.display())]),
            ..environment(&[root], &shelf)
        };
        let task = format!("{action} {parameters}");
        let output = runtime
            .block_on(run_confined(action, context(environment, parameters)))
            .expect(&task);
        // The other outputs show that the action has reached the file.
        assert!(
            matches!(action, "host.check" | "file.restore") || output.to_string().contains("auth.log"),
            "{task}: {output}"
        );
        assert_eq!(all.iter().find(was_read), None, "{task}");
    }
    assert_eq!(fs::read_to_string(&file).unwrap(), CONTENT);
    assert!(
        was_read(&&file),
        "this test needs a TMPDIR that is not mounted with `noatime`"
    );
}
