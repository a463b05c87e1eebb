//! Converts outputs to and from JSON.
//!
//! Serde's derived code is generic, so every crate that reads an output would compile it again. These functions are
//! compiled once, here.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::{Map, Value};

/// An output, or a value within one.
pub trait Json: Sized {
    /// The value as it is sent and stored.
    fn to_json(&self) -> Value;

    /// Reads the value. Unknown fields are ignored, because a newer version may have written them.
    ///
    /// # Errors
    /// A required field is missing, or a value has a wrong type.
    fn from_json(json: &Value) -> Result<Self, ReadError>;
}

/// Why JSON is not a valid output. It leaves out the value itself, which may be large, secret or hostile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadError {
    /// Such as `.matches[2].path`.
    place: String,
    problem: String,
}

impl ReadError {
    pub(crate) fn new(problem: String) -> ReadError {
        ReadError {
            place: String::new(),
            problem,
        }
    }

    pub(crate) fn expected(what: &str) -> ReadError {
        ReadError::new(format!("expected {what}"))
    }

    pub(super) fn in_field(mut self, name: &str) -> ReadError {
        self.place.insert_str(0, &format!(".{name}"));
        self
    }

    fn in_item(mut self, index: usize) -> ReadError {
        self.place.insert_str(0, &format!("[{index}]"));
        self
    }
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.place.trim_start_matches('.') {
            "" => f.write_str(&self.problem),
            place => write!(f, "`{place}`: {}", self.problem),
        }
    }
}

impl std::error::Error for ReadError {}

pub(crate) fn fields_of(json: &Value) -> Result<&Map<String, Value>, ReadError> {
    json.as_object().ok_or_else(|| ReadError::expected("a map"))
}

/// Data whose fields the catalogue does not fix: events, the bodies of responses, and the rows of any table.
impl Json for Value {
    fn to_json(&self) -> Value {
        self.clone()
    }

    fn from_json(json: &Value) -> Result<Self, ReadError> {
        Ok(json.clone())
    }
}

impl Json for String {
    fn to_json(&self) -> Value {
        self.as_str().into()
    }

    fn from_json(json: &Value) -> Result<Self, ReadError> {
        json.as_str()
            .map(str::to_owned)
            .ok_or_else(|| ReadError::expected("text"))
    }
}

impl Json for bool {
    fn to_json(&self) -> Value {
        Value::Bool(*self)
    }

    fn from_json(json: &Value) -> Result<Self, ReadError> {
        json.as_bool().ok_or_else(|| ReadError::expected("a bool"))
    }
}

impl<T: Json> Json for Vec<T> {
    // Loops compile to far less code than iterator adapters, and there is a copy for each type of item.
    fn to_json(&self) -> Value {
        let mut items = Vec::with_capacity(self.len());
        for item in self {
            items.push(item.to_json());
        }
        Value::Array(items)
    }

    fn from_json(json: &Value) -> Result<Self, ReadError> {
        let Value::Array(given) = json else {
            return Err(ReadError::expected("a list"));
        };
        let mut items = Vec::new();
        for item in given {
            match T::from_json(item) {
                Ok(item) => items.push(item),
                Err(error) => return Err(error.in_item(items.len())),
            }
        }
        Ok(items)
    }
}

impl<T: Json> Json for BTreeMap<String, T> {
    fn to_json(&self) -> Value {
        self.iter()
            .map(|(key, value)| (key.clone(), value.to_json()))
            .collect()
    }

    fn from_json(json: &Value) -> Result<Self, ReadError> {
        let entries = fields_of(json)?.iter();
        entries
            .map(|(key, value)| Ok((key.clone(), T::from_json(value)?)))
            .collect()
    }
}

macro_rules! whole_numbers {
    ($($type:ty),+) => {$(
        impl Json for $type {
            fn to_json(&self) -> Value {
                (*self).into()
            }

            fn from_json(json: &Value) -> Result<Self, ReadError> {
                whole_number(json)
                    .and_then(|number| number.try_into().ok())
                    .ok_or_else(|| ReadError::expected(&format!("an int from {} to {}", Self::MIN, Self::MAX)))
            }
        }
    )+};
}

whole_numbers!(u8, u16, i32, u32, i64, u64);

/// JSON Schema takes `1.0` for an integer, and other systems send such numbers.
fn whole_number(json: &Value) -> Option<i128> {
    let number = json.as_number()?;
    let float = number.as_f64().filter(|float| float.fract() == 0.0);
    number.as_i128().or(float.map(|float| float as i128))
}
