//! `inventory.*`: finds hosts of the organisation.

use std::sync::OnceLock;

use serde_json::{Value, json};
use values::Kind;

use crate::parameters::parameters;
use crate::schema::{about, any_of, boolean, connection, host, list, listing, map, object, text, typed_text};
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
        output,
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

fn output() -> Value {
    let found = object(
        json!({
            "id": about(host(), "The agent's id. Missing for a host without an agent."),
            "name": text(253),
            "online": boolean(),
            "os": text(128),
            "addresses": list(text(64), 256),
            "labels": map(text(256)),
            "owner": text(320),
        }),
        &["name"],
    );
    object(
        json!({"hosts": listing(found), "truncated": boolean()}),
        &["hosts", "truncated"],
    )
}
