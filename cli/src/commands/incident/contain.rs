//! `incident contain`: gets a proposal, lets the person choose and confirm, runs it, and prints what the hosts verify.

use std::collections::BTreeSet;

use adhoc::confirmed::{Seen, secret_files, tasks_of};
use adhoc::{contain, start::Source};
use catalogue::contain::Item;
use client::{
    Client,
    view::{self, RunStatus},
};
use engine::state::incidents::Containment;
use proto::v1;
use report::Overview;
use serde_json::json;

use super::{attack, get, plan_text};
use crate::{
    args::ContainIncident,
    commands::{hosts, oneline::sign::sign_if_alone, plan, run as runs, trace, warn},
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, clean, moment, print_stderr},
};

pub(super) async fn run(out: Output, client: &mut Client, mut args: ContainIncident) -> Result<u8> {
    client.require_current().await?;
    let mut incident = with_proposal(out, client, &args).await?;
    loop {
        let code = Box::pin(carry_out(out, client, &args, &incident)).await?;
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
        let is_chosen = |item: &Item| item.is_default() && !args.skip.contains(&item.id);
        if !next.items.iter().any(is_chosen) {
            return Ok(code);
        }
    }
}

/// A later plan proposes the measure against an accepted way back again, although people may want to keep that open.
fn warnings_about_accepted_ways(incident: &Overview, chosen: &[&Item]) -> Vec<String> {
    let warning = |item: &&Item| {
        let mut ways = incident.attack.ways_back.iter();
        let way = ways
            .find(|way| way.accepted.is_some() && way.closed_by.iter().flatten().any(|id| *id == item.id))?;
        Some(format!(
            "the way back {} is accepted, but this plan has a measure against it. To leave that out, add `--skip {}`",
            way.id, item.id
        ))
    };
    chosen.iter().filter_map(warning).collect()
}

/// Shows the incident's proposal, asks, and runs it.
async fn carry_out(
    out: Output,
    client: &mut Client,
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
    let choice = v1::ContainmentChoice {
        proposal_sha256: sha256.to_string(),
        include: args.include.clone(),
        skip: args.skip.clone(),
        watch_ms: args.watch,
        wait_offline_ms: args.wait_offline.unwrap_or(0),
        break_glass: None,
    };
    let planned = contain::plan(client, id, choice.clone()).await;
    let planned = planned.map_err(|error| hosts::explain_targets(error.into()))?;
    let chosen_ids = BTreeSet::from_iter(
        planned
            .items
            .iter()
            .filter(|item| item.chosen)
            .map(|item| &item.id),
    );
    let chosen = Vec::from_iter(proposal.items.iter().filter(|item| chosen_ids.contains(&item.id)));
    warn(&warnings_about_accepted_ways(incident, &chosen));
    let plan = view::Plan::new(&planned.preview.clone().unwrap_or_default());
    let secret_files = secret_files(&plan).map_err(|error| {
        CliError::new(
            exit_codes::INTERNAL,
            format!("the preview cannot be read: {error}"),
        )
    })?;
    let describe =
        |ending: &str| plan_text::describe(out, incident, proposal, &chosen, &secret_files, ending);
    let mut answer = json!({"incident": id, "proposal": proposal, "chosen": Vec::from_iter(chosen.iter().map(|item| &item.id))});
    if planned.is_empty {
        out.one(
            &describe("\nNo measure is chosen, so nothing was started.\n"),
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

    let request = plan::Request::without_inputs(Source::Containment {
        incident_id: id.clone(),
        choice,
    });
    let mut text = String::new();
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
        warn(&plan.warnings.texts());
    }
    let text = describe(&text);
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
    seen.extend(secret_files.iter().map(Seen::collecting));
    Box::pin(sign_if_alone(client, &run_id, &seen, None)).await?;
    let run = trace::wait(out, client, &run_id).await?;
    show_result(out, &get(client, id.clone()).await?.0, &run, answer)
}

/// The incident with a proposal that is recent enough.
async fn with_proposal(out: Output, client: &mut Client, args: &ContainIncident) -> Result<Overview> {
    let (incident, _) = get(client, args.id.clone()).await?;
    if let Some(proposal) = &incident.attack.proposal
        && !incident.attack.proposal_has_expired
        && incident.attack.proposal_lacks.is_empty()
        && !args.refresh
    {
        print_stderr(format!(
            "This is the plan of {}. --refresh asks the hosts again.",
            moment(proposal.traced_at_ms)
        ));
        return Ok(incident);
    }
    let mut job = contain::propose(&incident.id)?;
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
            "Cordon has examined the hosts again, and proposes new measures. `cordon incident contain {}` shows them and asks.\n",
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
        "To undo the plan: cordon lift --run {} --reason WHY\n",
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
        // No intrusion is known, so only the items count.
        None if !response.returns.is_empty() => exit_codes::FOUND,
        None if is_broken || !gaps.is_empty() => exit_codes::INCOMPLETE,
        None => exit_codes::OK,
    })
}
