//! `cluster status|add|remove|transfer`.

use client::{Api, Client, health, request_id, view};
use proto::v1::{AddMemberRequest, RemoveMemberRequest, TransferLeaderRequest};

use super::{
    confirm::{ask, can_ask},
    yes,
};
use crate::{
    args::Members,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, column, plural},
};

/// The effect of an unoptimised build, and the remedy.
pub const SLOW_BUILD: &str =
    "such a build is several times slower: install a package, or build with `--release`";

client::view! {
    struct Added(request: &AddMemberRequest) { node_id: String, raft_id: u64, added: bool = true }
    struct Removed(request: &RemoveMemberRequest) { raft_id: u64, removed: bool = true }
    struct Transferred(raft_id: u64) { raft_id: u64 = raft_id, asked: bool = true }
}

pub async fn run(out: Output, client: &mut Client, command: Members) -> Result<u8> {
    client.accept_older_cluster();
    match command {
        Members::Status => status(out, client).await?,
        Members::Add {
            name,
            raft_id,
            peer,
            agent,
            operator,
            enroll,
        } => {
            let request = AddMemberRequest {
                raft_id,
                node_id: name.clone(),
                peer_endpoint: peer,
                agent_endpoint: agent,
                operator_endpoint: operator,
                enroll_endpoint: enroll,
                request_id: request_id(),
            };
            client.call(Api::add_member, &request).await?;
            let text = format!("Added {name} as a learner; it votes once it has caught up.\n");
            out.one(&text, &Added::new(&request))?;
        }
        Members::Remove {
            raft_id,
            confirm,
            lose_evidence,
        } => {
            if !confirm {
                confirm_removal(client, raft_id).await?;
            }
            let request = RemoveMemberRequest {
                raft_id,
                request_id: request_id(),
                lose_evidence,
            };
            client.call(Api::remove_member, &request).await?;
            let text = format!("Removed member {raft_id}; its Raft id is never used again.\n");
            out.one(&text, &Removed::new(&request))?;
        }
        Members::Transfer { raft_id } => {
            client
                .call(Api::transfer_leader, &TransferLeaderRequest { raft_id })
                .await?;
            let text = format!("Member {raft_id} leads.\n");
            out.one(&text, &Transferred::new(raft_id))?;
        }
    }
    Ok(exit_codes::OK)
}

/// Asks before a member is removed: its name must be typed, so that nobody removes another one by its number.
async fn confirm_removal(client: &mut Client, raft_id: u64) -> Result<()> {
    let refusal = |why: &str| {
        let what = format!("removing a member is permanent, and {why}");
        CliError::new(exit_codes::REFUSED, what).with_hint("add --confirm to proceed")
    };
    if !can_ask() {
        return Err(refusal("there is no terminal to confirm it on"));
    }
    let member = health::cluster(client)
        .await?
        .members
        .into_iter()
        .find(|member| member.raft_id == raft_id);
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

async fn status(out: Output, client: &mut Client) -> Result<()> {
    let cluster = health::cluster(client).await?;
    let head = out.fields(&[
        ("cluster", cluster.cluster_id.clone()),
        ("committed", cluster.committed_index.to_string()),
        ("feature level", cluster.feature_level.to_string()),
    ]);
    let columns = [
        column::name("name"),
        column::text("raft id"),
        column::status("role"),
        column::text("peer"),
        column::text("matched").extra(),
        column::text("applied").extra(),
        column::text("asked").extra(),
        column::text("clock"),
        column::text("version"),
    ];
    let table = out.rows(&cluster.members, columns, |member| {
        [
            member.node_id.clone(),
            member.raft_id.to_string(),
            member.role.clone(),
            member.peer_endpoint.clone(),
            known(member.matched_index),
            known(member.applied_index),
            yes(member.is_self),
            member
                .clock_ahead_ms
                .map_or_else(String::new, catalogue::format_clock_offset),
            short_version(&member.version),
        ]
    });
    let mut notes = health::member_problems(&cluster.members);
    notes.extend(health::connection_problems(&cluster));
    notes.extend(cluster.problems.iter().chain(&cluster.warnings).cloned());
    notes.extend(unoptimised(&cluster.unoptimised).map(|who| format!("unoptimised (*): {who}")));
    let notes: String = notes.iter().map(|line| clean(line) + "\n").collect();
    out.list_within(&format!("{head}\n"), &table, &notes, &cluster)
}

/// Names who runs an unoptimised build, and the remedy. None: nobody does.
pub fn unoptimised(found: &view::Unoptimised) -> Option<String> {
    let mut who = found.coordinators.clone();
    who.extend((found.agents > 0).then(|| plural(found.agents, "agent")));
    (!who.is_empty()).then(|| format!("{}; {SLOW_BUILD}", who.join(", ")))
}

/// A version for a table, in which `*` stands for the suffix of an unoptimised build.
pub fn short_version(version: &str) -> String {
    match version.rsplit_once(['.', '+']) {
        Some((start, _)) if program::is_unoptimised(version) => format!("{start}*"),
        _ => version.to_owned(),
    }
}

/// Formats a log index. 0 means that the replying node does not know it.
fn known(index: u64) -> String {
    match index {
        0 => String::new(),
        index => index.to_string(),
    }
}
