//! `action list|describe`: the catalogue, with the actions of integrations.

use catalogue::RunsOn;
use playbook::CustomActions;
use serde_json::Value;

use super::yes;
use crate::{
    args::{Action, Global},
    compat,
    error::{CliError, Result},
    exit_codes,
    output::{Output, column},
};

client::view! {
    struct Summary(action: &catalogue::Action) {
        name: &'static str, summary: &'static str, success: &'static str,
        impact: &'static str = action.impact.as_str(),
        inverse: Option<&'static str>, idempotent: bool, urgent: bool,
        #[serde(skip)] place: &'static str = action.runs_on.as_str(),
        runs_on: &'static str = compat::released_place(action).as_str(),
        runs_on_either: bool = action.runs_on == RunsOn::Either,
        opt_in: bool = action.is_opt_in(),
        /// Released programs read this field.
        built: bool = true,
        platforms: &'static [&'static str] = action.platforms(),
        default_timeout_ms: u64,
        #[serde(skip_serializing_if = "Option::is_none")]
        integration: Option<&'static str> = action.custom().map(|custom| custom.integration.as_str()),
    }

    struct Description(action: &catalogue::Action) {
        #[serde(flatten)] summary: Summary = Summary::new(action),
        parameters_schema: Value = action.parameters_schema().clone(),
        output_schema: Value = action.output_schema().clone(),
    }
}

pub fn run(out: Output, global: &Global, command: &Action) -> Result<u8> {
    let custom = super::custom_actions::Lookup::new(global, &[])?;
    match command {
        Action::List => list(out, &custom.all())?,
        Action::Describe { name } => describe(out, name, &custom.for_action(name))?,
    }
    Ok(exit_codes::OK)
}

fn list(out: Output, custom: &CustomActions) -> Result<()> {
    let actions: Vec<Summary> = custom.with_built_in().into_iter().map(Summary::new).collect();
    let columns = [
        column::name("action"),
        column::text("impact"),
        column::text("runs on").extra(),
        column::text("undone by").extra(),
        column::text("what it does"),
    ];
    out.list(&actions, columns, |action| {
        [
            action.name,
            action.impact,
            action.place,
            action.inverse.unwrap_or_default(),
            action.summary,
        ]
        .map(str::to_owned)
    })
}

fn describe(out: Output, name: &str, custom: &CustomActions) -> Result<()> {
    let action = custom.action(name).ok_or_else(|| {
        CliError::new(exit_codes::NOT_FOUND, format!("there is no action `{name}`"))
            .with_hint("`cordon action list` shows all of them")
    })?;
    let mut text = out.fields(&[
        ("action", action.name.to_owned()),
        ("does", action.summary.to_owned()),
        ("succeeded means", action.success.to_owned()),
        ("impact", action.impact.as_str().to_owned()),
        ("undone by", action.inverse.unwrap_or("nothing").to_owned()),
        ("idempotent", yes(action.idempotent)),
        ("urgent", yes(action.urgent)),
        ("runs on", runs_on(action)),
        (
            "timeout",
            format!(
                "{} unless the playbook says otherwise",
                catalogue::format_duration(action.default_timeout_ms)
            ),
        ),
    ]);
    text += &format!("\n{}", parameters(out, action));
    let example = action.example();
    let (line, step) = (
        crate::output::clean(&command_line(action, &example)),
        step(action, &example),
    );
    text += &format!("\nExample:\n  {line}\nThe same as a step of a playbook:\n{step}");
    let output = out.wrapped(&action.output_fields(), ["output", "type", "meaning"], |field| {
        [field.name.clone(), field.kind.clone(), field.description.clone()]
    });
    text += &format!("\n{output}");
    if out.terminal && !out.wide {
        text += "\n`-o wide` also shows the JSON Schemas, with nested fields and limits.\n";
    } else {
        for (title, schema) in [
            ("Parameters", action.parameters_schema()),
            ("Output", action.output_schema()),
        ] {
            text += &format!("\n{title} (JSON Schema):\n{schema:#}\n");
        }
    }
    out.one(&text, &Description::new(action))
}

fn parameters(out: Output, action: &catalogue::Action) -> String {
    let parameters = action.parameters();
    if parameters.is_empty() {
        return "It has no parameters.\n".to_owned();
    }
    let columns = ["parameter", "type", "required", "meaning"];
    let mut text = out.wrapped(&parameters, columns, |parameter| {
        let name = parameter.name.as_str();
        let required = match action.runs_on {
            _ if parameter.required => "yes",
            RunsOn::Either if action.on_hosts().required.contains(&name) => "on hosts",
            RunsOn::Either if action.over_connection().required.contains(&name) => "elsewhere",
            _ => "",
        };
        [name, &parameter.kind, required, &parameter.description].map(str::to_owned)
    });
    if let Some(ways) = action.parameters_schema()["anyOf"].as_array() {
        let way = |way: &Value| {
            let names = way["required"].as_array().into_iter().flatten();
            names.filter_map(Value::as_str).collect::<Vec<_>>().join(" and ")
        };
        text += &format!(
            "Give at least: {}.\n",
            ways.iter().map(way).collect::<Vec<_>>().join(", or ")
        );
    }
    text
}

fn command_line(action: &catalogue::Action, parameters: &Value) -> String {
    let mut words = vec![format!("cordon do {}", action.name)];
    words.extend(
        (action.runs_on != RunsOn::Coordinator && action.custom().is_none()).then(|| "web-2".to_owned()),
    );
    for (at, (name, value)) in parameters.as_object().into_iter().flatten().enumerate() {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let is_plain = value
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "+-./:@_".contains(c));
        words.extend((at == 0).then(|| "--".to_owned()));
        words.push(match is_plain {
            true => format!("{name}={value}"),
            false => format!("{name}='{}'", value.replace('\'', r"'\''")),
        });
    }
    words.join(" ")
}

/// A step in YAML, of which JSON is a part.
fn step(action: &catalogue::Action, parameters: &Value) -> String {
    let mut text = format!("  do: {}\n", action.name);
    if action.runs_on != RunsOn::Coordinator && action.custom().is_none() {
        text += "  targets: hosts\n";
    }
    if let Some(parameters) = parameters.as_object().filter(|all| !all.is_empty()) {
        text += "  with:\n";
        text.extend(
            parameters
                .iter()
                .map(|(name, value)| format!("    {name}: {value}\n")),
        );
    }
    text
}

fn runs_on(action: &catalogue::Action) -> String {
    let place = action.runs_on.as_str();
    let platforms = action.platforms().join(", ");
    match (action.runs_on, action.is_opt_in()) {
        (RunsOn::Coordinator, _) => place.to_owned(),
        (RunsOn::Either, _) => format!("agent ({platforms}) with `targets`, coordinator with `connection`"),
        (RunsOn::Agent, false) => format!("{place} ({platforms})"),
        (RunsOn::Agent, true) => {
            format!("{place} ({platforms}), only where `actions` of the host's own policy names it")
        }
    }
}
