//! `status`: a summary of the cluster's health and readiness.

use adhoc::readiness::{Readiness, assess};
use client::{
    Client,
    health::{self, Health},
    view,
};

use super::{cluster, guards, published, readiness, stop, user::ROLES_OFF};
use crate::{
    args::{Global, Status},
    error::Result,
    exit_codes,
    output::{Output, clean, plural},
};

client::view! {
    struct Shown(status: view::Status, unready: Vec<view::UnreadyPlaybook>, readiness: Readiness) {
        #[serde(flatten)] status: view::Status = status,
        unready_playbooks: Vec<view::UnreadyPlaybook> = unready,
        readiness: Readiness = readiness,
    }
}

pub async fn run(out: Output, global: &Global, client: &mut Client, args: &Status) -> Result<u8> {
    let survey = readiness::survey(out, client, args).await?;
    let health = health::check(client).await?;
    let readiness = assess(client, &health, &survey).await;
    let Health {
        endpoint,
        status,
        unready,
        ..
    } = health;
    super::audit::heads::remember(global, status.audit_head.as_ref());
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
            format!("{} at {}, version {}", status.node_id, endpoint, status.version),
        ),
        ("leader", leader),
        ("problems", status.problems.join("; ")),
        ("warnings", status.warnings.join("; ")),
        (
            "unoptimised",
            cluster::unoptimised(&status.unoptimised).unwrap_or_default(),
        ),
        ("policy", status.team_warnings.join("; ")),
        ("triage", status.triage_warnings.join("; ")),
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
    text += &format!("\n{}", readiness::in_words(out, &readiness));
    out.one(&text, &Shown::new(status, unready, readiness))?;
    Ok(exit_codes::OK)
}
