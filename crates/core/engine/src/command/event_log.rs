//! What travels with a batch of events: the block for the event store, and a log source's cursor.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::id::AgentId;

/// Compressed events for the event store. The engine numbers blocks, and neither reads nor keeps them.
#[derive(Clone, PartialEq, Eq)]
pub struct EventBlock(pub Arc<[u8]>);

/// How far a host has read a log source. It is committed together with the events of those lines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceProgress {
    /// The source's name.
    pub source: String,
    /// The version of the source that the host follows.
    pub version: u64,
    /// The authenticated host.
    pub host: AgentId,
    /// The number of batches before this one. Any other number is refused, so no batch counts twice.
    pub sequence: u64,
    /// The position after these lines. Only the agent reads it.
    pub cursor: String,
    /// Lines in this batch.
    pub lines: u32,
    /// Events that the lines became.
    pub events: u32,
    /// The number of lines that the mapping refused, and the last reason.
    pub unreadable: Option<(u32, String)>,
    /// Describes lines that may be lost.
    pub loss: Option<String>,
    /// Why the host cannot follow the source now.
    pub problem: Option<String>,
    /// The keys that the mapping added to its memory for these lines.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remembered: Vec<u64>,
}

impl fmt::Debug for EventBlock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "EventBlock({} bytes)", self.0.len())
    }
}

impl Serialize for EventBlock {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for EventBlock {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<EventBlock, D::Error> {
        from.deserialize_bytes(BlockVisitor)
    }
}

struct BlockVisitor;

impl de::Visitor<'_> for BlockVisitor {
    type Value = EventBlock;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the bytes of an event block")
    }

    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<EventBlock, E> {
        Ok(EventBlock(bytes.into()))
    }
}
