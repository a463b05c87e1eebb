//! Gives `evidences` one form for all products, and notes what cannot be read.
//!
//! An intruder chooses much of an alert's content. So a field that cannot be read costs only that field.

use std::net::{IpAddr, SocketAddr};

use expr::Template;
use expr::eval::Scope;
use serde_json::{Map, Value, json};
use values::{Kind, first_chars};

use crate::event::prune;

/// What products write for a value that they do not have.
const PLACEHOLDERS: [&str; 5] = ["", "-", "<NA>", "N/A", "(null)"];
/// The fields that playbooks act on. Each has one plain value.
const SINGLE: [&str; 9] = [
    "cmd_line",
    "hostname",
    "ip",
    "name",
    "path",
    "pid",
    "port",
    "uid",
    "url_string",
];
/// OCSF's `algorithm_id` of each kind of hash, the most useful first.
const ALGORITHMS: [(Kind, u8); 3] = [(Kind::Sha256, 3), (Kind::Sha1, 2), (Kind::Md5, 1)];
/// The values of one field that become evidences of their own.
const SPREAD_MAX: usize = 100;

/// The list of evidences. `unread` gets a sentence for each field that is left out.
pub(crate) fn render(scope: &Scope<'_>, template: &Template, unread: &mut Vec<String>) -> Value {
    let mut pending = vec![render_leniently(scope, template, unread)];
    let mut reader = Reader {
        unread,
        spread: Vec::new(),
    };
    let mut evidences = Vec::new();
    while let Some(mut next) = pending.pop() {
        if let Value::Array(items) = next {
            pending.extend(items.into_iter().rev());
        } else if prune(&mut next)
            && let Value::Object(fields) = &mut next
        {
            reader.read_object(fields, &mut Vec::new());
            evidences.push(next);
        }
    }
    evidences.append(&mut reader.spread);
    let mut seen = std::collections::BTreeSet::new();
    let is_alone = evidences.len() == 1;
    evidences.retain_mut(|evidence| prune(evidence) && (is_alone || seen.insert(evidence.to_string())));
    evidences.into()
}

fn render_leniently(scope: &Scope<'_>, template: &Template, unread: &mut Vec<String>) -> Value {
    match (scope.render(template), template) {
        (Ok(value), _) => value,
        (Err(_), Template::List(items)) => items
            .iter()
            .map(|item| render_leniently(scope, item, unread))
            .collect(),
        (Err(_), Template::Map(entries)) => entries
            .iter()
            .map(|(name, entry)| (name.clone(), render_leniently(scope, entry, unread)))
            .collect(),
        (Err(error), _) => {
            unread.push(format!("an evidence cannot be read: {error}"));
            Value::Null
        }
    }
}

struct Reader<'a> {
    unread: &'a mut Vec<String>,
    /// Evidences for the values of fields that have several.
    spread: Vec<Value>,
}

impl Reader<'_> {
    /// `above` has the names of the objects around `fields`.
    fn read_object(&mut self, fields: &mut Map<String, Value>, above: &mut Vec<String>) {
        for (name, field) in fields.iter_mut() {
            above.push(name.clone());
            match field {
                _ if name == "hashes" => *field = self.read_hashes(field.take()),
                _ if SINGLE.contains(&name.as_str()) => *field = self.read_single(field.take(), above),
                Value::Object(inner) => self.read_object(inner, above),
                Value::String(text) if is_placeholder(text) => *field = Value::Null,
                _ => {}
            }
            above.pop();
        }
        if let (None, Some(Value::String(folder)), Some(Value::String(name))) = (
            fields.get("path"),
            fields.get("parent_folder"),
            fields.get("name"),
        ) {
            let separator = if folder.contains('/') { '/' } else { '\\' };
            let path = format!("{}{separator}{name}", folder.trim_end_matches(separator));
            fields.insert("path".to_owned(), path.into());
        }
    }

    /// Nothing says which of several users goes with which of several processes, so each gets its own evidence.
    fn read_single(&mut self, given: Value, path: &[String]) -> Value {
        let Value::Array(items) = given else {
            return self.read_value(given, path);
        };
        if items.len() > SPREAD_MAX {
            let (field, count) = (path.join("."), items.len());
            self.unread.push(format!(
                "`{field}` has {count} values; only {SPREAD_MAX} are in `evidences`"
            ));
        }
        let items = items.into_iter().take(SPREAD_MAX);
        let mut values: Vec<Value> = items.map(|item| self.read_value(item, path)).collect();
        values.retain(|value| !value.is_null());
        values.dedup();
        if values.len() <= 1 {
            return values.pop().unwrap_or_default();
        }
        let nest = |value| {
            path.iter()
                .rev()
                .fold(value, |inner: Value, name| json!({name: inner}))
        };
        self.spread.extend(values.into_iter().map(nest));
        Value::Null
    }

    fn read_value(&mut self, given: Value, path: &[String]) -> Value {
        let text = match &given {
            Value::String(text) if is_placeholder(text) => return Value::Null,
            Value::String(text) => Some(text.clone()),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        };
        let read = text.and_then(|text| match path.last().map(String::as_str) {
            Some("ip") => address(&text),
            Some("pid" | "port") => number(&text),
            _ => Some(text.into()),
        });
        read.unwrap_or_else(|| {
            let (shown, field) = (given.to_string(), path.join("."));
            self.unread
                .push(format!("{} is not a valid `{field}`", first_chars(&shown, 100)));
            Value::Null
        })
    }

    /// Turns texts into OCSF's fingerprints. The length of a hash tells its algorithm.
    fn read_hashes(&mut self, given: Value) -> Value {
        let (mut pending, mut hashes) = (vec![given], Vec::new());
        while let Some(next) = pending.pop() {
            let text = match next {
                Value::Array(items) => {
                    pending.extend(items.into_iter().rev());
                    continue;
                }
                Value::String(text) if is_placeholder(&text) => continue,
                Value::String(text) => text,
                other => other.to_string(),
            };
            let parse = |(kind, id): &(Kind, u8)| Some((*id, values::parse(*kind, &text).ok()?.text));
            match ALGORITHMS.iter().find_map(parse) {
                Some(hash) => hashes.push(hash),
                None => self.unread.push(format!(
                    "{:?} is not a SHA-256, SHA-1 or MD5",
                    first_chars(&text, 100)
                )),
            }
        }
        hashes.sort_by_key(|(id, _)| std::cmp::Reverse(*id));
        hashes.dedup();
        let fingerprint = |(id, value): &(u8, String)| json!({"algorithm_id": id, "value": value});
        match hashes.is_empty() {
            true => Value::Null,
            false => hashes.iter().map(fingerprint).collect(),
        }
    }
}

fn is_placeholder(text: &str) -> bool {
    PLACEHOLDERS.contains(&text.trim())
}

/// Also with a port or a zone. Null for "no address", which no playbook may block.
fn address(text: &str) -> Option<Value> {
    let bare = text.trim().split('%').next().unwrap_or_default();
    let address: IpAddr = match bare {
        "0" => return Some(Value::Null),
        _ => (bare.parse().ok())
            .or_else(|| bare.parse::<SocketAddr>().ok().map(|socket| socket.ip()))
            .or_else(|| values::parse(Kind::Ip, bare).ok()?.text.parse().ok())?,
    };
    let address = address.to_canonical();
    Some((!address.is_unspecified()).then(|| address.to_string()).into())
}

/// Windows writes process ids in hex. Null for -1, which stands for none.
fn number(text: &str) -> Option<Value> {
    let number = match text.trim().strip_prefix("0x") {
        Some(hex) => i64::from_str_radix(hex, 16).ok()?,
        None => text.trim().parse().ok()?,
    };
    Some((number >= 0).then_some(number).into())
}
