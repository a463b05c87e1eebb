//! The intruder's addresses, and what they have added, changed or started.
//!
//! A plan removes an indicator whose `last_link` is `recorded` unless a person objects. So that needs a log which shows
//! that one of the story's visits made the thing.

use catalogue::table::timeline::EventKind;
use catalogue::trace::Certainty::{self, Recorded};
use catalogue::trace::{Indicator, IndicatorKind};

use super::{Actor, Story, recorded_if, sentence};
use crate::SECOND;
use crate::facts::shell::Write;
use crate::facts::{ALWAYS, Fact, Sign, files};
use crate::links::{Reason, Role, how_written};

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
                all.extend(
                    self.account(actor, fact)
                        .or_else(|| self.file(fact))
                        .or_else(|| self.process(actor, fact)),
                );
            }
        }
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
            let records = || self.graph.acts(fact.into()).chain([fact]);
            let has_got_in = fact.kind == EventKind::Login
                || (fact.is_request()
                    && records().any(|request| self.graph.cause(request, Role::Means).is_some()));
            let is_theirs = (has_got_in || self.facts.alerted_addresses.contains(address))
                && !self.facts.is_of_team(address);
            Indicator {
                host: None,
                ..self.indicator(fact, IndicatorKind::Address, address, recorded_if(is_theirs))
            }
        };
        named.map(indicator).collect()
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
        Some(self.indicator(change, kind, name, recorded_if(is_logged)))
    }

    /// A file that runs, starts something or gives rights. Keys and accounts are followed one by one instead.
    fn file(&self, fact: &'a Fact) -> Option<Indicator> {
        let path = &fact.written_file()?.path;
        let is_of_new_home = self.graph.is_part_of_change(fact) && path.contains("/.");
        let is_gone = self
            .facts
            .on(fact.host, EventKind::FileDeleted, fact.time_ms + 1..=i64::MAX)
            .any(|deleted| deleted.text == *path);
        let is_way_back = !is_gone
            && self.graph.is_unusual(fact)
            && !is_of_new_home
            && !path.contains("/authorized_keys")
            && !files::lists_accounts(path);
        let kind = if fact.kind == EventKind::FileCreated {
            IndicatorKind::File
        } else {
            IndicatorKind::ChangedFile
        };
        is_way_back.then(|| self.indicator(fact, kind, path, recorded_if(self.has_created(fact))))
    }

    /// The server of a service that was taken over is not the intruder's.
    fn process(&self, actor: &Actor<'a>, fact: &'a Fact) -> Option<Indicator> {
        let is_theirs = fact.kind == EventKind::Process
            && (actor.node.login().is_some()
                || self.graph.is_unusual(fact)
                || self.graph.cause(fact, Role::Means).is_some());
        let pid = fact.pid.filter(|_| is_theirs)?;
        let is_proven = self.is_logged(fact) && (actor.node.login().is_some() || fact.is_hostile());
        Some(Indicator {
            start_time: u64::try_from((fact.time_ms + self.facts.hosts[fact.host].clock_offset_ms) / SECOND)
                .ok(),
            ..self.indicator(
                fact,
                IndicatorKind::Process,
                &pid.to_string(),
                recorded_if(is_proven),
            )
        })
    }

    /// Whether a record shows that the intruder has made all of a file. An editor gives a file of the team a new birth.
    fn has_created(&self, file: &'a Fact) -> bool {
        let is_filled = self
            .naming_command(file)
            .is_some_and(|command| how_written(&command.text, &file.text) == Some(Write::Fills));
        let is_uploaded = self.graph.cause(file, Role::Request).is_some()
            && self.graph.effects(file).iter().any(|(call, _)| call.is_request());
        let is_redirected = file.is_by_shell() && self.is_logged(file);
        file.kind == EventKind::FileCreated && (is_filled || is_uploaded || is_redirected)
    }

    /// The logged command of the story that names what has changed.
    fn naming_command(&self, change: &'a Fact) -> Option<&'a Fact> {
        let link = self
            .graph
            .cause(change, Role::Actor)
            .filter(|link| matches!(link.reason, Reason::NamesIt | Reason::Process))?;
        link.cause.fact().filter(|command| self.is_logged(command))
    }

    fn indicator(&self, fact: &'a Fact, kind: IndicatorKind, value: &str, last_link: Certainty) -> Indicator {
        let last_link = last_link.min(recorded_if(!fact.is_unconfirmed));
        Indicator {
            kind,
            value: sentence(value),
            host: Some(self.host_name(fact)),
            account: None,
            start_time: None,
            certainty: last_link.min(self.certainty(fact)),
            last_link: Some(last_link),
        }
    }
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
