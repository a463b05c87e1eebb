//! The tools. Each is the struct of its arguments, whose doc comments the model reads in the schema.

mod events;
mod hosts;
mod incidents;
mod playbooks;
mod runs;
mod traces;

use client::{Client, Error, ErrorKind, Result};
use futures::future::BoxFuture;
use rmcp::{
    handler::server::common::schema_for_input,
    model::{JsonObject, ToolAnnotations},
};
use schemars::JsonSchema;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;

use crate::Compile;

const PAGE_DEFAULT: u32 = 25;
/// The most entries that one call lists.
const PAGE_MAX: u32 = 200;

pub(crate) struct Session {
    pub client: Client,
    pub compile: Compile,
    /// Without it no tool starts a run, not even one that only observes.
    pub allow_start: bool,
}

/// A tool as the server offers it.
pub(crate) struct Entry {
    pub tool: rmcp::model::Tool,
    pub call: fn(&mut Session, JsonObject) -> BoxFuture<'_, Result<Value>>,
}

trait Tool: DeserializeOwned + JsonSchema + Send + 'static {
    const NAME: &str;
    /// The description for the model.
    const ABOUT: &str;
    const IS_READ_ONLY: bool = true;

    fn call(self, session: &mut Session) -> impl Future<Output = Result<Value>> + Send;
}

pub(crate) fn all(allow_start: bool) -> Vec<Entry> {
    let mut all = vec![
        entry::<hosts::ListHosts>(),
        entry::<hosts::GetHost>(),
        entry::<hosts::ListInForce>(),
        entry::<incidents::ListIncidents>(),
        entry::<incidents::GetIncident>(),
        entry::<traces::GetTrace>(),
        entry::<traces::GetTimeline>(),
        entry::<runs::ListRuns>(),
        entry::<runs::GetRun>(),
        entry::<runs::ListTasks>(),
        entry::<events::SearchEvents>(),
        entry::<playbooks::ListPlaybooks>(),
        entry::<playbooks::GetPlaybook>(),
        entry::<playbooks::DescribeActions>(),
        entry::<playbooks::ValidatePlaybook>(),
        entry::<runs::PlanRun>(),
        entry::<runs::StartRun>(),
    ];
    all.retain(|entry| allow_start || entry.is_read_only());
    all
}

impl Entry {
    fn is_read_only(&self) -> bool {
        let annotations = self.tool.annotations.as_ref();
        annotations.is_some_and(|annotations| annotations.read_only_hint == Some(true))
    }
}

fn entry<T: Tool>() -> Entry {
    let schema = schema_for_input::<T>().expect("the arguments of a tool are a struct");
    let annotations = ToolAnnotations::new()
        .read_only(T::IS_READ_ONLY)
        .destructive(!T::IS_READ_ONLY);
    Entry {
        tool: rmcp::model::Tool::new(T::NAME, T::ABOUT, schema).with_annotations(annotations),
        call: call::<T>,
    }
}

fn call<T: Tool>(session: &mut Session, arguments: JsonObject) -> BoxFuture<'_, Result<Value>> {
    Box::pin(async move {
        let tool: T = serde_json::from_value(arguments.into())
            .map_err(|error| invalid(format!("the arguments of {} are not valid: {error}", T::NAME)))?;
        tool.call(session).await
    })
}

/// The most entries to return: 1 to 200, and 25 unless given.
#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(try_from = "u32")]
#[schemars(inline)]
struct Limit(u32);

impl Default for Limit {
    fn default() -> Limit {
        Limit(PAGE_DEFAULT)
    }
}

impl TryFrom<u32> for Limit {
    type Error = String;

    fn try_from(limit: u32) -> std::result::Result<Limit, String> {
        match limit {
            1..=PAGE_MAX => Ok(Limit(limit)),
            _ => Err(format!("`limit` must be between 1 and {PAGE_MAX}")),
        }
    }
}

/// The cursor of the next page. The wire has an empty text after the last page.
fn cursor(next: String) -> Option<String> {
    (!next.is_empty()).then_some(next)
}

fn invalid(message: impl Into<String>) -> Error {
    refusal(ErrorKind::Invalid, message)
}

fn refusal(kind: ErrorKind, message: impl Into<String>) -> Error {
    Error {
        kind,
        message: message.into(),
        hint: None,
        code: None,
        approval_id: None,
        certificate_fault: None,
    }
}
