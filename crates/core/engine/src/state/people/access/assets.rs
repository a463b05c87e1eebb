//! Applies the policy's [`Guards`] to tasks: counts accounts, mailboxes and addresses, and refuses protected accounts.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use catalogue::{Asset, CONNECTION};
use imbl::OrdMap;
use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::unknown;
use crate::access::{Caps, Guards, GuardsChange, normal};
use crate::codes::PROTECTED;
use crate::error::Refusal;
use crate::id::RunId;
use crate::limits::{
    CAP_PERIOD_MS, CONNECTION_RULE_ENTRIES_MAX, CONNECTION_RULES_MAX, LABEL_BYTES_MAX, PROTECTED_ACCOUNTS_MAX,
};
use crate::sources::parsed;
use crate::state::fleet::enrolment::{check_labels, within};
use crate::state::outbox::RunContext;
use crate::state::runs::task_lifecycle::error;
use crate::state::{Run, State, TaskStatus};
use crate::time::Timestamp;

/// The assets of one kind that runs restrict, by their normalised names. They are counted only while a cap is set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct AssetUsage {
    /// Keyed by root run, so that splitting work into steps or sub-playbooks cannot evade a cap.
    pub(super) by_run: OrdMap<RunId, BTreeSet<String>>,
    /// When a task for each asset was last handed out.
    changed_at: BTreeMap<String, Timestamp>,
    /// When old entries were last removed from `changed_at`.
    pruned_at: Option<Timestamp>,
}

impl AssetUsage {
    fn count(&mut self, names: BTreeSet<String>, now: Timestamp) {
        if self.pruned_at.is_none_or(|at| at.plus_ms(CAP_PERIOD_MS) <= now) {
            self.changed_at.retain(|_, at| at.plus_ms(CAP_PERIOD_MS) > now);
            self.pruned_at = Some(now);
        }
        self.changed_at.extend(names.into_iter().map(|name| (name, now)));
    }

    fn last_hour(&self, now: Timestamp) -> BTreeSet<&String> {
        let all = self.changed_at.iter();
        all.filter(|(_, at)| at.plus_ms(CAP_PERIOD_MS) > now)
            .map(|(name, _)| name)
            .collect()
    }
}

/// How many assets these are. A network counts as its addresses, and in IPv6 as its /64 networks.
fn total<'a>(asset: Asset, names: impl IntoIterator<Item = &'a String>) -> u64 {
    let size = |name: &String| match name.parse::<IpNet>() {
        Ok(network) if asset == Asset::Address => {
            let single: u8 = if matches!(network.addr(), IpAddr::V4(_)) {
                32
            } else {
                64
            };
            2u64.saturating_pow(single.saturating_sub(network.prefix_len()).into())
        }
        _ => 1,
    };
    names.into_iter().map(size).fold(0, u64::saturating_add)
}

impl Run {
    /// Counts the assets of these tasks for their run.
    pub(super) fn count_assets_for_run(&self, step: u16, items: &[u32], ctx: &mut RunContext<'_>) {
        if let Some((asset, names)) = self.capped_assets(step, items, ctx) {
            let usage = ctx.access.usage.assets.entry(asset).or_default();
            usage.by_run.entry(ctx.root).or_default().extend(names);
        }
    }

    /// Counts the assets of tasks that are handed out against the cap per hour.
    pub(super) fn count_assets_for_hour(&self, step: u16, items: &[u32], ctx: &mut RunContext<'_>) {
        if let Some((asset, names)) = self.capped_assets(step, items, ctx) {
            let usage = ctx.access.usage.assets.entry(asset).or_default();
            usage.count(names, ctx.now);
        }
    }

    /// Why the guards want approvers for these tasks. Empty: they do not.
    pub(super) fn guard_reasons(&self, step: u16, items: &[u32], ctx: &RunContext<'_>) -> Vec<String> {
        let Some(guards) = ctx.access.policy().map(|policy| &policy.guards) else {
            return Vec::new();
        };
        let mut reasons = Vec::new();
        if let Some((asset, names)) = self.capped_assets(step, items, ctx) {
            let usage = ctx.access.usage.assets.get(&asset);
            let of_run = usage.and_then(|usage| usage.by_run.get(&ctx.root));
            let in_run = total(
                asset,
                BTreeSet::from_iter(of_run.into_iter().flatten().chain(&names)),
            );
            let mut of_hour = usage.map(|usage| usage.last_hour(ctx.now)).unwrap_or_default();
            let before = of_hour.len();
            of_hour.extend(&names);
            // Assets that count already pass the cap per hour, as hosts do.
            let in_hour = if of_hour.len() > before {
                total(asset, of_hour)
            } else {
                0
            };
            reasons = guards.cap_reasons(asset, in_run, in_hour);
        }
        if !guards.connections.is_empty() && self.steps[usize::from(step)].has_calls() {
            let reason = |with: Value| guards.connection_reason(with[CONNECTION].as_str()?);
            reasons.extend(BTreeSet::from_iter(
                self.parameters_of(step, items).filter_map(reason),
            ));
        }
        reasons
    }

    /// Fails those of these tasks that would restrict a protected account. Returns whether there were any.
    ///
    /// No approval lifts this, so it also holds in a cluster that asks nobody.
    pub(in crate::state) fn refuse_protected(
        &mut self,
        step: u16,
        items: &[u32],
        ctx: &mut RunContext<'_>,
    ) -> bool {
        if self.restricts(step) != Some(Asset::Account) {
            return false;
        }
        // A probe only looks at what an earlier attempt did.
        let changing = items.iter().filter(|item| self.probing(step, **item).is_none());
        let refused =
            Vec::from_iter(changing.filter_map(|&item| Some((item, self.protection(step, item, ctx)?))));
        for (item, why) in &refused {
            self.end(step, *item, TaskStatus::Failed, Some(why.clone()), ctx);
        }
        !refused.is_empty()
    }

    /// The refusal of a task that would restrict a protected account.
    pub(in crate::state) fn protection(
        &self,
        step: u16,
        item: u32,
        ctx: &RunContext<'_>,
    ) -> Option<crate::command::TaskError> {
        let guards = &ctx.access.policy()?.guards;
        if guards.protected_accounts.is_empty() || self.restricts(step) != Some(Asset::Account) {
            return None;
        }
        let parameters = self.parameters_of(step, &[item]).next()?;
        let user = *self.action(step)?.assets_in(&parameters).first()?;
        let account = guards.protecting(user, ctx.level)?;
        let why = format!(
            "{user} is left alone, because the policy protects the account {account}: \
             `cordon policy set --unprotect-account` changes that"
        );
        Some(error(PROTECTED, why))
    }

    /// The distinct parameters of these tasks.
    pub(super) fn parameters_of(&self, step: u16, items: &[u32]) -> impl Iterator<Item = Value> + use<'_> {
        let shared = self.steps[usize::from(step)].shared.as_ref();
        let shared = shared.and_then(|shared| shared.parameters.as_deref());
        let text = |&item: &u32| self.task(step, item).parameters.as_deref().or(shared);
        BTreeSet::from_iter(items.iter().filter_map(text))
            .into_iter()
            .map(parsed)
    }

    fn restricts(&self, step: u16) -> Option<Asset> {
        self.action(step)?.restricts()
    }

    /// The assets that these tasks restrict, if there are any and a cap is set on their kind.
    fn capped_assets(
        &self,
        step: u16,
        items: &[u32],
        ctx: &RunContext<'_>,
    ) -> Option<(Asset, BTreeSet<String>)> {
        let guards = &ctx.access.policy()?.guards;
        let asset = self
            .restricts(step)
            .filter(|asset| guards.caps_on(*asset) != Caps::default())?;
        let mut names = BTreeSet::new();
        for parameters in self.parameters_of(step, items) {
            names.extend(self.action(step)?.assets_in(&parameters).into_iter().map(normal));
        }
        (!names.is_empty()).then_some((asset, names))
    }
}

impl State {
    /// How much of the cap per hour on these assets is used.
    pub fn assets_changed(&self, asset: Asset, now: Timestamp) -> u64 {
        let usage = self.access.usage.assets.get(&asset);
        usage.map_or(0, |usage| total(asset, usage.last_hour(now)))
    }

    /// Checks a change that makes the guards `next`. A mistyped name must not look like a guard that is in force.
    pub(super) fn check_guards(&self, change: &GuardsChange, next: &Guards) -> Result<(), Refusal> {
        within(
            "protected accounts",
            next.protected_accounts.len(),
            PROTECTED_ACCOUNTS_MAX,
        )?;
        within(
            "connections with a rule",
            next.connections.len(),
            CONNECTION_RULES_MAX,
        )?;
        for account in &change.protect {
            within("bytes of an account's name", account.len(), LABEL_BYTES_MAX)?;
            if account.trim().is_empty() || account.contains('*') {
                return Err(Refusal::Invalid(format!(
                    "{account:?} is not the name of an account: name each one, without wildcards"
                )));
            }
        }
        let protected = self.policy().map(|policy| &policy.guards.protected_accounts);
        let protected = || protected.into_iter().flatten().map(String::as_str);
        for account in &change.unprotect {
            if !protected().any(|known| known == normal(account)) {
                return Err(unknown("protected account", account, protected()));
            }
        }
        for (name, rule) in &change.connections {
            let scopes = rule.scopes.as_deref().unwrap_or_default();
            within("bytes of a connection's name", name.len(), LABEL_BYTES_MAX)?;
            within(
                "roles and scopes of a connection",
                rule.roles.len() + scopes.len(),
                CONNECTION_RULE_ENTRIES_MAX,
            )?;
            rule.roles
                .iter()
                .try_for_each(|role| self.check_known_role(role))?;
            for scope in scopes {
                check_labels(&scope.0)?;
                if scope.is_whole_fleet() {
                    return Err(Refusal::Invalid("a scope of a connection needs a label".into()));
                }
            }
        }
        Ok(())
    }
}
