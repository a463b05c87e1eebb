//! Runs on host-1 and host-2, one after another, while a test changes the cluster.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use serde_json::json;
use testbed::{AgentProcess, OperatorClient, level, run_summary_line};

const PLAYBOOK: &str = "playbook: load\nversion: 1\ntargets: {both: {hosts: [host-1, host-2]}}\n\
    steps: {info: {do: host.info, targets: both}}\n";

/// The runs that have succeeded so far.
#[derive(Default)]
pub struct Load {
    runs: RefCell<Vec<String>>,
    is_over: Cell<bool>,
}

impl Load {
    /// Starts runs until `change` has ended. Each must succeed.
    pub async fn during(
        &self,
        operator: impl Fn() -> Result<OperatorClient>,
        change: impl Future<Output = Result<()>>,
    ) -> Result<()> {
        let running = async {
            while !self.is_over.take() {
                let operator = operator()?;
                let started = operator.start_run(PLAYBOOK, &json!({})).await?;
                let run = operator.ended(&started.run_id).await?;
                ensure!(run.status == "succeeded", "{}", run_summary_line(&run));
                self.runs.borrow_mut().push(run.id);
            }
            Ok(())
        };
        let changing = async {
            change.await?;
            self.goes_on().await?;
            self.is_over.set(true);
            Ok(())
        };
        futures::try_join!(running, changing).map(drop)
    }

    /// Waits for a run that began after this call.
    pub async fn goes_on(&self) -> Result<()> {
        let wanted = self.runs.borrow().len() + 2;
        let look = async || {
            let done = self.runs.borrow().len();
            Ok((done >= wanted).then_some(()).ok_or(format!("{done} runs")))
        };
        Ok(level("more runs", look).await?)
    }

    /// Checks that the cluster still has every run, and that each host carried out each run once, and no other.
    pub async fn check(self, operator: &OperatorClient, agents: &[AgentProcess]) -> Result<()> {
        let runs = BTreeSet::from_iter(self.runs.into_inner());
        for run in &runs {
            assert_eq!(operator.run(run).await?.status, "succeeded");
        }
        for agent in agents {
            let journal = agent.journal().await?.into_iter();
            let intents = journal.filter(|line| line.record == "intent" && line.action == "host.info");
            let mut begun = Vec::from_iter(intents.map(|line| line.run_id));
            begun.sort();
            assert_eq!(begun, Vec::from_iter(runs.iter().cloned()), "{}", agent.id());
        }
        Ok(())
    }
}
