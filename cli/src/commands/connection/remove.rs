//! `connection remove`: from the cluster, and from the files of this computer's coordinator.

use client::{Api, Client};
use proto::v1::ListConnectionsRequest;

use super::{check_name, client_if_any, in_files};
use crate::{
    args::{Global, LocalFlags},
    commands::{local::Local, runtime, warn},
    error::{CliError, Result},
    exit_codes,
    output::Output,
};

client::view! {
    struct Removed(name: &str) { name: String = name.to_owned(), removed: bool = true }
}

pub fn run(out: Output, global: &Global, name: &str, flags: &LocalFlags) -> Result<u8> {
    check_name(name)?;
    let local = Local::find(global, flags);
    let folder = local.as_ref().ok().and_then(|local| in_files::find(local, name));
    let mut client = client_if_any(global, local.as_ref().ok())?;
    // The copy in files goes first. The removal from the cluster may wait for approvers, and would bring it back into force.
    if let Some((local, folder)) = local.as_ref().ok().zip(folder.as_ref()) {
        in_files::remove(local, name, folder)?;
        local.reload()?;
    }
    let was_stored = match client.as_mut() {
        Some(client) => runtime()?.block_on(remove_stored(client, name, folder.is_some()))?,
        None => false,
    };
    let from = match (was_stored, &folder) {
        (true, _) => "the cluster",
        (false, Some(_)) => "this computer's coordinator",
        (false, None) => {
            local?.refuse_if_configured(name)?;
            return Err(CliError::new(
                exit_codes::NOT_FOUND,
                format!("this coordinator has no connection {name}"),
            )
            .with_hint("`cordon connection list` shows the names"));
        }
    };
    let text = format!(
        "The connection {name} is removed from {from}. `cordon status` names playbooks that lack it.\n"
    );
    out.one(&text, &Removed::new(name))?;
    Ok(exit_codes::OK)
}

/// Returns whether the cluster stored the connection.
async fn remove_stored(client: &mut Client, name: &str, has_folder: bool) -> Result<bool> {
    let listed = match client
        .call(Api::list_connections, &ListConnectionsRequest {})
        .await
    {
        Ok(listed) => listed.connections,
        Err(error) if has_folder => {
            warn(&[format!(
                "it is not known whether the cluster also stores {name}: {error}"
            )]);
            return Ok(false);
        }
        Err(error) => return Err(error.into()),
    };
    let present = listed.into_iter().find(|connection| connection.name == name);
    let is_only_in_files = present
        .as_ref()
        .map_or(has_folder, |connection| !connection.is_stored);
    if is_only_in_files {
        return Ok(false);
    }
    if !has_folder && present.is_some_and(|connection| connection.is_in_files) {
        warn(&[format!(
            "a coordinator also has a connection {name} in its files, and will use that one: remove it there too"
        )]);
    }
    adhoc::connections::remove(client, name).await?;
    Ok(true)
}
