//! The leader's slow work: calls to other systems, drawing runs and loading long lists.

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

/// Everything that is under way. Dropped, it breaks all of it off.
pub(super) struct Errands {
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

impl Errands {
    pub fn new(control: Control, connections: Connections) -> Errands {
        Errands {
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

    /// Breaks a call off.
    pub fn abort(&mut self, attempt: AttemptKey) {
        if let Some(making) = self.calls.remove(&attempt) {
            making.abort();
        }
    }

    /// Draws a run, on threads of their own: calls are answered, and the log is applied, meanwhile.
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

    /// The next thing that is done; None while nothing is under way.
    pub async fn next(&mut self) -> Option<Input<'static>> {
        loop {
            let done = self.done.join_next().await?;
            if let Some(input) = self.note(done) {
                return Some(input);
            }
        }
    }

    /// The next thing that is done already.
    pub fn try_next(&mut self) -> Option<Input<'static>> {
        loop {
            let done = self.done.try_join_next()?;
            if let Some(input) = self.note(done) {
                return Some(input);
            }
        }
    }

    /// A call that was broken off has no end to report.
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

/// What tells the other side that a call is made again: the same for all attempts of a task.
fn idempotency_key(call: &Assignment) -> String {
    let task = format!("{}/{}/{}", call.key.task.run, call.step, call.key.task.item);
    match call.is_probe {
        // It asks what became of the task: the task's own answer, kept under its key, is not wanted.
        true => format!("{task}/probe-{}", call.probes),
        false => task,
    }
}
