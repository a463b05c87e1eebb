//! `incident contain`: gets a proposal, lets the person choose and confirm, runs it, and prints what the hosts verify.

use adhoc::{contain, library::Library, sent_problems::remove_undo_advice};
use catalogue::contain::{Change, FilePath, HostFiles, Item, Proposal, Step};
use catalogue::trace::Certainty;
use client::{Client, view::RunStatus, words::named};
use engine::state::incidents::Containment;
use report::Overview;
use serde_json::json;

use super::{attack, get};
use crate::{
    args::ContainIncident,
    commands::{
        hosts,
        inputs::Inputs,
        oneline::sign::{Seen, sign_if_alone},
        plan, playbook, run as runs, trace, warn,
    },
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, clean, moment, print_stderr},
};

/// What the library's `contain` allows for the files of one host.
const EVIDENCE_BYTES_MAX: &str = "200MiB";

pub(super) async fn run(out: Output, client: &mut Client, mut args: ContainIncident) -> Result<u8> {
    let library = Library::of(client).await?;
    let mut incident = with_proposal(out, client, library, &args).await?;
    loop {
        let code = Box::pin(carry_out(out, client, library, &args, &incident)).await?;
        // --confirm covers one plan, and `-o json` prints one document.
        if code == exit_codes::OK
            || args.confirm
            || args.dry_run
            || args.no_wait
            || out.format != Format::Table
        {
            return Ok(code);
        }
        let shown = incident.attack.proposal_sha256;
        incident = get(client, incident.id).await?.0;
        let Some(next) = incident
            .attack
            .proposal
            .as_ref()
            .filter(|_| incident.attack.proposal_sha256 != shown)
        else {
            return Ok(code);
        };
        args.include.clear();
        args.skip
            .retain(|id| next.items.iter().any(|item| item.id == *id));
        if contain::choose(next, &[], &args.skip)?.is_empty() {
            return Ok(code);
        }
    }
}

/// Shows the incident's proposal, asks, and runs it.
async fn carry_out(
    out: Output,
    client: &mut Client,
    library: Library,
    args: &ContainIncident,
    incident: &Overview,
) -> Result<u8> {
    let (id, attack) = (&incident.id, &incident.attack);
    let (sha256, proposal) = attack
        .proposal_sha256
        .zip(attack.proposal.as_ref())
        .ok_or_else(|| {
            let why = attack
                .unread
                .as_deref()
                .unwrap_or("the incident changed meanwhile");
            CliError::new(
                exit_codes::FAILED,
                format!("the plan of {id} cannot be read: {why}"),
            )
            .with_hint("repeat the command")
        })?;
    let chosen = contain::choose(proposal, &args.include, &args.skip)?;
    let mut text = attack::summary(out, incident) + &describe(out, proposal, &chosen);
    let mut answer = json!({"incident": id, "proposal": proposal, "chosen": Vec::from_iter(chosen.iter().map(|item| &item.id))});
    if chosen.is_empty() && attack.intrusion().is_none() {
        out.one(
            &(text + "\nNo item is chosen, so nothing was started.\n"),
            &answer,
        )?;
        let is_explained = attack
            .story
            .as_ref()
            .is_some_and(|story| story.verdict == catalogue::trace::Verdict::Explained);
        return Ok(if is_explained && proposal.gaps.is_empty() {
            exit_codes::OK
        } else {
            exit_codes::INCOMPLETE
        });
    }

    let job = contain::job(
        library,
        id,
        &sha256.to_string(),
        proposal,
        &chosen,
        &catalogue::format_duration(args.watch),
    )?;
    let checked = playbook::check("the command's playbook", &job.yaml())?;
    let mut request =
        plan::Request::new(client, job.yaml(), checked, Inputs::from(job.inputs.clone())).await?;
    (request.run.incident_id, request.run.wait_offline_ms) = (id.clone(), args.wait_offline);
    let mut plan = (request.run.plan(client).await).map_err(|error| hosts::explain_targets(error.into()))?;
    remove_undo_advice(&mut plan.warnings);
    trace::drop_warning_about_no_hosts(&mut plan.warnings);
    contain::trim_plan(&mut plan, &job.inputs);
    if out.wide {
        text += &request.in_words(out, &plan);
    } else {
        // People answer once for all steps, so equal demands are told once.
        let mut plan = plan.clone();
        plan.steps.dedup_by(|step, kept| {
            let gates = step.policy_gate.as_ref().zip(kept.policy_gate.as_ref());
            let is_same = gates.is_some_and(|(one, other)| {
                (&one.why, &one.people, one.quorum, one.waits)
                    == (&other.why, &other.people, other.quorum, other.waits)
            });
            kept.name.extend(is_same.then(|| format!(", {}", step.name)));
            is_same
        });
        adhoc::plan::policy(&plan, &mut |line| text += &(clean(&line) + "\n"));
        warn(&plan.warnings);
    }
    if args.dry_run {
        out.one(&text, &answer)?;
        return Ok(if proposal.gaps.is_empty() {
            exit_codes::OK
        } else {
            exit_codes::INCOMPLETE
        });
    }
    print_stderr(text);
    runs::agree(&plan, None, !args.confirm)
        .map_err(|error| error.with_hint("read the plan, then add --confirm to proceed"))?;
    let run_id = runs::submit(client, request, plan.plan_sha256).await?.run_id;
    print_stderr(clean(&format!("Started run {run_id}")));
    answer["run_id"] = json!(run_id);
    if args.no_wait {
        return out.one("", &answer).map(|()| exit_codes::OK);
    }
    let mut seen = tasks_of(&chosen);
    seen.extend(secret_files(proposal).into_iter().map(|files| Seen {
        action: catalogue::FILE_COLLECT.name.to_owned(),
        host: files.host,
        parameters: json!({"paths": files.paths, "max_bytes": EVIDENCE_BYTES_MAX, "missing": "allow"}),
    }));
    Box::pin(sign_if_alone(client, &run_id, &seen, None)).await?;
    let run = trace::wait(out, client, &run_id).await?;
    show_result(out, &get(client, id.clone()).await?.0, &run, answer)
}

/// The incident with a proposal that is recent enough.
async fn with_proposal(
    out: Output,
    client: &mut Client,
    library: Library,
    args: &ContainIncident,
) -> Result<Overview> {
    let (incident, _) = get(client, args.id.clone()).await?;
    let is_recent =
        |proposal: &&Proposal| program::now_ms() < proposal.traced_at_ms + contain::PROPOSAL_AGE_MS_MAX;
    if let Some(proposal) = incident
        .attack
        .proposal
        .as_ref()
        .filter(is_recent)
        .filter(|_| !args.refresh)
    {
        print_stderr(format!(
            "This is the plan of {}. --refresh asks the hosts again.",
            moment(proposal.traced_at_ms)
        ));
        return Ok(incident);
    }
    let mut job = contain::propose(library, &incident.id)?;
    job.wait_offline_ms = args.wait_offline;
    let id = trace::submit(client, job).await?;
    print_stderr("Tracing the incident and checking its hosts and accounts. This changes nothing.");
    let run = trace::wait(out, client, &id).await?;
    if run.status != RunStatus::Succeeded {
        return Err(
            CliError::new(exit_codes::FAILED, format!("no plan was made: {}", run.reason))
                .with_hint(format!("`cordon run explain {id}` explains it")),
        );
    }
    Ok(get(client, incident.id).await?.0)
}

fn secret_files(proposal: &Proposal) -> Vec<HostFiles> {
    contain::take_secret_files(&mut proposal.files.clone())
}

fn describe(out: Output, proposal: &Proposal, chosen: &[&Item]) -> String {
    let others = Vec::from_iter(proposal.items.iter().filter(|item| !chosen.contains(item)));
    let mut text = String::new();
    for (title, items) in [("in the plan", chosen), ("left out", &others[..])]
        .into_iter()
        .filter(|(_, items)| !items.is_empty())
    {
        let rows = items.iter().flat_map(|item| {
            let doubt = if item.certainty == Certainty::Inferred {
                "Inferred: "
            } else {
                ""
            };
            let order = [
                item.id.clone(),
                format!("{}, on {}", item.text, named(item.places())),
            ];
            let notes = [format!("{doubt}{}", item.why)]
                .into_iter()
                .chain(details_to_sign(item).into_iter().flatten());
            let notes = notes.chain(item.breaks.iter().map(|breaks| format!("BREAKS: {breaks}")));
            Vec::from_iter([order].into_iter().chain(notes.map(|note| [String::new(), note])))
        });
        text += &format!(
            "\n{}",
            out.wrapped(&Vec::from_iter(rows), ["item", title], Clone::clone)
        );
    }
    if !proposal.items.is_empty() {
        text += "--skip ITEM leaves an item out, and --include ITEM adds one.\n";
    }
    let is_closed_by = |ids: &Vec<String>| ids.iter().all(|id| others.iter().all(|item| item.id != *id));
    let staying = proposal
        .ways
        .iter()
        .filter(|way| way.measure.is_none() && !way.closed_by.iter().any(is_closed_by));
    let staying = Vec::from_iter(staying.map(|way| format!("{}, on {}", way.text, named(way.places()))));
    let secrets = Vec::from_iter(
        secret_files(proposal)
            .iter()
            .map(|files| format!("{} on {}", json!(files.paths), files.host)),
    );
    for (title, lines) in [
        ("ways back that this plan does not close", &staying),
        ("secret files that are kept as evidence", &secrets),
        ("left for people, as to-dos of the incident", &proposal.tasks),
        ("not covered", &proposal.gaps),
    ] {
        if !lines.is_empty() {
            text += &format!("\n{}", out.wrapped(lines, [title], |line| [format!("- {line}")]));
        }
    }
    if !chosen.is_empty() {
        let has = |step| chosen.iter().any(|item| item.change.step() == step);
        let but = match (
            has(Step::Processes),
            has(Step::DeletedAccess) || has(Step::Sessions),
        ) {
            (false, false) => "",
            (true, false) => ", but starts no process again",
            (_, true) => ", but brings nothing back that was ended or deleted",
        };
        let evidence = if proposal.hosts.is_empty() {
            ""
        } else {
            "Logs and files are kept as evidence first. "
        };
        text += &format!("\n{evidence}One rollback undoes the plan{but}.\n");
    }
    text
}

/// The lines that the person must see besides an item's text, so that a confirmation can count as a signature. The text
/// comes from the coordinators, which may be stolen, so these lines are made from the change itself.
/// None: a confirmation does not sign this kind of change.
fn details_to_sign(item: &Item) -> Option<Vec<String>> {
    let of_text = |text: &str| (!item.text.contains(text)).then(|| format!("In full: {}", json!(text)));
    let of_path = |path: &FilePath| match path {
        FilePath::Text(path) => of_text(path),
        FilePath::Bytes { .. } => Some(format!("In full: {}", json!(path))),
    };
    match &item.change {
        Change::Processes {
            processes: [process], ..
        } => Some(vec![format!(
            "Kills PID {}, which cannot be undone.",
            process.pid
        )]),
        Change::Lines { path, text, .. } => Some(of_path(path).into_iter().chain(of_text(text)).collect()),
        Change::Traits { path, .. } | Change::Links { path, .. } | Change::Files { path, .. } => {
            Some(of_path(path).into_iter().collect())
        }
        Change::Addresses { .. }
        | Change::Isolations {}
        | Change::Keys { .. }
        | Change::Accounts { .. }
        | Change::Units { .. }
        | Change::AccessKeys { .. }
        | Change::DisabledAccess(_)
        | Change::DeletedAccess(_)
        | Change::ProviderAccounts(_)
        | Change::Sessions(_) => None,
    }
}

/// The tasks that the person has seen in full and confirmed.
fn tasks_of(chosen: &[&Item]) -> Vec<Seen> {
    let on_hosts = |item: &&Item| {
        Vec::from_iter(item.hosts.iter().map(|host| Seen {
            action: item.change.step().action().to_owned(),
            host: host.clone(),
            parameters: item.change.parameters(),
        }))
    };
    chosen
        .iter()
        .filter(|item| item.hosts.len() == 1)
        .filter(|item| details_to_sign(item).is_some())
        .flat_map(on_hosts)
        .collect()
}

fn show_result(
    out: Output,
    incident: &Overview,
    run: &client::view::Run,
    mut answer: serde_json::Value,
) -> Result<u8> {
    let response = (incident.attack.response.as_ref()).filter(|response| response.run.to_string() == run.id);
    let response = response.ok_or_else(|| {
        CliError::new(
            exit_codes::FAILED,
            format!("the run has ended before it verified anything: {}", run.reason),
        )
        .with_hint(format!("`cordon run show {}` says what it has done", run.id))
    })?;
    let mut text = attack::items(out, incident) + &attack::ways_back(out, incident) + "\n";
    text.extend(
        incident
            .alarms()
            .iter()
            .map(|alarm| format!("ALARM  {}\n", clean(&alarm.plain()))),
    );
    let gaps = Vec::from_iter(response.gaps.iter().chain(&response.look_gaps));
    let is_listed = |gap: &str| {
        incident
            .attack
            .ways_back
            .iter()
            .any(|way| way.text == gap.trim_end_matches('.'))
    };
    text.extend(
        gaps.iter()
            .filter(|gap| !is_listed(gap))
            .map(|gap| clean(gap) + "\n"),
    );
    text += &(clean(&incident.remains().plain()) + "\n");
    let is_broken =
        run.status != RunStatus::Succeeded || response.ways.iter().any(report::WayLine::is_broken);
    if incident.attack.proposal_sha256.is_some() {
        text += &format!(
            "Cordon has examined the hosts again, and proposes new items. `cordon incident contain {}` shows them and asks.\n",
            clean(&incident.id)
        );
    } else if !gaps.is_empty() && !is_broken {
        text += &format!(
            "`cordon incident contain {}` asks the hosts again for what was not read.\n",
            clean(&incident.id)
        );
    }
    if is_broken {
        text += &clean(&format!(
            "`cordon run show {}` has the errors. `cordon incident contain {}` plans what is left.",
            run.id, incident.id
        ));
        text.push('\n');
    }
    text += &format!(
        "To undo the plan: cordon run rollback {} --reason WHY\n",
        clean(&run.id)
    );
    answer["response"] = json!(response);
    answer["containment"] = json!(incident.attack.containment);
    answer["ways_back"] = json!(incident.attack.ways_back);
    out.one(&text, &answer)?;
    Ok(match incident.attack.containment {
        Some(Containment::Contained) => exit_codes::OK,
        Some(Containment::Returned) => exit_codes::FOUND,
        Some(Containment::NotContained | Containment::Unconfirmed) => exit_codes::INCOMPLETE,
        // A cluster below feature level 5 knows only the items.
        None if !response.returns.is_empty() => exit_codes::FOUND,
        None if is_broken || !gaps.is_empty() => exit_codes::INCOMPLETE,
        None => exit_codes::OK,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kill_is_shown_and_signed_by_its_fields_whatever_its_text_says() {
        let parameters = json!({"signal": "KILL", "processes": [{"pid": 7, "start_ticks": 9}]});
        let mut item = json!({
            "id": "a", "step": "processes", "action": "host.run", "parameters": parameters, "hosts": ["web"],
            "text": "End process 70", "why": "", "certainty": "recorded",
        });
        item["parameters"]["with_children"] = true.into();
        let item = serde_json::from_value(item).unwrap();
        assert_eq!(
            details_to_sign(&item).unwrap(),
            ["Kills PID 7, which cannot be undone."]
        );
        let signed = tasks_of(&[&item]).remove(0);
        assert_eq!(
            (signed.action.as_str(), signed.parameters),
            ("process.kill", parameters)
        );
    }
}
