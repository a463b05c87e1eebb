//! Where the intruder has been, what they have left, and which other alerts are about them.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::trace::Certainty::{self, Inferred};
use catalogue::trace::{Indicator, IndicatorKind, Traced, Verdict, Visit};

use crate::actors::{Actor, Who};
use crate::classify::{is_code, is_public};
use crate::fleet::{Fleet, moment};
use crate::host::{RowId, mentions};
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

impl Fleet {
    /// `actors` are in the order of their arrival. Those who came the same way share a visit.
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
                address: self.address_of(actor).map(sentence),
                from_host: (from_host.filter(|host| *host != actor.host))
                    .map(|host| self.hosts[host].id.clone()),
                began: moment(began_ms),
                ended: moment(ended_ms),
                certainty: intrusion.actors[actor],
            };
            let is_same_way = |known: &&mut Visit| {
                (&known.host, &known.account, &known.address) == (&visit.host, &visit.account, &visit.address)
            };
            match visits.iter_mut().find(is_same_way) {
                Some(known) => {
                    known.ended = visit.ended.max(known.ended.clone());
                    known.certainty = visit.certainty.max(known.certainty);
                }
                None => visits.push(visit),
            }
        }
        visits
    }

    pub(crate) fn indicators(&self, intrusion: &Intrusion) -> Vec<Indicator> {
        let addresses = self.outside_addresses(intrusion).into_keys();
        let mut all = BTreeSet::from_iter(addresses.map(|address| Indicator {
            kind: IndicatorKind::Address,
            value: address.to_owned(),
            host: None,
        }));
        for actor in intrusion.actors.keys() {
            let host = &self.hosts[actor.host];
            let accounts = self
                .added_accounts(actor)
                .into_iter()
                .map(|name| (IndicatorKind::Account, name));
            let files = self.planted_files(actor).into_iter();
            let files = files.map(|id| (IndicatorKind::File, host.rows[id].text.as_str()));
            all.extend(accounts.chain(files).map(|(kind, value)| Indicator {
                kind,
                value: sentence(value),
                host: Some(host.id.clone()),
            }));
        }
        Vec::from_iter(all)
    }

    /// The public addresses that the intruder has come from or has named. Anybody may ping a well-known server, so a
    /// command alone does not make an address theirs.
    pub(crate) fn outside_addresses<'a>(&'a self, intrusion: &'a Intrusion) -> BTreeMap<&'a str, Certainty> {
        let mut all = BTreeMap::new();
        for (actor, certainty) in &intrusion.actors {
            let deeds = self.deeds(actor).into_iter();
            let named = deeds.flat_map(|id| mentions(&self.hosts[actor.host].rows[id]));
            let named = named.map(|word| {
                (
                    word,
                    if self.suspects.contains(word) {
                        *certainty
                    } else {
                        Inferred
                    },
                )
            });
            for (address, certainty) in named.chain(self.address_of(actor).map(|own| (own, *certainty))) {
                if is_public(address) && !self.has_address(address) {
                    let known = all.entry(address).or_insert(certainty);
                    *known = certainty.max(*known);
                }
            }
        }
        all
    }

    pub(crate) fn added_accounts(&self, actor: &Actor) -> BTreeSet<&str> {
        let deeds = self
            .deeds(actor)
            .into_iter()
            .map(|id| &self.hosts[actor.host].rows[id]);
        let added = deeds.filter(|row| row.kind == "account" && row.text.starts_with("new user"));
        added.filter_map(|row| row.target.as_deref()).collect()
    }

    /// The new files of an actor that run, start something or give rights. Keys are followed one by one instead.
    pub(crate) fn planted_files(&self, actor: &Actor) -> Vec<RowId> {
        let mut deeds = self.deeds(actor);
        deeds.retain(|id| {
            self.hosts[actor.host].rows[*id].kind == "file_created" && self.is_way_back(actor, *id)
        });
        deeds
    }

    /// Whether a file that an actor has written could let them in again.
    pub(crate) fn is_way_back(&self, actor: &Actor, id: RowId) -> bool {
        let file = &self.hosts[actor.host].rows[id];
        !file.text.contains("/.ssh/") && (is_code(file) || !self.signs_of_row(actor, id).is_empty())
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

    fn address_of<'a>(&'a self, actor: &'a Actor) -> Option<&'a str> {
        match &actor.who {
            Who::Session(login) => self.hosts[actor.host].rows[*login].remote_address.as_deref(),
            Who::Client(address) => Some(address),
            Who::Job(_) | Who::Service(_) => None,
        }
    }
}
