//! The part of the policy that is not about hosts: caps on accounts, mailboxes and addresses, protected accounts, and
//! who may use a connection.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use catalogue::Asset;
use serde::{Deserialize, Serialize};

use super::Scope;

/// The default guards nothing, as in clusters that predate these settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Guards {
    /// How many assets may be restricted without approvers. A missing cap limits nothing.
    pub caps: BTreeMap<Asset, Caps>,
    /// Accounts that no run may disable or sign out, in lower case.
    pub protected_accounts: BTreeSet<String>,
    /// The rules of connections, by name. None of them is the default rule.
    pub connections: BTreeMap<String, ConnectionRule>,
}

/// The caps on one kind of asset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caps {
    /// For a run and its sub-playbooks.
    pub per_run: Option<u32>,
    /// For all runs within an hour.
    pub per_hour: Option<u32>,
}

/// Who may use a connection. The default lets everybody.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectionRule {
    /// A person must hold one of these. Empty: any role.
    pub roles: BTreeSet<String>,
    /// A person who has a scope must have one of these, or a narrower one. None: any scope.
    pub scopes: Option<Vec<Scope>>,
    /// Every call that changes something waits for the policy's approvers.
    pub needs_approval: bool,
}

/// A change of the [`Guards`]. What it does not name stays.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct GuardsChange {
    /// New caps.
    pub caps: BTreeMap<Asset, Caps>,
    /// Accounts to protect.
    pub protect: Vec<String>,
    /// Accounts to protect no longer.
    pub unprotect: Vec<String>,
    /// New rules, which replace the old ones. The default rule removes one.
    pub connections: BTreeMap<String, ConnectionRule>,
}

impl GuardsChange {
    /// The guards of a new cluster. The founding entry of the log carries them, so they may change between versions.
    pub(crate) fn founding() -> GuardsChange {
        let caps = |per_run, per_hour| Caps {
            per_run: Some(per_run),
            per_hour: Some(per_hour),
        };
        GuardsChange {
            caps: BTreeMap::from([
                (Asset::Account, caps(25, 50)),
                (Asset::Mailbox, caps(1_000, 2_000)),
                (Asset::Address, caps(1_000, 5_000)),
            ]),
            ..GuardsChange::default()
        }
    }

    /// For serde.
    pub(crate) fn is_unused(&self) -> bool {
        *self == GuardsChange::default()
    }
}

impl Guards {
    /// For serde.
    pub(crate) fn is_unused(&self) -> bool {
        *self == Guards::default()
    }

    /// The caps on a kind of asset.
    pub fn caps_on(&self, asset: Asset) -> Caps {
        self.caps.get(&asset).copied().unwrap_or_default()
    }

    /// The kinds of asset that no cap limits.
    pub fn uncapped(&self) -> impl Iterator<Item = Asset> {
        let all = Asset::ALL.into_iter();
        all.filter(|asset| self.caps_on(*asset) == Caps::default())
    }

    /// Why so many assets need approvers. A count of 0 passes every cap.
    pub(crate) fn cap_reasons(&self, asset: Asset, in_run: u64, in_hour: u64) -> Vec<String> {
        let Caps { per_run, per_hour } = self.caps_on(asset);
        let exceeded = |(count, cap, how): (u64, Option<u32>, &str)| {
            let (cap, assets) = (cap.filter(|cap| count > u64::from(*cap))?, asset.plural());
            Some(format!(
                "the cap on {assets} {how} is {cap}, and this makes {count}"
            ))
        };
        let caps = [
            (in_run, per_run, "in one run"),
            (in_hour, per_hour, "within an hour"),
        ];
        caps.into_iter().filter_map(exceeded).collect()
    }

    /// Why a change over this connection needs approvers, if it does.
    pub(crate) fn connection_reason(&self, name: &str) -> Option<String> {
        let rule = self.connections.get(name)?;
        rule.needs_approval
            .then(|| format!("connection {name} asks for approval of every change"))
    }

    /// The protected account that this name may mean.
    pub(crate) fn protecting(&self, user: &str, level: u32) -> Option<&str> {
        let user = normal(user);
        let mut protected = self.protected_accounts.iter().map(String::as_str);
        protected.find(|account| {
            without_domain(account) == without_domain(&user)
                || level >= catalogue::identity::LEVEL
                    && without_domain(without_path(account)) == without_domain(without_path(&user))
        })
    }

    /// These guards after a change.
    pub(crate) fn with(&self, change: &GuardsChange) -> Guards {
        let mut next = self.clone();
        for (asset, new) in change.caps.iter().filter(|(_, new)| **new != Caps::default()) {
            let caps = next.caps.entry(*asset).or_default();
            caps.per_run = new.per_run.or(caps.per_run);
            caps.per_hour = new.per_hour.or(caps.per_hour);
        }
        for account in &change.unprotect {
            next.protected_accounts.remove(&normal(account));
        }
        next.protected_accounts
            .extend(change.protect.iter().map(|account| normal(account)));
        next.connections.extend(change.connections.clone());
        next.connections
            .retain(|_, rule| *rule != ConnectionRule::default());
        next
    }

    /// The next guards if they allow nothing new, and otherwise these.
    pub(crate) fn tightened_to(&self, next: &Guards) -> Guards {
        let is_kept = |old: Option<u32>, new: Option<u32>| old.is_none() || (new.is_some() && new <= old);
        let keeps_caps = |(asset, old): (&Asset, &Caps)| {
            let new = next.caps_on(*asset);
            is_kept(old.per_run, new.per_run) && is_kept(old.per_hour, new.per_hour)
        };
        let keeps_rule = |(name, old): (&String, &ConnectionRule)| {
            next.connections.get(name).is_some_and(|new| new.is_within(old))
        };
        let is_tighter = self.caps.iter().all(keeps_caps)
            && self.protected_accounts.is_subset(&next.protected_accounts)
            && self.connections.iter().all(keeps_rule);
        if is_tighter { next } else { self }.clone()
    }

    /// How the next guards differ, in words.
    pub(crate) fn differences(&self, next: &Guards) -> Vec<String> {
        let mut all = Vec::new();
        let shown = |cap: Option<u32>| cap.map_or("no cap".to_owned(), |cap| cap.to_string());
        for asset in Asset::ALL {
            let (old, new, assets) = (self.caps_on(asset), next.caps_on(asset), asset.plural());
            for (per, old, new) in [
                ("run", old.per_run, new.per_run),
                ("hour", old.per_hour, new.per_hour),
            ] {
                if old != new {
                    all.push(format!(
                        "{assets} per {per} from {} to {}",
                        shown(old),
                        shown(new)
                    ));
                }
            }
        }
        let (old, new) = (&self.protected_accounts, &next.protected_accounts);
        all.extend(new.difference(old).map(|name| format!("protect {name}")));
        all.extend(old.difference(new).map(|name| format!("stop protecting {name}")));
        for name in BTreeSet::from_iter(self.connections.keys().chain(next.connections.keys())) {
            let [old, new] =
                [self, next].map(|guards| guards.connections.get(name).cloned().unwrap_or_default());
            if old != new {
                all.push(format!("connection {name} from ({old}) to ({new})"));
            }
        }
        all
    }
}

impl ConnectionRule {
    /// Whether a person with this scope passes.
    pub(crate) fn admits(&self, scope: &Scope) -> bool {
        let is_listed = |scopes: &Vec<Scope>| scopes.iter().any(|listed| listed.includes(scope));
        scope.is_whole_fleet() || self.scopes.as_ref().is_none_or(is_listed)
    }

    /// Whether it allows nothing that the other rule does not.
    fn is_within(&self, other: &ConnectionRule) -> bool {
        let roles = other.roles.is_empty() || (!self.roles.is_empty() && self.roles.is_subset(&other.roles));
        let scopes = match &self.scopes {
            Some(scopes) => scopes.iter().all(|scope| other.admits(scope)),
            None => other.scopes.is_none(),
        };
        roles && scopes && (self.needs_approval || !other.needs_approval)
    }
}

impl fmt::Display for ConnectionRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.roles.is_empty() {
            true => f.write_str("any role")?,
            false => write!(
                f,
                "the role {}",
                Vec::from_iter(self.roles.iter().cloned()).join(" or ")
            )?,
        }
        match &self.scopes {
            None => f.write_str(", any scope")?,
            Some(scopes) => {
                f.write_str(", no scope")?;
                scopes.iter().try_for_each(|scope| write!(f, " or {scope}"))?;
            }
        }
        if self.needs_approval {
            f.write_str(", changes need approval")?;
        }
        Ok(())
    }
}

/// Directories and mail systems ignore case and surrounding whitespace.
pub(crate) fn normal(name: &str) -> String {
    name.trim().to_lowercase()
}

/// `ann`, of `user/ann` and of her ARN at AWS.
fn without_path(account: &str) -> &str {
    account.rsplit_once('/').map_or(account, |(_, name)| name)
}

/// `ann`, of `corp\ann` and `ann@corp.example`. A directory may know one account under several domains.
fn without_domain(account: &str) -> &str {
    let name = account.rsplit_once('\\').map_or(account, |(_, name)| name);
    name.split_once('@').map_or(name, |(name, _)| name)
}
