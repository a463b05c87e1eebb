//! `kill`: looks at processes, shows them, and orders the end of exactly those.

use adhoc::confirmed::Seen;
use adhoc::{containers::Target, job::Job, output::entry, results::Outcome};
use catalogue::process::ListedProcess;
use client::Client;
use serde_json::{Value, json};

use super::{
    carry_out,
    order::{Order, action},
};
use crate::{
    args::{HostFlags, Kill, RunFlags},
    commands::hosts::{self, usage},
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, moment, print_stderr},
};

const ACTION: &str = "process.kill";

/// The order as far as it is known before the processes were seen.
pub(super) fn outline(kill: &Kill) -> Result<Order> {
    let (named, pids) = split(kill)?;
    let unseen = pids.iter().map(|pid| json!({"pid": pid, "start_ticks": 0}));
    Order::new(job(parameters(kill, unseen.collect()))?, named, &kill.run)
}

/// Looks at the processes in a run of its own, and returns the order for what it saw.
pub(super) async fn aim(
    out: Output,
    client: &mut Client,
    kill: &Kill,
    hosts: &[String],
    containers: &[Target],
) -> Result<Order> {
    let host = hosts::only(hosts.to_vec(), "`kill`")?;
    if !containers.is_empty() {
        Box::pin(check_within(out, client, kill, hosts, containers)).await?;
    }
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
    let listed: Vec<ListedProcess> = step.rows.iter().map(entry).collect::<client::Result<_>>()?;
    let mut chosen = Vec::new();
    for pid in split(kill)?.1 {
        let process = listed
            .iter()
            .find(|process| u32::try_from(process.pid) == Ok(pid));
        chosen.push(process.ok_or_else(|| {
            CliError::new(
                exit_codes::NOT_FOUND,
                format!("nothing was ended, because {host} lists no process {pid}"),
            )
            .with_hint(format!("`cordon ps {host}` shows its processes"))
        })?);
    }
    for process in &chosen {
        print_stderr(clean(&format!(
            "Process {} on {host}: {}, uid {}, started {}",
            process.pid,
            process.exe,
            process.uid,
            moment(process.started_at_ms)
        )));
        print_stderr(clean(&format!("  {}", process.cmdline.join(" "))));
        if let Some(exe) = kill.exe.as_deref().filter(|exe| *exe != process.exe) {
            let what = format!(
                "nothing was ended, because process {} does not run {exe}",
                process.pid
            );
            return Err(CliError::new(exit_codes::REFUSED, what));
        }
    }
    // The hosts are known, and a file of hosts is not read again.
    let flags = RunFlags {
        chosen: HostFlags::default(),
        ..kill.run.clone()
    };
    let parameters = parameters(kill, chosen.into_iter().map(identity).collect());
    let mut order = Order::new(job(parameters.clone())?, hosts, &flags)?;
    order.seen = Some(Seen {
        action: ACTION.to_owned(),
        host,
        parameters,
    });
    Ok(order)
}

/// A pid as a container sees it is that of another process on the host.
async fn check_within(
    out: Output,
    client: &mut Client,
    kill: &Kill,
    hosts: &[String],
    containers: &[Target],
) -> Result<()> {
    let mut job = action("kill-look", "host.query", json!({"table": "processes"}))?;
    job.set_containers(containers)?;
    let seen = carry_out(
        out,
        client,
        Order::new(job, hosts, &RunFlags::default())?,
        hosts.to_vec(),
    )
    .await?;
    let rows = seen
        .iter()
        .flat_map(|seen| &seen.steps)
        .flat_map(|step| &step.rows);
    let name = &containers[0].name;
    match split(kill)?.1.into_iter().find(|pid| {
        !rows
            .clone()
            .any(|row| row.get("pid").is_some_and(|own| own == pid))
    }) {
        Some(pid) => Err(CliError::new(
            exit_codes::NOT_FOUND,
            format!("nothing was ended, because {name} lists no process {pid}"),
        )
        .with_hint(format!(
            "give the id that the host has for it, which `cordon ps {name}` shows"
        ))),
        None => Ok(()),
    }
}

/// What the agent compares with the process before it sends the signal.
fn identity(seen: &ListedProcess) -> Value {
    let mut process = json!({"pid": seen.pid, "start_ticks": seen.start_ticks});
    if !seen.exe.is_empty() {
        process["exe"] = match &seen.exe_base64 {
            Some(bytes) => json!({"path": seen.exe, "path_base64": bytes}),
            None => json!(seen.exe),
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

fn parameters(kill: &Kill, processes: Value) -> Value {
    json!({"processes": processes, "signal": kill.signal.to_ascii_uppercase(), "with_children": kill.children})
}

fn job(parameters: Value) -> Result<Job> {
    action("kill", ACTION, parameters)
}
