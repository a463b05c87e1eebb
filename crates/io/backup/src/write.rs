//! Chooses the parts of a backup. The state says which events and evidence belong to it, and neither ever changes. So
//! the backup is of one moment, however long it takes.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read, Write};

use engine::State;
use engine::id::{Digest, NodeId};
use eventstore::{Head, Record, Retention, Store};
use sha2::{Digest as _, Sha256};

use crate::container::{FRAME_BYTES_MAX, Writer};
use crate::read::Part;
use crate::{About, Contents, Error, SealKey};

/// The size of a part with events, which a restore holds in memory. One more block may follow.
const EVENT_BYTES_MAX: usize = 16 << 20;

/// Opens one member's copy of a piece of evidence, which has this size in bytes.
pub type OpenCopy<'a> = &'a dyn Fn(&Digest, u64, NodeId) -> io::Result<Box<dyn Read>>;

/// What a coordinator makes a backup of.
pub struct Source<'a> {
    /// The coordinator. Its own copies of evidence are tried first.
    pub node: NodeId,
    /// Its name.
    pub name: &'a str,
    /// Its version.
    pub version: &'a str,
    /// The state.
    pub state: State,
    /// The archive. Batches after the state are left out.
    pub archive: &'a archive::Store,
    /// The stored events. Those after the state are left out.
    pub events: &'a Store,
    /// Which events the store should have.
    pub retention: Retention,
    /// Gives the copies of evidence. A copy that fails or is damaged is passed over.
    pub open_copy: OpenCopy<'a>,
    /// Seals the backup.
    pub key: &'a SealKey,
}

impl Source<'_> {
    /// Writes the backup, without encryption.
    ///
    /// # Errors
    /// The output fails, the archive or the event store cannot be read, or the state is of no cluster.
    pub fn write(self, output: impl Write) -> Result<(), Error> {
        let about = About {
            cluster: self.state.cluster().ok_or(engine::Refusal::NotBootstrapped)?.id,
            ca_sha256: self.key.ca_sha256,
            coordinator: self.name.to_owned(),
            version: self.version.to_owned(),
            index: self.state.applied_index(),
            at: self.state.now(),
        };
        let mut writer = Writer::new(output).map_err(Error::writing)?;
        put(&mut writer, Part::About, &json(&about))?;
        put(&mut writer, Part::State, &self.state.encode())?;
        let mut contents = Contents::default();
        for number in 1..=self.state.archive().last {
            match self.archive.retrying(|archive| archive.export(number))? {
                Some(batch) => put(&mut writer, Part::Archive(number), &batch)?,
                None => contents.archive_batches_missing += 1,
            }
        }
        self.write_events(&mut writer, &mut contents)?;
        self.write_evidence(&mut writer, &mut contents)
            .map_err(Error::writing)?;
        put(&mut writer, Part::Contents, &json(&contents))?;
        writer.seal(self.key).map_err(Error::writing)
    }

    fn write_events(&self, writer: &mut Writer<impl Write>, contents: &mut Contents) -> Result<(), Error> {
        let newest = self.state.last_event_block();
        let head = Head {
            number: newest.number,
            at_ms: newest.at.0,
        };
        let gaps = self.events.gaps(head, self.retention);
        contents.event_blocks_missing = gaps.iter().map(|gap| gap.last - gap.first + 1).sum();
        let mut last = head.number;
        while last > 0 {
            let mut records = self.events.fetch(1, last, EVENT_BYTES_MAX)?;
            // They come newest first. The blocks of a hole among them may be in another segment.
            let unbroken = records.chunk_by(|newer, older| older.number + 1 == newer.number);
            records.truncate(unbroken.map(<[Record]>::len).next().unwrap_or(0));
            let (Some(newest), Some(oldest)) = (records.first(), records.last()) else {
                break;
            };
            put(writer, Part::Events(newest.number), &Record::encode_all(&records))?;
            contents.event_blocks += records.len() as u64;
            last = oldest.number - 1;
        }
        Ok(())
    }

    fn write_evidence(&self, writer: &mut Writer<impl Write>, contents: &mut Contents) -> io::Result<()> {
        let mut held: BTreeMap<Digest, (u64, BTreeSet<NodeId>)> = BTreeMap::new();
        for (sha256, size_bytes, nodes) in self.state.held() {
            if nodes.contains(&NodeId::BUCKET) {
                contents.evidence_in_bucket += 1;
                continue;
            }
            let (_, others) = held.entry(*sha256).or_insert((size_bytes, BTreeSet::new()));
            others.extend(nodes.iter().filter(|node| **node != self.node));
        }
        let mut buffer = vec![0; FRAME_BYTES_MAX];
        'pieces: for (sha256, (size_bytes, others)) in held {
            for node in std::iter::once(self.node).chain(others) {
                let Ok(copy) = (self.open_copy)(&sha256, size_bytes, node) else {
                    continue;
                };
                writer.begin(&Part::Evidence(sha256).to_string())?;
                let is_good = copy_hashing(copy.take(size_bytes), writer, &mut buffer)? == Some(sha256);
                writer.end(is_good)?;
                if is_good {
                    contents.evidence += 1;
                    continue 'pieces;
                }
                tracing::warn!(%sha256, node = node.0, "a copy of evidence is damaged, or broke off");
            }
            contents.evidence_missing.push(sha256);
        }
        Ok(())
    }
}

/// Returns the hash of what was copied. None: the input failed. An error is the output's.
fn copy_hashing(
    mut input: impl Read,
    writer: &mut Writer<impl Write>,
    buffer: &mut [u8],
) -> io::Result<Option<Digest>> {
    let mut hash = Sha256::new();
    loop {
        match input.read(buffer) {
            Ok(0) => return Ok(Some(Digest(hash.finalize().into()))),
            Ok(length) => {
                hash.update(&buffer[..length]);
                writer.data(&buffer[..length])?;
            }
            Err(_) => return Ok(None),
        }
    }
}

fn put(writer: &mut Writer<impl Write>, part: Part, bytes: &[u8]) -> Result<(), Error> {
    writer.part(&part.to_string(), bytes).map_err(Error::writing)
}

fn json(value: &impl serde::Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("these types have only texts as keys")
}
