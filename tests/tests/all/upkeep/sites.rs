//! Three distant sites, with the default settings.

use std::net::SocketAddr;
use std::time::Duration;

use serde_json::json;
use testbed::{AgentProcess, Cluster, all_online};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until};

use super::reconfigure;
use crate::support::evidence::store;
use crate::support::{on_loopback, one_step};

/// In each direction, so a round trip takes twice as long.
const DELAY: Duration = Duration::from_millis(100);

/// Carries the connections to a distant listener. While the site is cut off, new ones get no answer at all.
async fn carry(listener: TcpListener, to: SocketAddr, is_cut_off: watch::Receiver<bool>) {
    let mut unanswered = Vec::new();
    while let Ok((near, _)) = listener.accept().await {
        if *is_cut_off.borrow() {
            unanswered.push(near);
            continue;
        }
        tokio::spawn(async move {
            // TCP's own handshake.
            sleep(2 * DELAY).await;
            let far = TcpStream::connect(to).await?;
            near.set_nodelay(true)?;
            far.set_nodelay(true)?;
            let ((from_near, to_near), (from_far, to_far)) = (near.into_split(), far.into_split());
            tokio::try_join!(delay(from_near, to_far), delay(from_far, to_near))
        });
    }
}

async fn delay(mut from: OwnedReadHalf, mut to: OwnedWriteHalf) -> std::io::Result<()> {
    let (sent, mut under_way) = mpsc::unbounded_channel();
    let read = async move {
        let mut buffer = vec![0; 64 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer).await
            && sent
                .send((Instant::now() + DELAY, buffer[..length].to_vec()))
                .is_ok()
        {}
        Ok(())
    };
    let write = async move {
        while let Some((arrives, bytes)) = under_way.recv().await {
            sleep_until(arrives).await;
            to.write_all(&bytes).await?;
        }
        Ok(())
    };
    tokio::try_join!(read, write).map(drop)
}

#[test]
fn three_distant_sites_work_and_outlive_the_loss_of_one() {
    on_loopback(async |mut world| {
        let cluster = Cluster::prepare(&mut world, 3).await?;
        let mut switches = Vec::new();
        for node in &cluster.nodes {
            let (switch, is_cut_off) = watch::channel(false);
            switches.push(switch);
            for (key, port) in [("agent", node.member.agent_port), ("peer", node.member.peer_port)] {
                let [public, own] =
                    [port, port + 100].map(|port| SocketAddr::new(node.machine.address(), port));
                let text = std::fs::read_to_string(node.home().join("coordinator.toml"))?;
                let listen = &text[text.find("[listen]").unwrap()..];
                let moved =
                    listen.replacen(&format!("{key} = \"{public}\""), &format!("{key} = \"{own}\""), 1);
                reconfigure(node, listen, &moved)?;
                tokio::spawn(carry(TcpListener::bind(public).await?, own, is_cut_off.clone()));
            }
        }
        cluster.launch().await?;
        let operator = cluster.operator()?;
        let agents = [AgentProcess::prepare(&mut world, &cluster, "host-1", "").await?];
        agents[0].enroll(&cluster, &operator).await?;
        agents[0].start().await?;
        all_online(&operator, &agents).await?;
        let works = async || {
            let playbook = one_step("look", "host.info", json!({}));
            let run = operator.start_run(&playbook, &json!({})).await?;
            let run = operator.ended(&run.run_id).await?;
            assert_eq!(run.status, "succeeded", "{}", testbed::run_summary_line(&run));
            anyhow::Ok(())
        };
        works().await?;
        let sha256 = store(&cluster, "a note").await?;
        assert!(operator.verify_evidence(&sha256).await?.ok);

        // All stop, and the site of the agent's coordinator stays cut off.
        let lost = operator.agents().await?.remove(0).node_id;
        for (node, switch) in cluster.nodes.iter().zip(&switches) {
            switch.send_replace(node.name() == lost);
            node.kill().await?;
        }
        for node in cluster.nodes.iter().filter(|node| node.name() != lost) {
            node.start().await?;
        }
        works().await?;
        assert_ne!(operator.agents().await?[0].node_id, lost);
        Ok(())
    });
}
