//! Makes the reference pages of actions and tables, and checks that they are up to date.

use catalogue::schema::parameters_of;
use catalogue::{Action, RunsOn, all, format_duration};
use serde_json::Value;

#[test]
fn actions_are_on_their_page() {
    let mut text = "\n## All actions\n| action | impact | what it does |\n|---|---|---|\n".to_owned();
    for action in all() {
        text += &format!(
            "| {} | {} | {} |\n",
            link(action.name),
            action.impact.as_str(),
            action.summary
        );
    }
    for (title, about, schema) in shared_types() {
        text += &format!("\n## {title}\n{about}\n{}", table("field", schema));
    }
    text.extend(all().iter().copied().map(section));
    check_page("actions.md", &text);
}

#[test]
fn tables_are_on_their_page() {
    let mut expected = String::new();
    for table in catalogue::table::all() {
        expected += &format!("\n## {}\n{}\n", table.name, table.summary);
        let (extras, others): (Vec<&str>, Vec<&str>) = table
            .takes
            .iter()
            .partition(|name| catalogue::query::INCLUDE.contains(name));
        for (label, names) in [("It takes", others), ("`include` can have", extras)] {
            if !names.is_empty() {
                expected += &format!("{label} `{}`.\n", names.join("`, `"));
            }
        }
        expected += "\n| column | type | meaning |\n|---|---|---|\n";
        for column in table.columns {
            let (name, kind, about) = (
                column.name,
                column.kind.as_str(),
                column.about.replace('|', "\\|"),
            );
            let bold = if column.is_default { "**" } else { "" };
            let optional = if column.is_optional { "?" } else { "" };
            expected += &format!("| {bold}`{name}`{bold} | {kind}{optional} | {about} |\n");
        }
    }
    check_page("tables.md", &expected);
}

/// Compares the part of a page that follows its comment, or with `UPDATE` writes it.
#[allow(clippy::disallowed_methods, reason = "the test keeps a page up to date")]
fn check_page(name: &str, generated: &str) {
    let path = format!("{}/../../../docs/reference/{name}", env!("CARGO_MANIFEST_DIR"));
    let page = std::fs::read_to_string(&path).expect("the page");
    let (head, rest) = page.split_once("-->\n").expect("the comment");
    match std::env::var_os("UPDATE") {
        Some(_) => std::fs::write(path, format!("{head}-->\n{generated}")).expect("written"),
        None => assert!(
            rest == generated,
            "docs/reference/{name} is out of date: run this test with UPDATE=1"
        ),
    }
}

fn section(action: &Action) -> String {
    let mut text = format!("\n## {}\n{}\n\n", action.name, action.summary);
    let place = match action.runs_on {
        RunsOn::Agent if action.is_opt_in() => "hosts whose policy names it",
        RunsOn::Agent => "hosts",
        RunsOn::Coordinator => "the coordinator",
        RunsOn::Either => "[hosts, or over a connection](#on-hosts-or-over-a-connection)",
    };
    let (impact, timeout) = (action.impact.as_str(), format_duration(action.default_timeout_ms));
    text += &format!("Impact: `{impact}`. Runs on {place}. Default timeout: `{timeout}`.");
    text.extend(
        action
            .inverse
            .map(|inverse| format!(" Undone by {}.", link(inverse))),
    );
    text.extend((!action.idempotent).then_some(" Not idempotent."));
    text += &format!(
        "\n\n**Succeeded means:** {}\n\n```yaml\ndo: {}\n",
        action.success, action.name
    );
    text.extend((action.runs_on != RunsOn::Coordinator).then_some("targets: web\n"));
    let example = action.example();
    let example = example.as_object().expect("a map");
    text.extend((!example.is_empty()).then_some("with:\n"));
    text.extend(example.iter().map(|(name, value)| format!("  {name}: {value}\n")));
    text += "```\n";
    let parameters = action.parameters_schema();
    text += &table("parameter", parameters);
    if let Some(ways) = parameters["anyOf"].as_array() {
        let names = |way: &Value| {
            let names = way["required"].as_array().expect("a list").iter();
            Vec::from_iter(names.filter_map(Value::as_str)).join("` with `")
        };
        text += &format!(
            "\nGive at least one of: `{}`.\n",
            Vec::from_iter(ways.iter().map(names)).join("`; `")
        );
    }
    text + &table("output", action.output_schema())
}

/// Objects that many actions have. The page shows their fields once.
fn shared_types() -> [(&'static str, &'static str, &'static Value); 3] {
    let output = |name| &catalogue::find(name).expect("an action").output_schema()["properties"];
    [
        (
            "Gap",
            "Something that an action did not read.",
            &output("file.find")["errors"]["items"],
        ),
        (
            "Whole list",
            "Evidence with a list that is too long for an answer.",
            &output("file.find")["whole_list"],
        ),
        (
            "Event",
            "An event in [OCSF](https://schema.ocsf.io). It may have further fields.",
            &output("events.search")["events"]["items"],
        ),
    ]
}

/// A link to the place that shows the fields of this object, if another does.
fn shown_elsewhere(object: &Value) -> Option<String> {
    let fields = object["properties"].as_object()?;
    let has_columns = |table: &&catalogue::table::Table| {
        table
            .columns
            .iter()
            .all(|column| fields.contains_key(column.name))
    };
    if catalogue::table::all().iter().any(has_columns) {
        return Some("[row](tables.md)".to_owned());
    }
    if object["type"][0] == "string" {
        return Some(format!(
            "[{}](#file-names-and-sizes)",
            object["title"].as_str().unwrap_or("path")
        ));
    }
    let (title, ..) = shared_types()
        .into_iter()
        .find(|(.., shared)| shared["properties"] == object["properties"])?;
    let title = title.to_lowercase();
    Some(format!("[{title}](#{})", title.replace(' ', "-")))
}

fn table(heading: &str, object: &Value) -> String {
    match rows("", object).as_str() {
        "" => String::new(),
        rows => format!("\n| {heading} | type | meaning |\n|---|---|---|\n{rows}"),
    }
}

fn rows(prefix: &str, object: &Value) -> String {
    let mut text = String::new();
    for field in parameters_of(object) {
        let schema = &object["properties"][&field.name];
        let name = format!("{prefix}{}", field.name);
        let (inner, list_of, brackets) = match schema.get("items") {
            Some(items) => (items, "list of ", "[]"),
            None => (schema, "", ""),
        };
        let (kind, nested) = match shown_elsewhere(inner) {
            Some(link) => (format!("{list_of}{link}"), String::new()),
            None => (
                field.kind.replace('"', "`"),
                rows(&format!("{name}{brackets}."), inner),
            ),
        };
        let bold = if field.required { "**" } else { "" };
        let about = field.description.replace('|', "\\|");
        text += &format!("| {bold}`{name}`{bold} | {kind} | {about} |\n{nested}");
    }
    text
}

fn link(action: &str) -> String {
    format!("[`{action}`](#{})", action.replace('.', ""))
}
