//! A host that was isolated after the backup stays isolated, and the restored cluster sees and releases it.

use std::fs;
use std::net::SocketAddr;

use testbed::{AgentProcess, all_online};

use crate::needs::{Test, tests};
use crate::support::{desk::Desk, in_real_world};

pub const TESTS: &[Test] = tests![restore_finds_an_isolation_that_the_backup_lacks,];

fn restore_finds_an_isolation_that_the_backup_lacks() {
    in_real_world(async |mut world| {
        let other = world.machine("other").await?;
        other.listen(8080).await?;
        let (cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let operator = cluster.operator()?;
        let hosts = [AgentProcess::prepare(&mut world, &cluster, "web-1", "").await?];
        hosts[0].enroll(&cluster, &operator).await?;
        hosts[0].start().await?;
        all_online(&operator, &hosts).await?;
        let is_free = async || {
            let probe = hosts[0]
                .machine
                .probe(SocketAddr::new(other.address(), 8080))
                .await;
            probe.map(|probe| probe.reachable)
        };

        desk.ok("cluster backup monday.backup");
        desk.ok("isolate web-1 --ttl 1h --confirm");
        let node = &cluster.nodes[0];
        node.kill().await?;
        desk.ok("cluster restore monday.backup --from cluster --to restored");
        fs::remove_dir_all(node.home())?;
        fs::rename(world.folder().join("restored/coordinators/c1"), node.home())?;
        cluster.configure("[disk]\nruns_free_percent_min = 0")?;
        cluster.launch().await?;

        all_online(&operator, &hosts).await?;
        assert!(!is_free().await?);
        let active = desk.json("active");
        assert_eq!(
            (&active[0]["kind"], &active[0]["host"]),
            (&"isolation".into(), &"web-1".into()),
            "{active}"
        );
        desk.ok("stop --lift");
        desk.ok("do host.release web-1 --confirm");
        assert!(is_free().await?);
        Ok(())
    });
}
