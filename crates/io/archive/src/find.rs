//! Searches in the indexes: runs by what lists filter by, incidents, and records of the audit.

use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use engine::Timestamp;
use engine::command::incidents::IncidentId;
use engine::id::{AgentId, RunId};
use engine::state::AuditRecord;
use engine::state::history::archive::Item;
use redb::ReadTransaction;

use crate::tables::{ACTORS, AUDIT, AUDIT_OF_RUN, HostBits, INCIDENTS, RUNS, bit_of, key_of, run_of};
use crate::{Error, Store};

/// A run's id has the time of the coordinator that planned it, which is never this much before its start.
const ID_AGE_MS_MAX: u64 = 24 * 3_600_000;

/// What the index knows of a run.
pub struct RunHeader<'a> {
    /// Its id.
    pub id: RunId,
    /// When it started.
    pub created_at: Timestamp,
    /// Its status, by name.
    pub status: &'a str,
    /// The name of its playbook.
    pub playbook: &'a str,
    /// Whether it has no parent.
    pub is_root: bool,
    hosts: HostBits,
}

/// Where a search in the audit continues.
#[derive(Clone, Copy, Debug)]
pub enum AuditCursor {
    /// Towards the newest, after this sequence number.
    After(u64),
    /// Towards the oldest, before this sequence number.
    Before(u64),
}

/// The part of the audit that a search needs. Records beside it may be returned too.
#[derive(Clone, Copy, Debug, Default)]
pub struct AuditRange {
    /// Records about this run.
    pub run: Option<RunId>,
    /// Records from this time on.
    pub since: Option<Timestamp>,
    /// Records before this time.
    pub until: Option<Timestamp>,
}

impl RunHeader<'_> {
    /// False if the host is certainly none of its targets.
    pub fn may_target(&self, host: &AgentId) -> bool {
        let (byte, bit) = bit_of(host);
        self.hosts[byte] & bit != 0
    }
}

impl Store {
    /// Up to `limit` wanted runs before an id that started at `since` or later, the newest first.
    ///
    /// # Errors
    /// The disk fails.
    pub fn find_runs(
        &self,
        before: RunId,
        since: Timestamp,
        limit: usize,
        is_wanted: &dyn Fn(&RunHeader<'_>) -> bool,
    ) -> Result<Vec<RunId>, Error> {
        // The first 48 bits of a UUIDv7 are its time.
        let oldest = u128::from(since.0.saturating_sub(ID_AGE_MS_MAX).min((1 << 48) - 1)) << 80;
        let (mut found, before) = (Vec::new(), key_of(before));
        for entry in self
            .read()?
            .open_table(RUNS)?
            .range(oldest.min(before)..before)?
            .rev()
        {
            let (id, entry) = entry?;
            let (_, created_ms, status, playbook, is_root, hosts) = entry.value();
            let header = RunHeader {
                id: run_of(id.value()),
                created_at: Timestamp(created_ms),
                status,
                playbook,
                is_root,
                hosts,
            };
            if header.created_at >= since && is_wanted(&header) {
                found.push(header.id);
                if found.len() == limit {
                    break;
                }
            }
        }
        Ok(found)
    }

    /// Up to `limit` incidents before a number, the newest first.
    ///
    /// # Errors
    /// The disk fails.
    pub fn find_incidents(&self, before: IncidentId, limit: usize) -> Result<Vec<IncidentId>, Error> {
        let incidents = self.read()?.open_table(INCIDENTS)?;
        let newest = incidents.range(..before.0)?.rev().take(limit);
        newest.map(|entry| Ok(IncidentId(entry?.0.value()))).collect()
    }

    /// The next records from the cursor on, in its direction. Empty: there are no more.
    ///
    /// # Errors
    /// The disk fails.
    pub fn find_audit(&self, cursor: AuditCursor, range: AuditRange) -> Result<Vec<Arc<AuditRecord>>, Error> {
        let transaction = self.read()?;
        let (audit, of_run) = (
            transaction.open_table(AUDIT)?,
            transaction.open_table(AUDIT_OF_RUN)?,
        );
        // Items are filed under their last record, so the one around a `Before` cursor has a greater key.
        let (first, last, wanted) = match cursor {
            AuditCursor::After(at) => (
                at.saturating_add(1),
                u64::MAX,
                (Bound::Excluded(at), Bound::Unbounded),
            ),
            AuditCursor::Before(at) => {
                let around = audit.range(at..)?.next().transpose()?;
                (
                    0,
                    around.map_or(at, |(key, _)| key.value()),
                    (Bound::Unbounded, Bound::Excluded(at)),
                )
            }
        };
        let mut keys: Box<dyn DoubleEndedIterator<Item = redb::Result<u64>>> = match range.run.map(key_of) {
            Some(run) => Box::new(
                of_run
                    .range((run, first)..=(run, last))?
                    .map(|entry| Ok(entry?.0.value().1)),
            ),
            None => Box::new(audit.range(first..=last)?.map(|entry| Ok(entry?.0.value()))),
        };
        let is_backwards = matches!(cursor, AuditCursor::Before(_));
        while let Some(key) = if is_backwards {
            keys.next_back()
        } else {
            keys.next()
        } {
            let mut records = self.audit_item(&transaction, key?, range)?;
            records.retain(|record| wanted.contains(&record.sequence));
            if is_backwards {
                records.reverse();
            }
            if !records.is_empty() {
                return Ok(records);
            }
        }
        Ok(Vec::new())
    }

    /// Whether a record of the audit has this actor.
    ///
    /// # Errors
    /// The disk fails.
    pub fn has_actor(&self, actor: &str) -> Result<bool, Error> {
        Ok(self.read()?.open_table(ACTORS)?.get(actor)?.is_some())
    }

    /// The records of one item, unless all lie outside the range's times.
    pub(crate) fn audit_item(
        &self,
        transaction: &ReadTransaction,
        key: u64,
        range: AuditRange,
    ) -> Result<Vec<Arc<AuditRecord>>, Error> {
        let entry = transaction
            .open_table(AUDIT)?
            .get(key)?
            .map(|entry| entry.value());
        let entry = entry.filter(|(_, earliest, latest)| {
            range.since.is_none_or(|since| *latest >= since.0)
                && range.until.is_none_or(|until| *earliest < until.0)
        });
        Ok(
            match entry
                .map(|(place, ..)| self.item(transaction, place))
                .transpose()?
            {
                Some(Some(Item::Audit(records))) => records,
                _ => Vec::new(),
            },
        )
    }
}
