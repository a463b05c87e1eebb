//! The inventories that the hosts of a check have sent.

use catalogue::Json;
use catalogue::findings::{CHECK, Checked};
use checks::Inventory;
use client::view::Run;
use client::{Client, Result};

use super::baseline::download;
use crate::{invalid, results};

/// The inventories of the chosen hosts of a run, or of all. Also returns those hosts that have sent none.
///
/// # Errors
/// An inventory is damaged, or a call failed.
pub async fn load(
    client: &mut Client,
    run: &Run,
    chosen: Option<Vec<String>>,
) -> Result<(Vec<(String, Inventory)>, Vec<String>)> {
    let tasks = results::tasks(client, &run.id, &super::step_of(run, CHECK)?.name).await?;
    let (mut all, mut left_out) = (Vec::new(), Vec::new());
    for host in chosen.unwrap_or_else(|| tasks.iter().map(|task| task.agent_id.clone()).collect()) {
        let task = tasks.iter().find(|task| task.agent_id == host);
        let answer = task.and_then(|task| Checked::from_json(&task.output.value()).ok());
        let Some((sha256, running)) = answer.and_then(|answer| Some((answer.inventory?, answer.running)))
        else {
            left_out.push(host);
            continue;
        };
        let read = Inventory::read(&download(client, &sha256).await?).and_then(|mut inventory| {
            inventory
                .put_running(running.unwrap_or_default())
                .map(|()| inventory)
        });
        let inventory = read.map_err(|error| {
            invalid(
                format!("the inventory of {host} cannot be read: {error}"),
                "name only the other hosts",
            )
        })?;
        all.push((host, inventory));
    }
    Ok((all, left_out))
}
