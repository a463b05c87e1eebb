//! Declares an output once: as a struct, as its JSON, and as the schema that checks it.

use serde_json::{Map, Value, json};

pub(crate) use super::json::fields_of;
use super::{ExactPath, Json, ReadError};
use crate::parameters::Property;
use crate::schema::{boolean, count, found_path, listing, path_base64};

/// Declares structs with [`Json`] and [`Schema`]. A field is `NAME: TYPE`, or `NAME: TYPE => SCHEMA`.
///
/// A field is required unless it is an `Option`, which is left out when it is `None`. Its doc comment is the description
/// that users see.
macro_rules! outputs {
    (@schema $type:ty) => { <$type as $crate::output::Schema>::schema() };
    (@schema $type:ty => $schema:expr) => { $schema };
    ($(
        $(#[$meta:meta])*
        pub struct $name:ident {
            $($(#[doc = $doc:literal])* $field:ident: $type:ty $(=> $schema:expr)?,)+
        }
    )+) => {$(
        $(#[$meta])*
        #[derive(Clone, Debug, PartialEq)]
        pub struct $name {
            $($(#[doc = $doc])* pub $field: $type,)+
        }

        const _: () = {
            use $crate::output::declare::{Field, fields_of, key};

            impl $crate::output::Schema for $name {
                fn schema() -> serde_json::Value {
                    let mut all = Vec::new();
                    $(
                        let schema = outputs!(@schema $type $(=> $schema)?);
                        <$type>::declare(key(stringify!($field)), concat!($($doc),*), schema, &mut all);
                    )+
                    $crate::parameters::schema_of(all)
                }
            }

            impl $crate::output::Json for $name {
                fn to_json(&self) -> serde_json::Value {
                    let mut fields = serde_json::Map::new();
                    $(Field::write(&self.$field, key(stringify!($field)), &mut fields);)+
                    serde_json::Value::Object(fields)
                }

                fn from_json(json: &serde_json::Value) -> Result<Self, $crate::output::ReadError> {
                    let fields = fields_of(json)?;
                    Ok(Self { $($field: Field::read(key(stringify!($field)), fields)?,)+ })
                }
            }
        };

        $crate::output::declare::serde_through_json!($name);
    )+};
}

/// Lets a type with [`Json`] be a part of types that derive serde's traits.
macro_rules! serde_through_json {
    ($name:ident) => {
        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                serde::Serialize::serialize(&$crate::output::Json::to_json(self), to)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                let json = serde::Deserialize::deserialize(from)?;
                $crate::output::Json::from_json(&json).map_err(serde::de::Error::custom)
            }
        }
    };
}

pub(crate) use {outputs, serde_through_json};

/// The schema of a field that names none. `String` has none, so that no text lacks its limit.
pub(crate) trait Schema {
    fn schema() -> Value;
}

impl Schema for bool {
    fn schema() -> Value {
        boolean()
    }
}

impl Schema for u64 {
    fn schema() -> Value {
        count()
    }
}

impl Schema for i64 {
    fn schema() -> Value {
        json!({"type": "integer"})
    }
}

impl Schema for ExactPath {
    fn schema() -> Value {
        found_path()
    }
}

impl<T: Schema> Schema for Vec<T> {
    fn schema() -> Value {
        listing(T::schema())
    }
}

impl<T: Schema> Schema for Option<T> {
    fn schema() -> Value {
        T::schema()
    }
}

/// How a field of a struct appears in the struct's JSON object.
pub(crate) trait Field: Sized {
    fn declare(name: &'static str, about: &'static str, schema: Value, all: &mut Vec<Property>);
    fn write(&self, name: &str, fields: &mut Map<String, Value>);
    fn read(name: &str, fields: &Map<String, Value>) -> Result<Self, ReadError>;
}

impl<T: Json> Field for T {
    fn declare(name: &'static str, about: &'static str, schema: Value, all: &mut Vec<Property>) {
        all.push((name, true, about, schema));
    }

    fn write(&self, name: &str, fields: &mut Map<String, Value>) {
        fields.insert(name.to_owned(), self.to_json());
    }

    fn read(name: &str, fields: &Map<String, Value>) -> Result<T, ReadError> {
        match fields.get(name) {
            Some(json) => T::from_json(json).map_err(|error| error.in_field(name)),
            None => Err(ReadError::new(format!("`{name}` is missing"))),
        }
    }
}

impl<T: Json> Field for Option<T> {
    fn declare(name: &'static str, about: &'static str, schema: Value, all: &mut Vec<Property>) {
        all.push((name, false, about, schema));
    }

    fn write(&self, name: &str, fields: &mut Map<String, Value>) {
        if let Some(value) = self {
            value.write(name, fields);
        }
    }

    fn read(name: &str, fields: &Map<String, Value>) -> Result<Self, ReadError> {
        match fields.get(name) {
            None => Ok(None),
            // Other systems write null for a missing field. Only in a field of any JSON is null a value.
            Some(Value::Null) => Ok(T::from_json(&Value::Null).ok()),
            Some(_) => T::read(name, fields).map(Some),
        }
    }
}

/// A path takes two keys of its object.
impl Field for ExactPath {
    fn declare(name: &'static str, about: &'static str, schema: Value, all: &mut Vec<Property>) {
        all.push((name, true, about, schema));
        all.push((
            "path_base64",
            false,
            "Only if `path` is not UTF-8: its bytes.",
            path_base64(),
        ));
    }

    fn write(&self, name: &str, fields: &mut Map<String, Value>) {
        self.path.write(name, fields);
        self.path_base64.write("path_base64", fields);
    }

    fn read(name: &str, fields: &Map<String, Value>) -> Result<Self, ReadError> {
        Ok(ExactPath {
            path: Field::read(name, fields)?,
            path_base64: Field::read("path_base64", fields)?,
        })
    }
}

/// The name of a field without the `r#` of a keyword.
pub(crate) const fn key(field: &'static str) -> &'static str {
    match field.as_bytes() {
        [b'r', b'#', ..] => field.split_at(2).1,
        _ => field,
    }
}
