//! A folder whose name is not UTF-8, with a sparse file in it, through a real cluster.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;

use crate::support::{Deployment, in_world, one_step};
use serde_json::{Value, json};

#[test]
fn an_odd_root_is_searched_scanned_and_collected() {
    in_world(async |world| {
        let deployment = Deployment::start(world, 1, 1).await?;
        let (agent, operator) = (&deployment.agents[0], &deployment.operator);
        let output = async |action: &str, parameters: Value| -> Value {
            let run = operator
                .start_run(&one_step("odd", action, parameters), &json!({}))
                .await
                .unwrap();
            let run = operator.ended(&run.run_id).await.unwrap();
            assert_eq!(run.status, "succeeded", "{}", testbed::run_summary_line(&run));
            serde_json::from_str(&operator.tasks(&run).await.unwrap()[0].output_json).unwrap()
        };
        // The agent reports the name of a file, and a folder then takes that name.
        let folder = agent.disk_outside.join(OsStr::from_bytes(b"d\xe9p\xf4t.d"));
        std::fs::write(&folder, "")?;
        let found = output("file.find", json!({"roots": [agent.disk], "globs": ["d*t.d"]})).await;
        let found = &found["matches"][0];
        let roots = json!([{"path": found["path"], "path_base64": found["path_base64"]}]);
        std::fs::remove_file(&folder)?;
        std::fs::create_dir(&folder)?;
        std::fs::write(folder.join("note"), "pay")?;

        let found = output("file.find", json!({"roots": roots})).await;
        let note = found["matches"][0]["path_base64"].as_str().unwrap();
        let scanned = output(
            "scan.yara",
            json!({"roots": roots, "rules": "rule r { condition: true }"}),
        )
        .await;
        assert_eq!(scanned["matches"][0]["path_base64"], note);

        let hole_bytes: u64 = 500 << 30;
        std::fs::File::create(folder.join("lastlog"))?.write_all_at(b"login", hole_bytes)?;
        let collected = output(
            "file.collect",
            json!({"roots": roots, "globs": ["*"], "max_bytes": "1MiB"}),
        )
        .await;
        assert_eq!(collected["files"][0]["path_base64"], note);
        assert_eq!(collected["files"][1]["unpacked_bytes"], hole_bytes + 5);
        assert_eq!(collected["files"][1]["changed_during_read"], false);
        let home = deployment.cluster.operator_home();
        let [config, to] = ["config.toml", "lastlog.tar"].map(|name| home.join(name).display().to_string());
        let sha256 = collected["files"][1]["sha256"].as_str().unwrap();
        let said = crate::support::cordon(&config, &["evidence", "get", sha256, "--to", &to])?;
        assert!(said.contains("`tar -xf` restores it"), "{said}");
        deployment.end().await
    });
}
