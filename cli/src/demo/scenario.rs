//! The story from the first certificate to the last probe.

use std::time::{Duration, Instant};

use client::view::StepStatus;
use futures::future::try_join_all;
use proto::v1;
use serde_json::json;

use super::approvers::{self, Approvers};
use super::chaos::{self, Killed, Proof};
use super::check::{self, Check};
use super::document::{DemoReport, Evidence, Isolation, Probe, Run, Tasks};
use super::plant::{self, Part, PlantedHost};
use super::probe::{self, OTHER_PORT, Targets};
use super::story::Story;
use super::summary;
use super::{Args, Outcome};
use testbed::{
    self, AgentProcess, Cluster, IsolationSupport, Machine, OperatorClient, Roles, World, WorldError,
    has_ended,
};

/// How many coordinators.
const COORDINATORS: usize = 3;
/// The library's playbook.
pub const PLAYBOOK: &str = "ransomware-contain";
/// The polling interval for the run.
const LOOK: Duration = Duration::from_millis(40);

/// The running deployment.
pub struct Stage {
    pub agents: Vec<AgentProcess>,
    pub cluster: Cluster,
    other: Machine,
}

/// The observations made during the run.
struct Watched {
    run: v1::Run,
    during: Vec<Probe>,
    killed: Option<Killed>,
}

/// Plays the whole story.
pub async fn run(args: &Args, story: &Story, world: &mut World) -> Result<Outcome, WorldError> {
    describe(story, world.isolation_support());
    let real = world.isolation_support().is_real();
    let mut stage = set_up(args, story, world).await?;
    let (document, checks) = act(args, story, &mut stage, real).await?;
    // An orderly end, so that a problem with it is seen rather than hidden in a drop.
    for agent in stage.agents {
        agent.shut_down().await?;
    }
    stage.cluster.shut_down().await?;
    let failed = checks.iter().filter(|check| check.problem.is_some()).count();
    story.verdict(&match failed {
        0 if real => format!("All {} assertions held. Nothing is left running.", checks.len()),
        0 => format!(
            "All {} assertions held, but no host was isolated. Nothing is left running.",
            checks.len()
        ),
        _ => format!("{failed} of {} assertions did not hold.", checks.len()),
    });
    Ok(Outcome {
        ok: failed == 0,
        json: document.to_string(),
    })
}

pub fn describe(story: &Story, reality: &IsolationSupport) {
    story.line(&match reality {
        IsolationSupport::Namespaces { .. } => {
            "Each host has its own network namespace. This computer's network is not touched.".to_owned()
        }
        IsolationSupport::Loopback { why, .. } => format!("Isolation is not applied: {why}."),
    });
}

pub async fn set_up(args: &Args, story: &Story, world: &mut World) -> Result<Stage, WorldError> {
    story.step("Fresh certificates, and three coordinators that elect a leader");
    let other = world.machine("other").await?;
    other.listen(OTHER_PORT).await?;
    let cluster = Cluster::prepare_with(world, COORDINATORS, Roles::On).await?;
    cluster.launch().await?;
    story.verbose(&format!("leader: {}", cluster.leader(None).await?.name()));

    story.step(&format!("{} agents join with one-time tokens", args.agents));
    let operator = cluster.operator()?;
    let mut agents = Vec::new();
    for number in 1..=args.agents {
        agents.push(AgentProcess::prepare(world, &cluster, &format!("host-{number}"), "").await?);
    }
    for agent in &agents {
        agent.enroll(&cluster, &operator).await?;
        agent.start().await?;
    }
    testbed::all_online(&operator, &agents).await?;
    Ok(Stage {
        agents,
        cluster,
        other,
    })
}

async fn act(
    args: &Args,
    story: &Story,
    stage: &mut Stage,
    real: bool,
) -> Result<(DemoReport, Vec<Check>), WorldError> {
    let operator = stage.cluster.operator()?;
    story.step("Two approvers get their role; the demo answers for them");
    let approvers = Approvers::appoint(&stage.cluster, &operator).await?;
    story.step("Harmless look-alikes of ransomware are planted");
    let planted = stage
        .agents
        .iter()
        .enumerate()
        .map(|(n, agent)| plant::plant(agent, plant::part(n)));
    let hosts = try_join_all(planted).await?;
    let targets = Targets::new(&stage.cluster, &stage.other);
    let mut probes = probe::all(&stage.agents, &targets, "before").await?;

    story.step(&format!("The playbook {PLAYBOOK} starts"));
    let playbook = playbook::library::find(PLAYBOOK).ok_or_else(|| WorldError::Call {
        call: "StartRun",
        reason: format!("this build has no playbook {PLAYBOOK}"),
    })?;
    let started = operator.start_run(playbook, &inputs(&hosts, real)).await?;
    story.verbose(&format!("run {}", started.run_id));
    let watched = tokio::select! {
        watched = Box::pin(watch(args, story, stage, &operator, &started.run_id, &targets)) => watched?,
        Err(error) = Box::pin(approvers.approve_requests(story, &started.run_id)) => return Err(error),
    };
    probes.extend(watched.during);
    if let Some(killed) = &watched.killed {
        story.step(&format!("{} comes back and catches up", killed.name));
        chaos::restart(&stage.cluster, &killed.name).await?;
    }
    story.step(&format!(
        "The run has {}; the hosts are probed again",
        watched.run.status
    ));
    story.verbose(&testbed::run_summary_line(&watched.run));
    probes.extend(probe::all(&stage.agents, &targets, "after").await?);

    let tasks = operator.tasks(&watched.run).await?;
    let evidence = read_evidence(&operator, &watched.run.id).await?;
    let proof = Proof::collect(&operator, &stage.agents, &watched.run.id, &tasks).await?;
    let approvals = approvers::approved(&operator, &watched.run.id).await?;
    summary::show(story, &hosts, &tasks, &probes, &evidence);

    let mut checks = vec![
        Check::new(
            "the run succeeded",
            match watched.run.status.as_str() {
                "succeeded" => Ok(()),
                _ => Err(testbed::run_summary_line(&watched.run)),
            },
        ),
        Check::new("no task failed or is unknown", check::clean_ends(&tasks)),
        Check::new(
            match real {
                true => "isolated exactly where found",
                false => "isolation was requested exactly where found, and not applied",
            },
            check::only_where_found(&tasks, &hosts, "host.isolate")
                .and_then(|()| check::applied(&tasks, "host.isolate", real)),
        ),
        Check::new(
            "killed exactly where found",
            check::only_where_found(&tasks, &hosts, "process.kill"),
        ),
        Check::new(
            "killed the planted process only",
            check::right_processes(&tasks, &hosts, real),
        ),
        Check::new(
            "the planted processes are gone, all others live",
            processes(stage, &hosts).await?,
        ),
        Check::new(
            "the notes are evidence, on two nodes, byte for byte",
            check::evidence(&evidence, &hosts),
        ),
        Check::new(
            "two people approved every kill",
            approvers::check(&approvals, &tasks),
        ),
        Check::new("the hash led to the third host", check::sweep(&tasks, &hosts)),
        Check::new(
            match real {
                true => "released in the end",
                false => "a release was requested in the end, and not applied",
            },
            check::only_where_found(&tasks, &hosts, "host.release")
                .and_then(|()| check::applied(&tasks, "host.release", real)),
        ),
        Check::new(
            "before: everything is reachable",
            probe::check_probes(&probes, &hosts, "before"),
        ),
        Check::new(
            "after: everything is reachable",
            probe::check_probes(&probes, &hosts, "after"),
        ),
        Check::new("every effect happened once", none(&proof.duplicates)),
        Check::new("journals and records tell the same", none(&proof.lost)),
        Check::new(
            "decided again from the log, it comes out the same",
            operator.replay(&watched.run.id).await?,
        ),
    ];
    if real {
        let judged = probe::check_probes(&probes, &hosts, "during");
        checks.push(Check::new(
            "during: the isolated reach the coordinators only",
            judged,
        ));
    }
    if args.chaos {
        let result = watched
            .killed
            .as_ref()
            .map(drop)
            .ok_or("the run ended before".to_owned());
        checks.push(Check::new("the leader was killed with tasks in flight", result));
    }
    for check in checks
        .iter()
        .filter(|check| args.verbose || check.problem.is_some())
    {
        story.assertion(check.name, check.problem.as_deref());
    }
    let document = DemoReport {
        ok: checks.iter().all(|check| check.problem.is_none()),
        run: Run {
            id: watched.run.id.clone(),
            status: watched.run.status.clone(),
        },
        tasks: count(&tasks),
        isolation: Isolation { real, probes },
        evidence,
        chaos: proof.figures(watched.killed.as_ref()),
        approvals,
    };
    Ok((document, checks))
}

/// The inputs of the library's playbook.
pub fn inputs(hosts: &[PlantedHost], real: bool) -> serde_json::Value {
    let mut roots: Vec<String> = hosts
        .iter()
        .map(|host| host.disk.to_string_lossy().into_owned())
        .collect();
    // In namespaces every host sees its disk at the same place.
    roots.sort();
    roots.dedup();
    // Without namespaces the hosts see all processes, including those of another demo. Glob metacharacters in the paths
    // are replaced by `?`.
    let below: Vec<String> = roots
        .iter()
        .map(|root| root.replace(|c| "*?[]{},!\\".contains(c), "?"))
        .collect();
    let ids: Vec<&str> = hosts.iter().map(|host| host.id.as_str()).collect();
    json!({
        "hosts": ids,
        "roots": roots,
        "note_globs": plant::NOTE_GLOBS,
        "rules": plant::RULES,
        "process_exe": format!("{{{}}}/**/{}", below.join(","), plant::DROPPER_NAME),
        // Release the hosts, so that the last probes show them reachable again.
        "release": true,
        // The probes need a pause in which the hosts are isolated and all other work is done.
        "hold": true,
        // Without namespaces the agents may not touch the firewall, which is this computer's own.
        "dry_isolation": !real,
    })
}

/// Watches the run to its end; on the way it probes the isolated hosts, and kills the leader when asked to.
async fn watch(
    args: &Args,
    story: &Story,
    stage: &Stage,
    operator: &OperatorClient,
    run_id: &str,
    targets: &Targets,
) -> Result<Watched, WorldError> {
    let give_up = Instant::now() + wait::limit();
    let (mut during, mut killed) = (Vec::new(), None);
    let mut told: Vec<(String, String)> = Vec::new();
    loop {
        let run = operator.run(run_id).await?;
        for step in &run.steps {
            let state = (step.name.clone(), step.status.clone());
            if StepStatus::of(&step.status) != StepStatus::Waiting && !told.contains(&state) {
                story.verbose(&format!("{:<22} {}", step.name, step.status));
                told.push(state);
            }
        }
        if has_ended(&run) {
            return Ok(Watched { run, during, killed });
        }
        if Instant::now() >= give_up {
            return Err(wait::TimedOut::new("the end of the run", testbed::run_summary_line(&run)).into());
        }
        // Killed while tasks are in flight: some are assigned or running, none of the isolation has ended.
        if args.chaos && killed.is_none() && in_flight(&run) {
            story.detail("SIGKILL for the leader, with tasks in flight");
            let dead = chaos::kill_leader(&stage.cluster, operator, run_id).await?;
            story.detail(&format!(
                "{} is dead; the next task was committed after {} ms",
                dead.name,
                dead.failover.as_millis()
            ));
            killed = Some(dead);
            continue;
        }
        if during.is_empty() && isolated(&run) {
            story.verbose("`host.isolate` has ended: probing");
            during = probe::all(&stage.agents, targets, "during").await?;
            // Probes that began in the isolation and ended after it would prove nothing.
            if !isolated(&operator.run(run_id).await?) {
                during.clear();
            }
        }
        tokio::time::sleep(LOOK).await;
    }
}

fn in_flight(run: &v1::Run) -> bool {
    run.steps.iter().any(|step| {
        step.tasks.as_ref().is_some_and(|tasks| tasks.running > 0)
            && StepStatus::of(&step.status) == StepStatus::Running
    })
}

/// The isolation has succeeded and the release has not begun.
fn isolated(run: &v1::Run) -> bool {
    let any = |action: &str, which: fn(&v1::Step) -> bool| {
        run.steps.iter().any(|step| step.action == action && which(step))
    };
    any("host.isolate", |step| {
        StepStatus::of(&step.status) == StepStatus::Succeeded
    }) && !any("host.release", |step| {
        StepStatus::of(&step.status) != StepStatus::Waiting
    })
}

/// The planted process has been killed by a signal where it should; every bystander lives.
async fn processes(stage: &Stage, hosts: &[PlantedHost]) -> Result<Result<(), String>, WorldError> {
    let (dropper, bystander) = plant::PROCESSES;
    for (agent, host) in stage.agents.iter().zip(hosts) {
        if host.part == Part::Infected {
            match agent.machine.wait(dropper).await {
                Ok(exit) if exit.signal.is_some() => {}
                Ok(exit) => return Ok(Err(format!("{dropper} on {} ended with {exit}", host.id))),
                Err(_) => return Ok(Err(format!("{dropper} on {} is still running", host.id))),
            }
        }
        if let Some(exit) = agent.machine.exit_within(bystander, Duration::ZERO).await? {
            return Ok(Err(format!("{bystander} on {} ended with {exit}", host.id)));
        }
    }
    Ok(Ok(()))
}

/// Reads every piece of evidence back, hashes what arrives, and has every copy verified.
async fn read_evidence(operator: &OperatorClient, run_id: &str) -> Result<Vec<Evidence>, WorldError> {
    let mut evidence = Vec::new();
    for record in operator.evidence(run_id).await? {
        let (sha256, size_bytes) = operator.read_evidence(&record.sha256).await?;
        let verdict = operator.verify_evidence(&record.sha256).await?;
        let copies = verdict
            .copies
            .iter()
            .filter(|copy| copy.present && copy.verified)
            .count();
        evidence.push(Evidence {
            verified: verdict.ok && sha256 == record.sha256 && size_bytes == record.size_bytes,
            sha256: record.sha256,
            host: record.agent_id,
            path: record.path,
            size_bytes: record.size_bytes,
            copies,
        });
    }
    Ok(evidence)
}

fn count(tasks: &[v1::Task]) -> Tasks {
    let with = |status: &str| {
        u32::try_from(tasks.iter().filter(|task| task.status == status).count()).unwrap_or(u32::MAX)
    };
    Tasks {
        total: u32::try_from(tasks.len()).unwrap_or(u32::MAX),
        succeeded: with("succeeded"),
        failed: with("failed"),
        skipped: with("skipped"),
        unknown: with("unknown"),
    }
}

fn none(problems: &[String]) -> Result<(), String> {
    if problems.is_empty() {
        Ok(())
    } else {
        Err(problems.join("; "))
    }
}
