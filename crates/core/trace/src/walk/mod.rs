//! The third stage: follows links from a start, first back to its origin, and then forward to all that came of it.

mod start;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use catalogue::table::timeline::EventKind;
use catalogue::trace::Certainty::{self, Inferred, Recorded};

pub use self::start::{Start, Tie, starts};
use crate::SECOND;
use crate::facts::{Fact, Sign, files};
use crate::links::{Graph, Node, Reason, Role, has_odd_writer};

/// The nodes that belong together.
#[derive(Clone, Default)]
pub struct Trail<'a> {
    /// Each with the certainty of its best path from a start, and the last edge of that path.
    members: BTreeMap<Node<'a>, (Certainty, Edge<'a>)>,
}

/// One move of the walk.
#[derive(Clone, Copy)]
pub struct Edge<'a> {
    /// None: the walk starts here.
    pub from: Option<Node<'a>>,
    pub to: Node<'a>,
    pub reason: Reason,
    pub certainty: Certainty,
}

impl<'a> Edge<'a> {
    pub fn inferred(from: impl Into<Node<'a>>, to: impl Into<Node<'a>>, reason: Reason) -> Edge<'a> {
        Edge {
            from: Some(from.into()),
            to: to.into(),
            reason,
            certainty: Inferred,
        }
    }
}

impl<'a> Trail<'a> {
    /// The trail of one node, whatever has led to it.
    pub fn of(graph: &Graph<'a>, edge: Edge<'a>) -> Trail<'a> {
        let mut trail = Trail::default();
        trail.walk(graph, Edge { from: None, ..edge });
        trail
    }

    /// Adds the end of an edge, its origin, and all that came of them. Returns whether the trail has changed.
    pub fn walk(&mut self, graph: &Graph<'a>, edge: Edge<'a>) -> bool {
        let (mut back, mut reached) = (VecDeque::from([edge]), VecDeque::new());
        while let Some(edge) = back.pop_front() {
            if self.admit(edge) {
                reached.push_back(edge);
                // An admin who runs a program that somebody else has poisoned is a victim.
                let is_poisoned = edges_back(graph, edge.to).any(|other| {
                    other.reason.role() == Role::Means
                        && other.to.fact().is_some_and(|file| has_odd_writer(graph, file))
                });
                back.extend(
                    edges_back(graph, edge.to)
                        .filter(|other| !(is_poisoned && is_to_usual_actor(graph, other))),
                );
            }
        }
        let has_changed = !reached.is_empty();
        while let Some(edge) = reached.pop_front() {
            // An effect may show a further cause. That it touched a colleague's work does not lead to that colleague.
            let further = edges_back(graph, edge.to).filter(|other| !is_to_usual_actor(graph, other));
            for edge in edges_forward(graph, edge).into_iter().chain(further) {
                if !edge.to.fact().is_some_and(|fact| graph.is_innocent(fact)) && self.admit(edge) {
                    reached.push_back(edge);
                }
            }
        }
        has_changed
    }

    pub fn merge(&mut self, other: &Trail<'a>) {
        for (node, member) in &other.members {
            if self.certainty(*node) < Some(member.0) {
                self.members.insert(*node, *member);
            }
        }
    }

    pub fn has(&self, node: impl Into<Node<'a>>) -> bool {
        self.members.contains_key(&node.into())
    }

    /// None: the node is not on the trail.
    pub fn certainty(&self, node: impl Into<Node<'a>>) -> Option<Certainty> {
        Some(self.members.get(&node.into())?.0)
    }

    pub fn nodes(&self) -> impl Iterator<Item = Node<'a>> + Clone + use<'_, 'a> {
        self.members.keys().copied()
    }

    /// The oldest first.
    pub fn facts(&self) -> impl Iterator<Item = &'a Fact> + Clone + use<'_, 'a> {
        self.nodes().filter_map(Node::fact)
    }

    pub fn logins(&self) -> impl Iterator<Item = &'a Fact> + Clone + use<'_, 'a> {
        self.nodes().filter_map(Node::login)
    }

    /// The nodes for which the trail has no cause.
    pub fn roots(&self, graph: &Graph<'a>) -> Vec<Node<'a>> {
        let has_cause = |fact: &'a Fact| {
            let from = self.members[&fact.into()].1.from;
            graph
                .causes(fact)
                .iter()
                .any(|link| self.has(link.cause) && (link.certainty.is_some() || from == Some(link.cause)))
        };
        // A unit that the intruder has installed is no way in.
        let is_installed = |service: Node<'a>| {
            let first = graph.acts(service).filter(|act| self.has(*act)).min();
            let mut means = first
                .into_iter()
                .flat_map(|first| graph.causes(first))
                .filter(|link| link.reason == Reason::RunsIt && self.has(link.cause));
            means.any(|link| {
                graph.actor(link.cause) != service
                    && link
                        .cause
                        .fact()
                        .is_some_and(|file| files::is_startup(&file.text))
            })
        };
        // Nor is a service that they have called from another host.
        let is_called = |service: Node<'a>| {
            let first = graph.acts(service).filter(|act| self.has(*act)).min();
            let call = first.and_then(|first| graph.cause(first, Role::Request)?.cause.fact());
            call.is_some_and(|call| {
                call.kind == EventKind::Connection && call.host != service.host() && self.has(call)
            })
        };
        self.nodes()
            .filter(|node| {
                !node
                    .fact()
                    .map_or_else(|| is_installed(*node) || is_called(*node), has_cause)
            })
            .collect()
    }

    /// The edges from the start to a node.
    pub fn path_to(&self, node: Node<'a>) -> Vec<Edge<'a>> {
        let last = |node| Some(self.members.get(&node)?.1);
        let mut path = Vec::from_iter(
            std::iter::successors(last(node), |edge| last(edge.from?)).take(self.members.len()),
        );
        path.reverse();
        path
    }

    /// This is the only place where a node gets a certainty, and that is never higher than its predecessor's.
    fn admit(&mut self, mut edge: Edge<'a>) -> bool {
        if edge.to.fact().is_some_and(|fact| fact.is_unconfirmed) {
            edge.certainty = Inferred;
        }
        let before = edge
            .from
            .map_or(Recorded, |from| self.certainty(from).unwrap_or(Inferred));
        let certainty = before.min(edge.certainty);
        let is_better = self.certainty(edge.to) < Some(certainty);
        if is_better {
            self.members.insert(edge.to, (certainty, edge));
        }
        is_better
    }
}

fn is_to_usual_actor<'a>(graph: &Graph<'a>, edge: &Edge<'a>) -> bool {
    edge.reason.role() == Role::Actor
        && graph.has_usual_origin(edge.to)
        && graph.origin(edge.to).login().is_some()
}

fn edges_back<'a>(graph: &Graph<'a>, node: Node<'a>) -> impl Iterator<Item = Edge<'a>> {
    let links = node.fact().into_iter().flat_map(|fact| graph.causes(fact));
    links.filter_map(move |link| {
        Some(Edge {
            from: Some(node),
            to: link.cause,
            reason: link.reason,
            certainty: link.certainty?,
        })
    })
}

/// A service or a routine job works for everybody, so it passes suspicion on only to what is unusual for it.
fn edges_forward<'a>(graph: &Graph<'a>, arrival: Edge<'a>) -> Vec<Edge<'a>> {
    let node = arrival.to;
    let effects = graph.effects(node).iter().filter_map(|(effect, link)| {
        Some((
            *effect,
            Edge {
                from: Some(node),
                to: Node::Fact(effect),
                reason: link.reason,
                certainty: link.certainty?,
            },
        ))
    });
    if let Some(fact) = node.fact() {
        let passed = effects.filter_map(|(effect, edge)| {
            Some(Edge {
                certainty: edge.certainty.min(passed_on(graph, fact, effect)?),
                ..edge
            })
        });
        return passed.collect();
    }
    let signs = graph
        .takeover_signs(node)
        .chain(arrival.from.and_then(Node::fact));
    let onset_ms = signs
        .map(|fact| fact.time_ms - 3 * SECOND)
        .min()
        .unwrap_or(i64::MAX);
    // Work for a client belongs to that client, and what the service did before the takeover stays its own.
    let is_unaccounted = |effect: &Fact| {
        effect
            .recorded
            .as_ref()
            .is_none_or(|seen| seen.client.is_none() && seen.first_seen_ms >= onset_ms)
    };
    let later = effects.filter(|(effect, _)| {
        effect.time_ms >= onset_ms && graph.is_unusual(effect) && is_unaccounted(effect)
    });
    let later = later.map(|(_, edge)| Edge {
        certainty: Inferred,
        ..edge
    });
    later
        .chain(
            graph
                .takeover_signs(node)
                .map(|fact| Edge::inferred(node, fact, Reason::Cgroup)),
        )
        .collect()
}

/// How certainly an effect shares the suspicion of its cause. None: it is the own work of a job, or of a colleague who
/// has run poisoned code.
fn passed_on<'a>(graph: &Graph<'a>, cause: &'a Fact, effect: &'a Fact) -> Option<Certainty> {
    let actor = if cause.kind == EventKind::Command {
        graph.actor(cause).fact()
    } else {
        Some(cause)
    };
    let Some(actor) = actor.filter(|actor| !actor.is_new()) else {
        return Some(Recorded);
    };
    let is_beneath =
        |fact: &'a Fact, above: &'a Fact| graph.lineage(fact.into()).any(|node| node == above.into());
    if actor.is_run() {
        let is_hijacked = || {
            graph
                .acts(actor.into())
                .chain(graph.signed_acts(actor.into()))
                .any(|act| graph.is_unusual(act))
        };
        let is_old_hop = graph.facts.source_of(effect).is_some()
            && effect
                .recorded
                .as_ref()
                .is_some_and(|seen| seen.first_seen_ms < actor.time_ms)
            && !leads_to(graph, effect, Fact::is_suspicious);
        let is_passed = if actor == cause {
            graph.is_unusual(effect) || (effect.kind == EventKind::Command && is_hijacked())
        } else {
            !is_old_hop
        };
        return is_passed.then_some(Recorded);
    }
    if actor.kind != EventKind::Login || graph.facts.source_of(actor).is_some() {
        return Some(Recorded);
    }
    if let Some(carrier) = graph.carrier(actor)
        && !is_beneath(effect, carrier)
        && !is_beneath(carrier, effect)
        && !leads_to(graph, effect, |act| {
            act.is_suspicious() || act.signs.contains(&Sign::CallsOutside)
        })
    {
        return None;
    }
    let may_be_owners = actor == cause && effect.kind == EventKind::Sudo && effect.signs.is_empty();
    Some(if may_be_owners { Inferred } else { Recorded })
}

/// Whether a fact, or anything that it did, passes a test.
fn leads_to<'a>(graph: &Graph<'a>, fact: &'a Fact, passes: fn(&Fact) -> bool) -> bool {
    let (mut open, mut seen) = (vec![fact], BTreeSet::from([fact]));
    while let Some(fact) = open.pop() {
        if passes(fact) {
            return true;
        }
        open.extend(graph.acts(fact.into()).filter(|act| seen.insert(*act)));
    }
    false
}
