//! `retention show|resume`.

use client::{Api, Client, request_id, view};
use proto::v1::{GetRetentionReply, GetRetentionRequest, ResumeRetentionRequest};

use super::confirm::{ask, can_ask};
use crate::{
    args::Retention,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, moment, plural, print_stderr},
};

/// How many things the text names. JSON has more.
const NAMED_MAX: usize = 20;

pub async fn run(out: Output, client: &mut Client, command: Retention) -> Result<u8> {
    let mut due = client.call(Api::get_retention, &GetRetentionRequest {}).await?;
    let mut text = describe(&due);
    if let Retention::Resume { reason, confirm } = command
        && due.pause_index > 0
    {
        print_stderr(format_args!("{}", text.trim_end()));
        if !(confirm || can_ask() && ask("Type `resume` to delete this for good: ")? == "resume") {
            let refusal = CliError::new(exit_codes::REFUSED, "resuming retention was not confirmed");
            return Err(refusal.with_hint("add --confirm to proceed"));
        }
        let request = ResumeRetentionRequest {
            pause_index: std::mem::take(&mut due.pause_index),
            reason,
            request_id: request_id(),
        };
        client.call(Api::resume_retention, &request).await?;
        text = "Resumed retention.\n".to_owned();
    }
    out.one(&text, &view::Retention::new(&due))?;
    Ok(exit_codes::OK)
}

fn describe(due: &GetRetentionReply) -> String {
    let mut lines = vec![
        match due.pause_index {
            0 => "Retention is not paused.".to_owned(),
            _ => format!("Retention is paused: {}.", due.paused_because),
        },
        format!("The cluster's time is {}.", moment(due.now_ms)),
        format!(
            "Due for deletion: {}{} of evidence, {}, {}, and stored events from before {}.",
            if due.more_records { "at least " } else { "" },
            plural(due.records as u32, "custody record"),
            plural(due.runs as u32, "run"),
            plural(due.incidents as u32, "incident"),
            moment(due.events_before_ms),
        ),
    ];
    for one in due.newest.iter().take(NAMED_MAX) {
        lines.push(format!(
            "  {}  {} {}  {}",
            moment(one.kept_since_ms),
            one.kind,
            one.id,
            one.name
        ));
    }
    if due.newest.len() > NAMED_MAX {
        lines.push("These are the newest. `-o json` names more.".to_owned());
    }
    lines.iter().map(|line| clean(line.trim_end()) + "\n").collect()
}
