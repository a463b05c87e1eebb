//! `hunt`: reads lists of indicators, runs the library's playbook `hunt` with them, and shows the matches.

mod matches;
mod packages;
mod progress;
mod result;

use std::{ops::ControlFlow, path::Path, time::Instant};

use adhoc::{
    hosts::LabelTest,
    hunt::{self, PLAYBOOK},
    job::Job,
};
use client::Client;
use client::view::RunStatus;
use indicators::{Kind, List};
use serde_json::Value;

use super::{
    hosts, hosts::Choice, inputs::Inputs, key_values, lists, oneline, plan, playbook, run as runs, warn,
    watch, with_client,
};
use crate::{
    args::{Global, Hunt},
    compat,
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, clean, plural, print_stderr},
};

client::view! {
    struct DryRun(lists: &[lists::Summary], indicators: Value) {
        lists: Vec<lists::Summary> = lists.to_vec(),
        /// A list for each kind.
        indicators: Value = indicators,
    }
}

pub(super) fn run(out: Output, global: &Global, args: &Hunt) -> Result<u8> {
    check_flags(args)?;
    let choice = choice(args)?;
    let mut list = List::default();
    let mut reports = Vec::new();
    let files = args.files.iter().map(|path| Ok((path, content(path)?)));
    let files = files.collect::<Result<Vec<_>>>()?;
    let packages = packages::read(args, &files)?;
    for (path, content) in files.into_iter().filter(|_| packages.is_none()) {
        let mut notes = Vec::new();
        reports.push(lists::add(
            &mut list,
            &path.to_string_lossy(),
            &content,
            &args.columns,
            &mut notes,
        )?);
        lists::show(&notes);
    }
    if args.dry_run {
        return match &packages {
            Some(packages) => packages::show_list(out, packages),
            None => show_indicators(out, &list, &reports),
        };
    }
    with_client(global, async |client| {
        let id = match (&args.run, &packages) {
            (Some(id), _) => {
                let mut id = id.clone();
                super::ids::run(client, &mut id).await?;
                id
            }
            (None, Some(packages)) => Box::pin(packages::start(client, args, choice, packages)).await?,
            (None, None) => start(client, args, choice, list).await?,
        };
        let mut run = runs::get(client, id.clone()).await?;
        if run.playbook == hunt::packages::PLAYBOOK {
            return Box::pin(packages::follow(out, client, args, run)).await;
        }
        hunt::search_step(&run)?;
        let mut progress = progress::Progress::new(out);
        if !args.no_wait && !run.status.is_end() {
            if args.run.is_some() && run.status != RunStatus::Cancelling {
                print_stderr("The hunt has not ended. --no-wait shows the result so far.");
            }
            let began = Instant::now();
            run = watch::wait(out, client, &id, async |client, run, bar| {
                progress.update(client, run, bar).await?;
                match args.wait_offline {
                    Some(_) => oneline::stop_if_only_offline(client, run, began).await,
                    None => Ok(ControlFlow::Continue(())),
                }
            })
            .await?;
        }
        let hosts = hunt::load_all(client, &run).await?;
        progress.finish(&hosts)?;
        result::show(out, &run, hosts, &reports, args.accept_unread)
    })
}

/// The playbook checks these too, but its errors name inputs instead of flags.
fn check_flags(args: &Hunt) -> Result<()> {
    for (flag, paths) in [("--root", &args.roots), ("--log", &args.logs)] {
        if let Some(path) = paths
            .iter()
            .map(|path| values::path::canonical(path))
            .find(|path| !path.starts_with('/') || path.split('/').any(|part| part == ".."))
        {
            return Err(
                CliError::invalid(format!("`{flag}` must be an absolute path, not `{path}`"))
                    .with_hint("give the path on the hosts from `/`, without `..`"),
            );
        }
    }
    if let Some(size) = &args.max_file_size {
        values::parse(values::Kind::Size, size)
            .map_err(|error| CliError::invalid(format!("--max-file-size: {error}")))?;
    }
    Ok(())
}

/// None: the playbook chooses every host in the scope.
fn choice(args: &Hunt) -> Result<Option<Choice>> {
    let mut choice = Choice::read(&args.chosen)?;
    let selection = &mut choice.selection;
    let labels = key_values(&args.labels)?;
    selection
        .tests
        .extend(labels.iter().map(|(key, value)| LabelTest::has(key, value)));
    Ok((!selection.names.is_empty() || !selection.tests.is_empty()).then_some(choice))
}

fn content(path: &Path) -> Result<Vec<u8>> {
    lists::content(path).map_err(|error| match path.try_exists() {
        Ok(false) if path != Path::new("-") => {
            error.with_hint("check the path; to search for one value: echo VALUE | cordon hunt -")
        }
        _ => error,
    })
}

/// Starts the run and returns its id.
async fn start(client: &mut Client, args: &Hunt, choice: Option<Choice>, list: List) -> Result<String> {
    let mut job = Job::library(PLAYBOOK)?;
    let mut chosen = Vec::new();
    if let Some(choice) = choice {
        chosen = choice.resolve(client).await.map_err(compat::hunt_refusal)?;
        job.set_hosts(chosen.clone());
    }
    let unread = adhoc::lists::unread(client, &list, &chosen).await?;
    if let Some(ms) = args.wait_offline {
        job.wait_for_hosts(ms);
    }
    warn(&job.warnings);
    let source = job.source();
    let mut inputs = Inputs::from(job.inputs);
    inputs.set_indicators("indicators", &list)?;
    let given = [
        ("indicators_unread", Value::from(unread)),
        ("accept_unread", args.accept_unread.into()),
        ("search", args.only.clone().into()),
        ("roots", args.roots.clone().into()),
        ("logs", args.logs.clone().into()),
        ("size_max", args.max_file_size.clone().into()),
    ];
    let given = given.into_iter().filter(|(_, value)| !value.is_null());
    inputs
        .values
        .extend(given.map(|(name, value)| (name.to_owned(), value)));
    let checked = playbook::check(PLAYBOOK, source.yaml())?;
    let mut request = plan::Request::new(client, source, checked, inputs).await?;
    request.run.wait_offline_ms = job.wait_offline_ms;
    request.run.incident_id = super::incident::for_run(client, &args.incident).await?;
    let plan = request
        .run
        .plan(client)
        .await
        .map_err(|error| hosts::explain_targets(error.into()))
        .map_err(compat::hunt_refusal)?;
    warn(&plan.warnings.texts());
    let id = runs::submit(client, request, plan.plan_sha256).await?.run_id;
    print_stderr(clean(&format!(
        "Searching {} for {}. To see the result later:",
        plural(plan.hosts_total as u32, "host"),
        plural(list.len() as u32, "indicator"),
    )));
    print_stderr(clean(&format!("  cordon hunt --run {id}")));
    Ok(id)
}

fn show_indicators(out: Output, list: &List, reports: &[lists::Summary]) -> Result<u8> {
    let kinds = Kind::ALL.into_iter().filter(|kind| !list.of(*kind).is_empty());
    if out.format == Format::Table {
        let lines = kinds.flat_map(|kind| {
            list.of(kind)
                .iter()
                .map(move |value| format!("{:<9}{}\n", kind.name(), clean(value)))
        });
        out.print(&lines.collect::<String>())?;
    } else {
        let of_kind = |kind: Kind| (kind.name(), Value::from_iter(list.of(kind).iter().cloned()));
        out.one("", &DryRun::new(reports, kinds.map(of_kind).collect()))?;
    }
    Ok(exit_codes::OK)
}
