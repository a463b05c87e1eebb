//! XML such as OpenIOC, STIX 1 and MISP's export. It is converted to JSON, and read by the names of its elements.

use serde_json::{Map, Value, json};

use super::markup::{Token, attributes, tokens};
use crate::ReadError;
use crate::collector::Collector;

const DEPTH_MAX: usize = 64;
const INVALID: ReadError = ReadError::Format(
    "XML that is cut off, invalid or nested too deeply",
    "export it again",
);

pub(super) fn read(text: &str, columns: &[String], out: &mut Collector<'_>) -> Result<(), ReadError> {
    let document = element(&mut tokens(text).chain([Token::Close("")]), "", "", 0)?;
    if !document.is_object() {
        return Err(INVALID);
    }
    out.report.format = "xml";
    super::json::read_value(&document, columns, out)
}

/// Reads up to the end of an element. Attributes and children become fields, and repeated children an array.
fn element<'a>(
    tokens: &mut impl Iterator<Item = Token<'a>>,
    name: &str,
    written_attributes: &str,
    depth: usize,
) -> Result<Value, ReadError> {
    let mut fields: Map<_, _> = attributes(written_attributes)
        .filter(|(name, _)| !name.starts_with("xml") && !name.starts_with("xsi:"))
        .map(|(name, value)| (name.to_owned(), value.into()))
        .collect();
    let mut text = String::new();
    loop {
        match tokens.next() {
            Some(Token::Text(piece)) => text.extend([&piece, " "]),
            Some(Token::Open(child, attributes)) if depth < DEPTH_MAX => {
                append(&mut fields, child, element(tokens, child, attributes, depth + 1)?);
            }
            Some(Token::Close(closed)) if closed == name => break,
            _ => return Err(INVALID),
        }
    }
    // STIX 1 joins values in this way.
    let text = text.trim().replace("##comma##", "\n");
    if fields.keys().all(|name| name == "condition") {
        return Ok(text.into());
    }
    if !text.is_empty() {
        append(&mut fields, name, text.into());
    }
    let value = Value::Object(fields);
    Ok(match name {
        "IndicatorItem" => json!({
            "type": value["Context"]["search"],
            "value": value["Content"].get("Content").unwrap_or(&value["Content"]),
            "negated": value["negate"] == "true" || value["condition"] == "isnot" || value["condition"] == "containsnot",
        }),
        _ => value,
    })
}

fn append(fields: &mut Map<String, Value>, name: &str, value: Value) {
    match fields.entry(name).or_insert(Value::Null) {
        Value::Array(items) => items.push(value),
        // MISP's JSON has arrays here, also of one item.
        field @ Value::Null if value.get("to_ids").or(value.get("meta-category")).is_some() => {
            *field = json!([value]);
        }
        field @ Value::Null => *field = value,
        field => *field = Value::Array(vec![field.take(), value]),
    }
}
