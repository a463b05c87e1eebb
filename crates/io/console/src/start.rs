//! Shows a plan, then starts exactly that plan.
//!
//! The console keeps what was planned, and the browser names it only by a random id. The start carries the plan's hash,
//! so the cluster refuses it if the plan has changed since. It also carries one request id, so it takes effect once.

use std::{collections::VecDeque, sync::Arc};

use adhoc::{
    confirmed::Seen,
    inputs::Inputs,
    plan as words, snapshots,
    start::{Request, Source},
};
use axum::{
    Router,
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse, Response},
    routing::{get, post},
};
use client::{Api, ErrorKind, view};
use maud::{Markup, html};
use proto::v1::{IncidentSummary, ListIncidentsRequest};

use crate::{
    error::{Error, Result},
    guard, link,
    page::{Page, Section, SeeOther},
    params::Params,
    state::Console,
    ui::{self, Tone, form},
};

/// A further plan replaces the oldest.
const PLANS_MAX: usize = 32;
/// The most that is shown of one parameter. It has room for the longest value that a plan computes.
const LINE_CHARS_MAX: usize = 10_000;

/// A run that somebody may want to start.
#[derive(Clone, Debug, Default)]
pub struct Proposal {
    /// What it does, as the page's title: "Isolate web-1".
    pub title: String,
    pub source: Source,
    pub inputs: serde_json::Map<String, serde_json::Value>,
    /// The incident that it starts in. Empty: none.
    pub incident_id: String,
    /// See [`Request::edr_connection`].
    pub edr_connection: String,
    /// See [`Request::wait_offline_ms`].
    pub wait_offline_ms: Option<u64>,
    /// The command that does the same.
    pub command: String,
    /// Shown above the plan's own warnings.
    pub warnings: Vec<String>,
    /// Of a containment: its items in words, which stand in place of its steps.
    pub items: Vec<String>,
    /// The tasks that the page has shown in full. In a team of one, its confirmation counts for their signature too.
    pub seen: Vec<Seen>,
    /// The address that follows the start, with `{run}` in place of the run's id. Empty: the run's page.
    pub then: String,
}

impl Proposal {
    pub fn of_job(title: impl Into<String>, command: impl Into<String>, job: &adhoc::job::Job) -> Proposal {
        Proposal {
            title: title.into(),
            source: job.source(),
            inputs: job.inputs.clone(),
            wait_offline_ms: job.wait_offline_ms,
            command: command.into(),
            warnings: job.warnings.clone(),
            ..Proposal::default()
        }
    }
}

/// The plans that were shown, the oldest first.
#[derive(Default)]
pub struct Plans(VecDeque<Arc<Planned>>);

/// The newest runs that the person has started, each with its [`Proposal::seen`].
#[derive(Default)]
pub struct Confirmed(VecDeque<(String, Vec<Seen>)>);

impl Confirmed {
    pub fn tasks_of(&self, run_id: &str) -> &[Seen] {
        self.0
            .iter()
            .find(|(id, _)| id == run_id)
            .map_or(&[], |(_, tasks)| tasks)
    }

    fn add(&mut self, run_id: &str, tasks: &[Seen]) {
        self.0.truncate(PLANS_MAX - 1);
        self.0.push_front((run_id.to_owned(), tasks.to_vec()));
    }
}

struct Planned {
    id: String,
    proposal: Proposal,
    plan: view::Plan,
    request: Request,
    request_id: String,
}

pub fn routes() -> Router<Console> {
    Router::new()
        .route("/plans/{id}", get(read).post(confirm))
        .route("/plans/{id}/again", post(again))
}

/// Plans the run, and leads to the page that shows the plan and starts it.
pub async fn show(console: &Console, proposal: Proposal) -> Result<SeeOther> {
    Ok(keep(console, plan(console, proposal, None).await?))
}

/// Like [`show`], but a plan that needs no confirmation in the command starts at once.
pub async fn observe(console: &Console, proposal: Proposal) -> Result<SeeOther> {
    let planned = plan(console, proposal, None).await?;
    match words::is_grave(&planned.plan) {
        true => Ok(keep(console, planned)),
        false => start(console, &planned, &planned.proposal.incident_id).await,
    }
}

/// The plan of a run, for a page that tells it in its own words and has [`confirmation_button`].
pub async fn preview(console: &Console, proposal: Proposal) -> Result<view::Plan> {
    Ok(plan(console, proposal, None).await?.plan)
}

/// The button that starts a previewed plan, and the warnings that the page has shown with it. It names the number of
/// hosts, and counts only for that number.
pub fn confirmation_button(plan: &view::Plan, words: &str) -> Markup {
    let hosts = plan.touched.len() as u32;
    html! {
        @for warning in plan.warnings.texts() { (form::hidden("warning", &warning)) }
        button.primary name="confirm" value=(words::confirmation(plan).1) {
            (words) @if hosts > 0 { " on " (client::words::plural(hosts, "host")) }
        }
    }
}

/// Starts the run if the form's [`confirmation_button`] still fits its plan. Otherwise leads to the page of that plan.
pub async fn start_if_confirmed(console: &Console, proposal: Proposal, form: &Params) -> Result<SeeOther> {
    let mut planned = plan(console, proposal, None).await?;
    let is_shown = |warning: &String| form.all("warning").any(|shown| shown == warning);
    if form.text("confirm") == words::confirmation(&planned.plan).1
        && planned.plan.warnings.texts().iter().all(is_shown)
    {
        planned.request_id = form::request_id(form);
        return start(console, &planned, &planned.proposal.incident_id).await;
    }
    let why =
        "nothing was started: the confirmation does not fit this preview, or the preview has a new warning";
    planned.proposal.warnings.insert(0, why.to_owned());
    Ok(keep(console, planned))
}

async fn plan(console: &Console, proposal: Proposal, break_glass: Option<String>) -> Result<Planned> {
    let request = Request {
        source: proposal.source.clone(),
        inputs_json: Inputs::from(proposal.inputs.clone()).to_json(proposal.source.yaml())?,
        break_glass,
        incident_id: String::new(),
        edr_connection: proposal.edr_connection.clone(),
        wait_offline_ms: proposal.wait_offline_ms,
        continues: None,
    };
    let mut plan = request.plan(&mut console.client()).await?;
    // The plan itself says what cannot be undone.
    plan.warnings.remove(view::WarningKind::NoUndo);
    Box::pin(snapshots::add_to_plan(
        &mut console.client(),
        &mut plan,
        &proposal.incident_id,
    ))
    .await;
    // A newer coordinator may take a playbook that does not compile here. Its loops are then shown round by round.
    if let Ok(compiled) = playbook::compile(proposal.source.yaml()) {
        plan = words::as_written(&plan, &compiled.loops);
    }
    Ok(Planned {
        id: guard::secret(),
        proposal,
        plan,
        request,
        request_id: client::request_id(),
    })
}

fn keep(console: &Console, planned: Planned) -> SeeOther {
    let address = link::to("plans", &planned.id);
    let plans = &mut console.plans.lock().0;
    if plans.len() >= PLANS_MAX {
        plans.pop_front();
    }
    plans.push_back(Arc::new(planned));
    SeeOther(address)
}

fn kept(console: &Console, id: &str) -> Result<Arc<Planned>> {
    let found = console
        .plans
        .lock()
        .0
        .iter()
        .find(|planned| planned.id == id)
        .cloned();
    found.ok_or_else(|| Error::not_found("this preview is no longer kept", "go back, and ask for it again"))
}

async fn start(console: &Console, planned: &Planned, incident_id: &str) -> Result<SeeOther> {
    let request = Request {
        incident_id: incident_id.to_owned(),
        ..planned.request.clone()
    };
    let (hash, request_id) = (planned.plan.plan_sha256.clone(), planned.request_id.clone());
    let run_id = request
        .start(&mut console.client(), hash, request_id)
        .await?
        .run_id;
    console.confirmed.lock().add(&run_id, &planned.proposal.seen);
    Ok(SeeOther(match planned.proposal.then.as_str() {
        "" => link::run(&run_id),
        then => then.replace("{run}", &run_id),
    }))
}

async fn read(State(console): State<Console>, Path(id): Path<String>) -> Result<Page> {
    let planned = kept(&console, &id)?;
    Ok(page(&console, &planned, &planned.proposal.incident_id, None).await)
}

async fn confirm(State(console): State<Console>, Path(id): Path<String>, form: Params) -> Result<Response> {
    let (planned, incident_id) = (kept(&console, &id)?, form.text("incident"));
    let is_confirmed =
        planned.plan.above_observe.is_empty() || form.text("confirm") == words::confirmation(&planned.plan).1;
    let error = match is_confirmed {
        true => match start(&console, &planned, incident_id).await {
            Ok(next) => return Ok(next.into_response()),
            Err(error) => error,
        },
        false => Error::new(
            ErrorKind::Refused,
            "nothing was started",
            "the confirmation was wrong: read the preview, and type what the form below asks for",
        ),
    };
    let page = page(&console, &planned, incident_id, Some(&error)).await;
    Ok((StatusCode::CONFLICT, page).into_response())
}

async fn again(State(console): State<Console>, Path(id): Path<String>, form: Params) -> Result<SeeOther> {
    let proposal = kept(&console, &id)?.proposal.clone();
    let break_glass = form
        .has("break_glass")
        .then(|| form.text("break_glass").to_owned());
    Ok(keep(&console, plan(&console, proposal, break_glass).await?))
}

async fn page(console: &Console, planned: &Planned, incident_id: &str, error: Option<&Error>) -> Page {
    let Planned { proposal, plan, .. } = planned;
    let request = ListIncidentsRequest {
        limit: ui::ROWS,
        ..ListIncidentsRequest::default()
    };
    let incidents = console.client().call(Api::list_incidents, &request).await;
    let incidents = incidents.map(|reply| reply.incidents).map_err(Error);
    let address = link::to("plans", &planned.id);
    let again = format!("{address}/again");
    let waits =
        |step: &view::PlannedStep| step.kind != "ask" && (step.gate.is_some() || step.policy_gate.is_some());
    let body = html! {
        @if let Some(error) = error { (error.notice()) }
        (ui::warnings(&[&proposal.warnings[..], &plan.warnings.texts()[..]].concat()))
        @if let Some(reason) = &planned.request.break_glass {
            (ui::notice(Tone::Bad, html! {
                p { strong { "This breaks the glass. " } "Another person must review it afterwards. Your reason: " (reason) }
            }))
        }
        (ui::card("Where", places(plan)))
        (ui::card("What", html! {
            @if proposal.items.is_empty() { (steps(plan)) } @else {
                ul { @for item in &proposal.items { li { (ui::short(item, 600)) } } }
                (ui::folded("Its steps", steps(plan)))
            }
        }))
        (restores(plan))
        (people(plan))
        (ui::card("Start", html! {
            (form::post(&address, html! {
                @match &incidents {
                    _ if matches!(proposal.source, Source::Containment { .. }) => {}
                    Ok(open) => { (incident_choice(open, incident_id)) }
                    Err(error) => { (error.notice()) (form::hidden("incident", incident_id)) }
                }
                @if !plan.above_observe.is_empty() {
                    @let question = words::confirmation(plan).0;
                    @let (what, label) = question.split_once('\n').unwrap_or(("", question.as_str()));
                    p { (what) }
                    (form::required(label, "confirm", ""))
                }
                button.primary { "Start this run" }
            }))
            @if planned.request.break_glass.is_none() && plan.steps.iter().any(waits) {
                (ui::folded("If no approver can be reached", form::post(&again, html! {
                    (form::required("Why it cannot wait", "break_glass", "The policy says whether the glass may be broken."))
                    button { "Preview it without approval" }
                })))
            }
        }))
    };
    let glass = planned.request.break_glass.as_deref();
    let command = glass.map_or_else(
        || proposal.command.clone(),
        |reason| ui::with_flag(&proposal.command, "--break-glass", reason),
    );
    Page::new(Section::Runs, &proposal.title, command, body)
        .state(ui::badge(Tone::Plain, "preview"))
        .actions(form::button(&again, "", "Preview again", &[]))
}

fn places(plan: &view::Plan) -> Markup {
    let some = |ids: &[String]| html! { @if !ids.is_empty() { (ui::hosts(ids)) } };
    let mut facts = vec![
        ("Playbook", html! { (plan.playbook) " v" (plan.version) }),
        ("Hosts", html! { (plan.hosts_total) " of " (plan.fleet) }),
    ];
    let sets: Vec<_> = plan
        .targets
        .iter()
        .map(|set| format!("Targets “{}”", set.name))
        .collect();
    for (name, set) in sets.iter().zip(&plan.targets) {
        facts.push((name.as_str(), some(&set.agent_ids)));
    }
    facts.extend([
        ("Offline", some(&plan.offline)),
        ("Critical", some(&plan.critical)),
        ("Hash", html! { span.mono { (plan.plan_sha256) } }),
    ]);
    ui::facts(&facts)
}

fn steps(plan: &view::Plan) -> Markup {
    let mut parameters = Vec::new();
    // Each line is cut by itself, so that one long list cannot hide the steps after it.
    let mut say = |line: String| parameters.push(ui::value(&line.into(), LINE_CHARS_MAX));
    words::routes(plan, &mut say);
    words::parameters(plan, &mut say);
    let rows = html! {
        @for [name, does, place, impact, waits, undo] in plan.steps.iter().map(words::step_cells) {
            tr {
                td { strong { (name) } } td { (does) } td data-label="On" { (place) }
                td { @if !impact.is_empty() { (ui::status(&impact)) } }
                td data-label="Waits for" { (waits) } td data-label="Undone by" { (undo) }
            }
        }
    };
    html! {
        div.wrapping { (ui::table(&["Step", "Does", "On", "Impact", "Waits for", "Undone by"], rows)) }
        @for step in &plan.steps {
            @for left_out in &step.left_out {
                p { (step.name) " leaves out " (left_out.hosts) ", because " (left_out.reason) ": " (ui::hosts(&left_out.agent_ids)) }
            }
        }
        details open {
            summary { "Parameters and conditions" }
            pre tabindex="0" { (parameters.join("\n").trim()) }
        }
    }
}

fn restores(plan: &view::Plan) -> Markup {
    let mut lines = Vec::new();
    snapshots::say(plan, &mut |line| {
        lines.push(ui::value(&line.into(), LINE_CHARS_MAX));
    });
    let body = html! {
        @for paragraph in lines.split(String::is_empty) {
            @if let Some((step, hosts)) = paragraph.split_first() {
                p { (step) }
                @if !hosts.is_empty() { ul { @for line in hosts { li { (line.trim()) } } } }
            }
        }
    };
    html! { @if !lines.is_empty() { (ui::card("Snapshots", body)) } }
}

fn people(plan: &view::Plan) -> Markup {
    let mut lines = Vec::new();
    let mut say = |line| lines.push(line);
    words::people(plan, &mut say);
    words::policy(plan, &mut say);
    words::undo(plan, &mut say);
    let body = html! {
        @for paragraph in lines.split(String::is_empty).filter(|lines| !lines.is_empty()) {
            p { @for line in paragraph { (line) " " } }
        }
    };
    html! { @if !lines.is_empty() { (ui::card("Approvals and undo", body)) } }
}

fn incident_choice(open: &[IncidentSummary], chosen: &str) -> Markup {
    let named = |one: &IncidentSummary| format!("{}: {}", one.id, values::shorten(&one.title, 60));
    let names: Vec<_> = open.iter().map(named).collect();
    let mut options = vec![("", "None")];
    options.extend(
        open.iter()
            .zip(&names)
            .map(|(one, name)| (one.id.as_str(), name.as_str())),
    );
    if !options.iter().any(|(id, _)| *id == chosen) {
        options.push((chosen, chosen));
    }
    html! { @if options.len() > 1 { (form::select("Incident", "incident", chosen, &options)) } }
}
