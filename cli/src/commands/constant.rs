//! `constant set|unset|list`: what playbooks read as `config.NAME`.

use client::{Api, Client, request_id, view};
use playbook::manifest::Type;
use proto::v1::{ListConstantsRequest, SetConstantRequest};
use serde_json::Value;
use values::Kind;

use super::{agent, warn, warn_refanged};
use crate::{
    args::Constant,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, column},
};

pub async fn run(out: Output, client: &mut Client, command: Constant) -> Result<u8> {
    match command {
        Constant::List => list(out, client).await?,
        Constant::Set { name, value, kind } => {
            let mut value = read_value(&value, kind.as_ref())
                .map_err(|why| CliError::invalid(format!("config.{name}: {why}")))?;
            match &kind {
                None => warn(spelling_warning(&value).as_slice()),
                Some(kind) => resolve_hosts(client, kind, &mut value).await?,
            }
            let constant = set(client, &name, value.to_string()).await?;
            let text = format!("config.{} is {} now.\n", clean(&name), clean(&value.to_string()));
            out.one(&text, &constant)?;
        }
        Constant::Unset { name } => {
            let constant = set(client, &name, String::new()).await?;
            let text = format!("There is no config.{} any more.\n", clean(&name));
            out.one(&text, &constant)?;
        }
    }
    Ok(exit_codes::OK)
}

/// Reads JSON, or else plain text as in `set firewall edge-1`.
pub(super) fn read_value(text: &str, kind: Option<&Type>) -> std::result::Result<Value, String> {
    let is_text = kind.is_some_and(|kind| *kind == Type::String || kind.value_kind().is_some());
    let value = match values::json::parse(text) {
        Ok(value) if value.is_string() || !is_text => value,
        Err(error) if error.is_data() && !is_text => return Err(error.to_string()),
        _ => values::text::skip_bom(text).into(),
    };
    let Some(kind) = kind else { return Ok(value) };
    let canonical = playbook::canonical_value(kind, &value)?;
    warn_refanged("the value", &value, &canonical);
    Ok(canonical)
}

/// Replaces the names of hosts by their agents' ids, which are what expressions compare with.
async fn resolve_hosts(client: &mut Client, kind: &Type, value: &mut Value) -> Result<()> {
    for name in host_names(kind, value) {
        match agent::get(client, name).await {
            Ok(agent) if agent.id == *name => {}
            Ok(agent) => {
                warn(&[format!("{name} is stored as {}, its agent's id", agent.id)]);
                *name = agent.id;
            }
            // The host may enrol later.
            Err(error) if error.exit_code == exit_codes::NOT_FOUND => {
                warn(&[format!(
                    "{}; the name is stored, and matches only an agent with exactly this id",
                    error.what
                )]);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn host_names<'a>(kind: &Type, value: &'a mut Value) -> Vec<&'a mut String> {
    match (kind, value) {
        (Type::Host, Value::String(name)) => vec![name],
        (Type::List(inner), Value::Array(items)) => items
            .iter_mut()
            .flat_map(|item| host_names(inner, item))
            .collect(),
        (Type::Map(inner), Value::Object(entries)) => entries
            .values_mut()
            .flat_map(|item| host_names(inner, item))
            .collect(),
        _ => Vec::new(),
    }
}

/// Warns of the first text that looks like a typed value in another spelling, or like broken JSON.
fn spelling_warning(value: &Value) -> Option<String> {
    const RECOGNISABLE: [Kind; 8] = [
        Kind::Sha256,
        Kind::Ip,
        Kind::Cidr,
        Kind::Url,
        Kind::Email,
        Kind::Timestamp,
        Kind::Duration,
        Kind::Size,
    ];
    let text = match value {
        Value::Array(items) => return items.iter().find_map(spelling_warning),
        Value::Object(entries) => return entries.values().find_map(spelling_warning),
        other => other.as_str()?,
    };
    let parsed = |kind: Kind| Some((kind.name(), values::parse(kind, text).ok()?.text));
    let defanged_host = || parsed(Kind::Host).filter(|_| values::refang(text) != text);
    match RECOGNISABLE.into_iter().find_map(parsed).or_else(defanged_host) {
        Some((kind, canonical)) => (canonical != *text).then(|| {
            format!("{text:?} is stored as written; `--type {kind}` or `--type 'list<{kind}>'` stores it as {canonical}")
        }),
        None if text.starts_with(['[', '{']) => {
            let error = values::json::parse(text).err()?;
            Some(format!("{text:?} is stored as text, because it is not JSON: {error}"))
        }
        None if values::text::blank_out_comments(text).trim_start().starts_with(['[', '{']) => Some(format!(
            "{text:?} is stored as text: for JSON, remove its comments and its code fence"
        )),
        None => {
            let file = text.strip_prefix('@').filter(|file| std::path::Path::new(file).is_file())?;
            Some(format!("{text:?} is stored as text; for the file's content, write \"$(cat {file})\""))
        }
    }
}

pub(super) async fn set(client: &mut Client, name: &str, value_json: String) -> Result<view::Constant> {
    let request = SetConstantRequest {
        name: name.to_owned(),
        value_json,
        request_id: request_id(),
    };
    client.call(Api::set_constant, &request).await?;
    Ok(view::Constant {
        name: request.name,
        value: view::Json::new(&request.value_json),
    })
}

async fn list(out: Output, client: &mut Client) -> Result<()> {
    let reply = client.call(Api::list_constants, &ListConstantsRequest {}).await?;
    let constants: Vec<view::Constant> = view::list(&reply.constants);
    out.list(
        &constants,
        [column::name("name"), column::text("value")],
        |constant| [constant.name.clone(), constant.value.text.clone()],
    )
}
