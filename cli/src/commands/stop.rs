//! `stop --all` and `stop --lift`: the emergency stop.

use std::time::Duration;

use client::{Api, Client, request_id, view};
use proto::v1::{self, LiftStopRequest, StopAllRequest};
use tokio::time::{sleep, timeout};

use crate::{
    args::Stop,
    error::Result,
    exit_codes,
    output::{Output, clean, moment, plural, print_stderr},
};

/// How long the command waits for tasks to stop.
const PATIENCE: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(50);

client::view! {
    struct Stopped(reply: &v1::StopAllReply, stopping: u32) {
        stopped: bool = true,
        stop: view::Stop = view::Stop::new(&reply.stop.clone().unwrap_or_default()),
        runs: u32, tasks: u32, tasks_stopping: u32 = stopping,
    }

    struct Lifted(reply: &v1::LiftStopReply) { stopped: bool = false, runs: u32 }
}

pub async fn run(out: Output, client: &mut Client, args: Stop) -> Result<u8> {
    client.accept_older_cluster();
    let reason = args.reason.unwrap_or_default();
    match args.all {
        true => stop(out, client, reason).await?,
        false => lift(out, client, reason).await?,
    }
    Ok(exit_codes::OK)
}

/// Who stopped the cluster, when and why. Not escaped yet.
pub fn in_words(stop: &view::Stop) -> String {
    format!("by {} at {}: {}", stop.by, moment(stop.at_ms), stop.reason)
}

async fn stop(out: Output, client: &mut Client, reason: String) -> Result<()> {
    let request = StopAllRequest {
        reason,
        request_id: request_id(),
    };
    let reply = client.call(Api::stop_all, &request).await?;
    let mut stopping = reply.tasks;
    // The stop holds whatever happens here. When the time is over, the last count is reported.
    if let Ok(Err(error)) = timeout(PATIENCE, count_down(client, &mut stopping)).await {
        print_stderr(format_args!(
            "warning: cannot follow the tasks: {}",
            clean(&error.what)
        ));
    }
    let tasks = match stopping {
        0 if reply.tasks > 0 => "No task is left to stop. One that was changing a host may be half done: `cordon run show` says so.".to_owned(),
        0 => "No task is left to stop.".to_owned(),
        left => format!(
            "NOT stopped yet: {}. A host may be offline, or in an action that cannot be interrupted.\n\
             `cordon status` counts what is left, and `cordon run list --active` shows the runs.",
            plural(left, "task")
        ),
    };
    let stopped = Stopped::new(&reply, stopping);
    let text = format!(
        "The cluster is stopped, {}\n{} halted. {tasks}\nNothing was undone. `cordon stop --lift` lets the runs go on.\n",
        clean(&in_words(&stopped.stop)),
        plural(reply.runs, "run"),
    );
    out.one(&text, &stopped)
}

async fn count_down(client: &mut Client, stopping: &mut u32) -> Result<()> {
    while *stopping > 0 {
        sleep(PAUSE).await;
        let status = client.status().await?;
        // A member that has not applied the stop yet counts no tasks.
        if status.stop.is_some() {
            *stopping = status.tasks_stopping;
        }
    }
    Ok(())
}

async fn lift(out: Output, client: &mut Client, reason: String) -> Result<()> {
    let request = LiftStopRequest {
        reason,
        request_id: request_id(),
    };
    let reply = client.call(Api::lift_stop, &request).await?;
    let text = format!("The stop is lifted: {} can go on.\n", plural(reply.runs, "run"));
    out.one(&text, &Lifted::new(&reply))
}
