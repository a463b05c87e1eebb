//! Which request made a service act. Logs join the two only by time, in whole seconds, and a busy server has requests
//! in every second. So a request needs a second circumstance that fits no other client.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::EventKind;

use super::{Graph, Link, Node, Reason, Role};
use crate::facts::files::file_name;
use crate::facts::{Fact, HostId, Sign};
use crate::{SECOND, only};

/// How far a request's time may be from its effect. nginx logs when a request ends, and Apache when it began.
const NEAR_MS: i64 = 4 * SECOND;
const CLOSE_MS: i64 = 2 * SECOND;
/// A client that accompanies so many separate events does not do so by chance.
const RECURRENCES_MIN: usize = 3;
/// What ordinary requests do not have.
#[rustfmt::skip]
const EXPLOIT_MARKS: [&str; 14] = [
    "cmd=", "exec=", "../", "%2e%2e", "${", "%24%7b", "{{", "%7b%7b", "%3b", "%7c", "`", "$(", "%24%28", "/bin/",
];

/// A proxy of the fleet logs the same request with its true client.
pub fn by_proxy<'a>(graph: &Graph<'a>, request: &'a Fact) -> Option<Vec<Link<'a>>> {
    let (facts, proxy) = (graph.facts, graph.facts.source_of(request)?);
    let slack_ms = SECOND + facts.hosts[proxy].clock_error_ms + facts.hosts[request.host].clock_error_ms;
    // A proxy may take a prefix off the path.
    let (method, path) = request.text.split_once(' ')?;
    let near = facts.on(proxy, EventKind::Request, request.around(slack_ms, slack_ms));
    let same = Vec::from_iter(near.filter(|other| {
        other.peer != request.peer && other.text.starts_with(method) && other.text.ends_with(path)
    }));
    let nearest = same
        .iter()
        .min_by_key(|other| other.time_ms.abs_diff(request.time_ms))?;
    Some(match same.iter().all(|other| other.peer == nearest.peer) {
        true => Reason::Proxied.inferred(*nearest),
        false => Reason::Proxied.links(same, None),
    })
}

impl<'a> Graph<'a> {
    /// The record of a request at the first proxy, which has its client. None: only a proxy's address is known.
    pub fn at_edge(&self, request: &'a Fact) -> Option<&'a Fact> {
        let first = self
            .lineage(request.into())
            .map_while(|node| node.fact().filter(|fact| fact.is_request()))
            .last()?;
        let address = first.peer.as_deref()?;
        (self.facts.is_outside(address) || (first.is_new() && self.facts.source_of(first).is_none()))
            .then_some(first)
    }

    pub fn client(&self, request: &'a Fact) -> Option<&'a str> {
        self.at_edge(request)?.peer.as_deref()
    }

    /// The host on which a request may have caused a fact. None: the fact is ordinary, or has another cause.
    pub fn may_be_requested_on(&self, fact: &'a Fact) -> Option<HostId> {
        let host = match fact.kind {
            EventKind::Login => self.facts.source_of(fact)?,
            EventKind::History => return None,
            _ if fact.has_terminal() => return None,
            _ => fact.host,
        };
        let is_of_service = self.cause(fact, Role::Actor).is_none_or(|link| {
            link.cause.is_service()
                || (matches!(link.reason, Reason::Parent | Reason::Process) && self.actor(fact).is_service())
        });
        // A shell that stays takes its commands from elsewhere.
        let is_of_service = is_of_service
            && self
                .commands_above(fact)
                .all(|above| fact.time_ms - above.time_ms <= NEAR_MS)
            && (!fact.is_recorded() || self.actor(fact).is_service());
        (is_of_service && !fact.is_unconfirmed && self.is_unusual(fact)).then_some(host)
    }
}

pub fn link<'a>(graph: &mut Graph<'a>) {
    let mut by_host = BTreeMap::<_, Vec<_>>::new();
    for fact in &graph.facts.all {
        // The recorder has named the client, so nobody else is a candidate.
        let is_settled = || {
            graph
                .commands_above(fact)
                .chain([fact])
                .flat_map(|act| graph.causes(act))
                .any(|link| link.reason.role() == Role::Request)
        };
        if let Some(host) = graph.may_be_requested_on(fact)
            && !is_settled()
        {
            by_host.entry(host).or_default().push(fact);
        }
    }
    for (host, effects) in by_host {
        let recurring = recurring_client(graph, host, &effects);
        for effect in effects {
            let near = requests_near(graph, host, effect, NEAR_MS);
            let mut weighed = Vec::from_iter(near.iter().filter_map(|request| {
                Some((circumstance(graph, request, effect, &near, recurring)?, *request))
            }));
            // A log cuts the fraction of a second off.
            weighed.sort_by_key(|(reason, request)| {
                (
                    *reason,
                    effect.time_ms.abs_diff(request.time_ms + SECOND / 2),
                    !request.is_write_request(),
                )
            });
            let is_alone = |(reason, best): &&(Reason, &'a Fact)| {
                weighed.iter().all(|(other_reason, other)| {
                    other_reason != reason || graph.client(other) == graph.client(best)
                })
            };
            let links = match weighed.first().filter(is_alone) {
                Some((reason, request)) => reason.inferred(*request),
                None => Reason::NearRequest.links(near, None),
            };
            graph.add(effect, links);
        }
    }
}

fn requests_near<'a>(graph: &Graph<'a>, host: HostId, effect: &Fact, within_ms: i64) -> Vec<&'a Fact> {
    let mut near = graph.facts.timed(
        host,
        &[EventKind::Request, EventKind::Service],
        effect.around(within_ms, within_ms),
    );
    near.retain(|request| {
        request.is_request() && !request.is_refused() && request.peer.is_some() && request.can_reach(effect)
    });
    near
}

/// What ties a request to an effect besides its time.
fn circumstance<'a>(
    graph: &Graph<'a>,
    request: &'a Fact,
    effect: &'a Fact,
    near: &[&'a Fact],
    recurring: Option<&str>,
) -> Option<Reason> {
    let facts = graph.facts;
    let name = effect.written_file().map(|file| file_name(&file.path));
    // A request for a page that has just changed names it too.
    let uploaded = if request.text.starts_with("PUT ") || request.is_output() {
        &request.text
    } else {
        request.text.split_once('?').map_or("", |(_, query)| query)
    };
    if uploaded
        .split(['/', '?', '&', '=', ' ', '+'])
        .any(|word| Some(word) == name)
    {
        return Some(Reason::Uploads);
    }
    let page = graph.cause(request, Role::Means).map(|link| link.cause);
    if page.is_some() || graph.calls_reported_page(request) {
        return (page != Some(Node::Fact(effect))).then_some(Reason::CallsPlantedPage);
    }
    let edge = graph.at_edge(request).filter(|edge| !edge.is_usual())?;
    let client = edge.peer.as_deref()?;
    let first_call = graph
        .effects(effect)
        .iter()
        .find(|(call, link)| call.is_request() && link.certainty.is_some());
    if first_call.is_some_and(|(call, _)| graph.client(call) == Some(client)) {
        return Some(Reason::CallsItFirst);
    }
    let is_close = |request: &Fact| effect.around(CLOSE_MS, CLOSE_MS).contains(&request.time_ms);
    let is_called = facts
        .mentioning(client)
        .any(|other| other.signs.contains(&Sign::CallsOutside) && !other.is_usual());
    let is_reported = facts.alerted_addresses.contains(client) && request.is_write_request() && edge.is_new();
    let writers = || {
        near.iter().filter(|other| {
            is_close(other) && other.is_write_request() && graph.cause(other, Role::Means).is_none()
        })
    };
    match () {
        () if !is_close(request) => None,
        () if is_called || is_reported => Some(Reason::KnownClient),
        () if edge.is_new()
            && graph.actor(effect).is_service()
            && looks_like_exploit(request)
            && !is_scanner(graph, client) =>
        {
            Some(Reason::LooksLikeExploit)
        }
        () if recurring == Some(client) => Some(Reason::Recurs),
        () if first_call.is_some() && edge.is_new() && only(writers()) == Some(&request) => {
            Some(Reason::OnlyRequest)
        }
        () => None,
    }
}

fn looks_like_exploit(request: &Fact) -> bool {
    let text = request.text.to_ascii_lowercase();
    EXPLOIT_MARKS.iter().any(|mark| text.contains(mark))
}

/// A scanner sends exploits all day, and most of its requests are refused.
fn is_scanner(graph: &Graph<'_>, client: &str) -> bool {
    let requests = graph.facts.mentioning(client).filter(|fact| fact.is_request());
    2 * requests.clone().filter(|request| request.is_refused()).count() > requests.count()
}

/// The only new client whose requests for one page accompany several separate effects, and who does little else.
fn recurring_client<'a>(graph: &Graph<'a>, host: HostId, effects: &[&'a Fact]) -> Option<&'a str> {
    let mut moments = BTreeMap::<_, Vec<_>>::new();
    for effect in effects {
        let edges = requests_near(graph, host, effect, CLOSE_MS)
            .into_iter()
            .filter_map(|request| graph.at_edge(request));
        for client in BTreeSet::from_iter(
            edges
                .filter(|edge| edge.is_new())
                .filter_map(|edge| edge.peer.as_deref().zip(edge.text.split('?').next())),
        ) {
            moments.entry(client).or_default().push(effect.time_ms);
        }
    }
    let count_separate = |mut times: Vec<i64>| {
        times.dedup_by(|later, kept| *later - *kept <= 2 * CLOSE_MS);
        times.len()
    };
    only(moments.into_iter().filter_map(|((client, page), times)| {
        let requests = graph
            .facts
            .mentioning(client)
            .filter(|fact| fact.is_request() && !fact.is_refused());
        let (hits, visits) = (
            count_separate(times),
            count_separate(requests.clone().map(|request| request.time_ms).collect()),
        );
        // Visitors reload a page far more often than they send a form again.
        (hits >= RECURRENCES_MIN + usize::from(page.starts_with("GET "))
            && 3 * hits >= visits
            && requests.map(Fact::occurrences).sum::<u64>() <= 10 * hits as u64)
            .then_some(client)
    }))
}
