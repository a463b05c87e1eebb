//! The steps of the attack, with the response beside them, and the forms that correct the steps.

use adhoc::library::Library;
use axum::extract::{Path, State};
use catalogue::trace::{Certainty, Step, TreeProcess};
use client::{Api, Client};
use engine::Timestamp;
use engine::command::attack::{AddedStep, Correction};
use maud::{Markup, html};
use proto::v1::ChangeIncidentRequest;
use report::Overview;
use serde_json::{Map, json};

use super::parts::{self, Part, Row};
use crate::{
    error::{Error, Result},
    link,
    page::SeeOther,
    params::Params,
    start::{self, Proposal},
    state::Console,
    ui::{self, Tone, form},
};

/// Deeper processes are not indented further.
const TREE_LEVELS_MAX: usize = 32;

pub(super) async fn show(client: &mut Client, incident: &Overview, query: &Params) -> Result<Markup> {
    let path = link::incident(&incident.id);
    let (target, steps) = (format!("{path}/steps"), incident.attack.steps());
    let (response, unlisted) = parts::response(client, incident).await?;
    let attack = steps.iter().map(|(at_ms, step)| {
        let cells = html! { td.side.any { (describe(step, &target)) } td {} };
        let (account, certainty) = (
            step.account.as_deref().unwrap_or_default(),
            step.certainty.as_str(),
        );
        let texts = [
            &step.host,
            account,
            &step.text,
            certainty,
            &step.source,
            &step.record,
        ];
        (*at_ms, Row::new(&texts, cells))
    });
    let response = response.into_iter().map(|(at_ms, entry)| {
        let cells = html! { @if !steps.is_empty() { td {} } td.side.any { (entry.cells) } };
        (at_ms, Row { cells, ..entry })
    });
    let mut rows = Vec::from_iter(attack.chain(response));
    rows.sort_by_key(|(at_ms, _)| *at_ms);
    let rows = rows.into_iter().map(|(at_ms, row)| {
        let cells = html! { td.muted { (ui::time(at_ms)) } (row.cells) };
        Row::new(&[&ui::utc(at_ms), &row.text], cells)
    });
    let columns: &[&str] = if steps.is_empty() {
        &["Time", "Response"]
    } else {
        &["Time", "Attack", "Response"]
    };
    let mut part = Part::new("Timeline", columns, "Nothing has happened yet.", rows);
    part.unlisted = unlisted;
    Ok(html! {
        @if incident.attack.is_corrected {
            (ui::notice(Tone::Warn, html! {
                p { "The steps were corrected. A new trace works out what follows from that." }
                (form::button(&format!("{path}/trace"), "", "Trace again", &[]))
            }))
        }
        div.wrapping { (part.whole(&path, query)?) }
        (ui::card("Corrections", corrections(incident, &target)))
    })
}

fn describe(step: &Step, target: &str) -> Markup {
    html! {
        (ui::places(step.connection.as_ref(), std::slice::from_ref(&step.host))) @if let Some(account) = &step.account { " " strong { (ui::short(account, 80)) } }
        " " (ui::prose(&ui::short(&step.text, 600)))
        @if step.certainty == Certainty::Inferred { " " (ui::badge(Tone::Plain, "inferred")) }
        details {
            summary.muted { "Source" }
            pre tabindex="0" { (ui::short(&step.source, 400)) "\n" (ui::short(&step.record, 400)) }
            (form::button(target, "quiet", "Mark as innocent", &[("innocent", &step.id)]))
        }
        @if let Some(processes) = step.processes.as_ref().filter(|processes| !processes.is_empty()) {
            details { summary.muted { "Processes" } div.tree { (process_tree(processes, 0)) } }
        }
        @if let Some(links) = step.why.as_ref().filter(|links| !links.is_empty()) {
            details {
                summary.muted { "Why it is in the story" }
                ol { @for link in links { li { (ui::prose(&ui::short(link, 400))) } } }
            }
        }
    }
}

/// Nested lists. The descendants of a process are the deeper ones that follow it.
fn process_tree(mut processes: &[TreeProcess], level: usize) -> Markup {
    let branches = std::iter::from_fn(|| {
        let (process, rest) = processes.split_first()?;
        let deeper = rest
            .iter()
            .take_while(|other| other.depth > process.depth && level < TREE_LEVELS_MAX);
        let descendants;
        (descendants, processes) = rest.split_at(deeper.count());
        Some((process, descendants))
    });
    html! {
        ul {
            @for (process, descendants) in branches {
                li {
                    code { (ui::short(&process.program, 200)) } " " span.muted { (process.pid) }
                    @if process.is_actor { " " (ui::badge(Tone::Warn, "this step")) }
                    @if !descendants.is_empty() { (process_tree(descendants, level + 1)) }
                }
            }
        }
    }
}

fn corrections(incident: &Overview, target: &str) -> Markup {
    html! {
        @for (id, text) in &incident.attack.innocent {
            div.row { span { "Innocent: " (ui::prose(&ui::short(text, 400))) } (form::button(target, "quiet", "Take the mark back", &[("not_innocent", id)])) }
        }
        (ui::folded("Add a step that the logs do not show", form::post(target, html! {
            (form::required("What the intruder did", "text", ""))
            (form::required("Host", "host", "Its id, such as `web-1`."))
            (form::required("Time", "at", &form::type_hint("timestamp")))
            (form::text("Account", "account", "", "If you know it."))
            (form::text("Address that they came from", "address", "", "If you know it."))
            button.primary { "Add the step" }
        })))
    }
}

pub(super) async fn correct(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<SeeOther> {
    let client = &mut *console.client();
    let correction = if form.has("innocent") {
        let attack = super::incident::get(client, &id).await?.attack;
        let found = attack
            .steps()
            .into_iter()
            .find(|(_, step)| step.id == form.text("innocent"));
        let (_, step) = found
            .ok_or_else(|| Error::not_found("the story no longer has this step", "reload the incident"))?;
        Correction::Innocent {
            step: step.id.clone(),
            text: step.text.clone(),
        }
    } else if form.has("not_innocent") {
        Correction::NotInnocent(form.text("not_innocent").to_owned())
    } else {
        Correction::Add(added_step(&form)?)
    };
    let next = link::with(&link::incident(&id), &[("view", "timeline")]);
    let request = ChangeIncidentRequest {
        id,
        change_json: String::new(),
        request_id: form::request_id(&form),
        correction_json: json!(correction).to_string(),
    };
    client.call(Api::change_incident, &request).await?;
    Ok(SeeOther(next))
}

fn added_step(form: &Params) -> Result<AddedStep> {
    let wrong = |field: &str, kind: &str| {
        Error::invalid(
            format!("`{}` cannot be read", form.text(field)),
            form::type_hint(kind),
        )
    };
    let at_ms = form
        .required("at")?
        .parse()
        .ok()
        .and_then(|at: jiff::Timestamp| u64::try_from(at.as_millisecond()).ok());
    let address = form
        .has("address")
        .then(|| form.text("address").parse::<std::net::IpAddr>());
    Ok(AddedStep {
        host: form
            .required("host")?
            .parse()
            .map_err(|_| wrong("host", "host"))?,
        at: Timestamp(at_ms.ok_or_else(|| wrong("at", "timestamp"))?),
        text: form.required("text")?.to_owned(),
        account: form.has("account").then(|| form.text("account").to_owned()),
        address: address
            .transpose()
            .map_err(|_| wrong("address", "ip"))?
            .map(|address| address.to_canonical().to_string()),
    })
}

pub(super) async fn trace(State(console): State<Console>, Path(id): Path<String>) -> Result<SeeOther> {
    let library = Library::of(&mut console.client()).await?;
    let job = adhoc::trace::job(library, Map::from_iter([("incident".to_owned(), json!(id))]))?;
    let proposal = Proposal {
        incident_id: id.clone(),
        then: link::incident(&id),
        ..Proposal::of_job(format!("Trace {id}"), ui::shell(["cordon", "trace", &id]), &job)
    };
    start::observe(&console, proposal).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_tree_nests_by_depth_and_escapes_programs() {
        let processes =
            [(0, "nginx"), (1, "sh"), (2, "<id>"), (1, "curl")].map(|(depth, program)| TreeProcess {
                depth,
                pid: 7,
                program: program.to_owned(),
                is_actor: false,
            });
        let html = process_tree(&processes, 0).into_string();
        assert_eq!(
            html.replace("<code>", "")
                .replace(r#"</code> <span class="muted">7</span>"#, ""),
            "<ul><li>nginx<ul><li>sh<ul><li>&lt;id&gt;</li></ul></li><li>curl</li></ul></li></ul>"
        );
    }
}
