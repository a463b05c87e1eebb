//! Finds archived custody records.

use engine::State;
use engine::command::{CustodyRecord, ReturnedCustody};
use engine::id::{AgentId, Digest, RunId};
use engine::state::history::archive::Item;

use crate::tables::{CUSTODY_OF, CUSTODY_PARTS};
use crate::{Error, Store};

/// What custody records are looked up by.
#[derive(Clone, Debug)]
pub enum CustodyKey {
    /// Their file.
    File(Digest),
    /// The run that collected it.
    Run(RunId),
    /// The host on which it was read.
    Host(AgentId),
}

impl CustodyKey {
    /// Whether a record has this key.
    pub fn fits(&self, record: &CustodyRecord) -> bool {
        match self {
            CustodyKey::File(sha256) => record.sha256() == *sha256,
            CustodyKey::Run(run) => record.run() == Some(*run),
            CustodyKey::Host(host) => record.collected().is_some_and(|record| record.agent == *host),
        }
    }

    pub(crate) fn all_of(record: &CustodyRecord) -> impl Iterator<Item = CustodyKey> {
        let of_task = record.collected().into_iter().flat_map(|record| {
            [
                CustodyKey::Run(record.task.run),
                CustodyKey::Host(record.agent.clone()),
            ]
        });
        of_task.chain([CustodyKey::File(record.sha256())])
    }

    /// Its form in the index.
    pub(crate) fn encode(&self) -> Vec<u8> {
        match self {
            CustodyKey::File(sha256) => [b"f", &sha256.0[..]].concat(),
            CustodyKey::Run(run) => [b"r", &run.0.as_bytes()[..]].concat(),
            CustodyKey::Host(host) => [b"h", host.as_str().as_bytes()].concat(),
        }
    }
}

impl Store {
    /// The parts that have or had records with this key, the oldest first.
    ///
    /// # Errors
    /// The disk fails.
    pub fn custody_parts(&self, key: &CustodyKey) -> Result<Vec<u64>, Error> {
        let (index, key) = (self.read()?.open_table(CUSTODY_OF)?, key.encode());
        let entries = index.range((key.as_slice(), 0)..=(key.as_slice(), u64::MAX))?;
        entries.map(|entry| Ok(entry?.0.value().1)).collect()
    }

    /// The wanted records of these parts that the state knows to be in the archive. It reads one part at a time.
    ///
    /// # Errors
    /// The disk fails.
    pub fn custody<'a>(
        &'a self,
        state: &'a State,
        parts: Vec<u64>,
        is_wanted: impl Fn(&CustodyRecord) -> bool + 'a,
    ) -> Result<impl Iterator<Item = Result<ReturnedCustody, Error>> + 'a, Error> {
        let transaction = self.read()?;
        let places = transaction.open_table(CUSTODY_PARTS)?;
        let read = move |number: u64| -> Result<Option<ReturnedCustody>, Error> {
            let Some(place) = places.get(number)? else {
                return Ok(None);
            };
            let Some(Item::Custody(part)) = self.item(&transaction, place.value())? else {
                return Ok(None);
            };
            Ok(Some(state.custody_in(part, &is_wanted)).filter(|found| !found.records.is_empty()))
        };
        let present = parts.into_iter().filter(|number| state.has_custody_part(*number));
        Ok(present.filter_map(move |number| read(number).transpose()))
    }

    /// Like [`Store::custody`], for all records with this key.
    ///
    /// # Errors
    /// The disk fails.
    pub fn custody_of<'a>(
        &'a self,
        state: &'a State,
        key: &'a CustodyKey,
    ) -> Result<impl Iterator<Item = Result<ReturnedCustody, Error>> + 'a, Error> {
        self.custody(state, self.custody_parts(key)?, |record| key.fits(record))
    }
}

/// The first parts that together have `limit` records, or all.
///
/// # Errors
/// One of them cannot be read.
pub fn first_custody(
    mut parts: impl Iterator<Item = Result<ReturnedCustody, Error>>,
    limit: usize,
) -> Result<Vec<ReturnedCustody>, Error> {
    let (mut first, mut count) = (Vec::new(), 0);
    while count < limit
        && let Some(part) = parts.next().transpose()?
    {
        count += part.records.len();
        first.push(part);
    }
    Ok(first)
}
