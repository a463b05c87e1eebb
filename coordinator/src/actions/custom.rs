//! Carries out a custom action, with the version of its integration that its run was planned with.

use std::collections::VecDeque;
use std::sync::Arc;

use catalogue::CONNECTION;
use catalogue::custom::Declaration;
use connect::{CallError, Connections, codes};
use integration::Integration;
use parking_lot::Mutex;
use serde_json::Value;

use super::{Context, Task, secret_values};

/// The compiled versions that are kept.
const VERSIONS_MAX: usize = 32;

/// Compiled integrations with the hashes of their texts, the newest first. A clone shares them.
#[derive(Clone, Default)]
pub(super) struct Versions(Arc<Mutex<VecDeque<Version>>>);

type Version = (String, Arc<Integration>);

pub(super) async fn call(
    context: &Context,
    task: &Task<'_>,
    action: &Declaration,
) -> Result<Value, CallError> {
    let (connections, name) = (
        context.connections(),
        task.parameters[CONNECTION].as_str().unwrap_or_default(),
    );
    check_connection(&connections, name, action)?;
    let text = context.view_for(task, |_, run, _| {
        run.manifest().integrations.get(&action.text_sha256).cloned()
    })?;
    let text =
        text.ok_or_else(|| CallError::failed(codes::INTERNAL, "the run lacks the text of its integration"))?;
    let planned = tokio::task::block_in_place(|| context.versions.compile(&action.text_sha256, &text))?;
    Box::pin(secret_values::call(
        context,
        task,
        &connections.with_version(planned),
        name,
    ))
    .await
}

/// Refuses a connection of another kind, and an action that an admin has withdrawn since. What it did can still be undone.
pub(super) fn check_connection(
    connections: &Connections,
    name: &str,
    action: &Declaration,
) -> Result<(), CallError> {
    match connections.kind(name) {
        Some(kind) if kind != action.integration => Err(CallError::failed(
            codes::UNSUPPORTED,
            format!(
                "{} needs a connection of the kind {}, and {name:?} has the kind {kind}",
                action.name, action.integration
            ),
        )),
        Some(_) if action.undoes.is_some() => Ok(()),
        _ => connections.provider(name, &action.name).map(drop),
    }
}

impl Versions {
    fn compile(&self, sha256: &str, text: &str) -> Result<Arc<Integration>, CallError> {
        let mut versions = self.0.lock();
        if let Some((_, compiled)) = versions.iter().find(|(known, _)| known == sha256) {
            return Ok(compiled.clone());
        }
        let compiled = integration::compile(text).map(Arc::new).map_err(|problems| {
            CallError::failed(
                codes::NO_CONNECTION,
                format!("this version cannot compile the run's integration: {problems}"),
            )
        })?;
        versions.push_front((sha256.to_owned(), compiled.clone()));
        versions.truncate(VERSIONS_MAX);
        Ok(compiled)
    }
}
