//! `ruleset publish|list|remove`.

use std::path::PathBuf;

use client::{Client, request_id, view};
use playbook::YaraRules;
use proto::v1::SubmitHeader;
use rulesets::Kind;
use serde::Serialize;

use super::ruleset_files::{self, RefusedRule};
use super::{documents, warn};
use crate::{
    args::Ruleset,
    error::{CliError, Result},
    exit_codes,
    output::{Output, column, moment, plural},
};

pub(super) const KIND: &str = "ruleset";

pub async fn run(out: Output, client: &mut Client, command: Ruleset) -> Result<u8> {
    match command {
        Ruleset::Publish { name, files } => publish(out, client, &name, &files).await,
        Ruleset::List => list(out, client).await,
        Ruleset::Remove { name } => documents::remove(out, client, KIND, &name).await,
    }
}

#[derive(Serialize)]
struct Published {
    #[serde(flatten)]
    document: view::PublishedDocument,
    #[serde(skip_serializing_if = "Option::is_none")]
    loaded: Option<usize>,
    refused: Vec<RefusedRule>,
}

async fn publish(out: Output, client: &mut Client, name: &str, paths: &[PathBuf]) -> Result<u8> {
    let set = ruleset_files::gather(paths)?;
    warn(&Vec::from_iter(set.refused.iter().map(ToString::to_string)));
    if set.loaded == Some(0) {
        return Err(
            CliError::invalid("nothing was published: no rule or definition can be used").with_hint(
                "a folder needs files whose names end in .yml or .yaml; see docs/reference/rule-sets.md",
            ),
        );
    }
    let extension = if set.kind == Kind::Yara { "yar" } else { "yaml" };
    let (mut text, document) = send(client, name, extension, set.bytes).await?;
    if let Some(loaded) = set.loaded {
        let loaded = plural(loaded as u32, set.kind.noun());
        text += &format!("It has {loaded}; {} refused.\n", set.refused.len());
    }
    let published = Published {
        document,
        loaded: set.loaded,
        refused: set.refused,
    };
    out.one(&text, &published)?;
    Ok(exit_codes::OK)
}

/// Stores a text, and publishes it as the next version. Returns what [`documents::send`] does.
pub(super) async fn send(
    client: &mut Client,
    name: &str,
    extension: &str,
    bytes: Vec<u8>,
) -> Result<(String, view::PublishedDocument)> {
    let header = SubmitHeader {
        submission: YaraRules::SUBMISSION.to_owned(),
        file: format!("{name}.{extension}"),
        media: "text/plain".to_owned(),
        size_bytes: bytes.len() as u64,
        request_id: request_id(),
        keep_only: true,
        ..SubmitHeader::default()
    };
    let stored = client::evidence::submit(client, &header, &bytes.into()).await?;
    documents::send(client, KIND, name, &stored.sha256).await
}

/// The rules by which hosts raise signals now: the library's, and those of the published sets.
pub(super) async fn signal_rules(client: &mut Client) -> Result<String> {
    let mut published = Vec::new();
    for listed in documents::fetch_all(client, KIND).await? {
        let set = view::Ruleset::new(&documents::fetch(client, KIND, &listed.name).await?);
        let mut bytes = Vec::new();
        let append = |data: &[u8]| {
            bytes.extend_from_slice(data);
            client::Result::Ok(())
        };
        client.download(&set.sha256, false, append).await?;
        published.extend(rulesets::signals::documents_of_file(&bytes));
    }
    Ok(rulesets::signals::combine(published.iter()).0)
}

async fn list(out: Output, client: &mut Client) -> Result<u8> {
    let mut sets = Vec::new();
    for listed in documents::fetch_all(client, KIND).await? {
        sets.push(view::Ruleset::new(
            &documents::fetch(client, KIND, &listed.name).await?,
        ));
    }
    out.list(
        &sets,
        [
            column::name("name"),
            column::text("version"),
            column::hash("sha256"),
            column::time("published"),
            column::text("by"),
        ],
        |set| {
            [
                set.name.clone(),
                set.version.to_string(),
                set.sha256.clone(),
                moment(set.published_at_ms),
                set.published_by.clone(),
            ]
        },
    )?;
    Ok(exit_codes::OK)
}
