//! `host.run` with real programs.

use std::sync::Arc;

use serde_json::json;

use crate::support::{Shelf, context, environment, run, run_in};

#[tokio::test]
async fn arguments_are_no_shell_words_and_input_is_read() {
    let words = ["a b", "$(id)", "`id`", "; id", "*", ""];
    let output = run_in(
        "host.run",
        &[],
        json!({"program": "/usr/bin/printf", "arguments": ["[%s]", "a b", "$(id)", "`id`", "; id", "*", ""]}),
    )
    .await;
    let wanted: String = words.iter().map(|word| format!("[{word}]")).collect();
    assert_eq!(output["stdout"], wanted);
    let output = run_in(
        "host.run",
        &[],
        json!({"program": "/bin/cat", "stdin": "given\n"}),
    )
    .await;
    assert_eq!(
        (&output["stdout"], &output["exit_code"]),
        (&json!("given\n"), &json!(0))
    );
    // Nothing of the agent's own surroundings.
    let output = run_in("host.run", &[], json!({"program": "/usr/bin/env"})).await;
    let said = output["stdout"].as_str().expect("text");
    assert!(said.starts_with("PATH=/") && said.lines().count() == 1, "{said}");
}

#[tokio::test]
async fn an_exit_code_is_a_success_only_where_it_is_accepted() {
    let script = json!(["-c", "echo out; echo why >&2; exit 3"]);
    let output = run_in(
        "host.run",
        &[],
        json!({"program": "/bin/sh", "arguments": script, "accept": [0, 3]}),
    )
    .await;
    assert_eq!(
        output,
        json!({"exit_code": 3, "stdout": "out\n", "stderr": "why\n", "truncated": false})
    );

    let fails = async |parameters| {
        let context = context(environment(&[], &Arc::new(Shelf::default())), parameters);
        run("host.run", context).await.expect_err("it fails")
    };
    let error = fails(json!({"program": "/bin/sh", "arguments": script})).await;
    assert_eq!((error.code, error.uncertain), ("exit_code", false));
    assert!(error.message.contains("with 3: why"), "{}", error.message);
    let error = fails(json!({"program": "/bin/sh", "arguments": ["-c", "kill -9 $$"]})).await;
    assert_eq!((error.code, error.uncertain), ("signal", true));
    assert_eq!(
        fails(json!({"program": "/nonexistent/program"})).await.code,
        "not_found"
    );
    let folder = tempfile::tempdir().expect("a folder");
    let no_program = folder.path().join("text");
    std::fs::write(&no_program, "text").expect("written");
    assert_eq!(fails(json!({"program": no_program})).await.code, "denied");
}

#[tokio::test]
async fn much_output_is_cut_and_holds_nobody_up() {
    for script in [
        "head -c 3000000 /dev/zero",
        "yes | head -c 3000000",
        "yes | head -c 900000 >&2",
    ] {
        let output = run_in(
            "host.run",
            &[],
            json!({"program": "/bin/sh", "arguments": ["-c", script]}),
        );
        let output = tokio::time::timeout(wait::limit(), output).await;
        assert_eq!(output.expect("it ends")["truncated"], true, "{script}");
    }
    // Something that stays in the background keeps its output open.
    let output = run_in(
        "host.run",
        &[],
        json!({"program": "/bin/sh", "arguments": ["-c", "echo done; sleep 5 &"]}),
    )
    .await;
    assert_eq!(output["stdout"], "done\n");
}

#[tokio::test]
async fn what_is_cancelled_is_ended_with_all_that_it_began() {
    let folder = tempfile::tempdir().expect("a folder");
    let began = folder.path().join("began");
    let script = format!(
        "sleep infinity & echo $! > {0}.new; mv {0}.new {0}; wait",
        began.display()
    );
    let context = context(
        environment(&[], &Arc::new(Shelf::default())),
        json!({"program": "/bin/sh", "arguments": ["-c", script]}),
    );
    let cancel = context.cancel.clone();
    let running = tokio::spawn(run("host.run", context));
    wait::until("the start of the script", async || began.exists()).await;
    cancel.cancel();
    let error = running.await.expect("no panic").expect_err("it was ended");
    assert_eq!((error.code, error.uncertain), ("cancelled", true));
    let pid = std::fs::read_to_string(&began).expect("its id");
    let status = format!("/proc/{}/stat", pid.trim());
    // Gone, or waiting for whoever reaps it.
    let is_running = || std::fs::read_to_string(&status).is_ok_and(|stat| !stat.contains(") Z "));
    wait::until("the end of the script's child", async || !is_running()).await;
}
