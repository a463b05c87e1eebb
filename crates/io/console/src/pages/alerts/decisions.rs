//! What the triggers decided, as the audit has it.

use client::view::AuditRecord;
use maud::{Markup, html};
use proto::v1::ListAuditRequest;

use crate::{
    error::Result,
    pages::audit,
    params::Params,
    state::Console,
    ui::{self, Tone},
};

/// The records of triggers that fired.
pub(super) fn filter() -> ListAuditRequest {
    ListAuditRequest {
        action: "trigger.fire".to_owned(),
        ..ListAuditRequest::default()
    }
}

pub(super) async fn show(console: &Console, query: &Params) -> Result<Markup> {
    let mut listing = audit::listing(super::PATH);
    // Of the audit's columns, this table has only the time.
    listing.orders = &listing.orders[..1];
    let (records, links) = audit::read(console, &filter(), super::PATH, query).await?;
    Ok(html! {
        (listing.form(query, "view"))
        @if records.is_empty() {
            (listing.empty(query, ui::empty("No trigger has fired.", html! { "See what the " a href="alerts?view=triggers" { "triggers" } " listen to." })))
        } @else {
            (ui::table(&["Time", "Decision"], html! {
                @for record in &records { tr { td { (ui::time(record.at_ms)) } td.wide.prose { (outcome(record)) } } }
            }))
        }
        (links)
    })
}

/// The run that a trigger started, or why it started none.
pub(super) fn outcome(record: &AuditRecord) -> Markup {
    let (detail, trigger) = (record.detail.value(), super::trigger_link(&record.subject));
    html! {
        @if let Some(run) = detail["run"].as_str() {
            p { (ui::status("started")) " run " (ui::run(run)) " by " (trigger) }
        } @else if detail["dropped"].is_string() {
            p { (ui::badge(Tone::Warn, "dropped")) " by " (trigger) ": " (ui::prose(&ui::value(&detail["dropped"], 300))) }
        } @else {
            p { (ui::status("refused")) " for " (trigger) ": " (ui::prose(&ui::value(&detail["refused"], 300))) }
        }
    }
}
