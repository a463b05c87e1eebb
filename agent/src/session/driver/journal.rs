//! Writes and reads the journal, and watches the free space on its disk.

use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use super::{AgentError, Batch, Driver, ROOM_EVERY};
use crate::disk_reserve;
use crate::journal::{JournalError, Record};
use crate::session::event::Input;

/// The most records that wait for the next write because they are not urgent.
const NOTES_MAX: usize = 64;
/// The retry delay for a write that failed on a full disk.
const FULL_RETRY: Duration = Duration::from_secs(1);

impl Driver {
    /// Starts writing the queued records. Returns true if the write completed synchronously.
    pub(super) fn write(&mut self) -> Result<bool, AgentError> {
        let pressing = !self.to_confirm.is_empty() || self.to_write.len() >= NOTES_MAX || self.stopped;
        if self.to_write.is_empty() || !pressing || self.write_from.is_some_and(|from| from > Instant::now())
        {
            return Ok(false);
        }
        self.write_from = None;
        let Some(mut journal) = self.journal.take() else {
            return Ok(false);
        };
        let records = std::mem::take(&mut self.to_write);
        self.confirming = std::mem::take(&mut self.to_confirm);
        if let Some(point) = &mut self.kill_point {
            point.before(&records);
        }
        if let Some(writer) = &self.writer {
            let state_dir = self.environment.state_dir.clone();
            self.writing = Some(writer.run(move || {
                let result = disk_reserve::with_room(&state_dir, || journal.append(&records));
                (journal, records, result)
            }));
            return Ok(false);
        }
        let result = journal.append(&records);
        self.written(Ok((journal, records, result)))?;
        Ok(true)
    }

    pub(super) fn written(
        &mut self,
        written: Result<Batch, oneshot::error::RecvError>,
    ) -> Result<(), AgentError> {
        self.writing = None;
        let (journal, records, result) =
            written.map_err(|error| AgentError::JournalThread(error.to_string()))?;
        self.journal = Some(journal);
        if let Err(error) = result {
            return self.not_written(records, error);
        }
        if let Some(point) = &self.kill_point {
            point.after(&records);
        }
        for written in std::mem::take(&mut self.confirming) {
            self.input(Input::Written(written));
        }
        Ok(())
    }

    /// Queues the records again if the disk is full. Their attempts wait too: no action runs without its record.
    fn not_written(&mut self, mut records: Vec<Record>, error: JournalError) -> Result<(), AgentError> {
        // An agent that is stopping does not wait for free space.
        if self.stopped || !disk_reserve::is_full(&error) {
            return Err(error.into());
        }
        tracing::error!(%error, "the journal waits for room on the disk");
        records.append(&mut self.to_write);
        self.to_write = records;
        let mut confirming = std::mem::take(&mut self.confirming);
        confirming.append(&mut self.to_confirm);
        self.to_confirm = confirming;
        self.write_from = Some(Instant::now() + FULL_RETRY);
        Ok(())
    }

    /// Has the journal's thread look for room on the disk, now and then.
    pub(super) fn check_free_space(&mut self) {
        let Some(writer) = &self.writer else { return };
        if self
            .room_looked
            .is_some_and(|looked| looked.elapsed() < ROOM_EVERY)
        {
            return;
        }
        self.room_looked = Some(Instant::now());
        // No new check starts while the last one hangs.
        if let Some(looking) = &mut self.looking
            && matches!(looking.try_recv(), Err(oneshot::error::TryRecvError::Empty))
        {
            return;
        }
        let (state_dir, status) = (self.environment.state_dir.clone(), self.status.clone());
        self.looking = Some(writer.run(move || disk_reserve::replenish(&state_dir, &status)));
    }

    pub(super) fn recall(&mut self) -> Result<(), AgentError> {
        if self.to_recall.is_empty() {
            return Ok(());
        }
        let Some(mut journal) = self.journal.take() else {
            return Ok(());
        };
        for key in std::mem::take(&mut self.to_recall) {
            let outcome = journal.recall(&key)?;
            self.input(Input::Recalled { key, outcome });
        }
        self.journal = Some(journal);
        while let Some(output) = self.machine.poll_output() {
            self.output(output);
        }
        Ok(())
    }
}
