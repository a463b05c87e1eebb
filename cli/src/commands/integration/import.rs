//! `integration import`: an integration from an OpenAPI description.

use openapi::{Description, Operation};
use serde::Serialize;

use super::new::name_and_file;
use crate::{
    args::ImportIntegration,
    commands::{cacao::write_all, enroll_token::shell_word, hosts::usage, submission, warn},
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, column, plural, print_stderr, yaml},
};

/// The largest public descriptions have some tens of megabytes.
const DESCRIPTION_BYTES_MAX: u64 = 100 << 20;

#[derive(Serialize)]
struct Listed {
    id: String,
    method: String,
    path: String,
    summary: Option<String>,
}

#[derive(Serialize)]
struct Written {
    integration: String,
    file: String,
    actions: Vec<String>,
    destructive: Vec<String>,
    left_out: Vec<String>,
}

pub fn run(out: Output, args: &ImportIntegration) -> Result<u8> {
    let (name, file) = name_and_file(&args.name)?;
    if ["http:", "https:"]
        .iter()
        .any(|scheme| args.description.starts_with(scheme))
    {
        return Err(
            usage("the description must be a file").with_hint("download it first, as with `curl -O URL`")
        );
    }
    let bytes = submission::read(&args.description, DESCRIPTION_BYTES_MAX, "OpenAPI description")?;
    let description = Description::parse(&CliError::decode("read", &args.description, &bytes)?)
        .map_err(|why| CliError::invalid(format!("cannot read {}: {why}", args.description.display())))?;
    let all = description.operations();
    if args.operation.is_empty() && args.tag.is_empty() {
        return list(out, &all);
    }
    let imported = openapi::import(&description, name, &choose(&all, args)?);
    let left_out = Vec::from_iter(
        imported
            .left_out
            .iter()
            .map(|(id, why)| format!("{id} was left out: {why}")),
    );
    warn(&[&left_out[..], &imported.notes].concat());
    let actions = Vec::from_iter(
        imported.file["actions"]
            .as_object()
            .into_iter()
            .flat_map(|actions| actions.keys().cloned()),
    );
    if actions.is_empty() {
        return Err(CliError::invalid("none of these operations can be imported")
            .with_hint("write them by hand after `cordon integration new`"));
    }
    let text = yaml::document(&imported.file);
    integration::compile(&text).map_err(|problems| {
        CliError::invalid(format!(
            "these operations do not fit one integration: {}",
            problems.in_short()
        ))
        .with_hint("choose fewer")
    })?;
    write_all(&[(file.clone().into(), text.as_bytes())])?;

    let shown = clean(&shell_word(&file));
    let mut text = format!("Wrote {shown} with {}.\n", plural(actions.len() as u32, "action"));
    if !imported.destructive.is_empty() {
        text += &format!(
            "These count as destructive, and so need approvals, until you state their `impact` and their `inverse`:\n  {}\n",
            imported.destructive.join("\n  ")
        );
    }
    text += &format!("Next:\n  cordon integration publish {shown}\n  cordon connection add {name}\n");
    let code = if left_out.is_empty() {
        exit_codes::OK
    } else {
        exit_codes::INCOMPLETE
    };
    out.one(
        &text,
        &Written {
            integration: name.to_owned(),
            file,
            actions,
            destructive: imported.destructive,
            left_out,
        },
    )?;
    Ok(code)
}

fn choose<'a, 'b>(all: &'a [Operation<'b>], args: &ImportIntegration) -> Result<Vec<&'a Operation<'b>>> {
    let ids = || all.iter().map(|one| one.id.as_str());
    let unknown_ids = args.operation.iter().filter(|id| ids().all(|known| known != *id));
    let unknown_ids = unknown_ids.map(|id| match expr::nearest::nearest(id, ids()) {
        Some(similar) => format!("the id `{id}` (did you mean `{similar}`?)"),
        None => format!("the id `{id}`"),
    });
    let unknown_tags = args
        .tag
        .iter()
        .filter(|tag| all.iter().all(|one| !one.has_tag(tag)));
    let unknown = Vec::from_iter(unknown_ids.chain(unknown_tags.map(|tag| format!("the tag `{tag}`"))));
    if !unknown.is_empty() {
        return Err(usage(format!(
            "no operation of the description has {}",
            unknown.join(", or ")
        ))
        .with_hint("without --operation and --tag, the command lists them"));
    }
    Ok(all
        .iter()
        .filter(|one| args.operation.contains(&one.id) || args.tag.iter().any(|tag| one.has_tag(tag)))
        .collect())
}

fn list(out: Output, all: &[Operation<'_>]) -> Result<u8> {
    let listed = Vec::from_iter(all.iter().map(|one| Listed {
        id: one.id.clone(),
        method: one.method.clone(),
        path: one.path.to_owned(),
        summary: one.summary(),
    }));
    let columns = [
        column::name("id"),
        column::text("method"),
        column::text("path"),
        column::text("summary"),
    ];
    out.list(&listed, columns, |one| {
        [
            one.id.clone(),
            one.method.clone(),
            one.path.clone(),
            one.summary.clone().unwrap_or_default(),
        ]
    })?;
    print_stderr("Nothing was written. Choose operations with --operation ID,ID or --tag TAG.");
    Ok(exit_codes::OK)
}
