//! Operators' commands on the run of a case. The engine decides whether they are allowed.

use engine::command::Rollback;
use engine::id::TaskKey;
use engine::{Actor, Command, Reply};

use crate::fakes::{holds, parsed};
use crate::suite::{OperatorCommand, ScheduledCommand, Settled, TaskSelector};
use crate::world::{RUN, World};

impl World<'_> {
    /// Applies one operator's command, and compares any refusal with the test file.
    pub(crate) fn apply_command(&mut self, happening: &ScheduledCommand) {
        let why = match self.command_of(&happening.what) {
            Err(why) => Some(why),
            Ok(command) => match self.apply(Actor::Operator(happening.by.clone()), command) {
                Reply::Refused(why) => Some(why.to_string()),
                _ => None,
            },
        };
        let what = format!("`{}` by {}", happening.what.word(), happening.by);
        self.check_refusal(happening.place, &what, happening.refused.as_deref(), why);
    }

    fn command_of(&self, deed: &OperatorCommand) -> Result<Command, String> {
        let (run, reason) = (RUN, |reason: &String| reason.clone());
        let subject = self.subject().ok_or("there is no run")?;
        Ok(match deed {
            OperatorCommand::Cancel(why) => Command::CancelRun {
                run,
                reason: reason(why),
                rollback: None,
            },
            OperatorCommand::CancelAndRollBack(why) => Command::CancelRun {
                run,
                reason: reason(why),
                rollback: Some(Rollback::Everything),
            },
            OperatorCommand::RollBack(why) => Command::RollbackRun {
                run,
                reason: reason(why),
                revision: subject.revision,
            },
            OperatorCommand::Pause(why) => Command::PauseRun {
                run,
                reason: reason(why),
            },
            OperatorCommand::Resume => Command::ResumeRun { run },
            OperatorCommand::Retry { step, unknown } => Command::RetryRun {
                run,
                step: match step {
                    None => None,
                    Some(name) => Some(self.number_of(name)?),
                },
                unknown: *unknown,
            },
            OperatorCommand::Settle(settled) => Command::SettleTask {
                task: self.task_of(settled)?,
                succeeded: settled.succeeded,
                reason: reason(&settled.reason),
            },
        })
    }

    fn number_of(&self, step: &str) -> Result<u16, String> {
        let number = self.subject().and_then(|run| run.step_number(step));
        number.ok_or_else(|| format!("the run has no step `{step}` yet"))
    }

    fn task_of(&self, settled: &Settled) -> Result<TaskKey, String> {
        let (name, step) = (&settled.step, self.number_of(&settled.step)?);
        let tasks = self.subject().into_iter().flat_map(|run| run.tasks(step, 0));
        let mut fitting = tasks.filter(|task| match &settled.which {
            TaskSelector::Only => true,
            TaskSelector::Host(host) => task.agent.is_some_and(|agent| agent.as_str() == host),
            TaskSelector::Item(item) => holds(item, &parsed(task.item_json())),
        });
        let (first, more) = (fitting.next(), fitting.next().is_some());
        let first = first.ok_or_else(|| format!("step `{name}` has no such task"))?;
        if more && matches!(settled.which, TaskSelector::Only) {
            return Err(format!(
                "step `{name}` has more than one task: name its host or item"
            ));
        }
        Ok(TaskKey {
            run: RUN,
            step,
            item: first.item,
        })
    }
}

impl OperatorCommand {
    /// Its name in the test file.
    fn word(&self) -> &'static str {
        match self {
            OperatorCommand::Cancel(_) => "cancel",
            OperatorCommand::CancelAndRollBack(_) => "cancel_and_rollback",
            OperatorCommand::RollBack(_) => "rollback",
            OperatorCommand::Pause(_) => "pause",
            OperatorCommand::Resume => "resume",
            OperatorCommand::Retry { .. } => "retry",
            OperatorCommand::Settle(_) => "settle",
        }
    }
}
