//! The runs of an incident, and those that may belong to it.

use engine::state::RunStatus;
use maud::{Markup, html};
use report::{Overview, RunLine};

use super::super::parts::{Part, Row};
use crate::{
    error::Result,
    link,
    params::Params,
    ui::{self, form},
};

/// The other runs on its hosts that are offered.
const OFFERED_SHOWN: usize = 8;

pub(super) fn show(incident: &Overview, query: &Params) -> Result<Markup> {
    let path = link::incident(&incident.id);
    let shows_all = query.has("internal") || ui::is_arranged(query);
    let hidden = incident.runs.iter().filter(|run| is_routine(run)).count();
    let rows = (incident.runs.iter().rev()).filter(|run| shows_all || !is_routine(run));
    let advice = "None yet. Choose this incident when you start a playbook or a quick action.";
    let part = Part::new("Runs", &["Playbook", "Status", "Run"], advice, rows.map(row));
    Ok(html! {
        (part.whole(&path, query)?)
        @if hidden > 0 && !shows_all {
            p.muted {
                "Cordon's own traces, plans and looks for a return are not listed. "
                a href=(query.link(&path, "internal", "true")) { "Show " (client::words::plural(hidden as u32, "internal run")) }
            }
        }
        (offered(incident, &path))
    })
}

/// An inquiry that has failed explains why the story is old, so it stays in sight.
fn is_routine(run: &RunLine) -> bool {
    run.is_inquiry && run.status != RunStatus::Failed
}

fn row(run: &RunLine) -> Row {
    let (id, status) = (run.id.to_string(), run.status.as_str());
    let verdict = run.verdict.as_deref().unwrap_or_default();
    let cells = html! {
        td.any { a href=(link::run(&id)) { strong { (run.playbook) } } }
        td { (ui::outcome(status, verdict)) }
        td { (ui::run(&id)) }
    };
    Row::new(
        &[&id, &run.playbook, &ui::words(status), &ui::words(verdict)],
        cells,
    )
}

fn offered(incident: &Overview, path: &str) -> Markup {
    html! {
        @if !incident.offered.is_empty() {
            (ui::card("Other runs on its hosts", ui::table(&["Run", "Playbook", "By", "Belongs here"], html! {
                @for run in incident.offered.iter().take(OFFERED_SHOWN) {
                    @let id = run.id.to_string();
                    tr {
                        td { (ui::run(&id)) }
                        td { (run.playbook) }
                        td { (run.requester) }
                        td { (form::button(&format!("{path}/attach"), "", "Attach", &[("run", &id)])) }
                    }
                }
            })))
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn runs_hide_inquiries_unless_they_failed_or_are_asked_for() {
        let mut incident = Overview::of(&engine::State::default(), &Default::default(), None);
        let runs = [
            ("contain", "succeeded", false),
            ("look", "succeeded", true),
            ("trace", "failed", true),
        ];
        let runs = runs.map(|(playbook, status, is_inquiry)| {
            let id = "00000000-0000-7000-8000-000000000001";
            json!({"id": id, "playbook": playbook, "status": status, "is_inquiry": is_inquiry})
        });
        incident.runs = serde_json::from_value(json!(runs)).unwrap();
        let listed = |query: &str| {
            let page = show(&incident, &Params::parse(query.as_bytes())).unwrap().0;
            [">contain<", ">look<", ">trace<", "Show 1 internal run"].map(|text| page.contains(text))
        };
        assert_eq!(listed("view=runs"), [true, false, true, true]);
        assert_eq!(listed("view=runs&internal=true"), [true, true, true, false]);
    }
}
