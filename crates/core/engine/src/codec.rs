//! Encodes log entries, items of the archive, and the envelopes and replies between coordinators.
//!
//! The format is MessagePack with field names. An old reader skips unknown fields, and a new reader fills in missing
//! ones with `#[serde(default)]`. An unknown variant is an error: a node that finds one in the log halts, because it
//! cannot know how the other nodes applied it.

mod erased;

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Serialize};

use self::erased::Error;
use crate::command::{Entry, Envelope};
use crate::effect::Reply;
use crate::state::history::archive::Item;

/// Deeper nesting of lists and maps is refused.
const DEPTH_MAX: usize = 1024;
/// The room with which an encoding begins. A small entry fits, and is not moved again and again as it grows.
const FIRST_BYTES: usize = 256;

/// Bytes that are damaged, or of an unknown version.
#[derive(Debug, thiserror::Error)]
#[error("cannot decode the {what} (it is damaged, or from a newer version): {reason}")]
pub struct DecodeError {
    /// What was expected.
    pub what: &'static str,
    /// Why decoding failed.
    pub reason: String,
}

macro_rules! codec {
    ($name:ident, $what:literal) => {
        impl $name {
            /// Encodes the value in its wire format.
            pub fn encode(&self) -> Vec<u8> {
                to_bytes(self)
            }

            /// Reads what `encode` of this or an older version wrote.
            pub fn decode(bytes: &[u8]) -> Result<$name, DecodeError> {
                from_bytes(bytes, $what)
            }
        }
    };
}

codec!(Entry, "log entry");
codec!(Envelope, "envelope");
codec!(Reply, "reply");
codec!(Item, "item of the archive");

pub(crate) fn to_bytes<T: Serialize>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(FIRST_BYTES);
    append(&mut bytes, value);
    bytes
}

/// Cannot fail: our types have string keys and infallible serializers, and the output is in memory.
pub(crate) fn append<T: Serialize>(bytes: &mut Vec<u8>, value: &T) {
    rmp_serde::encode::write_named(bytes, value).expect("every type of ours can be encoded");
}

/// Reads bytes that hold exactly one value.
///
/// A false length costs no memory: texts are borrowed from the input, and serde reserves at most 1 MiB for a list.
pub(crate) fn read<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    let mut reader = rmp_serde::Deserializer::from_read_ref(bytes);
    // The library refuses the level that reaches its limit.
    reader.set_max_depth(DEPTH_MAX + 1);
    let value = erased::read(&mut reader)?;
    // This reader does not show its position. Only at the end of the input does it fail to read a marker.
    match bool::deserialize(&mut reader) {
        Err(rmp_serde::decode::Error::InvalidMarkerRead(_)) => Ok(value),
        _ => Err(Error::custom("trailing bytes after the value")),
    }
}

fn from_bytes<T: DeserializeOwned>(bytes: &[u8], what: &'static str) -> Result<T, DecodeError> {
    read(bytes).map_err(|e| DecodeError {
        what,
        reason: e.to_string(),
    })
}

/// For counts that are left out of the encoding while they are zero.
pub(crate) fn is_zero(count: &u32) -> bool {
    *count == 0
}

#[cfg(test)]
mod tests {
    use playbook::manifest::Template;
    use serde::de::IgnoredAny;

    use super::*;

    #[test]
    fn read_refuses_missing_and_trailing_bytes() {
        let value = (300, "text".to_owned());
        let bytes = to_bytes(&value);
        let read = read::<(u32, String)>;
        assert_eq!(read(&bytes).expect("the value"), value);
        assert!((0..bytes.len()).all(|end| read(&bytes[..end]).is_err()));
        for byte in 0..=u8::MAX {
            let error = read(&[&bytes[..], &[byte]].concat()).expect_err("a trailing byte");
            assert_eq!(error.to_string(), "trailing bytes after the value");
        }
    }

    #[test]
    fn read_returns_each_shape_that_is_written() {
        #[derive(Debug, PartialEq, Serialize, Deserialize)]
        struct Unit;
        #[derive(Debug, PartialEq, Serialize, Deserialize)]
        enum Shape {
            Empty,
            Newtype(Unit),
            Tuple(i64, f64, char),
            Struct {
                address: Option<std::net::IpAddr>,
                json: serde_json::Value,
            },
        }
        let json = serde_json::json!({"a": [null, true, -1, u64::MAX, 0.5, "b", {}]});
        let shapes = vec![
            Shape::Empty,
            Shape::Newtype(Unit),
            Shape::Tuple(i64::MIN, 0.1, 'é'),
            Shape::Struct {
                address: Some([192, 0, 2, 1].into()),
                json,
            },
        ];
        assert_eq!(read(&to_bytes(&shapes)), Ok(shapes));
        assert!(read::<Shape>(&to_bytes(&"Newer")).is_err());
        assert!(read::<(u8, u8)>(&to_bytes(&(1, 2, 3))).is_err());
    }

    #[test]
    fn read_bounds_nesting() {
        let check = || {
            let lists = |depth| read::<IgnoredAny>(&[vec![0x91; depth], vec![0xc0]].concat());
            assert!(lists(DEPTH_MAX).is_ok());
            let too_deep = Error::custom(rmp_serde::decode::Error::DepthLimitExceeded);
            assert_eq!(lists(DEPTH_MAX + 1), Err(too_deep.clone()));
            let templates = read::<Template>(&b"\x81\xa4list\x91".repeat(100_000));
            assert_eq!(templates, Err(too_deep));
        };
        // Without optimisation, so many frames need 4 MiB.
        let thread = std::thread::Builder::new().stack_size(8 << 20).spawn(check);
        thread.expect("a thread").join().expect("no panic");
    }

    #[test]
    fn read_refuses_lengths_beyond_the_input() {
        let longest = |marker| [marker, 0xff, 0xff, 0xff, 0xff];
        assert!(read::<String>(&longest(0xdb)).is_err());
        assert!(read::<crate::command::EventBlock>(&longest(0xc6)).is_err());
        // Room for this list would be 2 TiB.
        assert!(read::<Vec<[(u64, u64); 32]>>(&longest(0xdd)).is_err());
        assert!(read::<serde_json::Value>(&longest(0xdf)).is_err());
    }
}
