//! Values in configuration files: entries of lists, and durations and sizes for `#[serde(deserialize_with)]`.
//!
//! A number counts in the unit that the key names. Text has its own unit.

use std::fmt;

use serde::de::{Deserializer, Error, Unexpected, Visitor};

use crate::duration::DAY_MS;
use crate::{parse_duration, parse_size};

/// Checks an entry of a list of names or paths. `["a, b"]` would otherwise protect or allow neither of the two.
///
/// # Errors
/// The entry is several. A path may have a comma, unless another path follows it.
pub fn single_entry(entry: &str) -> Result<(), String> {
    let is_path = |text: &str| crate::path::canonical(text).starts_with('/');
    let is_next = |part: &str| !is_path(entry) || is_path(part.trim_start());
    if !entry.split(',').skip(1).any(is_next) {
        return Ok(());
    }
    let parts: Vec<&str> = entry.split(',').map(str::trim).collect();
    Err(format!(
        "{entry:?} is one entry; put each in its own quotes: {parts:?}"
    ))
}

/// Reads `5000` or `"5s"`.
///
/// # Errors
/// The value is neither.
pub fn milliseconds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    deserializer.deserialize_any(Quantity::Milliseconds)
}

/// Reads `14` or `"2 weeks"`.
///
/// # Errors
/// The value is not a whole number of days.
pub fn days<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    deserializer.deserialize_any(Quantity::Days)
}

/// Reads `1024` or `"1 KiB"`, into a `u64` or an `Option` of it.
///
/// # Errors
/// The value is neither.
pub fn bytes<'de, D: Deserializer<'de>, T: From<u64>>(deserializer: D) -> Result<T, D::Error> {
    deserializer.deserialize_any(Quantity::Bytes).map(T::from)
}

enum Quantity {
    Milliseconds,
    Days,
    Bytes,
}

impl Visitor<'_> for Quantity {
    type Value = u64;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Quantity::Milliseconds => "a number of milliseconds, or text such as \"5s\"",
            Quantity::Days => "a whole number of days, or text such as \"90d\"",
            Quantity::Bytes => "a number of bytes, or text such as \"16 GiB\"",
        })
    }

    fn visit_u64<E>(self, number: u64) -> Result<u64, E> {
        Ok(number)
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<u64, E> {
        u64::try_from(number).map_err(|_| E::invalid_value(Unexpected::Signed(number), &self))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<u64, E> {
        match self {
            Quantity::Milliseconds => parse_duration(text).map_err(E::custom),
            Quantity::Bytes => parse_size(text).map_err(E::custom),
            Quantity::Days => match parse_duration(text).map_err(E::custom)? {
                ms if ms.is_multiple_of(DAY_MS) => Ok(ms / DAY_MS),
                _ => Err(E::invalid_value(Unexpected::Str(text), &self)),
            },
        }
    }
}
