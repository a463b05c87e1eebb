//! Where the intruder has been, and which other alerts are about them.

use catalogue::trace::{Access, IndicatorKind, Traced, Verdict, Visit};

use crate::actors::{Actor, Who};
use crate::fleet::{Fleet, moment};
use crate::leads::{DELAY_MS, Lead};
use crate::origin::Origin;
use crate::spread::Intrusion;
use crate::story::sentence;

/// Whether the alerts of another incident are about the same intrusion. All must be on hosts that the intruder has
/// reached, so that a scan of the whole fleet stays apart. One must name the intruder's address, or follow a step.
pub fn accounts_for(story: &Traced, alerts: &[Lead]) -> bool {
    let is_reached = |alert: &Lead| alert.host.iter().any(|host| story.hosts.contains(host));
    let names_intruder = |alert: &Lead| {
        (story.indicators.iter())
            .any(|one| one.kind == IndicatorKind::Address && alert.addresses.contains(&one.value))
    };
    let follows_step = |alert: &Lead| {
        alert.time_ms.is_some_and(|time_ms| {
            let before = moment(time_ms - DELAY_MS)..=moment(time_ms + 5 * crate::SECOND);
            (story.steps.iter())
                .any(|step| alert.host.as_ref() == Some(&step.host) && before.contains(&step.time))
        })
    };
    story.verdict == Verdict::Intrusion
        && alerts.iter().all(is_reached)
        && alerts
            .iter()
            .any(|alert| names_intruder(alert) || follows_step(alert))
}

/// Those who came the same way share a visit.
pub(crate) fn add_visit(visits: &mut Vec<Visit>, visit: Visit) {
    let is_same_way = |known: &&mut Visit| {
        (&known.host, &known.account, &known.address) == (&visit.host, &visit.account, &visit.address)
    };
    match visits.iter_mut().find(is_same_way) {
        Some(known) => {
            known.began = visit.began.min(known.began.clone());
            known.ended = visit.ended.max(known.ended.clone());
            known.certainty = visit.certainty.max(known.certainty);
        }
        None => visits.push(visit),
    }
}

impl Fleet {
    /// `actors` are in the order of their arrival.
    pub(crate) fn visits<'a>(
        &self,
        intrusion: &Intrusion,
        actors: impl Iterator<Item = &'a Actor>,
    ) -> Vec<Visit> {
        let mut visits = Vec::<Visit>::new();
        for actor in actors {
            let (began_ms, ended_ms) = self.span(actor);
            let from_host = match self.origin(actor) {
                Origin::Actor(Actor { host, .. }, _) | Origin::Lost(host) => Some(host),
                Origin::Outside => None,
            };
            let visit = Visit {
                host: self.hosts[actor.host].id.clone(),
                account: self.account_of(actor).map(sentence),
                access: match actor.who {
                    Who::Session(_) => Access::Login,
                    Who::Client(_) => Access::Request,
                    Who::Job(_) => Access::Job,
                    Who::Service(_) => Access::Service,
                },
                address: self.address_of(actor).map(sentence),
                from_host: (from_host.filter(|host| *host != actor.host))
                    .map(|host| self.hosts[host].id.clone()),
                began: moment(began_ms),
                ended: moment(ended_ms),
                certainty: intrusion.actors[actor],
            };
            add_visit(&mut visits, visit);
        }
        visits
    }

    /// The account as which an actor has come. Of a web server's client, the account of the server.
    pub(crate) fn account_of<'a>(&'a self, actor: &'a Actor) -> Option<&'a str> {
        let rows = &self.hosts[actor.host].rows;
        match &actor.who {
            Who::Session(id) | Who::Job(id) => rows[*id].user.as_deref(),
            Who::Service(account) => Some(account),
            Who::Client(_) => self.deeds(actor).iter().find_map(|id| rows[*id].user.as_deref()),
        }
    }

    pub(crate) fn address_of<'a>(&'a self, actor: &'a Actor) -> Option<&'a str> {
        match &actor.who {
            Who::Session(login) => self.hosts[actor.host].rows[*login].remote_address.as_deref(),
            Who::Client(address) => Some(address),
            Who::Job(_) | Who::Service(_) => None,
        }
    }
}
