//! The buttons that close gaps. The kind of a gap chooses its button, and never its words or its commands.

use std::collections::BTreeSet;

use adhoc::{
    check::{self, regular},
    hosts::Selection,
    readiness::Kind,
};
use axum::{Router, extract::State, routing::post};
use client::Api;
use maud::{Markup, html};
use proto::v1;

use super::PATH;
use crate::{
    error::{Error, Result},
    page::SeeOther,
    pages::{hosts, settings},
    params::Params,
    state::Console,
    ui::form,
};

/// As `cordon setup` arms it.
const CHECK_EVERY_MS: u64 = 6 * 3_600_000;

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/readiness/triage", post(turn_on_triage))
        .route("/readiness/noticing", post(turn_on_noticing))
        .route("/readiness/enable-check", post(enable_check))
        .route("/readiness/arm-check", post(arm_check))
}

/// A button that changes the setting, or that leads to its form. Empty: the fix is not in the console.
pub(super) fn button(kind: Kind) -> Markup {
    let change = |name: &str, words| form::button(&format!("{PATH}/{name}"), "primary", words, &[]);
    let open = |address: &str, words: &str| html! { a.button href=(address) { (words) } };
    match kind {
        Kind::TriageOff => change("triage", "Turn on triage"),
        Kind::NoticingOff => change("noticing", "Turn on noticing"),
        Kind::RegularCheckOff => change("enable-check", "Enable the regular check"),
        Kind::NoRegularCheck => change("arm-check", "Check all hosts every six hours"),
        Kind::Stopped => open("stop", "Open the emergency stop"),
        Kind::IntrusionsMuted => open("mutes", "Open the mutes"),
        Kind::NoContact => open("settings", "Choose who is told"),
        Kind::Approvers => open("people", "Choose approvers"),
        Kind::BrokenContact | Kind::OldBackup => open("connections", "Open the connections"),
        Kind::NoHeartbeat => open("connection?kind=heartbeat", "Add a heartbeat"),
        Kind::NoBackup => open("connection?kind=backup", "Schedule backups"),
        Kind::NoHosts | Kind::NoAgent | Kind::LoginWithoutAgent => open(hosts::add::PATH, "Add a host"),
        Kind::Unconfirmed => open(hosts::add::PATH, "Confirm hosts"),
        _ => html! {},
    }
}

async fn turn_on_triage(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    let change = v1::SetTriageRequest {
        on: Some(true),
        ..Default::default()
    };
    set_triage(&console, &form, change).await
}

async fn turn_on_noticing(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    set_triage(&console, &form, settings::noticing_switched(true)).await
}

async fn set_triage(console: &Console, form: &Params, mut change: v1::SetTriageRequest) -> Result<SeeOther> {
    change.request_id = form::request_id(form);
    console.client().call(Api::set_triage, &change).await?;
    Ok(SeeOther(PATH.to_owned()))
}

async fn enable_check(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    let client = &mut *console.client();
    let trigger = regular::trigger(client).await?;
    let trigger =
        trigger.ok_or_else(|| Error::not_found("there is no regular check", "open Readiness again"))?;
    let request = v1::SetTriggerRequest {
        id: trigger.id,
        enabled: true,
        reason: String::new(),
        request_id: form::request_id(&form),
    };
    client.call(Api::set_trigger, &request).await?;
    Ok(SeeOther(PATH.to_owned()))
}

async fn arm_check(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    let client = &mut *console.client();
    let published = client
        .call(Api::list_playbooks, &v1::ListPlaybooksRequest::default())
        .await?;
    // One click must not discard the hosts, the period and the checks that somebody has chosen.
    if published
        .playbooks
        .iter()
        .any(|playbook| playbook.name == regular::PLAYBOOK)
    {
        return Err(Error::invalid(
            "there is a regular check already, with a choice of hosts and options of its own",
            "`cordon check --all --every 6h` replaces it",
        ));
    }
    let options = check::Options {
        checks: None,
        kind_label: "role".to_owned(),
        since_baseline: false,
        alert: true,
        wait_offline_ms: None,
    };
    let schedule = regular::schedule(CHECK_EVERY_MS)?;
    let request = v1::PublishPlaybookRequest {
        playbook_yaml: regular::playbook(&options, &Selection::default(), &BTreeSet::new(), &schedule, 1),
        note: "armed in the console".to_owned(),
        request_id: form::request_id(&form),
    };
    client.call(Api::publish_playbook, &request).await?;
    Ok(SeeOther(PATH.to_owned()))
}
