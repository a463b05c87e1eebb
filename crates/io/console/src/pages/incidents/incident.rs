//! One incident: the start of each of its parts, and a view with all of each.

use axum::extract::{Path, State};
use client::{Api, Client, ErrorKind};
use maud::{Markup, html};
use proto::v1::GetIncidentRequest;
use report::Overview;

use super::parts::{self, Part};
use super::{attack, contain, story, timeline, ways};
use crate::{
    error::{Error, Result},
    link,
    page::{Page, Section},
    params::Params,
    state::Console,
    ui::{self, form},
};

/// The rows of each part in the overview.
const ROWS_SHOWN: usize = 8;
const VERDICTS: [(&str, &str); 5] = [
    ("true_positive", "True positive: it was an attack"),
    ("false_positive", "False positive: the detection was wrong"),
    ("benign", "Benign: the activity was permitted"),
    ("duplicate", "Duplicate: another incident covers it"),
    ("inconclusive", "Inconclusive: nobody could tell"),
];

pub(super) async fn get(client: &mut Client, id: &str) -> Result<Overview> {
    let reply = client
        .call(Api::get_incident, &GetIncidentRequest { id: id.to_owned() })
        .await?;
    serde_json::from_str(&reply.incident_json).map_err(|error| {
        let what = format!("the incident cannot be read: {error}");
        Error::new(
            ErrorKind::Internal,
            what,
            "use the `cordon` of the cluster's version",
        )
    })
}

pub(super) async fn show(
    State(console): State<Console>,
    Path(id): Path<String>,
    query: Params,
) -> Result<Page> {
    let client = &mut *console.client();
    let incident = get(client, &id).await?;
    let (path, view) = (link::incident(&incident.id), query.text("view"));
    let whole = |part: Part| part.whole(&path, &query);
    let content = match view {
        "timeline" => timeline::show(client, &incident, &query).await?,
        "ways back" => whole(ways::list(&incident))?,
        "measures" => whole(attack::measures(&incident))?,
        "findings" => whole(attack::findings(&incident))?,
        "evidence" => whole(parts::evidence(client, &incident).await?)?,
        "alerts" if let Some(all) = &incident.story => {
            let draw = |rows: &[_]| story::alerts(&incident, all, rows);
            let list = story::listing(&path).show(all.rows.clone(), &query, draw)?;
            html! { (ui::card("Alerts", list)) (story::reasons(all)) }
        }
        "hosts" => whole(parts::hosts(&incident))?,
        "indicators" => whole(parts::indicators(&incident))?,
        "tasks" => whole(parts::tasks(&incident))?,
        "notes" => whole(parts::notes(&incident))?,
        "runs" => html! { (whole(parts::runs(&incident))?) (offered(&incident, &path)) },
        _ => overview(&incident),
    };
    let mut warnings = Vec::from_iter(
        incident
            .unreviewed
            .iter()
            .map(|line| format!("not reviewed: {line}")),
    );
    warnings.extend(
        incident
            .ticket_error
            .iter()
            .map(|why| format!("its ticket is not up to date: {why}")),
    );
    warnings.extend(incident.attack.doubts.iter().cloned());
    let tab = |words, name| (words, link::with(&path, &[("view", name)]), view == name);
    let mut tabs = vec![tab("Overview", ""), tab("Timeline", "timeline")];
    tabs.extend(incident.story.is_some().then(|| tab("Alerts", "alerts")));
    tabs.extend([tab("Runs", "runs"), tab("Evidence", "evidence")]);
    let progress = contain::progress(client, &incident).await?;
    let needs_plan = incident.attack.intrusion().is_some()
        && (incident.attack.response.is_none()
            || incident.attack.proposal.is_some()
            || !incident.alarms().is_empty());
    let body = html! {
        (attack::alarms(&incident))
        (progress)
        (ui::warnings(&warnings))
        (ui::tabs(&tabs))
        (content)
    };
    let state = html! {
        (ui::status(incident.verdict.map_or(incident.status.as_str(), |verdict| verdict.as_str())))
        @if let Some(state) = incident.attack.containment { (ways::badge(state.as_str())) }
        (story::priority(incident.priority.as_deref()))
        (ui::status(incident.severity.as_str()))
    };
    let actions = html! {
        @if incident.verdict.is_none() && incident.acknowledged_by.is_none() {
            (form::button(&format!("{path}/acknowledge"), "", "Acknowledge", &[]))
        }
        (form::button("evidence/export", "", "Export evidence", &[("incident", &incident.id)]))
        a.button.primary[!needs_plan] href={ (path) "/report" } { "Report" }
        @if !incident.hosts.is_empty() && progress.0.is_empty() { (contain::button(&incident, if needs_plan { "primary" } else { "" })) }
    };
    let command = match view {
        "timeline" => ui::shell(["cordon", "incident", "story", &incident.id]),
        _ => ui::shell(["cordon", "incident", "show", &incident.id]),
    };
    let title = format!("{}: {}", incident.id, ui::short(&incident.title, 200));
    let mut page = Page::new(Section::Incidents, title, command, body)
        .state(state)
        .actions(actions);
    // The timeline comes from the report, which is too much work to repeat.
    page.is_live = view != "timeline";
    Ok(page)
}

fn overview(incident: &Overview) -> Markup {
    let path = link::incident(&incident.id);
    let start = |part: &Part, below: Markup| {
        let all = html! {
            @if part.rows.len() > ROWS_SHOWN {
                a href=(link::with(&path, &[("view", &part.title.to_lowercase())])) { "All " (part.rows.len()) }
            }
        };
        let rows = &part.rows[..part.rows.len().min(ROWS_SHOWN)];
        html! { @if !rows.is_empty() { (ui::card_with(part.title, all, html! { (part.table(rows)) (below) })) } }
    };
    html! {
        (attack::card(incident))
        // Once the attack is known, the alerts that led to it have their own tab.
        @if let (Some(all), None) = (&incident.story, incident.attack.intrusion()) { (story::show(incident, all)) }
        div.columns {
            div.stack {
                (start(&ways::list(incident), html! {}))
                (start(&parts::tasks(incident), html! {}))
                (start(&attack::findings(incident), html! {}))
                (start(&parts::notes(incident), html! {}))
                (ui::card("Details", summary(incident)))
                (ui::card("Manage", manage(incident, &path)))
            }
            div.stack {
                (start(&attack::measures(incident), html! {}))
                (start(&parts::hosts(incident), html! {}))
                (start(&parts::indicators(incident), hunt(incident)))
                @if incident.offered_total > 0 {
                    p.muted { a href=(link::with(&path, &[("view", "runs")])) { "Other runs on its hosts" } " may belong to this incident." }
                }
            }
        }
    }
}

fn summary(incident: &Overview) -> Markup {
    let text = |text: &Option<String>| html! { (values::shorten(text.as_deref().unwrap_or_default(), 1000)) };
    let report = |format| {
        link::with(
            &format!("{}/report", link::incident(&incident.id)),
            &[("format", format)],
        )
    };
    html! {
        @if !incident.description.is_empty() { p.lines { (values::shorten(&incident.description, 4000)) } }
        (ui::facts(&[
            ("Owner", html! { (incident.owner.as_deref().unwrap_or("nobody")) }),
            ("Category", html! { (incident.category.replace('_', " ")) }),
            ("Priority", text(&incident.priority)),
            ("Acknowledged by", text(&incident.acknowledged_by)),
            ("Opened", ui::time(incident.opened_at_ms)),
            ("Closed", ui::time(incident.closed_at_ms.unwrap_or(0))),
            ("Closed by", text(&incident.closed_by)),
            ("Reason", text(&incident.verdict_reason)),
            // Another system wrote the address, so it is no link.
            ("Ticket", text(&incident.ticket_url.clone().or_else(|| incident.ticket.clone()))),
            ("Report as", html! { a href=(report("markdown")) { "Markdown" } ", " a href=(report("json")) { "JSON" } }),
        ]))
    }
}

fn manage(incident: &Overview, path: &str) -> Markup {
    let close = if incident.verdict.is_some() {
        "Change the verdict"
    } else {
        "Close the incident"
    };
    html! {
        div {
            @for (summary, label, name) in [("Write a note", "New note", "note"), ("Write a task", "New task", "task")] {
                details.quick id=(name) {
                    summary { (summary) }
                    (form::post(path, html! { (form::required(label, name, "")) button.primary { "Add " (name) } }))
                }
            }
            details #assign .quick {
                summary { "Change the owner or the severity" }
                (form::post(path, html! {
                    (form::text("Owner", "owner", incident.owner.as_deref().unwrap_or_default(), ""))
                    (form::select("Severity", "severity", incident.severity.as_str(), &super::SEVERITIES))
                    button.primary { "Save" }
                }))
            }
            details #merge .quick {
                summary { "Merge other incidents into this one" }
                (form::post(&format!("{path}/merge"), html! {
                    (form::required("Incidents", "others", "Such as INC-8, INC-9. Their ids lead here from then on."))
                    button.primary { "Merge" }
                }))
            }
            details #close .quick {
                summary { (close) }
                (form::post(path, html! {
                    @for line in incident.unfinished().iter().take(ROWS_SHOWN) { p { strong { "Still open: " } (ui::short(&line.plain(), 600)) } }
                    // A link to something inside a fold opens it.
                    div #verdict { (form::select("Verdict", "verdict", incident.verdict.map_or("inconclusive", |verdict| verdict.as_str()), &VERDICTS)) }
                    (form::area("Reason", "note", "", "Closing lifts nothing that is in force."))
                    button.primary { (close) }
                }))
            }
        }
    }
}

/// A link to a hunt for the indicators that hosts can be searched for, if they fit an address.
fn hunt(incident: &Overview) -> Markup {
    const LIST_BYTES_MAX: usize = 4_000;
    let searchable = ["file", "ipv4-addr", "ipv6-addr", "domain-name", "url"];
    let values = incident
        .observables
        .iter()
        .filter(|seen| searchable.contains(&seen.kind.as_str()));
    let list = Vec::from_iter(values.map(|seen| seen.value.as_str())).join("\n");
    let address = link::with(
        "ask",
        &[
            ("view", "hunt"),
            ("incident", &incident.id),
            ("indicators", &list),
        ],
    );
    html! { @if (1..LIST_BYTES_MAX).contains(&list.len()) { p { a.button href=(address) { "Hunt for them" } } } }
}

fn offered(incident: &Overview, path: &str) -> Markup {
    html! {
        @if !incident.offered.is_empty() {
            (ui::card("Other runs on its hosts", ui::table(&["Run", "Playbook", "By", "Belongs here"], html! {
                @for run in incident.offered.iter().take(ROWS_SHOWN) {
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
