//! Turns the records of a response into events, by the mapping of their product.

use expr::Template;
use expr::eval::Scope;
use serde_json::{Value, json};

use super::{Failure, Mapper};
use crate::definition::Records;

/// The characters of the reason why a record was not read.
const REASON_CHARS_MAX: usize = 200;

impl Records {
    /// A list with at least one entry for each record: `result` for each of its events, null if the mapping ignores it,
    /// or `{unread: REASON}`. So a bad record costs no other, and is not lost without a word. `scope` has `response`.
    pub(super) fn read(
        &self,
        result: Option<&Template>,
        mapper: &Mapper,
        scope: &Scope<'_>,
        now_ms: u64,
    ) -> Result<Value, Failure> {
        let Value::Array(records) = scope.eval(&self.each.list)? else {
            return Err(Failure::bad_answer(format!(
                "`{}` is not a list",
                self.each.list.0
            )));
        };
        let mut entries = Vec::with_capacity(records.len());
        for record in &records {
            let mut scope = scope.child();
            scope.bind(&self.each.variable, record);
            let mut render = |event: Value| {
                let Some(result) = result else { return Ok(event) };
                scope.bind("event", &event);
                scope.render(result).map_err(|error| error.reason)
            };
            let read = mapper(&self.mapping, &record.to_string(), now_ms as i64)
                .and_then(|events| events.into_iter().map(&mut render).collect::<Result<Vec<_>, _>>());
            match read {
                Ok(results) if results.is_empty() => entries.push(Value::Null),
                Ok(results) => entries.extend(results),
                Err(why) => entries.push(json!({"unread": values::first_chars(&why, REASON_CHARS_MAX)})),
            }
        }
        Ok(entries.into())
    }
}
