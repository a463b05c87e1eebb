//! `run show --tasks` and `run settle`: a task is named by its number, and shown with what it is for.

use proto::v1::*;

use super::{Cluster, Script, err, out};

#[tokio::test]
async fn who_settles_a_task_sees_what_it_is_for() {
    let task = |item: u32, value: &str, agent: &str| Task {
        step: "block".into(),
        item,
        item_json: value.into(),
        agent_id: agent.into(),
        status: "unknown".into(),
        ..Task::default()
    };
    let step = Step {
        name: "block".into(),
        tasks: Some(TaskCounts {
            total: 3,
            unknown: 3,
            ..TaskCounts::default()
        }),
        ..Step::default()
    };
    let cluster = Cluster::start(vec![Script {
        tasks: vec![
            task(0, "1", ""),
            task(1, "2", ""),
            task(2, "\"x\\u001b[2J\"", "web-1"),
        ],
        runs: vec![Run {
            id: "r1".into(),
            status: "cancelled".into(),
            ended_at_ms: 1,
            steps: vec![step],
            ..Run::default()
        }],
        ..Script::default()
    }])
    .await;
    let listed = out(&cluster.cordon("run list").await);
    assert!(listed.contains("cancelled, 3 unknown"), "{listed}");
    let shown = out(&cluster.cordon("run show r1 --tasks").await);
    let rows: Vec<Vec<&str>> = shown
        .lines()
        .skip_while(|line| !line.starts_with("TASK"))
        .map(|line| line.split_whitespace().collect())
        .collect();
    assert_eq!(rows[0], ["TASK", "FOR", "AGENT", "STATUS", "ATTEMPTS", "ERROR"]);
    assert_eq!(rows[2], ["block/1", "2", "unknown", "0"]);

    let settle = "run settle r1 block/1 --as failed --reason seen";
    let output = cluster.cordon(settle).await;
    assert_eq!(
        out(&output),
        "Task block/1 (2) is settled as failed. Run r1 is failed. `cordon run retry r1` goes on from there.\n",
        "{}",
        err(&output)
    );
    let text = out(&cluster.cordon(&settle.replace("/1", "/2")).await);
    assert!(text.contains("block/2 (x\\u{1b}[2J on web-1)"), "{text}");
    let asked = cluster.asked[0].lock().unwrap();
    assert_eq!(
        (asked.settled[0].step.as_str(), asked.settled[0].item),
        ("block", 1)
    );
}
