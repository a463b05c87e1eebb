//! `process.dump` on a shell that the test starts.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use agent::context::Environment;
use serde_json::{Value, json};

use crate::support::{Shelf, context, environment, run};

/// A shell that has this text only in its heap. It ends with its standard input.
fn holder(text: &str) -> Child {
    let mut shell = Command::new("sh");
    shell.args(["-c", "read kept; echo ready; read end"]);
    let mut shell = shell
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    writeln!(shell.stdin.as_ref().unwrap(), "{text}").unwrap();
    BufReader::new(shell.stdout.take().unwrap())
        .read_line(&mut String::new())
        .unwrap();
    shell
}

fn target(pid: u32) -> Value {
    json!({"pid": pid, "start_ticks": host::process::read(pid as i32).unwrap().start_ticks})
}

#[tokio::test]
async fn process_dump_keeps_memory_at_its_addresses() {
    let (mut shell, shelf) = (holder("kept-in-memory-only"), Arc::new(Shelf::default()));
    let dump = async |with| run("process.dump", context(environment(&[], &shelf), with)).await;
    let output = dump(target(shell.id())).await.unwrap();
    assert_eq!(
        (&output["skipped"], &output["truncated"]),
        (&json!([]), &json!(false))
    );

    let core = shelf.taken.lock().unwrap()[0].1.clone();
    assert!(core.starts_with(b"\x7fELF") && core[16] == 4);
    let found = core
        .windows(19)
        .position(|bytes| bytes == b"kept-in-memory-only")
        .unwrap() as u64;
    let number = |header: &[u8], at: usize| u64::from_le_bytes(*header[at..].first_chunk().unwrap());
    let mut segments = core[64..].chunks(56).take(core[56].into());
    let segment = segments
        .find(|header| found < number(header, 8) + number(header, 32))
        .unwrap();
    let address = number(segment, 16) + found - number(segment, 8);
    let mut live = [0; 19];
    let memory = host::memory::Memory::open(shell.id() as i32).unwrap();
    assert_eq!(memory.read(address, &mut live), Ok(Some(19)));
    assert_eq!(&live, b"kept-in-memory-only");

    let mut small = target(shell.id());
    small["max_bytes"] = "128KiB".into();
    let output = dump(small.clone()).await.unwrap();
    assert_eq!(
        (&output["skipped"][0]["code"], &output["truncated"]),
        (&json!("over_limit"), &json!(true))
    );
    small["max_bytes"] = 1.into();
    assert_eq!(dump(small).await.unwrap_err().code, "too_large");
    shell.wait().unwrap();
}

#[tokio::test]
async fn process_dump_refuses_the_agent_and_what_the_policy_keeps() {
    let (mut shell, shelf) = (holder("x"), Arc::new(Shelf::default()));
    let open = || environment(&[], &shelf);
    let unsigned = Environment {
        secret_paths: Some(Vec::new()),
        ..open()
    };
    let own_thread = rustix::thread::gettid().as_raw_pid() as u32;
    for (environment, with, code) in [
        (open(), target(std::process::id()), "protected"),
        (open(), target(own_thread), "protected"),
        (open(), json!({"pid": shell.id(), "start_ticks": 0}), "gone"),
        (
            environment(&[Path::new("/srv")], &shelf),
            target(shell.id()),
            "outside_policy",
        ),
        (unsigned, target(shell.id()), "secret"),
    ] {
        let error = run("process.dump", context(environment, with)).await.unwrap_err();
        assert_eq!(error.code, code, "{error}");
    }
    assert!(shelf.taken.lock().unwrap().is_empty());
    shell.wait().unwrap();
}
