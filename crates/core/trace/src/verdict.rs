//! Decides between an intrusion, an ordinary explanation, and not knowing.
//!
//! Neither an unusual origin nor an admin's work makes an intrusion: people travel, and admins add accounts. It takes
//! both, or something that only intruders do.

use std::collections::BTreeSet;

use catalogue::table::timeline::EventKind;
use catalogue::trace::Verdict;

use crate::actors::{Actor, Who};
use crate::classify::is_public;
use crate::fleet::Fleet;
use crate::host::{file_name, words};
use crate::leads::{Candidate, Lead};
use crate::signs::{Sign, are_convincing};
use crate::spread::Intrusion;
use crate::{MINUTE, SECOND};

/// The most leads that are followed.
const LEADS_MAX: usize = 20;

/// The verdict, and whom it is about.
pub(crate) struct Judgement {
    pub verdict: Verdict,
    /// The intruder, or whoever explains the leads, or whoever could not be cleared.
    pub intrusion: Intrusion,
    pub signs: BTreeSet<Sign>,
    /// For `unknown`: whether `intrusion` has an origin that is not the team's.
    pub is_suspect: bool,
}

/// What one candidate turns out to be. The gravest comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Finding {
    Intruder,
    Suspect,
    /// It has come an unusual way, and nothing that it has done is known.
    Stranger,
    Ordinary,
    /// It has nothing to do with the lead.
    Bystander,
}

pub(crate) fn judge(fleet: &Fleet, leads: &[Lead]) -> Judgement {
    if leads.len() > LEADS_MAX {
        fleet.reach_limit(format!("{LEADS_MAX} alerts were followed"));
    }
    let (mut found, mut is_all_explained) = (Vec::<(Finding, Intrusion)>::new(), !leads.is_empty());
    for lead in leads.iter().take(LEADS_MAX) {
        let (mut is_explained, candidates) = (false, fleet.candidates(lead));
        let is_tied = candidates.iter().any(|candidate| candidate.tie.is_some());
        for candidate in candidates {
            let known = found.iter_mut().find(|(finding, known)| {
                *finding == Finding::Intruder && known.actors.contains_key(&candidate.actor)
            });
            if let Some((_, known)) = known {
                known.add_actor(candidate.actor.clone(), candidate.certainty());
                continue;
            }
            let (finding, intrusion) = fleet.weigh(lead, &candidate, is_tied);
            is_explained |= finding == Finding::Ordinary;
            found.push((finding, intrusion));
        }
        is_all_explained &= is_explained;
    }
    let gravest = found
        .iter()
        .map(|(finding, _)| *finding)
        .min()
        .unwrap_or(Finding::Bystander);
    let mut intrusion = Intrusion::default();
    for (_, part) in found
        .into_iter()
        .filter(|(finding, _)| *finding == gravest && gravest != Finding::Bystander)
    {
        for (actor, certainty) in part.actors {
            intrusion.add_actor(actor, certainty);
        }
        intrusion.lost.extend(part.lost);
    }
    Judgement {
        verdict: match gravest {
            Finding::Intruder => Verdict::Intrusion,
            Finding::Ordinary if is_all_explained => Verdict::Explained,
            _ => Verdict::Unknown,
        },
        signs: fleet.all_signs(&intrusion),
        is_suspect: matches!(gravest, Finding::Suspect | Finding::Stranger),
        intrusion,
    }
}

impl Fleet {
    /// `is_tied`: some candidate has what the lead names.
    fn weigh(&self, lead: &Lead, candidate: &Candidate, is_tied: bool) -> (Finding, Intrusion) {
        let (chain, mut intrusion) = (
            self.chain(candidate.actor.clone(), candidate.certainty()),
            Intrusion::default(),
        );
        intrusion.add(&chain);
        intrusion.actors.keys().for_each(|actor| self.look_closer(actor));
        let (is_ordinary, mut signs) = (self.is_ordinary(&chain), self.all_signs(&intrusion));
        let is_cause =
            candidate.tie.is_some() || (!is_tied && self.fits(lead, &candidate.actor, is_ordinary));
        // A visitor of a web page is no suspect for that.
        let is_idle = signs.is_empty()
            && lead.containers.is_empty()
            && chain.actors.len() == 1
            && matches!(chain.root().who, Who::Client(_) | Who::Service(_));
        if is_idle || (signs.is_empty() && !is_cause && (is_ordinary || is_tied)) {
            return (Finding::Bystander, intrusion);
        }
        if !is_ordinary || signs.iter().any(|sign| sign.is_strong()) {
            // Somebody who was only there at the time must not inherit the deeds of the alert's address.
            let addresses = if candidate.tie.is_some() {
                &lead.addresses[..]
            } else {
                &[]
            };
            self.spread(&mut intrusion, addresses);
            signs = self.all_signs(&intrusion);
        }
        let strong = signs.iter().filter(|sign| sign.is_strong()).count();
        let weak = signs.len() - strong;
        let finding = match is_ordinary {
            false if are_convincing(&signs) => Finding::Intruder,
            // Somebody may have taken over an admin's own computer.
            true if strong >= 2 || (strong == 1 && weak >= 2) => Finding::Intruder,
            _ if !is_cause && is_tied && strong == 0 => Finding::Bystander,
            false if !is_cause && signs.is_empty() => Finding::Stranger,
            false => Finding::Suspect,
            true if strong == 1 || weak >= 3 => Finding::Suspect,
            true if is_cause => Finding::Ordinary,
            true => Finding::Bystander,
        };
        (finding, intrusion)
    }

    fn all_signs(&self, intrusion: &Intrusion) -> BTreeSet<Sign> {
        let mut signs = BTreeSet::from_iter(intrusion.actors.keys().flat_map(|actor| self.signs(actor)));
        // No service has a reason to log in to another host at a stranger's request.
        let has = |is_kind: fn(&Who) -> bool| intrusion.actors.keys().any(|actor| is_kind(&actor.who));
        let is_started_by_client = |actor: &Actor| {
            matches!(actor.who, Who::Session(_))
                && matches!(
                    self.origin(actor),
                    crate::origin::Origin::Actor(
                        Actor {
                            who: Who::Client(_),
                            ..
                        },
                        _
                    )
                )
        };
        if has(|who| matches!(who, Who::Client(_))) && intrusion.actors.keys().any(is_started_by_client) {
            signs.insert(Sign::ControlsService);
        }
        let accounts = intrusion.actors.keys().filter_map(|actor| match actor.who {
            Who::Session(login) if !self.is_habit(actor.host, login) => {
                self.hosts[actor.host].rows[login].user.as_ref()
            }
            _ => None,
        });
        signs.extend((BTreeSet::from_iter(accounts).len() > 1).then_some(Sign::UsesSeveralAccounts));
        // A log that vanished during a session has no other record of who did it.
        for actor in intrusion
            .actors
            .keys()
            .filter(|actor| !self.cleared_during(actor).is_empty())
        {
            signs.extend(matches!(actor.who, Who::Session(_)).then_some(Sign::ClearsLogs));
        }
        signs
    }

    /// The logs that were cleared while a session lasted, and that no other actor is known to have cleared.
    pub(crate) fn cleared_during(&self, actor: &Actor) -> Vec<usize> {
        let (from_ms, to_ms) = self.span(actor);
        let cleared = self.hosts[actor.host].between(EventKind::LogCleared, from_ms, to_ms + 5 * SECOND);
        let cleared =
            cleared.filter(|(id, row)| row.user.is_none() && self.author(actor.host, *id).is_none());
        cleared
            .filter(|(id, _)| {
                matches!(actor.who, Who::Session(_)) && !self.hosts[actor.host].innocent.contains(id)
            })
            .map(|(id, _)| id)
            .collect()
    }

    /// Whether an actor has done something just before an alert that an alert could be about. To clear the
    /// alert, ordinary work must be of the alert's kind, and the alert must name no outside address.
    fn fits(&self, lead: &Lead, actor: &Actor, is_ordinary: bool) -> bool {
        let (host, Some(time_ms)) = (&self.hosts[actor.host], lead.time_ms) else {
            return false;
        };
        if is_ordinary
            && lead
                .addresses
                .iter()
                .any(|address| is_public(address) && !self.has_address(address))
        {
            return false;
        }
        let title = lead.title.as_deref().unwrap_or_default().to_ascii_lowercase();
        let runs = host
            .between(EventKind::Job, time_ms - 2 * MINUTE, time_ms + SECOND)
            .map(|(id, _)| id);
        let runs = runs.chain(self.timer_runs(actor.host, time_ms - 2 * MINUTE, time_ms + MINUTE));
        let runs = runs.filter(|id| {
            self.author(actor.host, *id)
                .is_some_and(|tie| tie.who == actor.who)
        });
        self.deeds(actor).into_iter().chain(runs).any(|id| {
            let row = &host.rows[id];
            let is_near =
                row.untimed.is_some() || (time_ms - 5 * MINUTE..=time_ms + 5 * SECOND).contains(&row.time_ms);
            let is_in_title =
                |word: &str| word.len() >= 4 && words(&title).map(file_name).any(|own| own == word);
            is_near
                && (words(&row.text)
                    .map(file_name)
                    .chain([row.kind.as_str()])
                    .any(is_in_title)
                    || self
                        .signs_of_row(actor, id)
                        .iter()
                        .any(|sign| !is_ordinary || sign.is_topic_of(&title)))
        })
    }
}
