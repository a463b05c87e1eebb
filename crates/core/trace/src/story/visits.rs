//! Who has acted on which host, and who came first.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::EventKind;
use catalogue::trace::{Access, Certainty, Step, Visit};

use super::{Story, sentence};
use crate::facts::{Fact, HostId};
use crate::lead::CONTAINER_ACCOUNT;
use crate::links::{Graph, Node, Role, Service, is_opaque};
use crate::walk::Trail;
use crate::{MINUTE, SECOND, moment};

/// A login, a run or a service of the story. A fact without a known author is an actor of its own.
pub(super) struct Actor<'a> {
    pub node: Node<'a>,
    /// Its own fact and what it did, in order. Never empty.
    pub facts: Vec<&'a Fact>,
    /// The first request that made it act, with the effect of that request.
    pub request: Option<(&'a Fact, &'a Fact)>,
}

/// In the order of their arrival. Whoever has only looked at a web page or tried a password has not reached the host.
pub(super) fn actors<'a>(graph: &Graph<'a>, trail: &Trail<'a>) -> Vec<Actor<'a>> {
    let mut by_actor = BTreeMap::<_, Vec<_>>::new();
    for fact in trail
        .facts()
        .filter(|fact| !fact.is_request() && fact.kind != EventKind::FailedLogin && !graph.is_innocent(fact))
    {
        let (mut actor, before) = (
            graph.actor(fact),
            trail.path_to(graph.actor(fact)).pop().and_then(|edge| edge.from),
        );
        if !trail.has(actor) {
            actor = fact.into();
        } else if let Some(open) = actor
            .fact()
            .filter(|open| open.kind != EventKind::Login && !open.is_run())
        {
            // The judgement has chosen this one of its candidates.
            let chosen = graph
                .candidates(open, Role::Actor)
                .filter(|candidate| trail.has(*candidate) && candidate.host() == open.host)
                .max_by_key(|candidate| Some(*candidate) == before);
            actor = chosen.map_or(actor, |chosen| graph.actor(chosen));
        }
        by_actor.entry(actor).or_default().push(fact);
    }
    // All that a service is known to have done may be a login on another host.
    for service in trail.nodes().filter(|node| node.is_service()) {
        by_actor.entry(service).or_default().extend(
            graph
                .acts(service)
                .filter(|act| act.kind == EventKind::Login && trail.has(*act)),
        );
    }
    let mut actors = Vec::from_iter(by_actor.into_iter().filter(|(_, facts)| !facts.is_empty()).map(
        |(node, mut facts)| {
            facts.sort_by_key(|fact| (Node::Fact(fact) != node, graph.time_ms(fact)));
            let request_of = |effect: &&'a Fact| {
                let mut requests = graph
                    .causes(effect)
                    .iter()
                    .filter(|link| link.reason.role() == Role::Request)
                    .filter_map(|link| link.cause.fact());
                Some((
                    requests.rfind(|request| request.is_request() && trail.has(*request))?,
                    *effect,
                ))
            };
            Actor {
                node,
                request: facts.iter().find_map(request_of),
                facts,
            }
        },
    ));
    // Logs round times, so an effect may seem to come before its cause.
    let roots = trail.roots(graph);
    actors.sort_by_key(|actor| {
        graph.time_ms(actor.facts[0])
            - if roots.contains(&actor.node) {
                2 * SECOND + i64::from(actor.node.is_service()) * SECOND
            } else {
                0
            }
    });
    actors
}

/// Those who came the same way share a visit.
pub(super) fn add_visit(visits: &mut Vec<Visit>, visit: Visit) {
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

impl Actor<'_> {
    /// The account as which it came. No account has a space, so a container cannot be mistaken for one.
    pub fn account(&self) -> Option<String> {
        match self.node {
            Node::Service(_, Service::Container(name)) => {
                Some(sentence(&format!("{CONTAINER_ACCOUNT}{name}")))
            }
            Node::Service(_, Service::Account(account)) => Some(sentence(account)),
            // The owner of a file need not be who has read or changed it.
            Node::Fact(file)
                if matches!(file.kind, EventKind::FileChanged | EventKind::SecretFile)
                    && !file.is_recorded() =>
            {
                None
            }
            _ => self
                .facts
                .iter()
                .filter(|fact| fact.host == self.node.host())
                .find_map(|fact| fact.user.as_deref())
                .map(sentence),
        }
    }
}

impl<'a> Story<'_, 'a> {
    /// The request that let the first actor in. A request that came later shows only who has used the way in.
    pub(super) fn entry_request(&self) -> Option<&'a Fact> {
        let first = self.actors.first()?;
        let (request, effect) = first.request?;
        (effect.time_ms - first.facts[0].time_ms <= 3 * SECOND).then_some(request)
    }

    /// The installer or the script after which a usual login did harm, although none of its own commands does any.
    pub(super) fn poisoned_command(&self) -> Option<&'a Fact> {
        let first = self
            .actors
            .first()
            .filter(|first| first.node.login().is_some_and(Fact::is_usual))?;
        if self.graph.signed_acts(first.node).any(Fact::is_suspicious) {
            return self.graph.carrier(first.node.login()?);
        }
        let is_harmful = Fact::is_suspicious;
        let commands = first
            .facts
            .iter()
            .copied()
            .filter(|fact| matches!(fact.kind, EventKind::History | EventKind::Sudo));
        let harm = first
            .facts
            .iter()
            .find(|fact| is_harmful(fact))
            .filter(|_| !commands.clone().any(is_harmful))?;
        let mut before = commands.filter(|command| {
            self.graph.time_ms(command) <= harm.time_ms + 2 * SECOND
                && harm.time_ms - self.graph.until_ms(command) <= MINUTE
        });
        before.rfind(|command| is_opaque(command) && !command.opens_shell())
    }

    /// If the first known step is a login from another host of the fleet, the intruder was there before.
    pub(super) fn entry_host(&self) -> Option<HostId> {
        let first = self.actors.first()?.node;
        Some(
            first
                .login()
                .and_then(|login| self.facts.source_of(login))
                .unwrap_or(first.host()),
        )
    }

    pub(super) fn entry(&self) -> Option<Step> {
        let first = self.actors.first()?;
        if let Some(request) = self.entry_request() {
            let through = Some(first.node).filter(|node| node.is_service()).map(|service| {
                format!(
                    "{} {}",
                    if request.kind == EventKind::Incoming {
                        ", and reached"
                    } else {
                        " from"
                    },
                    self.name(service)
                )
            });
            let (step, host) = (
                self.step(request, &(self.words(request) + &through.unwrap_or_default())),
                self.host_name(first.node),
            );
            // Only a proxy may have logged the request.
            let source = if step.host == host {
                step.source.clone()
            } else {
                sentence(&format!("{} on {}", step.source, step.host))
            };
            return Some(Step { host, source, ..step });
        }
        if let Some(command) = self.poisoned_command() {
            let text = format!(
                "{}, whose code was probably poisoned. That was in {}, which is usual",
                self.words(command),
                self.name(first.node)
            );
            return Some(Step {
                account: first.account(),
                certainty: Certainty::Inferred,
                ..self.step(command, &text)
            });
        }
        let fact = first.facts[0];
        let step = Step {
            account: first.account(),
            ..self.step(fact, &self.words(fact))
        };
        let host = self.entry_host()?;
        if host == fact.host
            && first
                .node
                .fact()
                .is_some_and(|own| own.kind == EventKind::Login || own.is_run())
        {
            return Some(step);
        }
        let clients = match (
            first.request.and_then(|(request, _)| self.graph.client(request)),
            &self.new_clients_near(fact)[..],
        ) {
            (Some(client), _) => format!(" (later driven by {client})"),
            (None, []) => String::new(),
            (None, clients) => format!(
                " (new clients at that moment, not proven: {})",
                clients.join(", ")
            ),
        };
        let who = if first.node.is_service() {
            self.name(first.node)
        } else {
            "something unknown".to_owned()
        };
        let what = if fact.host == host {
            step.text.clone()
        } else {
            format!("logged in to {}", step.host)
        };
        Some(Step {
            text: sentence(&format!("{who}{clients} {what}")),
            source: if fact.host == host {
                step.source.clone()
            } else {
                sentence(&format!("{} on {}", step.source, step.host))
            },
            account: step.account.clone().filter(|_| first.node.host() == host),
            host: self.facts.hosts[host].name.clone(),
            address: None,
            ..step
        })
    }

    /// An intruder who has logged in from a host has reached that host, even if nothing there shows how.
    pub(super) fn hosts(&self, is_intrusion: bool) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let hosts = self.actors.iter().flat_map(|actor| {
            let source = actor.node.login().and_then(|login| self.facts.source_of(login));
            source
                .filter(|_| is_intrusion)
                .into_iter()
                .chain([actor.node.host()])
        });
        hosts
            .filter(|host| seen.insert(*host))
            .map(|host| self.facts.hosts[host].name.clone())
            .collect()
    }

    pub(super) fn visits(&self) -> Vec<Visit> {
        let mut visits = Vec::<Visit>::new();
        for actor in &self.actors {
            let (login, host) = (actor.node.login(), self.host_name(actor.node));
            let (access, address) = match (login, actor.request, actor.node.fact()) {
                (Some(login), ..) => (Access::Login, login.peer.as_deref()),
                (_, Some((request, _)), _) => (Access::Request, self.graph.client(request)),
                (_, _, Some(run)) if run.is_run() => (Access::Job, None),
                (_, _, Some(_)) if visits.iter().any(|visit| visit.host == host) => continue,
                _ => (Access::Service, None),
            };
            let source = login.and_then(|login| {
                self.facts
                    .source_of(login)
                    .or(self.graph.cause(login, Role::Actor).map(|link| link.cause.host()))
            });
            let began_ms = self.graph.time_ms(actor.facts[0]);
            let last = actor.facts.iter().map(|fact| self.graph.until_ms(fact)).max();
            let visit = Visit {
                host,
                account: actor.account(),
                access,
                unit: match actor.node {
                    Node::Service(_, Service::Unit(unit)) => Some(sentence(unit)),
                    _ => None,
                },
                address: address.map(sentence),
                from_host: source
                    .filter(|source| *source != actor.node.host())
                    .map(|source| self.facts.hosts[source].name.clone()),
                began: moment(began_ms),
                ended: moment(login.map(|login| login.until_ms).or(last).unwrap_or(began_ms)),
                // Only circumstances tie a request to what a service did.
                certainty: self
                    .certainty(actor.node)
                    .min(super::recorded_if(access != Access::Request)),
            };
            add_visit(&mut visits, visit);
        }
        visits
    }
}
