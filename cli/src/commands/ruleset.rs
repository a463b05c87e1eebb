//! `ruleset publish|list|remove`.

use std::path::Path;

use client::{Client, request_id, view};
use playbook::YaraRules;
use proto::v1::SubmitHeader;

use super::{documents, submission};
use crate::{
    args::Ruleset,
    error::{CliError, Result},
    exit_codes,
    output::{Output, column, moment},
};

const KIND: &str = "ruleset";

pub async fn run(out: Output, client: &mut Client, command: Ruleset) -> Result<u8> {
    match command {
        Ruleset::Publish { name, file } => publish(out, client, &name, &file).await,
        Ruleset::List => list(out, client).await,
        Ruleset::Remove { name } => documents::remove(out, client, KIND, &name).await,
    }
}

async fn publish(out: Output, client: &mut Client, name: &str, file: &Path) -> Result<u8> {
    let bytes = submission::read(file, yara::TEXT_BYTES_MAX as u64, "YARA rules")?;
    // The coordinator checks too, but only after a wrong file has become evidence.
    yara::child::check(&CliError::decode("read", file, &bytes)?)
        .map_err(|error| CliError::new(exit_codes::INTERNAL, error.to_string()))?
        .map_err(|error| CliError::invalid(format!("{}: {error}", file.display())))?;
    let header = SubmitHeader {
        submission: YaraRules::SUBMISSION.to_owned(),
        file: format!("{name}.yar"),
        media: "text/plain".to_owned(),
        size_bytes: bytes.len() as u64,
        request_id: request_id(),
        keep_only: true,
        ..SubmitHeader::default()
    };
    let stored = submission::submit(client, &header, &bytes.into()).await?;
    documents::publish(out, client, KIND, name, &stored.sha256).await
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
