//! The functions that reshape and encode values for other systems.

use std::sync::Arc;

use data_encoding::{BASE64, BASE64URL_NOPAD};
use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use regex::Regex;
use sha2::{Digest as _, Sha256};
use values::Kind;

use super::meter::{Fault, Meter};
use super::signatures::usage;
use super::time;
use super::value::Cel;

/// All but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// Percent-encodes a text, so that it is one value in any part of a URL.
pub fn url_encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Whether [`call`] implements the function.
pub(super) fn has(name: &str) -> bool {
    matches!(
        name,
        "base64"
            | "base64url"
            | "canonical"
            | "chunks"
            | "fromJson"
            | "fromUnixMillis"
            | "keys"
            | "merge"
            | "replace"
            | "sha256"
            | "substring"
            | "toJson"
            | "truncate"
            | "unixMillis"
            | "urlEncode"
    )
}

pub(super) fn call(name: &str, arguments: &[Cel], meter: &mut Meter) -> Result<Cel, Fault> {
    use Cel::{Int, List, Map, Null, Text, Time};
    let invalid = |why: &str| Fault::error(format!("`{name}`: {why}"));
    for argument in arguments {
        if let Text(text) = argument {
            meter.steps(text.len() as u64 / 16)?;
        }
    }
    match (name, arguments) {
        ("base64", [Text(text)]) => meter.text(BASE64.encode(text.as_bytes())),
        ("base64url", [Text(text)]) => meter.text(BASE64URL_NOPAD.encode(text.as_bytes())),
        ("sha256", [Text(text)]) => meter.text(hex::encode(Sha256::digest(text.as_bytes()))),
        ("urlEncode", [Text(text)]) => meter.text(url_encode(text)),
        ("toJson", [value]) => meter.text(value.to_json().map_err(Fault::Limit)?.to_string()),
        ("fromJson", [Text(text)]) => {
            // At worst, every second byte begins a value.
            meter.items(text.len() as u64 / 2)?;
            let value = values::json::parse(text).map_err(|_| invalid("the text is not JSON"))?;
            Ok(Cel::from_json(&value))
        }
        ("replace", [Text(text), Text(old), Text(new)]) => {
            // The result is paid for before it is made.
            meter.bytes((text.matches(old.as_ref()).count() * new.len()) as u64)?;
            meter.text(text.replace(old.as_ref(), new))
        }
        ("substring", [Text(text), Int(from)]) => substring(text, *from, None, meter),
        ("substring", [Text(text), Int(from), Int(to)]) => substring(text, *from, Some(*to), meter),
        ("truncate", [Text(_), Int(..0)]) => Err(invalid("the length is negative")),
        ("truncate", [Text(text), Int(length)]) => {
            meter.text(values::first_chars(text, *length as usize).to_owned())
        }
        ("unixMillis", [Time(at)]) => Ok(Int(at.as_millisecond())),
        ("unixMillis", [Text(text)]) => Ok(Int(time::timestamp(text).map_err(invalid)?.as_millisecond())),
        ("fromUnixMillis", [Int(ms)]) => {
            let at = Timestamp::from_millisecond(*ms).map_err(|_| time::OUT_OF_RANGE);
            at.and_then(time::in_range).map(Time).map_err(invalid)
        }
        ("canonical", [Text(kind), value]) => {
            let kind =
                Kind::from_name(kind).ok_or_else(|| invalid("unknown type; see docs/reference/values.md"))?;
            match value {
                Text(text) => values::parse(kind, text).map_or(Ok(Null), |parsed| meter.text(parsed.text)),
                _ => Ok(Null),
            }
        }
        ("chunks", [List(_), Int(..1)]) => Err(invalid("the size must be at least 1")),
        ("chunks", [List(items), Int(size)]) => {
            meter.items(items.len() as u64)?;
            meter.list(
                items
                    .chunks(*size as usize)
                    .map(|chunk| Cel::list(chunk.to_vec()))
                    .collect(),
            )
        }
        ("keys", [Map(fields)]) => meter.list(fields.keys().cloned().map(Text).collect()),
        ("merge", [Map(base), Map(changes)]) => {
            meter.items(2 * (base.len() + changes.len()) as u64)?;
            let mut merged = base.as_ref().clone();
            merged.extend(changes.as_ref().clone());
            Ok(Map(Arc::new(merged)))
        }
        _ => {
            let kinds: Vec<&str> = arguments.iter().map(Cel::kind).collect();
            Err(Fault::error(format!(
                "`{}` cannot be applied to {}",
                usage(name),
                kinds.join(" and ")
            )))
        }
    }
}

/// `text.extract("pattern")`: the first group, or the whole match of a pattern without groups. Null without a match.
pub(super) fn extract(text: &Cel, pattern: &Regex, meter: &mut Meter) -> Result<Cel, Fault> {
    let Cel::Text(text) = text else {
        return Err(Fault::error(format!(
            "`{}` cannot be applied to {}",
            usage("extract"),
            text.kind()
        )));
    };
    meter.steps(1 + text.len() as u64 / 4)?;
    let group = usize::from(pattern.captures_len() > 1);
    match pattern.captures(text).and_then(|groups| groups.get(group)) {
        Some(found) => meter.text(found.as_str().to_owned()),
        None => Ok(Cel::Null),
    }
}

fn substring(text: &str, from: i64, to: Option<i64>, meter: &mut Meter) -> Result<Cel, Fault> {
    let length = text.chars().count() as i64;
    let to = to.unwrap_or(length);
    if from < 0 || from > to || to > length {
        return Err(Fault::error(format!(
            "`substring`: the range {from} to {to} is out of bounds for a text of {length} characters"
        )));
    }
    meter.text(text.chars().take(to as usize).skip(from as usize).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::Expression;
    use crate::eval::Scope;

    fn eval(source: &str) -> Result<Value, String> {
        let mut scope = Scope::new();
        scope.bind(
            "a",
            &json!({"n": null, "t": "x", "l": [{"v": 1}], "big": "x".repeat(100_000)}),
        );
        scope
            .eval(&Expression(source.to_owned()))
            .map_err(|error| error.reason)
    }

    #[test]
    fn values_are_converted() {
        for (source, expected) in [
            ("base64('??>a')", json!("Pz8+YQ==")),
            ("base64url('??>a')", json!("Pz8-YQ")),
            ("sha256('abc').truncate(8)", json!("ba7816bf")),
            ("urlEncode('a/ü &~')", json!("a%2F%C3%BC%20%26~")),
            ("toJson('a\"b')", json!("\"a\\\"b\"")),
            ("fromJson('{\"a\": [1]}').a", json!([1])),
            ("'a-b-c'.replace('-', '')", json!("abc")),
            (
                "['äöü'.substring(1), 'äöü'.substring(0, 1), 'äö'.truncate(9)]",
                json!(["öü", "ä", "äö"]),
            ),
            (
                "['k=v'.extract('=(.)'), 'k=v'.extract('=.'), 'k'.extract('=')]",
                json!(["v", "=v", null]),
            ),
            ("unixMillis('1970-01-01T00:00:01.5Z')", json!(1500)),
            ("fromUnixMillis(1500)", json!("1970-01-01T00:00:01.5Z")),
            (
                "[canonical('ip', '2001:DB8::1'), canonical('ip', '-')]",
                json!(["2001:db8::1", null]),
            ),
            ("[1, 2, 3].chunks(2)", json!([[1, 2], [3]])),
            ("{'a': 1, 'b': 1}.merge({'b': 2})", json!({"a": 1, "b": 2})),
            (
                "coalesce(a.n.x, a.none.x, a.t.x, a.l[1].v, a[a.t], a.l[0].v, 1 / 0)",
                json!(1),
            ),
            ("coalesce(a.none)", json!(null)),
        ] {
            assert_eq!(eval(source), Ok(expected), "{source}");
        }
    }

    #[test]
    fn mistakes_and_limits_are_errors() {
        for (source, reason) in [
            ("coalesce(1 / 0, 1)", "division by zero"),
            ("'a'.substring(2)", "out of bounds"),
            ("[1].chunks(0)", "at least 1"),
            ("a.t.extract(a.t)", "string literal"),
            ("base64(1)", "cannot be applied to an int"),
            ("a.big.replace('x', a.big)", "allocates more than"),
        ] {
            assert!(eval(source).unwrap_err().contains(reason), "{source}");
        }
    }
}
