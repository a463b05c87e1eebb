//! `host.collect` with definitions of ForensicArtifacts.

use std::fs;
use std::os::unix::fs::{lchown, symlink};
use std::sync::Arc;

use agent::context::Environment;
use serde_json::{Value, json};

use crate::support::{Shelf, context, environment, run};

const DEFINITIONS: &str = "name: All
sources:
- {type: ARTIFACT_GROUP, attributes: {names: [Jobs, Absent, Undefined]}}
- {type: PATH, attributes: {paths: ['ROOT/jobs/*']}}
- {type: COMMAND, attributes: {cmd: /bin/touch, args: [ROOT/ran]}}
---
name: Jobs
sources:
- type: FILE
  attributes:
    paths: ['ROOT/jobs/**2', 'ROOT/**/log.[0-9]', 'ROOT/vault', 'ROOT/foreign/*', '%%users.homedir%%/.x', '%%other%%/x']
---
name: Absent
sources: [{type: FILE, attributes: {paths: ['ROOT/absent/*']}}]
---
name: Hives
sources: [{type: FILE, attributes: {paths: ['C:']}}]
supported_os: [Windows]
";

#[tokio::test]
async fn artifacts_are_collected_and_their_gaps_are_named() {
    let (folder, state) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (root, root_text) = (folder.path(), folder.path().to_str().unwrap());
    fs::create_dir_all(root.join("jobs/a/b")).unwrap();
    for name in [
        "jobs/one",
        "jobs/a/two",
        "jobs/a/b/deep",
        "jobs/a/b/log.1",
        "log.2",
        "log.x",
        "vault",
    ] {
        fs::write(root.join(name), name).unwrap();
    }
    symlink("jobs/a/b", root.join("foreign")).unwrap();
    if rustix::process::geteuid().is_root() {
        lchown(root.join("foreign"), Some(1000), None).unwrap();
    }
    let shelf = Arc::new(Shelf::default());
    let definitions = shelf.publish(&DEFINITIONS.replace("ROOT", root_text));
    let collect = async |names: Value| {
        let environment = Environment {
            state_dir: state.path().to_owned(),
            secret_paths: Some(vec!["vault".to_owned()]),
            ..environment(&[root], &shelf)
        };
        let with = json!({"artifacts": names, "definitions": definitions, "max_bytes": "1MiB"});
        run("host.collect", context(environment, with)).await
    };
    let lines = |list: &Value| {
        let line = |entry: &Value| {
            let (path, code) = (entry["path"].as_str().unwrap(), entry["code"].as_str());
            let code = code.map(|code| format!(" ({code})")).unwrap_or_default();
            path.replace(root_text, "") + &code
        };
        let mut lines: Vec<_> = list.as_array().unwrap().iter().map(line).collect();
        lines.sort();
        lines
    };

    let output = collect(json!(["All"])).await.unwrap();
    assert_eq!(
        lines(&output["files"]),
        ["/jobs/a/b/log.1", "/jobs/a/two", "/jobs/one", "/log.2"]
    );
    assert_eq!(
        lines(&output["skipped"]),
        [
            "/vault (secret)",
            "artifact:All: /bin/touch /ran (command)",
            "artifact:All: Undefined (not_defined)",
            "artifact:Jobs: %%other%%/x (unsupported)",
            "artifact:Jobs: %%users.homedir%%/.x (outside_policy)",
            "artifact:Jobs: /foreign/* (symlink)",
        ]
    );
    assert_eq!(output["listed_paths"]["entries"], 2);
    assert!(!root.join("ran").exists());

    let error = collect(json!(["Absent", "Hives"])).await.unwrap_err();
    assert_eq!(error.code, "incomplete");
    assert_eq!(
        lines(&error.output["skipped"]),
        ["artifact:Absent (not_found)", "artifact:Hives (other_platform)"]
    );
    let error = collect(json!(["All", "jobs"])).await.unwrap_err();
    assert_eq!(error.code, "not_found");
    assert!(error.message.ends_with("similar: Jobs"), "{error}");
}
