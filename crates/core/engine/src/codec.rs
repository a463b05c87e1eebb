//! Encodes log entries, and the envelopes and replies between coordinators.
//!
//! The format is MessagePack with field names. An old reader skips unknown fields, and a new reader fills in missing
//! ones with `#[serde(default)]`. An unknown variant is an error: a node that finds one in the log halts, because it
//! cannot know how the other nodes applied it.

mod reader;
mod token;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::command::{Entry, Envelope};
use crate::effect::Reply;

pub(crate) use reader::read;

/// Bytes that are damaged, or of an unknown version.
#[derive(Debug, thiserror::Error)]
#[error("these bytes are no {what} that this build can read: {reason}")]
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

/// Cannot fail: our types have string keys and infallible serializers, and the output is in memory.
pub(crate) fn to_bytes<T: Serialize>(value: &T) -> Vec<u8> {
    rmp_serde::to_vec_named(value).expect("every type of ours can be encoded")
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
