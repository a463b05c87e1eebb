//! Where the trail ends: what has no known cause, who else was there, and what was not read.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::gap_codes;
use catalogue::table::timeline::{Event, EventKind};
use catalogue::trace::{CANDIDATES, TrailEnd};

use super::{Story, sentence};
use crate::facts::{ALWAYS, Fact, Facts, Host, HostId, WRITES};
use crate::lead::DELAY_MS;
use crate::links::{Node, Reason, Role, Service};
use crate::questions::knows_client;
use crate::{Lead, moment};

/// The most things that one sentence names, and the most gaps of one host.
const NAMED_MAX: usize = 5;
const NO_AGENT: &str = "no_agent";
const NO_ORIGIN: &str = "no_origin";
const UNREAD: &str = "unread";
/// The codes of a host's gaps that are assumptions about time.
const ASSUMPTIONS: [(&str, &str); 2] = [("assumed_year", "year"), ("assumed_zone", "time zone")];

impl<'a> Story<'_, 'a> {
    /// `bystanders` share only a moment, an address or a credential with the story.
    pub(super) fn open_ends(&self, bystanders: &BTreeSet<Node<'a>>, is_accused: bool) -> Vec<TrailEnd> {
        let (roots, mut ends) = (self.trail.roots(self.graph), Vec::new());
        let open = self.actors.iter().filter(|actor| {
            roots.contains(&actor.node)
                && (is_accused || !self.graph.has_usual_origin(actor.node))
                && actor.request.is_none_or(|(_, effect)| effect != actor.facts[0])
        });
        for actor in open.take(NAMED_MAX) {
            let (first, host) = (actor.facts[0], self.host_name(actor.node));
            // A container's first step may be a harmless file, which no request accompanies.
            let is_requested = |fact: &&'a Fact| {
                fact.container.is_some() && self.graph.candidates(fact, Role::Request).next().is_some()
            };
            let first = actor.facts.iter().copied().find(is_requested).unwrap_or(first);
            ends.extend(self.missing_origin(actor.node));
            let candidates = self
                .graph
                .causes(first)
                .iter()
                .filter(|link| link.certainty.is_none() && link.reason.role() != Role::Means);
            let names = BTreeSet::from_iter(candidates.map(|link| {
                self.name(if link.reason.role() == Role::Actor {
                    self.graph.actor(link.cause)
                } else {
                    link.cause
                })
            }));
            if !names.is_empty() {
                ends.push(end(
                    Some(&host),
                    CANDIDATES,
                    &format!(
                        "Possible causes of {} on {host}: {}.",
                        self.name(first.into()),
                        list(names)
                    ),
                ));
            }
        }
        if is_accused {
            ends.extend(
                self.trail
                    .logins()
                    .filter_map(|login| self.granting_of(login))
                    .take(NAMED_MAX),
            );
        }
        let erased = self
            .trail
            .facts()
            .filter(|fact| fact.kind == EventKind::LogCleared)
            .filter_map(|fact| {
                Some((
                    fact,
                    self.graph
                        .cause(fact, Role::Actor)
                        .filter(|link| link.reason == Reason::Erased)?,
                ))
            });
        ends.extend(erased.take(NAMED_MAX).map(|(fact, link)| {
            let host = self.host_name(fact);
            end(
                Some(&host),
                "erased_records",
                &format!(
                    "The records of the login to {host} from {} were probably erased.",
                    self.host_name(link.cause)
                ),
            )
        }));
        let others = bystanders.iter().filter(|node| !self.trail.has(**node));
        let others = BTreeSet::from_iter(
            others.map(|node| format!("{} on {}", self.name(*node), self.host_name(*node))),
        );
        ends.extend((!others.is_empty()).then(|| {
            end(
                None,
                CANDIDATES,
                &format!(
                    "Not known to be usual, and not tied to the story: {}.",
                    list(others)
                ),
            )
        }));
        let mut seen = BTreeSet::new();
        ends.retain(|end| seen.insert(end.text.clone()));
        ends
    }

    /// The gaps in a host's record between the first and the last moment of the story.
    pub(super) fn gaps_of_record(&self, host: HostId, leads: &[Lead]) -> Vec<TrailEnd> {
        let acts = self
            .actors
            .iter()
            .flat_map(|actor| &actor.facts)
            .map(|fact| self.graph.time_ms(fact));
        let moments = BTreeSet::from_iter(acts.chain(leads.iter().filter_map(|lead| lead.time_ms)));
        let (from_ms, to_ms) = (
            moments
                .first()
                .map_or(self.facts.since_ms, |first_ms| first_ms - DELAY_MS),
            *moments.last().unwrap_or(&self.facts.now_ms),
        );
        let (name, gaps) = (
            &self.facts.hosts[host].name,
            self.facts.on(host, EventKind::Gap, i64::MIN..=to_ms),
        );
        let mut by_cause = BTreeMap::new();
        for gap in gaps.filter(|gap| gap.until_ms >= from_ms) {
            if let Event::Gap { code, .. } = &gap.event {
                let (_, until_ms) = by_cause.entry(code).or_insert((gap, 0));
                *until_ms = gap.until_ms.max(*until_ms);
            }
        }
        let ends = by_cause
            .into_iter()
            .take(NAMED_MAX)
            .map(|(code, (first, until_ms))| {
                end(
                    Some(name),
                    code,
                    &format!(
                        "The record of {name} lacks events between {} and {}: {}.",
                        moment(first.time_ms),
                        moment(until_ms),
                        first.text
                    ),
                )
            });
        ends.collect()
    }

    /// The clients that were there at the time of a fact and never before, if they are few.
    pub(super) fn new_clients_near(&self, fact: &'a Fact) -> Vec<&'a str> {
        let requests = self
            .graph
            .candidates(fact, Role::Request)
            .filter_map(|request| self.graph.at_edge(request.fact()?));
        let clients = requests.filter(|request| request.is_new()).filter_map(|request| {
            request
                .peer
                .as_deref()
                .filter(|client| knows_client(self.facts, request.host, client))
        });
        Some(Vec::from_iter(BTreeSet::from_iter(clients)))
            .filter(|clients| clients.len() <= 3)
            .unwrap_or_default()
    }

    /// Names the colleague's login that added the key or the account of an intruder's login. That colleague may have been
    /// deceived, or their own login may be the real entry.
    fn granting_of(&self, login: &'a Fact) -> Option<TrailEnd> {
        let links = self.graph.causes(login).iter();
        let grant = links
            .filter(|link| link.reason == Reason::OpensIt)
            .find_map(|link| link.cause.fact())?;
        let author = self
            .graph
            .origin(grant)
            .login()
            .filter(|author| !self.trail.has(*author))?;
        let what = match (grant.kind, login.event.fingerprint()) {
            (EventKind::FileChanged | EventKind::FileCreated, Some(_)) => "changed the keys of",
            (EventKind::Account, _) => "created or changed the account",
            _ => return None,
        };
        let text = format!(
            "At {}, before the intruder's first login there, {} {what} {} on {}. Ask whether that was intended.",
            moment(grant.time_ms),
            self.name(author.into()),
            login.user.as_deref().unwrap_or_default(),
            self.host_name(login),
        );
        (!self.graph.is_innocent(grant)).then(|| end(Some(&self.host_name(login)), "granted_access", &text))
    }

    fn missing_origin(&self, root: Node<'a>) -> Option<TrailEnd> {
        let (name, host) = (self.name(root), self.host_name(root));
        let text = match root {
            Node::Fact(login) if login.kind == EventKind::Login => return self.missing_source(login),
            Node::Fact(run) if run.is_run() => {
                format!("Nothing shows what made {name} do this. Look at what it runs and fetches.")
            }
            Node::Fact(_) => format!("Nothing shows who caused {name} on {host}."),
            Node::Service(_, Service::Container(_)) => {
                format!(
                    "Nothing on the host shows how {name} was entered. Only the requests in its standard output were read, so read the rest of its log. In Kubernetes, also read the cluster's audit log."
                )
            }
            Node::Service(..) => format!("No request or login shows what made {name} do this."),
        };
        Some(end(Some(&host), NO_ORIGIN, &text))
    }

    fn missing_source(&self, login: &'a Fact) -> Option<TrailEnd> {
        let (address, target) = (login.peer.as_deref()?, self.host_name(login));
        let Some(id) = self.facts.source_of(login) else {
            let text = format!("{address} is inside the network, and has no agent or is outside your scope.");
            return (!self.facts.is_outside(address)).then(|| end(Some(&target), NO_AGENT, &text));
        };
        let source = &self.facts.hosts[id];
        let (code, why) = match &source.failure {
            Some(code) => (code.as_str(), "which has not answered"),
            None if self
                .facts
                .on(id, EventKind::Source, ALWAYS)
                .all(|log| log.time_ms > login.time_ms) =>
            {
                ("logs_too_short", "whose logs do not reach back so far")
            }
            None => (NO_ORIGIN, "where no login, job or request was found that made it"),
        };
        Some(end(
            Some(&source.name),
            code,
            &format!(
                "The login to {target} at {} came from {}, {why}.",
                moment(login.time_ms),
                source.name
            ),
        ))
    }
}

fn hosts_without_agent(facts: &Facts, leads: &[Lead]) -> Vec<TrailEnd> {
    let unknown = leads
        .iter()
        .filter_map(|lead| lead.host.as_ref())
        .filter(|name| facts.host_named(name).is_none());
    BTreeSet::from_iter(unknown)
        .into_iter()
        .map(|name| {
            end(
                None,
                NO_AGENT,
                &format!("{name} has no agent, or is outside your scope."),
            )
        })
        .collect()
}

/// What is missing of the leads themselves. A mistyped name must not look like a name that did nothing.
pub(super) fn of_leads(facts: &Facts, leads: &[Lead]) -> Vec<TrailEnd> {
    let mut ends = hosts_without_agent(facts, leads);
    if leads.iter().any(|lead| lead.is_partial) {
        ends.push(end(
            None,
            UNREAD,
            "The stored alerts could not be read, so their files and processes were not followed.",
        ));
    }
    for lead in leads.iter().filter(|lead| lead.title.is_none()) {
        let Some(host) = lead.host.as_deref().and_then(|name| facts.host_named(name)) else {
            continue;
        };
        // A host that has not answered is a gap of its own, and says nothing about the spelling.
        let has_rows = facts.all.iter().any(|fact| fact.host == host);
        if facts.hosts[host].failure.is_some() && !has_rows {
            continue;
        }
        let lacks =
            |names: &dyn Fn(&Fact) -> bool| !facts.all.iter().any(|fact| fact.host == host && names(fact));
        let accounts = lead.accounts.iter().filter(|name| {
            lacks(&|fact| {
                [fact.user.as_deref(), fact.acts_as(), fact.changed_account()].contains(&Some(name))
            })
        });
        let mut missing = Vec::from_iter(accounts.map(|name| format!("the account {name}")));
        missing.extend(
            lead.paths()
                .filter(|path| lacks(&|fact| fact.text.contains(path) || fact.event.path() == Some(path)))
                .map(|path| format!("the file {path}")),
        );
        missing.extend(
            lead.pid
                .filter(|_| lacks(&|fact| fact.pid == lead.pid))
                .map(|pid| format!("the process {pid}")),
        );
        let name = &facts.hosts[host].name;
        ends.extend((!missing.is_empty()).then(|| {
            end(
                Some(name),
                "not_found",
                &format!(
                    "Nothing that was read on {name} names {}. Check the spelling and the period.",
                    list(missing)
                ),
            )
        }));
    }
    ends
}

/// Whether a host has left rows out, or may have had logins that the trace has not seen.
pub(super) fn may_hide_intruder(host: &Host) -> bool {
    has_blinding_gap(host, &[])
}

/// As [`may_hide_intruder`], for the question whose a signal is. An upgrade or a build writes more files than an answer
/// holds, and each write that matters raises a signal of its own.
pub(super) fn may_hide_owner(host: &Host) -> bool {
    has_blinding_gap(host, &WRITES.map(EventKind::older_rows))
}

fn has_blinding_gap(host: &Host, harmless_places: &[String]) -> bool {
    let of_logins = ["auth.log", "secure", "wtmp", "journal"];
    let mut gaps = host
        .gaps
        .iter()
        .filter(|(place, _)| !harmless_places.contains(place))
        .filter(|(_, code)| ASSUMPTIONS.iter().all(|(known, _)| known != code));
    host.failure.is_some()
        || gaps.any(|(place, code)| code == "too_many" || of_logins.iter().any(|part| place.contains(part)))
}

/// The hosts that have not answered, the limits that were reached, and what the hosts could not read or had to assume.
pub(super) fn unread(
    facts: &Facts,
    concerned: &BTreeSet<HostId>,
    limits: &BTreeSet<String>,
) -> Vec<TrailEnd> {
    let mut silent = BTreeMap::<_, Vec<_>>::new();
    for host in &facts.hosts {
        host.failure
            .iter()
            .for_each(|code| silent.entry(code).or_default().push(host.name.clone()));
    }
    let mut ends = Vec::from_iter(silent.into_iter().map(|(code, hosts)| {
        end(
            None,
            code,
            &format!(
                "No answer from {} ({}), so the story may lack what happened there.",
                list(hosts),
                gap_codes::in_words(code)
            ),
        )
    }));
    ends.extend(
        limits
            .iter()
            .map(|what| end(None, "limit", &format!("A limit was reached: {what}."))),
    );
    for Host {
        name,
        gaps,
        clock_offset_ms,
        ..
    } in concerned.iter().map(|id| &facts.hosts[*id])
    {
        ends.extend(gaps.iter().take(NAMED_MAX).map(|(place, code)| {
            let text = match ASSUMPTIONS.iter().find(|(known, _)| known == code) {
                Some((_, what)) => {
                    format!("The {what} of {place} on {name} is not recorded, and was assumed.")
                }
                None => format!("Not read on {name}: {place} ({}).", gap_codes::in_words(code)),
            };
            end(Some(name), code, &text)
        }));
        if gaps.len() > NAMED_MAX {
            ends.push(end(
                Some(name),
                UNREAD,
                &format!("Not read on {name}: {} further places.", gaps.len() - NAMED_MAX),
            ));
        }
        if *clock_offset_ms != 0 {
            let text = format!(
                "The clock of {name} is off by {:+} s. Its times were corrected as if it had always been.",
                clock_offset_ms / crate::SECOND
            );
            ends.push(end(Some(name), "assumed_clock", &text));
        }
    }
    let others = facts
        .hosts
        .iter()
        .enumerate()
        .filter(|(id, host)| !concerned.contains(id) && !host.gaps.is_empty());
    let others = Vec::from_iter(others.map(|(_, host)| host.name.clone()));
    ends.extend((!others.is_empty()).then(|| {
        end(
            None,
            UNREAD,
            &format!("Some logs could not be searched on {}.", list(others)),
        )
    }));
    ends
}

pub(crate) fn list(names: impl IntoIterator<Item = String>) -> String {
    let names = Vec::from_iter(names);
    match names.split_at(names.len().min(NAMED_MAX)) {
        (all, []) => all.join(", "),
        (first, rest) => format!("{} and {} more", first.join(", "), rest.len()),
    }
}

pub(crate) fn end(host: Option<&str>, code: &str, text: &str) -> TrailEnd {
    let is_code = code.len() <= 32
        && code.starts_with(|letter: char| letter.is_ascii_lowercase())
        && code
            .chars()
            .all(|letter| letter.is_ascii_lowercase() || letter == '_');
    TrailEnd {
        host: host.map(str::to_owned),
        code: if is_code { code } else { UNREAD }.to_owned(),
        text: sentence(text),
    }
}
