//! Reads a mapping's YAML, and reports every problem with its place.

use expr::Problems;
use expr::document::{Fields, Reader, Variables};
use expr::ocsf;
use expr::yaml::{Data, Node};
use expr::{Expression, Template};
use regex::Regex;
use serde_json::{Map, Value, json};

use crate::examples::Example;
use crate::{Bindings, Format, Mapping, Output, Rule, library};

const MAPPING_FIELDS: &[&str] = &[
    "mapping",
    "summary",
    "format",
    "expand_dots",
    "lower_initials",
    "indexed",
    "repeated_names",
    "relayed",
    "each",
    "incomplete",
    "let",
    "rules",
    "examples",
];
const RULE_FIELDS: &[&str] = &[
    "when",
    "match",
    "ignore",
    "inner",
    "let",
    "class",
    "techniques",
    "evidences",
    "remember",
    "unless_remembered",
    "event",
];
const EXAMPLE_FIELDS: &[&str] = &["name", "origin", "input", "events", "refused"];

impl Mapping {
    /// Compiles the text of a mapping. Its examples are run by [`Mapping::test`].
    ///
    /// # Errors
    /// Every problem of the text.
    pub fn compile(text: &str) -> Result<Mapping, Problems> {
        let (mut reader, root) = Reader::open(text, "a mapping")?;
        let mapping = mapping(&mut reader, &root);
        reader.finish(mapping)
    }
}

fn mapping(reader: &mut Reader, root: &Node) -> Option<Mapping> {
    let fields = reader.fields(root, "a mapping", MAPPING_FIELDS)?;
    let name = reader
        .required(&fields, "mapping")
        .and_then(|node| reader.name(node, "`mapping`"));
    let format = match fields
        .get("format")
        .and_then(|node| reader.one_of(node, "`format`", &["json", "syslog", "text"]))
    {
        Some("syslog") => Format::Syslog,
        Some("text") => Format::Text,
        _ => Format::Json,
    };
    let mut variables = Variables::default().with("record");
    let each = fields
        .get("each")
        .and_then(|node| reader.list_expression(node, &variables));
    let incomplete = fields
        .get("incomplete")
        .and_then(|node| reader.expression(node, &variables));
    if fields.get("each").is_some() {
        variables = variables.with("item");
    }
    let bindings = bindings(reader, &fields, &mut variables);
    let rules = reader
        .required(&fields, "rules")
        .map_or(&[][..], |node| reader.items(node, "`rules`"));
    let examples = fields
        .get("examples")
        .map_or(&[][..], |node| reader.items(node, "`examples`"));
    Some(Mapping {
        summary: text(reader, &fields, "summary").unwrap_or_default(),
        allows_repeated_names: fields
            .get("repeated_names")
            .is_some_and(|node| reader.flag(node, "`repeated_names`")),
        is_relayed: fields
            .get("relayed")
            .is_some_and(|node| reader.flag(node, "`relayed`")),
        is_indexed: fields
            .get("indexed")
            .is_some_and(|node| reader.flag(node, "`indexed`")),
        lowers_initials: fields
            .get("lower_initials")
            .is_some_and(|node| reader.flag(node, "`lower_initials`")),
        expands_dots: fields
            .get("expand_dots")
            .is_some_and(|node| reader.flag(node, "`expand_dots`")),
        rules: rules
            .iter()
            .filter_map(|node| rule(reader, node, format, variables.clone()))
            .collect(),
        examples: examples.iter().filter_map(|node| example(reader, node)).collect(),
        name: name?,
        format,
        each,
        incomplete,
        bindings,
    })
}

fn rule(reader: &mut Reader, node: &Node, format: Format, mut variables: Variables) -> Option<Rule> {
    let fields = reader.fields(node, "a rule", RULE_FIELDS)?;
    let when = fields
        .get("when")
        .and_then(|node| reader.condition(node, &variables));
    let patterns = fields
        .get("match")
        .map_or_else(Vec::new, |node| patterns(reader, node, format));
    if fields.get("match").is_some() {
        let names = patterns.iter().flat_map(Regex::capture_names).flatten();
        let groups: Map<String, Value> = names
            .map(|name| (name.to_owned(), json!({"type": "string"})))
            .collect();
        let schema = json!({"type": "object", "properties": groups, "additionalProperties": false});
        variables = variables.with_schema("match", schema);
    }
    let output = match (
        fields
            .get("ignore")
            .is_some_and(|node| reader.flag(node, "`ignore`")),
        fields.get("event"),
    ) {
        (true, None) => None,
        (true, Some(event)) => {
            reader.invalid(
                event.place,
                "a rule cannot have both `ignore` and `event`",
                "remove `ignore` or `event`",
            );
            None
        }
        (false, _) => Some(output(reader, &fields, variables)?),
    };
    Some(Rule {
        when,
        patterns,
        output,
    })
}

fn patterns(reader: &mut Reader, node: &Node, format: Format) -> Vec<Regex> {
    if format == Format::Json {
        reader.invalid(
            node.place,
            "`match` applies only to lines of text",
            "set `format: syslog` or `format: text`, or use `when`",
        );
    }
    let nodes = match &node.data {
        Data::List(nodes) if !nodes.is_empty() => nodes.as_slice(),
        _ => std::slice::from_ref(node),
    };
    nodes
        .iter()
        .filter_map(|node| reader.pattern(node, "`match`"))
        .collect()
}

fn output(reader: &mut Reader, fields: &Fields<'_>, mut variables: Variables) -> Option<Output> {
    let mut inner = Vec::new();
    if let Some(node) = fields.get("inner") {
        inner = inner_alerts(reader, node, &variables);
        variables = variables.with("inner");
    }
    let bindings = bindings(reader, fields, &mut variables);
    let class_uid = reader
        .required(fields, "class")
        .and_then(|node| class(reader, node));
    let [techniques, remember, unless_remembered] = ["techniques", "remember", "unless_remembered"]
        .map(|name| Some(optional(&reader.expression(fields.get(name)?, &variables)?)));
    let mut evidences = fields
        .get("evidences")
        .and_then(|node| reader.template(node, &variables));
    evidences.iter_mut().for_each(make_fields_optional);
    let node = reader.required(fields, "event")?;
    reader.entries(node, "`event`");
    let mut event = reader.template(node, &variables)?;
    make_fields_optional(&mut event);
    let unmapped = match &mut event {
        Template::Map(fields) => fields.remove("unmapped"),
        _ => None,
    };
    Some(Output {
        inner,
        bindings,
        class_uid: class_uid?,
        techniques,
        evidences,
        remember,
        unless_remembered,
        event,
        unmapped,
    })
}

fn inner_alerts(reader: &mut Reader, node: &Node, variables: &Variables) -> Vec<(String, Expression)> {
    let mut alerts = Vec::new();
    for (key, node) in reader.entries(node, "`inner`") {
        if library::text(&key.name).is_none() {
            let hint = expr::nearest::hint(&key.name, library::all().iter().map(|(name, _)| *name));
            reader.invalid(
                key.place,
                format!("there is no built-in mapping `{}`", key.name),
                hint,
            );
        }
        alerts.extend(
            reader
                .expression(node, variables)
                .map(|alert| (key.name.clone(), optional(&alert))),
        );
    }
    alerts
}

fn class(reader: &mut Reader, node: &Node) -> Option<u64> {
    let name = match node.data {
        Data::Int(uid) => uid.to_string(),
        _ => reader.text(node, "`class`")?,
    };
    let uid = ocsf::class_uid(&name);
    if uid.is_none() {
        let hint = match expr::nearest::nearest(&name, ocsf::CLASSES.iter().map(|(_, name)| *name)) {
            Some(near) => format!("did you mean `{near}`?"),
            None => "the classes are on https://schema.ocsf.io, written like `detection_finding`".to_owned(),
        };
        reader.problem("E0145", node.place, format!("OCSF has no class `{name}`"), hint);
    }
    uid
}

/// Reads `let`. Each name is visible to the expressions after it.
fn bindings(reader: &mut Reader, fields: &Fields<'_>, variables: &mut Variables) -> Bindings {
    let mut bindings = Vec::new();
    for (key, node) in fields
        .get("let")
        .map_or(&[][..], |node| reader.entries(node, "`let`"))
    {
        if reader.identifier(key, "a variable") && variables.contains(&key.name) {
            reader.invalid(
                key.place,
                format!("`{}` is defined already", key.name),
                "choose another name",
            );
        }
        bindings.extend(
            reader
                .expression(node, variables)
                .map(|value| (key.name.clone(), optional(&value))),
        );
        *variables = variables.clone().with(&key.name);
    }
    bindings
}

/// Makes a plain field null where the record lacks it. Nearly every field of an alert is optional.
fn optional(expression: &Expression) -> Expression {
    match expression
        .0
        .trim()
        .chars()
        .all(|c| c.is_alphanumeric() || "_.[]'\"@-".contains(c))
    {
        true => Expression(format!("coalesce({})", expression.0)),
        false => expression.clone(),
    }
}

fn make_fields_optional(template: &mut Template) {
    match template {
        Template::Expression(expression) => *expression = optional(expression),
        Template::List(items) => items.iter_mut().for_each(make_fields_optional),
        Template::Map(entries) => entries.values_mut().for_each(make_fields_optional),
        Template::Literal(_) | Template::Text(_) => {}
    }
}

fn example(reader: &mut Reader, node: &Node) -> Option<Example> {
    let fields = reader.fields(node, "an example", EXAMPLE_FIELDS)?;
    reader.required(&fields, "name")?;
    let expected = match (fields.get("events"), text(reader, &fields, "refused")) {
        (Some(events), None) => Ok(reader
            .items(events, "`events`")
            .iter()
            .map(Node::to_json)
            .collect()),
        (None, Some(reason)) => Err(reason),
        _ => {
            reader.invalid(
                node.place,
                "an example needs exactly one of `events` and `refused`",
                "`events: []` expects that the input is ignored",
            );
            return None;
        }
    };
    let input = match reader.required(&fields, "input")?.to_json() {
        Value::String(text) => text,
        record => record.to_string(),
    };
    Some(Example {
        name: text(reader, &fields, "name")?,
        origin: text(reader, &fields, "origin"),
        input,
        expected,
    })
}

fn text(reader: &mut Reader, fields: &Fields<'_>, name: &str) -> Option<String> {
    reader.text(fields.get(name)?, &format!("`{name}`"))
}
