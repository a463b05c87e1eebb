//! The policy's guards, in `policy show|set`, `status` and `connection restrict`.

use client::{Api, Client, request_id, view};
use proto::v1;

use super::{key_values, labels_text};
use crate::{
    args::{RestrictConnection, SetGuards},
    error::Result,
    exit_codes,
    output::{Output, clean},
};

/// The change that the flags ask for. None: they ask for none.
pub fn change(args: SetGuards) -> Option<v1::Guards> {
    let change = v1::Guards {
        accounts_per_run: args.accounts_per_run,
        accounts_per_hour: args.accounts_per_hour,
        mailboxes_per_run: args.mailboxes_per_run,
        mailboxes_per_hour: args.mailboxes_per_hour,
        addresses_per_run: args.addresses_per_run,
        addresses_per_hour: args.addresses_per_hour,
        protected_accounts: args.protect_account,
        unprotected_accounts: args.unprotect_account,
        connections: Vec::new(),
    };
    (change != v1::Guards::default()).then_some(change)
}

pub async fn restrict(out: Output, client: &mut Client, args: RestrictConnection) -> Result<u8> {
    let rule = v1::ConnectionRule {
        connection: args.name,
        roles: args.role,
        limits_scopes: args.no_scope || !args.scope.is_empty(),
        scopes: args.scope.iter().map(|text| scope(text)).collect::<Result<_>>()?,
        needs_approval: args.approval,
    };
    let name = rule.connection.clone();
    let guards = v1::Guards {
        connections: vec![rule],
        ..Default::default()
    };
    let request = v1::SetPolicyRequest {
        signed: None,
        change: Some(v1::Policy {
            guards: Some(guards),
            ..Default::default()
        }),
        reason: args.reason,
        request_id: request_id(),
    };
    let reply = client.call(Api::set_policy, &request).await?;
    let guards = reply.policy.and_then(|policy| policy.guards).unwrap_or_default();
    let rules = &guards.connections;
    let rule = rules.iter().find(|rule| rule.connection == name).cloned();
    let rule = view::ConnectionRule::new(&rule.unwrap_or(v1::ConnectionRule {
        connection: name,
        ..Default::default()
    }));
    out.one(&(clean(&in_words(&rule)) + "\n"), &rule)?;
    Ok(exit_codes::OK)
}

/// The rows of `policy show`.
pub fn fields(policy: &view::Policy) -> [(&'static str, String); 5] {
    let (guards, used) = (&policy.settings.guards, &policy.used.assets);
    let caps = |per_run: Option<u32>, per_hour: Option<u32>, used: u64| {
        let run = per_run.map_or("no cap".to_owned(), |cap| cap.to_string());
        match per_hour {
            Some(cap) => format!("{run} per run, {cap} per hour ({used} used)"),
            None if per_run.is_some() => format!("{run} per run, no cap per hour"),
            None => run,
        }
    };
    let rules: Vec<String> = guards.connections.iter().map(in_words).collect();
    [
        (
            "accounts",
            caps(
                guards.accounts_per_run,
                guards.accounts_per_hour,
                used.accounts_per_hour,
            ),
        ),
        (
            "mailboxes",
            caps(
                guards.mailboxes_per_run,
                guards.mailboxes_per_hour,
                used.mailboxes_per_hour,
            ),
        ),
        (
            "addresses",
            caps(
                guards.addresses_per_run,
                guards.addresses_per_hour,
                used.addresses_per_hour,
            ),
        ),
        ("protected", guards.protected_accounts.join(", ")),
        ("connections", rules.join("; ")),
    ]
}

/// The row of `status`. Empty if every kind of asset has a cap.
pub fn uncapped(assets: &[String]) -> String {
    match assets.first() {
        None => String::new(),
        Some(first) => format!(
            "{}: one person can change any number; `cordon policy set --{first}-per-run N` sets a cap",
            assets.join(", ")
        ),
    }
}

fn in_words(rule: &view::ConnectionRule) -> String {
    let roles = match rule.roles.is_empty() {
        true => "any role".to_owned(),
        false => format!("the role {}", rule.roles.join(" or ")),
    };
    let scopes = rule.scopes.as_ref().map_or("any scope".to_owned(), |scopes| {
        let all = std::iter::once("no scope".to_owned()).chain(scopes.iter().map(labels_text));
        all.collect::<Vec<_>>().join(" or ")
    });
    let approval = if rule.needs_approval {
        ", changes need approval"
    } else {
        ""
    };
    format!("{}: {roles}, {scopes}{approval}", rule.connection)
}

fn scope(text: &str) -> Result<v1::Scope> {
    let labels: Vec<String> = text.split(',').map(str::to_owned).collect();
    Ok(v1::Scope {
        labels: key_values(&labels)?,
    })
}
