//! Keeps coordinators reachable that join or move while an isolation or a block is in force.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;

use host::ActionError;
use host::firewall::nft::Nft;
use host::lock::Lock;

use super::apply::{put_in_place, remember};
use super::state::Saved;
use super::{allowed_addresses, blocks};
use crate::context::Environment;

/// Whether the host has an isolation or a block.
pub(crate) fn has_rules(state_dir: &Path) -> Result<bool, ActionError> {
    Ok(recall(state_dir)?.is_some() || blocks::exist(state_dir)?)
}

/// Lets the coordinators' present addresses through the rules.
pub(crate) async fn admit(environment: &Environment) -> Result<(), ActionError> {
    let listeners = allowed_addresses::listeners(environment).await?;
    admit_to_isolation(environment, &listeners).await?;
    blocks::admit(&environment.state_dir, &listeners).await
}

async fn admit_to_isolation(
    environment: &Environment,
    listeners: &BTreeSet<SocketAddr>,
) -> Result<(), ActionError> {
    let state_dir = &environment.state_dir;
    let _lock = Lock::take(state_dir).await?;
    let lacks_one = |saved: &Saved| !saved.spec.coordinators.is_superset(listeners);
    let Some(mut saved) = recall(state_dir)?.filter(lacks_one) else {
        return Ok(());
    };
    saved.spec.coordinators.clone_from(listeners);
    saved.spec.is_through_proxy = environment.addresses.proxy().is_some();
    // Without a baseline, the holders take the change for Cordon's own. It wakes them, and they renew their copies.
    saved.baseline.clear();
    remember(state_dir, Ok(saved.clone()))?;
    put_in_place(&Nft::find()?, &mut saved.spec, saved.lease.left()).await
}

/// The record of the isolation that should be in force.
fn recall(state_dir: &Path) -> Result<Option<Saved>, ActionError> {
    let saved =
        Saved::load(state_dir).map_err(|error| ActionError::io("reading the saved isolation", &error))?;
    Ok(saved
        .and_then(Saved::into_held)
        .filter(|saved| !saved.lease.left().is_zero()))
}
