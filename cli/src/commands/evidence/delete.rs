//! `evidence delete`.

use client::{Api, Client, request_id};
use proto::v1::DeleteEvidenceRequest;

use crate::{
    args::DeleteEvidence,
    commands::confirm::{ask, can_ask},
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean},
};

client::view! {
    struct Deleted(args: &DeleteEvidence, records_left: u64) {
        sha256: Option<String> = args.sha256.clone(), run_id: Option<String> = args.run.clone(),
        records_left: u64 = records_left,
    }
}

pub async fn run(out: Output, client: &mut Client, args: DeleteEvidence) -> Result<u8> {
    let request = DeleteEvidenceRequest {
        sha256: args.sha256.clone().unwrap_or_default(),
        run_id: args.run.clone().unwrap_or_default(),
        reason: args.reason.clone(),
        request_id: request_id(),
    };
    let what = clean(&match &args.run {
        Some(run) => format!("the evidence of run {run}"),
        None => format!("the file {}", request.sha256),
    });
    let question = format!("This deletes {what} for good.\nType `delete` to go on: ");
    if !(args.confirm || can_ask() && ask(&question)? == "delete") {
        let what = format!("deleting {what} was not confirmed");
        return Err(CliError::new(exit_codes::REFUSED, what).with_hint("add --confirm to proceed"));
    }
    let left = client.call(Api::delete_evidence, &request).await?.records_left;
    let (text, exit_code) = match left {
        0 => (format!("Deleted {what}.\n"), exit_codes::OK),
        _ => (
            format!("Deleted a part of {what}. {left} custody records are left: repeat the command.\n"),
            exit_codes::INCOMPLETE,
        ),
    };
    out.one(&text, &Deleted::new(&args, left))?;
    Ok(exit_code)
}
