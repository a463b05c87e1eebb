//! Withdraws one run's isolation order while other runs still need the host isolated.

use std::path::Path;

use host::ActionError;
use host::firewall::links;
use host::firewall::nft::Nft;

use super::apply::{apply_and_list, remember};
use super::orders::{longest, take_back};
use super::state::Saved;
use super::{hold, owned};
use crate::status::HostStatus;

/// Withdraws this run's order and applies the newest remaining one until the last one expires. Returns the remaining
/// runs, newest first. If there are none, nothing is changed and the caller can lift the isolation.
///
/// # Errors
/// The errors of nft, or `io`. The host stays isolated, and the holder corrects the rules if necessary.
pub async fn undo(
    nft: &Nft,
    state_dir: &Path,
    status: &HostStatus,
    saved: &Saved,
    run_id: &str,
) -> Result<Vec<String>, ActionError> {
    let mut orders = saved.running_orders();
    take_back(&mut orders, run_id);
    let Some(newest) = orders.last() else {
        return Ok(Vec::new());
    };
    let mut spec = newest.spec(&saved.spec);
    spec.guarded = links::links()?;
    let left = longest(&orders);
    let runs = orders.iter().rev().map(|order| match order.run_id.as_str() {
        "" => "unknown".to_owned(),
        run_id => run_id.to_owned(),
    });
    let runs = runs.collect();

    // Save as a trial first, which makes holders drop their owned copies of the old rules.
    let held = Saved::confirmed(spec.clone(), orders.clone());
    remember(
        state_dir,
        held.and_then(|held| Saved::trial(spec.clone(), left, Some(held))),
    )?;
    let put = async {
        let baseline = apply_and_list(nft, &mut spec, left).await?;
        owned::wait_until_removed(nft).await?;
        let mut held = Saved::confirmed(spec.clone(), orders);
        if let Ok(held) = &mut held {
            held.baseline = baseline;
            hold::report(status, held, left);
        }
        remember(state_dir, held)
    };
    put.await.map_err(ActionError::uncertain)?;
    Ok(runs)
}
