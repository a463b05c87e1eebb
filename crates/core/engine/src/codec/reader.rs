//! A serde deserializer for what `rmp_serde::to_vec_named` writes.
//!
//! The one of `rmp_serde` compiles every kind of token for each of the state's 500 visitors, which doubles the size of
//! this crate. This one compiles only the kind that a visitor asks for.

use rmp::Marker;
use serde::de::value::Error;
use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, EnumAccess, Error as _, MapAccess, SeqAccess, VariantAccess,
    Visitor,
};

use super::token::{Token, Tokens};

/// Deeper nesting is refused, as by `rmp_serde`.
const DEPTH_MAX: usize = 1024;

/// Reads one value from the start of the bytes.
pub(crate) fn read<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, Error> {
    T::deserialize(&mut Reader {
        tokens: Tokens(bytes),
        unread: Vec::new(),
    })
}

struct Reader<'a> {
    tokens: Tokens<'a>,
    /// The number of unread items of each open container, innermost last.
    unread: Vec<usize>,
}

impl Reader<'_> {
    fn open(&mut self, items: usize) -> Result<&mut Self, Error> {
        if self.unread.len() == DEPTH_MAX {
            return Err(Error::custom("containers are nested too deeply"));
        }
        self.unread.push(items);
        Ok(self)
    }

    fn close<T>(&mut self, value: T) -> Result<T, Error> {
        match self.unread.pop() {
            Some(0) => Ok(value),
            _ => Err(Error::custom("a container has more items than its type")),
        }
    }

    /// Counts one item of the innermost container. False: there is none left.
    fn advance(&mut self) -> bool {
        let unread = self.unread.last_mut().filter(|unread| **unread > 0);
        unread.map(|unread| *unread -= 1).is_some()
    }

    /// Moves from the name of a variant to its content.
    fn content(&mut self) -> Result<&mut Self, Error> {
        match self.advance() {
            true => Ok(self),
            false => Err(Error::custom("a variant lacks its content")),
        }
    }
}

/// Defines methods that ignore their hints and call another one.
macro_rules! forward {
    ($($name:ident($($hint:ty),*) => $to:ident;)*) => {$(
        fn $name<V: Visitor<'de>>(self, $(_: $hint,)* visitor: V) -> Result<V::Value, Error> {
            self.$to(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for &mut Reader<'de> {
    type Error = Error;

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let container = match self.tokens.read()? {
            Token::Nil => return visitor.visit_unit(),
            Token::Bool(value) => return visitor.visit_bool(value),
            Token::Unsigned(value) => return visitor.visit_u64(value),
            Token::Signed(value) => return visitor.visit_i64(value),
            Token::Float(value) => return visitor.visit_f64(value),
            Token::Text(text) => return visitor.visit_borrowed_str(text),
            Token::Bytes(bytes) => return visitor.visit_borrowed_bytes(bytes),
            Token::Array(items) => visitor.visit_seq(self.open(items)?)?,
            Token::Map(items) => visitor.visit_map(self.open(items)?)?,
        };
        self.close(container)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.tokens.read()? {
            Token::Text(name) => visitor.visit_str(name),
            other => Err(other.mismatch(&"a name")),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let list = match self.tokens.read()? {
            Token::Array(items) => visitor.visit_seq(self.open(items)?)?,
            other => return Err(other.mismatch(&"a list")),
        };
        self.close(list)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let map = match self.tokens.read()? {
            Token::Map(items) => visitor.visit_map(self.open(items)?)?,
            other => return Err(other.mismatch(&"a map")),
        };
        self.close(map)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.tokens.skip(Marker::Null) {
            true => visitor.visit_none(),
            false => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    /// A variant with content is a map of one entry. Any other is only its name.
    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        let has_content = self.tokens.skip(Marker::FixMap(1));
        let variant = visitor.visit_enum(self.open(has_content.into())?)?;
        self.close(variant)
    }

    forward! {
        deserialize_struct(&str, &[&str]) => deserialize_map;
        deserialize_tuple(usize) => deserialize_seq;
        deserialize_tuple_struct(&str, usize) => deserialize_seq;
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        <[(); 0]>::deserialize(self)?;
        visitor.visit_unit()
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit ignored_any
    }
}

impl<'de> SeqAccess<'de> for Reader<'de> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        match self.advance() {
            true => Ok(Some(seed.deserialize(self)?)),
            false => Ok(None),
        }
    }

    fn size_hint(&self) -> Option<usize> {
        self.unread.last().copied()
    }
}

impl<'de> MapAccess<'de> for Reader<'de> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }
}

impl<'de> EnumAccess<'de> for &mut Reader<'de> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        Ok((seed.deserialize(&mut *self)?, self))
    }
}

impl<'de> VariantAccess<'de> for &mut Reader<'de> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        self.next_element::<()>().map(drop)
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self.content()?)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        self.content()?.deserialize_seq(visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        self.content()?.deserialize_map(visitor)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde::Serialize;
    use serde_json::{Value, json};

    use super::*;
    use crate::codec::to_bytes;

    #[derive(Debug, PartialEq, Serialize, serde::Deserialize)]
    enum Shape {
        Unit,
        Newtype(Option<Empty>),
        Tuple(i64, f32),
        Struct { id: uuid::Uuid, any: Value },
    }

    #[derive(Debug, PartialEq, Serialize, serde::Deserialize)]
    struct Empty;

    fn sample(number: i64, length: usize) -> Vec<Shape> {
        let map: serde_json::Map<_, _> = (0..length).map(|key| (key.to_string(), json!(true))).collect();
        let any = json!([number as u64, 0.1, "x".repeat(length), vec![(); length], map]);
        let id = uuid::Uuid::from_u128(7);
        vec![
            Shape::Unit,
            Shape::Newtype(None),
            Shape::Newtype(Some(Empty)),
            Shape::Tuple(number, 0.1),
            Shape::Struct { id, any },
        ]
    }

    #[test]
    fn every_width_of_numbers_and_lengths_is_read() {
        let numbers = (0..64).flat_map(|bits| [i64::MAX >> bits, i64::MIN >> bits]);
        let long = [15, 16, 31, 32, 255, 256, 65_535, 65_536].map(|length| sample(0, length));
        for shapes in numbers.map(|number| sample(number, 0)).chain(long) {
            assert_eq!(read(&to_bytes(&shapes)), Ok(shapes));
        }
    }

    #[test]
    fn missing_and_surplus_items_are_refused() {
        let bytes = to_bytes(&sample(-300, 2));
        assert!((0..bytes.len()).all(|end| read::<Vec<Shape>>(&bytes[..end]).is_err()));
        assert!(read::<(u8, u8)>(&to_bytes(&[1, 2, 3])).is_err());
        assert!(read::<Shape>(&[to_bytes(&"Newtype"), to_bytes(&())].concat()).is_err());
    }

    proptest! {
        #[test]
        fn damaged_bytes_are_refused_or_read_as_the_library_reads_them(at: prop::sample::Index, byte: u8) {
            let mut bytes = to_bytes(&sample(-300, 2));
            *at.get_mut(&mut bytes) = byte;
            if let Ok(ours) = read::<Vec<Shape>>(&bytes) {
                prop_assert_eq!(to_bytes(&ours), to_bytes(&rmp_serde::from_slice::<Vec<Shape>>(&bytes)?));
            }
        }
    }
}
