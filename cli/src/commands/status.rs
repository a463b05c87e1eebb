//! `status`: a summary of the cluster's health.

use client::{Api, Client, view};
use proto::v1::CheckPlaybooksRequest;

use super::{cluster, guards, published, stop, user::ROLES_OFF};
use crate::{
    error::Result,
    exit_codes,
    output::{Output, clean, plural},
};

client::view! {
    struct Shown(status: view::Status, unready: Vec<view::UnreadyPlaybook>) {
        #[serde(flatten)] status: view::Status = status,
        unready_playbooks: Vec<view::UnreadyPlaybook> = unready,
    }
}

pub async fn run(out: Output, client: &mut Client) -> Result<u8> {
    let status = client.status().await?;
    let mut unready: Vec<view::UnreadyPlaybook> = Vec::new();
    // If these calls fail, the status is still printed, with the failure as a problem.
    let (mut problems, unoptimised) = match cluster::get(client).await {
        Ok(cluster) => {
            let mut problems = cluster::problems(&cluster.members);
            problems.extend(cluster::connection_problems(&cluster));
            match client.call(Api::check_playbooks, &CheckPlaybooksRequest {}).await {
                Ok(reply) => unready = view::list(&reply.playbooks),
                Err(error) => problems.push(format!("cannot check the armed playbooks: {error}")),
            }
            (problems, cluster.unoptimised)
        }
        Err(error) => (
            vec![format!("cannot list the members: {error}")],
            view::Unoptimised::default(),
        ),
    };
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
    let status = view::Status::new(&status, problems, unoptimised);
    let leader = match status.leader_id.as_str() {
        "" => "none known".to_owned(),
        leader => format!("{leader} (term {})", status.term),
    };
    let age = if status.leader_id.is_empty() {
        ", when there last was a leader"
    } else {
        ""
    };
    let stopped = status.stop.as_ref().map(|stop| {
        format!(
            "{}; `cordon stop --lift` lets the runs go on",
            stop::in_words(stop)
        )
    });
    let stopping = (status.tasks_stopping > 0).then(|| plural(status.tasks_stopping, "task"));
    let mut text = out.fields(&[
        ("STOPPED", stopped.unwrap_or_default()),
        ("still running", stopping.unwrap_or_default()),
        ("cluster", status.cluster_id.clone()),
        ("trust domain", status.trust_domain.clone()),
        (
            "answered by",
            format!(
                "{} at {}, version {}",
                status.node_id,
                client.endpoint(),
                status.version
            ),
        ),
        ("leader", leader),
        ("problems", status.problems.join("; ")),
        (
            "unoptimised",
            cluster::unoptimised(&status.unoptimised).unwrap_or_default(),
        ),
        ("policy", status.team_warnings.join("; ")),
        ("applied index", status.applied_index.to_string()),
        (
            "agents",
            format!("{} online of {}{age}", status.agents_online, status.agents_total),
        ),
        ("active runs", status.runs_active.to_string()),
        ("no caps on", guards::uncapped(&status.uncapped)),
        ("you are", status.operator_id.clone()),
        ("roles", if status.roles_off { ROLES_OFF } else { "" }.to_owned()),
    ]);
    for review in &status.reviews {
        let (id, sentence) = (review.id, clean(&review.sentence));
        text += &format!("\nNOT REVIEWED: {sentence}\n  cordon approval show {id}\n");
    }
    for playbook in &unready {
        text.push('\n');
        text += &published::unready(&playbook.name, playbook.version, &playbook.lacks);
    }
    out.one(&text, &Shown::new(status, unready))?;
    Ok(exit_codes::OK)
}
