//! The gRPC API, through Python's own client. `respond.py` has what the API's page describes, and nothing else.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use crate::support::in_real_world;
use crate::support::intrusion::Site;

const PYTHON: &str = "/opt/cordon-testbed/grpc/bin/python";
const PROGRAM: &str = include_str!("respond.py");
/// A whole response must stay a short program.
const LINES_MAX: usize = 60;

#[test]
fn python_program_contains_an_incident_and_rolls_it_back() {
    assert!(PROGRAM.lines().count() <= LINES_MAX);
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, 1).await?;
        site.send(&site.alert, "INC-1").await?;
        site.desk.ok("policy sign cluster --approvers 0 --reason alone");
        site.desk.ok("policy apply policy-change.pem");
        site.desk.add_program("bot", "responder");
        let home = site.desk.folder().join("desks/bot");
        generate_client(&home)?;
        let key_file = site.disk(0).path("/home/deploy/.ssh/authorized_keys");
        let keys_before = std::fs::read_to_string(&key_file)?;

        let mut program = Command::new(PYTHON)
            .args(["-c", PROGRAM, &site.cluster.nodes[0].operator_endpoint(), "INC-1"])
            .current_dir(&home)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut lines = BufReader::new(program.stdout.take().unwrap()).lines();
        // The program waits after each report, so the keys are read between its steps.
        let mut next_report = || -> Result<(Value, String)> {
            let line = lines.next().context("the program has ended early")??;
            let keys = std::fs::read_to_string(&key_file)?;
            writeln!(program.stdin.as_ref().unwrap())?;
            Ok((serde_json::from_str(&line)?, keys))
        };

        let (readiness, _) = next_report()?;
        assert_eq!(readiness["notice"], "READINESS_ANSWER_NO");
        assert!(
            readiness["gaps"].to_string().contains("no_contact"),
            "{readiness}"
        );

        let (proposed, keys) = next_report()?;
        assert_eq!((&proposed["status"], &keys), (&json!("succeeded"), &keys_before));

        let (contained, keys) = next_report()?;
        assert!(!keys.contains("deploy@shop"), "{contained:#}");
        assert!(
            contained["items"].to_string().contains("deploy@shop"),
            "{contained:#}"
        );
        assert_eq!(contained["status"], "succeeded");
        // Only people can replace the passwords that the intruder has read.
        assert_eq!(contained["containment"], "not_contained");
        assert_eq!(contained["repeat_is_same_run"], true);

        let (undone, keys) = next_report()?;
        assert_eq!(keys, keys_before, "{undone:#}");
        assert!(
            undone["warnings"].to_string().contains("THE INTRUDER"),
            "{undone:#}"
        );
        assert_eq!(undone["refused"], json!([]));
        // Those of the containment, and of the run that made its plan.
        assert_eq!(undone["rollbacks"], json!(["succeeded", "succeeded"]));
        ensure!(program.wait()?.success());
        Ok(())
    });
}

/// Generates the modules with the command of the API's page.
fn generate_client(folder: &Path) -> Result<()> {
    let command =
        r#""$0" -m grpc_tools.protoc -I "$1" --python_out=. --grpc_python_out=. "$1"/cordon/v1/*.proto"#;
    let output = Command::new("sh")
        .args([
            "-c",
            command,
            PYTHON,
            concat!(env!("CARGO_MANIFEST_DIR"), "/../proto"),
        ])
        .current_dir(folder)
        .output()?;
    ensure!(
        output.status.success(),
        "run tests/testbed/servers/install: {output:?}"
    );
    Ok(())
}
