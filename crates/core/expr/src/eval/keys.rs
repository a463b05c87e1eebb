//! One spelling for hosts and mail addresses where values are used as keys: in limits, and to find repeats.

use serde_json::Value;

use super::aliases::ValueSource;
use super::{EvalError, Scope, cached, render_with, typed};
use crate::{Expression, Template};

impl Scope<'_> {
    /// Renders a template as a key: with the agent's id for a device's host name, and with bare mail addresses.
    pub fn render_key(&self, template: &Template) -> Result<Value, EvalError> {
        render_with(template, &|expression| {
            let mut value = self.eval(expression)?;
            // A copy of a name is recognised only beside its event, but keys are compared between runs.
            if source_of(expression) == ValueSource::Computed {
                return Ok(value);
            }
            let respell = self.respelling_of_items(expression);
            let items = match &mut value {
                Value::Array(items) => items.as_mut_slice(),
                single => std::slice::from_mut(single),
            };
            for item in items {
                if let Some(canonical) = item.as_str().and_then(&respell) {
                    *item = canonical.into();
                }
            }
            Ok(value)
        })
    }

    /// A function that gives an item of this list the spelling by which repeats are found, if that is another one.
    pub fn respelling_of_items(&self, list: &Expression) -> impl Fn(&str) -> Option<String> {
        let source = source_of(list);
        let are_mailboxes =
            cached(list).is_ok_and(|parsed| typed::is_mailbox(parsed.program.expression(), &[]));
        move |text| match self.host(text).filter(|host| host.can_use_id(source)) {
            Some(host) => Some(host.id.to_owned()),
            None if are_mailboxes => crate::ocsf::bare_address(text),
            None => None,
        }
    }
}

fn source_of(expression: &Expression) -> ValueSource {
    cached(expression).map_or(ValueSource::Configured, |parsed| {
        typed::source_of(parsed.program.expression(), &[])
    })
}
