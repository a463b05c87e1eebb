//! Ask the fleet: reads a table of chosen hosts, checks them, or hunts for indicators on them.

mod check;
mod dismiss;
mod hunt;
mod order;
mod remove;
mod rows;

pub use rows::LastAnswers;

use adhoc::{
    hosts::{Chosen, LabelTest, Selection},
    job::{Job, WAIT_MS_DEFAULT},
    view::View,
};
use axum::{
    Router,
    extract::{Path, State},
    routing::{get, post},
};
use catalogue::findings::JUDGE;
use client::{Api, Client, view::Run};
use maud::{Markup, html};
use proto::v1::{GetAgentRequest, GetRunRequest, ListRunsRequest};
use serde_json::Map;

use super::incidents;
use crate::{
    error::{Error, Result},
    link,
    page::{Page, Section, SeeOther},
    params::Params,
    start::{self, Proposal},
    state::Console,
    ui::{self, form},
};

/// The newest runs among which earlier questions are looked for, and the most that are shown.
const RUNS_READ: u32 = 50;
const EARLIER_SHOWN: usize = 10;
/// The names of hosts that are looked up one by one.
const NAMES_CHECKED: usize = 20;

pub fn routes() -> Router<Console> {
    Router::new()
        .route("/ask", get(forms).post(ask))
        .route("/ask/check", post(check::start))
        .route("/ask/dismiss", post(dismiss::dismiss))
        .route("/ask/remove", post(remove::plan))
        .route("/ask/hunt", post(hunt::start))
        .route("/ask/{run}", get(answer))
}

async fn forms(State(console): State<Console>, query: Params) -> Result<Page> {
    let client = &mut *console.client();
    let shown = query.text("view");
    let tab = |words, view| (words, query.link("ask", "view", view), shown == view);
    let hosts = html! {
        (form::text("Hosts", "hosts", query.text("hosts"), "Their names, with commas between them."))
        (form::text("With labels", "select", query.text("select"), "Such as `role=web,site!=berlin`."))
        (form::checkbox("All hosts", "all", query.has("all")))
        (incidents::choice(client, query.text("incident")).await?)
    };
    let (question, command) = match shown {
        "check" => (
            ui::card("Check for signs of an intruder", check::form(&hosts)),
            "cordon check --all",
        ),
        "hunt" => (
            ui::card("Hunt for indicators", hunt::form(&query, &hosts)),
            "cordon hunt FILE --all",
        ),
        _ => (
            ui::card("Read a table", table_form(&query, &hosts)),
            "cordon query processes --all --group-by exe",
        ),
    };
    let body = html! {
        (ui::tabs(&[tab("Table", ""), tab("Check", "check"), tab("Hunt", "hunt")]))
        div.columns { (question) (ui::card("Earlier questions", earlier(client).await?)) }
    };
    Ok(Page::new(Section::Ask, "Ask the fleet", command, body))
}

fn table_form(query: &Params, hosts: &Markup) -> Markup {
    let tables = Vec::from_iter(
        catalogue::table::all()
            .iter()
            .map(|table| (table.name, table.name)),
    );
    let chosen = Some(query.text("table"))
        .filter(|name| !name.is_empty())
        .unwrap_or("processes");
    form::post(
        "ask",
        html! {
            (form::select("Table", "table", chosen, &tables))
            (hosts)
            (form::text("Only rows where", "where", "", "Such as `state == \"listen\" && port < 1024`."))
            (form::text("Folders", "path", "", "For the table `files`, such as `/tmp, /dev/shm`."))
            button.primary { "Ask" }
        },
    )
}

/// Whether these pages can show the run's answers.
pub(super) fn is_question(run: &proto::v1::Run) -> bool {
    run.playbook == adhoc::hunt::PLAYBOOK
        || run.steps.iter().any(|step| step.action == JUDGE)
        || matches!(&run.steps[..], [step] if step.action == catalogue::HOST_QUERY.name)
}

async fn earlier(client: &mut Client) -> Result<Markup> {
    let request = ListRunsRequest {
        limit: RUNS_READ,
        ..ListRunsRequest::default()
    };
    let mut runs = client.call(Api::list_runs, &request).await?.runs;
    runs.retain(|run| is_question(run) && !super::runs::is_internal(run));
    if runs.is_empty() {
        return Ok(ui::empty(
            "Nothing was asked lately.",
            html! { "Choose hosts and ask. Each answer stays here." },
        ));
    }
    Ok(ui::table(
        &["Question", "Status", "By", "Asked"],
        html! {
            @for run in runs.iter().take(EARLIER_SHOWN) {
                tr {
                    td { a.nowrap href=(link::to("ask", &run.id)) { (run.playbook.trim_start_matches("query-")) } }
                    td { (super::runs::state(run)) }
                    td { (run.requester) }
                    td { (ui::ago(run.created_at_ms)) }
                }
            }
        },
    ))
}

async fn ask(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    let table = form.required("table")?;
    let view = View {
        conditions: conditions(&form),
        ..View::default()
    };
    let paths = paths(&form, "path");
    let given = Map::from_iter((!paths.is_empty()).then(|| ("paths".to_owned(), paths.clone().into())));
    let mut job = Job::query(&format!("query-{table}"), table, given, &view)?;
    let (chosen, flags) = choose(&mut console.client(), &form).await?;
    job.pack_rows(chosen.hosts.len());
    job.set_hosts(chosen.hosts);
    job.wait_for_hosts(WAIT_MS_DEFAULT);
    job.warnings.extend(chosen.warnings);
    let words = ["cordon", "query", table]
        .into_iter()
        .chain(paths.iter().flat_map(|path| ["--path", path]));
    let command = ui::shell(words) + &flags + &form.flags(&["where"]);
    begin(
        &console,
        Proposal::of_job(format!("Read the table {table}"), command, &job),
        &form,
    )
    .await
}

/// Starts at once, unless there is a warning to read first.
async fn begin(console: &Console, mut proposal: Proposal, form: &Params) -> Result<SeeOther> {
    proposal.then = "ask/{run}".to_owned();
    form.text("incident").clone_into(&mut proposal.incident_id);
    proposal.command += &form.flags(&["incident"]);
    match proposal.warnings.is_empty() {
        true => start::observe(console, proposal).await,
        false => start::show(console, proposal).await,
    }
}

/// The hosts of a form, and the flags that choose the same.
async fn choose(client: &mut Client, form: &Params) -> Result<(Chosen, String)> {
    let mut selection = Selection {
        names: form.words("hosts"),
        ..Selection::default()
    };
    if form.has("select") {
        selection.tests = LabelTest::parse_all(form.text("select"))?;
    }
    let flags = match (selection.names.is_empty(), form.has("all")) {
        (false, true) => {
            return Err(Error::invalid(
                "both names and all hosts are chosen",
                "choose one of them",
            ));
        }
        (false, false) => format!(" --host {}", ui::shell([selection.names.join(",")])),
        (true, true) => " --all".to_owned(),
        (true, false) if form.has("select") => String::new(),
        (true, false) => {
            return Err(Error::invalid(
                "no host was chosen",
                "name hosts or labels, or tick \"All hosts\"",
            ));
        }
    };
    // The plan would refuse an unknown name too, but in the words of a playbook that nobody has written.
    for name in selection.names.iter().take(NAMES_CHECKED) {
        let request = GetAgentRequest { id: name.clone() };
        client.call(Api::get_agent, &request).await?;
    }
    Ok((selection.resolve(client).await?, flags + &form.flags(&["select"])))
}

fn conditions(form: &Params) -> Vec<String> {
    Vec::from_iter(form.has("where").then(|| form.text("where").to_owned()))
}

/// Paths may have blanks, so only commas part them.
fn paths(form: &Params, name: &str) -> Vec<String> {
    let paths = form.text(name).split(',').map(str::trim);
    paths.filter(|path| !path.is_empty()).map(str::to_owned).collect()
}

async fn answer(State(console): State<Console>, Path(id): Path<String>, query: Params) -> Result<Page> {
    let client = &mut *console.client();
    let run = Run::new(
        &client
            .call(
                Api::get_run,
                &GetRunRequest {
                    id,
                    without_targets: false,
                },
            )
            .await?,
    );
    let (is_live, address) = (run.ended_at_ms == 0, link::run(&run.id));
    let progress = ui::progress(&run);
    let mut page = match adhoc::hunt::search_step(&run) {
        Ok(_) => hunt::show(client, &run, &query).await?,
        Err(_) if adhoc::check::step_of(&run, JUDGE).is_ok() => check::show(client, &run, &query).await?,
        Err(_) => rows::show(&console, run, &query).await?,
    };
    page.body = html! { (progress) (page.body) };
    page.is_live = is_live;
    Ok(page
        .actions(html! { a.button href=(address) { "See the run" } a.button href="ask" { "New question" } }))
}
