//! Finds what has outlasted its retention time in the archive.

use engine::command::incidents::IncidentId;
use engine::command::{ArchiveCommand, CustodyRecord, Kept, ReturnedCustody};
use engine::{State, Timestamp};

use crate::tables::{DELETABLE, is_held, run_of};
use crate::{Error, Store, first_custody};

impl Store {
    /// What the leader should propose next, if anything.
    ///
    /// # Errors
    /// The disk fails.
    pub fn next_command(&self, state: &State, now: Timestamp) -> Result<Option<ArchiveCommand>, Error> {
        let now = state.trusted_time(now);
        if state.check_retention_runs().is_ok()
            && let Some(until) = self.newest_to_expire(state, now)?
        {
            return Ok(Some(ArchiveCommand::Expire(until)));
        }
        Ok(engine::archive::select(state, now).map(ArchiveCommand::Move))
    }

    /// Passes the runs and incidents that would expire at `now` to `visit`, the newest batch first.
    ///
    /// # Errors
    /// The disk fails.
    pub fn visit_expiring(
        &self,
        state: &State,
        now: Timestamp,
        mut visit: impl FnMut(Kept, Timestamp),
    ) -> Result<(), Error> {
        let Some(until) = self.newest_to_expire(state, now)? else {
            return Ok(());
        };
        for entry in self
            .read()?
            .open_table(DELETABLE)?
            .range(state.archive().expired + 1..=until)?
            .rev()
        {
            let (at_ms, owners) = entry?.1.value();
            for (runs, incident) in owners.into_iter().filter(|owner| !is_held(state, owner)) {
                let runs = runs.into_iter().map(|run| Kept::Run(run_of(run)));
                let all = runs.chain(incident.map(|id| Kept::Incident(IncidentId(id))));
                all.for_each(|kept| visit(kept, now.min(Timestamp(at_ms))));
            }
        }
        Ok(())
    }

    /// About `limit` archived custody records that are older than the retention time. They may still be needed.
    ///
    /// # Errors
    /// The disk fails.
    pub fn old_custody(
        &self,
        state: &State,
        now: Timestamp,
        limit: usize,
    ) -> Result<Vec<ReturnedCustody>, Error> {
        let is_old = |record: &CustodyRecord| state.is_past_evidence_retention(record.kept_since(), now);
        first_custody(
            self.custody(state, state.old_custody_parts(now).collect(), is_old)?,
            limit,
        )
    }

    /// The newest batch with runs or incidents, if it and all before it are older than the retention time.
    fn newest_to_expire(&self, state: &State, now: Timestamp) -> Result<Option<u64>, Error> {
        let Some(retention_ms) = state.retention().archive_ms else {
            return Ok(None);
        };
        let (deletable, mut newest) = (self.read()?.open_table(DELETABLE)?, None);
        let missing = self.missing(state.archive().last);
        for entry in deletable.range(state.archive().expired + 1..)? {
            let (number, contents) = entry?;
            // The time of a damaged batch is not known. It expires with the next one.
            if missing.binary_search(&number.value()).is_ok() {
                continue;
            }
            if Timestamp(contents.value().0).plus_ms(retention_ms) >= now {
                break;
            }
            newest = Some(number.value());
        }
        Ok(newest)
    }
}
