//! Compiled validators, and their errors as text for people.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use jsonschema::error::{TypeKind, ValidationErrorKind};
use jsonschema::{JsonType, ValidationError, Validator};
use serde_json::Value;
use values::Kind;

use crate::host::ALLOWED_PATTERN;
use crate::net::{ADDRESS_PATTERN, parse_address};
use crate::query::{SINCE, Since};
use crate::removal::{FINGERPRINT_PATTERN, UNIT_PATTERN};
use crate::schema::{
    BASE64_PATTERN, CONTAINER_PATTERN, DURATION_PATTERN, HOST_PATTERN, NAME_PATTERN, PATH_PATTERN,
    PERCENT_PATTERN, REQUEST_PATH_PATTERN, RULESET_PATTERN, SHA256_PATTERN, SIZE_PATTERN, TIMESTAMP_PATTERN,
};
use crate::typed::{is_integer, with_cause};
use crate::units::{parse_duration, parse_size};

/// Further errors would say nothing new.
const FINDINGS_MAX: usize = 20;

/// The schemas of one action with their validators.
#[derive(Debug)]
pub(crate) struct Schemas {
    pub(crate) parameters: Value,
    pub(crate) output: Value,
    parameters_validator: Validator,
    output_validator: Validator,
}

impl Schemas {
    pub(crate) fn new(parameters: Value, output: Value) -> Schemas {
        Schemas {
            parameters_validator: compile(&parameters),
            output_validator: compile(&output),
            parameters,
            output,
        }
    }

    pub(crate) fn check_parameters(&self, parameters: &Value) -> Vec<String> {
        let mut findings = findings(&self.parameters_validator, parameters, &|error| {
            self.describe_parameter(error)
        });
        // A pattern cannot find an overflow, the 30th of February, or a bracket that is not closed.
        if findings.is_empty() {
            check_types(&self.parameters, parameters, "", &mut findings);
        }
        findings
    }

    /// Like [`Schemas::check_parameters`], but a null stands for any value.
    pub(crate) fn check_known_parameters(&self, parameters: &Value) -> Vec<String> {
        let errors = self.parameters_validator.iter_errors(parameters);
        let known = errors.filter(|error| !error.instance().is_null());
        let mut findings = Vec::from_iter(
            known
                .take(FINDINGS_MAX)
                .map(|error| self.describe_parameter(&error)),
        );
        findings.sort();
        check_types(&self.parameters, parameters, "", &mut findings);
        findings
    }

    /// The findings of the schema that `is_wanted` selects. None: the schema accepts the parameters.
    pub(crate) fn select_findings(
        &self,
        parameters: &Value,
        is_wanted: fn(&ValidationError<'_>) -> bool,
    ) -> Option<Vec<String>> {
        let mut errors = self.parameters_validator.iter_errors(parameters).peekable();
        errors.peek()?;
        let wanted = errors.filter(is_wanted).take(FINDINGS_MAX);
        let mut findings: Vec<_> = wanted.map(|error| self.describe_parameter(&error)).collect();
        findings.sort();
        Some(findings)
    }

    pub(crate) fn check_output(&self, output: &Value) -> Vec<String> {
        findings(&self.output_validator, output, &describe)
    }

    fn describe_parameter(&self, error: &ValidationError<'_>) -> String {
        let path = error.instance_path().as_str().split('/').skip(1);
        let schema = path.fold(&self.parameters, |schema, part| match part.parse::<usize>() {
            Ok(_) => &schema["items"],
            Err(_) => &schema["properties"][part],
        });
        with_cause(describe(error), schema, error.instance())
    }
}

/// Whether a value fits none of its alternatives.
pub(crate) fn is_about_alternatives(error: &ValidationError<'_>) -> bool {
    matches!(error.kind(), ValidationErrorKind::AnyOf { .. })
}

/// Whether a parameter is missing, or a field that one of several alternatives requires.
pub(crate) fn is_about_missing(error: &ValidationError<'_>) -> bool {
    let is_required =
        |error: &ValidationError<'_>| matches!(error.kind(), ValidationErrorKind::Required { .. });
    match error.kind() {
        ValidationErrorKind::AnyOf { context } => context
            .iter()
            .flatten()
            .any(|inner| is_required(inner) || is_about_missing(inner)),
        _ => is_required(error) && error.instance_path().as_str().is_empty(),
    }
}

fn compile(schema: &Value) -> Validator {
    // `options().build()` is generic, and would compile the whole library once more in this crate.
    jsonschema::draft202012::new(schema)
        // A test compiles every schema.
        .expect("every schema of the catalogue compiles")
}

fn findings(
    validator: &Validator,
    value: &Value,
    describe: &dyn Fn(&ValidationError<'_>) -> String,
) -> Vec<String> {
    if validator.is_valid(value) {
        return Vec::new();
    }
    let mut findings: Vec<String> = validator
        .iter_errors(value)
        .take(FINDINGS_MAX)
        .map(|error| describe(&error))
        .collect();
    // The order of a map's keys differs between builds.
    findings.sort();
    findings
}

/// Says what is wrong and where. It leaves out the value itself, which may be large, secret or hostile.
fn describe(error: &ValidationError<'_>) -> String {
    let place = place_of(error.instance_path().as_str());
    let what = match error.kind() {
        ValidationErrorKind::AdditionalProperties { unexpected } => {
            let names: Vec<String> = unexpected.iter().map(|name| format!("`{name}`")).collect();
            format!("unknown field{} {}", if names.len() > 1 { "s" } else { "" }, names.join(", "))
        }
        ValidationErrorKind::Required { property } => {
            format!("`{}` is missing", property.as_str().unwrap_or_default())
        }
        ValidationErrorKind::AnyOf { context } => {
            let ways: Vec<String> = context
                .iter()
                .map(|errors| errors.iter().map(describe).collect::<Vec<_>>().join(" and "))
                .collect();
            format!("fix one of these: {}", ways.join("; or "))
        }
        ValidationErrorKind::Enum { options } => {
            let options = options.as_array().into_iter().flatten().filter_map(Value::as_str);
            match Vec::from_iter(options)[..] {
                [only] => format!("must be `{only}`"),
                ref options => format!("must be one of `{}`", options.join("`, `")),
            }
        }
        ValidationErrorKind::Minimum { limit } => format!("must be at least {limit}"),
        ValidationErrorKind::Maximum { limit } => format!("must be at most {limit}"),
        ValidationErrorKind::MinLength { limit: 1 } | ValidationErrorKind::MinItems { limit: 1 } => "must not be empty".to_owned(),
        ValidationErrorKind::MaxLength { limit } => format!("must have at most {limit} characters"),
        ValidationErrorKind::MaxItems { limit } | ValidationErrorKind::MaxProperties { limit } => format!("must have at most {limit} entries"),
        ValidationErrorKind::Pattern { pattern } => match pattern.as_str() {
            ALLOWED_PATTERN => {
                "must be `coordinator`, `dns`, `programs`, or an address with or without a port, such as `10.0.9.7:22`"
                    .to_owned()
            }
            ADDRESS_PATTERN => "must be an IP address, or a network such as `203.0.113.0/24`".to_owned(),
            DURATION_PATTERN => "must be a duration such as `30s`, `5m` or `1h30m`".to_owned(),
            SIZE_PATTERN => "must be a size: a number of bytes, or text such as `200MiB`".to_owned(),
            SHA256_PATTERN => "must be a SHA-256: 64 hex digits".to_owned(),
            PATH_PATTERN => "must be an absolute path".to_owned(),
            UNIT_PATTERN => "must be a service, timer, socket or path unit, such as `miner.service`; of a template, one instance. Write a space as `\\x20`".to_owned(),
            FINGERPRINT_PATTERN => "must be a fingerprint as `ssh-keygen -l` prints it: `SHA256:` and 43 characters".to_owned(),
            CONTAINER_PATTERN => "must be the name or the id of a container".to_owned(),
            HOST_PATTERN => "must be an agent's id".to_owned(),
            NAME_PATTERN => "must be a name: 1 to 63 of a-z, 0-9, `_`, `.` and `-`".to_owned(),
            PERCENT_PATTERN => "must be a percentage from `1%` to `100%`".to_owned(),
            REQUEST_PATH_PATTERN => {
                "must be a path that begins with `/`, without spaces, `?` and `#`".to_owned()
            }
            RULESET_PATTERN => {
                "must be a set of rules: `ruleset://NAME`, or `ruleset://NAME@sha256:HEX`".to_owned()
            }
            TIMESTAMP_PATTERN => "must be a time in RFC 3339, such as `2026-01-31T12:00:00Z`".to_owned(),
            other => format!("must match {other}"),
        },
        ValidationErrorKind::Type { kind: wanted_types } => {
            let kind = match error.instance().as_ref() {
                Value::Null => "null",
                Value::Bool(_) => "a bool",
                Value::Number(_) => "a number",
                Value::String(_) => "text",
                Value::Array(_) => "a list",
                Value::Object(_) => "a map",
            };
            format!("expected {}, found {kind}", wanted(wanted_types))
        }
        _ => error.masked_with("it").to_string(),
    };
    if place.is_empty() {
        what
    } else {
        format!("`{place}`: {what}")
    }
}

/// The types that a schema accepts, as text.
fn wanted(kind: &TypeKind) -> String {
    let word = |kind: JsonType| match kind {
        JsonType::Array => "a list",
        JsonType::Boolean => "a bool",
        JsonType::Integer => "an int",
        JsonType::Null => "null",
        JsonType::Number => "a number",
        JsonType::Object => "a map",
        JsonType::String => "text",
    };
    match kind {
        TypeKind::Single(kind) => word(*kind).to_owned(),
        TypeKind::Multiple(kinds) => kinds.iter().map(word).collect::<Vec<_>>().join(" or "),
    }
}

/// `/allow/0` as people write it: `allow[0]`.
fn place_of(pointer: &str) -> String {
    let mut place = String::new();
    for part in pointer.split('/').filter(|part| !part.is_empty()) {
        if part.bytes().all(|b| b.is_ascii_digit()) {
            place.push_str(&format!("[{part}]"));
        } else {
            if !place.is_empty() {
                place.push('.');
            }
            place.push_str(&part.replace("~1", "/").replace("~0", "~"));
        }
    }
    place
}

/// Parses every typed value, at any depth, with the parser that its executor uses.
fn check_types(schema: &Value, value: &Value, pointer: &str, findings: &mut Vec<String>) {
    match value {
        _ if schema.is_null() || findings.len() >= FINDINGS_MAX => {}
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                check_types(&schema["items"], item, &format!("{pointer}/{index}"), findings);
            }
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                let schema = &schema["properties"][name];
                check_types(schema, field, &format!("{pointer}/{name}"), findings);
            }
        }
        _ => {
            let error = parse(schema, value).err();
            findings.extend(
                error.map(|error| with_cause(format!("`{}`: {error}", place_of(pointer)), schema, value)),
            );
        }
    }
}

fn parse(schema: &Value, value: &Value) -> Result<(), String> {
    let Some(text) = value.as_str() else {
        // JSON Schema takes `1.0` for an integer. The canonical spelling has no fraction.
        return match value.is_f64() && is_integer(schema) {
            true => Err("must be a whole number of at most 63 bits, written in digits".to_owned()),
            false => Ok(()),
        };
    };
    match (schema["title"].as_str(), schema["pattern"].as_str()) {
        (Some("duration"), _) => parse_duration(text).map(drop).map_err(|error| error.to_string()),
        (Some("size"), _) => parse_size(value).map(drop).map_err(|error| error.to_string()),
        (Some("timestamp"), _) => values::parse(Kind::Timestamp, text)
            .map(drop)
            .map_err(|error| error.to_string()),
        (Some(SINCE), _) => Since::parse(text).map(drop),
        (Some("glob"), _) => values::glob::parse(text).map(drop),
        (_, Some(ADDRESS_PATTERN)) => parse_address(text).map(drop),
        // The entries without a dot or a colon are words.
        (_, Some(ALLOWED_PATTERN)) if text.contains(['.', ':']) => values::peer::parse(text).map(drop),
        (_, Some(BASE64_PATTERN)) => BASE64_STANDARD
            .decode(text)
            .map(drop)
            .map_err(|_| "must be base64 with its padding; copy it from an output".to_owned()),
        _ => Ok(()),
    }
}
