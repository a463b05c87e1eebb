//! The library's `ransomware-response` in an outbreak, from the alerts to the last report and the rollback.
//!
//! The policy is on, with its caps raised to the size of the fleet. A round has three outbreaks on different hosts: of a
//! hundredth and of a tenth of the fleet at once, and of a tenth within a minute.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proto::v1;
use serde_json::{Value, json};
use testbed::{HookClient, Receiver, level, request_id};

use crate::compare::rounds::Rounds;
use crate::compare::rows::{command, used_bytes};
use crate::deployment::{self, Deployment, Usage};
use crate::door;
use crate::swarm::{BACKUP_TIME, Done, FILE_SERVER, Swarm};

/// The yardstick: one run that only isolates.
const ISOLATE: &str = r#"
playbook: bench-isolate
version: 1
inputs: {hosts: {type: list<host>}}
targets: {infected: {hosts: "${inputs.hosts}"}}
steps: {isolate: {do: host.isolate, targets: infected, with: {mode: network, ttl: 10m}}}
"#;
/// Hosts that are being confirmed at once.
const CONFIRMING: usize = 16;
/// The memory that a coordinator should stay below.
const LIMIT_MIB: u64 = 1_024;
const BACKUP_ADMIN: &str = "backups";

/// A fleet on which the story is armed.
struct Armed {
    deployment: Deployment,
    swarm: Swarm,
    hooks: Vec<HookClient>,
    /// The pager and the chat.
    people: Receiver,
}

pub async fn round(agents: u32, rounds: &mut Rounds) -> anyhow::Result<()> {
    let armed = Box::pin(Armed::start(agents)).await?;
    let (deployment, swarm) = (&armed.deployment, &armed.swarm);
    let sets = [(6, 100), (3, 10), (0, 10)]
        .map(|(first, every)| BTreeSet::from_iter(swarm.ids().skip(first).step_by(every)));
    allow_isolation(deployment, &sets.iter().flatten().copied().collect(), agents).await?;
    let [few, many, slow] = &sets;
    let one_run = Ok(json!({"longest_wait_us": isolate(deployment, swarm, many).await?.as_micros()}));
    let small = Ok(Box::pin(armed.outbreak(few, Duration::ZERO)).await?);
    for (hosts, how, lasting) in [
        (many, "at once", Duration::ZERO),
        (slow, "within a minute", Duration::from_secs(60)),
    ] {
        let work = format!(
            "ransomware-response, when {} of {agents} simulated agents alert {how}",
            hosts.len()
        );
        let ours = Box::pin(armed.outbreak(hosts, lasting)).await?;
        rounds.record(
            &work,
            "one run that isolates those hosts",
            "longest_wait_us",
            &ours,
            &one_run,
        )?;
        for figure in ["coordinators_us", "evidence_bytes"]
            .iter()
            .filter(|_| lasting.is_zero())
        {
            rounds.record(&work, "a tenth of the alerts", figure, &ours, &small)?;
        }
        rounds.record(
            &work,
            "its budget",
            "peak_mib",
            &ours,
            &Ok(json!({"peak_mib": LIMIT_MIB})),
        )?;
        for figure in [
            "incidents",
            "pages",
            "summaries",
            "questions",
            "most_scans_of_a_host",
        ] {
            rounds.record(&work, "one", figure, &ours, &Ok(json!({figure: 1})))?;
        }
    }
    armed.swarm.stop().await?;
    armed.deployment.stop().await
}

/// Isolates hosts in one run. Returns the time until the last has its order.
pub async fn isolate(
    deployment: &Deployment,
    swarm: &Swarm,
    hosts: &BTreeSet<&str>,
) -> anyhow::Result<Duration> {
    let mut api = deployment.api(0).await?;
    let (earlier, began) = (swarm.log().len(), Instant::now());
    let run = deployment::start(&mut api, ISOLATE, &json!({"hosts": hosts})).await?;
    deployment::succeeded(&mut api, &run).await?;
    let done = swarm.log().after(earlier);
    check_once_each(&done, "isolate", hosts)?;
    Ok(done.last().context("no host got an order")?.at - began)
}

impl Armed {
    async fn start(agents: u32) -> anyhow::Result<Armed> {
        let people = Receiver::start([127, 0, 0, 1].into(), 200, "{}").await?;
        let connection = |name| {
            format!(
                "[connections.{name}]\nkind = \"http\"\nurl = \"{}/{name}\"\n",
                people.url()
            )
        };
        let deployment =
            Deployment::start_with_policy(&["pagerduty", "slack"].map(connection).concat()).await?;
        let rules = deployment.world.folder().join("note.yar");
        std::fs::write(
            &rules,
            r#"rule note { strings: $a = "Your files are encrypted" condition: $a }"#,
        )?;
        for line in [
            &format!("ruleset publish ransomware {}", rules.display()),
            r#"constant set data_paths ["/srv"]"#,
            "constant set backup_server 192.0.2.5:8000",
            &format!("role grant {BACKUP_ADMIN} backup-admin"),
            "playbook publish library:ransomware-response",
        ] {
            command(&deployment, line).await?;
        }

        let mut swarm = Swarm::enroll(&deployment, agents as usize).await?;
        swarm.attach_in_groups(&deployment).await?;
        let hooks = door::hook(&deployment, "outbreak", "").await?;
        Ok(Armed {
            deployment,
            swarm,
            hooks,
            people,
        })
    }

    /// Fails unless each of these hosts is isolated, restored and released exactly once.
    async fn outbreak(&self, hosts: &BTreeSet<&str>, lasting: Duration) -> anyhow::Result<Value> {
        let (deployment, log) = (&self.deployment, self.swarm.log());
        let (earlier, told) = (log.len(), self.people.requests().len());
        let (before, evidence_before) = (Usage::of(deployment)?, self.evidence_bytes()?);
        let sent = self.send_alerts(hosts, lasting).await?;
        let questions = self.answer_questions(hosts.len()).await?;
        deployment.active(0).await?;
        let evidence_bytes = self.settled_evidence_bytes().await? - evidence_before;
        let used = Usage::of(deployment)?.since(before);
        let (done, messages) = (log.after(earlier), self.people.requests().split_off(told));
        for step in ["isolate", "collect", "restore"] {
            check_once_each(&done, step, hosts)?;
        }
        let scans = times_by_host(&done, "scan");
        ensure!(
            self.swarm
                .ids()
                .nth(FILE_SERVER)
                .is_some_and(|id| scans.contains_key(id)),
            "the file server was not scanned"
        );
        let waits = done
            .iter()
            .filter(|done| done.key.step == "isolate")
            .map(|order| order.at - sent[&*order.agent]);
        let to_pager = messages.iter().filter(|message| message.path == "/pagerduty");
        let (summaries, pages): (Vec<_>, Vec<_>) =
            to_pager.partition(|message| message.body.contains(r#""severity":"update""#));
        ensure!(
            messages.len() == 2 * (summaries.len() + pages.len()),
            "the chat got further messages: {messages:?}"
        );
        let incidents = self.roll_back().await?;
        check_once_each(&log.after(earlier), "undo-isolate", hosts)?;
        Ok(json!({
            "longest_wait_us": waits.max().map(|wait| wait.as_micros()), "coordinators_us": used.coordinators_us,
            "evidence_bytes": evidence_bytes, "peak_mib": self.peak_mib()?, "incidents": incidents, "questions": questions,
            "pages": pages.len(), "summaries": summaries.len(), "most_scans_of_a_host": scans.values().max(),
        }))
    }

    /// Sends all in one request, or one by one at even intervals. Returns when each was due.
    async fn send_alerts<'a>(
        &self,
        hosts: &BTreeSet<&'a str>,
        lasting: Duration,
    ) -> anyhow::Result<BTreeMap<&'a str, Instant>> {
        let (began, pause) = (Instant::now(), lasting / u32::try_from(hosts.len())?);
        let due = Vec::from_iter(
            (0..)
                .zip(hosts)
                .map(|(number, host)| (*host, began + pause * number)),
        );
        let requests = due
            .chunk_by(|one, next| one.1 == next.1)
            .zip(self.hooks.iter().cycle());
        futures::future::try_join_all(requests.map(async |(some, hook)| {
            tokio::time::sleep_until(some[0].1.into()).await;
            let (status, answer) = hook
                .post(String::from_iter(some.iter().map(|(host, _)| alert(host) + "\n")))
                .await?;
            ensure!(answer["accepted"] == some.len(), "{status}: {answer}");
            Ok(())
        }))
        .await?;
        Ok(due.into_iter().collect())
    }

    /// Waits until so many runs ask about the restore, and answers. Returns the number of requests that people saw.
    async fn answer_questions(&self, runs: usize) -> anyhow::Result<usize> {
        let person = self.deployment.cluster.person(BACKUP_ADMIN)?;
        let open = level("the question about the restore", async || {
            tokio::time::sleep(Duration::from_millis(500)).await;
            let list =
                async |mut api: testbed::Api| api.list_approvals(v1::ListApprovalsRequest::default()).await;
            let open = person.call("ListApprovals", list).await?.approvals;
            let has_all = open
                .iter()
                .any(|one| one.sentence.contains(&format!("(now {runs})")));
            Ok(if has_all {
                Ok(open)
            } else {
                Err(format!("{open:?}"))
            })
        })
        .await?;
        for question in &open {
            let answer = v1::AnswerApprovalRequest {
                id: question.id,
                binding: question.binding.clone(),
                verdict: "answer".to_owned(),
                output_json: json!({"point": BACKUP_TIME}).to_string(),
                reason: "the last backup".to_owned(),
                request_id: request_id(),
                ..Default::default()
            };
            person
                .call("AnswerApproval", async |mut api| {
                    api.answer_approval(answer.clone()).await
                })
                .await?;
        }
        Ok(open.len())
    }

    /// Rolls back and closes the open incidents. Returns their number.
    async fn roll_back(&self) -> anyhow::Result<usize> {
        let listed: Vec<Value> =
            serde_json::from_str(&command(&self.deployment, "incident list -o json").await?.1)?;
        for id in listed.iter().filter_map(|incident| incident["id"].as_str()) {
            let rollback = command(
                &self.deployment,
                &format!("incident rollback {id} --reason over --confirm"),
            )
            .await;
            ensure!(
                rollback.is_err(),
                "the rollback claims to have undone the restore"
            );
            command(
                &self.deployment,
                &format!("incident close {id} --verdict true-positive --reason over"),
            )
            .await?;
        }
        let active = command(&self.deployment, "active -o json").await?.1;
        let active: Vec<Value> = serde_json::from_str(&active)?;
        let runs = BTreeSet::from_iter(active.iter().map(|measure| measure["run"].to_string()));
        ensure!(
            runs.len() <= 1,
            "more runs than the yardstick still isolate hosts: {runs:?}"
        );
        self.settled_evidence_bytes().await?;
        Ok(listed.len())
    }

    /// The leader stores the records of runs after their end, and that is a part of the work.
    async fn settled_evidence_bytes(&self) -> anyhow::Result<u64> {
        let mut before = None;
        loop {
            let bytes = self.evidence_bytes()?;
            if before.replace(bytes) == Some(bytes) {
                return Ok(bytes);
            }
            tokio::time::sleep(Duration::from_secs(2)).await;
        }
    }

    fn evidence_bytes(&self) -> anyhow::Result<u64> {
        let nodes = self.deployment.cluster.nodes.iter();
        nodes
            .map(|node| used_bytes(&node.home().join("data/evidence")))
            .sum()
    }

    /// The highest peak of any coordinator since its start.
    fn peak_mib(&self) -> anyhow::Result<u64> {
        self.deployment.cluster.nodes.iter().try_fold(0, |most, node| {
            let pid = node.pid().context("a coordinator has ended")?.try_into()?;
            let peak_kib = procfs::process::Process::new(pid)?.status()?.vmhwm;
            Ok(most.max(peak_kib.context("the kernel names no peak")? / 1024))
        })
    }
}

fn times_by_host<'a>(done: &'a [Done], step: &str) -> BTreeMap<&'a str, u32> {
    let mut times = BTreeMap::new();
    for one in done.iter().filter(|one| one.key.step == step) {
        *times.entry(&*one.agent).or_default() += 1;
    }
    times
}

fn check_once_each(done: &[Done], step: &str, hosts: &BTreeSet<&str>) -> anyhow::Result<()> {
    let times = times_by_host(done, step);
    ensure!(
        times.keys().eq(hosts) && times.values().all(|times| *times == 1),
        "{step} was done {} times on {} hosts; expected once on each of {}",
        times.values().sum::<u32>(),
        times.len(),
        hosts.len()
    );
    Ok(())
}

/// Raises the caps, and confirms the ids of the hosts.
async fn allow_isolation(deployment: &Deployment, hosts: &BTreeSet<&str>, cap: u32) -> anyhow::Result<()> {
    let mut api = deployment.api(0).await?;
    let caps = v1::Policy {
        hosts_per_run: Some(cap),
        hosts_per_hour: Some(cap),
        hosts_isolated: Some(cap),
        ..Default::default()
    };
    api.set_policy(v1::SetPolicyRequest {
        change: Some(caps),
        reason: "an outbreak".to_owned(),
        request_id: request_id(),
        signed: None,
    })
    .await?;
    let confirmed = stream::iter(hosts).map(async |host| {
        let request = v1::ConfirmAgentRequest {
            id: (*host).to_owned(),
            request_id: request_id(),
            ..Default::default()
        };
        api.clone().confirm_agent(request).await.map(drop)
    });
    Ok(confirmed.buffer_unordered(CONFIRMING).try_collect().await?)
}

/// Like an EDR's, it names its device by a full host name and an id that the cluster does not know.
fn alert(host: &str) -> String {
    let alert = json!({
        "class_uid": 2004, "category_uid": 2, "activity_id": 1, "type_uid": 200_401, "severity_id": 5,
        "metadata": {"version": "1.6.0", "product": {"name": "bench"}},
        "device": {"hostname": format!("{host}.corp.example"), "uid": format!("edr-{host}")},
        "finding_info": {
            "uid": request_id(), "title": "Files are being encrypted",
            "attacks": [{"technique": {"uid": "T1486"}}],
        },
    });
    alert.to_string()
}
