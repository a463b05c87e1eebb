//! The types that a column can have, and their limits.

use serde_json::{Value, json};

use crate::schema::{boolean, list, text};

/// The most bytes of a text. The longest path fits, even with escapes.
pub const TEXT_BYTES_MAX: usize = 16 * 1024;
/// The most texts in a list.
pub const LIST_LENGTH_MAX: usize = 1_024;
/// The most bytes of all texts in a list.
pub const LIST_BYTES_MAX: usize = 32 * 1024;

/// The type of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Text. Bytes that are not UTF-8 are written as `\xHH`.
    Text,
    /// A whole number.
    Int,
    /// true or false.
    Bool,
    /// A list of texts.
    List,
}

impl Kind {
    /// The name, as people read it.
    pub fn as_str(self) -> &'static str {
        match self {
            Kind::Text => "text",
            Kind::Int => "int",
            Kind::Bool => "bool",
            Kind::List => "list of text",
        }
    }

    /// Whether `equals` can compare a column of this type with the value.
    pub(crate) fn takes(self, value: &Value) -> bool {
        match self {
            Kind::Text | Kind::List => value.is_string(),
            Kind::Int => value.is_i64() || value.is_u64(),
            Kind::Bool => value.is_boolean(),
        }
    }

    pub(crate) fn schema(self) -> Value {
        match self {
            Kind::Text => text(TEXT_BYTES_MAX as u64),
            Kind::Int => json!({"type": "integer"}),
            Kind::Bool => boolean(),
            Kind::List => list(Kind::Text.schema(), LIST_LENGTH_MAX as u64),
        }
    }
}

/// The Rust type of a column.
pub trait Cell: Sized {
    /// The column's type.
    const KIND: Kind;
    /// Whether a row may lack the column.
    const IS_OPTIONAL: bool = false;

    /// None: the value has another type. `choices` are all texts that the column can have, if it has such a list.
    fn read(value: &Value, choices: &[&'static str]) -> Option<Self>;

    /// Whether it equals the value. A list has each of its items.
    fn has(&self, value: &Value) -> bool;

    /// Whether the row leaves it out.
    fn is_absent(&self) -> bool {
        false
    }

    /// Cuts it to its limit. Returns whether it was longer.
    fn shorten(&mut self) -> bool {
        false
    }
}

impl Cell for String {
    const KIND: Kind = Kind::Text;

    fn read(value: &Value, _: &[&'static str]) -> Option<Self> {
        value.as_str().map(str::to_owned)
    }

    fn has(&self, value: &Value) -> bool {
        value.as_str() == Some(self.as_str())
    }

    fn shorten(&mut self) -> bool {
        let is_long = self.len() > TEXT_BYTES_MAX;
        if is_long {
            self.truncate(self.floor_char_boundary(TEXT_BYTES_MAX));
        }
        is_long
    }
}

impl Cell for &'static str {
    const KIND: Kind = Kind::Text;

    fn read(value: &Value, choices: &[&'static str]) -> Option<Self> {
        choices.iter().copied().find(|choice| value == choice)
    }

    fn has(&self, value: &Value) -> bool {
        value.as_str() == Some(*self)
    }
}

impl Cell for bool {
    const KIND: Kind = Kind::Bool;

    fn read(value: &Value, _: &[&'static str]) -> Option<Self> {
        value.as_bool()
    }

    fn has(&self, value: &Value) -> bool {
        value.as_bool() == Some(*self)
    }
}

impl Cell for Vec<String> {
    const KIND: Kind = Kind::List;

    fn read(value: &Value, choices: &[&'static str]) -> Option<Self> {
        (value.as_array()?.iter())
            .map(|item| String::read(item, choices))
            .collect()
    }

    fn has(&self, value: &Value) -> bool {
        self.iter().any(|item| item.has(value))
    }

    fn shorten(&mut self) -> bool {
        let (length, mut bytes, mut is_shortened) = (self.len(), 0, false);
        self.truncate(LIST_LENGTH_MAX);
        self.retain_mut(|item| {
            is_shortened |= item.shorten();
            bytes += item.len();
            bytes <= LIST_BYTES_MAX
        });
        is_shortened || self.len() < length
    }
}

impl<T: Cell> Cell for Option<T> {
    const KIND: Kind = T::KIND;
    const IS_OPTIONAL: bool = true;

    fn read(value: &Value, choices: &[&'static str]) -> Option<Self> {
        Some(T::read(value, choices))
    }

    fn has(&self, value: &Value) -> bool {
        self.as_ref().is_some_and(|cell| cell.has(value))
    }

    fn is_absent(&self) -> bool {
        self.is_none()
    }

    fn shorten(&mut self) -> bool {
        self.as_mut().is_some_and(T::shorten)
    }
}

macro_rules! whole_numbers {
    ($($type:ty),+) => {$(
        impl Cell for $type {
            const KIND: Kind = Kind::Int;

            fn read(value: &Value, _: &[&'static str]) -> Option<Self> {
                value.as_number()?.as_i128()?.try_into().ok()
            }

            fn has(&self, value: &Value) -> bool {
                *value == *self
            }
        }
    )+};
}

whole_numbers!(u16, i32, u32, i64, u64);
