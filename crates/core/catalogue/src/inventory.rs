//! `inventory.*`: finds hosts of the organisation.

use std::collections::BTreeMap;

use values::Kind;

use crate::coverage::{Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::outputs;
use crate::parameters::parameters;
use crate::schema::{any_of, connection, host, list, map, text, typed_text};

pub static INVENTORY_FIND: Action = Action {
    name: "inventory.find",
    summary: "Finds hosts by address, name or user, among the agents and in an inventory.",
    success: "The whole inventory was searched. Without a host in the output, it knows none.",
    example: r#"{"ip": "10.0.4.17"}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: Some(Reach::Fleet),
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 30_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Forwarded(Forwarding::UNCHANGED),
    parameters: || any_of(Find::schema(), &[&["ip"], &["mac"], &["hostname"], &["user"]]),
    check: None,
    output: returns::<Found>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `inventory.find`.
    pub struct Find {
        /// An address of the host.
        ip: Option<String> = None => typed_text(Kind::Ip, 64),
        /// A hardware address of the host.
        mac: Option<String> = None => text(64),
        /// The host's name, with or without its domain.
        hostname: Option<String> = None => typed_text(Kind::Host, 253),
        /// A user who is signed in, or the host's owner.
        user: Option<String> = None => text(320),
        connection: Option<String> = None => connection(),
    }
}

outputs! {
    /// The output of `inventory.find`.
    #[derive(Default)]
    pub struct Found {
        hosts: Vec<Host>,
        /// Whether more hosts may match.
        truncated: bool,
    }

    /// A host of the organisation.
    #[derive(Default)]
    pub struct Host {
        /// The agent's id. Missing for a host without an agent.
        id: Option<String> => host(),
        name: String => text(253),
        online: Option<bool>,
        os: Option<String> => text(128),
        addresses: Option<Vec<String>> => list(text(64), 256),
        labels: Option<BTreeMap<String, String>> => map(text(256)),
        owner: Option<String> => text(320),
    }
}

impl Covered for Found {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::listed(&self.hosts).cut(self.truncated)
    }
}
