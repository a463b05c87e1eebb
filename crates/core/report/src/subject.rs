//! What a run is about, in a few words.

use engine::state::Run;
use playbook::manifest::Type;
use serde_json::Value;

const CHARS_MAX: usize = 100;
const NAMES_MAX: usize = 3;

/// The title of its event, or else the things that its inputs and targets name. Empty if there is none.
pub fn subject_of(run: &Run) -> String {
    let event = &*run.event;
    let titles = [
        &event["finding_info"]["title"],
        &event["email"]["subject"],
        &event["message"],
        &run.group["key"],
    ];
    let title = titles.into_iter().find_map(Value::as_str);
    let naming = run
        .manifest()
        .inputs
        .iter()
        .filter(|(_, input)| names_something(&input.kind));
    let given = naming.flat_map(|(name, _)| match &run.inputs[name] {
        Value::Array(items) => items.as_slice(),
        one => std::slice::from_ref(one),
    });
    let mut names = Vec::from_iter(given.filter_map(Value::as_str).take(NAMES_MAX + 1));
    if names.is_empty() {
        let hosts = run.targets.values().flat_map(|set| set.iter());
        names.extend(hosts.map(|host| host.as_str()).take(NAMES_MAX + 1));
    }
    let more = if names.len() > NAMES_MAX { " and more" } else { "" };
    names.truncate(NAMES_MAX);
    names.dedup();
    let names = names.join(", ") + more;
    let words = match title {
        Some(title) if names.is_empty() || title.contains(&names) => title.to_owned(),
        Some(title) => format!("{names}: {title}"),
        None => names,
    };
    values::shorten(&words, CHARS_MAX).into_owned()
}

/// A `string` does not count, because it may be a long text, or a password.
fn names_something(kind: &Type) -> bool {
    match kind {
        Type::List(item) => names_something(item),
        _ => matches!(kind, Type::Host | Type::Ip | Type::Cidr | Type::Email),
    }
}
