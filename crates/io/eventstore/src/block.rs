//! Blocks: the events of one log entry.
//!
//! ```text
//! format | events | bytes of the events | packed(host | (class | time | JSON)...)
//! ```

use std::sync::Arc;

use crate::Error;
use crate::encoding::{Reader, put_bytes, put_number, put_packed, unpack};

const FORMAT: u64 = 1;

/// An event, with the two fields that every search reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Event<'a> {
    /// The OCSF `class_uid`.
    pub class: u64,
    /// Milliseconds since 1970. The store lowers it to the time of acceptance, so `u64::MAX` means "unknown".
    pub time_ms: u64,
    /// A JSON object without repeated names.
    pub json: &'a str,
}

/// Compresses events. `host` is the authenticated host that sent them. Any other sender is empty or has a `/`.
pub fn encode_block(host: &str, events: &[Event<'_>]) -> Arc<[u8]> {
    let mut plain = Vec::with_capacity(events.iter().map(|event| event.json.len() + 16).sum());
    put_bytes(&mut plain, host.as_bytes());
    for event in events {
        put_number(&mut plain, event.class);
        put_number(&mut plain, event.time_ms);
        put_bytes(&mut plain, event.json.as_bytes());
    }
    let mut block = Vec::new();
    for number in [FORMAT, events.len() as u64, plain.len() as u64] {
        put_number(&mut block, number);
    }
    put_packed(&mut block, &plain);
    block.into()
}

/// A block that the cluster accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Counts from 1, without holes.
    pub number: u64,
    /// When the block was accepted.
    pub at_ms: u64,
    /// When the block before it was accepted. If that block is missing, this dates the gap.
    pub previous_at_ms: u64,
    /// From [`encode_block`].
    pub block: Arc<[u8]>,
}

pub(crate) struct Header<'a> {
    pub events: u64,
    pub plain_bytes: u64,
    packed: &'a [u8],
}

/// A decompressed block.
pub(crate) struct Unpacked(pub Vec<u8>);

impl Record {
    /// Encodes records for another store.
    pub fn encode_all(records: &[Record]) -> Vec<u8> {
        let mut bytes = Vec::new();
        for record in records {
            for number in [record.number, record.at_ms, record.previous_at_ms] {
                put_number(&mut bytes, number);
            }
            put_bytes(&mut bytes, &record.block);
        }
        bytes
    }

    /// Reverses [`Record::encode_all`].
    ///
    /// # Errors
    /// A record or its block is damaged.
    pub fn decode_all(bytes: &[u8]) -> Result<Vec<Record>, Error> {
        Reader(bytes).all(|reader| {
            let record = Record {
                number: reader.number()?,
                at_ms: reader.number()?,
                previous_at_ms: reader.number()?,
                block: reader.bytes()?.into(),
            };
            record.unpack()?.read()?;
            Ok(record)
        })
    }

    pub(crate) fn header(&self) -> Result<Header<'_>, Error> {
        let mut reader = Reader(&self.block);
        if reader.number()? != FORMAT {
            return Err(Error::Damaged);
        }
        Ok(Header {
            events: reader.number()?,
            plain_bytes: reader.number()?,
            packed: reader.0,
        })
    }

    pub(crate) fn unpack(&self) -> Result<Unpacked, Error> {
        unpack(self.header()?.packed).map(Unpacked)
    }
}

impl Unpacked {
    /// The host and the events.
    pub fn read(&self) -> Result<(&str, Vec<Event<'_>>), Error> {
        let mut reader = Reader(&self.0);
        let host = reader.text()?;
        let events = reader.all(|reader| {
            Ok(Event {
                class: reader.number()?,
                time_ms: reader.number()?,
                json: reader.text()?,
            })
        })?;
        Ok((host, events))
    }
}
