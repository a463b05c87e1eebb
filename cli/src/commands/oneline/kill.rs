//! `kill`: looks at processes, shows them, and orders the end of exactly those.

use adhoc::{Row, job::Job, results::Outcome};
use client::Client;
use serde_json::{Value, json};

use super::{
    carry_out,
    order::{Order, action},
    show,
};
use crate::{
    args::{HostFlags, Kill, RunFlags},
    commands::hosts::{self, usage},
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, print_stderr},
};

/// The order as far as it is known before the processes were seen.
pub(super) fn outline(kill: &Kill) -> Result<Order> {
    let (named, pids) = split(kill)?;
    let unseen = pids.iter().map(|pid| json!({"pid": pid, "start_ticks": 0}));
    Order::new(job(kill, unseen.collect())?, named, &kill.run)
}

/// Looks at the processes in a run of its own, and returns the order for what it saw.
pub(super) async fn aim(out: Output, client: &mut Client, kill: &Kill, hosts: &[String]) -> Result<Order> {
    let host = hosts::only(hosts.to_vec(), "`kill`")?;
    let look = Order::new(
        action("kill-look", "process.list", json!({}))?,
        hosts,
        &RunFlags {
            incident: kill.run.incident.clone(),
            ..RunFlags::default()
        },
    )?;
    let seen = carry_out(out, client, look, hosts.to_vec()).await?;
    let step = seen.iter().flat_map(|seen| &seen.steps).next();
    let answer = step.and_then(|step| step.answers.first());
    let (Some(step), Some(Outcome::Done | Outcome::Partial)) = (step, answer.map(|answer| answer.outcome))
    else {
        let why = answer.map_or("", |answer| answer.problem.as_str());
        let what = format!("nothing was ended, because {host} did not list its processes: {why}");
        return Err(CliError::new(exit_codes::FAILED, what));
    };
    let mut rows = Vec::new();
    for pid in split(kill)?.1 {
        let row = step.rows.iter().find(|row| row.get("pid") == Some(&json!(pid)));
        rows.push(row.cloned().ok_or_else(|| {
            CliError::new(
                exit_codes::NOT_FOUND,
                format!("nothing was ended, because {host} lists no process {pid}"),
            )
            .with_hint(format!("`cordon ps {host}` shows its processes"))
        })?);
    }
    for row in &rows {
        let cell = |name: &str| show::cell(name, row.get(name));
        print_stderr(clean(&format!(
            "Process {} on {host}: {}, uid {}, started {}",
            cell("pid"),
            cell("exe"),
            cell("uid"),
            cell("started_at_ms")
        )));
        print_stderr(clean(&format!("  {}", cell("cmdline"))));
        if let Some(exe) = kill.exe.as_deref().filter(|exe| *exe != cell("exe")) {
            let what = format!(
                "nothing was ended, because process {} does not run {exe}",
                cell("pid")
            );
            return Err(CliError::new(exit_codes::REFUSED, what));
        }
    }
    // The hosts are known, and a file of hosts is not read again.
    let flags = RunFlags {
        chosen: HostFlags::default(),
        ..kill.run.clone()
    };
    Order::new(job(kill, rows.iter().map(identity).collect())?, hosts, &flags)
}

/// What the agent compares with the process before it sends the signal.
fn identity(row: &Row) -> Value {
    let mut process = json!({"pid": row.get("pid"), "start_ticks": row.get("start_ticks")});
    if let Some(exe) = row.get("exe").filter(|exe| *exe != "") {
        process["exe"] = match row.get("exe_base64") {
            Some(bytes) => json!({"path": exe, "path_base64": bytes}),
            None => exe.clone(),
        };
    }
    process
}

/// The host, if no flag chooses it, and the pids.
fn split(kill: &Kill) -> Result<(&[String], Vec<u32>)> {
    let (named, pids) = kill
        .words
        .split_at(usize::from(!kill.run.chosen.is_given()).min(kill.words.len()));
    let wrong = |what: String| usage(what).with_hint("write `cordon kill HOST PID`");
    let parse = |pid: &String| {
        pid.parse()
            .map_err(|_| wrong(format!("`{pid}` is not the id of a process")))
    };
    match pids.iter().map(parse).collect::<Result<Vec<u32>>>()? {
        pids if pids.is_empty() => Err(wrong("a host and a process must be named".to_owned())),
        pids => Ok((named, pids)),
    }
}

fn job(kill: &Kill, processes: Value) -> Result<Job> {
    let signal = kill.signal.to_ascii_uppercase();
    let with = json!({"processes": processes, "signal": signal, "with_children": kill.children});
    action("kill", "process.kill", with)
}
