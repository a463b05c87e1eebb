//! One run isolates a Linux host by its agent and a Windows host by its EDR.

use std::net::SocketAddr;

use anyhow::{Context as _, Result};
use certs::tls::{ClientTls, ConnectOptions, connect};
use certs::{Identity, Role, Roots};
use proto::v1;
use serde_json::{Value, json};
use testbed::{AgentProcess, Cluster, Receiver, all_online, level};
use tokio_stream::StreamExt as _;

use crate::needs::{Test, tests};
use crate::support::{cordon, in_real_world, replay_all};

pub const TESTS: &[Test] = tests![ransomware_response_isolates_by_agent_and_by_edr];

const PORT: u16 = 8080;

fn ransomware_response_isolates_by_agent_and_by_edr() {
    in_real_world(async |mut world| {
        let edr = Receiver::start(world.address(), 200, "{}").await?;
        let other = world.machine("other").await?;
        other.listen(PORT).await?;
        let cluster = Cluster::prepare(&mut world, 1).await?;
        cluster.configure(&format!(
            "[connections.edr]\nkind = \"edr\"\nurl = \"{}\"\nallow_plain = true\n",
            edr.url()
        ))?;
        cluster.launch().await?;
        let operator = cluster.operator()?;
        let linux = AgentProcess::prepare(&mut world, &cluster, "web-1", "").await?;
        linux.enroll(&cluster, &operator).await?;
        linux.start().await?;
        all_online(&operator, std::slice::from_ref(&linux)).await?;
        let windows = AgentProcess::prepare(&mut world, &cluster, "pc-7", "").await?;
        windows.enroll(&cluster, &operator).await?;
        connect_once_as_windows(&cluster, &windows).await?;

        let config = cluster.operator_home().join("config.toml");
        let run = |line: &str| {
            let words = Vec::from_iter(line.split(' '));
            tokio::task::block_in_place(|| cordon(&config.to_string_lossy(), &words))
        };
        let json =
            |line: &str| Ok::<Value, anyhow::Error>(serde_json::from_str(&run(&format!("-o json {line}"))?)?);
        let asked = || Vec::from_iter(edr.requests().into_iter().map(|request| request.path));
        let can_send = async || {
            let probe = linux.machine.probe(SocketAddr::new(other.address(), PORT)).await;
            probe.map(|probe| probe.reachable)
        };
        let file = world.folder().join("edr.yaml");
        std::fs::write(&file, integration().to_string())?;
        run(&format!("integration publish {}", file.display()))?;
        run(r#"constant set data_paths ["/nowhere"]"#)?;

        let playbook = r#"library:ransomware-response --input hosts=["web-1","pc-7"]"#;
        let plan = json(&format!("playbook plan {playbook}"))?;
        let steps = plan["steps"].as_array().context("no steps")?;
        let step = steps
            .iter()
            .find(|step| step["action"] == "host.isolate")
            .context("no isolation")?;
        let (name, route) = (step["name"].as_str().context("no name")?, &step["routes"][0]);
        assert_eq!(
            (&route["agent_id"], &route["connection"]),
            (&json!("pc-7"), &json!("edr")),
            "{step}"
        );
        assert!(run(&format!("playbook plan {playbook}"))?.contains("pc-7 via edr"));

        assert!(can_send().await?);
        let started = json(&format!("run start {playbook} --confirm"))?;
        let id = started["run_id"].as_str().context("no run")?;
        level("both isolations", async || {
            let tasks = operator.tasks(&operator.run(id).await?).await?;
            let done = tasks
                .iter()
                .filter(|task| task.step == name && task.status == "succeeded");
            let hosts = Vec::from_iter(done.map(|task| task.agent_id.as_str()));
            Ok((hosts == ["pc-7", "web-1"])
                .then_some(())
                .ok_or(format!("{tasks:?}")))
        })
        .await?;
        assert!(!can_send().await?);
        assert_eq!(asked(), ["/isolate/pc-7"]);
        assert_eq!(json("active --host pc-7")?[0]["connection"], "edr");

        // The later steps wait for the Windows host, which stays offline.
        run(&format!("run cancel {id} --rollback --reason drill --confirm"))?;
        operator.ended(id).await?;
        assert!(can_send().await?);
        assert_eq!(asked()[1..], ["/release/pc-7"]);

        // The commands take the same route.
        run("isolate pc-7 --confirm")?;
        run("agent release pc-7 --reason it-is-clean --confirm")?;
        assert_eq!(asked()[2..], ["/isolate/pc-7", "/release/pc-7"]);
        assert_eq!(json("active --host pc-7")?, json!([]));

        tokio::task::block_in_place(|| replay_all(&cluster))?;
        linux.shut_down().await?;
        Ok(cluster.shut_down().await?)
    });
}

fn integration() -> Value {
    let action = |verb: &str, output: Value| {
        let ask = json!({"method": "POST", "path": format!("/{verb}/${{with.device}}")});
        json!({"steps": {"ask": ask}, "output": output})
    };
    json!({"integration": "edr", "summary": "An EDR for the test", "actions": {
        "host.isolate": action("isolate", json!({"isolated": true})),
        "host.release": action("release", json!({"released": true, "was_isolated": true})),
    }})
}

/// Opens the first session of an enrolled host as the agent for Windows does, and leaves.
async fn connect_once_as_windows(cluster: &Cluster, host: &AgentProcess) -> Result<()> {
    let identity = Identity::load(&host.config().with_file_name("state/identity"))?;
    let roots = Roots::load(&cluster.operator_home().join("roots/coordinator.pem"))?;
    let trust_domain = cluster.info().trust_domain.clone();
    let tls = ClientTls::new(Some(identity), &roots, &trust_domain)?;
    let channel = connect(
        &cluster.agent_endpoints()[0],
        &tls,
        Role::Coordinator,
        ConnectOptions::default(),
    )
    .await?;
    let hello = v1::AgentMessage {
        body: Some(v1::agent_message::Body::Hello(v1::Hello {
            agent_id: host.id().to_owned(),
            trust_domain,
            agent_version: "0.3.0".to_owned(),
            boot_id: "boot".to_owned(),
            facts_json: json!({"os": "windows"}).to_string(),
            protocol: 1,
            ..Default::default()
        })),
    };
    let mut client = v1::agent_service_client::AgentServiceClient::new(channel);
    let messages = tokio_stream::iter([hello]).chain(tokio_stream::pending());
    let welcome = client.session(messages).await?.into_inner().message().await?;
    welcome.map(drop).context("the coordinator ended the session")
}
