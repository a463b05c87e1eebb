//! The policy's guards on the wire: caps on assets, protected accounts and the rules of connections.

use std::collections::BTreeMap;

use catalogue::Asset;
use connect::Connections;
use engine::access::{Caps, ConnectionRule, Guards, GuardsChange};
use engine::{State, Timestamp};
use proto::v1;

use super::not_found;
use super::users::{names, scope};
use crate::error::ApiError;

pub(super) fn to_wire(guards: &Guards) -> v1::Guards {
    let [accounts, mailboxes, addresses] = Asset::ALL.map(|asset| guards.caps_on(asset));
    let rule = |(name, rule): (&String, &ConnectionRule)| v1::ConnectionRule {
        connection: name.clone(),
        roles: rule.roles.iter().cloned().collect(),
        limits_scopes: rule.scopes.is_some(),
        scopes: (rule.scopes.iter().flatten())
            .map(|scope| v1::Scope {
                labels: scope.0.clone().into_iter().collect(),
            })
            .collect(),
        needs_approval: rule.needs_approval,
    };
    v1::Guards {
        accounts_per_run: accounts.per_run,
        accounts_per_hour: accounts.per_hour,
        mailboxes_per_run: mailboxes.per_run,
        mailboxes_per_hour: mailboxes.per_hour,
        addresses_per_run: addresses.per_run,
        addresses_per_hour: addresses.per_hour,
        protected_accounts: guards.protected_accounts.iter().cloned().collect(),
        unprotected_accounts: Vec::new(),
        connections: guards.connections.iter().map(rule).collect(),
    }
}

/// # Errors
/// A scope is invalid, or a rule names a connection that this coordinator does not have.
pub(super) fn change_from_wire(
    wire: v1::Guards,
    state: &State,
    configured: &Connections,
) -> Result<GuardsChange, ApiError> {
    let caps = [
        (Asset::Account, wire.accounts_per_run, wire.accounts_per_hour),
        (Asset::Mailbox, wire.mailboxes_per_run, wire.mailboxes_per_hour),
        (Asset::Address, wire.addresses_per_run, wire.addresses_per_hour),
    ];
    let caps = caps.map(|(asset, per_run, per_hour)| (asset, Caps { per_run, per_hour }));
    let mut connections = BTreeMap::new();
    for rule in wire.connections {
        // A rule under a mistyped name would guard nothing. One whose connection is gone can still be changed.
        let has_rule =
            (state.policy()).is_some_and(|policy| policy.guards.connections.contains_key(&rule.connection));
        if !has_rule && configured.kind(&rule.connection).is_none() {
            return Err(not_found("connection", format!("{:.80}", rule.connection)));
        }
        let scopes = rule.scopes.into_iter().map(|wire| scope(wire.labels));
        let scopes = scopes.collect::<Result<Vec<_>, _>>()?;
        let parsed = ConnectionRule {
            roles: names(&rule.roles).into_iter().collect(),
            scopes: (rule.limits_scopes || !scopes.is_empty()).then_some(scopes),
            needs_approval: rule.needs_approval,
        };
        connections.insert(rule.connection, parsed);
    }
    Ok(GuardsChange {
        caps: caps
            .into_iter()
            .filter(|(_, caps)| *caps != Caps::default())
            .collect(),
        protect: wire.protected_accounts,
        unprotect: wire.unprotected_accounts,
        connections,
    })
}

pub(super) fn last_hour(state: &State, now: Timestamp) -> v1::AssetCounts {
    let [accounts, mailboxes, addresses] = Asset::ALL.map(|asset| state.assets_changed(asset, now));
    v1::AssetCounts {
        accounts,
        mailboxes,
        addresses,
    }
}

/// The kinds of asset without a cap. Empty while roles are off, because no policy holds then.
pub(super) fn uncapped(state: &State) -> Vec<String> {
    let uncapped = state
        .policy()
        .into_iter()
        .flat_map(|policy| policy.guards.uncapped());
    uncapped.map(|asset| asset.plural().to_owned()).collect()
}
