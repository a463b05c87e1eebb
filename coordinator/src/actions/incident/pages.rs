//! The texts that tell a contact of an incident. A phone's lock screen shows the first lines, so those say what has
//! happened, where, and what to do.

use engine::State;
use engine::command::attack::News;
use engine::command::incidents::IncidentVerdict;
use engine::command::mirrors::MirrorStatus;
use engine::id::AgentId;
use engine::paging::Page;
use engine::state::incidents::{Attack, Closure, Containment, Incident, WayState, describe_blindness};
use values::escape::visible;

use crate::actions::contacts::message_key;
use crate::actions::notify::Message;
use crate::actions::{Context, links};

const NAMED_MAX: usize = 5;
/// The hosts that the first line names.
const HEADLINE_HOSTS_MAX: usize = 2;
const REASONS_MAX: usize = 3;
/// The most of a verdict's reason that a message repeats.
const REASON_CHARS_MAX: usize = 300;

/// The page for a contact whose connection takes only single messages.
pub(crate) fn message(context: &Context, state: &State, due: &Page) -> Message {
    let incident = (state.incidents().get(due.incident)).expect("the pager has read this state");
    Message {
        to: due.to.clone(),
        severity: Some(severity(incident).to_owned()),
        text: page(state, incident, due.call.contact > 0),
        key: message_key(context, &format!("{}-{}", incident.id, due.call.round), &due.to),
        run: None,
        link: links::incident(state, incident.id),
        buttons: Vec::new(),
    }
}

pub(super) fn severity(incident: &Incident) -> &'static str {
    ["critical", "high", "medium", "low"][incident.urgency()]
}

/// `is_escalated`: another contact was paged first.
pub(super) fn page(state: &State, incident: &Incident, is_escalated: bool) -> String {
    let sightings = &incident.attack.sightings;
    let news = if is_escalated {
        "is not acknowledged"
    } else if !sightings.returns.is_empty() {
        "may have its intruder back"
    } else if !sightings.blind.is_empty() {
        "has hosts that its watch cannot see"
    } else if incident.round_of_calls() > 1 {
        "has got worse"
    } else {
        "is open"
    };
    text(state, incident, news)
}

/// The incident as it stands now, for the first message of its thread.
pub(super) fn summary(state: &State, incident: &Incident) -> String {
    if let Some(closure) = &incident.closure {
        let headline = headline(incident, "is closed", &hosts(state, incident));
        return format!("{}\n{}", visible(&headline), closure_note(incident, closure));
    }
    match (
        state.containment(incident, state.now()),
        incident.acknowledged_by(),
    ) {
        (Some(Containment::Contained), _) => text(state, incident, "is contained"),
        (_, Some(person)) => text(state, incident, &format!("is acknowledged by {person}")),
        _ => page(state, incident, false),
    }
}

/// What has happened to an incident whose mirror had another status.
pub(super) fn status_note(incident: &Incident, before: MirrorStatus) -> String {
    let person = incident.acknowledged_by().map_or("somebody", String::as_str);
    match &incident.closure {
        Some(closure) => closure_note(incident, closure),
        None if before == MirrorStatus::Closed => {
            format!("{} is open again, and {person} has it.", incident.id)
        }
        None => format!("Acknowledged by {person}."),
    }
}

fn closure_note(incident: &Incident, closure: &Closure) -> String {
    let verdict = closure.verdict.as_str().replace('_', " ");
    let mut note = match closure.by.strip_prefix("operator/") {
        Some(person) => format!("Closed as {verdict} by {person}"),
        None => format!("Closed as {verdict}"),
    };
    if !closure.reason.is_empty() {
        note += &format!(
            ": {}",
            values::shorten(closure.reason.trim_end_matches('.'), REASON_CHARS_MAX)
        );
    }
    let may_be_attack = matches!(
        closure.verdict,
        IncidentVerdict::TruePositive | IncidentVerdict::Inconclusive
    );
    let has_no_response = !incident.attack.hosts().is_empty() && incident.attack.response.is_none();
    if may_be_attack && has_no_response && incident.drill.is_none() {
        note += ". No plan was carried out, so the intruder may still be there";
    }
    visible(&note) + "."
}

fn headline(incident: &Incident, news: &str, hosts: &[&str]) -> String {
    let line = format!(
        "{} (P{}) {news}: {}",
        incident.id,
        incident.urgency() + 1,
        incident.title
    );
    match hosts.len() {
        _ if hosts.iter().all(|host| incident.title.contains(host)) => line,
        1..=HEADLINE_HOSTS_MAX => format!("{line} (on {})", hosts.join(", ")),
        all => format!("{line} (on {all} hosts)"),
    }
}

fn hosts<'a>(state: &'a State, incident: &'a Incident) -> Vec<&'a str> {
    let mut hosts = Vec::from_iter(
        incident
            .alerts
            .iter()
            .flat_map(|alerts| alerts.group.names("host")),
    );
    if hosts.is_empty() {
        hosts.extend(state.hosts_of_incident(incident).into_iter().map(AgentId::as_str));
    }
    for reached in incident.attack.hosts() {
        if !hosts.contains(&reached.as_str()) {
            hosts.push(reached.as_str());
        }
    }
    hosts
}

fn text(state: &State, incident: &Incident, news: &str) -> String {
    let hosts = hosts(state, incident);
    let mut lines = vec![headline(incident, news, &hosts)];
    if incident.drill.is_some() {
        // The story would call the agent's own service the way in, because the agent has planted the test implant.
        lines.push("This is a drill. Nobody needs to act, and the incident closes by itself.".to_owned());
        lines.extend(
            links::incident(state, incident.id).map(|link| format!("To open {}: {link}", incident.id)),
        );
    } else {
        let added = incident.attention.iter().flat_map(|attention| &attention.news);
        lines.extend(added.map(News::describe).map(|news| format!("New: {news}.")));
        // The title may be older, or a person's.
        let critical = incident
            .rows()
            .iter()
            .rfind(|row| row.severity >= triage::CRITICAL && incident.round_of_calls() > 1);
        lines.extend(critical.map(|row| format!("Newest critical alert: {} ({})", row.title, row.place())));
        lines.push(next_step(state, incident));
        lines.extend(details(state, incident, hosts));
    }
    // Intruders write parts of alerts, and must not add lines.
    Vec::from_iter(lines.iter().map(|line| visible(line))).join("\n")
}

/// Whether Cordon has noticed an intrusion, and no plan has run yet.
fn awaits_plan(incident: &Incident) -> bool {
    !incident.attack.signals.is_empty() && incident.attack.response.is_none()
}

fn next_step(state: &State, incident: &Incident) -> String {
    let id = incident.id;
    match (links::incident(state, id), awaits_plan(incident)) {
        (Some(link), true) => format!("To read what happened, and end it with one plan: {link}"),
        (Some(link), false) => format!("To open {id}: {link}"),
        (None, true) => format!("To end it with one plan: cordon incident contain {id}"),
        (None, false) => format!("To read it: cordon incident show {id}"),
    }
}

fn details(state: &State, incident: &Incident, hosts: Vec<&str>) -> Vec<String> {
    let mut lines = Vec::from_iter(story_line(incident));
    let returns = incident.attack.sightings.returns.iter().rev();
    lines.extend(returns.take(REASONS_MAX).map(|(_, sign)| sign.clone()));
    if incident.watch(state.now()).is_some() {
        lines.extend(describe_blindness(&incident.attack.sightings.blind));
        let ways = state.ways_back(incident, state.now()).into_iter();
        let open = ways.filter(|way| way.status == WayState::Open).take(REASONS_MAX);
        lines.extend(open.map(|way| format!("Open way back: {}", way.text)));
    }
    let names = |kind| {
        incident
            .alerts
            .as_ref()
            .map(|alerts| alerts.group.names(kind))
            .unwrap_or_default()
    };
    for (label, names) in [
        ("Hosts", hosts),
        ("Containers", names("container")),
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
    let reasons = incident
        .alerts
        .iter()
        .flat_map(|alerts| &alerts.assessment.reasons);
    lines.extend(
        reasons
            .take(REASONS_MAX)
            .map(|reason| format!("Why: {}", reason.in_plain_words())),
    );
    lines.extend(hold_lines(state, incident));
    if incident.acknowledged_by().is_none() {
        lines.push(format!("To acknowledge it: cordon incident ack {}", incident.id));
    }
    lines
}

/// How the intruder came in, what they did, and where they went.
fn story_line(incident: &Incident) -> Option<String> {
    let Attack { summary, .. } = &incident.attack;
    let hosts = Vec::from_iter(incident.attack.hosts().iter().map(AgentId::as_str));
    let reached = match hosts.len() {
        0 => String::new(),
        1 => format!(" So far they were seen only on {}.", hosts[0]),
        2..=NAMED_MAX => format!(" They have reached {}.", hosts.join(", ")),
        all => format!(
            " They have reached {} and {} more hosts.",
            hosts[..NAMED_MAX].join(", "),
            all - NAMED_MAX
        ),
    };
    (!summary.is_empty()).then(|| format!("{summary}{reached}"))
}

/// What Cordon has done by itself about an intrusion that it has noticed.
fn hold_lines(state: &State, incident: &Incident) -> Vec<String> {
    let (attack, mut lines) = (&incident.attack, Vec::new());
    if !awaits_plan(incident) {
        return lines;
    }
    for hold in attack
        .holds
        .iter()
        .filter(|hold| !hold.pids.is_empty())
        .take(REASONS_MAX)
    {
        lines.push(hold.describe());
        lines.extend(hold.run.map(|run| {
            let page = state.console_url().map(|url| format!("{url}/runs/{run} or "));
            format!(
                "To undo that: {}cordon run cancel {run} --rollback --reason WHY",
                page.unwrap_or_default()
            )
        }));
    }
    lines
}
