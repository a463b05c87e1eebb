//! Joins the two ends of a connection by their addresses and ports, and a service's work with the client that it served.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use catalogue::table::timeline::{Event, EventKind};

use super::{Graph, Link, Reason, Role};
use crate::facts::{ALWAYS, Fact, HostId};
use crate::{HOUR, MINUTE, SECOND};

/// sshd waits so long for a login.
const LOGIN_MS: i64 = 2 * MINUTE;
/// A proxy may have used an older connection for another visitor since.
const FORWARDING_MS: i64 = 2 * SECOND;
const PROXIES_MAX: usize = 5;
/// What a service does alike for more clients is its own doing, or that of an implant which any visitor sets off.
const CLIENTS_MAX: usize = 2;

/// Whom a service was serving, behind the proxies of the fleet.
pub enum Sender<'a> {
    /// A client from outside the fleet, with the host that it has connected to.
    Outside(HostId, SocketAddr),
    /// A connection that a host of the fleet has opened for its own work.
    Connection(&'a Fact),
    /// The connection came from this host, and is not known there.
    Host(HostId),
}

/// sshd logs the port of its client, and the recorder knows who opened that port.
pub fn by_ports<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let Event::Login(login) = &fact.event else {
        return None;
    };
    Some(Reason::Ports.recorded(opened(
        graph,
        graph.facts.source_of(fact)?,
        login.port?,
        fact,
        LOGIN_MS,
    )?))
}

/// The request that a service was serving. Without an access log, the connection stands for it.
pub fn by_client<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let facts = graph.facts;
    let is_notable = fact.kind == EventKind::Command
        || graph.is_unusual(fact)
        || (fact.kind == EventKind::FileRead && facts.secret_of(fact).is_some());
    let (edge, client) = match graph.sender(fact).filter(|_| is_notable)? {
        Sender::Outside(edge, client) => (edge, client),
        Sender::Connection(connection) => return Some(Reason::Serves.inferred(connection)),
        Sender::Host(_) => return None,
    };
    let address = client.ip().to_string();
    // nginx logs a request when it ends.
    let period = fact.around(2 * SECOND, 2 * MINUTE);
    let mut at_edge = facts.on(edge, EventKind::Request, period.clone());
    if at_edge.any(|request| request.mentions.contains(&address) && request.peer.as_ref() != Some(&address)) {
        // The address is that of a proxy outside the fleet.
        return None;
    }
    let logged = [fact.host, edge].into_iter().find_map(|host| {
        let own = facts
            .on(host, EventKind::Request, period.clone())
            .filter(|request| graph.client(request).or(request.peer.as_deref()) == Some(&address));
        own.min_by_key(|request| {
            (
                request.time_ms + SECOND <= fact.time_ms,
                request.time_ms.abs_diff(fact.time_ms),
                !request.is_write_request(),
            )
        })
    });
    let accepted = || {
        let mut all = facts.on(edge, EventKind::Incoming, fact.around(HOUR, 2 * SECOND));
        all.rfind(|other| matches!(other.event, Event::Incoming { from, port, .. } if SocketAddr::new(from, port) == client))
    };
    let request = logged.or_else(accepted)?;
    Some(match may_be_bystander(graph, request, fact) {
        true => Reason::NearRequest.links([request], None),
        false => Reason::Serves.inferred(request),
    })
}

impl<'a> Graph<'a> {
    /// None: the fact is not a service's own work for a client.
    pub fn sender(&self, mut fact: &'a Fact) -> Option<Sender<'a>> {
        let is_of_server = |fact| {
            self.cause(fact, Role::Actor)
                .is_some_and(|link| link.cause.is_service())
        };
        let mut client = fact.served().filter(|_| is_of_server(fact))?;
        for _ in 0..PROXIES_MAX {
            let Some(source) = self.facts.host_at(fact.host, &client.ip().to_string()) else {
                return Some(Sender::Outside(fact.host, client));
            };
            let Some(connection) = opened(self, source, client.port(), fact, LOGIN_MS) else {
                return Some(Sender::Host(source));
            };
            if !is_of_server(connection) {
                return Some(Sender::Connection(connection));
            }
            client = connection
                .served()
                .filter(|_| fact.time_ms - connection.time_ms <= FORWARDING_MS)?;
            fact = connection;
        }
        None
    }
}

/// The connection from a port of `source` to the host of `arrival`, at most `within_ms` before it.
fn opened<'a>(
    graph: &Graph<'a>,
    source: HostId,
    port: u16,
    arrival: &Fact,
    within_ms: i64,
) -> Option<&'a Fact> {
    let facts = graph.facts;
    let slack_ms = 2 * SECOND + facts.hosts[source].clock_error_ms + facts.hosts[arrival.host].clock_error_ms;
    let same = facts
        .on(
            source,
            EventKind::Connection,
            arrival.around(within_ms + slack_ms, slack_ms),
        )
        .filter(|connection| {
            matches!(connection.event, Event::Connection { local_port: Some(own), .. } if own == port)
                && facts.source_of(connection) == Some(arrival.host)
        });
    same.min_by_key(|connection| connection.time_ms.abs_diff(arrival.time_ms))
}

/// Any visitor sets off code that somebody else has planted in an application. Whoever brings commands must send data.
fn may_be_bystander<'a>(graph: &Graph<'a>, request: &'a Fact, effect: &'a Fact) -> bool {
    let facts = graph.facts;
    let names_file = effect.kind.is_file_activity()
        && request
            .text
            .ends_with(crate::facts::files::file_name(&effect.text));
    if names_file || graph.cause(request, Role::Means).is_some() {
        return false;
    }
    let sends_data =
        request.kind == EventKind::Incoming || request.is_write_request() || request.text.contains('?');
    let alike = facts
        .on(effect.host, effect.kind, ALWAYS)
        .filter(|other| other.text == effect.text && other.unit == effect.unit);
    let clients = alike.filter_map(|other| match graph.sender(other)? {
        Sender::Outside(_, client) => Some(client.ip()),
        _ => None,
    });
    !sends_data
        || request
            .peer
            .as_deref()
            .is_some_and(|address| facts.is_of_team(address))
        || graph.at_edge(request).unwrap_or(request).is_usual()
        || BTreeSet::from_iter(clients).len() > CLIENTS_MAX
}
