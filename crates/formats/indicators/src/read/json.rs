//! JSON and JSON Lines: arrays of values, records, and the containers of STIX and MISP.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde_json::{Map, Value};
use values::json::{Folded, unfold};

use super::classify::{Candidate, Hint, classify};
use super::names::{self, Role};
use super::record::{HOSTER, Layout, exclusion};
use super::suspects::{self, SuspicionLevel};
use super::{Line, comment, misp, stix};
use crate::collector::Collector;
use crate::{Kind, ReadError};

const FIELD_NAME: &str = "it is the name of a field; to search for it, put it on a line of its own";
/// Fields that are true, or a link, if a server has further pages.
const NEXT_PAGE: [&str; 5] = ["more", "next", "nextLink", "@odata.nextLink", "next_page"];

/// `[2001:db8::1]` and `[Section]` begin text.
fn is_json(text: &str) -> bool {
    let text = text.trim_start_matches([' ', '\t']);
    text.starts_with('{')
        || text
            .strip_prefix('[')
            .is_some_and(|rest| rest.trim_start().starts_with(['"', '{', '[', ']']))
}

/// Reads each JSON document that begins a line. Returns the text around them, in its lines, or None if there is no JSON.
pub(super) fn read(
    text: &str,
    columns: &[String],
    out: &mut Collector<'_>,
) -> Result<Option<String>, ReadError> {
    let mut reader = Reader {
        columns,
        fields: BTreeSet::new(),
    };
    let (mut around, mut copied, mut offset, mut line) = (String::new(), 0, 0, 1);
    // In a report, braces may also begin source code.
    let mut has_prose = false;
    // The last document had one line.
    let mut is_one_line = false;
    while let Some(first) = text[offset..].split_inclusive('\n').next() {
        let rest = &text[offset..];
        match is_json(rest).then(|| first_document(rest)).flatten() {
            Some(Ok((document, length))) => {
                if out.report.format == "text" {
                    out.report.format = "json";
                }
                let is_only = copied == 0 && rest[length..].trim_start().is_empty();
                let place = if is_only {
                    String::new()
                } else {
                    Line(line).to_string()
                };
                reader.value(&place, &document, columns.is_empty().then_some(Hint::Any), out);
                let line_ends = rest[..length].matches('\n').count();
                around.push_str(&text[copied..offset]);
                offset += length;
                if !is_only {
                    around.push_str(&"\n".repeat(line_ends));
                }
                (copied, line, is_one_line) = (offset, line + line_ends, line_ends == 0);
            }
            // In JSON Lines, a broken line does not stop the others.
            Some(Err(error)) if !has_prose && (is_one_line || has_whole_next_line(rest)) => {
                let reason = ReadError::Json(error.to_string().replace(" line 1", ""));
                out.mark_unread(&Line(line), first, reason);
                around.extend([&text[copied..offset], "\n"]);
                (offset, line) = (offset + first.len(), line + 1);
                copied = offset;
            }
            Some(Err(error)) if !has_prose => {
                let [in_document, in_file] =
                    [1, line].map(|first| Line(first + error.line() - 1).to_string());
                return Err(ReadError::Json(error.to_string().replace(&in_document, &in_file)));
            }
            _ => {
                has_prose = has_prose
                    || !(first.trim().is_empty() || first.starts_with("```") || comment(first).is_some());
                (offset, line) = (offset + first.len(), line + 1);
            }
        }
    }
    if copied == 0 {
        return Ok(None);
    }
    reader.check_columns()?;
    Ok(Some(around + &text[copied..]))
}

pub(super) fn read_value(
    document: &Value,
    columns: &[String],
    out: &mut Collector<'_>,
) -> Result<(), ReadError> {
    let mut reader = Reader {
        columns,
        fields: BTreeSet::new(),
    };
    reader.value("", document, columns.is_empty().then_some(Hint::Any), out);
    reader.check_columns()
}

/// Whether the first line begins an object, and the second is a whole one.
fn has_whole_next_line(text: &str) -> bool {
    let is_whole = |line: &str| line.starts_with('{') && values::json::parse(line).is_ok();
    text.starts_with("{\"") && text.lines().nth(1).is_some_and(is_whole)
}

/// The document with which the text begins, and its length.
fn first_document(text: &str) -> Option<serde_json::Result<(Value, usize)>> {
    let mut documents = serde_json::Deserializer::from_str(text).into_iter::<Folded>();
    let first = documents.next()?;
    Some(first.map(|document| (document.0, documents.byte_offset())))
}

/// Reads a field that describes an indicator. Only unmistakable values under names such as `sha256` are taken.
fn read_details(place: &str, name: &str, value: &Value, out: &mut Collector<'_>) {
    match value {
        Value::String(text) => {
            let candidate = names::hint(name).and_then(|hint| classify(text, hint).ok());
            match candidate.filter(|candidate| candidate.is_unmistakable()) {
                Some(candidate) if candidate.kind == Kind::Cidr => out.leave_out(&place, text, HOSTER),
                Some(candidate) => out.add(&place, candidate),
                None => out.inspect_field(&place, name, text, names::suspicion(name)),
            }
        }
        Value::Array(items) => {
            for (index, item) in unfold(items).enumerate() {
                read_details(&format!("{place}[{index}]"), name, &item, out);
            }
        }
        Value::Object(fields) if describes_hosting(fields) => {
            out.leave_out(&place, &value.to_string(), HOSTER);
        }
        Value::Object(fields) if names::suspicion(name) != SuspicionLevel::Exempt => {
            for (name, value) in fields {
                inspect_key(place, name, out);
                read_details(&format!("{place}.{name}"), name, value, out);
            }
        }
        _ => {}
    }
}

/// Accounts for the name of a field in a record. If the fields gave no value, the record may be a map of indicators.
fn read_key(place: &str, name: &str, has_value: bool, out: &mut Collector<'_>) {
    // `user.email` has the form of a domain, and `event.log` that of a file.
    let is_certain = |key: &Candidate| match key.kind {
        Kind::Domain => {
            suspects::is_plausible_site(name, key) && !name.rsplit('.').take(1).any(names::is_known)
        }
        kind => kind != Kind::Filename,
    };
    match classify(name, Hint::Any) {
        Ok(key) if key.is_unmistakable() || (!has_value && is_certain(&key)) => out.add(&place, key),
        Ok(key) if !has_value => out.mark_unread_within(&place, &key.value, name, FIELD_NAME),
        _ => inspect_key(place, name, out),
    }
}

fn inspect_key(place: &str, name: &str, out: &mut Collector<'_>) {
    let suspicion = match classify(name, Hint::Any) {
        Ok(key) if key.kind != Kind::Domain => SuspicionLevel::Prose,
        _ if name.ends_with(".id") => SuspicionLevel::Unmistakable,
        _ => SuspicionLevel::Field,
    };
    out.inspect(&place, name, suspicion, FIELD_NAME);
}

/// The field by which a server's answer says that it is only a part of the result.
fn further_pages(fields: &Map<String, Value>) -> Option<&'static str> {
    let field = |name| fields.get(name).unwrap_or(&Value::Null);
    let is_set = |value: &Value| value == true || value.as_str().is_some_and(|next| next.starts_with("http"));
    let exceeds = |total: &Value, items: &Value| {
        items
            .as_array()
            .is_some_and(|items| total.as_u64() > Some(items.len() as u64))
    };
    // Elasticsearch and Falcon count the results instead of linking to them.
    let (hits, total) = (&field("hits")["hits"], &field("hits")["total"]);
    if exceeds(total.get("value").unwrap_or(total), hits) {
        Some("hits.total")
    } else if exceeds(&field("meta")["pagination"]["total"], field("resources")) {
        Some("meta.pagination")
    } else if is_set(&field("links")["next"]) {
        Some("links.next")
    } else {
        NEXT_PAGE.into_iter().find(|name| is_set(field(name)))
    }
}

/// Whether an object names a network or its owner, and no file.
fn describes_hosting(fields: &Map<String, Value>) -> bool {
    let kinds = || {
        fields
            .values()
            .filter_map(|value| Some(classify(value.as_str()?, Hint::Any).ok()?.kind))
    };
    let is_owner = |name: &String| ["asn", "isp", "rir"].contains(&name.to_lowercase().as_str());
    (fields.keys().any(is_owner) || kinds().any(|kind| kind == Kind::Cidr))
        && !kinds().any(Kind::is_hash)
        && fields
            .values()
            .all(|value| !value.is_object() && !value.is_array())
}

struct Reader<'a> {
    columns: &'a [String],
    /// The names of all fields, if the user chose some.
    fields: BTreeSet<String>,
}

impl Reader<'_> {
    fn check_columns(self) -> Result<(), ReadError> {
        let exists = |column: &&String| self.fields.iter().any(|field| field.eq_ignore_ascii_case(column));
        match self.columns.iter().find(|column| !exists(column)) {
            Some(name) => Err(ReadError::NoColumn {
                name: name.clone(),
                known: Vec::from_iter(self.fields).join(", "),
            }),
            None => Ok(()),
        }
    }

    /// Without a hint, plain texts are not indicators.
    fn value(&mut self, place: &str, value: &Value, hint: Option<Hint>, out: &mut Collector<'_>) {
        match (value, hint) {
            (Value::Array(items), _) if items.iter().any(stix::is_object) => stix::read(place, items, out),
            (Value::Array(items), _) => {
                for (index, item) in unfold(items).enumerate() {
                    self.value(&format!("{place}[{index}]"), &item, hint, out);
                }
            }
            _ if stix::is_object(value) => stix::read(place, std::slice::from_ref(value), out),
            _ if misp::is_misp(value) => {
                self.fields.insert("value".to_owned());
                misp::read(place, value, out);
            }
            (Value::Object(fields), _) => self.record(place, fields, hint, out),
            (Value::String(text), Some(hint)) => out.take(&place, text, hint),
            (other, Some(_)) => out.leave_out(&place, &other.to_string(), "not a text"),
            (_, None) => {}
        }
    }

    fn record(
        &mut self,
        place: &str,
        fields: &Map<String, Value>,
        hint: Option<Hint>,
        out: &mut Collector<'_>,
    ) {
        let is_automatic = self.columns.is_empty();
        if !is_automatic {
            self.fields.extend(fields.keys().cloned());
        }
        if let Some(name) = further_pages(fields) {
            let reason = format_args!("the server has more; fetch all pages, and remove `{name}`");
            out.mark_unread(&place, "further pages", reason);
        }
        let kind = fields.get("type").and_then(Value::as_str);
        if matches!(kind, Some("meta" | "metadata")) && fields.values().all(|value| !value.is_array()) {
            let text = Value::Object(fields.clone()).to_string();
            let reason = "it describes the list";
            return out.skip(&place, &text, SuspicionLevel::Unmistakable, reason);
        }
        let (mut names, mut cells, mut nested) = (Vec::new(), Vec::<Cow<'_, str>>::new(), Vec::new());
        for (name, value) in fields {
            if value.is_array() || value.is_object() {
                nested.push((name, value));
            } else {
                names.push(name.clone());
                cells.push(value.as_str().map_or_else(|| value.to_string().into(), Cow::from));
            }
        }
        // The other fields of a document with a list of `indicators` describe the document.
        let is_envelope = is_automatic
            && nested
                .iter()
                .any(|(name, value)| value.is_array() && names::role(name) == Role::Value(Hint::Any));
        // Sentinel and OpenCTI keep a STIX pattern in records of their own.
        let pattern = fields.get("pattern").and_then(Value::as_str);
        if let Some(pattern) = pattern.filter(|pattern| is_automatic && pattern.starts_with('[')) {
            return match exclusion(&names, &cells, out) {
                Some(reason) => out.leave_out(&place, pattern, reason),
                None => stix::read_pattern(place, pattern, out),
            };
        }
        // VirusTotal has the value in `id`, beside its `type`.
        if is_automatic && names.len() == 2 && matches!(kind, Some("file" | "domain" | "ip_address")) {
            names
                .iter_mut()
                .filter(|name| *name == "id")
                .for_each(|name| *name = "value".to_owned());
        }
        let layout = Layout::new(names, self.columns);
        let taken = out.taken();
        let was_read = !is_envelope && layout.read(&place, &mut cells, out);
        for (index, cell) in cells.iter().enumerate().filter(|_| !was_read) {
            let is_open = is_automatic && !is_envelope && layout.roles[index] == Role::Unknown;
            let is_sure = |value: &Candidate| value.is_unmistakable() || value.kind == Kind::Domain;
            match classify(cell, Hint::Any) {
                Ok(value) if is_open && (is_sure(&value) || hint == Some(Hint::Network)) => {
                    out.add(&place, value);
                    continue;
                }
                Ok(_) => out.ignore_column(&layout.names[index]),
                Err(_) => {}
            }
            // The fields of an object that only wraps others describe those.
            if is_automatic {
                layout.inspect(&place, index, cell, nested.is_empty(), out);
            }
        }
        let has_value = out.taken() > taken;
        for name in fields
            .keys()
            .filter(|name| is_automatic && suspects::is_possible(name))
        {
            read_key(place, name, has_value, out);
        }
        for (name, value) in nested {
            let hint = names::hint(name).unwrap_or_default();
            let is_chosen = |column: &String| column.eq_ignore_ascii_case(name);
            let hint = match names::role(name) {
                _ if !is_automatic => self.columns.iter().any(is_chosen).then_some(hint),
                Role::Value(_) => Some(hint),
                Role::Unknown if !was_read && !is_envelope => Some(hint),
                Role::Context if !was_read && has_indicator_list(value) => Some(hint),
                _ => {
                    out.ignore_column(name);
                    read_details(&format!("{place}.{name}"), name, value, out);
                    continue;
                }
            };
            self.value(&format!("{place}.{name}"), value, hint, out);
        }
    }
}

/// Whether a field such as `report` wraps the indicators.
fn has_indicator_list(value: &Value) -> bool {
    match value {
        Value::Array(items) => unfold(items).any(|item| has_indicator_list(&item)),
        Value::Object(fields) => fields.iter().any(|(name, value)| {
            (value.is_array() || value.is_object())
                && (names::hint(name).is_some() || has_indicator_list(value))
        }),
        _ => false,
    }
}
