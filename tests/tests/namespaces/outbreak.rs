//! `ransomware-response` on many real hosts at once, past the policy's cap, while the leader is killed.

use anyhow::{Context as _, Result};
use proto::v1;
use serde_json::{Value, json};
use testbed::{AgentProcess, Cluster, OperatorClient, Receiver, Roles, World, all_online, level};

use crate::needs::{Test, tests};
use crate::support::{cordon, in_real_world};

pub const TESTS: &[Test] = tests![outbreak_isolates_each_host_once_and_asks_once];

/// Sets the number of hosts, for a longer test.
const HOSTS_VARIABLE: &str = "CORDON_OUTBREAK_HOSTS";

fn outbreak_isolates_each_host_once_and_asks_once() {
    in_real_world(async |mut world| {
        let count: usize = std::env::var(HOSTS_VARIABLE).map_or(Ok(6), |count| count.parse())?;
        let people = Receiver::start(world.address(), 200, "{}").await?;
        let cluster = Cluster::prepare_with(&mut world, 3, Roles::On).await?;
        for name in ["pagerduty", "slack", "approvers"] {
            let url = people.url();
            cluster.configure(&format!(
                "[connections.{name}]\nkind = \"http\"\nurl = \"{url}/{name}\"\nallow_plain = true\n"
            ))?;
        }
        cluster.configure("[approvals]\nnotify = [\"webhook:approvers\"]\n")?;
        cluster.launch().await?;
        let operator = cluster.operator()?;
        let agents = start_hosts(&mut world, &cluster, count).await?;
        let config = cluster.operator_home().join("config.toml");
        let run = |line: &str| {
            let words = Vec::from_iter(line.split(' '));
            tokio::task::block_in_place(|| cordon(&config.to_string_lossy(), &words))
        };
        let list = |line: &str| {
            anyhow::Ok(serde_json::from_str::<Vec<Value>>(&run(&format!(
                "-o json {line}"
            ))?)?)
        };
        for person in ["ann", "ben"] {
            operator.grant(person, &["approver"]).await?;
        }
        let alerts = world.folder().join("alerts.jsonl");
        std::fs::write(&alerts, String::from_iter(agents.iter().map(alert)))?;
        run(&format!(
            "policy set --hosts-isolated {} --reason test",
            count / 2
        ))?;
        run(r#"constant set data_paths ["/nowhere"]"#)?;
        run("constant set backup_server 192.0.2.5:8000")?;
        run("playbook publish library:ransomware-response")?;

        let leader = cluster.leader(None).await?;
        run(&format!("event send {}", alerts.display()))?;
        leader.kill().await?;
        let capped = only_request(&operator, "isolate", count - count / 2).await?;
        only_request(&operator, "choose_restore", count / 2).await?;
        assert_eq!(list("active")?.len(), count / 2, "the cap holds");
        for person in ["ann", "ben"] {
            cluster.person(person)?.approve(&capped, "it is real").await?;
        }
        only_request(&operator, "choose_restore", count).await?;
        let active = list("active")?;
        assert_eq!((active.len(), list("incident list --all")?.len()), (count, 1));

        run("lift isolation host-0 --reason examined --confirm")?;
        let single = list("run list --host host-1")?
            .pop()
            .context("host-1 has no run")?;
        let single = single["id"].as_str().context("no id")?;
        run(&format!(
            "run cancel {single} --rollback --reason examined --confirm"
        ))?;
        assert_eq!(operator.ended(single).await?.rollback, "succeeded");
        only_request(&operator, "choose_restore", count - 1).await?;
        // Only one of these is still isolated. Several would be released in waves that take minutes.
        run("lift isolation --host host-1,host-2 --reason examined --confirm")?;
        let plan = run("lift isolation --all --dry-run")?;
        assert!(!plan.contains("host-0"), "{plan}");
        run("incident rollback INC-1 --reason exercise --confirm")?;
        level("the end of all isolations", async || {
            Ok(match list("active") {
                Ok(active) if active.is_empty() => Ok(()),
                other => Err(format!("{other:?}")),
            })
        })
        .await?;

        // A leader that dies while it sends leaves one repeat, with the same key.
        let pages = people
            .requests()
            .into_iter()
            .filter(|request| request.path == "/pagerduty" && !request.body.contains("\"update\""));
        let pages = std::collections::BTreeSet::from_iter(pages.map(|page| page.body));
        assert_eq!(pages.len(), 1, "{pages:?}");
        let says_why = |body: &str| body.contains("host.isolate") && body.contains("Why: ");
        assert!(people.requests().iter().any(|request| says_why(&request.body)));
        for agent in agents {
            let journal = agent.journal().await?;
            let isolations = journal
                .iter()
                .filter(|line| line.step == "isolate" && line.status.as_deref() == Some("succeeded"));
            assert_eq!(isolations.count(), 1, "{}: {journal:?}", agent.id());
            agent.shut_down().await?;
        }
        leader.start().await?;
        leader.ready().await?;
        Ok(cluster.shut_down().await?)
    });
}

async fn start_hosts(world: &mut World, cluster: &Cluster, count: usize) -> Result<Vec<AgentProcess>> {
    let (operator, mut agents) = (cluster.operator()?, Vec::new());
    for number in 0..count {
        let agent = AgentProcess::prepare(world, cluster, &format!("host-{number}"), "").await?;
        // The playbook collects the host's security log, which must not be that of this computer.
        for folder in ["/var/log", "/run"] {
            agent.machine.mount_tmpfs(folder.as_ref(), 1 << 20).await?;
        }
        agent.enroll(cluster, &operator).await?;
        agent.start().await?;
        agents.push(agent);
    }
    all_online(&operator, &agents).await?;
    Ok(agents)
}

fn alert(agent: &AgentProcess) -> String {
    let finding = json!({"title": "Ransom note", "attacks": [{"technique": {"uid": "T1486"}}]});
    json!({"class_uid": 2004, "severity_id": 5, "device": {"hostname": agent.id()}, "finding_info": finding})
        .to_string()
        + "\n"
}

/// Waits until people see one request of this step, which stands for so many runs.
async fn only_request(operator: &OperatorClient, step: &str, runs: usize) -> Result<v1::Approval> {
    let found = level(step, async || {
        let list =
            async |mut api: testbed::Api| api.list_approvals(v1::ListApprovalsRequest::default()).await;
        let mut open = operator.call("ListApprovals", list).await?.approvals;
        open.retain(|request| request.step == step);
        assert!(open.len() <= 1, "{open:?}");
        let whole = open.pop_if(|request| request.sentence.contains(&format!("(now {runs})")));
        Ok(whole.ok_or_else(|| format!("{open:?}")))
    });
    Ok(found.await?)
}
