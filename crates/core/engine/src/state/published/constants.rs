//! The cluster's named constants: what playbooks read as `config.NAME`. A run keeps those that it was planned with.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Map, Value, json};
use values::first_chars;

use crate::effect::Reply;
use crate::error::Refusal;
use crate::limits::{CONSTANTS_BYTES_MAX, MESSAGE_BYTES_MAX};
use crate::sources::parsed;
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::{ApplyContext, State};

/// The constants by name, each as canonical JSON.
pub(crate) type Constants = BTreeMap<String, Arc<str>>;

impl State {
    /// The value of `config` in expressions: a map of all constants by name.
    pub fn config(&self) -> Value {
        let value = |(name, text): (&String, &Arc<str>)| (name.clone(), parsed(text));
        Value::Object(self.constants.iter().map(value).collect::<Map<_, _>>())
    }

    /// Sets a constant, or removes it if `value` is None. Active runs keep the values that they were planned with.
    pub(in crate::state) fn set_constant(
        &mut self,
        name: &str,
        value: Option<&Arc<str>>,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let Some(value) = value else {
            self.constants
                .remove(name)
                .ok_or_else(|| not_found("constant", name))?;
            self.note_constant(name, None);
            self.record(ctx, "constant.unset", name.to_owned(), &json!({}));
            return Ok(Reply::Done);
        };
        is_field(name)?;
        let others = self.constants.iter().filter(|(other, _)| *other != name);
        let size: usize = others.map(|(name, text)| name.len() + text.len()).sum();
        within(
            "bytes of all constants",
            size + name.len() + value.len(),
            CONSTANTS_BYTES_MAX,
        )?;
        self.note_constant(name, Some(ctx.actor));
        if self.constants.get(name) != Some(value) {
            self.constants.insert(name.to_owned(), value.clone());
            let detail = match value.len() <= MESSAGE_BYTES_MAX {
                true => json!({"value": parsed(value)}),
                false => json!({"size_bytes": value.len()}),
            };
            self.record(ctx, "constant.set", name.to_owned(), &detail);
        }
        Ok(Reply::Done)
    }
}

/// Checks that a name can follow `config.` in an expression.
fn is_field(name: &str) -> Result<(), Refusal> {
    let valid = (1..=63).contains(&name.len())
        && name
            .bytes()
            .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_')
        && !name.starts_with(|c: char| c.is_ascii_digit());
    if valid {
        return Ok(());
    }
    let name = first_chars(name, 80);
    Err(Refusal::Invalid(format!(
        "{name:?} is not the name of a constant: 1 to 63 of a-z, 0-9 and _, beginning with a letter or _"
    )))
}
