//! Finds what else is the same intruder's, where no link leads to it.
//!
//! People share addresses, accounts and moments. So one thing in common only nominates another trail, and that trail
//! must add evidence of its own.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::{EventKind, Method};
use catalogue::trace::Certainty::Recorded;

use super::{Evidence, Inquiry, authority, is_closed};
use crate::facts::{ALWAYS, Fact, Facts, Familiarity, Sign};
use crate::lead::DELAY_MS;
use crate::links::{Graph, Node, Reason, Role};
use crate::walk::{Edge, Trail};
use crate::{HOUR, SECOND};

/// Adds the related trails to a trail that is not ordinary, until there are no more. Returns the evidence of the whole.
pub fn add_to<'a>(graph: &Graph<'a>, trail: &mut Trail<'a>, inquiry: &mut Inquiry<'a>) -> Evidence {
    loop {
        let evidence = Evidence::of(graph, trail);
        let mut search = Search {
            graph,
            trail,
            evidence: &evidence,
            inquiry,
            edges: Vec::new(),
        };
        search.add_logins();
        search.add_by_address();
        if evidence.is_suspect() || evidence.is_grave() {
            search.add_candidates();
        }
        let changes = search.edges.into_iter().filter(|edge| {
            !edge.to.fact().is_some_and(|fact| graph.is_innocent(fact)) && trail.walk(graph, *edge)
        });
        if changes.count() == 0 {
            inquiry.nodes.extend(trail.nodes());
            return evidence;
        }
    }
}

struct Search<'s, 'a> {
    graph: &'s Graph<'a>,
    trail: &'s Trail<'a>,
    evidence: &'s Evidence,
    inquiry: &'s mut Inquiry<'a>,
    edges: Vec<Edge<'a>>,
}

impl<'a> Search<'_, 'a> {
    /// Adds an edge if the trail at its end passes a test by itself.
    fn add_if(&mut self, edge: Edge<'a>, passes: impl Fn(&Evidence) -> bool) {
        let other = Trail::of(self.graph, edge);
        let evidence = Evidence::of(self.graph, &other);
        self.inquiry.nodes.extend(other.nodes());
        if is_closed(self.graph, &other) || authority::has_precedent(self.graph, &other, &evidence) {
            return;
        }
        if passes(&evidence) && !self.graph.is_ownerless(edge.to) {
            self.edges.push(edge);
        } else if edge.to.login().is_some_and(Fact::is_new) {
            self.inquiry.bystanders.insert(edge.to);
        }
    }

    /// Other logins of the same visitor, and logins with a credential that the intruder has.
    fn add_logins(&mut self) {
        let (graph, facts, trail) = (self.graph, self.graph.facts, self.trail);
        let is_direct =
            |login: &&Fact| facts.source_of(login).is_none() && login.peer.is_some() && !login.is_unconfirmed;
        let mut credentials = BTreeMap::new();
        for login in trail.logins() {
            credentials.extend(
                login
                    .event
                    .fingerprint()
                    .into_iter()
                    .chain(login.user.as_deref())
                    .map(|name| (name, Node::Fact(login))),
            );
            self.inquiry
                .terms
                .extend(login.mentions.iter().map(String::as_str));
            self.edges.extend(
                facts
                    .failures_before(login)
                    .filter(|failure| failure.user == login.user && login.is_hostile())
                    .map(|failure| Edge::inferred(login, failure, Reason::SameAddress)),
            );
        }
        let reached = trail.nodes().filter(|node| {
            node.fact()
                .is_none_or(|fact| !fact.is_request() && fact.kind != EventKind::FailedLogin)
        });
        for (host, node) in BTreeMap::from_iter(reached.map(|node| (node.host(), node))) {
            let secrets = facts
                .on(host, EventKind::SecretFile, ALWAYS)
                .filter(|secret| !crate::facts::files::is_host_key(&secret.text));
            for key in secrets.filter_map(|secret| secret.event.fingerprint()) {
                credentials.entry(key).or_insert(node);
                self.inquiry.terms.insert(key);
            }
            self.inquiry
                .terms
                .extend(facts.hosts[host].addresses.iter().map(String::as_str));
        }
        // A new hop that seems to be a colleague's is still worth a question if the intruder was on its source.
        let hops = facts
            .everywhere(EventKind::Login)
            .filter(|hop| hop.is_new() && self.evidence.is_hostile());
        let is_during_visit = |hop: &&Fact| {
            facts
                .source_of(hop)
                .is_some_and(|source| facts.logins_at(source, hop.time_ms).any(|login| trail.has(login)))
        };
        self.inquiry
            .bystanders
            .extend(hops.filter(is_during_visit).map(Node::Fact));
        let own = Vec::from_iter(trail.logins().filter(is_direct));
        for other in facts.everywhere(EventKind::Login).filter(is_direct) {
            let twin = own
                .iter()
                .copied()
                .filter(|login| {
                    login.is_same_visitor(other)
                        || (login.is_new()
                            && (&login.user, &login.peer) == (&other.user, &other.peer)
                            && !other.peer.iter().any(|address| facts.is_of_team(address)))
                })
                .max_by_key(|login| trail.certainty(*login));
            let holder = other
                .event
                .fingerprint()
                .into_iter()
                .chain(other.user.as_deref())
                .find_map(|name| credentials.get(name));
            match (twin, holder) {
                (Some(twin), _) if other.is_new() => self.edges.push(Edge {
                    certainty: Recorded,
                    ..Edge::inferred(twin, other, Reason::SameVisitor)
                }),
                (None, Some(holder))
                    if own
                        .iter()
                        .any(|login| shares_unused_password(facts, login, other)) =>
                {
                    self.edges
                        .push(Edge::inferred(*holder, other, Reason::SameCredential));
                }
                _ if trail.has(other) || !self.evidence.is_hostile() => {}
                // The owner of a computer that was taken over goes on working with it.
                (Some(twin), _)
                    if (twin.time_ms - HOUR..=twin.until_ms + HOUR).contains(&other.time_ms)
                        || graph.departs_from_routine(other) =>
                {
                    let is_new_work = |act: &Fact| act.is_new() && !act.signs.is_empty();
                    let goes_on = self.evidence.is_grave()
                        && twin.around(0, HOUR).contains(&other.time_ms)
                        && graph
                            .acts(other.into())
                            .chain(graph.signed_acts(other.into()))
                            .any(is_new_work);
                    let is_beyond_work = |evidence: &Evidence| {
                        evidence.is_hostile()
                            || evidence.signs.contains(&Sign::CallsHome)
                            || evidence.signs.contains(&Sign::OpensSharedAccount)
                    };
                    self.add_if(Edge::inferred(twin, other, Reason::SameVisitor), |evidence| {
                        goes_on || is_beyond_work(evidence)
                    });
                }
                (None, Some(holder)) if other.is_new() => self.add_if(
                    Edge::inferred(*holder, other, Reason::SameCredential),
                    |evidence| {
                        // The owner of a key may travel, but a program does not.
                        let is_of_program = other
                            .user
                            .as_deref()
                            .is_some_and(|account| facts.is_program_account(other.host, account));
                        evidence.is_hostile()
                            || has_stolen_key(graph, trail, other)
                            || (is_of_program
                                && !evidence.signs.is_empty()
                                && own.iter().any(|login| *login < other && login.user == other.user))
                    },
                ),
                _ => {}
            }
        }
    }

    /// What else came from the intruder's addresses, or went to them.
    fn add_by_address(&mut self) {
        let (graph, facts, trail) = (self.graph, self.graph.facts, self.trail);
        let mut addresses = BTreeMap::new();
        for fact in trail
            .facts()
            .filter(|fact| !fact.is_usual() && !fact.is_unconfirmed)
        {
            let is_call = fact.signs.contains(&Sign::CallsOutside);
            for address in facts
                .outside_addresses(fact)
                .filter(|address| is_call || fact.peer.as_deref() == Some(address))
            {
                addresses.entry(address).or_insert((fact, false)).1 |= is_call;
            }
        }
        for (address, (known, is_called)) in addresses {
            self.inquiry.terms.insert(address);
            let mut jobs = BTreeSet::new();
            // A colleague's script may call the same well-known server as an intruder does, and raise a signal too.
            let is_plain_work =
                facts.has_signals && is_of_colleague(graph, known) && !self.evidence.is_grave();
            let is_foreign = !facts.is_of_team(address) && !is_plain_work;
            for other in facts.mentioning(address).rev().filter(|_| is_foreign) {
                let edge = Edge::inferred(known, other, Reason::SameAddress);
                match other.kind {
                    // Each run of a job mentions what its script names today, so only the last one counts.
                    EventKind::Job if !jobs.insert((other.host, &other.text)) => {}
                    _ if trail.has(other) || other.is_unconfirmed => {}
                    EventKind::FailedLogin | EventKind::Incoming | EventKind::Request => self.edges.extend(
                        (!other.is_usual() && other.peer.as_deref() == Some(address)).then_some(edge),
                    ),
                    // The alert may be about the least of their deeds. The address and the key are two things in common.
                    EventKind::Login if other.is_new() && !self.evidence.is_hostile() => {
                        let mut holders =
                            (known.event.fingerprint().into_iter()).flat_map(|key| facts.mentioning(key));
                        let had_key = other < known
                            && holders
                                .any(|file| file.kind == EventKind::SecretFile && file.host == other.host);
                        self.add_if(edge, |_| had_key);
                    }
                    _ if !self.evidence.is_hostile() => {}
                    // Nobody else logs in from a server that the intruder's programs call.
                    EventKind::Login => {
                        let is_stolen = other.event.fingerprint().is_some_and(|key| {
                            facts
                                .mentioning(key)
                                .any(|holder| holder.kind == EventKind::SecretFile || trail.has(holder))
                        });
                        self.add_if(edge, |evidence| is_called || is_stolen || evidence.is_hostile());
                    }
                    // A responder looks at the address too, and anybody may call a well-known server.
                    _ if other.signs.contains(&Sign::CallsOutside)
                        && (graph.is_unusual(other) || other.is_run()) =>
                    {
                        let has_terminal = |login: &Fact| login.has_terminal() || other.has_terminal();
                        let is_of_person = graph.origin(other).login().is_some_and(has_terminal)
                            || is_of_colleague(graph, other);
                        self.add_if(edge, |evidence| match is_of_person {
                            true => evidence.is_suspect() && evidence.origin == Familiarity::New,
                            false => {
                                evidence.is_hostile()
                                    || (evidence.origin != Familiarity::Usual
                                        && (other.is_new() || evidence.signs.contains(&Sign::CallsHome)))
                            }
                        });
                    }
                    _ => {}
                }
            }
        }
    }

    /// An unusual fact for which the intruder is a candidate, if there is no rival or if no admin would do it.
    fn add_candidates(&mut self) {
        let (graph, trail) = (self.graph, self.trail);
        let is_known = |address: &str| graph.facts.mentioning(address).any(|fact| trail.has(fact));
        for node in trail.nodes() {
            for (effect, link) in graph.effects(node).iter().filter(|(effect, link)| {
                link.certainty.is_none() && !trail.has(*effect) && !effect.is_unconfirmed
            }) {
                let role = link.reason.role();
                let is_actor_open = graph
                    .origin(*effect)
                    .fact()
                    .is_none_or(|origin| origin == *effect);
                let has_rival = graph.candidates(effect, Role::Actor).any(|rival| {
                    !trail.has(rival)
                        && !rival.is_service()
                        && !rival
                            .login()
                            .is_some_and(|login| is_ruled_out(graph, login, effect))
                });
                let stands_out = || {
                    graph.acts((*effect).into()).chain([*effect]).any(|fact| {
                        fact.is_hostile()
                            || (fact.peer.is_none() && graph.facts.outside_addresses(fact).any(is_known))
                    })
                };
                let belongs = match role {
                    Role::Means => {
                        effect.is_run() || (graph.is_unusual(effect) && !graph.has_usual_origin(*effect))
                    }
                    Role::Actor | Role::Request => {
                        is_actor_open
                            && graph.is_unusual(effect)
                            && graph.is_telling(effect)
                            && (!has_rival || stands_out())
                    }
                };
                self.edges.extend(belongs.then(|| {
                    Edge::inferred(
                        node,
                        *effect,
                        if role == Role::Means {
                            link.reason
                        } else {
                            Reason::NobodyElse
                        },
                    )
                }));
                if effect.kind == EventKind::Login {
                    self.inquiry.nodes.insert(Node::Fact(effect));
                    self.inquiry
                        .bystanders
                        .extend(graph.is_unusual(effect).then_some(Node::Fact(effect)));
                }
            }
        }
    }
}

/// Whether a fact goes back to the usual login of a person.
fn is_of_colleague<'a>(graph: &Graph<'a>, fact: &'a Fact) -> bool {
    graph.origin(fact).login().is_some_and(|login| {
        let is_of_program = |account| graph.facts.is_program_account(login.host, account);
        login.is_usual() && !login.user.as_deref().is_none_or(is_of_program)
    })
}

/// Whether two strangers have logged in with the password of an account whose owner never does. Passwords are sold on.
fn shares_unused_password(facts: &Facts, first: &Fact, later: &Fact) -> bool {
    let is_by_password = |login: &Fact| login.login_method() == Some(&Method::Password);
    let is_of_stranger = |login: &Fact| {
        login.is_new() && is_by_password(login) && !login.peer.iter().any(|address| facts.is_of_team(address))
    };
    let is_same_account = (first.host, &first.user) == (later.host, &later.user);
    let has_only_keys = || {
        let logins = facts.on(first.host, EventKind::Login, ALWAYS);
        let mut usual = logins.filter(|login| login.is_usual() && login.user == first.user);
        // wtmp does not say how somebody logged in, so a login that only wtmp still has shows no key.
        let has_key = usual
            .clone()
            .any(|login| login.login_method() == Some(&Method::PublicKey));
        has_key && !usual.any(is_by_password)
    };
    first < later && is_same_account && is_of_stranger(first) && is_of_stranger(later) && has_only_keys()
}

/// Whether the intruder has read the private key of a login before it.
fn has_stolen_key<'a>(graph: &Graph<'a>, trail: &Trail<'a>, login: &Fact) -> bool {
    let mut reads = trail
        .facts()
        .filter(|fact| fact.kind == EventKind::FileRead && !fact.signs.is_empty() && *fact < login);
    login.event.fingerprint().is_some_and(|key| {
        reads.any(|read| {
            graph
                .facts
                .secret_of(read)
                .is_some_and(|secret| secret.event.fingerprint() == Some(key))
        })
    })
}

/// Whether the shell history of a rival shows that they did not cause an effect.
fn is_ruled_out<'a>(graph: &Graph<'a>, rival: &'a Fact, effect: &Fact) -> bool {
    let account = if effect.kind == EventKind::Login {
        &rival.user
    } else {
        &effect.user
    };
    !effect.kind.has_command_line() && graph.is_fully_logged(rival, account.as_deref().unwrap_or("root"))
}

/// The unusual facts without any candidate, just after the intruder has acted on their host in a way that no log shows.
pub fn unexplained<'a>(graph: &Graph<'a>, trail: &Trail<'a>) -> Vec<Edge<'a>> {
    let unlogged = Vec::from_iter(
        trail
            .facts()
            .filter(|fact| graph.is_unusual(fact) && graph.actor(*fact).login().is_none()),
    );
    let open = graph.facts.all.iter().filter(|fact| {
        !trail.has(*fact) && !graph.is_innocent(fact) && graph.cause(fact, Role::Actor).is_none()
    });
    let edges = open.filter_map(|fact| {
        let host = graph.may_be_requested_on(fact)?;
        let has_rival = fact.kind != EventKind::Login && graph.candidates(fact, Role::Actor).next().is_some();
        let is_telling = fact.is_hostile()
            || (!has_rival
                && (!fact.signs.is_empty() || fact.is_new() || fact.kind == EventKind::SecretFile));
        let before = unlogged.iter().find(|known| {
            is_telling && known.host == host && known.around(2 * SECOND, DELAY_MS).contains(&fact.time_ms)
        })?;
        Some(Edge::inferred(*before, fact, Reason::NobodyElse))
    });
    edges.collect()
}
