//! A coordinator parses mails and lists in a confined child, whose death is a named failure.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::harness::{Cordon, eventually, on_loopback};

/// Kills each parser of one coordinator as soon as seccomp confines it, until it is dropped.
struct Killer(Arc<AtomicBool>);

impl Killer {
    fn start(coordinator: u32) -> Killer {
        let is_over = Arc::new(AtomicBool::new(false));
        let killer = Killer(is_over.clone());
        std::thread::spawn(move || {
            while !is_over.load(Ordering::Relaxed) {
                for child in confined_children(coordinator) {
                    // It may have ended already.
                    kill_process(child, Signal::KILL).ok();
                }
                std::thread::sleep(Duration::from_millis(2));
            }
        });
        killer
    }
}

impl Drop for Killer {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

fn confined_children(parent: u32) -> impl Iterator<Item = Pid> {
    let processes = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    processes.filter_map(move |process| {
        let pid = Pid::from_raw(process.file_name().to_str()?.parse().ok()?)?;
        let status = std::fs::read_to_string(process.path().join("status")).ok()?;
        let lines = [
            &format!("PPid:\t{parent}"),
            "Seccomp:\t2",
            "CapEff:\t0000000000000000",
        ];
        lines
            .iter()
            .all(|line| status.lines().any(|found| found == *line))
            .then_some(pid)
    })
}

fn expect_crash(cordon: &Cordon, arguments: &[&str], input: &str) -> Result<()> {
    let ended = cordon.try_cli(arguments)?;
    let said = String::from_utf8([ended.stdout, ended.stderr].concat())?;
    let is_named = said.contains(&format!("the process that parses the {input} crashed"));
    ensure!(!ended.status.success() && is_named, "{said}");
    Ok(())
}

#[test]
fn a_parser_that_dies_gives_a_named_failure() {
    on_loopback(async |mut world| {
        let list = world.write("list.txt", "192.0.2.1\n")?;
        let toml = format!("[connections.list]\nkind = 'list'\nfile = {list:?}\nrefresh = '1h'\n");
        let cordon = Cordon::start(&mut world, &toml).await?;
        cordon.cli(&["connection", "test", "list"])?;
        let text = format!(
            "From: a@example.org\nSubject: x\n\n{}",
            "some words\n".repeat(300_000)
        );
        let (mail, message) = (
            world.write("mail.eml", &text)?,
            hex::encode(Sha256::digest(&text)),
        );
        let send = [
            "event",
            "send",
            "--submission",
            "x",
            "--file",
            mail.to_str().context("a path")?,
        ];
        cordon.cli(&send)?;

        let leader = cordon.cluster.leader(None).await?;
        let killer = Killer::start(leader.pid().context("the coordinator runs")?);
        // A child may finish before the killer sees it.
        eventually("the death of each parser", async || {
            expect_crash(&cordon, &send, "file")
        })
        .await?;
        eventually("a failed email.parse", async || {
            let task = cordon.failure("email.parse", json!({"message": message})).await?;
            ensure!(task.error_code == "crashed", "{task:?}");
            Ok(())
        })
        .await?;
        eventually("a failed refresh", async || {
            std::fs::write(&list, "192.0.2.1\n".repeat(100_000))?;
            expect_crash(&cordon, &["connection", "test", "list"], "list")
        })
        .await?;
        let question = json!({"type": "ip", "value": "192.0.2.1", "providers": ["list"]});
        let stale = cordon.action("intel.lookup", question).await?;
        assert!(
            stale["verdict"] == "malicious" && stale["complete"] == false,
            "{stale}"
        );

        drop(killer);
        let parsed = cordon.action("email.parse", json!({"message": message})).await?;
        assert_eq!(parsed["sender"], "a@example.org");
        Ok(())
    });
}
