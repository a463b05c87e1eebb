//! The mutes, and the preview of a new one.

use axum::extract::State;
use client::{Api, view};
use maud::html;
use proto::v1;

use crate::{
    error::Result,
    page::{Page, Section, SeeOther},
    params::Params,
    state::Console,
    ui::{self, form},
};

const FIELDS: [&str; 5] = ["rule", "product", "host", "address", "account"];
const LABELS: [&str; 5] = ["Rule", "Product", "Host", "Address", "Account"];
const DAYS: [(&str, &str); 4] = [
    ("1", "1 day"),
    ("7", "7 days"),
    ("30", "30 days"),
    ("90", "90 days"),
];

const LISTING: ui::Listing<'_, view::Mute> = ui::Listing {
    path: "mutes",
    text: Some(("alert, reason or person", |mute| {
        format!("{} {} {}", mute.alerts(), mute.reason, mute.by)
    })),
    usual: "Usual order",
    orders: &[
        ("Most hidden", |a, b| b.hidden.cmp(&a.hidden)),
        ("Ends first", |a, b| a.until_ms.cmp(&b.until_ms)),
    ],
};

pub(super) fn selector(params: &Params) -> Option<v1::AlertSelector> {
    let [rule, product, host, address, account] = FIELDS.map(|name| params.text(name).to_owned());
    Some(v1::AlertSelector {
        rule,
        product,
        host,
        address,
        account,
    })
}

pub(super) async fn list(State(console): State<Console>, query: Params) -> Result<Page> {
    let reply = console
        .client()
        .call(Api::list_mutes, &v1::ListMutesRequest::default())
        .await?;
    let (mutes, links) = LISTING.arrange(reply.mutes.iter().map(view::Mute::new).collect(), &query)?;
    let rows = html! {
        @for mute in &mutes {
            tr {
                td.wide { (ui::short(&mute.alerts(), 300)) div.muted { (mute.scope) } }
                td { (ui::short(&mute.reason, 200)) div.muted { (mute.by) } }
                td data-label="Hidden" { (mute.hidden) }
                td data-label="Until" { (ui::time(mute.until_ms)) }
                td { (form::button("mutes/end", "", "End", &[("id", &mute.id.to_string())])) }
            }
        }
    };
    let body = match mutes.is_empty() {
        true => LISTING.empty(
            &query,
            ui::empty(
                "No alert is muted",
                html! { "An incident offers mutes when you close it as a false positive." },
            ),
        ),
        false => {
            html! { div.wrapping { (ui::table(&["Alerts", "Reason", "Hidden", "Until", "Actions"], rows)) } (links) }
        }
    };
    let body = html! { (LISTING.form(&query, "")) (body) };
    Ok(Page::new(Section::Alerts, "Mutes", "cordon alert mutes", body).live())
}

pub(super) async fn preview(State(console): State<Console>, query: Params) -> Result<Page> {
    let request = v1::GetAlertFiguresRequest {
        since_ms: 0,
        selector: selector(&query),
    };
    let reply = console
        .client()
        .call_within(view::SEARCH_TIMEOUT, Api::get_alert_figures, &request)
        .await?;
    let past = view::AlertFigures::new(&reply);
    let body = html! {
        (form::filter("mutes/new", "Preview", html! {
            @for (label, name) in LABELS.into_iter().zip(FIELDS) { (form::text(label, name, query.text(name), "")) }
        }))
        (ui::warnings(&past.mute_warnings()))
        (ui::card(&format!("Of the stored alerts, it would have hidden {}", past.alerts), ui::table(&["Rule", "Alerts", "Incidents"], html! {
            @for rule in past.rules.iter().take(ui::ROWS as usize) {
                tr { td.wide { (ui::short(&rule.title, 200)) } td { (rule.alerts) } td { (rule.incidents) } }
            }
        })))
        (ui::card("Mute what the preview shows", form::post("mutes", html! {
            @for name in FIELDS { (form::hidden(name, query.text(name))) }
            (form::required("Reason", "reason", "Muted alerts are still stored and counted, and still trigger playbooks."))
            (form::select("For", "days", "30", &DAYS))
            (form::checkbox("Hide critical alerts too. This needs the policy's approvers; without any, every mute hides them", "critical", false))
            button.primary { "Mute" }
        })))
    };
    let command = format!(
        "cordon alert mute{} --for 30d --reason REASON",
        query.flags(&FIELDS)
    );
    Ok(Page::new(Section::Alerts, "Mute alerts", command, body))
}

pub(super) async fn add(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    let request = v1::AddMuteRequest {
        selector: selector(&form),
        reason: form.required("reason")?.to_owned(),
        duration_ms: u64::from(form.number::<u16>("days")?) * 86_400_000,
        hides_critical: form.has("critical"),
        request_id: form::request_id(&form),
    };
    console.client().call(Api::add_mute, &request).await?;
    Ok(SeeOther("mutes".to_owned()))
}

pub(super) async fn end(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    let request = v1::EndMuteRequest {
        id: form.number("id")?,
        request_id: form::request_id(&form),
    };
    console.client().call(Api::end_mute, &request).await?;
    Ok(SeeOther("mutes".to_owned()))
}
