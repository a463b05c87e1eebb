//! Shows matches as the hosts answer, and names the hosts that a hunt waits for.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use adhoc::hunt::{self, Host};
use client::{
    Client,
    view::{self, TaskStatus},
};
use indicatif::ProgressBar;

use super::matches;
use crate::{
    commands::{plan::named, run::tasks_of},
    error::Result,
    output::{Format, Output, clean, print_stderr},
};

/// The hosts that have not answered are named after this long without a change.
const QUIET: Duration = Duration::from_secs(3);

pub(super) struct Progress {
    out: Output,
    /// The hosts whose answers were shown.
    shown: BTreeSet<String>,
    /// The revision of the run when its tasks were last read, and the time.
    revision: u64,
    read_at: Instant,
    /// The hosts that have not answered, until they are named.
    awaited: Option<String>,
}

impl Progress {
    pub(super) fn new(out: Output) -> Progress {
        Progress {
            out,
            shown: BTreeSet::new(),
            revision: 0,
            read_at: Instant::now(),
            awaited: None,
        }
    }

    pub(super) async fn update(
        &mut self,
        client: &mut Client,
        run: &view::Run,
        bar: &ProgressBar,
    ) -> Result<()> {
        if run.revision == self.revision {
            if let Some(hosts) = self.awaited.take_if(|_| self.read_at.elapsed() >= QUIET) {
                bar.suspend(|| print_stderr(clean(&format!("Waiting for {hosts}"))));
            }
            return Ok(());
        }
        let tasks = tasks_of(client, &run.id, &hunt::search_step(run)?.name).await?;
        let mut open = Vec::new();
        for task in &tasks {
            if task.status.is_open() {
                open.push(task.agent_id.as_str());
            } else if task.status == TaskStatus::Succeeded && self.shown.insert(task.agent_id.clone()) {
                let host = hunt::load(client, run, &task.agent_id, Some(task)).await;
                match self.out.format {
                    _ if host.found() == 0 => {}
                    Format::Table => bar.suspend(|| self.out.print(&matches::describe(&host)))?,
                    Format::Csv | Format::Json | Format::Jsonl => {
                        print_stderr(clean(&matches::heading(&host)));
                    }
                }
            }
        }
        self.awaited = (!open.is_empty()).then(|| named(&open));
        (self.revision, self.read_at) = (run.revision, Instant::now());
        Ok(())
    }

    /// Shows the matches that were not shown yet.
    pub(super) fn finish(self, hosts: &[Host]) -> Result<()> {
        if self.out.format != Format::Table {
            return Ok(());
        }
        let mut rest = hosts
            .iter()
            .filter(|host| host.found() > 0 && !self.shown.contains(&host.id));
        rest.try_for_each(|host| self.out.print(&matches::describe(host)))
    }
}
