//! A host loses the records of its isolation and its blocks, and then its firewall's rules, as in a reboot.

use std::net::SocketAddr;

use testbed::{AgentProcess, Cluster, Launch, all_online, level};

use crate::needs::{Test, tests};
use crate::support::{cordon, in_real_world};

pub const TESTS: &[Test] = tests![lost_records_are_rebuilt_from_those_of_the_cluster];

const PORT: u16 = 8080;

fn lost_records_are_rebuilt_from_those_of_the_cluster() {
    in_real_world(async |mut world| {
        let (blocked, lifted) = (world.machine("blocked").await?, world.machine("lifted").await?);
        let cluster = Cluster::start(&mut world, 1).await?;
        let operator = cluster.operator()?;
        let agent = AgentProcess::prepare(&mut world, &cluster, "web-1", "").await?;
        agent.enroll(&cluster, &operator).await?;
        agent.start().await?;
        all_online(&operator, std::slice::from_ref(&agent)).await?;
        let config = cluster.operator_home().join("config.toml");
        let run = |line: &str| {
            let words = Vec::from_iter(line.split(' '));
            tokio::task::block_in_place(|| cordon(&config.to_string_lossy(), &words))
        };
        let reaches = async |other: &testbed::Machine| {
            let probe = agent.machine.probe(SocketAddr::new(other.address(), PORT)).await;
            probe.map(|probe| probe.reachable)
        };
        for other in [&blocked, &lifted] {
            other.listen(PORT).await?;
            run(&format!(
                "do net.block web-1 --confirm -- address={} ttl=1h",
                other.address()
            ))?;
        }
        run(&format!("lift block web-1 {} --confirm", lifted.address()))?;
        run("isolate web-1 --confirm")?;

        agent.kill().await?;
        let state = agent.config().with_file_name("state");
        for name in [
            "isolation.json",
            "copy-of-isolation.json",
            "blocks/ledger.json",
            "blocks/copy-of-ledger.json",
        ] {
            std::fs::write(state.join(name), "damaged")?;
        }
        agent
            .machine
            .stdout_of(Launch::shell("PATH=$PATH:/usr/sbin nft flush ruleset"))
            .await?;
        assert!(reaches(&blocked).await?);
        agent.start().await?;
        level("the repair", async || {
            let is_done = state.join("blocks/damaged-ledger.json").exists();
            Ok(is_done
                .then_some(())
                .ok_or_else(|| format!("{:?}", std::fs::read_to_string(agent.log()))))
        })
        .await?;
        assert!(!reaches(&lifted).await? && !state.join("lost-isolation.json").exists());
        run("lift isolation web-1 --confirm")?;
        assert_eq!((reaches(&blocked).await?, reaches(&lifted).await?), (false, true));

        // A record that is missing comes back from its copy, and a missing journal is named.
        run("isolate web-1 --confirm")?;
        agent.kill().await?;
        std::fs::remove_file(state.join("isolation.json"))?;
        std::fs::remove_dir_all(state.join("journal"))?;
        agent.start().await?;
        level("the repair from the copy", async || {
            let absent = ["isolation.json", "copy-of-isolation.json", "damaged-journal"]
                .into_iter()
                .find(|name| !state.join(name).exists());
            Ok(absent.map_or(Ok(()), |name| Err(format!("there is no {name}"))))
        })
        .await?;
        assert!(!reaches(&lifted).await?);

        // Without the cluster, root can still end an isolation that has no record, and the blocks of a lost ledger.
        agent.kill().await?;
        for name in ["isolation.json", "copy-of-isolation.json"] {
            std::fs::remove_file(state.join(name))?;
        }
        for name in ["blocks/ledger.json", "blocks/copy-of-ledger.json"] {
            std::fs::write(state.join(name), "damaged")?;
        }
        let lift = [
            testbed::AGENT_ARGUMENT,
            "lift",
            "--all",
            "--config",
            &agent.config().to_string_lossy(),
        ];
        let said = agent.machine.run(Launch::own(lift)).await?;
        assert!(reaches(&blocked).await?, "{said:?}");
        Ok(cluster.shut_down().await?)
    });
}
