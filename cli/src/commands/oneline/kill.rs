//! `kill`: looks at processes, shows them, and orders the end of exactly those.

use std::time::{Duration, Instant};

use adhoc::{job::Job, output::entry, results::Outcome};
use catalogue::process::ListedProcess;
use client::{
    Api, Client,
    approvals::{self, signing},
    request_id,
    view::{Approval, RunStatus},
};
use proto::v1::{AnswerApprovalRequest, GetPolicyRequest};
use serde_json::{Value, json};

use super::{
    carry_out,
    order::{Order, action},
};
use crate::{
    args::{HostFlags, Kill, RunFlags},
    commands::{
        hosts::{self, usage},
        run as runs, warn,
    },
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, moment, print_stderr},
};

const ACTION: &str = "process.kill";
const POLL: Duration = Duration::from_millis(100);

/// The one task that this command has made of what it showed.
pub(super) struct Seen {
    host: String,
    parameters: Value,
}

impl Seen {
    /// The coordinator may be stolen, so nothing else is signed without a question.
    fn is_all_of(&self, request: &Approval) -> bool {
        let is_same = |text: &str| values::json::parse(text).is_ok_and(|asked| asked == self.parameters);
        request.action == ACTION
            && matches!(&request.tasks[..], [task] if task.agent_id == self.host && is_same(&task.parameters.text))
    }
}

/// The order as far as it is known before the processes were seen.
pub(super) fn outline(kill: &Kill) -> Result<Order> {
    let (named, pids) = split(kill)?;
    let unseen = pids.iter().map(|pid| json!({"pid": pid, "start_ticks": 0}));
    Order::new(job(parameters(kill, unseen.collect()))?, named, &kill.run)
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
    order.seen = Some(Seen { host, parameters });
    Ok(order)
}

/// In a team of one, answers the run's request: the person has just confirmed exactly that task.
pub(super) async fn sign_if_alone(
    client: &mut Client,
    run_id: &str,
    seen: &Seen,
    flags: &RunFlags,
) -> Result<()> {
    let policy = client.call(Api::get_policy, &GetPolicyRequest {}).await?.policy;
    if policy.and_then(|policy| policy.approvers) != Some(0) {
        return Ok(());
    }
    let began = Instant::now();
    let request = loop {
        let run = runs::get(client, run_id.to_owned()).await?;
        if let Some(request) = run.waits.first() {
            break approvals::whole(client, request.id).await?;
        }
        if run.status.is_end()
            || run.status == RunStatus::Paused
            || super::stop_if_only_offline(client, &run, began).await?.is_break()
        {
            return Ok(());
        }
        tokio::time::sleep(POLL).await;
    };
    let can_answer = request
        .can_answer
        .iter()
        .any(|person| person == client.identity().spiffe().id());
    if !can_answer || request.run_id != run_id || !seen.is_all_of(&request) {
        return Ok(());
    }
    let Some(unsigned) = signing::prepare(&request, client.identity(), None)? else {
        return Ok(());
    };
    print_stderr(unsigned.in_words());
    let answer = AnswerApprovalRequest {
        id: request.id,
        binding: request.binding.clone(),
        verdict: "approve".to_owned(),
        reason: flags
            .reason
            .clone()
            .unwrap_or_else(|| "confirmed in `cordon kill`".to_owned()),
        signature: Some(unsigned.sign()?),
        request_id: request_id(),
        ..AnswerApprovalRequest::default()
    };
    let answered = Approval::new(&client.call(Api::answer_approval, &answer).await?);
    warn(&signing::shortfalls(&answered, client.identity()));
    Ok(())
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

#[cfg(test)]
mod tests {
    use proto::v1;

    use super::*;

    #[test]
    fn kill_signs_only_the_task_that_it_showed() {
        let seen = Seen {
            host: "web-1".to_owned(),
            parameters: json!({"pid": 7}),
        };
        let signs = |action: &str, host: &str, parameters: &str, count| {
            let task = v1::ApprovalTask {
                agent_id: host.into(),
                parameters_json: parameters.into(),
                ..Default::default()
            };
            seen.is_all_of(&Approval::new(&v1::Approval {
                action: action.into(),
                tasks: vec![task; count],
                ..Default::default()
            }))
        };
        assert!(signs(ACTION, "web-1", r#"{"pid":7}"#, 1));
        assert!(!signs(ACTION, "web-1", r#"{"pid":7}"#, 2));
        assert!(!signs(ACTION, "db-1", r#"{"pid":7}"#, 1));
        assert!(!signs("host.run", "web-1", r#"{"pid":7}"#, 1));
        assert!(!signs(ACTION, "web-1", r#"{"pid":1}"#, 1));
        assert!(!signs(ACTION, "web-1", r#"{"pid":1,"pid":7}"#, 1));
    }
}
