//! Reads the plain values of a document: maps with known fields, texts, numbers, durations and sizes.

use std::collections::BTreeMap;

use values::{parse_duration, parse_size};

use crate::eval::HERE_PREFIX;
use crate::yaml::{Data, Node};
use crate::{Place, nearest};

/// The values of a map's known fields.
pub type FieldNodes<'a> = BTreeMap<&'a str, &'a Node>;

/// A field that another tool has. The texts say what to write instead.
pub enum Habit {
    /// This field takes the same value, which is checked as if it stood there.
    Renamed(&'static str),
    /// The rest of the map makes sense without it.
    Ignored(String),
    /// The rest of the map cannot be judged without it.
    Fatal(String),
}

/// A compiler that collects problems. A method that returns nothing has recorded why.
///
/// `what` names the value in messages, as in "a rule" or "`name`".
pub trait ReadFields {
    /// Records a problem. `cordon explain` must know its code.
    fn problem(
        &mut self,
        code: &'static str,
        place: Place,
        message: impl Into<String>,
        hint: impl Into<String>,
    );

    /// What the author probably meant by a field of `map` that is unknown, or known with another kind of value.
    fn habit(&mut self, _map: &Node, _what: &str, _name: &str, _value: &Node) -> Option<Habit> {
        None
    }

    /// Reads the fields of a map, and reports each unknown one. A misspelt field is read as the one that was meant, so
    /// that the slip causes no further problems.
    fn fields<'a>(&mut self, node: &'a Node, what: &str, known: &[&'a str]) -> Option<FieldNodes<'a>> {
        let Data::Map(entries) = &node.data else {
            self.problem(
                "E0101",
                node.place,
                format!("{what} must be a map, found {}", node.kind()),
                "write `name: value` lines",
            );
            return None;
        };
        let (mut fields, mut is_readable) = (FieldNodes::new(), true);
        for (key, value) in entries {
            let name = key.name.as_str();
            let (hint, meant) = match self.habit(node, what, name, value) {
                None if known.contains(&name) => {
                    fields.insert(name, value);
                    continue;
                }
                None => (
                    nearest::hint(name, known.iter().copied()),
                    nearest::nearest(name, known.iter().copied()),
                ),
                Some(Habit::Renamed(field)) => (format!("write `{field}`"), Some(field)),
                Some(Habit::Ignored(hint)) => (hint, None),
                Some(Habit::Fatal(hint)) => {
                    is_readable = false;
                    (hint, None)
                }
            };
            let message = match known.contains(&name) {
                true => format!("`{name}` of {what} cannot be {}", value.kind()),
                false => format!("{what} has no field `{name}`"),
            };
            self.problem("E0102", key.place, message, hint);
            if let Some(field) = meant.filter(|field| node.get(field).is_none()) {
                fields.insert(field, value);
            }
        }
        is_readable.then_some(fields)
    }

    /// Reads a text.
    fn text(&mut self, node: &Node, what: &str) -> Option<String> {
        match &node.data {
            Data::Text(text) => Some(text.clone()),
            _ => {
                let hint = match &node.data {
                    Data::List(_) | Data::Map(_) => "write one value",
                    _ => "put it in quotes",
                };
                self.problem(
                    "E0104",
                    node.place,
                    format!("{what} must be text, found {}", node.kind()),
                    hint,
                );
                None
            }
        }
    }

    /// Reads an integer from `least` to `most`.
    fn count(&mut self, node: &Node, what: &str, least: u32, most: u32) -> Option<u32> {
        let number = match node.data {
            Data::Int(int) => u32::try_from(int).ok().filter(|n| (least..=most).contains(n)),
            _ => None,
        };
        if number.is_none() {
            self.problem(
                "E0104",
                node.place,
                format!("{what} must be an integer from {least} to {most}"),
                match &node.data {
                    Data::Text(text) if text.trim().parse::<u32>().is_ok() => "write it without quotes",
                    _ => "",
                },
            );
        }
        number
    }

    /// Reads a number.
    fn number(&mut self, node: &Node, what: &str) -> Option<f64> {
        let number = match &node.data {
            Data::Int(int) => Some(*int as f64),
            Data::Float(float) if float.is_finite() => Some(*float),
            // Bounds of sizes may be written in their units.
            Data::Text(text) => parse_size(text).ok().map(|bytes| bytes as f64),
            _ => None,
        };
        if number.is_none() {
            self.problem("E0104", node.place, format!("{what} must be a number"), "");
        }
        number
    }

    /// Reads a size, in bytes.
    fn size(&mut self, node: &Node, what: &str) -> Option<u64> {
        let text = match &node.data {
            Data::Text(text) => text.clone(),
            _ => node.to_json().to_string(),
        };
        match parse_size(&text) {
            Ok(bytes) => Some(bytes),
            Err(why) => {
                self.problem(
                    "E0104",
                    node.place,
                    format!("{what}: {why}"),
                    "write it as in 4096, 64KiB or 50MiB",
                );
                None
            }
        }
    }

    /// Reads true or false.
    fn flag(&mut self, node: &Node, what: &str) -> bool {
        match node.data {
            Data::Bool(flag) => flag,
            _ => {
                self.problem("E0104", node.place, format!("{what} must be true or false"), "");
                false
            }
        }
    }

    /// Reads a timeout, which must not be zero.
    fn deadline(&mut self, node: &Node, what: &str) -> Option<u64> {
        let ms = self.duration(node, what)?;
        if ms == 0 {
            let message = format!("{what} must be greater than zero");
            self.problem("E0106", node.place, message, "leave it out for the default");
            return None;
        }
        Some(ms)
    }

    /// Reads a duration, in milliseconds.
    fn duration(&mut self, node: &Node, what: &str) -> Option<u64> {
        let parsed = match &node.data {
            Data::Text(text) => parse_duration(text).map_err(|error| error.to_string()),
            _ => Err(format!("expected a duration, found {}", node.kind())),
        };
        match parsed {
            Ok(ms) => Some(ms),
            Err(message) => {
                self.problem(
                    "E0106",
                    node.place,
                    format!("{what}: {message}"),
                    "write it as in 30s, 5m, 24h or 1h30m",
                );
                None
            }
        }
    }

    /// Checks that expressions can use a name: `[a-z][a-z0-9_]{0,62}`.
    fn identifier(&mut self, name: &str, place: Place, what: &str) -> bool {
        let valid = name.len() <= 63
            && name.bytes().next().is_some_and(|b| b.is_ascii_lowercase())
            && name
                .bytes()
                .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_')
            && !name.starts_with(HERE_PREFIX);
        if !valid {
            self.problem(
                "E0107",
                place,
                format!("`{name}` is not a valid name for {what}"),
                "use 1 to 63 characters of a-z, 0-9 and _, starting with a letter; the prefix `here_` is reserved",
            );
        }
        valid
    }
}
