//! `trace`: runs the library's playbook `trace`, or follows an intrusion through mounted disks.

mod disks;
pub(super) mod show;
pub(super) mod timeline;

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use adhoc::containers::Target;
use adhoc::job::Job;
use adhoc::results::Results;
use adhoc::view::View;
use catalogue::table::Row;
use catalogue::trace::Follow;
use client::Client;
use serde_json::{Map, Value, json};
use trace::{Answer, Fleet, Lead};

use super::{
    containers::{self, Unit},
    hosts, ids,
    inputs::Inputs,
    oneline::print_problems,
    plan, playbook, run as runs, warn, watch, with_client,
};
use crate::{
    args::{Global, HostFlags, Trace},
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, moment, print_stderr},
};

pub(super) fn run(out: Output, global: &Global, args: &Trace) -> Result<u8> {
    if !args.disks.roots.is_empty() {
        return on_disks(out, args);
    }
    with_client(global, async |client| {
        let id = match args.run.clone() {
            Some(mut id) => ids::run(client, &mut id).await.map(|()| id)?,
            None => start(client, args).await?,
        };
        let run = wait(out, client, &id).await?;
        warn(adhoc::trace::why_not_kept(client, &run).await?.as_slice());
        let code = show::show(out, &id, &adhoc::trace::load(client, &run).await?)?;
        if let Some(incident) = args
            .start
            .as_ref()
            .filter(|name| code == exit_codes::FOUND && !starts_on_host(args) && is_incident(name))
        {
            print_stderr(clean(&format!(
                "To end this intrusion: cordon incident contain {incident}"
            )));
        }
        Ok(code)
    })
}

/// Whether the first argument is a host. Otherwise it is an incident.
fn starts_on_host(args: &Trace) -> bool {
    args.pid.is_some()
        || args.path.is_some()
        || args.account.is_some()
        || args.at.is_some()
        || args.address.is_some()
}

/// The parameters of `trace.follow`, without the incident or the host.
fn parameters(args: &Trace) -> Result<Map<String, Value>> {
    let span_ms = program::now_ms().saturating_sub(args.since);
    if span_ms < 1_000 {
        return Err(hosts::usage("`--since` must lie in the past"));
    }
    if args.path.as_ref().is_some_and(|path| !path.starts_with('/')) {
        return Err(hosts::usage("`--path` must begin with `/`"));
    }
    let given = [
        ("pid", json!(args.pid)),
        ("path", json!(args.path)),
        ("account", json!(args.account)),
        ("key", json!(args.key)),
        (
            "address",
            json!(args.address.map(|address| address.to_canonical())),
        ),
        ("at", json!(args.at.map(moment))),
        ("since", json!(format!("{}s", span_ms / 1_000))),
    ];
    Ok((given.into_iter().filter(|(_, value)| !value.is_null()))
        .map(|(name, value)| (name.to_owned(), value))
        .collect())
}

async fn start(client: &mut Client, args: &Trace) -> Result<String> {
    let mut inputs = parameters(args)?;
    if let Some(mut name) = args.start.clone() {
        if starts_on_host(args) || !is_incident(&name) {
            let choice = hosts::require(&HostFlags::default().with([name.clone()]))?;
            let targets = containers::choose(client, choice, &args.within, Unit::Container).await?;
            if starts_on_host(args) || !targets.containers.is_empty() {
                inputs
                    .extend(only_pod(&targets.containers)?.map(|name| ("container".to_owned(), name.into())));
                inputs.insert("host".into(), hosts::only(targets.hosts, "a trace")?.into());
            }
        }
        if !inputs.contains_key("host") {
            ids::incident(client, &mut name).await?;
            if !is_incident(&name) {
                return Err(hosts::usage(format!("`{name}` is not the number of an incident"))
                    .with_hint("to start on a host, add --pid, --path, --account, --address or --at"));
            }
            inputs.insert("incident".into(), name.into());
        }
    }
    let mut job = adhoc::trace::job(inputs)?;
    job.wait_offline_ms = args.wait_offline;
    let id = submit(client, job).await?;
    print_stderr(clean(&format!(
        "Tracing. To see the story later: cordon trace --run {id}"
    )));
    Ok(id)
}

fn is_incident(name: &str) -> bool {
    name.to_ascii_uppercase()
        .trim_start_matches("INC-")
        .bytes()
        .all(|byte| byte.is_ascii_digit())
}

/// The one container or pod of these targets. None: there is no target.
fn only_pod(targets: &[Target]) -> Result<Option<&str>> {
    let pods = BTreeSet::from_iter(
        targets
            .iter()
            .map(|one| one.name.rsplit_once('/').map_or(&*one.name, |(pod, _)| pod)),
    );
    match (targets, pods.len()) {
        ([only], _) => Ok(Some(&only.name)),
        (_, 0 | 1) => Ok(pods.first().copied()),
        _ => Err(hosts::usage(
            "a trace starts from one pod, and several were named",
        )),
    }
}

/// Starts a run that only reads, and returns its id.
pub(super) async fn submit(client: &mut Client, job: Job) -> Result<String> {
    let source = job.source();
    let checked = playbook::check("the command's playbook", source.yaml())?;
    let mut request = plan::Request::new(client, source, checked, Inputs::from(job.inputs)).await?;
    request.run.wait_offline_ms = job.wait_offline_ms;
    let mut plan = (request.run.plan(client).await).map_err(|error| hosts::explain_targets(error.into()))?;
    // An incident may be about accounts alone, and its story says what was not asked.
    plan.warnings.remove(client::view::WarningKind::EmptyTargetSet);
    warn(&plan.warnings.texts());
    Ok(runs::submit(client, request, plan.plan_sha256).await?.run_id)
}

pub(super) async fn wait(out: Output, client: &mut Client, id: &str) -> Result<client::view::Run> {
    let run = runs::get(client, id.to_owned()).await?;
    match run.status.is_end() {
        true => Ok(run),
        false => watch::wait(out, client, id, async |_, _, _| Ok(ControlFlow::Continue(()))).await,
    }
}

/// Runs a query, and prints what was not read. Returns the rows with their hosts, and the exit code.
pub(super) async fn rows_of<R: Row>(
    out: Output,
    client: &mut Client,
    job: Job,
) -> Result<(Vec<(String, R)>, u8)> {
    let id = submit(client, job).await?;
    let run = wait(out, client, &id).await?;
    let results = Results::load(client, run, None, &View::default()).await?;
    print_problems(&results);
    let exit_code = exit_codes::of_results(results.verdict());
    let rows = results.steps.into_iter().flat_map(|step| step.rows);
    let with_host = rows.map(Value::Object).map(|row| {
        let host = row[adhoc::columns::AGENT].as_str().unwrap_or_default();
        (host.to_owned(), R::from_json(&row))
    });
    Ok((with_host.collect(), exit_code))
}

fn on_disks(out: Output, args: &Trace) -> Result<u8> {
    let (disks, mut parameters) = (disks::open(&args.disks.roots)?, parameters(args)?);
    if let Some(host) = &args.start {
        if !starts_on_host(args) || disks.iter().all(|disk| disk.name != *host) {
            return Err(hosts::usage(
                "without a cluster, a trace starts from one of the disks or from an address",
            )
            .with_hint("give the NAME of a --root with --path, --account or --at, or give --address"));
        }
        parameters.insert("host".into(), host.as_str().into());
    } else if args.account.is_some() {
        return Err(hosts::usage("on disks, `--account` needs the NAME of a --root"));
    }
    let parameters: Follow =
        serde_json::from_value(parameters.into()).map_err(|error| CliError::invalid(error.to_string()))?;
    let leads = Vec::from_iter(Lead::from_parameters(&parameters).map_err(CliError::invalid)?);
    let (now_ms, mut answers) = (program::now_ms().cast_signed(), Vec::<(&str, Answer)>::new());
    let mut round = 0;
    loop {
        let mut fleet = Fleet::new(args.since.cast_signed(), now_ms);
        for disk in &disks {
            fleet.add_host(&disk.name, disk.address.map(|address| address.to_string()));
        }
        answers
            .iter()
            .for_each(|(host, answer)| fleet.add_answer(host, answer.clone()));
        let traced = trace::follow(fleet, &leads, round == trace::ROUNDS_MAX);
        if traced.done {
            return show::show(out, "", &traced);
        }
        for question in traced.questions.iter().chain(&traced.search) {
            for disk in disks
                .iter()
                .filter(|disk| question.host.as_ref().is_none_or(|host| *host == disk.name))
            {
                let (rows, gaps) = disk.read(question, Some(trace::REPEATS_MAX))?;
                let answer = Answer {
                    question: question.clone(),
                    rows: Ok(rows),
                    gaps,
                    period_ms: None,
                };
                answers.push((&disk.name, answer));
            }
        }
        round += 1;
    }
}
