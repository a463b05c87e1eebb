//! The command against clusters of older versions.

use super::*;

#[tokio::test]
async fn older_cluster_is_told_to_finish_its_upgrade() {
    let script = Script {
        older_level: Some(4),
        ..Script::default()
    };
    let cluster = Cluster::start(vec![script]).await;
    let output = cluster
        .cordon("run start library:isolate --host web-1 --input reason=x --confirm")
        .await;
    assert_eq!(output.status.code(), Some(6), "{}", err(&output));
    assert!(
        err(&output).contains("finish the upgrade first"),
        "{}",
        err(&output)
    );
    assert!(cluster.asked[0].lock().unwrap().starts.is_empty());

    let output = cluster.cordon("cluster status").await;
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
}

#[tokio::test]
async fn coordinator_without_a_call_is_named() {
    let cluster = Cluster::start(vec![Script::default()]).await;
    for command in [
        "incident rollback INC-1 --reason mistake",
        "incident contain INC-1",
    ] {
        let output = cluster.cordon(command).await;
        assert_eq!(output.status.code(), Some(6), "{}", err(&output));
        assert!(
            err(&output).contains("upgrade the coordinators"),
            "{}",
            err(&output)
        );
    }
    let status = out(&cluster.cordon("status").await);
    assert!(status.contains("upgrade the coordinators"), "{status}");
}
