//! The parameters of a step as its tasks will get them, as far as that is known before the run.

use std::borrow::Cow;
use std::collections::BTreeMap;

use catalogue::schema::is_condition;
use expr::canonical::canonical_json;
use expr::eval::Scope;
use playbook::manifest::{Kind, Step, Template, TextPart};
use serde_json::{Value, json};

/// A value with more bytes of JSON is shown as written.
pub(super) const SHOWN_BYTES_MAX: usize = 8 * 1024;

/// A preview leaves run-time expressions as written, so it equals the value only if that is fully known.
pub(super) fn is_known(template: &Template, scope: &Scope<'_>) -> bool {
    scope
        .render(template)
        .is_ok_and(|value| value == scope.preview(template))
}

/// The parameters for people, and the names of those whose `${` is plain text that is sent as it is.
pub(super) fn show(step: &Step, scope: &Scope<'_>) -> (Value, Vec<String>) {
    let kind = &step.kind;
    let (mut shown, mut verbatim) = (preview(step, scope), Vec::new());
    for (name, template) in templates(kind).iter() {
        let text = canonical_json(&shown[name]);
        if text.len() > SHOWN_BYTES_MAX && !matches!(template, Template::Literal(_)) {
            // An empty scope leaves the expressions as written.
            shown[name] = Scope::new().preview(template);
        } else if text.contains("${") && is_known(template, scope) {
            verbatim.push(name.clone());
        }
    }
    (shown, verbatim)
}

/// An object with the values that are known, and `${...}` where only the run knows them.
pub(super) fn preview(step: &Step, scope: &Scope<'_>) -> Value {
    let (kind, schema) = (
        &step.kind,
        step.action().map(catalogue::Action::parameters_schema),
    );
    let value_of = |name: &str, template: &Template| {
        let schema = &schema.unwrap_or(&Value::Null)["properties"][name];
        let mut value = match (kind, template) {
            (Kind::Notify { .. }, Template::List(to)) => to.iter().map(|one| as_text(one, scope)).collect(),
            (Kind::Notify { .. }, _) => as_text(template, scope),
            (_, Template::Text(parts)) if schema["pattern"] == catalogue::REQUEST_PATH_PATTERN => {
                as_path(parts, scope)
            }
            _ if is_condition(schema) => scope.preview_condition(template),
            _ => scope.preview(template),
        };
        let written = value.clone();
        catalogue::canonical(schema, &mut value);
        if !is_known(template, scope) {
            restore_expressions(&mut value, &written);
        }
        value
    };
    let all = templates(kind);
    let values = all
        .iter()
        .map(|(name, template)| (name.clone(), value_of(name, template)));
    let is_sent = |(name, value): &(String, Value)| {
        schema.is_none_or(|schema| *value != "" || schema["properties"][name]["emptyMeansAbsent"] != true)
    };
    Value::Object(values.filter(is_sent).collect())
}

fn templates(kind: &Kind) -> Cow<'_, BTreeMap<String, Template>> {
    match kind {
        Kind::Do { with, .. } | Kind::Playbook { with, .. } => Cow::Borrowed(with),
        Kind::Notify { to, severity, text } => {
            let severity = severity.clone().map(|severity| ("severity".to_owned(), severity));
            let others = [
                ("to".to_owned(), Template::List(to.clone())),
                ("text".to_owned(), text.clone()),
            ];
            Cow::Owned(others.into_iter().chain(severity).collect())
        }
        _ => Cow::Owned(BTreeMap::new()),
    }
}

/// A message has text in place of any other value.
fn as_text(template: &Template, scope: &Scope<'_>) -> Value {
    let text = is_known(template, scope).then(|| scope.render_text(template).ok());
    text.flatten()
        .map_or_else(|| scope.preview(template), Value::from)
}

/// The path of a request, in which each known value is encoded as one segment.
fn as_path(parts: &[TextPart], scope: &Scope<'_>) -> Value {
    let piece = |part: &TextPart| {
        let template = Template::Text(vec![part.clone()]);
        let encoded = match part {
            TextPart::Text(text) => Some(json!(text)),
            TextPart::Expression(expression) => scope
                .render_path(&template)
                .ok()
                .filter(|_| scope.knows(expression)),
        };
        let piece = encoded.unwrap_or_else(|| Scope::new().preview(&template));
        piece.as_str().unwrap_or_default().to_owned()
    };
    String::from_iter(parts.iter().map(piece)).into()
}

/// Takes back the canonical spelling of each text that still has an expression.
fn restore_expressions(value: &mut Value, written: &Value) {
    match (value, written) {
        (Value::Array(items), Value::Array(written)) => {
            for (item, written) in items.iter_mut().zip(written) {
                restore_expressions(item, written);
            }
        }
        (Value::Object(entries), Value::Object(_)) => {
            for (name, entry) in entries {
                restore_expressions(entry, &written[name]);
            }
        }
        (value, Value::String(text)) if text.contains("${") => value.clone_from(written),
        _ => {}
    }
}
