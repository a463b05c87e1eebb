//! The gaps in a cluster's settings, contacts and sources.

use proto::v1::ConfiguredConnection;

use super::{Gap, Kind, Observed, WEEK_MS};

pub(super) fn gaps(observed: &Observed) -> Vec<Gap> {
    let triage = &observed.triage;
    let contacts = match triage.contacts.is_empty() {
        true => &observed.approval_recipients,
        false => &triage.contacts,
    };
    let works = |connection: &&ConfiguredConnection| connection.problem.is_empty();
    // A line in the coordinator's log wakes nobody.
    let people = contacts.iter().filter(|to| !to.starts_with("log:"));
    let reaches_somebody = people
        .clone()
        .any(|to| connections_of(observed, to).iter().any(works));
    let broken = people.filter(|to| {
        let connections = connections_of(observed, to);
        connections.is_empty() || !connections.iter().all(works)
    });
    let conditions = [
        (Kind::NoHosts, observed.agents.is_empty()),
        (Kind::Stopped, observed.is_stopped),
        (Kind::TriageOff, !triage.on),
        (
            Kind::NoticingOff,
            triage.notices.as_ref().is_none_or(|notices| !notices.on),
        ),
        (Kind::NoContact, !reaches_somebody),
        (Kind::RegularCheckOff, observed.is_regular_check_disabled),
    ];
    let mut gaps = Vec::from_iter(
        conditions
            .into_iter()
            .filter(|(_, holds)| *holds)
            .map(|(kind, _)| Gap::new(kind)),
    );
    gaps.extend(Gap::of(Kind::BrokenContact, broken));

    let sources = observed
        .sources
        .iter()
        .filter(|source| source.events == 0 || source.hosts_following < source.hosts_chosen.max(1));
    gaps.extend(Gap::of(Kind::SilentSource, sources.map(|source| &source.name)));
    let week_ago_ms = observed.now_ms.saturating_sub(WEEK_MS);
    let hooks = observed
        .hooks
        .iter()
        .filter(|hook| hook.last_event_at_ms.is_none_or(|at_ms| at_ms < week_ago_ms));
    gaps.extend(Gap::of(Kind::SilentHook, hooks.map(|hook| &hook.name)));
    gaps.extend(Gap::of(Kind::UnreadyPlaybook, &observed.unready_playbooks));
    gaps.extend(
        observed
            .team_warnings
            .iter()
            .map(|warning| Gap::new(Kind::Approvers).because(warning)),
    );
    gaps
}

/// The connections among which the coordinator chooses for a recipient.
fn connections_of<'a>(observed: &'a Observed, recipient: &str) -> Vec<&'a ConfiguredConnection> {
    let fits = |connection: &&ConfiguredConnection| match recipient.split_once(':').unwrap_or_default() {
        ("webhook", name) => connection.name == name,
        ("email", _) => connection.kind == "smtp",
        (channel, _) => connection.kind.split('-').next() == Some(channel),
    };
    observed.connections.iter().filter(fits).collect()
}
