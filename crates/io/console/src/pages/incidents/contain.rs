//! The items that would end an intrusion. People choose among them, and go on to the plan.

use adhoc::{contain, library::Library};
use axum::extract::{Path, State};
use catalogue::contain::{Item, Proposal};
use catalogue::trace::Certainty;
use maud::{Markup, html};
use report::Overview;

use super::{attack, incident};
use crate::{
    error::{Error, Result},
    link,
    page::{Page, Section, SeeOther},
    params::Params,
    start,
    state::Console,
    ui::{self, Tone, form},
};

/// Asks the hosts, unless that is under way.
pub(super) async fn propose(State(console): State<Console>, Path(id): Path<String>) -> Result<SeeOther> {
    let incident = incident::get(&mut console.client(), &id).await?;
    if is_proposing(&incident) {
        return Ok(SeeOther(address(&incident)));
    }
    let job = contain::propose(Library::of(&mut console.client()).await?, &incident.id)?;
    let proposal = start::Proposal {
        incident_id: incident.id.clone(),
        then: address(&incident),
        ..start::Proposal::of_job(format!("Examine the hosts of {id}"), command(&incident), &job)
    };
    start::observe(&console, proposal).await
}

/// The button in the head of the incident's page.
pub(super) fn button(incident: &Overview, class: &str) -> Markup {
    html! {
        @if recent(incident).is_some() { a class={ "button " (class) } href=(address(incident)) { "Contain" } }
        @else { (form::button(&format!("{}/propose", link::incident(&incident.id)), class, "Contain", &[])) }
    }
}

pub(super) async fn show(State(console): State<Console>, Path(id): Path<String>) -> Result<Page> {
    let incident = incident::get(&mut console.client(), &id).await?;
    let (path, is_busy) = (link::incident(&incident.id), is_proposing(&incident));
    let last = incident.runs.iter().rfind(|run| run.playbook == contain::PROPOSE);
    let body = html! {
        @if is_busy {
            (ui::notice(Tone::Busy, html! { p { "Cordon is tracing the incident and checking its hosts. That changes nothing, and can take a few minutes." } }))
        } @else if let Some((sha256, proposal)) = recent(&incident) {
            (ui::card("What happened", attack::summary(&incident)))
            (ui::warnings(&proposal.gaps))
            (choice(&incident, &sha256, proposal))
        } @else {
            (ui::empty("There is no recent plan", html! {
                @if let Some(run) = last { "The last one came from run " (ui::run(&run.id.to_string())) " " (ui::status(run.status.as_str())) " " }
                "Ask the hosts again for a new one."
            }))
        }
    };
    let actions = html! {
        a.button href=(path) { "Back to " (incident.id) }
        @if !is_busy { (form::button(&format!("{path}/propose"), "", "Ask the hosts again", &[])) }
    };
    let mut page = Page::new(
        Section::Incidents,
        format!("Contain {}", incident.id),
        command(&incident),
        body,
    )
    .actions(actions);
    page.is_live = is_busy;
    Ok(page)
}

fn choice(incident: &Overview, sha256: &str, proposal: &Proposal) -> Markup {
    let group = |title: &str, is_default: bool| {
        let own = Vec::from_iter(
            proposal
                .items
                .iter()
                .filter(|item| item.is_default() == is_default),
        );
        html! { @if !own.is_empty() { (ui::card(title, html! { @for one in own { (item(one)) } })) } }
    };
    let periods = [("7d", "7 days"), ("30d", "30 days"), ("90d", "90 days")];
    html! {
        form.stack method="post" action=(address(incident)) {
            (form::hidden("proposal", sha256))
            (group("In the plan", true))
            (group("Left out: tick what you want in the plan", false))
            @if !proposal.tasks.is_empty() {
                (ui::card("Left for people, as tasks", html! { ul { @for task in &proposal.tasks { li { (ui::prose(&ui::short(task, 1000))) } } } }))
            }
            (ui::card("Next", html! { div.form {
                p { "Logs and files are kept as evidence first. One rollback undoes the plan, but starts no process again." }
                (form::select("Watch for a return for", "watch", "30d", &periods))
                div.actions { button.primary { "Review and start" } }
            } }))
        }
    }
}

fn item(item: &Item) -> Markup {
    html! {
        div.item {
            label.check {
                input type="checkbox" name="item" value=(item.id) checked[item.is_default()];
                strong { (ui::short(&item.text, 600)) }
            }
            p { "On " (ui::places(item.provider(), &item.hosts)) ". " @if item.certainty == Certainty::Inferred { "Inferred: " } (ui::short(&item.why, 600)) }
            @if let Some(breaks) = &item.breaks { p { (ui::badge(Tone::Warn, "breaks")) " " (ui::short(breaks, 600)) } }
        }
    }
}

pub(super) async fn plan(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<SeeOther> {
    let incident = incident::get(&mut console.client(), &id).await?;
    let shown = recent(&incident).filter(|(sha256, _)| sha256 == form.text("proposal"));
    let (sha256, proposal) = shown
        .ok_or_else(|| Error::invalid("these items are out of date", "go back, and load the page again"))?;
    let is_ticked = |item: &&Item| form.all("item").any(|id| id == item.id);
    let (chosen, watch) = (
        Vec::from_iter(proposal.items.iter().filter(is_ticked)),
        form.required("watch")?,
    );
    let library = Library::of(&mut console.client()).await?;
    let job = contain::job(library, &incident.id, &sha256, proposal, &chosen, watch)?;
    let changed = proposal
        .items
        .iter()
        .filter(|item| is_ticked(item) != item.is_default());
    let line = changed.fold(
        ui::with_flag(&command(&incident), "--watch", watch),
        |line, item| {
            ui::with_flag(
                &line,
                if is_ticked(&item) { "--include" } else { "--skip" },
                &item.id,
            )
        },
    );
    let proposal = start::Proposal {
        incident_id: incident.id.clone(),
        then: link::incident(&incident.id),
        items: chosen
            .iter()
            .map(|item| format!("{}, on {}", item.text, client::words::named(item.places())))
            .collect(),
        ..start::Proposal::of_job(format!("Contain {}", incident.id), line, &job)
    };
    start::show(&console, proposal).await
}

/// Says that a containment is under way, and leads to the request that it waits for.
pub(super) async fn progress(client: &mut client::Client, incident: &Overview) -> Result<Markup> {
    let Some(run) = incident
        .runs
        .iter()
        .find(|run| run.playbook == contain::CONTAIN && !run.status.is_end())
    else {
        return Ok(html! {});
    };
    let id = run.id.to_string();
    Ok(match client.run_without_targets(&id).await?.waits.first() {
        Some(request) => ui::notice(
            Tone::Warn,
            html! { p { "The plan waits for people. " a href=(link::approval(request.id)) { "Read and answer the request" } } },
        ),
        None => ui::notice(
            Tone::Busy,
            html! { p { "The plan is being carried out in run " (ui::run(&id)) "." } },
        ),
    })
}

/// The proposal with its evidence, unless it is too old.
fn recent(incident: &Overview) -> Option<(String, &Proposal)> {
    let (sha256, proposal) = incident
        .attack
        .proposal_sha256
        .zip(incident.attack.proposal.as_ref())?;
    (program::now_ms() < proposal.traced_at_ms + contain::PROPOSAL_AGE_MS_MAX)
        .then(|| (sha256.to_string(), proposal))
}

fn is_proposing(incident: &Overview) -> bool {
    incident
        .runs
        .iter()
        .any(|run| run.playbook == contain::PROPOSE && !run.status.is_end())
}

fn address(incident: &Overview) -> String {
    format!("{}/contain", link::incident(&incident.id))
}

fn command(incident: &Overview) -> String {
    ui::shell(["cordon", "incident", "contain", &incident.id])
}
