//! Splits MessagePack into tokens.

use rmp::Marker;
use serde::de::value::Error;
use serde::de::{Error as _, Expected, Unexpected};

/// A scalar, or the head of a container with its number of items.
#[derive(Clone, Copy)]
pub(super) enum Token<'a> {
    Nil,
    Bool(bool),
    Unsigned(u64),
    Signed(i64),
    Float(f64),
    Text(&'a str),
    Bytes(&'a [u8]),
    Array(usize),
    Map(usize),
}

impl Token<'_> {
    /// The error for finding this token in the place of another.
    #[cold]
    pub fn mismatch(self, expected: &dyn Expected) -> Error {
        let found = match self {
            Token::Nil => Unexpected::Unit,
            Token::Bool(value) => Unexpected::Bool(value),
            Token::Unsigned(value) => Unexpected::Unsigned(value),
            Token::Signed(value) => Unexpected::Signed(value),
            Token::Float(value) => Unexpected::Float(value),
            Token::Text(_) => Unexpected::Other("text"),
            Token::Bytes(bytes) => Unexpected::Bytes(bytes),
            Token::Array(_) => Unexpected::Seq,
            Token::Map(_) => Unexpected::Map,
        };
        Error::invalid_type(found, expected)
    }
}

/// The bytes that are not read yet.
pub(super) struct Tokens<'a>(pub &'a [u8]);

impl<'a> Tokens<'a> {
    pub fn read(&mut self) -> Result<Token<'a>, Error> {
        Ok(match Marker::from_u8(self.take(1)?[0]) {
            Marker::Null => Token::Nil,
            Marker::True => Token::Bool(true),
            Marker::False => Token::Bool(false),
            Marker::FixPos(value) => Token::Unsigned(value.into()),
            Marker::FixNeg(value) => Token::Signed(value.into()),
            Marker::U8 => Token::Unsigned(self.number(1)?),
            Marker::U16 => Token::Unsigned(self.number(2)?),
            Marker::U32 => Token::Unsigned(self.number(4)?),
            Marker::U64 => Token::Unsigned(self.number(8)?),
            Marker::I8 => Token::Signed((self.number(1)? as i8).into()),
            Marker::I16 => Token::Signed((self.number(2)? as i16).into()),
            Marker::I32 => Token::Signed((self.number(4)? as i32).into()),
            Marker::I64 => Token::Signed(self.number(8)? as i64),
            Marker::F32 => Token::Float(f32::from_bits(self.number(4)? as u32).into()),
            Marker::F64 => Token::Float(f64::from_bits(self.number(8)?)),
            Marker::FixStr(length) => text(self.take(length.into())?)?,
            Marker::Str8 => text(self.prefixed(1)?)?,
            Marker::Str16 => text(self.prefixed(2)?)?,
            Marker::Str32 => text(self.prefixed(4)?)?,
            Marker::Bin8 => Token::Bytes(self.prefixed(1)?),
            Marker::Bin16 => Token::Bytes(self.prefixed(2)?),
            Marker::Bin32 => Token::Bytes(self.prefixed(4)?),
            Marker::FixArray(length) => Token::Array(length.into()),
            Marker::Array16 => Token::Array(self.number(2)? as usize),
            Marker::Array32 => Token::Array(self.number(4)? as usize),
            Marker::FixMap(length) => Token::Map(length.into()),
            Marker::Map16 => Token::Map(self.number(2)? as usize),
            Marker::Map32 => Token::Map(self.number(4)? as usize),
            other => return Err(Error::custom(format!("unexpected marker {other:?}"))),
        })
    }

    /// Reads the next token only if it has this marker.
    pub fn skip(&mut self, marker: Marker) -> bool {
        let rest = self.0.strip_prefix(&[marker.to_u8()]);
        rest.inspect(|rest| self.0 = rest).is_some()
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], Error> {
        self.0
            .split_off(..length)
            .ok_or_else(|| Error::custom("the bytes end too early"))
    }

    /// A big-endian number of `width` bytes.
    fn number(&mut self, width: usize) -> Result<u64, Error> {
        Ok(self
            .take(width)?
            .iter()
            .fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    /// The bytes after a length of `width` bytes.
    fn prefixed(&mut self, width: usize) -> Result<&'a [u8], Error> {
        let length = self.number(width)?;
        self.take(length as usize)
    }
}

fn text(bytes: &[u8]) -> Result<Token<'_>, Error> {
    str::from_utf8(bytes).map(Token::Text).map_err(Error::custom)
}
