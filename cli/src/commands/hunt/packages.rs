//! `hunt` for packages with versions.

use std::{ops::ControlFlow, path::PathBuf, time::Instant};

use adhoc::hunt::packages::{self, Match, PLAYBOOK};
use adhoc::{job::WAIT_MS_DEFAULT, results::Verdict};
use client::{Client, view::Run, words::named};
use indicators::packages::Packages;
use serde::Serialize;

use crate::{
    args::Hunt,
    commands::{
        hosts, hosts::Choice, incident, inputs::Inputs, oneline, plan, playbook, run as runs, warn, watch,
    },
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, plural, print_stderr},
};

/// The most unread entries that are named.
const UNREAD_SHOWN_MAX: usize = 20;
/// The list is an input of the run. This is its size as JSON, which is about 3,000 lines of a list.
const LIST_BYTES_MAX: usize = 256 << 10;

#[derive(Serialize)]
struct Answer<'a> {
    run_id: &'a str,
    verdict: &'static str,
    packages: &'a [Match],
    unread: &'a [String],
}

/// None: the files have other indicators.
pub(super) fn read(args: &Hunt, files: &[(&PathBuf, Vec<u8>)]) -> Result<Option<Packages>> {
    let (with, without): (Vec<_>, Vec<_>) = files
        .iter()
        .partition(|(_, content)| args.packages || (args.columns.is_empty() && Packages::are_in(content)));
    let Some((first, _)) = with.first() else {
        return Ok(None);
    };
    if let Some((other, _)) = without.first() {
        let message = format!(
            "{} has packages, and {} has other indicators",
            first.display(),
            other.display()
        );
        return Err(CliError::invalid(message).with_hint("hunt for each with a command of its own"));
    }
    if !args.only.is_empty() || !args.logs.is_empty() || args.max_file_size.is_some() {
        return Err(hosts::usage(
            "`--only`, `--log` and `--max-file-size` do not apply to packages",
        ));
    }
    let mut packages = Packages::default();
    for (path, content) in with {
        (packages.read(content))
            .map_err(|error| CliError::invalid(format!("cannot use {}: {error}", path.display())))?;
    }
    let unread = packages.unread.iter().take(UNREAD_SHOWN_MAX);
    unread.for_each(|entry| print_stderr(clean(&format!("Not read: {entry}"))));
    if packages.sought.is_empty() {
        return Err(
            CliError::invalid("the files have no package that can be searched for")
                .with_hint("write one on each line, such as `chalk@5.6.1` or `requests==2.31.0`"),
        );
    }
    if serde_json::json!(packages).to_string().len() > LIST_BYTES_MAX {
        let message = format!(
            "{} packages are too many for one hunt",
            packages.sought.len() + packages.unread.len()
        );
        return Err(CliError::invalid(message)
            .with_hint("split the list: about 3,000 lines or 1,000 OSV records fit"));
    }
    Ok(Some(packages))
}

pub(super) fn show_list(out: Output, packages: &Packages) -> Result<u8> {
    let rows = out.rows(
        &packages.sought,
        ["KIND", "NAME", "VERSIONS", "ADVISORY", "SYSTEM"],
        |one| {
            let optional = |text: &Option<String>| text.clone().unwrap_or_default();
            [
                one.kind.clone().unwrap_or_else(|| "any".to_owned()),
                one.name.clone(),
                one.versions(),
                optional(&one.advisory),
                optional(&one.system),
            ]
        },
    );
    out.list_within("", &rows, "", packages)?;
    Ok(exit_codes::OK)
}

/// Starts the run and returns its id.
pub(super) async fn start(
    client: &mut Client,
    args: &Hunt,
    choice: Option<Choice>,
    packages: &Packages,
) -> Result<String> {
    let chosen = choice.unwrap_or_default().resolve(client).await?;
    let mut job = packages::job(packages, &args.roots)?;
    job.pack_rows(chosen.len());
    job.set_hosts(chosen);
    job.wait_for_hosts(args.wait_offline.unwrap_or(WAIT_MS_DEFAULT));
    let source = job.source();
    let checked = playbook::check(PLAYBOOK, source.yaml())?;
    let mut request = plan::Request::new(client, source, checked, Inputs::from(job.inputs)).await?;
    request.run.incident_id = incident::for_run(client, &args.incident).await?;
    let plan = (request.run.plan(client).await).map_err(|error| hosts::explain_targets(error.into()))?;
    warn(&plan.warnings.texts());
    let id = runs::submit(client, request, plan.plan_sha256).await?.run_id;
    let (hosts, sought) = (
        plural(plan.hosts_total as u32, "host"),
        plural(packages.sought.len() as u32, "package"),
    );
    print_stderr(clean(&format!(
        "Searching {hosts} for {sought}. To see the result later: cordon hunt --run {id}"
    )));
    Ok(id)
}

pub(super) async fn follow(out: Output, client: &mut Client, args: &Hunt, mut run: Run) -> Result<u8> {
    if !args.no_wait && !run.status.is_end() {
        let began = Instant::now();
        run = watch::wait(out, client, &run.id, async |client, run, _| {
            match args.wait_offline {
                Some(_) => oneline::stop_if_only_offline(client, run, began).await,
                None => Ok(ControlFlow::Continue(())),
            }
        })
        .await?;
    }
    let (list, results, matches) = packages::load(client, run).await?;
    let mut found_on = Vec::from_iter(
        matches
            .iter()
            .filter(|one| one.doubt.is_none())
            .map(|one| one.host.as_str()),
    );
    found_on.dedup();
    let is_complete = results.verdict() == Verdict::Complete
        && matches.is_empty()
        && (list.unread.is_empty() || args.accept_unread);
    let (verdict, sentence, exit_code) = match (found_on.is_empty(), is_complete) {
        (false, _) => (
            "found",
            format!("FOUND on {}.", named(&found_on)),
            exit_codes::FOUND,
        ),
        (true, false) => (
            "incomplete",
            "INCOMPLETE: no sure match in what was searched.".to_owned(),
            exit_codes::INCOMPLETE,
        ),
        (true, true) => (
            "not_found",
            format!(
                "Not found on {}.",
                plural(results.answers().count() as u32, "host")
            ),
            exit_codes::OK,
        ),
    };
    let table = out.rows(
        &matches,
        ["HOST", "KIND", "NAME", "VERSION", "PATH", "ADVISORIES", "DOUBT"],
        |one| {
            let advisories = one.advisories.join(",");
            [
                &one.host,
                &one.kind,
                &one.name,
                &one.version,
                &one.path,
                &advisories,
                one.doubt.unwrap_or_default(),
            ]
            .map(str::to_owned)
        },
    );
    let unread = match list.unread.len() {
        0 => String::new(),
        count => format!("Entries of the list that were not read: {count}.\n"),
    };
    let answer = Answer {
        run_id: &results.run.id,
        verdict,
        packages: &matches,
        unread: &list.unread,
    };
    oneline::print_problems(&results);
    let table = if matches.is_empty() { "" } else { &table };
    out.list_within("", table, &format!("{unread}{}\n", clean(&sentence)), &answer)?;
    Ok(exit_code)
}
