//! `action list|describe`: the catalogue, offline.

use catalogue::RunsOn;
use client::view;
use serde_json::Value;

use super::yes;
use crate::{
    args::Action,
    compat,
    error::{CliError, Result},
    exit_codes,
    output::Output,
};

client::view! {
    struct Summary(action: &catalogue::Action) {
        name: &'static str, summary: &'static str, success: &'static str,
        impact: &'static str = action.impact.as_str(),
        inverse: Option<&'static str>, idempotent: bool, urgent: bool,
        #[serde(skip)] place: &'static str = action.runs_on.as_str(),
        runs_on: &'static str = compat::released_place(action).as_str(),
        runs_on_either: bool = action.runs_on == RunsOn::Either,
        opt_in: bool,
        /// Released programs read this field.
        built: bool = true,
        platforms: &'static [&'static str] = action.platforms,
        default_timeout_ms: u64,
    }

    struct Description(action: &catalogue::Action) {
        #[serde(flatten)] summary: Summary = Summary::new(action),
        parameters_schema: Value = action.parameters_schema().clone(),
        output_schema: Value = action.output_schema().clone(),
    }
}

pub fn run(out: Output, command: &Action) -> Result<u8> {
    match command {
        Action::List => list(out)?,
        Action::Describe { name } => describe(out, name)?,
    }
    Ok(exit_codes::OK)
}

fn list(out: Output) -> Result<()> {
    let actions: Vec<Summary> = view::list(catalogue::all());
    let columns = ["action", "impact", "runs on", "undone by", "what it does"];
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

fn describe(out: Output, name: &str) -> Result<()> {
    let action = catalogue::find(name).ok_or_else(|| {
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
                "{} ms unless the playbook says otherwise",
                action.default_timeout_ms
            ),
        ),
    ]);
    for (title, schema) in [
        ("Parameters", action.parameters_schema()),
        ("Output", action.output_schema()),
    ] {
        let pretty = serde_json::to_string_pretty(schema).unwrap_or_default();
        text.push_str(&format!("\n{title} (JSON Schema):\n{pretty}\n"));
    }
    out.one(&text, &Description::new(action))
}

fn runs_on(action: &catalogue::Action) -> String {
    let place = action.runs_on.as_str();
    let platforms = action.platforms.join(", ");
    match (action.runs_on, action.opt_in) {
        (RunsOn::Coordinator, _) => place.to_owned(),
        (RunsOn::Either, _) => format!("agent ({platforms}) with `targets`, coordinator with `connection`"),
        (RunsOn::Agent, false) => format!("{place} ({platforms})"),
        (RunsOn::Agent, true) => {
            format!("{place} ({platforms}), only where `actions` of the host's own policy names it")
        }
    }
}
