//! Versions, and the notes about unoptimised builds.

use super::*;

const FAST: &str = "0.2.0+1a2b3c4d";
const SLOW: &str = "0.2.0+1a2b3c4d.unoptimised";

async fn cluster_with(version: &str, agents_unoptimised: u32) -> Cluster {
    let member = |name: &str, version: &str| proto::v1::Member {
        node_id: name.into(),
        version: version.into(),
        ..Default::default()
    };
    let script = Script {
        agents: vec![Agent {
            id: "web-1".into(),
            version: version.into(),
            ..Agent::default()
        }],
        members: ClusterStatusReply {
            members: vec![member("c1", FAST), member("c2", version)],
            agents_unoptimised,
            ..ClusterStatusReply::default()
        },
        ..Script::default()
    };
    Cluster::start(vec![script]).await
}

#[tokio::test]
async fn unoptimised_builds_are_named_with_the_remedy() {
    let cluster = cluster_with(SLOW, 3).await;
    for command in ["status", "cluster status"] {
        let output = cluster.cordon(command).await;
        check(&output, 0, " c2, 3 agents; ");
        check(&output, 0, "`--release`");
        let output = cluster.cordon(&format!("{command} -o jsonl")).await;
        check(&output, 0, r#""unoptimised":{"coordinators":["c2"],"agents":3}"#);
        check(&output, 0, r#""problems":[]"#);
    }
    let agents = cluster.cordon("agent list").await;
    check(&agents, 0, " 0.2.0+1a2b3c4d* ");
    check(&agents, 0, "* marks an unoptimised build");
    check(&cluster.cordon("agent list -o json").await, 0, SLOW);
}

#[tokio::test]
async fn optimised_builds_get_no_note() {
    let cluster = cluster_with(FAST, 0).await;
    for command in ["status", "cluster status", "agent list"] {
        let output = cluster.cordon(command).await;
        check(&output, 0, if command == "status" { "leader" } else { FAST });
        assert!(!(out(&output) + &err(&output)).contains("unoptimised"));
    }
}
