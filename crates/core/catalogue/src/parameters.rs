//! Declares an action's parameters once: as the struct that its executor reads, and as the schema that checks them.

use std::time::Duration;

use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value, json};

use crate::output::declare::key;
use crate::schema::{about, object};

/// Declares structs with `Deserialize` and `schema()`. A field is `NAME: TYPE = DEFAULT => SCHEMA`.
///
/// A field without a default is required. Its doc comment is the description that users see. A type that only the
/// executor knows, such as a path on a host, is a type parameter.
macro_rules! parameters {
    ($(
        $(#[$meta:meta])*
        pub struct $name:ident $(<$($generic:ident),+>)? {
            $($(#[doc = $doc:literal])* $field:ident: $type:ty $(= $default:expr)? => $schema:expr,)*
        }
    )*) => {$(
        $(#[$meta])*
        #[derive(Clone, Debug)]
        pub struct $name $(<$($generic = String),+>)? {
            $($(#[doc = $doc])* pub $field: $type,)*
        }

        impl $name {
            pub(crate) fn schema() -> serde_json::Value {
                $crate::parameters::schema_of(vec![
                    $((stringify!($field), stringify!($($default)?).is_empty(), concat!($($doc),*), $schema)),*
                ])
            }
        }

        impl<'de $($(, $generic: serde::de::DeserializeOwned)+)?> serde::Deserialize<'de> for $name $(<$($generic),+>)? {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                let mut given = serde::Deserialize::deserialize(from)?;
                Ok(Self {
                    $($field: $crate::parameters::take(&mut given, stringify!($field), None $(.or(Some($default)))?)?,)*
                })
            }
        }
    )*};
}

/// Declares an enum of texts, for parameters and outputs.
macro_rules! choice {
    ($(#[$meta:meta])* pub enum $name:ident { $($variant:ident = $text:literal),+ $(,)? }) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum $name {
            $($variant),+
        }

        impl $name {
            /// The text, as in JSON and playbooks.
            pub fn as_str(self) -> &'static str {
                match self {
                    $($name::$variant => $text),+
                }
            }
        }

        impl $crate::output::Schema for $name {
            fn schema() -> serde_json::Value {
                $crate::schema::one_of(&[$($text),+])
            }
        }

        impl $crate::output::Json for $name {
            fn to_json(&self) -> serde_json::Value {
                self.as_str().into()
            }

            fn from_json(json: &serde_json::Value) -> Result<Self, $crate::output::ReadError> {
                match json.as_str() {
                    $(Some($text) => Ok($name::$variant),)+
                    _ => Err($crate::output::ReadError::expected(&format!("one of `{}`", [$($text),+].join("`, `")))),
                }
            }
        }

        $crate::output::declare::serde_through_json!($name);
    };
}

pub(crate) use {choice, parameters};

choice! {
    /// Whether a task fails if it could not examine something that it names.
    pub enum Missing { Fail = "fail", Allow = "allow" }
}

/// A size in bytes: `1048576` or `"1MiB"`.
#[derive(Clone, Copy, Debug)]
pub struct Size(pub u64);

/// A span of time: `"30s"`, `"5m"`, `"24h"`.
#[derive(Clone, Copy, Debug)]
pub struct Span(pub Duration);

impl Span {
    /// The span in milliseconds.
    pub fn ms(self) -> u64 {
        u64::try_from(self.0.as_millis()).unwrap_or(u64::MAX)
    }
}

impl<'de> Deserialize<'de> for Size {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        crate::parse_size(&Value::deserialize(from)?)
            .map(Size)
            .map_err(Error::custom)
    }
}

impl<'de> Deserialize<'de> for Span {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let ms = crate::parse_duration(&String::deserialize(from)?).map_err(Error::custom)?;
        Ok(Span(Duration::from_millis(ms)))
    }
}

/// The name of a field, whether it is required, its description and its schema.
pub(crate) type Property = (&'static str, bool, &'static str, Value);

pub(crate) fn schema_of(fields: Vec<Property>) -> Value {
    let (mut properties, mut required) = (json!({}), Vec::new());
    for (name, is_required, description, schema) in fields {
        let name = key(name);
        required.extend(is_required.then_some(name));
        properties[name] = match description.trim() {
            "" => schema,
            description => about(schema, description),
        };
    }
    object(properties, &required)
}

pub(crate) fn take<T: DeserializeOwned, E: Error>(
    given: &mut Map<String, Value>,
    name: &'static str,
    default: Option<T>,
) -> Result<T, E> {
    let name = key(name);
    match given.swap_remove(name) {
        Some(value) => T::deserialize(value).map_err(|error| E::custom(format_args!("`{name}`: {error}"))),
        None => default.ok_or_else(|| E::missing_field(name)),
    }
}
