//! Tells one contact after the other of an incident, until somebody acknowledges it.

use std::collections::BTreeSet;
use std::time::Duration;

use engine::command::incidents::IncidentId;
use engine::command::triage::{Call, TRIAGE_LEVEL, TriageCommand};
use engine::limits::NOTIFY_MS_DEFAULT;
use engine::state::incidents::Incident;
use engine::{State, Timestamp};
use futures::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::sleep;
use values::escape::visible;

use super::{FAILURE_PAUSE, PAUSE};
use crate::actions::Context;
use crate::actions::links;
use crate::actions::notify::{self, Message};

/// Messages that are under way at once.
const CALLS_MAX: usize = 32;
/// After so many failures the next contact is told. The last one is tried until it answers.
const TRIES_MAX: u32 = 3;
const RETRY_PAUSE: Duration = Duration::from_secs(30);
const NAMED_MAX: usize = 5;
const REASONS_MAX: usize = 3;
/// How long `status` mentions lost events.
const MISSED_NEWS_MS: u64 = 86_400_000;

struct DueCall {
    incident: IncidentId,
    call: Call,
    to: String,
    is_last: bool,
    severity: &'static str,
    text: String,
}

/// Never returns.
pub(super) async fn keep_calling(context: &Context) {
    let (mut busy, mut calls) = (BTreeSet::new(), FuturesUnordered::new());
    loop {
        for due in due_calls(context, &busy) {
            busy.insert(due.incident);
            calls.push(tell(context, due));
        }
        tokio::select! {
            Some(id) = calls.next() => { busy.remove(&id); }
            () = sleep(2 * PAUSE) => {}
        }
    }
}

/// For `status`: why alerts become no incidents, or nobody hears of them.
pub(crate) fn warnings(context: &Context) -> Vec<String> {
    let state = context.control.local(State::clone);
    let triage = state.triage();
    if !triage.settings.is_on {
        let when = if state.feature_level() < TRIAGE_LEVEL {
            ", once all coordinators run this version"
        } else {
            ""
        };
        return vec![format!(
            "off, so alerts become no incidents: `cordon alert configure --on` turns it on{when}"
        )];
    }
    let is_recent = |at: &Timestamp| at.plus_ms(MISSED_NEWS_MS) > context.control.raft().now();
    let mut warnings = Vec::from_iter(triage.stalled.iter().map(|why| format!("stalled: {why}")));
    warnings.extend(
        triage
            .missed_at
            .filter(is_recent)
            .map(|at| format!("at {at} it passed over events that no coordinator had")),
    );
    for to in &triage.settings.contacts {
        warnings.extend(
            notify::route(&context.connections(), to)
                .err()
                .map(|error| format!("cannot tell {to}: {}", error.message)),
        );
    }
    if state
        .incidents()
        .open()
        .any(|one| one.alerts.is_some() && contacts(context, &state, one).is_empty())
    {
        warnings.push(
            "nobody is told of incidents: `cordon alert configure --contact RECIPIENT` names somebody"
                .to_owned(),
        );
    }
    warnings
}

/// Without contacts, the approvers hear of incidents with alerts. A playbook sends its own messages.
fn contacts(context: &Context, state: &State, incident: &Incident) -> Vec<String> {
    match &state.triage().settings.contacts[..] {
        [] if incident.alerts.is_some() => context.config.borrow().approvals.notify.clone(),
        named => named.to_vec(),
    }
}

/// The most urgent first.
fn due_calls(context: &Context, busy: &BTreeSet<IncidentId>) -> Vec<DueCall> {
    let (state, now) = (context.control.local(State::clone), context.control.raft().now());
    let idle = state
        .incidents()
        .open()
        .filter(|one| state.triage().settings.is_on && !busy.contains(&one.id));
    let mut due =
        Vec::from_iter(idle.filter_map(|incident| Some((incident, state.due_call(incident, now)?))));
    due.sort_by_key(|(incident, _)| (incident.urgency(), incident.id));
    let calls = due.into_iter().filter_map(|(incident, call)| {
        let contacts = contacts(context, &state, incident);
        Some(DueCall {
            incident: incident.id,
            call,
            to: contacts.get(call.contact)?.clone(),
            is_last: call.contact + 1 == contacts.len(),
            severity: ["critical", "high", "medium", "low"][incident.urgency()],
            text: text(&state, incident, call),
        })
    });
    calls.take(CALLS_MAX - busy.len()).collect()
}

async fn tell(context: &Context, due: DueCall) -> IncidentId {
    let DueCall {
        incident,
        call,
        to,
        is_last,
        severity,
        text,
    } = due;
    let key = format!(
        "{}/{incident}-{}/{}",
        context.config.borrow().cluster,
        call.round,
        call.contact
    );
    let mut error = None;
    for tries in 0..TRIES_MAX {
        sleep(FAILURE_PAUSE * tries).await;
        let message = Message {
            to: to.clone(),
            severity: Some(severity.to_owned()),
            text: text.clone(),
            key: key.clone(),
            run: None,
            link: context.control.local(|state| links::incident(state, incident)),
        };
        let sending = notify::send_within(
            Duration::from_millis(NOTIFY_MS_DEFAULT),
            context.connections(),
            message,
            key.clone(),
        );
        // An earlier leader may have sent it.
        error = context
            .outbox
            .send_once(key.clone(), true, sending)
            .await
            .err()
            .map(|error| error.message);
        if error.is_none() {
            break;
        }
    }
    if let Some(error) = error.as_ref().filter(|_| is_last) {
        tracing::warn!(%incident, to, error, "the last contact was not told of an incident yet");
        sleep(RETRY_PAUSE).await;
    } else if let Err(error) = context
        .submit(
            TriageCommand::Told {
                incident,
                call,
                to,
                error,
            }
            .into(),
        )
        .await
    {
        tracing::info!(%incident, %error, "a message about an incident was not recorded");
        sleep(FAILURE_PAUSE).await;
    }
    incident
}

fn text(state: &State, incident: &Incident, call: Call) -> String {
    let news = match call {
        Call { contact: 1.., .. } => "is not acknowledged",
        Call { round: 2.., .. } => "has got worse",
        _ => "is open",
    };
    let id = incident.id;
    let mut lines = vec![format!(
        "{id} (P{}) {news}: {}",
        incident.urgency() + 1,
        incident.title
    )];
    let names = |kind| {
        incident
            .alerts
            .as_ref()
            .map(|alerts| alerts.group.names(kind))
            .unwrap_or_default()
    };
    let mut hosts = names("host");
    if hosts.is_empty() {
        hosts.extend(
            state
                .hosts_of_incident(incident)
                .into_iter()
                .map(|host| host.as_str()),
        );
    }
    for (label, names) in [
        ("Hosts", hosts),
        ("Accounts", names("account")),
        ("Addresses", names("address")),
    ] {
        match names.len() {
            0 => {}
            1..=NAMED_MAX => lines.push(format!("{label}: {}", names.join(", "))),
            all => lines.push(format!(
                "{label}: {} and {} more",
                names[..NAMED_MAX].join(", "),
                all - NAMED_MAX
            )),
        }
    }
    // The title may be older, or a person's.
    let critical = incident
        .rows()
        .iter()
        .rfind(|row| row.severity >= triage::CRITICAL && call.round > 1);
    lines.extend(critical.map(|row| format!("Newest critical alert: {} ({})", row.title, row.place())));
    let reasons = incident
        .alerts
        .iter()
        .flat_map(|alerts| &alerts.assessment.reasons);
    lines.extend(
        reasons
            .take(REASONS_MAX)
            .map(|reason| format!("Why: {}", reason.text)),
    );
    lines.push(format!("To acknowledge it: cordon incident ack {id}"));
    // Intruders write parts of alerts, and must not add lines.
    Vec::from_iter(lines.iter().map(|line| visible(line))).join("\n") + &links::incident_line(state, id)
}
