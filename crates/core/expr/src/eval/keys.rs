//! One spelling for hosts and mail addresses in keys: those of triggers and of limits, and to find repeats.
//!
//! An event keeps a host's full name and a sender's display name, because conditions and people read them. In a key,
//! they would make one host or one sender count as several.

use serde_json::Value;

use super::aliases::ValueSource;
use super::fields::reads_whole_names;
use super::{EvalError, Scope, cached, failed, render_with, typed};
use crate::{Expression, Template};

impl Scope<'_> {
    /// Evaluates a key. It reads events with their agents' ids in place of host names, and with bare mail addresses.
    /// A key that takes such a field apart reads it as it was sent.
    pub fn eval_key(&self, key: &Expression) -> Result<Value, EvalError> {
        let mut scope = self.child();
        for name in ["event", "group"].into_iter().filter(|_| reads_whole_names(key)) {
            if let Some(bound) = self.find(name) {
                let mut value = bound.0.to_json().map_err(|reason| failed(key, reason))?;
                crate::ocsf::drop_display_names(&mut value);
                self.name_devices_by_id(&mut value);
                scope.bind(name, &value);
            }
        }
        scope.eval(key)
    }

    /// Renders a template whose expressions are [keys](Scope::eval_key).
    pub fn render_key(&self, template: &Template) -> Result<Value, EvalError> {
        render_with(template, &|expression| self.eval_key(expression))
    }

    fn name_devices_by_id(&self, value: &mut Value) {
        if let Some(Value::String(name)) = value
            .get_mut("device")
            .and_then(|device| device.get_mut("hostname"))
            && let Some(host) = self.host(name).filter(|host| host.is_certain)
        {
            *name = host.id.to_owned();
        }
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| self.name_devices_by_id(item)),
            Value::Object(fields) => fields
                .values_mut()
                .for_each(|field| self.name_devices_by_id(field)),
            _ => {}
        }
    }

    /// A function that gives an item of this list the spelling by which repeats are found, if that is another one.
    pub fn respelling_of_items(&self, list: &Expression) -> impl Fn(&str) -> Option<String> {
        let source = cached(list).map_or(ValueSource::Configured, |parsed| {
            typed::source_of(parsed.program.expression(), &[])
        });
        let are_mailboxes =
            cached(list).is_ok_and(|parsed| typed::is_mailbox(parsed.program.expression(), &[]));
        move |text| match self.host(text).filter(|host| host.can_use_id(source)) {
            Some(host) => Some(host.id.to_owned()),
            None if are_mailboxes => crate::ocsf::bare_address(text),
            None => None,
        }
    }
}
