//! The form that a playbook's inputs make, and the run that it asks for.

use adhoc::{
    inputs::{Inputs, typed},
    lists,
};
use axum::extract::{Path, State};
use indicators::List;
use maud::{Markup, html};
use playbook::{
    YaraRules,
    manifest::{Input, Manifest, Type},
};
use serde_json::Value;

use super::playbook::Source;
use crate::{
    error::{Error, Result},
    link,
    page::SeeOther,
    params::{Params, Upload},
    start::{self, Proposal},
    state::Console,
    ui::{self, form},
};

/// `query` may fill in fields. `incidents` is the control that chooses the run's incident.
pub(super) fn form(source: &Source, manifest: &Manifest, query: &Params, incidents: &Markup) -> Markup {
    // A playbook that takes indicators is told by the console how many could not be read.
    let is_asked = |name: &&String| {
        name.strip_suffix("_unread")
            .is_none_or(|list| !sets(manifest).contains(&list))
    };
    let inputs = manifest.inputs.iter().filter(|(name, _)| is_asked(name));
    let (needed, optional): (Vec<_>, Vec<_>) =
        inputs.partition(|(name, input)| input.default.is_none() || query.has(&field_of(name)));
    let controls = |inputs: &[(&String, &Input)]| {
        html! { @for (name, input) in inputs { (control(manifest, name, input, query.text(&field_of(name)))) } }
    };
    let form = form::post_files(
        &format!("{}/plan", link::playbook(&source.name)),
        html! {
            (form::hidden("version", &source.version))
            @if manifest.inputs.is_empty() { p.muted { "This playbook takes no inputs." } }
            (controls(&needed))
            @if !optional.is_empty() {
                details open[needed.is_empty()] { summary { "Inputs that have a default (" (optional.len()) ")" } div.form { (controls(&optional)) } }
            }
            (incidents)
            button.primary { "Show a preview" }
        },
    );
    ui::card("Inputs", form)
}

fn control(manifest: &Manifest, name: &str, input: &Input, value: &str) -> Markup {
    let is_set = sets(manifest).contains(&name);
    let takes_file = is_set || input.kind == Type::Artifact || YaraRules::inputs(manifest).contains(name);
    let (field, is_needed) = (field_of(name), input.default.is_none() && !takes_file);
    let mut hint = match &input.kind {
        _ if is_set => "Indicators: one on each line, or paste CSV, STIX or MISP.".to_owned(),
        Type::Bool | Type::Enum(_) => String::new(),
        Type::Artifact => "The SHA-256 of evidence.".to_owned(),
        kind => form::type_hint(&playbook::type_name(kind)) + ".",
    };
    if let Some(default) = input
        .default
        .as_ref()
        .map(|default| ui::value(default, 200))
        .filter(|text| !["", "[]"].contains(&text.as_str()))
    {
        hint += &format!(" Default: `{default}`.");
    }
    let options = match &input.kind {
        Type::Bool => vec!["true", "false"],
        Type::Enum(names) => names.iter().map(String::as_str).collect(),
        _ => Vec::new(),
    };
    let has_lines = is_set
        || YaraRules::inputs(manifest).contains(name)
        || matches!(input.kind, Type::List(_) | Type::Map(_) | Type::Json);
    let control = html! {
        @if !options.is_empty() {
            select name=(field) required[is_needed] {
                option value="" { @if is_needed { "Choose" } @else { "Default" } }
                @for option in options { option value=(option) selected[option == value] { (option) } }
            }
        } @else if has_lines {
            textarea name=(field) rows="3" required[is_needed] spellcheck="false" { (value) }
        } @else {
            input type="text" name=(field) value=(value) required[is_needed] autocomplete="off" spellcheck="false";
        }
    };
    html! {
        (form::field(name, hint.trim(), control))
        @if takes_file { (form::file(&format!("Or a file as {name}"), &field)) }
    }
}

pub(super) async fn plan(
    State(console): State<Console>,
    Path(name): Path<String>,
    form: Params,
) -> Result<SeeOther> {
    let client = &mut *console.client();
    let source = Source::fetch(client, &name, &form).await?;
    let manifest = source.compile()?.manifest;
    let (mut inputs, words) = read(&manifest, &form)?;
    inputs.add_unread_on_windows(client, &manifest).await?;
    // This refuses inputs that are too large before anything is stored.
    inputs.to_json(&source.yaml)?;
    let proposal = Proposal {
        title: format!("Start {}", source.name),
        command: format!("cordon run start {} {}", source.argument(), ui::shell(words))
            .trim_end()
            .to_owned()
            + &form.flags(&["incident"]),
        source: adhoc::start::Source::Named {
            name: source.argument(),
            yaml: source.yaml,
        },
        inputs: std::mem::take(&mut inputs.values),
        incident_id: form.text("incident").to_owned(),
        warnings: std::mem::take(&mut inputs.notes),
        ..Proposal::default()
    };
    inputs.upload(client).await?;
    start::show(&console, proposal).await
}

/// The inputs of the filled fields, and the flags that give the same. No text is taken for the name of a file.
fn read(manifest: &Manifest, form: &Params) -> Result<(Inputs, Vec<String>)> {
    /// The command names a file in place of a longer value.
    const SHOWN_BYTES_MAX: usize = 1_000;
    let (mut inputs, mut words) = (Inputs::default(), Vec::new());
    for (name, input) in &manifest.inputs {
        if let Some(file) = form.file(&field_of(name))? {
            let shown = read_file(&mut inputs, manifest, name, input, file)?;
            words.extend(["--input".to_owned(), format!("{name}={shown}")]);
            continue;
        }
        let text = form.text(&field_of(name));
        if text.is_empty() {
            continue;
        }
        let is_set = sets(manifest).contains(&name.as_str()) && !text.starts_with("sha256:");
        let value = match &input.kind {
            _ if is_set => {
                set_indicators(
                    &mut inputs,
                    manifest,
                    name,
                    &format!("input `{name}`"),
                    text.as_bytes(),
                )?;
                None
            }
            Type::List(item) => Some(list(name, item, text)?),
            kind => Some(typed(name, Some(kind), text)?),
        };
        let shown = match &value {
            Some(Value::String(text)) if text.len() <= SHOWN_BYTES_MAX => text.clone(),
            Some(value) if text.len() <= SHOWN_BYTES_MAX => value.to_string(),
            _ => "@FILE".to_owned(),
        };
        words.extend(["--input".to_owned(), format!("{name}={shown}")]);
        inputs.values.extend(value.map(|value| (name.clone(), value)));
    }
    for name in YaraRules::inputs(manifest) {
        inputs.move_long_rules(name)?;
    }
    Ok((inputs, words))
}

/// Sets an input from an uploaded file. Returns the value as the command takes it.
fn read_file(
    inputs: &mut Inputs,
    manifest: &Manifest,
    name: &str,
    input: &Input,
    file: &Upload,
) -> Result<String> {
    if input.kind == Type::Artifact {
        if let Some(most) = input.bytes_max.filter(|most| file.content.len() as u64 > *most) {
            let what = format!(
                "{} has {} bytes, and input `{name}` takes at most {most}",
                file.name,
                file.content.len()
            );
            return Err(Error::invalid(what, "choose a smaller file"));
        }
        return Ok(inputs.set_artifact(name, file.name.clone(), file.content.clone()));
    }
    if sets(manifest).contains(&name) {
        set_indicators(inputs, manifest, name, &file.name, &file.content)?;
    } else {
        let text = values::text::decode(&file.content)
            .map_err(|error| Error::invalid(format!("{}: {error}", file.name), "save it as UTF-8"))?;
        inputs.values.insert(name.to_owned(), text.into());
    }
    Ok(format!("@{}", file.name))
}

/// `source` names the content in notes and errors.
fn set_indicators(
    inputs: &mut Inputs,
    manifest: &Manifest,
    name: &str,
    source: &str,
    content: &[u8],
) -> Result<()> {
    let mut list = List::default();
    lists::add(&mut list, source, content, &[], &mut inputs.notes)?;
    inputs.set_indicators(name, &list)?;
    inputs.set_unread(manifest, name, list.unread());
    Ok(())
}

/// A list in JSON, or with an item on each line. Commas part only items that cannot have one.
fn list(name: &str, item: &Type, text: &str) -> Result<Value> {
    if let Ok(list @ Value::Array(_)) = values::json::parse(text) {
        return Ok(list);
    }
    let is_word = matches!(
        item,
        Type::Host | Type::Ip | Type::Cidr | Type::Sha256 | Type::Enum(_)
    );
    let items = text
        .split(|sign| sign == '\n' || (is_word && sign == ','))
        .map(str::trim);
    items
        .filter(|text| !text.is_empty())
        .map(|text| Ok(typed(name, Some(item), text)?))
        .collect()
}

/// The inputs that take a set of indicators.
fn sets(manifest: &Manifest) -> Vec<&str> {
    Vec::from_iter(manifest.inputs_passed_to(catalogue::SCAN_INDICATORS.name, "indicators"))
}

fn field_of(input: &str) -> String {
    format!("input.{input}")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn fields_get_the_types_of_their_inputs_and_empty_ones_keep_their_defaults() {
        let manifest = playbook::compile(playbook::library::find("hunt").unwrap())
            .unwrap()
            .manifest;
        let form = "input.hosts=web-1,+web-2%0D%0A007&input.roots=/a,b%0A@/c&input.accept_unread=true&input.webhook=\
                    &input.indicators=203.0.113[.]9";
        let (inputs, words) = read(&manifest, &Params::parse(form.as_bytes())).unwrap();
        let mut values = inputs.values;
        assert!(
            values
                .remove("indicators")
                .unwrap()
                .as_str()
                .unwrap()
                .starts_with("sha256:")
        );
        let expected =
            json!({"accept_unread": true, "hosts": ["web-1", "web-2", "007"], "roots": ["/a,b", "@/c"]});
        assert_eq!(Value::from(values), expected);
        assert!(words.contains(&"indicators=@FILE".to_owned()), "{words:?}");
    }
}
