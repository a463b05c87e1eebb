//! Would we notice a break-in, could we trace it, and could we act? The API and the weekly message both ask here.
//!
//! `observed` collects what the cluster knows, with `armed`, `backups`, `inventory`, `silent` and `team`. `cluster` and `hosts` judge it without
//! IO. [`catalogue::readiness`] has the words and the fix of each kind of gap.

mod armed;
mod backups;
pub(crate) mod boot;
mod cluster;
mod hosts;
mod inventory;
mod observed;
mod silent;
mod team;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use catalogue::readiness::Readiness;

pub(crate) use self::armed::{lacks, unready_playbooks};
use self::inventory::Remembered;
use self::observed::Observed;
pub(crate) use self::observed::has_working_contact;
pub(crate) use self::team::{team_warnings, unheard_glass};
use super::Context;
use crate::cpu::run_blocking;
use crate::error::ApiError;

const WEEK_MS: u64 = 7 * 86_400_000;

/// What the cluster does not know by itself.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// The names or addresses of the servers that should have an agent. None: those that the cluster remembers.
    pub inventory: Option<Vec<String>>,
    pub logs: Option<Logs>,
}

/// What hosts have answered about their logs.
#[derive(Debug, Default)]
pub(crate) struct Logs {
    /// For each host that has read all its logs: how far back its logins are logged, if they are.
    pub logins_since_ms: BTreeMap<String, Option<i64>>,
    /// The private addresses from which somebody has logged in during the last week.
    pub internal_origins: BTreeSet<IpAddr>,
}

/// The readiness of the hosts that `reader` may see. It changes nothing and asks no host.
pub(crate) async fn assess(context: &Context, reader: &str, survey: Survey) -> Result<Readiness, ApiError> {
    let observed = Box::pin(Observed::load(context, reader)).await?;
    run_blocking(move || Ok(judge(&observed, &survey))).await
}

fn judge(observed: &Observed, survey: &Survey) -> Readiness {
    let mut not_examined = Vec::new();
    if survey.logs.is_none() {
        let logs = "the hosts' logs, and logins from machines without an agent: `cordon status --ask-hosts`";
        not_examined.push(logs.to_owned());
    }
    if survey.inventory.is_none() {
        not_examined.push(match &observed.inventory {
            Remembered::Nothing => {
                "whether each of your servers has an agent: `cordon status --inventory FILE`".to_owned()
            }
            Remembered::Hidden => {
                "the cluster's inventory, which your roles or your scope do not cover".to_owned()
            }
            Remembered::Servers { servers, written_at } => format!(
                "servers beyond the {} in the inventory of {}: `cordon status --inventory FILE` replaces it",
                servers.len(),
                day(*written_at)
            ),
        });
    }
    let mut gaps = [cluster::gaps(observed), hosts::gaps(observed, survey)].concat();
    gaps.extend(observed.backup_gap.clone());
    Readiness::new(gaps, not_examined)
}

fn day(at: engine::Timestamp) -> String {
    let moment = jiff::Timestamp::from_millisecond(at.0 as i64).unwrap_or_default();
    moment.strftime("%Y-%m-%d").to_string()
}
