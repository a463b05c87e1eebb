//! `inventory.find`: the agents that match every given field, and the hosts that a connection finds.

use std::net::IpAddr;
use std::sync::Arc;

use catalogue::Json;
use catalogue::inventory::{Find, Found, Host};
use connect::{CallError, codes};
use engine::State;
use engine::state::people::access::View;
use serde::Deserialize;
use values::Kind;

use super::{Context, Task};

/// The label that names the user of a host.
const OWNER_LABEL: &str = "owner";

/// The parameters in their canonical spelling.
struct Search(Find);

/// What a host says about itself. An agent that never connected has said nothing.
#[derive(Default, Deserialize)]
struct Facts {
    hostname: Option<String>,
    os: Option<String>,
    addresses: Option<Vec<IpAddr>>,
    mac_addresses: Option<Vec<String>>,
}

pub(super) async fn find(context: &Context, task: &Task<'_>) -> Result<Found, CallError> {
    let search = Search::new(task.parse()?)?;
    let connection = search.0.connection.clone();
    let agents = context.view_for(task, |state, _, view| agents_for(state, view))?;
    let found = tokio::task::spawn_blocking(move || search.among(agents)).await;
    let mut found = found.map_err(|error| CallError::failed(codes::INTERNAL, error.to_string()))?;
    if let Some(connection) = connection {
        let answer = context
            .call(
                &connection,
                catalogue::INVENTORY_FIND.name,
                &task.parameters,
                task,
            )
            .await?;
        let malformed = |_| {
            CallError::failed(
                codes::BAD_ANSWER,
                format!("the output of {connection} has no list `hosts`"),
            )
        };
        let mut others = Found::from_json(&answer).map_err(malformed)?;
        context.view_for(task, |_, _, view| {
            others.hosts.retain(|host| view.has_device(&host.name));
        })?;
        merge(&mut found, others);
    }
    fit_into_output(&mut found);
    Ok(found)
}

/// The agents that a run may see, each with its facts. Those are parsed later, without holding the state.
fn agents_for(state: &State, view: View<'_>) -> Vec<(Host, Arc<str>)> {
    let agents = state
        .agents()
        .filter(|agent| agent.revoked.is_none() && view.has_host(&agent.id));
    let describe = |agent: &engine::state::Agent| Host {
        id: Some(agent.id.to_string()),
        name: agent.id.to_string(),
        online: Some(agent.session.is_some()),
        labels: Some(agent.labels.clone()),
        owner: agent
            .labels
            .iter()
            .find(|(name, _)| name.eq_ignore_ascii_case(OWNER_LABEL))
            .map(|(_, owner)| owner.clone()),
        ..Host::default()
    };
    agents
        .map(|agent| (describe(agent), agent.facts.clone()))
        .collect()
}

impl Search {
    /// A value that no host could have is an error, and not "none found".
    fn new(find: Find) -> Result<Search, CallError> {
        let parse = |kind, text: Option<String>| {
            let parsed = text.map(|text| values::parse(kind, &text).map(|parsed| parsed.text));
            parsed
                .transpose()
                .map_err(|error| CallError::failed(codes::PARAMETERS, error.to_string()))
        };
        let mac = find.mac.as_deref().map(mac_digits);
        if mac
            .as_ref()
            .is_some_and(|mac| mac.len() != 12 || !mac.bytes().all(|byte| byte.is_ascii_hexdigit()))
        {
            return Err(CallError::failed(
                codes::PARAMETERS,
                "`mac` is not a valid hardware address: expected a value such as 00:00:5e:00:53:01",
            ));
        }
        Ok(Search(Find {
            ip: parse(Kind::Ip, find.ip)?,
            hostname: parse(Kind::Host, find.hostname)?,
            mac,
            ..find
        }))
    }

    fn among(&self, agents: Vec<(Host, Arc<str>)>) -> Found {
        let mut found = Found::default();
        for (mut host, facts) in agents {
            let facts: Facts = serde_json::from_str(&facts).unwrap_or_default();
            // A host must not be able to break the output's schema.
            host.name = facts
                .hostname
                .filter(|name| (1..=253).contains(&name.len()))
                .unwrap_or(host.name);
            host.os = facts.os.filter(|os| os.len() <= 128);
            let addresses: Vec<String> = facts
                .addresses
                .iter()
                .flatten()
                .take(256)
                .map(|ip| ip.to_canonical().to_string())
                .collect();
            // For each given field: whether it matches, or None if that is not known of this host.
            let matches = [
                self.0
                    .ip
                    .as_ref()
                    .map(|ip| facts.addresses.as_ref().map(|_| addresses.contains(ip))),
                self.0.mac.as_ref().map(|mac| {
                    Some(
                        facts
                            .mac_addresses
                            .as_ref()?
                            .iter()
                            .any(|own| mac_digits(own) == *mac),
                    )
                }),
                self.0
                    .hostname
                    .as_ref()
                    .map(|name| Some(host.id.as_ref() == Some(name) || is_same_name(&host.name, name, '.'))),
                self.0
                    .user
                    .as_ref()
                    .map(|user| Some(is_same_name(host.owner.as_ref()?, user, '@'))),
            ];
            if matches.contains(&Some(Some(false))) {
                continue;
            }
            match matches.contains(&Some(None)) {
                true => found.truncated = true,
                false => found.hosts.push(Host {
                    addresses: Some(addresses),
                    ..host
                }),
            }
        }
        found
    }
}

fn merge(found: &mut Found, other: Found) {
    found.truncated |= other.truncated;
    let agents = found.hosts.len();
    for host in other.hosts {
        match found.hosts[..agents]
            .iter_mut()
            .find(|agent| is_same_name(&agent.name, &host.name, '.'))
        {
            Some(agent) => agent.owner = agent.owner.take().or(host.owner),
            // Playbooks act on the agent that `id` names, so no other system may set it.
            None => found.hosts.push(Host {
                id: None,
                addresses: Some(host.addresses.unwrap_or_default()),
                labels: Some(host.labels.unwrap_or_default()),
                ..host
            }),
        }
    }
}

fn fit_into_output(found: &mut Found) {
    let mut size_bytes = r#"{"hosts":[],"truncated":false}"#.len();
    let overflows = |host: &Host| {
        size_bytes += host.to_json().to_string().len() + 1;
        size_bytes > engine::limits::OUTPUT_BYTES_MAX
    };
    if let Some(fitting) = found.hosts.iter().position(overflows) {
        found.hosts.truncate(fitting);
        found.truncated = true;
    }
}

/// Whether two names are equal, or one is the other without its domain.
fn is_same_name(left: &str, right: &str, separator: char) -> bool {
    let is_short_for = |short: &str, long: &str| {
        long.split_once(separator)
            .is_some_and(|(first, _)| first.eq_ignore_ascii_case(short))
    };
    left.eq_ignore_ascii_case(right) || is_short_for(left, right) || is_short_for(right, left)
}

fn mac_digits(text: &str) -> String {
    text.replace([':', '-', '.', ' '], "").to_ascii_lowercase()
}
