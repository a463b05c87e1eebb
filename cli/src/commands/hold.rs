//! `hold add|remove|list`.

use client::{Api, Client, request_id, view};
use proto::v1::{AddHoldRequest, HoldSubject, ListHoldsRequest, RemoveHoldRequest};

use crate::{
    args::{ChangeHold, Hold},
    error::Result,
    exit_codes,
    output::{Output, clean, column, moment},
};

pub async fn run(out: Output, client: &mut Client, command: Hold) -> Result<u8> {
    match command {
        Hold::Add(args) => add(out, client, args).await?,
        Hold::Remove(args) => remove(out, client, args).await?,
        Hold::List => list(out, client).await?,
    }
    Ok(exit_codes::OK)
}

async fn add(out: Output, client: &mut Client, args: ChangeHold) -> Result<()> {
    let request = AddHoldRequest {
        on: Some(subject(&args)),
        reason: args.reason,
        request_id: request_id(),
    };
    let hold = view::Hold::new(&client.call(Api::add_hold, &request).await?);
    let text = format!("The {} {} is under legal hold.", hold.kind, hold.id);
    out.one(&format!("{}\n", clean(&text)), &hold)
}

async fn remove(out: Output, client: &mut Client, args: ChangeHold) -> Result<()> {
    let request = RemoveHoldRequest {
        on: Some(subject(&args)),
        reason: args.reason,
        request_id: request_id(),
    };
    let hold = view::RemovedHold::new(&client.call(Api::remove_hold, &request).await?);
    let text = format!("Removed the legal hold on the {} {}.", hold.kind, hold.id);
    out.one(&format!("{}\n", clean(&text)), &hold)
}

async fn list(out: Output, client: &mut Client) -> Result<()> {
    let reply = client.call(Api::list_holds, &ListHoldsRequest {}).await?;
    let holds: Vec<view::Hold> = view::list(&reply.holds);
    let columns = [
        column::name("kind"),
        column::id("id"),
        column::text("runs"),
        column::text("files"),
        column::time("added"),
        column::text("by"),
        column::text("reason"),
    ];
    out.list(&holds, columns, |hold| {
        [
            hold.kind.clone(),
            hold.id.clone(),
            hold.runs.to_string(),
            hold.files.to_string(),
            moment(hold.added_at_ms),
            hold.added_by.clone(),
            hold.reason.clone(),
        ]
    })
}

fn subject(args: &ChangeHold) -> HoldSubject {
    HoldSubject {
        incident_id: args.incident.clone().unwrap_or_default(),
        run_id: args.run.clone().unwrap_or_default(),
        sha256: args.sha256.clone().unwrap_or_default(),
    }
}
