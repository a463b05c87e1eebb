//! Keeps the inventory in a store of the cluster, where the coordinators read it.

use std::collections::BTreeSet;

use catalogue::readiness::inventory::{ALIASES, STORE};
use client::{Api, CALL_TIMEOUT, Client, Result, request_id};

use proto::v1;
use serde_json::json;

use crate::{host_file::Server, stores};

/// Replaces the inventory, and returns the names of the servers that it no longer has. Without servers, it is forgotten.
///
/// # Errors
/// The caller may not write the store, or a call failed. No earlier server is removed before all new ones are written.
pub async fn replace(client: &mut Client, servers: &[Server]) -> Result<Vec<String>> {
    if !stores::list(client)
        .await?
        .iter()
        .any(|store| store.name == STORE)
    {
        if servers.is_empty() {
            return Ok(Vec::new());
        }
        create(client).await?;
    }
    let (_, rows) = stores::all_rows(client, STORE, "").await?;
    let put = |server: &Server| v1::RowWrite {
        key: server.name.clone(),
        fields_json: json!({ALIASES: server.aliases}).to_string(),
        ..Default::default()
    };
    stores::write_all(client, STORE, &Vec::from_iter(servers.iter().map(put))).await?;
    let kept = BTreeSet::from_iter(servers.iter().map(|server| &server.name));
    let gone = Vec::from_iter(
        rows.into_iter()
            .map(|row| row.key)
            .filter(|name| !kept.contains(name)),
    );
    let remove = |name: &String| v1::RowWrite {
        key: name.clone(),
        remove: true,
        ..Default::default()
    };
    stores::write_all(client, STORE, &Vec::from_iter(gone.iter().map(remove))).await?;
    Ok(gone)
}

async fn create(client: &mut Client) -> Result<()> {
    let field = v1::StoreField {
        name: ALIASES.to_owned(),
        r#type: "list<string>".to_owned(),
    };
    let request = v1::CreateStoreRequest {
        name: STORE.to_owned(),
        settings: Some(v1::StoreSettings {
            fields: vec![field],
            ..Default::default()
        }),
        request_id: request_id(),
        ..Default::default()
    };
    client
        .call_current(CALL_TIMEOUT, Api::create_store, &request)
        .await?;
    Ok(())
}
