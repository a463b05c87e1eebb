//! `connection remove`: from the cluster, and from the files of this computer's coordinator.

use client::{Api, Client};
use proto::v1::{ConfiguredConnection, ListConnectionsRequest};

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
    let stored = match client.as_mut() {
        Some(client) => runtime()?.block_on(remove_stored(client, name, folder.is_some()))?,
        None => None,
    };
    let from = match (&stored, &folder) {
        (Some(_), _) => "the cluster",
        (None, Some(_)) => "this computer's coordinator",
        (None, None) => {
            local?.refuse_if_configured(name)?;
            return Err(CliError::new(
                exit_codes::NOT_FOUND,
                format!("this coordinator has no connection {name}"),
            )
            .with_hint("`cordon connection list` shows the names"));
        }
    };
    if let Some((local, folder)) = local.ok().zip(folder) {
        in_files::remove(&local, name, &folder)?;
        local.reload()?;
    } else if stored.is_some_and(|connection| connection.is_in_files) {
        warn(&[format!(
            "a coordinator also has a connection {name} in its files, and uses that one from now on"
        )]);
    }
    let text = format!(
        "The connection {name} is removed from {from}. `cordon status` names playbooks that lack it.\n"
    );
    out.one(&text, &Removed::new(name))?;
    Ok(exit_codes::OK)
}

/// Returns the connection that the cluster stored, if it did.
async fn remove_stored(
    client: &mut Client,
    name: &str,
    has_folder: bool,
) -> Result<Option<ConfiguredConnection>> {
    let listed = match client
        .call(Api::list_connections, &ListConnectionsRequest {})
        .await
    {
        Ok(listed) => listed.connections,
        Err(error) if has_folder => {
            warn(&[format!(
                "it is not known whether the cluster also stores {name}: {error}"
            )]);
            return Ok(None);
        }
        Err(error) => return Err(error.into()),
    };
    let present = listed.into_iter().find(|connection| connection.name == name);
    let is_only_in_files = present
        .as_ref()
        .map_or(has_folder, |connection| !connection.is_stored);
    if is_only_in_files {
        return Ok(None);
    }
    adhoc::connections::remove(client, name).await?;
    Ok(present)
}
