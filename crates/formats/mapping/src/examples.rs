//! Runs the examples of a mapping as its tests.

use std::ops::ControlFlow;

use serde_json::Value;

use crate::{Mapping, Received, Recent, records};

/// Examples are received at 2027-01-01T00:00:00Z, so that their results never change.
const RECEIVED: Received = Received {
    at_ms: 1_798_761_600_000,
    utc_offset_seconds: 0,
};

#[derive(Debug)]
pub(crate) struct Example {
    pub(crate) name: String,
    pub(crate) origin: Option<String>,
    pub(crate) input: String,
    /// Some fields of each event, or a part of the reason for the refusal.
    pub(crate) expected: Result<Vec<Value>, String>,
}

/// The result of one example.
#[derive(Debug, serde::Serialize)]
pub struct ExampleResult {
    /// The example's name.
    pub name: String,
    /// Where its input comes from.
    pub origin: Option<String>,
    /// The first difference. None: it passed.
    pub failure: Option<String>,
}

/// Checks an event as a cluster does, and returns it as triggers see it.
pub type Admit<'a> = &'a dyn Fn(Value) -> Result<Value, String>;

impl Mapping {
    /// Runs the examples.
    pub fn test(&self, admit: Admit<'_>) -> Vec<ExampleResult> {
        let run = |example: &Example| ExampleResult {
            name: example.name.clone(),
            origin: example.origin.clone(),
            failure: match (self.events_of(&example.input, admit), &example.expected) {
                (Ok(found), Ok(expected)) => difference("events", &found.into(), &expected.clone().into()),
                (Ok(_), Err(_)) => Some("the input is not refused".to_owned()),
                (Err(reason), Err(expected)) if reason.contains(expected) => None,
                (Err(reason), _) => Some(format!("the input is refused: {reason}")),
            },
        };
        self.examples.iter().map(run).collect()
    }

    fn events_of(&self, input: &str, admit: Admit<'_>) -> Result<Vec<Value>, String> {
        let mut found = Vec::new();
        records::read(&mut input.as_bytes(), self.framing(), false, &mut |(
            _,
            record,
        )| {
            found.push(record);
            ControlFlow::Continue(())
        });
        let (mut events, mut recent) = (Vec::new(), Recent::default());
        for record in found {
            for event in self.apply_after(&mut recent, &record?, RECEIVED) {
                events.push(event.map_err(|problem| problem.to_string())?);
            }
        }
        events.into_iter().map(admit).collect()
    }
}

/// Objects may have more fields than expected. An expected null means that the field is absent.
fn difference(path: &str, found: &Value, expected: &Value) -> Option<String> {
    match (found, expected) {
        (Value::Object(_), Value::Object(fields)) => fields
            .iter()
            .find_map(|(name, field)| difference(&format!("{path}.{name}"), &found[name], field)),
        (Value::Array(found), Value::Array(items)) if found.len() != items.len() => Some(format!(
            "{path} has {} items, expected {}",
            found.len(),
            items.len()
        )),
        (Value::Array(found), Value::Array(items)) => {
            (0..items.len()).find_map(|at| difference(&format!("{path}[{at}]"), &found[at], &items[at]))
        }
        _ => (found != expected).then(|| format!("{path} is {found}, expected {expected}")),
    }
}
