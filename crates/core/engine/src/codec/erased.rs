//! Hides the stored types from the MessagePack reader, so that the reader is compiled only once.
//!
//! `rmp_serde` compiles all of its parsing again for each visitor, and the state has a thousand of them. Here it sees one
//! visitor, [`Forward`], which hands each value on as a [`Token`]. Nothing is copied or allocated on the way.
//! `erased-serde` does not fit, because it compiles every method of every visitor, and boxes large values.

use std::fmt;

pub(crate) use serde::de::value::Error;
use serde::de::value::{BorrowedStrDeserializer, MapAccessDeserializer};
use serde::de::{
    self, DeserializeSeed, Deserializer, Error as _, Expected, MapAccess, SeqAccess, Unexpected, Visitor,
};

/// Reads one value from a self-describing binary format.
pub(super) fn read<'de, T: de::Deserialize<'de>>(reader: impl Deserializer<'de>) -> Result<T, Error> {
    let mut value = None;
    let mut receive = |token: Token<'_, 'de>| {
        value = Some(T::deserialize(token)?);
        Ok(())
    };
    Forward(&mut receive).deserialize(reader).map_err(Error::custom)?;
    value.ok_or_else(missing_value)
}

/// A value that the reader has begun to read.
enum Token<'a, 'de> {
    Nil,
    Bool(bool),
    Unsigned(u64),
    Signed(i64),
    Float(f64),
    Text(&'de str),
    Bytes(&'de [u8]),
    List(Items<'a, 'de>),
    Map(Items<'a, 'de>),
}

/// The one visitor that the reader sees. It calls its function with the next value.
struct Forward<'a, 'de>(&'a mut dyn FnMut(Token<'_, 'de>) -> Result<(), Error>);

/// The unread items of a list, or the keys and values of a map in turn.
struct Items<'a, 'de> {
    /// Forwards the next one. It does nothing after the last.
    forward_next: &'a mut dyn FnMut(Forward<'_, 'de>) -> Result<(), Error>,
    length: Option<usize>,
}

impl<'de> Forward<'_, 'de> {
    fn send<E: de::Error>(self, token: Token<'_, 'de>) -> Result<(), E> {
        (self.0)(token).map_err(E::custom)
    }
}

impl<'de> DeserializeSeed<'de> for Forward<'_, 'de> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, reader: D) -> Result<(), D::Error> {
        reader.deserialize_any(self)
    }
}

macro_rules! forward_scalars {
    ($($method:ident($scalar:ty) => $token:ident,)*) => {$(
        fn $method<E: de::Error>(self, value: $scalar) -> Result<(), E> {
            self.send(Token::$token(value))
        }
    )*};
}

impl<'de> Visitor<'de> for Forward<'_, 'de> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a value that is not an extension type")
    }

    forward_scalars! {
        visit_bool(bool) => Bool,
        visit_u64(u64) => Unsigned,
        visit_i64(i64) => Signed,
        visit_f64(f64) => Float,
        visit_borrowed_str(&'de str) => Text,
        visit_borrowed_bytes(&'de [u8]) => Bytes,
    }

    fn visit_unit<E: de::Error>(self) -> Result<(), E> {
        self.send(Token::Nil)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        self.send(Token::List(Items {
            length: list.size_hint(),
            forward_next: &mut |forward| list.next_element_seed(forward).map(drop).map_err(Error::custom),
        }))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let mut has_key = false;
        self.send(Token::Map(Items {
            length: map.size_hint(),
            forward_next: &mut |forward| {
                let read = match has_key {
                    true => map.next_value_seed(forward).map(|()| false),
                    false => map.next_key_seed(forward).map(|key| key.is_some()),
                };
                has_key = read.map_err(Error::custom)?;
                Ok(())
            },
        }))
    }
}

impl<'de> SeqAccess<'de> for Items<'_, 'de> {
    type Error = Error;

    // Inlining would repeat this for each field of each struct.
    #[inline(never)]
    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let (mut seed, mut value) = (Some(seed), None);
        (self.forward_next)(Forward(&mut |token| {
            if let Some(seed) = seed.take() {
                value = Some(seed.deserialize(token)?);
            }
            Ok(())
        }))?;
        Ok(value)
    }

    fn size_hint(&self) -> Option<usize> {
        self.length
    }
}

impl<'de> MapAccess<'de> for Items<'_, 'de> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        match self.next_element_seed(seed) {
            Ok(Some(value)) => Ok(value),
            Ok(None) => Err(missing_value()),
            Err(error) => Err(error),
        }
    }

    fn size_hint(&self) -> Option<usize> {
        self.length
    }
}

/// Structs, enums and their names are most of the visitors. Only the methods that can succeed are compiled for them.
impl<'de> Deserializer<'de> for Token<'_, 'de> {
    type Error = Error;

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Token::Nil => visitor.visit_unit(),
            Token::Bool(value) => visitor.visit_bool(value),
            Token::Unsigned(value) => visitor.visit_u64(value),
            Token::Signed(value) => visitor.visit_i64(value),
            Token::Float(value) => visitor.visit_f64(value),
            Token::Text(text) => visitor.visit_borrowed_str(text),
            Token::Bytes(bytes) => visitor.visit_borrowed_bytes(bytes),
            Token::List(items) => visitor.visit_seq(items),
            Token::Map(entries) => visitor.visit_map(entries),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Token::Nil => visitor.visit_none(),
            value => visitor.visit_some(value),
        }
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Token::Text(name) => visitor.visit_str(name),
            _ => Err(wrong_type(&"a name")),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Token::List(items) => visitor.visit_seq(items),
            _ => Err(wrong_type(&visitor)),
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Token::Map(entries) => visitor.visit_map(entries),
            _ => Err(wrong_type(&visitor)),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_seq(visitor)
    }

    /// Every release has written structs with the names of their fields.
    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        self.deserialize_map(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    /// It is written as an empty list.
    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        match self {
            Token::List(_) => visitor.visit_unit(),
            _ => Err(wrong_type(&visitor)),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        match self {
            Token::Text(name) => visitor.visit_enum(BorrowedStrDeserializer::new(name)),
            Token::Map(entry) => visitor.visit_enum(MapAccessDeserializer::new(entry)),
            _ => Err(wrong_type(&visitor)),
        }
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit tuple_struct ignored_any
    }
}

fn wrong_type(expected: &dyn Expected) -> Error {
    Error::invalid_type(Unexpected::Other("another kind of value"), expected)
}

fn missing_value() -> Error {
    Error::custom("a value is missing")
}
