//! A person decides that one finding on one host is harmless. The decision is a mute, with its approvers and its audit.

use adhoc::check;
use axum::extract::State;
use catalogue::findings::{Finding, Severity};
use checks::Dismissal;
use client::{Api, view::Run};
use maud::{Markup, html};
use proto::v1;

use crate::{
    error::{Error, Result},
    page::SeeOther,
    params::Params,
    state::Console,
    ui::{self, form},
};

/// As in `cordon check --dismiss`.
const DURATION_MS: u64 = 365 * 86_400_000;
const PLACE_CHARS_MAX: usize = 120;

pub(super) fn form(run_id: &str, finding: &Finding) -> Markup {
    let fields = html! {
        (form::hidden("run", run_id))
        (form::hidden("host", &finding.host))
        (form::hidden("finding", &finding.id))
        (form::required("Why it is harmless", "reason", "Later checks do not list it for a year, or until its content changes."))
        button { "Dismiss" }
    };
    html! {
        @if Dismissal::applies_to(finding) {
            (ui::folded(html! { "If it is harmless, dismiss it on " (finding.host) }, form::post("ask/dismiss", fields)))
        }
    }
}

pub(super) async fn dismiss(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    let client = &mut *console.client();
    let run = Run::new(&client.run_without_targets(form.required("run")?).await?);
    let judged = check::load(client, &run).await?;
    let is_meant = |one: &&Finding| {
        one.host == form.text("host") && one.id == form.text("finding") && Dismissal::applies_to(one)
    };
    let finding = judged.findings.iter().find(is_meant);
    let finding =
        finding.ok_or_else(|| Error::not_found("the check has no such finding", "load the page again"))?;
    let found = &finding.r#match;
    let request = v1::AddMuteRequest {
        selector: Some(v1::AlertSelector {
            rule: Dismissal::rule(found),
            host: finding.host.clone(),
            ..Default::default()
        }),
        reason: format!(
            "{} ({})",
            form.required("reason")?,
            values::shorten(&found.place, PLACE_CHARS_MAX)
        ),
        duration_ms: DURATION_MS,
        hides_critical: found.severity == Severity::High,
        request_id: form::request_id(&form),
    };
    client.call(Api::add_mute, &request).await?;
    Ok(SeeOther("mutes".to_owned()))
}
