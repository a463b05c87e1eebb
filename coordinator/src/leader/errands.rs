//! The leader's background work: calling other systems, planning runs and loading long lists.

use std::collections::HashMap;

use engine::Assignment;
use engine::command::CallEnded;
use engine::id::{AttemptKey, RunId};
use engine::leader::{Drawn, Input, RunRequest};
use engine::lists::{List, ListError, ListId, ListRequest};
use tokio::task::{AbortHandle, JoinError, JoinSet};

use super::LoadList;
use crate::connect::Connections;
use crate::control::Control;

/// The background tasks in progress. Dropping this aborts them all.
pub(super) struct BackgroundTasks {
    control: Control,
    connections: Connections,
    done: JoinSet<Done>,
    calls: HashMap<AttemptKey, AbortHandle>,
}

enum Done {
    Called(CallEnded),
    Drawn(Box<Drawn>),
    Loaded(ListId, Result<List, ListError>),
}

impl BackgroundTasks {
    pub fn new(control: Control, connections: Connections) -> BackgroundTasks {
        BackgroundTasks {
            control,
            connections,
            done: JoinSet::new(),
            calls: HashMap::new(),
        }
    }

    /// Makes a call.
    pub fn call(&mut self, call: Assignment) {
        let (key, connections) = (call.key, self.connections.clone());
        let making = self.done.spawn(async move {
            let outcome = connections.call(&call, &idempotency_key(&call)).await;
            Done::Called(CallEnded { key, outcome })
        });
        self.calls.insert(key, making);
    }

    /// Aborts a call.
    pub fn abort(&mut self, attempt: AttemptKey) {
        if let Some(making) = self.calls.remove(&attempt) {
            making.abort();
        }
    }

    /// Plans a run on separate threads, so that requests and log application continue.
    pub fn draw(&mut self, request: RunRequest) {
        let (id, control) = (request.id(), self.control.clone());
        self.done.spawn(async move {
            let drawn = draw(&control, request).await;
            Done::Drawn(Box::new(drawn.unwrap_or_else(|error| {
                id.not_drawn(&format!("its plan was not drawn: {error}"))
            })))
        });
    }

    /// Loads a long list.
    pub fn load(&mut self, load_list: &LoadList, request: ListRequest) {
        let (id, loading) = (request.id, load_list(request));
        self.done.spawn(async move { Done::Loaded(id, loading.await) });
    }

    /// Waits for the next result. Returns `None` if no task is running.
    pub async fn next(&mut self) -> Option<Input<'static>> {
        loop {
            let done = self.done.join_next().await?;
            if let Some(input) = self.note(done) {
                return Some(input);
            }
        }
    }

    /// Returns a result that is already available.
    pub fn try_next(&mut self) -> Option<Input<'static>> {
        loop {
            let done = self.done.try_join_next()?;
            if let Some(input) = self.note(done) {
                return Some(input);
            }
        }
    }

    /// Converts a task's result to leader input. An aborted task yields none.
    fn note(&mut self, done: Result<Done, JoinError>) -> Option<Input<'static>> {
        match done.ok()? {
            Done::Called(ended) => {
                self.calls.remove(&ended.key);
                Some(Input::Called(ended))
            }
            Done::Loaded(list, loaded) => Some(Input::Loaded(list, loaded)),
            Done::Drawn(drawn) => Some(Input::Drawn(drawn)),
        }
    }
}

async fn draw(control: &Control, request: RunRequest) -> Result<Drawn, JoinError> {
    let bound = match tokio::task::spawn_blocking(|| request.bind()).await? {
        Ok(bound) => bound,
        Err(drawn) => return Ok(*drawn),
    };
    let ground = control.local(|state| bound.ground(state));
    let run = RunId(uuid::Uuid::now_v7());
    tokio::task::spawn_blocking(move || bound.draw(&ground, run)).await
}

/// The key with which the server detects retries. All attempts of a task share it.
fn idempotency_key(call: &Assignment) -> String {
    let task = format!("{}/{}/{}", call.key.task.run, call.step, call.key.task.item);
    match call.is_probe {
        // A probe needs its own key, or the server could replay the task's cached response.
        true => format!("{task}/probe-{}", call.probes),
        false => task,
    }
}
