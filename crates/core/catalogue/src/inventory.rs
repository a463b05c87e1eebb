//! `inventory.*`: finds hosts of the organisation.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use values::Kind;

use crate::output::{outputs, returns};
use crate::parameters::parameters;
use crate::schema::{any_of, connection, host, list, map, text, typed_text};
use crate::{Action, Impact, RunsOn};

pub(crate) const fn find() -> Action {
    Action {
        name: "inventory.find",
        summary: "Finds hosts by address, name or user, among the agents and in an inventory.",
        success: "The whole inventory was searched. Without a host in the output, it knows none.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Coordinator,
        opt_in: false,
        platforms: &[],
        default_timeout_ms: 30_000,
        parameters: || any_of(Find::schema(), &[&["ip"], &["mac"], &["hostname"], &["user"]]),
        output: returns::<Found>(),
        schemas: OnceLock::new(),
    }
}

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
