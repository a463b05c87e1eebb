//! What the commands for integrations, mappings, sources and rule sets share. `kind` is the API's name for one of them.

use client::{Api, Client, request_id, view};
use proto::v1::{self, Document};

use crate::{error::Result, exit_codes, output::Output};

client::view! {
    struct Removed(request: &v1::RemoveDocumentRequest) { kind: String, name: String, removed: bool = true }
}

pub async fn publish(out: Output, client: &mut Client, kind: &str, name: &str, text: &str) -> Result<u8> {
    let (sentence, document) = send(client, kind, name, text).await?;
    out.one(&sentence, &document)?;
    Ok(exit_codes::OK)
}

/// Publishes a document. Returns a line that says so, and the document.
pub(super) async fn send(
    client: &mut Client,
    kind: &str,
    name: &str,
    text: &str,
) -> Result<(String, view::PublishedDocument)> {
    send_request(client, &request(kind, name, text)).await
}

pub(super) fn request(kind: &str, name: &str, text: &str) -> v1::PublishDocumentRequest {
    v1::PublishDocumentRequest {
        kind: kind.to_owned(),
        name: name.to_owned(),
        text: text.to_owned(),
        request_id: request_id(),
        ..Default::default()
    }
}

pub(super) async fn send_request(
    client: &mut Client,
    request: &v1::PublishDocumentRequest,
) -> Result<(String, view::PublishedDocument)> {
    let v1::PublishDocumentRequest { kind, name, .. } = request;
    let reply = client.call(Api::publish_document, request).await?;
    let document = view::PublishedDocument::new(&reply.document.unwrap_or_default(), reply.unchanged);
    let state = if reply.unchanged { "was already" } else { "is" };
    let sentence = format!(
        "The {kind} {name} {state} published as version {}.\n",
        document.version
    );
    Ok((sentence, document))
}

pub async fn remove(out: Output, client: &mut Client, kind: &str, name: &str) -> Result<u8> {
    let request = v1::RemoveDocumentRequest {
        kind: kind.to_owned(),
        name: name.to_owned(),
        request_id: request_id(),
    };
    client.call(Api::remove_document, &request).await?;
    out.one(
        &format!("The {kind} {name} is removed.\n"),
        &Removed::new(&request),
    )?;
    Ok(exit_codes::OK)
}

/// The documents of a kind, without their texts.
pub(crate) async fn fetch_all(client: &mut Client, kind: &str) -> Result<Vec<Document>> {
    let request = v1::ListDocumentsRequest {
        kind: kind.to_owned(),
    };
    let reply = client.call(Api::list_documents, &request).await?;
    Ok(reply.documents)
}

pub async fn fetch(client: &mut Client, kind: &str, name: &str) -> Result<Document> {
    let request = v1::GetDocumentRequest {
        kind: kind.to_owned(),
        name: name.to_owned(),
    };
    Ok(client.call(Api::get_document, &request).await?)
}
