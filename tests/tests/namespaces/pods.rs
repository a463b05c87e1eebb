//! One of two replicas has an implant. The pods run with runc; `packaging/tests/kubernetes` has a real cluster.

use anyhow::{Result, ensure};
use testbed::{AgentProcess, Cluster, Launch, all_online, level};

use crate::needs::{Test, require_programs, tests};
use crate::support::{executable, in_real_world};

pub const TESTS: &[Test] = tests![one_pod_is_checked_traced_and_cut_off_while_its_service_answers];

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/namespaces/pods.sh");

struct Node<'a> {
    cluster: &'a Cluster,
    agent: AgentProcess,
}

fn one_pod_is_checked_traced_and_cut_off_while_its_service_answers() {
    require_programs(&["runc", "busybox"]);
    in_real_world(async |mut world| {
        let cluster = Cluster::start(&mut world, 1).await?;
        // The agent must not read this computer's files. The script hides them in these folders.
        let policy = "[policy]\nroots = ['/proc/containers', '/run', '/var/lib', '/var/log']";
        let agent = AgentProcess::prepare(&mut world, &cluster, "node-1", policy).await?;
        let node = Node {
            cluster: &cluster,
            agent,
        };
        let outcome = Box::pin(node.respond()).await;
        // The control groups of the pods would outlast the machine.
        let stopped = node.pods("stop").await;
        outcome.and(stopped)?;
        node.agent.shut_down().await?;
        Ok(cluster.shut_down().await?)
    });
}

impl Node<'_> {
    async fn respond(&self) -> Result<()> {
        self.pods("start").await?;
        self.pods("exec 1 'cp /bin/busybox /tmp/sleep; /tmp/sleep 1d >/dev/null 2>&1 &'")
            .await?;
        let operator = self.cluster.operator()?;
        self.agent.enroll(self.cluster, &operator).await?;
        self.agent.start().await?;
        all_online(&operator, std::slice::from_ref(&self.agent)).await?;

        self.says("ls node-1:/etc", &["outside_policy"])?;
        self.says(
            "do host.collect node-1 -- files=/**/0.log max_bytes=1MiB",
            &["partly_outside_policy"],
        )?;
        self.says("ps -n shop web-1", &["/tmp/sleep 1d"])?;
        self.says(
            "check shop/web-1",
            &["HIGH on node-1, in shop/web-1/app", "busybox:1"],
        )?;
        self.says("check shop/web-2", &["No findings"])?;
        self.says(
            "trace shop/web-1",
            &["INTRUSION", "in the container shop/web-1/app"],
        )?;

        let kept = [
            "shop_web-1_app/tmp/sleep",
            "writable-layer.tar",
            "app/0.log",
            "Done",
        ];
        self.says("isolate shop/web-1 --confirm", &kept)?;
        self.agent.kill().await?;
        ensure!(
            self.fetch(1, "10.244.2.2", 2).await.is_err() && self.fetch(3, "10.244.1.2", 2).await.is_err()
        );
        self.agent.start().await?;
        for _ in 0..4 {
            self.fetch(3, "10.96.0.1", 20).await?;
        }
        ensure!(
            self.agent
                .machine
                .probe("10.244.1.2:8080".parse()?)
                .await?
                .reachable,
            "a probe fails"
        );
        self.says("lift isolation web-1 --confirm", &["Done"])?;
        self.fetch(1, "10.244.2.2", 20).await?;

        self.says("isolate node-1 --confirm", &kept)?;
        ensure!(
            self.agent
                .machine
                .probe("10.244.1.2:8080".parse()?)
                .await?
                .reachable,
            "a probe fails"
        );
        ensure!(self.fetch(1, "10.244.2.2", 2).await.is_err());
        self.says(
            "lift isolation node-1 --confirm",
            &["lets Kubernetes delete", "Done"],
        )?;

        let by_playbook = "run start library:container-response --input host=shop/web-1 --input container=shop/web-1 --confirm --watch";
        self.says(by_playbook, &["outcome: is isolated\n"])?;
        self.says("lift container --all --confirm", &["Done"])?;
        self.fetch(1, "10.244.2.2", 20).await?;

        self.says("isolate web-1 --confirm", &["Done"])?;
        self.pods("restart 1").await?;
        let is_lost = async || {
            Ok(self
                .says("active", &["ABSENT"])
                .map_err(|error| error.to_string()))
        };
        Ok(level("the loss of the isolation", is_lost).await?)
    }

    async fn pods(&self, arguments: &str) -> Result<()> {
        self.agent
            .machine
            .stdout_of(Launch::shell(&format!("bash '{SCRIPT}' {arguments}")))
            .await?;
        Ok(())
    }

    async fn fetch(&self, pod: u8, address: &str, seconds: u8) -> Result<()> {
        self.pods(&format!(
            "exec {pod} 'timeout {seconds} wget -Y off -qO- http://{address}:8080/passwd'"
        ))
        .await
    }

    /// The exit code is left aside, because that of a check or a trace is its verdict.
    fn says(&self, line: &str, parts: &[&str]) -> Result<()> {
        let mut command = std::process::Command::new(executable());
        command
            .arg("--config")
            .arg(self.cluster.operator_home().join("config.toml"))
            .args(line.split(' '));
        let output = tokio::task::block_in_place(|| command.output())?;
        let said = String::from_utf8([output.stdout, output.stderr].concat())?;
        ensure!(
            parts.iter().all(|part| said.contains(part)),
            "`{line}` lacks one of {parts:?}:\n{said}"
        );
        Ok(())
    }
}
