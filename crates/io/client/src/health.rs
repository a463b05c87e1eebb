//! What is wrong with a cluster, in words.

use proto::v1::{CheckPlaybooksRequest, ClusterStatusRequest};

use crate::{Api, Client, Result, view};

/// The state of a cluster.
#[derive(Clone, Debug)]
pub struct Health {
    /// The address of the coordinator that gave the status. Later calls may have tried others.
    pub endpoint: String,
    /// With all problems.
    pub status: view::Status,
    /// Without the hash of the state. None: the members could not be listed, which is one of the problems.
    pub cluster: Option<view::Cluster>,
    /// The armed playbooks that lack something.
    pub unready: Vec<view::UnreadyPlaybook>,
}

/// Needs no leader. If a further call fails, that is one of the problems.
///
/// # Errors
/// No coordinator answers.
pub async fn check(client: &mut Client) -> Result<Health> {
    let status = client.status().await?;
    let endpoint = client.endpoint().to_owned();
    let (mut problems, mut unready) = (Vec::new(), Vec::new());
    let cluster = ask(
        client,
        ClusterStatusRequest {
            without_state_hash: true,
        },
    )
    .await;
    match &cluster {
        Ok(cluster) => {
            problems.extend(member_problems(&cluster.members));
            problems.extend(connection_problems(cluster));
            problems.extend(cluster.problems.iter().cloned());
            match client
                .call_any_version(Api::check_playbooks, &CheckPlaybooksRequest {})
                .await
            {
                Ok(reply) => unready = view::list(&reply.playbooks),
                Err(error) => problems.push(format!("cannot check the armed playbooks: {error}")),
            }
        }
        Err(error) => problems.push(format!("cannot list the members: {error}")),
    }
    if status.stale {
        problems.push(format!(
            "{} is not up to date: its disk or its leader does not answer",
            status.node_id
        ));
    }
    if status.time_ahead_ms > 0 {
        problems.push(format!(
            "the cluster's clock is {} of real time; it is corrected once all members are up and run this version",
            catalogue::format_clock_offset(status.time_ahead_ms as i64)
        ));
    }
    let cluster = cluster.ok();
    let unoptimised = cluster.as_ref().map(|cluster| cluster.unoptimised.clone());
    let warnings = cluster.as_ref().map(|cluster| cluster.warnings.clone());
    Ok(Health {
        endpoint,
        status: view::Status::new(
            &status,
            problems,
            warnings.unwrap_or_default(),
            unoptimised.unwrap_or_default(),
        ),
        cluster,
        unready,
    })
}

/// The members, and the connections that fail.
///
/// # Errors
/// The call failed.
pub async fn cluster(client: &mut Client) -> Result<view::Cluster> {
    ask(client, ClusterStatusRequest::default()).await
}

async fn ask(client: &mut Client, request: ClusterStatusRequest) -> Result<view::Cluster> {
    let reply = client.call_any_version(Api::cluster_status, &request).await?;
    Ok(view::Cluster::new(&reply))
}

/// What is wrong with the members, one a line.
pub fn member_problems(members: &[view::Member]) -> Vec<String> {
    let of_member = |member: &view::Member| {
        let silent = (member.role == "unreachable").then(|| "it cannot be reached".to_owned());
        let all: Vec<String> = silent.into_iter().chain(member.problems.clone()).collect();
        (!all.is_empty()).then(|| format!("{}: {}", member.node_id, all.join(", ")))
    };
    members.iter().filter_map(of_member).collect()
}

/// A line for each connection that failed the leader's last test.
pub fn connection_problems(cluster: &view::Cluster) -> impl Iterator<Item = String> {
    cluster.failing_connections.iter().map(|failing| {
        format!(
            "the connection {0} fails its test ({1}): run `cordon connection test {0}`",
            failing.name, failing.error_code
        )
    })
}
