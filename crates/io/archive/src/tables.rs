//! The tables of the file, and the index entries of each kind of item.

use std::collections::{BTreeMap, BTreeSet};

use engine::command::incidents::IncidentId;
use engine::id::{AgentId, Digest, RunId};
use engine::state::Run;
use engine::state::history::archive::{Batch, Item};
use redb::{ReadableTable as _, Table, TableDefinition, WriteTransaction};

use crate::format::{decode_item, encode_item};
use crate::{CustodyKey, Error};

/// The version of this layout.
pub(crate) const FORMAT: u64 = 1;

/// A batch's number, and an item's position in it.
pub(crate) type Place = (u64, u32);
/// One bit for each host, by its hash. It rules out most runs without reading them.
pub(crate) type HostBits = [u8; 32];
/// Where a run is, when it started, its status, its playbook, whether it has no parent, and its hosts.
type RunEntry = (Place, u64, &'static str, &'static str, bool, HostBits);
/// The runs of a tree, or an incident.
pub(crate) type Owner = (Vec<u128>, Option<u64>);

pub(crate) const ABOUT: TableDefinition<'_, &str, u64> = TableDefinition::new("about");
/// For each batch, its time and the count of its items.
pub(crate) const BATCHES: TableDefinition<'_, u64, (u64, u32)> = TableDefinition::new("batches");
pub(crate) const ITEMS: TableDefinition<'_, Place, &[u8]> = TableDefinition::new("items");
/// For each batch that has runs or incidents, its time and whose they are.
pub(crate) const DELETABLE: TableDefinition<'_, u64, (u64, Vec<Owner>)> = TableDefinition::new("deletable");
pub(crate) const MANIFESTS: TableDefinition<'_, (u64, [u8; 32]), u32> = TableDefinition::new("manifests");
pub(crate) const RUNS: TableDefinition<'_, u128, RunEntry> = TableDefinition::new("runs");
pub(crate) const INCIDENTS: TableDefinition<'_, u64, Place> = TableDefinition::new("incidents");
pub(crate) const INCIDENTS_OF_RUN: TableDefinition<'_, (u128, u64), ()> =
    TableDefinition::new("incidents_of_run");
/// By the sequence number of an item's last record: its place, and its earliest and latest time.
pub(crate) const AUDIT: TableDefinition<'_, u64, (Place, u64, u64)> = TableDefinition::new("audit");
/// A run, and the key in [`AUDIT`] of an item with records about it.
pub(crate) const AUDIT_OF_RUN: TableDefinition<'_, (u128, u64), ()> = TableDefinition::new("audit_of_run");
pub(crate) const CUSTODY_PARTS: TableDefinition<'_, u64, Place> = TableDefinition::new("custody_parts");
/// A [`CustodyKey`], and a part with such records.
pub(crate) const CUSTODY_OF: TableDefinition<'_, (&[u8], u64), ()> = TableDefinition::new("custody_of");
pub(crate) const ACTORS: TableDefinition<'_, &str, ()> = TableDefinition::new("actors");

/// All tables, open for writing.
pub(crate) struct Writer<'a> {
    batches: Table<'a, u64, (u64, u32)>,
    items: Table<'a, Place, &'static [u8]>,
    deletable: Table<'a, u64, (u64, Vec<Owner>)>,
    manifests: Table<'a, (u64, [u8; 32]), u32>,
    runs: Table<'a, u128, RunEntry>,
    incidents: Table<'a, u64, Place>,
    incidents_of_run: Table<'a, (u128, u64), ()>,
    audit: Table<'a, u64, (Place, u64, u64)>,
    audit_of_run: Table<'a, (u128, u64), ()>,
    custody_parts: Table<'a, u64, Place>,
    custody_of: Table<'a, (&'static [u8], u64), ()>,
    actors: Table<'a, &'static str, ()>,
}

impl Writer<'_> {
    /// Opens the tables, and creates those that are missing.
    pub fn new(transaction: &WriteTransaction) -> Result<Writer<'_>, Error> {
        Ok(Writer {
            batches: transaction.open_table(BATCHES)?,
            items: transaction.open_table(ITEMS)?,
            deletable: transaction.open_table(DELETABLE)?,
            manifests: transaction.open_table(MANIFESTS)?,
            runs: transaction.open_table(RUNS)?,
            incidents: transaction.open_table(INCIDENTS)?,
            incidents_of_run: transaction.open_table(INCIDENTS_OF_RUN)?,
            audit: transaction.open_table(AUDIT)?,
            audit_of_run: transaction.open_table(AUDIT_OF_RUN)?,
            custody_parts: transaction.open_table(CUSTODY_PARTS)?,
            custody_of: transaction.open_table(CUSTODY_OF)?,
            actors: transaction.open_table(ACTORS)?,
        })
    }

    /// Stores a batch, in place of an earlier copy.
    pub fn put(&mut self, batch: &Batch) -> Result<(), Error> {
        self.remove(batch.number)?;
        let playbooks = BTreeMap::from_iter(batch.items.iter().filter_map(|item| match item {
            Item::Manifest(hash, manifest) => Some((*hash, manifest.playbook.as_str())),
            _ => None,
        }));
        for (position, item) in (0..).zip(&batch.items) {
            let place = (batch.number, position);
            self.items.insert(place, encode_item(item).as_slice())?;
            self.index(place, item, &playbooks)?;
        }
        let owners = Vec::from_iter(batch.items.iter().filter_map(owner_of));
        if !owners.is_empty() {
            self.deletable.insert(batch.number, (batch.at.0, owners))?;
        }
        self.batches
            .insert(batch.number, (batch.at.0, batch.items.len() as u32))?;
        Ok(())
    }

    /// Stores the good items of a damaged batch. They can be read, and the batch still counts as missing.
    pub fn put_remains(&mut self, batch: &Batch) -> Result<(), Error> {
        self.put(batch)?;
        self.batches.remove(batch.number)?;
        Ok(())
    }

    fn index(&mut self, place: Place, item: &Item, playbooks: &BTreeMap<Digest, &str>) -> Result<(), Error> {
        match item {
            Item::Manifest(hash, _) => {
                self.manifests.insert((place.0, hash.0), place.1)?;
            }
            Item::Tree(tree) => {
                for run in &tree.runs {
                    let playbook = playbooks.get(&run.manifest_hash).copied().unwrap_or_default();
                    let (status, is_root) = (run.status.as_str(), run.parent.is_none());
                    let entry = (place, run.created_at.0, status, playbook, is_root, host_bits(run));
                    self.runs.insert(key_of(run.id), entry)?;
                }
            }
            Item::Incident(incident) => {
                self.incidents.insert(incident.id.0, place)?;
                for run in &incident.runs {
                    self.incidents_of_run.insert((key_of(*run), incident.id.0), ())?;
                }
            }
            Item::Custody(part) => {
                self.custody_parts.insert(part.number, place)?;
                let keys = part.records.iter().flat_map(CustodyKey::all_of);
                for key in BTreeSet::from_iter(keys.map(|key| key.encode())) {
                    self.custody_of.insert((key.as_slice(), part.number), ())?;
                }
            }
            Item::Audit(records) => {
                let times = || records.iter().map(|record| record.at.0);
                let (Some(last), Some(earliest), Some(latest)) =
                    (records.last(), times().min(), times().max())
                else {
                    return Ok(());
                };
                self.audit.insert(last.sequence, (place, earliest, latest))?;
                let subjects = BTreeSet::from_iter(records.iter().map(|record| record.subject.as_str()));
                for run in subjects.into_iter().filter_map(|subject| subject.parse().ok()) {
                    self.audit_of_run.insert((key_of(run), last.sequence), ())?;
                }
                for actor in BTreeSet::from_iter(records.iter().map(|record| record.actor.as_str())) {
                    self.actors.insert(actor, ())?;
                }
            }
        }
        Ok(())
    }

    /// Removes a batch and its index entries. Those of the audit and of custody stay, because each copy has these records.
    fn remove(&mut self, number: u64) -> Result<(), Error> {
        let owners = self.deletable.remove(number)?.map(|entry| entry.value().1);
        for (runs, incident) in owners.into_iter().flatten() {
            for run in runs {
                self.runs.remove(run)?;
            }
            let Some(id) = incident else { continue };
            let place = self.incidents.remove(id)?.map(|place| place.value());
            let bytes = place.map(|place| self.items.get(place)).transpose()?.flatten();
            // The links of a damaged incident stay. They lead nowhere, or to its good copy.
            if let Some(Ok(Item::Incident(incident))) = bytes.map(|bytes| decode_item(bytes.value())) {
                for run in &incident.runs {
                    self.incidents_of_run.remove((key_of(*run), id))?;
                }
            }
        }
        self.manifests
            .retain_in((number, [0; 32])..=(number, [u8::MAX; 32]), |_, _| false)?;
        self.items
            .retain_in((number, 0)..=(number, u32::MAX), |_, _| false)?;
        Ok(())
    }
}

/// Whose an item is. None: it is never deleted for itself.
fn owner_of(item: &Item) -> Option<Owner> {
    match item {
        Item::Tree(tree) => Some((tree.runs.iter().map(|run| key_of(run.id)).collect(), None)),
        Item::Incident(incident) => Some((Vec::new(), Some(incident.id.0))),
        Item::Manifest(..) | Item::Custody(_) | Item::Audit(_) => None,
    }
}

pub(crate) fn outlasts_retention(state: &engine::State, item: &Item) -> bool {
    owner_of(item).is_none_or(|owner| is_held(state, &owner))
}

pub(crate) fn is_held(state: &engine::State, (runs, incident): &Owner) -> bool {
    runs.iter().any(|run| state.is_run_held(&run_of(*run)))
        || incident.is_some_and(|id| state.is_incident_held(IncidentId(id)))
}

pub(crate) fn key_of(run: RunId) -> u128 {
    run.0.as_u128()
}

pub(crate) fn run_of(key: u128) -> RunId {
    RunId(uuid::Uuid::from_u128(key))
}

/// The byte and the bit of a host in [`HostBits`].
pub(crate) fn bit_of(host: &AgentId) -> (usize, u8) {
    let [hash, ..] = crc32c::crc32c(host.as_str().as_bytes()).to_le_bytes();
    (usize::from(hash / 8), 1 << (hash % 8))
}

fn host_bits(run: &Run) -> HostBits {
    let mut bits = HostBits::default();
    for (byte, bit) in run.targets.values().flatten().map(bit_of) {
        bits[byte] |= bit;
    }
    bits
}
