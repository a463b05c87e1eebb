//! `cluster remove`, which first says what would be lost.

use std::collections::BTreeSet;

use client::{Api, Client, health, request_id, view};
use proto::v1::{GetPolicyRequest, ListConnectionsRequest, RemoveMemberRequest, WhoAmIReply, WhoAmIRequest};
use serde::Serialize;

use crate::{
    args::Global,
    commands::{
        confirm::{ask, can_ask},
        follow_members, warn,
    },
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, plural},
};

#[derive(Serialize)]
struct Removed {
    raft_id: u64,
    removed: bool,
    losses: Vec<String>,
}

pub async fn run(
    out: Output,
    global: &Global,
    client: &mut Client,
    raft_id: u64,
    is_confirmed: bool,
    lose_evidence: bool,
) -> Result<()> {
    let members = health::cluster(client).await?.members;
    let mut greeting = client.call(Api::who_am_i, &WhoAmIRequest {}).await?;
    let leaving = members.iter().find(|member| member.raft_id == raft_id);
    if leaving.is_some() && members.len() == 1 {
        return Err(CliError::new(
            exit_codes::REFUSED,
            "the only member of a cluster cannot be removed",
        )
        .with_hint(
            "first add another with `cordon cluster add`. `cordon down` stops a cluster of `cordon up`",
        ));
    }
    let mut losses = Vec::new();
    if let Some(leaving) = leaving {
        losses.extend(lost_connections(client, &greeting, &members, leaving).await);
        losses.extend(lost_console(client, leaving).await?);
        losses.extend(lost_tolerance(&members, leaving));
        losses.extend(
            lose_evidence.then(|| format!("evidence of which only {} has a copy is lost", leaving.node_id)),
        );
    }
    warn(&losses);
    if !is_confirmed {
        confirm(raft_id, leaving)?;
    }
    let request = RemoveMemberRequest {
        raft_id,
        request_id: request_id(),
        lose_evidence,
    };
    client.call(Api::remove_member, &request).await?;
    // The removed member may have been the only one that this client knew, so the cluster is not asked again.
    let gone = greeting
        .coordinators
        .extract_if(.., |member| member.raft_id == raft_id);
    greeting
        .former_endpoints
        .extend(gone.map(|member| member.operator_endpoint));
    follow_members(global, &greeting);
    let text = format!(
        "Removed member {raft_id}; its Raft id is never used again.\n\
         On its server, run `systemctl disable --now cordon-coordinator`. If it came from `cordon up`, run `cordon up` \
         there, which keeps only the console.\n"
    );
    let removed = Removed {
        raft_id,
        removed: true,
        losses,
    };
    out.one(&text, &removed)
}

/// The member's name must be typed, so that nobody removes another one by its number.
fn confirm(raft_id: u64, member: Option<&view::Member>) -> Result<()> {
    let refusal = |why: &str| {
        let what = format!("removing a member is permanent, and {why}");
        CliError::new(exit_codes::REFUSED, what).with_hint("add --confirm to proceed")
    };
    if !can_ask() {
        return Err(refusal("there is no terminal to confirm it on"));
    }
    let member = member.ok_or_else(|| {
        CliError::new(
            exit_codes::NOT_FOUND,
            format!("there is no member with raft id {raft_id}"),
        )
        .with_hint("`cordon cluster status` shows the members")
    })?;
    let question = format!(
        "This removes {} (raft id {raft_id}, {}), and its raft id is never used again.\nType its name to go on: ",
        member.node_id, member.role
    );
    match ask(&question)? == member.node_id {
        true => Ok(()),
        false => Err(refusal("another name was typed")),
    }
}

/// Every member lists the connections that the cluster stores. So one that no other member lists is in this one's files.
async fn lost_connections(
    client: &Client,
    greeting: &WhoAmIReply,
    members: &[view::Member],
    leaving: &view::Member,
) -> Option<String> {
    let connections_of = async |member: &view::Member| {
        let address = greeting
            .coordinators
            .iter()
            .find(|address| address.raft_id == member.raft_id)?;
        let listed = client.call_once_at(
            &address.operator_endpoint,
            Api::list_connections,
            ListConnectionsRequest {},
        );
        let connections = listed.await.ok()?.connections;
        Some(BTreeSet::from_iter(
            connections.into_iter().map(|connection| connection.name),
        ))
    };
    let name = &leaving.node_id;
    let Some(mut only_there) = connections_of(leaving).await else {
        return Some(format!(
            "{name} could not be asked for its connections: any that were only in its files are lost, so check `cordon status` afterwards"
        ));
    };
    let others = members.iter().filter(|member| member.raft_id != leaving.raft_id);
    for kept in futures::future::join_all(others.map(connections_of))
        .await
        .into_iter()
        .flatten()
    {
        only_there.retain(|connection| !kept.contains(connection));
    }
    (!only_there.is_empty()).then(|| {
        format!(
            "only the files of {name} have these connections, so contacts and playbooks that use them stop working: {}. \
             First run `cordon connection move` on {name}",
            clean(&Vec::from_iter(only_there).join(", "))
        )
    })
}

async fn lost_console(client: &mut Client, leaving: &view::Member) -> Result<Option<String>> {
    let policy = client.call(Api::get_policy, &GetPolicyRequest {}).await?.policy;
    let url = policy.and_then(|policy| policy.console_url).unwrap_or_default();
    let host = leaving.peer_endpoint.rsplit_once(':').map(|(host, _)| host);
    let is_there = url::Url::parse(&url).is_ok_and(|url| url.host_str() == host);
    Ok(is_there.then(|| {
        format!(
            "the console {url} is on the computer of {}, so the links in pages end when that is switched off: see \
             docs/guides/console.md#one-console-for-the-team",
            leaving.node_id
        )
    }))
}

fn lost_tolerance(members: &[view::Member], leaving: &view::Member) -> Option<String> {
    let votes = |member: &&view::Member| member.role != "learner";
    let before = members.iter().filter(votes).count() as u32;
    let after = before - u32::from(votes(&leaving));
    let tolerated = |voters: u32| voters.saturating_sub(1) / 2;
    let survives = match tolerated(after) {
        _ if after == 0 || tolerated(after) == tolerated(before) => return None,
        0 => "no longer survives the failure of one".to_owned(),
        count => format!("survives only {}", plural(count, "failure")),
    };
    Some(format!(
        "with {}, the cluster {survives}: `cordon cluster add` adds another",
        plural(after, "coordinator")
    ))
}
