//! `isolate` for a device without an agent, such as an instance in a cloud.

use client::{Api, Client};
use proto::v1::ListConnectionsRequest;
use serde_json::json;

use super::order::{self, Order};
use crate::args::OneLine;
use crate::commands::hosts::usage;
use crate::error::{CliError, Result};
use crate::exit_codes;

/// The order to isolate over a connection, if the command has failed because its one name is no host's, and a connection
/// knows devices with such names.
pub(super) async fn isolation(
    client: &mut Client,
    command: &OneLine,
    failure: &CliError,
) -> Result<Option<Order>> {
    let OneLine::Isolate {
        hosts,
        allow,
        connection,
        run,
        ..
    } = command
    else {
        return Ok(None);
    };
    let ([device], exit_codes::NOT_FOUND) = (&hosts[..], failure.exit_code) else {
        return Ok(None);
    };
    // If this fails too, the first failure is the one to show.
    let Ok(listed) = client
        .call(Api::list_connections, &ListConnectionsRequest {})
        .await
    else {
        return Ok(None);
    };
    let fitting = listed.connections.into_iter().filter(|one| {
        !one.device_pattern.is_empty()
            && regex::Regex::new(&one.device_pattern).is_ok_and(|pattern| pattern.is_match(device))
            && connection.as_ref().is_none_or(|chosen| *chosen == one.name)
    });
    match &Vec::from_iter(fitting.map(|one| one.name))[..] {
        [] => Ok(None),
        _ if !allow.is_empty() => Err(usage(format!("`--allow` needs an agent, and {device} has none"))),
        [connection] => {
            let with = json!({"connection": connection, "device": device, "reason": run.reason});
            let mut job = order::action("isolate-device", catalogue::HOST_ISOLATE.name, with)?;
            job.warnings.push(format!(
                "no agent is known as {device}, so the connection {connection} isolates it. That has no time limit. \
                 To end it: cordon lift isolation via {connection} {device}"
            ));
            Order::new(job, &[], run).map(Some)
        }
        all => Err(usage(format!(
            "several connections may know {device}: {}",
            all.join(", ")
        ))
        .with_hint("choose one with `--connection`")),
    }
}
