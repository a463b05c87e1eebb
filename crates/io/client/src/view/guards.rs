//! The part of the policy that is about accounts, mailboxes, addresses and connections.

use proto::v1;

use super::{Convert, Labels};

crate::view! {
    /// A cap that is None limits nothing.
    pub struct Guards(guards: &v1::Guards) {
        accounts_per_run: Option<u32>, accounts_per_hour: Option<u32>,
        mailboxes_per_run: Option<u32>, mailboxes_per_hour: Option<u32>,
        addresses_per_run: Option<u32>, addresses_per_hour: Option<u32>,
        protected_accounts: Vec<String>, connections: Vec<ConnectionRule>,
    }

    pub struct ConnectionRule(rule: &v1::ConnectionRule) {
        connection: String, roles: Vec<String>,
        /// None: any scope.
        scopes: Option<Vec<Labels>> = rule.limits_scopes
            .then(|| rule.scopes.iter().map(|scope| Labels::convert(&scope.labels)).collect()),
        needs_approval: bool,
    }

    pub struct AssetsUsed(counts: &v1::AssetCounts) {
        accounts_per_hour: u64 = counts.accounts,
        mailboxes_per_hour: u64 = counts.mailboxes,
        addresses_per_hour: u64 = counts.addresses,
    }
}
