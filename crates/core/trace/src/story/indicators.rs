//! The one list of what the intruder used, made, changed or started. A plan is a view of this list.
//!
//! A plan removes an indicator whose `last_link` is `recorded` unless a person objects. So that needs a record which shows
//! that the thing is the intruder's own work.

use std::collections::BTreeSet;

use catalogue::table::timeline::EventKind;
use catalogue::trace::Certainty::{self, Recorded};
use catalogue::trace::{Detail, Indicator, IndicatorKind};

use super::{Actor, Story, cut, recorded_if, sentence};
use crate::facts::{ALWAYS, Fact, Sign};
use crate::links::{Reason, Role};

/// The room for the indicators in an output, and what one needs besides its texts.
const LIST_BYTES_MAX: usize = 28 << 10;
const FIELDS_BYTES: usize = 150;
/// The most addresses that count as the servers of one implant.
const OWN_SERVERS_MAX: usize = 4;

impl<'a> Story<'_, 'a> {
    /// Each once, by kind.
    pub(super) fn indicators(&self) -> Vec<Indicator> {
        let mut all = Vec::from_iter(
            self.trail
                .facts()
                .filter(|fact| !self.graph.is_innocent(fact))
                .flat_map(|fact| self.addresses(fact)),
        );
        for actor in &self.actors {
            for fact in &actor.facts {
                all.extend(self.planted_keys(fact));
                all.extend(self.account(actor, fact).or_else(|| self.process(actor, fact)));
            }
        }
        all.extend(self.files());
        distinct(all)
    }

    /// Whether identifiers tie a fact to a login, a run or a service of the story.
    pub(super) fn is_logged(&self, fact: &'a Fact) -> bool {
        self.graph.certainty_of_actor(fact) == Recorded && self.trail.has(self.graph.actor(fact))
    }

    /// Anybody may call a well-known server, and many share the address of an office or a provider.
    fn addresses(&self, fact: &'a Fact) -> Vec<Indicator> {
        let is_call = fact.signs.contains(&Sign::CallsOutside);
        let named = self
            .facts
            .outside_addresses(fact)
            .filter(|address| !fact.is_usual() && (is_call || fact.peer.as_deref() == Some(address)));
        let indicator = |address: &str| {
            let is_alerted = self.facts.alerted_addresses.contains(address) && !self.facts.has_signals;
            let is_theirs = (is_alerted || self.has_got_in(fact) || self.calls_own_server(fact, address))
                && !self.facts.is_of_team(address);
            Indicator {
                host: None,
                ..self.indicator(fact, IndicatorKind::Address, address, recorded_if(is_theirs))
            }
        };
        named.map(indicator).collect()
    }

    /// Whether a fact is a login, the call of a planted page, or a request for which a service ran the intruder's command.
    fn has_got_in(&self, fact: &'a Fact) -> bool {
        let is_successful = |request: &'a Fact| {
            let mut effects = self.graph.effects(request).iter();
            self.graph.cause(request, Role::Means).is_some()
                || effects.any(|(effect, link)| {
                    let is_proven = link.reason == Reason::Serves && link.certainty.is_some();
                    is_proven
                        && self.trail.has(*effect)
                        && (effect.is_hostile() || self.is_intruders_work(effect))
                })
        };
        // A proxy logs the client, and the service behind it only the proxy.
        let mut records = self.graph.acts(fact.into()).chain([fact]);
        fact.kind == EventKind::Login || (fact.is_request() && records.any(is_successful))
    }

    /// Whether the intruder wrote the address out, or their own program called it. A server that a usual tool finds by its
    /// name may be a mirror or a code hoster, which the team needs too.
    fn calls_own_server(&self, fact: &'a Fact, address: &str) -> bool {
        let is_written_out = fact.written_file().is_none() && fact.text.contains(address);
        let is_by_implant =
            fact.execution().is_some() && (fact.is_hostile() || fact.signs.contains(&Sign::CallsHome));
        (is_written_out || is_by_implant) && self.is_intruders_work(fact) && !self.is_sweeping(fact)
    }

    /// Whether the command line of a fact calls so many addresses that they are probably its victims.
    fn is_sweeping(&self, fact: &'a Fact) -> bool {
        let is_same = |other: &&Fact| (other.host, &other.text) == (fact.host, &fact.text);
        let calls = self.trail.facts().filter(is_same);
        let called = BTreeSet::from_iter(calls.flat_map(|call| self.facts.outside_addresses(call)));
        called.len() > OWN_SERVERS_MAX
    }

    /// Nothing says which key of a changed file is the new one, but that one was never used before.
    pub(super) fn planted_keys(&self, file: &'a Fact) -> Vec<Indicator> {
        let keys = self
            .facts
            .on(file.host, EventKind::AuthorizedKey, ALWAYS)
            .filter(|key| file.written_file().is_some() && key.event.path() == file.event.path());
        let planted = keys.filter_map(|key| {
            let fingerprint = key.event.fingerprint()?;
            let mut uses = self.facts.mentioning(fingerprint);
            let is_new = uses
                .clone()
                .all(|other| other.kind != EventKind::Login || other.time_ms >= file.time_ms);
            let is_proven = uses.any(|other| other.kind != EventKind::SecretFile && self.trail.has(other))
                || self.has_created(file);
            is_new.then(|| Indicator {
                account: key.user.as_deref().map(sentence),
                ..self.indicator(file, IndicatorKind::Key, fingerprint, recorded_if(is_proven))
            })
        });
        planted.collect()
    }

    fn account(&self, actor: &Actor<'a>, change: &'a Fact) -> Option<Indicator> {
        let name = change.changed_account()?;
        let is_new = actor
            .facts
            .iter()
            .any(|other| other.new_account().is_some() && other.changed_account() == Some(name));
        let kind = if is_new {
            IndicatorKind::Account
        } else {
            IndicatorKind::ChangedAccount
        };
        let is_logged = self.is_logged(change) || self.naming_command(change).is_some();
        Some(Indicator {
            detail: (!is_new && change.sets_password()).then_some(Detail::NewPassword),
            ..self.indicator(change, kind, name, recorded_if(is_logged))
        })
    }

    /// The server of a service that was taken over is not the intruder's, and neither is the rest of a colleague's login.
    fn process(&self, actor: &Actor<'a>, fact: &'a Fact) -> Option<Indicator> {
        let pid = fact.pid.filter(|_| fact.kind == EventKind::Process)?;
        let is_of_login = actor.node.login().is_some();
        let is_proven = self.is_intruders_work(fact)
            || (is_of_login
                && self.is_logged(fact)
                && self.poisoned_command().is_none()
                && !self.is_in_shared_work(fact));
        let stands_out = self.graph.is_unusual(fact) || self.graph.cause(fact, Role::Means).is_some();
        (is_proven || is_of_login || stands_out).then(|| Indicator {
            account: fact.user.as_deref().map(sentence),
            start_time: self.second_on_host(fact),
            ..self.indicator(
                fact,
                IndicatorKind::Process,
                &pid.to_string(),
                recorded_if(is_proven),
            )
        })
    }

    /// The logged command of the story that names what has changed.
    pub(super) fn naming_command(&self, change: &'a Fact) -> Option<&'a Fact> {
        let link = self
            .graph
            .cause(change, Role::Actor)
            .filter(|link| matches!(link.reason, Reason::NamesIt | Reason::Process))?;
        link.cause.fact().filter(|command| self.is_logged(command))
    }

    pub(super) fn indicator(
        &self,
        fact: &'a Fact,
        kind: IndicatorKind,
        value: &str,
        last_link: Certainty,
    ) -> Indicator {
        let last_link = last_link.min(recorded_if(!fact.is_unconfirmed));
        Indicator {
            host: Some(self.host_name(fact)),
            certainty: last_link.min(self.certainty(fact)),
            ..Indicator::new(kind, sentence(value), last_link)
        }
    }
}

/// Keeps as many indicators as fit into an output, the ways back first. Returns the words for that limit.
pub(super) fn cut_to_size(all: &mut Vec<Indicator>) -> Option<String> {
    let is_file = |one: &Indicator| matches!(one.kind, IndicatorKind::File | IndicatorKind::ChangedFile);
    all.sort_by_key(|one| (!one.marks_intruder(), is_file(one)));
    let mut size_bytes = 0;
    let fitting = all.iter().take_while(|one| {
        let texts = [&one.host, &one.account, &one.moved_from].into_iter().flatten();
        size_bytes += FIELDS_BYTES + one.value.len() + texts.map(String::len).sum::<usize>();
        size_bytes <= LIST_BYTES_MAX
    });
    let length_max = fitting.count();
    let limit = cut(all, length_max, "indicators");
    all.sort();
    limit
}

/// Sorts indicators, and keeps the most certain of those that are otherwise equal.
pub(crate) fn distinct(mut all: Vec<Indicator>) -> Vec<Indicator> {
    all.sort();
    all.dedup_by(|later, kept| {
        let surer = Indicator {
            certainty: later.certainty,
            last_link: later.last_link,
            ..kept.clone()
        };
        let is_same = surer == *later;
        if is_same {
            *kept = surer;
        }
        is_same
    });
    all
}
