//! The cluster's library of playbooks.
//!
//! This program has a copy of the library for work without a cluster. That copy also stands in for a coordinator of
//! 0.4.0, which serves none.

use client::{Api, Client, ErrorKind, Result};
use playbook::library::{self, PREFIX};
use proto::v1::{GetPlaybookRequest, LibraryPlaybook, ListPlaybooksReply, ListPlaybooksRequest};

use crate::refusal;
use crate::start::Source;

/// The newest version of each published playbook, and the library.
///
/// # Errors
/// The call failed.
pub async fn list(client: &mut Client) -> Result<ListPlaybooksReply> {
    let request = ListPlaybooksRequest {
        with_library: true,
        ..Default::default()
    };
    let mut reply = client.call(Api::list_playbooks, &request).await?;
    if reply.library.is_empty() {
        reply
            .library
            .extend(library::all().iter().map(|(name, _)| LibraryPlaybook {
                name: (*name).to_owned(),
                ..Default::default()
            }));
    }
    Ok(reply)
}

/// The text of a playbook of the library.
///
/// # Errors
/// There is no such playbook, or the call failed.
pub async fn text(client: &mut Client, name: &str) -> Result<String> {
    let request = GetPlaybookRequest {
        name: format!("{PREFIX}{name}"),
        version: 0,
    };
    match client.call(Api::get_playbook, &request).await {
        Ok(found) => Ok(found.playbook_yaml),
        Err(error) if error.kind == ErrorKind::NotFound => text_for_old_cluster(name).map(str::to_owned),
        Err(error) => Err(error),
    }
}

/// A playbook of the library, to start it by its name.
///
/// # Errors
/// There is no such playbook, or the call failed.
pub async fn source(client: &mut Client, name: &str) -> Result<Source> {
    let mut yaml = text(client, name).await?;
    // A later cluster may use more of the language than this program knows. The library keeps its inputs, so this
    // program's own text still describes them.
    if let Some(own) = library::find(name)
        && own != yaml
        && playbook::compile(&yaml).is_err()
    {
        own.clone_into(&mut yaml);
    }
    Ok(Source::library(name, yaml))
}

/// The text that a coordinator of 0.4.0 can run. It has no library, and runs what it is sent.
pub(crate) fn text_for_old_cluster(name: &str) -> Result<&'static str> {
    const ITS_LEVEL: u32 = 5;
    library::find_for_level(name, ITS_LEVEL).map_or_else(|| own_text(name), Ok)
}

pub(crate) fn own_text(name: &str) -> Result<&'static str> {
    library::find(name).ok_or_else(|| {
        let names = Vec::from_iter(library::all().iter().map(|(name, _)| *name));
        let hint = format!("available playbooks: {}", names.join(", "));
        refusal(
            ErrorKind::NotFound,
            format!("there is no `{name}` in the library"),
            hint,
        )
    })
}
