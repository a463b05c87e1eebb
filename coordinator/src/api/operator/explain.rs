//! Explains the status of a run, step or task. The engine writes the explanation from the current state.

use engine::explain::{Subject, explain, find_task, status};
use engine::id::RunId;
use proto::v1;

use super::hosts::LookupPurpose;
use super::{Operators, not_found, parse};
use crate::error::{ApiError, invalid};

impl Operators {
    pub(super) async fn explain_run(
        &self,
        operator: String,
        asked: v1::ExplainRunRequest,
    ) -> Result<v1::ExplainRunReply, ApiError> {
        let id: RunId = parse("run_id", &asked.run_id)?;
        if asked.step.is_empty() && !asked.task.is_empty() {
            return Err(invalid("step", "a task needs its step: name the step too"));
        }
        // An item's value may look like a host name. If no host matches, look it up literally.
        let host = match asked.task.as_str() {
            "" => None,
            name => self.agent_named(name, LookupPurpose::Looking).await.ok(),
        };
        let now = self.control.raft().now();
        let state = self.history().current().await?;
        let state = &self.history().with_audited_runs(state, vec![id]).await?;
        let run = state.run(&id).ok_or_else(|| not_found("run", id))?;
        // An error would name the host.
        let host = host
            .as_ref()
            .filter(|host| state.view_of(&operator).has_host(host));
        let about = match (asked.step.as_str(), asked.task.as_str()) {
            ("", _) => Subject::Run,
            (step, task) => {
                let step = run.step_number(step).ok_or_else(|| not_found("step", step))?;
                match task {
                    "" => Subject::Step(step),
                    task => find_task(run, step, task)
                        .or_else(|why| match &host {
                            Some(host) if why.is_unknown() => find_task(run, step, host.as_str()),
                            _ => Err(why),
                        })
                        .map_err(|why| invalid("task", why))?,
                }
            }
        };
        let now = now.max(state.now());
        let (step, item) = match about {
            Subject::Run => (None, None),
            Subject::Step(step) => (Some(step), None),
            Subject::Task(step, item) => (Some(step), Some(item)),
        };
        Ok(v1::ExplainRunReply {
            sentence: explain(state, run, about, now),
            status: status(run, about).to_owned(),
            step: step.map_or(String::new(), |step| run.declared(step).name.clone()),
            item,
            at_ms: now.0,
        })
    }
}
