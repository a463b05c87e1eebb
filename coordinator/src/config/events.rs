//! `[events]`: how long events are kept.

use serde::Deserialize;

/// The smallest store that holds several segments.
pub(crate) const STORE_BYTES_MIN: u64 = 64 << 20;

/// The bounds of this node's event store.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct EventLimits {
    /// Older events are removed.
    #[serde(deserialize_with = "retention_days")]
    pub retention_days: u64,
    /// Beyond this size, the oldest events are removed early.
    #[serde(deserialize_with = "size_bytes")]
    pub size_bytes_max: u64,
}

impl Default for EventLimits {
    fn default() -> Self {
        EventLimits {
            retention_days: 7,
            size_bytes_max: 10 << 30,
        }
    }
}

fn retention_days<'de, D: serde::Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    match values::config::days(from)? {
        days @ 1..=3_650 => Ok(days),
        _ => Err(serde::de::Error::custom("must be between 1 and 3650 days")),
    }
}

fn size_bytes<'de, D: serde::Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    match values::config::bytes(from)? {
        bytes @ STORE_BYTES_MIN.. => Ok(bytes),
        _ => Err(serde::de::Error::custom("must be at least 64 MiB")),
    }
}
