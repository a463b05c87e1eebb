//! `isolate`: a host whose agent cannot isolate is isolated by its EDR.

use client::{Api, Client, view::Agent};
use proto::v1::ListConnectionsRequest;

use super::order::Order;
use crate::{
    error::{CliError, Result},
    exit_codes,
    output::clean,
};

const ACTION: &str = "host.isolate";
/// The label with a host's name in the EDR, if that is not its id. A name that the host reports could be another's.
const DEVICE_LABEL: &str = "edr-device";

/// Takes such hosts out of `hosts`, and adds the step that isolates them.
pub(super) async fn aim(
    client: &mut Client,
    mut order: Order,
    hosts: &mut Vec<String>,
    named: Option<&str>,
) -> Result<Order> {
    let action = adhoc::parameters::action(ACTION)?;
    let is_unable = |agent: &Agent| {
        agent.facts.value()["os"]
            .as_str()
            .is_some_and(|os| catalogue::PLATFORMS.contains(&os) && !action.runs_on_platform(os))
    };
    let mut unable = adhoc::hosts::agents(client, false, false).await?;
    unable.retain(|agent| hosts.contains(&agent.id) && is_unable(agent));
    if unable.is_empty() {
        return Ok(order);
    }
    let has_others = unable.len() < hosts.len();
    let connection = match find_connection(client, named).await {
        Ok(connection) => connection,
        // The other hosts must not wait for that. These keep their tasks, which fail.
        Err(error) if has_others => {
            order.job.warnings.push(error.what);
            return Ok(order);
        }
        Err(error) => return Err(error),
    };
    let devices = Vec::from_iter(unable.iter().map(|agent| {
        let is_critical = agent
            .labels
            .get("criticality")
            .is_some_and(|value| value.eq_ignore_ascii_case("critical"));
        (
            agent.labels.get(DEVICE_LABEL).unwrap_or(&agent.id).clone(),
            is_critical,
        )
    }));
    hosts.retain(|host| unable.iter().all(|agent| agent.id != *host));
    order.choice = order.choice.filter(|_| has_others);
    order.job.isolate_by_edr(&connection, &devices, has_others);
    order.job.warnings.push(format!("{connection} isolates the hosts with Windows, until `cordon lift isolation via {connection} DEVICE`. `--ttl` and `--allow` do not apply, and their agents go offline unless the EDR exempts the coordinators"));
    Ok(order)
}

async fn find_connection(client: &mut Client, named: Option<&str>) -> Result<String> {
    let all = client
        .call(Api::list_connections, &ListConnectionsRequest {})
        .await?
        .connections;
    let able = Vec::from_iter(
        all.iter()
            .filter(|one| one.actions.iter().any(|action| action == ACTION))
            .map(|one| one.name.as_str()),
    );
    let advice = match (named, &able[..]) {
        (Some(name), _) | (None, &[name]) if able.contains(&name) => return Ok(name.to_owned()),
        (_, []) => "set one up with `cordon connection add defender` or `cordon connection add crowdstrike`"
            .to_owned(),
        _ => format!("choose one of {} with `--connection`", clean(&able.join(", "))),
    };
    Err(CliError::new(
        exit_codes::REFUSED,
        format!("a host with Windows is isolated over a connection to its EDR: {advice}"),
    ))
}
