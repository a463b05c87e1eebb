//! `do backup.restore`: asks each host for its snapshots, shows them, and orders the restore of exactly those.

use adhoc::results::Outcome;
use client::Client;
use serde_json::{Map, Value};

use super::{
    carry_out,
    order::{Order, action},
    show,
};
use crate::{
    args::RunFlags,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, print_stderr},
};

pub(super) const ACTION: &str = "backup.restore";
const SNAPSHOTS: &str = "snapshots";
/// The parameters by which a host chooses its snapshots.
const CHOICE: [&str; 4] = ["point", "paths", "repository", "outdated"];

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
    let mut with = order.job.inputs.clone();
    with.retain(|name, _| CHOICE.contains(&name.as_str()));
    let flags = RunFlags {
        incident: order.flags.incident.clone(),
        ..RunFlags::default()
    };
    let look = Order::new(action("restore-look", "backup.plan", with.into())?, hosts, &flags)?;
    let seen = carry_out(out, client, look, hosts.to_vec()).await?;
    let steps = seen.iter().flat_map(|seen| &seen.steps);
    let answers = Vec::from_iter(steps.flat_map(|step| &step.answers));
    let mut chosen = Map::new();
    for host in hosts {
        let output = match answers.iter().find(|answer| answer.agent_id == *host) {
            Some(answer) if matches!(answer.outcome, Outcome::Done | Outcome::Partial) => &answer.output,
            other => {
                let why = other.map_or("it has no answer", |answer| answer.problem.as_str());
                let what = format!("nothing was restored, because {host} named no snapshots: {why}");
                return Err(CliError::new(exit_codes::FAILED, what));
            }
        };
        for (list, verb) in [(SNAPSHOTS, "restores"), ("skipped", "skips")] {
            for snapshot in output[list].as_array().into_iter().flatten() {
                print_stderr(clean(&format!("{host} {verb} {}", describe(snapshot))));
            }
        }
        chosen.insert(host.clone(), output[SNAPSHOTS].clone());
    }
    order.job.set_for_each_host(SNAPSHOTS, chosen);
    Ok(order)
}

fn describe(snapshot: &Value) -> String {
    let [id, time, age, paths] =
        ["id", "time", "age", "paths"].map(|name| show::cell(name, snapshot.get(name)));
    let more = match snapshot["more_paths"].as_u64() {
        Some(more @ 1..) => format!(" and {more} more"),
        _ => String::new(),
    };
    format!("the snapshot {id:.8} of {time}, {age} old: {paths}{more}")
}
