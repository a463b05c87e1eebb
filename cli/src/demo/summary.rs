//! The demo's final table: what was planted on each host, and what happened to it.

use client::view::TaskStatus;
use proto::v1;

use super::check::was_applied;
use super::document::{Evidence, Probe};
use super::plant::PlantedHost;
use super::story::Story;

/// Prints a row for each host. Neighbours with equal results share a row, so that 50 hosts fit a screen.
pub fn show(
    story: &Story,
    hosts: &[PlantedHost],
    tasks: &[v1::Task],
    probes: &[Probe],
    evidence: &[Evidence],
) {
    let results: Vec<_> = hosts
        .iter()
        .map(|host| (host.id.as_str(), cells(host, tasks, probes, evidence)))
        .collect();
    let rows = results.chunk_by(|a, b| a.1 == b.1).map(|equal| {
        let (first, cells) = &equal[0];
        let name = match equal {
            [_, .., (last, _)] => format!("{first}..{}", last.trim_start_matches("host-")),
            _ => (*first).to_owned(),
        };
        std::iter::once(name).chain(cells.iter().cloned()).collect()
    });
    story.line("");
    story.table(
        &[
            "HOST", "PLANTED", "ISOLATED", "KILLED", "KEPT", "RELEASED", "CLUSTER", "OTHER",
        ],
        rows,
    );
    story.line(
        "KEPT: files in evidence. CLUSTER, OTHER: whether the host reached the\n\
         coordinators and another server before, during and after the response.",
    );
}

fn cells(host: &PlantedHost, tasks: &[v1::Task], probes: &[Probe], evidence: &[Evidence]) -> [String; 7] {
    let done = |action: &str| {
        let task = tasks.iter().find(|task| {
            task.agent_id == host.id
                && task.action == action
                && TaskStatus::of(&task.status) == TaskStatus::Succeeded
        });
        match task.map(was_applied) {
            Some(true) => "yes",
            Some(false) => "not applied",
            None => "",
        }
        .to_owned()
    };
    let reached = |target: &str| {
        let marks = probes
            .iter()
            .filter(|probe| probe.host == host.id && probe.target == target)
            .map(|probe| if probe.reachable { "+" } else { "-" });
        marks.collect::<Vec<_>>().join(" ")
    };
    let planted = match (host.pid, &host.dropper) {
        (Some(_), _) => "process",
        (None, Some(_)) => "file",
        (None, None) => "",
    };
    let kept = evidence
        .iter()
        .filter(|record| record.host == host.id && record.verified)
        .count();
    [
        planted.to_owned(),
        done("host.isolate"),
        done("process.kill"),
        if kept == 0 {
            String::new()
        } else {
            kept.to_string()
        },
        done("host.release"),
        reached("coordinator"),
        reached("other"),
    ]
}
