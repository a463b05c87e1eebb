//! The gaps in a cluster's settings, contacts and sources.

use catalogue::readiness::{Answer, Gap, Kind};

use super::Observed;

pub(super) fn gaps(observed: &Observed) -> Vec<Gap> {
    let reaches_somebody = observed.contacts.iter().any(|contact| contact.works);
    let conditions = [
        (Kind::NoHosts, observed.hosts.is_empty()),
        (Kind::Stopped, observed.is_stopped),
        (Kind::TriageOff, !observed.is_triage_on),
        (Kind::NoticingOff, !observed.is_noticing_on),
        (Kind::NoContact, !reaches_somebody),
        (Kind::NoHeartbeat, !observed.has_heartbeat),
        (Kind::RegularCheckOff, observed.is_regular_check_disabled),
    ];
    let mut gaps = Vec::new();
    for (kind, holds) in conditions {
        if holds {
            gaps.push(Gap::new(kind));
        }
    }
    gaps.extend(Gap::of(Kind::NoService, &observed.not_started_at_boot));
    let mutes = &observed.blinding_mutes;
    if let Some(mut gap) = Gap::of(
        Kind::IntrusionsMuted,
        mutes.iter().map(|mute| format!("mute {}", mute.id)),
    ) {
        if mutes.iter().any(|mute| mute.hides_all) {
            gap.answer = Answer::No;
        }
        gaps.push(gap);
    }
    let broken = observed.contacts.iter().filter(|contact| !contact.works);
    gaps.extend(Gap::of(
        Kind::BrokenContact,
        broken.map(|contact| &contact.recipient),
    ));
    gaps.extend(Gap::of(Kind::SilentSource, &observed.silent_sources));
    gaps.extend(Gap::of(Kind::SilentHook, &observed.silent_hooks));
    gaps.extend(Gap::of(Kind::UnreadyPlaybook, &observed.unready_playbooks));
    for warning in &observed.team_warnings {
        gaps.push(Gap::new(Kind::Approvers).because(warning));
    }
    gaps
}
