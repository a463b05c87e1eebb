//! The last stage: decides between an intrusion, an ordinary explanation, and not knowing.
//!
//! Each start gets a trail of its own, so that nobody inherits the deeds of another. `evidence` weighs a trail, and
//! `related` adds the other trails of the same intruder.
//!
//! Behind a notice there is no alert that says that something is wrong. There, `identity` and `authority` ask whose each
//! trail is, and `attributed` collects their answers.

mod attributed;
mod authority;
mod evidence;
mod identity;
mod related;

use std::collections::{BTreeMap, BTreeSet};

use catalogue::trace::{Attribution, Response, Verdict};

use self::attributed::Attributed;
pub use self::authority::unattributed;
pub use self::evidence::Evidence;
use crate::Lead;
use crate::facts::{Fact, Familiarity, WRITES};
use crate::links::{Graph, Node, Reason, Role};
use crate::walk::{self, Start, Tie, Trail};

pub struct Judgement<'a> {
    pub verdict: Verdict,
    /// The intruder's, or that of whoever explains the leads, or that of whoever could not be cleared.
    pub trail: Trail<'a>,
    pub evidence: Evidence,
    /// Whether the trail is an intruder's or a suspect's. That takes more than a new address.
    pub is_accused: bool,
    /// The most urgent first. Empty unless it is the trace of a notice.
    pub attributions: Vec<Attribution>,
    pub inquiry: Inquiry<'a>,
}

/// All that the judgement has looked at. It is only final once the hosts have been asked about these.
#[derive(Default)]
pub struct Inquiry<'a> {
    pub nodes: BTreeSet<Node<'a>>,
    /// The addresses and keys that may show the same intruder on other hosts.
    pub terms: BTreeSet<&'a str>,
    /// What is not usual, and shares only a moment, an address or a credential with the story.
    pub bystanders: BTreeSet<Node<'a>>,
}

pub fn judge<'a>(graph: &Graph<'a>, leads: &'a [Lead]) -> Judgement<'a> {
    let mut judgement = weigh_starts(graph, leads, graph.facts.is_judged_by_authority);
    if graph.facts.is_disowned && judgement.verdict != Verdict::Intrusion {
        // The notice was about its most urgent origin. That is whom people have disowned, and not a colleague beside them.
        let mut disowned = weigh_starts(graph, leads, true);
        judgement.inquiry.nodes.append(&mut disowned.inquiry.nodes);
        judgement.inquiry.terms.append(&mut disowned.inquiry.terms);
        let is_corrected = !graph.facts.innocent.is_empty() && disowned.evidence.is_ordinary();
        if !is_corrected && disowned.trail.nodes().any(authority::has_acted) {
            let mut trail = disowned.trail;
            let none = (&BTreeMap::new(), &BTreeSet::new());
            complete(graph, &mut trail, none, &mut judgement.inquiry);
            (judgement.verdict, judgement.is_accused) = (Verdict::Intrusion, true);
            (judgement.evidence, judgement.trail) = (Evidence::of(graph, &trail), trail);
        }
    }
    judgement
}

fn weigh_starts<'a>(graph: &Graph<'a>, leads: &'a [Lead], is_by_authority: bool) -> Judgement<'a> {
    let (mut starts, mut is_explained) = (BTreeSet::new(), !leads.is_empty());
    // What the leads that are no signals are about, and all that they name.
    let (mut alerted, mut named) = (BTreeSet::new(), BTreeSet::new());
    for lead in leads {
        let (own, is_complete) = walk::starts(graph, lead);
        alerted.extend(
            own.iter()
                .filter(|start| !lead.is_signal && start.tie == Tie::Object)
                .map(|start| start.node),
        );
        if !lead.is_signal {
            named.extend(own.iter().map(|start| start.node));
        }
        starts.extend(own);
        is_explained &= is_complete;
    }
    let has_object = starts.iter().any(|start| start.tie == Tie::Object);
    let mut attributed = Attributed::default();
    // Whoever blinds Cordon may be an admin, but somebody must know of it.
    let mut is_all_attributed = is_explained && !leads.iter().any(|lead| lead.is_tampering);
    let mut inquiry = Inquiry::default();
    let [mut intruder, mut suspect, mut doubtful, mut ordinary, mut weighed] = <[Trail<'a>; 5]>::default();
    let (mut done, mut judged) = (BTreeMap::new(), Trail::default());
    while let Some(mut start) = starts.pop_first() {
        // A service's ordinary work must not join the story because the service was taken over later.
        let plain_hop = start
            .node
            .login()
            .filter(|login| !graph.departs_from_routine(login))
            .and_then(|login| graph.cause(login, Role::Actor))
            .filter(|link| link.reason == Reason::Ports);
        let actor = graph.actor(plain_hop.map_or(start.node, |link| link.cause));
        if start.tie == Tie::Near && actor.is_service() {
            inquiry.nodes.insert(start.node);
            start.node = actor;
        }
        if done.contains_key(&start.node) {
            continue;
        }
        done.insert(start.node, start);
        if intruder.has(start.node) || (start.tie != Tie::Object && weighed.has(start.node)) {
            continue;
        }
        // Many signals are about one login, and the first of them has led to all that this login did.
        let is_of_judged_login = graph.actor(start.node).login().is_some() && judged.has(start.node);
        if is_by_authority && is_of_judged_login {
            continue;
        }
        let mut trail = Trail::of(graph, start.edge());
        if start.tie == Tie::Object && graph.actor(start.node).login().is_some() {
            judged.merge(&trail);
        }
        if start.tie != Tie::Object && is_closed(graph, &trail) {
            continue;
        }
        let mut evidence = Evidence::of(graph, &trail);
        weighed.merge(&trail);
        // An account has many usual logins, and each closer look costs a walk over the host's disks.
        let is_plain_login = start.node.login().is_some() && leads.iter().all(|lead| lead.time_ms.is_none());
        if evidence.is_ordinary() {
            inquiry.nodes.extend(
                trail
                    .nodes()
                    .filter(|_| (start.tie == Tie::Object && !is_plain_login) || !evidence.signs.is_empty()),
            );
            if start.tie == Tie::Object {
                let oddities = Vec::from_iter(
                    trail
                        .logins()
                        .filter(|_| !is_plain_login)
                        .flat_map(|login| unexplained_during(graph, login)),
                );
                is_explained &= oddities.is_empty();
                is_all_attributed &= oddities.is_empty();
                inquiry
                    .bystanders
                    .extend(oddities.iter().copied().map(Node::Fact));
                starts.extend(oddities.into_iter().map(|fact| Start {
                    tie: Tie::Near,
                    node: fact.into(),
                    is_exact: false,
                }));
                ordinary.merge(&trail);
                if is_by_authority {
                    attributed.add(&trail, authority::attribute(graph, &trail, &evidence));
                }
            }
            continue;
        }
        if start.tie != Tie::Object && graph.is_ownerless(start.node) {
            inquiry.nodes.extend(trail.nodes());
            is_explained &= !evidence.is_hostile();
            is_all_attributed &= !evidence.is_hostile();
            inquiry
                .bystanders
                .extend(evidence.is_hostile().then_some(start.node));
            continue;
        }
        if !alerted.contains(&start.node) && authority::has_precedent(graph, &trail, &evidence) {
            inquiry.nodes.extend(trail.nodes());
            is_explained &= start.tie != Tie::Object;
            if is_by_authority && start.tie != Tie::Near {
                attributed.add(&trail, authority::attribute(graph, &trail, &evidence));
            }
            continue;
        }
        evidence = related::add_to(graph, &mut trail, &mut inquiry);
        weighed.merge(&trail);
        is_explained &= start.tie != Tie::Object && !evidence.is_hostile();
        let has_new_login = trail.logins().any(Fact::is_new);
        if start.tie != Tie::Near || evidence.is_hostile() || has_new_login {
            starts.extend(candidates_of(graph, &trail).map(|node| Start {
                tie: Tie::Near,
                node,
                is_exact: false,
            }));
        }
        if is_by_authority {
            let found = authority::attribute(graph, &trail, &evidence);
            let response = found.iter().map(|attribution| attribution.response).max();
            if response == Some(Response::Page) {
                intruder.merge(&trail);
            }
            // Whoever was only there at the time has signals and notices of their own.
            // A wrong password or a request from the signal's address needs no owner if nothing came of it.
            let is_of_signal = start.tie == Tie::Object
                || (start.tie == Tie::Named && trail.nodes().any(authority::has_acted));
            if is_of_signal || response >= Some(Response::AskOrPage) {
                attributed.add(&trail, found);
            } else if evidence.is_hostile() && response > Some(Response::Keep) {
                inquiry.bystanders.insert(graph.origin(start.node));
            }
        } else if evidence.is_intrusion() {
            intruder.merge(&trail);
        } else if evidence.is_suspect() {
            suspect.merge(&trail);
        } else if start.tie != Tie::Near
            || evidence.is_grave()
            || (!has_object && has_new_login && evidence.origin != Familiarity::Usual)
        {
            doubtful.merge(&trail);
        } else if evidence.origin != Familiarity::Usual {
            inquiry.bystanders.extend(
                graph
                    .origin(start.node)
                    .login()
                    .filter(|login| !login.is_usual())
                    .map(Node::Fact),
            );
        }
    }
    let is_empty = |trail: &Trail<'a>| trail.nodes().next().is_none();
    if is_by_authority && !is_all_attributed {
        attributed.add(&Trail::default(), vec![unattributed(graph.facts, leads)]);
    }
    let attributions = attributed.all();
    let response = attributions.first().map(|first| first.response);
    let most_urgent = attributed.most_urgent_trail();
    is_explained &= response <= Some(Response::Keep);
    if response == Some(Response::AskOrPage) {
        suspect = most_urgent;
    } else if is_by_authority {
        doubtful = most_urgent;
    }
    // A signal is where a trace starts, and no link. It adds no certainty to what the trail has reached in another way.
    done.retain(|node, _| named.contains(node));
    let is_accused = !is_empty(&intruder) || !is_empty(&suspect);
    let (verdict, mut trail) = if !is_empty(&intruder) {
        complete(graph, &mut intruder, (&done, &alerted), &mut inquiry);
        (Verdict::Intrusion, intruder)
    } else if is_explained {
        (Verdict::Explained, ordinary)
    } else {
        (
            Verdict::Unknown,
            [suspect, doubtful]
                .into_iter()
                .find(|trail| !is_empty(trail))
                .unwrap_or(ordinary),
        )
    };
    // A start that the trail reached in another way may be the more certain one.
    for start in done.values() {
        if trail.has(start.node) {
            trail.walk(graph, start.edge());
        }
    }
    Judgement {
        verdict,
        is_accused,
        attributions,
        evidence: Evidence::of(graph, &trail),
        trail,
        inquiry,
    }
}

/// Whether all of a trail took place before people closed an incident of its hosts.
fn is_closed<'a>(graph: &Graph<'a>, trail: &Trail<'a>) -> bool {
    let is_dealt_with = |fact: &Fact| graph.facts.hosts[fact.host].closed_ms >= Some(fact.time_ms);
    trail.facts().next().is_some() && trail.facts().all(is_dealt_with)
}

/// The ways to start or to log in that appeared on a host during a login, and that no login or job can have made.
/// Whoever made them may also have used that login's terminal, agent or shared connection.
fn unexplained_during<'a>(graph: &Graph<'a>, login: &Fact) -> Vec<&'a Fact> {
    let mut files = graph
        .facts
        .timed(login.host, &WRITES, login.time_ms..=login.until_ms);
    files.retain(|file| {
        let mut authors = graph
            .candidates(file, Role::Actor)
            .chain([Node::Fact(file)])
            .map(|author| graph.origin(author));
        !file.signs.is_empty()
            && !authors.any(|origin| origin.login().is_some() || graph.has_usual_origin(origin))
    });
    files
}

/// Whoever may have caused a part of a trail that has no known cause.
fn candidates_of<'a>(graph: &Graph<'a>, trail: &Trail<'a>) -> impl Iterator<Item = Node<'a>> {
    trail.facts().flat_map(|fact| {
        graph
            .candidates(fact, Role::Actor)
            .chain(graph.candidates(fact, Role::Means))
    })
}

/// Adds to an intrusion what must not count towards its verdict, because it is only likely once there is an intruder.
/// `alerted` has the objects of the leads that are no signals.
fn complete<'a>(
    graph: &Graph<'a>,
    trail: &mut Trail<'a>,
    (starts, alerted): (&BTreeMap<Node<'a>, Start<'a>>, &BTreeSet<Node<'a>>),
    inquiry: &mut Inquiry<'a>,
) {
    loop {
        let mut edges = related::unexplained(graph, trail);
        for start in starts.values() {
            let is_open_object = alerted.contains(&start.node)
                && start.tie == Tie::Object
                && start.is_exact
                && graph.origin(start.node).fact().is_none_or(|origin| {
                    origin.peer.is_none() && !origin.is_run() && graph.is_unusual(origin)
                });
            if trail.has(start.node) {
                edges.push(start.edge());
            } else if is_open_object {
                edges.extend(
                    trail
                        .nodes()
                        .next()
                        .map(|member| walk::Edge::inferred(member, start.node, Reason::NobodyElse)),
                );
            }
        }
        let changes = edges.into_iter().filter(|edge| trail.walk(graph, *edge)).count();
        related::add_to(graph, trail, inquiry);
        if changes == 0 {
            return;
        }
    }
}
