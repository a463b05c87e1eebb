//! `do backup.restore`: asks each host for its snapshots, shows them, and orders the restore of exactly those.

use adhoc::{
    results::Results,
    snapshots::{self, SNAPSHOTS},
};
use catalogue::Json;
use client::Client;
use serde_json::Map;

use super::{carry_out, order::Order};
use crate::{
    args::RunFlags,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, print_stderr},
};

/// Adds the snapshots to an order that names none, so that the person and the approvers see what they agree to.
pub(super) async fn aim(
    out: Output,
    client: &mut Client,
    mut order: Order,
    hosts: &[String],
) -> Result<Order> {
    if !order.job.is_on_hosts() || order.job.inputs.contains_key(SNAPSHOTS) {
        return Ok(order);
    }
    let flags = RunFlags {
        incident: order.flags.incident.clone(),
        ..RunFlags::default()
    };
    let look = Order::new(snapshots::job(&order.job.inputs)?, hosts, &flags)?;
    let seen = carry_out(out, client, look, hosts.to_vec()).await?;
    let mut chosen = Map::new();
    for host in hosts {
        let answer = snapshots::of_host(host, seen.iter().flat_map(Results::answers));
        if !answer.problem.is_empty() {
            let why = answer.problem;
            let what = format!("nothing was restored, because {host} named no snapshots: {why}");
            return Err(CliError::new(exit_codes::FAILED, what));
        }
        for line in snapshots::lines(&answer) {
            print_stderr(clean(&line));
        }
        chosen.insert(host.clone(), answer.snapshots.to_json());
    }
    order.job.set_for_each_host(SNAPSHOTS, chosen);
    Ok(order)
}
