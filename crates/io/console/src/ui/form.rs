//! Forms. Each control stands inside its label, so it needs no id.

use maud::{Markup, html};

/// The field with which a form that is sent twice takes effect once.
pub const REQUEST_ID: &str = "request_id";

/// A form that changes something. The script gives it its [`REQUEST_ID`], which [`request_id`] reads.
pub fn post(address: &str, body: Markup) -> Markup {
    html! { form.form method="post" action=(address) { (body) } }
}

/// Like [`post`], for a form with a [`file()`].
pub fn post_files(address: &str, body: Markup) -> Markup {
    html! { form.form method="post" action=(address) enctype="multipart/form-data" { (body) } }
}

/// A form that is only a button.
pub fn button(address: &str, class: &str, words: &str, fields: &[(&str, &str)]) -> Markup {
    html! {
        form.inline method="post" action=(address) {
            @for (name, value) in fields { (hidden(name, value)) }
            button class=(class) { (words) }
        }
    }
}

/// A line of controls that narrows a list. The script applies each change at once, and then the button is hidden.
pub fn filter(address: &str, words: &str, controls: Markup) -> Markup {
    html! { form.filter method="get" action=(address) { (controls) button { (words) } } }
}

/// The id of the request that a form makes.
pub fn request_id(form: &crate::params::Params) -> String {
    match form.text(REQUEST_ID) {
        "" => client::request_id(),
        id => id.to_owned(),
    }
}

/// Any control with its label, and a hint below it unless that is empty.
pub fn field(label: &str, hint: &str, control: Markup) -> Markup {
    html! {
        label.field {
            span { (label) }
            (control)
            @if !hint.is_empty() { small { (super::prose(hint)) } }
        }
    }
}

/// What to type for a playbook's type.
pub fn type_hint(kind: &str) -> String {
    if let Some(item) = kind.strip_prefix("list<").and_then(|rest| rest.strip_suffix('>')) {
        return format!("{}, one on each line", type_hint(item));
    }
    match kind {
        "timestamp" => "A time with its zone, such as `2026-03-01T14:30:00Z`",
        "duration" => "A duration, such as `30m`",
        "host" => "A host's name, such as `web-1`",
        "ip" => "An address, such as `203.0.113.9`",
        "cidr" => "A network, such as `203.0.113.0/24`",
        "int" => "A whole number",
        "string" => "Text",
        _ => return format!("Type: `{kind}`"),
    }
    .to_owned()
}

/// Labels as [`crate::params::Params::required_labels`] reads them.
pub fn labels_text<'a>(labels: impl IntoIterator<Item = (&'a String, &'a String)>) -> String {
    let mut pairs = Vec::from_iter(labels.into_iter().map(|(key, value)| format!("{key}={value}")));
    pairs.sort();
    pairs.join(",")
}

pub fn text(label: &str, name: &str, value: &str, hint: &str) -> Markup {
    let control =
        html! { input type="text" name=(name) value=(value) autocomplete="off" spellcheck="false"; };
    field(label, hint, control)
}

/// A field of a [`filter`] that acts while a person types. Any beginning of its text must be a valid search.
pub fn search(label: &str, name: &str, value: &str) -> Markup {
    field(
        label,
        "",
        html! { input type="search" name=(name) value=(value) autocomplete="off" spellcheck="false"; },
    )
}

/// An empty field that must be filled.
pub fn required(label: &str, name: &str, hint: &str) -> Markup {
    field(
        label,
        hint,
        html! { input type="text" name=(name) required autocomplete="off"; },
    )
}

pub fn area(label: &str, name: &str, value: &str, hint: &str) -> Markup {
    field(
        label,
        hint,
        html! { textarea name=(name) rows="3" spellcheck="false" { (value) } },
    )
}

/// A file in place of the text field of the same name.
pub fn file(label: &str, name: &str) -> Markup {
    field(label, "", html! { input type="file" name=(name); })
}

/// `options` are values with their words.
pub fn select(label: &str, name: &str, chosen: &str, options: &[(&str, &str)]) -> Markup {
    let control = html! {
        select name=(name) {
            @for (value, words) in options { option value=(value) selected[*value == chosen] { (words) } }
        }
    };
    field(label, "", control)
}

pub fn checkbox(label: &str, name: &str, is_ticked: bool) -> Markup {
    html! { label.check { input type="checkbox" name=(name) value="true" checked[is_ticked]; span { (label) } } }
}

pub fn hidden(name: &str, value: &str) -> Markup {
    html! { input type="hidden" name=(name) value=(value); }
}
