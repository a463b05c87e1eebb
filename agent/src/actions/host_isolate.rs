//! `host.isolate`: cuts the host off, but for the coordinators. See [`crate::isolation`].
//!
//! The action fails if it applies no rules, unless the playbook requests a dry run.

use std::sync::Arc;

use catalogue::Json;
use catalogue::host::{Cut, Isolated};
use catalogue::schema::LISTING_LENGTH_MAX;
use catalogue::table::Row;
use catalogue::table::sockets::Socket;
use host::ActionError;
use serde::Deserialize;

use super::container::Keeper;
use super::parameters;
use super::whole_list::LongList;
use crate::context::{Context, Environment, IsolationMode};
use crate::isolation::{IsolationRequest, isolate};
use crate::peer::Peer;

/// The part of the answer for the connections that were cut.
const CUT_BYTES_MAX: usize = 32 * 1024;

type Parameters = catalogue::host::Isolate<Allowed>;

/// An entry of `allow`. The catalogue's schema rejects all other values.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(super) enum Allowed {
    Coordinator,
    Dns,
    Programs,
    Peer(Peer),
}

impl TryFrom<String> for Allowed {
    type Error = String;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        match text.as_str() {
            "coordinator" => Ok(Allowed::Coordinator),
            "dns" => Ok(Allowed::Dns),
            "programs" => Ok(Allowed::Programs),
            address => address.parse().map(Allowed::Peer),
        }
    }
}

/// Runs the action.
pub async fn run(context: Context) -> Result<Isolated, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let ttl = parameters
        .ttl
        .ok_or_else(|| ActionError::new("invalid_parameters", "`ttl` is required on hosts"))?;
    let peers = parameters.allow.iter().filter_map(|allowed| match allowed {
        Allowed::Peer(peer) => Some(peer.clone()),
        _ => None,
    });
    let order = IsolationRequest {
        run_id: context.key.run_id.clone(),
        dns: parameters.allow.contains(&Allowed::Dns),
        programs: parameters.allow.contains(&Allowed::Programs),
        peers: peers.collect(),
        ttl: ttl.0,
        confirm_within: parameters.confirm_within.0,
    };
    let environment = isolation_environment(&context.environment, parameters.dry_run)?;
    let keeper = Keeper::of_node(&context, !parameters.dry_run).await;
    let (kept, isolated) = keeper
        .before(isolate(order, &environment, &context.cancel))
        .await?;
    let output = Isolated {
        isolated: isolated.isolated,
        lease_until_ms: isolated.lease_until_ms,
        allowed: isolated.allowed,
        connections_cut: isolated.cut.count as u64,
        cut: list(isolated.cut.rows, "host.isolate", &context).await,
        kept,
        ruleset_sha256: isolated.ruleset_sha256,
        warnings: Some(isolated.warnings.into_iter().map(str::to_owned).collect()),
        ..Isolated::default()
    };
    match isolated.failure {
        None => Ok(output),
        Some(error) => Err(error.with_output(output.to_json())),
    }
}

/// The output's `cut`. The rules are in force, so nothing here may fail the task.
pub(super) async fn list(rows: Vec<Socket>, action: &str, context: &Context) -> Option<Cut> {
    rows.first()?;
    let mut list = LongList::new(LISTING_LENGTH_MAX as usize, CUT_BYTES_MAX);
    for mut row in rows {
        row.shorten(&mut |_| {});
        if !list.push_as_json(&row) {
            break;
        }
    }
    let connections = list.shown().to_vec();
    let listed = list
        .finish(context, &format!("{action}/connections.jsonl"), false)
        .await;
    let (whole_list, truncated) = listed.map_or((None, true), |listed| (listed.whole, listed.truncated));
    Some(Cut {
        connections,
        whole_list,
        truncated,
    })
}

/// Returns the environment to use. For a dry run, it only checks rules.
///
/// # Errors
/// `not_applied` if the host is in check mode and this is not a dry run.
pub(super) fn isolation_environment(
    environment: &Arc<Environment>,
    is_dry_run: bool,
) -> Result<Arc<Environment>, ActionError> {
    match (environment.isolation, is_dry_run) {
        (IsolationMode::Enforce, true) => Ok(Arc::new(Environment {
            isolation: IsolationMode::Check,
            ..(**environment).clone()
        })),
        (IsolationMode::Check, false) => Err(ActionError::new(
            "not_applied",
            "this host's agent.toml has `mode = \"check\"` under [isolation]: it never changes the firewall, so nothing \
             was done. Set it to \"enforce\", or ask for a dry run with `dry_run: true`",
        )),
        (IsolationMode::Enforce, false) | (IsolationMode::Check, true) => Ok(environment.clone()),
    }
}
