//! JSON in which no name is given twice. `serde_json` alone keeps the last value and drops the others.

use std::borrow::Cow;
use std::fmt;

use serde::de::{Deserialize, DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::map::Entry;
use serde_json::{Map, Value};

use crate::QUOTED_CHARS_MAX;
use crate::text::skip_bom;

/// The items of an array that [`Folded`] leaves as they are.
const UNFOLDED_ITEMS: usize = 100;
/// Begins the text of a folded object.
const FOLD_MARK: char = '\0';
/// The deserializer has its own limit on nesting.
const UNLIMITED: Limits = Limits {
    depth_max: usize::MAX,
    values_max: usize::MAX,
};

/// Reads one JSON value, after a byte-order mark if there is one. An integer beyond 64 bits becomes the text of its digits.
///
/// # Errors
/// The text is not JSON, or an object has a name twice. The error has the line and the column.
pub fn parse(text: &str) -> Result<Value, serde_json::Error> {
    let read = |text: &str| serde_json::from_str(text).map(|Strict(value)| value);
    let text = skip_bom(text);
    match quote_long_integers(text) {
        Cow::Borrowed(_) => read(text),
        // The error's column must be that of the original.
        Cow::Owned(quoted) => read(&quoted).map_err(|error| read(text).err().unwrap_or(error)),
    }
}

/// Puts quotes around each integer of a JSON text that does not fit 64 bits. A parser would round it to a float, and
/// such numbers are ids. Text that is not JSON stays invalid.
pub fn quote_long_integers(json: &str) -> Cow<'_, str> {
    let bytes = json.as_bytes();
    let (mut quoted, mut copied) = (String::new(), 0);
    let (mut at, mut is_string) = (0, false);
    while let Some(&byte) = bytes.get(at) {
        let mut end = at + 1;
        match byte {
            b'"' => is_string = !is_string,
            b'\\' if is_string => end += 1,
            b'-' | b'0'..=b'9' if !is_string => {
                let is_of_number =
                    |byte: &&u8| matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.' | b'e' | b'E');
                end = at + bytes[at..].iter().take_while(is_of_number).count();
                // In quotes, a number before a colon would become a valid name.
                if is_long_integer(&json[at..end]) && !json[end..].trim_start().starts_with(':') {
                    quoted.extend([&json[copied..at], "\"", &json[at..end], "\""]);
                    copied = end;
                }
            }
            _ => {}
        }
        at = end;
    }
    if copied == 0 {
        return Cow::Borrowed(json);
    }
    Cow::Owned(quoted + &json[copied..])
}

/// Whether a text is an integer, as JSON writes it, that fits neither `i64` nor `u64`.
pub fn is_long_integer(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits.len() > i64::MAX.ilog10() as usize
        && !digits.starts_with('0')
        && digits.bytes().all(|byte| byte.is_ascii_digit())
        && text.parse::<i64>().is_err()
        && text.parse::<u64>().is_err()
}

/// Like [`parse`], but stops at a limit, and tells where in the document it stopped.
///
/// # Errors
/// As for [`parse`], or the document exceeds a limit.
pub fn parse_within(text: &str, limits: Limits) -> Result<Value, Refusal> {
    let mut reader = Reader::new(limits);
    let mut json = serde_json::Deserializer::from_str(skip_bom(text));
    let value = reader
        .deserialize(&mut json)
        .and_then(|value| json.end().map(|()| value));
    reader.path.reverse();
    value.map_err(|error| Refusal {
        cause: reader.cause,
        path: reader.path,
        error,
    })
}

/// The limits of one document.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The most arrays and objects around a value.
    pub depth_max: usize,
    /// The most values, arrays and objects included.
    pub values_max: usize,
}

/// Why [`parse_within`] refused a document.
#[derive(Debug)]
pub struct Refusal {
    /// The kind of fault.
    pub cause: Fault,
    /// The way from the root to the fault.
    pub path: Vec<Segment>,
    /// The message, with the line and the column.
    pub error: serde_json::Error,
}

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The text is not JSON.
    Syntax,
    /// The document exceeds its [`Limits`].
    TooLarge,
    /// An object has a name twice.
    DuplicateName,
}

/// A part of a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Segment {
    /// A name in an object.
    Name(String),
    /// A position in an array.
    Index(usize),
}

/// A JSON value that fails to deserialize if an object has a name twice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Strict(pub Value);

impl<'de> Deserialize<'de> for Strict {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Strict, D::Error> {
        Reader::new(UNLIMITED).deserialize(deserializer).map(Strict)
    }
}

/// Like [`Strict`], but the later objects of long arrays stay text, which takes a fifth of the memory. Read arrays with
/// [`unfold`]. Texts lose the NUL characters with which they begin.
#[derive(Debug)]
pub struct Folded(pub Value);

impl<'de> Deserialize<'de> for Folded {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Folded, D::Error> {
        let mut reader = Reader::new(UNLIMITED);
        reader.folds = true;
        reader.deserialize(deserializer).map(Folded)
    }
}

/// Appends an item to an array as [`Folded`] does.
pub fn push_folded(items: &mut Vec<Value>, item: Value) {
    if items.len() >= UNFOLDED_ITEMS && item.is_object() {
        items.push([FOLD_MARK.to_string(), item.to_string()].concat().into());
    } else {
        items.push(item);
    }
}

/// The items of an array in a [`Folded`] value.
pub fn unfold(items: &[Value]) -> impl Iterator<Item = Cow<'_, Value>> {
    items.iter().map(|item| {
        let object = item
            .as_str()
            .and_then(|text| parse(text.strip_prefix(FOLD_MARK)?).ok());
        object.map_or(Cow::Borrowed(item), Cow::Owned)
    })
}

struct Reader {
    limits: Limits,
    folds: bool,
    depth: usize,
    values: usize,
    cause: Fault,
    /// Collected while an error travels up, so the innermost segment is first.
    path: Vec<Segment>,
}

impl Reader {
    fn new(limits: Limits) -> Reader {
        Reader {
            limits,
            folds: false,
            depth: 0,
            values: 0,
            cause: Fault::Syntax,
            path: Vec::new(),
        }
    }
}

impl<'de> DeserializeSeed<'de> for &mut Reader {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        let Limits {
            depth_max,
            values_max,
        } = self.limits;
        self.values += 1;
        if self.depth > depth_max || self.values > values_max {
            self.cause = Fault::TooLarge;
            return Err(D::Error::custom(format!(
                "the document exceeds {depth_max} levels or {values_max} values"
            )));
        }
        self.depth += 1;
        let value = deserializer.deserialize_any(&mut *self);
        self.depth -= 1;
        value
    }
}

impl<'de> Visitor<'de> for &mut Reader {
    type Value = Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.trim_start_matches(|c| self.folds && c == FOLD_MARK).into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items
            .next_element_seed(&mut *self)
            .inspect_err(|_| self.path.push(Segment::Index(list.len())))?
        {
            match self.folds {
                true => push_folded(&mut list, item),
                false => list.push(item),
            }
        }
        Ok(Value::Array(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        let mut map = Map::new();
        while let Some(name) = entries.next_key::<String>()? {
            match map.entry(name) {
                Entry::Vacant(entry) => {
                    let value = entries
                        .next_value_seed(&mut *self)
                        .inspect_err(|_| self.path.push(Segment::Name(entry.key().clone())))?;
                    entry.insert(value)
                }
                Entry::Occupied(entry) => {
                    self.cause = Fault::DuplicateName;
                    self.path.push(Segment::Name(entry.key().clone()));
                    let name: String = entry.key().escape_debug().take(QUOTED_CHARS_MAX).collect();
                    return Err(A::Error::custom(format!("the name `{name}` is given twice")));
                }
            };
        }
        Ok(Value::Object(map))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn parse_keeps_every_digit_of_an_integer() {
        let text = r#"[18446744073709551615, 18446744073709551616, -9223372036854775808, -9223372036854775809,
            100000000000000000000.5, 100000000000000000000e1, "\" 18446744073709551616 ü"]"#;
        let expected = json!([
            u64::MAX,
            "18446744073709551616",
            i64::MIN,
            "-9223372036854775809",
            1e20,
            1e21,
            "\" 18446744073709551616 ü"
        ]);
        assert_eq!(parse(text).unwrap(), expected);
    }

    #[test]
    fn parse_reports_a_fault_beside_a_long_integer_in_its_place() {
        for text in [
            "[18446744073709551616, x]",
            "{18446744073709551616 : 1}",
            "018446744073709551616",
        ] {
            let expected = serde_json::from_str::<Value>(text).unwrap_err();
            assert_eq!(parse(text).unwrap_err().to_string(), expected.to_string());
        }
    }
}
