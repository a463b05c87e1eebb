//! Isolation through the whole stack, in namespaces: both families and live connections are cut, the
//! coordinators stay reachable, the kernel ends it although the agent is dead, and an isolation whose
//! coordinators do not answer is taken back.

use std::net::SocketAddr;

use serde_json::json;
use testbed::{AgentProcess, Launch, Machine, level};

use crate::needs::{Test, tests};
use crate::support::{Deployment, in_real_world, one_step};

pub const TESTS: &[Test] = tests![
    everything_but_the_coordinators_is_cut_until_the_lease_ends,
    an_isolation_that_cuts_off_the_coordinators_is_taken_back,
];

const PORT: u16 = 8080;

fn everything_but_the_coordinators_is_cut_until_the_lease_ends() {
    in_real_world(async |mut world| {
        let other = world.machine("other").await?;
        other.listen(PORT).await?;
        let deployment = Deployment::start(world, 3, 1).await?;
        let agent = &deployment.agents[0];
        for (number, address) in other.addresses().iter().enumerate() {
            agent
                .machine
                .hold(&number.to_string(), SocketAddr::new(*address, PORT))
                .await?;
        }
        assert_eq!(reached(agent, &other).await?, [true, true]);

        let parameters = json!({"mode": "network", "ttl": "20s", "confirm_within": "10s"});
        let run = deployment
            .operator
            .start_run(&one_step("cut", "host.isolate", parameters), &json!({}))
            .await?;
        let run = deployment.operator.ended(&run.run_id).await?;
        assert_eq!(run.status, "succeeded", "{}", testbed::run_summary_line(&run));

        assert_eq!(
            reached(agent, &other).await?,
            [false, false],
            "IPv4 and IPv6 are cut"
        );
        for number in 0..other.addresses().len() {
            assert!(
                !agent.machine.held(&number.to_string()).await?.reachable,
                "a live connection is cut"
            );
        }
        for node in &deployment.cluster.nodes {
            let to = SocketAddr::new(node.machine.address(), node.member.agent_port);
            assert!(
                agent.machine.probe(to).await?.reachable,
                "{} stays reachable",
                node.name()
            );
            let operators = SocketAddr::new(node.machine.address(), node.member.operator_port);
            assert!(
                !agent.machine.probe(operators).await?.reachable,
                "only the agents' port does"
            );
        }
        agent.kill().await?;
        assert_eq!(
            reached(agent, &other).await?,
            [false, false],
            "the agent's death lifts nothing"
        );
        level("the kernel ending the isolation", async || {
            let to = SocketAddr::new(other.address(), PORT);
            let probe = agent.machine.probe(to).await?;
            Ok(if probe.reachable {
                Ok(())
            } else {
                Err(probe.reason)
            })
        })
        .await?;
        assert_eq!(reached(agent, &other).await?, [true, true]);
        deployment.end().await
    });
}

fn an_isolation_that_cuts_off_the_coordinators_is_taken_back() {
    in_real_world(async |mut world| {
        let other = world.machine("other").await?;
        other.listen(PORT).await?;
        let cluster = testbed::Cluster::start(&mut world, 1).await?;
        let operator = cluster.operator()?;
        let node = &cluster.nodes[0];
        let agent = AgentProcess::prepare(&mut world, &cluster, "host-1", "").await?;
        agent.enroll(&cluster, &operator).await?;
        agent.start().await?;
        let agents = [agent];
        testbed::all_online(&operator, &agents).await?;
        let [agent] = agents;

        // The session stands; from now on the coordinator takes no new connection, as behind a firewall that
        // only knows what is established.
        let nft = world
            .isolation_support()
            .nft()
            .expect("a real world has nft")
            .to_owned();
        let firewall = "add table inet closed; \
            add chain inet closed input { type filter hook input priority 0; }; \
            add rule inet closed input tcp dport { 7401, 7403 } tcp flags & (syn | ack) == syn drop";
        let closed = node.machine.run(Launch::program(&nft, [firewall])).await?;
        assert_eq!(closed.exit.code, Some(0), "{}", closed.stderr);
        let parameters = json!({"mode": "network", "ttl": "1h", "confirm_within": "4s"});
        let run = operator
            .start_run(&one_step("cut", "host.isolate", parameters), &json!({}))
            .await?;
        level("the intent of the isolation", async || {
            let begun = agent.journal().await?.iter().any(|line| line.record == "outcome");
            Ok(if begun {
                Ok(())
            } else {
                Err("no outcome yet".to_owned())
            })
        })
        .await?;
        assert_eq!(reached(&agent, &other).await?, [true, true], "nobody is stranded");
        let run = operator.ended(&run.run_id).await?;
        assert_eq!(run.status, "failed");
        let task = operator.tasks(&run).await?.remove(0);
        assert_eq!(task.status, "failed", "{task:?}");
        agent.shut_down().await?;
        cluster.shut_down().await?;
        Ok(())
    });
}

/// Whether the agent's host reaches the other one, over each of its addresses.
async fn reached(agent: &AgentProcess, other: &Machine) -> anyhow::Result<Vec<bool>> {
    let mut reached = Vec::new();
    for address in other.addresses() {
        reached.push(
            agent
                .machine
                .probe(SocketAddr::new(*address, PORT))
                .await?
                .reachable,
        );
    }
    Ok(reached)
}
