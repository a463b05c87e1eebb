//! JSON as people read it: names with their values, and tables. Nothing is left out, because people approve what they see.

use maud::{Markup, html};
use serde_json::{Map, Value};

use super::{table, time};

type Fields = Map<String, Value>;

/// The value of the field `name`.
pub fn data(name: &str, value: &Value) -> Markup {
    let objects = value
        .as_array()
        .and_then(|items| items.iter().map(Value::as_object).collect::<Option<Vec<_>>>());
    if let Some(rows) = objects.and_then(|objects| rows(&objects)) {
        return rows;
    }
    match value {
        Value::Object(all) if !all.is_empty() => fields(all.iter()),
        Value::Array(items) if items.len() == 1 => data(name, &items[0]),
        Value::Array(items) if !items.is_empty() => {
            html! { ul { @for item in items { li { (data(name, item)) } } } }
        }
        // Blanks at its ends would not be seen.
        Value::String(text) if text.is_empty() || text.trim() != text => html! { q.lines { (text) } },
        Value::String(text) => html! { bdi.lines { (values::path::for_people(text)) } },
        Value::Bool(is_true) => html! { @if *is_true { "yes" } @else { "no" } },
        Value::Number(number) => match number.as_u64() {
            Some(at_ms @ 1..) if name.ends_with("_at_ms") => time(at_ms),
            _ => html! { (number) },
        },
        _ => html! { span.muted { "none" } },
    }
}

fn fields<'a>(all: impl Iterator<Item = (&'a String, &'a Value)>) -> Markup {
    html! {
        dl.facts {
            @for (name, value) in all {
                @let objects = value.as_array().filter(|items| items.len() > 1 && items[0].is_object());
                dt.whole[objects.is_some()] { @if let Some(objects) = objects { (objects.len()) " " } (label(name)) }
                dd.whole[objects.is_some()] { (data(name, value)) }
            }
        }
    }
}

/// What all objects share is said once, above the table of what differs. None: they make no table.
fn rows(objects: &[&Fields]) -> Option<Markup> {
    let (first, columns) = (objects.first()?, client::approvals::words::columns(objects)?);
    let shared = Vec::from_iter(first.iter().filter(|(name, _)| !columns.contains(name)));
    let labels = Vec::from_iter(columns.iter().map(|name| label(name)));
    let rows = html! {
        @for object in objects {
            tr { @for name in &columns { td { @if let Some(value) = object.get(*name) { (data(name, value)) } } } }
        }
    };
    Some(html! {
        div.rows {
            @if !shared.is_empty() { (fields(shared.into_iter())) }
            (table(&Vec::from_iter(labels.iter().map(String::as_str)), rows))
        }
    })
}

fn label(name: &str) -> String {
    name.strip_suffix("_at_ms").unwrap_or(name).replace('_', " ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn list_of_objects_is_a_table_that_says_shared_values_once() {
        let mail = |id| json!({"id": id, "subject": "<b>Pay", "received_at_ms": 1_700_000_000_000u64});
        let mut mails = Vec::from_iter((0..40).map(mail));
        mails[39]["folder"] = "Board".into();
        let shown = data("", &json!({"messages": mails})).0;
        assert_eq!(shown.matches("<tr>").count(), 41);
        for once in ["40 messages", "&lt;b&gt;Pay", "2023-11-14 22:13:20 UTC", "Board"] {
            assert_eq!(shown.matches(once).count(), 1, "{once}: {shown}");
        }
        assert!(!shown.contains('{'), "{shown}");
    }
}
