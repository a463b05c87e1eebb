//! `allowlist add|remove|list`: what no `net.block` may cover, and `intel.lookup` calls benign.

use client::{Api, Client, request_id, view};
use proto::v1::{ListAllowedRequest, SetAllowedRequest};

use crate::{
    args::Allowlist,
    error::Result,
    exit_codes,
    output::{Output, clean, column, moment},
};

#[derive(serde::Serialize)]
#[serde(rename_all = "lowercase")]
enum Change {
    Added(Vec<String>),
    Removed(Vec<String>),
}

pub async fn run(out: Output, client: &mut Client, command: Allowlist) -> Result<u8> {
    match command {
        Allowlist::Add { values, reason } => set(out, client, values, Some(reason)).await?,
        Allowlist::Remove { values } => set(out, client, values, None).await?,
        Allowlist::List => list(out, client).await?,
    }
    Ok(exit_codes::OK)
}

async fn set(out: Output, client: &mut Client, values: Vec<String>, reason: Option<String>) -> Result<()> {
    for value in &values {
        super::warn_refanged("a value", &value.as_str().into(), &values::refang(value).into());
    }
    let request = SetAllowedRequest {
        values,
        remove: reason.is_none(),
        reason: reason.unwrap_or_default(),
        request_id: request_id(),
    };
    let reply = client.call(Api::set_allowed, &request).await?;
    let values = clean(&reply.values.join(", "));
    match request.remove {
        true => out.one(
            &format!("Removed from the allow list: {values}\n"),
            &Change::Removed(reply.values),
        ),
        false => out.one(
            &format!("Added to the allow list: {values}\n"),
            &Change::Added(reply.values),
        ),
    }
}

async fn list(out: Output, client: &mut Client) -> Result<()> {
    let reply = client.call(Api::list_allowed, &ListAllowedRequest {}).await?;
    let entries: Vec<view::AllowedValue> = view::list(&reply.entries);
    out.list(
        &entries,
        [
            column::text("value"),
            column::time("added"),
            column::text("by"),
            column::text("reason"),
        ],
        |entry| {
            [
                entry.value.clone(),
                moment(entry.added_at_ms),
                entry.added_by.clone(),
                entry.reason.clone(),
            ]
        },
    )
}
