//! The custom actions of a cluster's published integrations.

use std::sync::Arc;

use client::{Api, Client, Result};
use playbook::CustomActions;
use proto::v1::{GetDocumentRequest, ListDocumentsRequest};

/// All of them.
///
/// # Errors
/// A call failed, or the cluster is too new for this program.
pub async fn published(client: &mut Client) -> Result<CustomActions> {
    let request = ListDocumentsRequest {
        kind: "integration".to_owned(),
    };
    let listed = client.call(Api::list_documents, &request).await?.documents;
    let mut all = Vec::new();
    for listed in listed
        .into_iter()
        .filter(|listed| !listed.custom_actions_json.is_empty())
    {
        let request = GetDocumentRequest {
            kind: listed.kind,
            name: listed.name,
        };
        let document = client.call(Api::get_document, &request).await?;
        let text = Arc::<str>::from(document.text);
        for json in &document.custom_actions_json {
            let action = serde_json::from_str(json).map_err(|error| {
                let what = format!(
                    "an action of the integration {} cannot be read: {error}",
                    document.name
                );
                crate::invalid(what, "use the `cordon` of the cluster's version")
            })?;
            all.push((action, text.clone()));
        }
    }
    Ok(CustomActions::from_iter(all))
}

/// Those with which to compile a playbook. One that has only built-in actions costs no call.
///
/// # Errors
/// As [`published`].
pub async fn for_playbook(client: &mut Client, yaml: &str) -> Result<CustomActions> {
    match playbook::names_custom_actions(yaml) {
        true => Box::pin(published(client)).await,
        false => Ok(CustomActions::default()),
    }
}
