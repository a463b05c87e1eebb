//! `allowlist add|remove|list`: what no `net.block` may cover, and `intel.lookup` calls benign.

use client::{Api, Client, request_id};
use proto::v1::{AllowedValue, ListAllowedRequest, SetAllowedRequest};
use serde_json::json;

use crate::{
    args::Allowlist,
    error::Result,
    exit_codes,
    output::{Output, clean, moment},
};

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
    let (field, verb) = if request.remove {
        ("removed", "Removed from")
    } else {
        ("added", "Added to")
    };
    let text = format!("{verb} the allow list: {}\n", clean(&reply.values.join(", ")));
    out.one(&text, &json!({field: reply.values}))
}

async fn list(out: Output, client: &mut Client) -> Result<()> {
    let reply = client.call(Api::list_allowed, &ListAllowedRequest {}).await?;
    let forms = |AllowedValue {
                     value,
                     reason,
                     added_by,
                     added_at_ms,
                 }| {
        let item =
            json!({"value": value, "reason": reason, "added_by": added_by, "added_at_ms": added_at_ms});
        (vec![value, moment(added_at_ms), added_by, reason], item)
    };
    let (rows, items): (Vec<_>, Vec<_>) = reply.entries.into_iter().map(forms).unzip();
    out.list(&["value", "added", "by", "reason"], &rows, &items)
}
