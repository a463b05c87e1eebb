//! Gives the tasks of routed hosts the parameters of their calls. See [`crate::route`].

use expr::canonical::canonical_json;
use playbook::manifest::Compensate;

use super::open::Opening;
use super::run::RunPlanner;
use super::task_action::TaskWork;
use crate::command::{InitialOutcome, NewTask, NewTasks, TaskError};
use crate::route::routable;
use crate::sources::parsed;

impl RunPlanner<'_> {
    /// For the preview of a rollback: the parameters that the undo of this task will be sent with.
    pub(super) fn as_routed(
        &self,
        of: u16,
        item: u32,
        undo: Option<&Compensate>,
        parameters: &str,
    ) -> String {
        let routed = || {
            let undo = undo.filter(|undo| !undo.with.contains_key(catalogue::CONNECTION))?;
            let route = self.run.routes.get(self.run.agent_of(of, item)?)?;
            route
                .parameters(routable(&undo.action)?, parsed(parameters), &self.run.inputs)
                .ok()
        };
        routed().map_or_else(|| parameters.to_owned(), |with| canonical_json(&with))
    }

    /// Routes the tasks of a step that are opened from the item `from` on.
    pub(super) fn route(&self, step: u16, from: u32, opening: &mut Opening) {
        let (run, shared) = (self.run, &mut opening.shared);
        let action = run
            .kind(step)
            .1
            .filter(|_| !run.routes.is_empty())
            .and_then(routable);
        let Some((action, hosts)) = action.zip(run.targets.get(&shared.set)) else {
            return;
        };
        let positions = run.routes.keys().filter_map(|host| hosts.position(host));
        shared.routed = positions.map(|at| at as u32).collect();
        if let NewTasks::Hosts { count } = opening.tasks
            && !shared.routed.is_empty()
        {
            let task = |host| NewTask {
                host,
                item: None,
                parameters: None,
                born: None,
            };
            opening.tasks = NewTasks::Each((from..shared.total).take(count as usize).map(task).collect());
        }
        let NewTasks::Each(tasks) = &mut opening.tasks else {
            return;
        };
        for task in tasks.iter_mut().filter(|task| task.born.is_none()) {
            let Some(route) = hosts
                .get(task.host as usize)
                .and_then(|host| run.routes.get(host))
            else {
                continue;
            };
            let for_agent = task.parameters.take().or_else(|| shared.parameters.clone());
            let call = route.parameters(action, parsed(for_agent.as_deref().unwrap_or("{}")), &run.inputs);
            // A label may have any text.
            match call.and_then(|with| TaskWork::Action(action).problems(&with).map_or(Ok(with), Err)) {
                Ok(with) => task.parameters = Some(canonical_json(&with).into()),
                Err(message) => {
                    let code = "parameters".into();
                    task.born = Some(InitialOutcome::Failed(TaskError { code, message }));
                }
            }
        }
    }
}
