//! Building blocks of the schemas: limited texts, paths, lists, closed objects.

use serde_json::{Map, Value, json};

use crate::output::{Schema, WholeList};

/// The longest path that Linux takes.
pub(crate) const PATH_LENGTH_MAX: u64 = 4096;
/// The most entries in one list of an output, where `truncated` says that there were more, or of a parameter.
pub const LISTING_LENGTH_MAX: u64 = 10_000;
/// The longest free text, e.g. a reason or an error.
pub(crate) const TEXT_LENGTH_MAX: u64 = 1_024;
/// The longest text of YARA rules in parameters, which are part of the replicated log. A longer text is evidence, and
/// the parameter has its hash.
pub(crate) const RULES_LENGTH_MAX: u64 = 256 * 1024;
/// The form of a `duration`. `parse_duration` also refuses an overflow and a repeated unit.
pub const DURATION_PATTERN: &str = "^([0-9]{1,12}(ms|s|m|h|d)){1,5}$";
/// The form of a `size`.
pub const SIZE_PATTERN: &str = "^[0-9]{1,15}(B|KiB|MiB|GiB|TiB|KB|MB|GB|TB|kB)?$";
/// A SHA-256 in lower-case hex.
pub const SHA256_PATTERN: &str = "^[0-9a-f]{64}$";
/// An absolute path.
pub(crate) const PATH_PATTERN: &str = "^/[^\\x00]*$";
/// The characters of base64.
pub(crate) const BASE64_PATTERN: &str = "^[A-Za-z0-9+/]*={0,2}$";
/// An agent's id.
pub(crate) const HOST_PATTERN: &str = "^[a-z0-9-]{1,63}$";
/// A time in RFC 3339.
pub(crate) const TIMESTAMP_PATTERN: &str =
    "^[0-9]{4}-[0-9]{2}-[0-9]{2}[Tt ][0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?([Zz]|[+-][0-9]{2}:[0-9]{2})$";
/// A rule set that the cluster keeps, by name, optionally with the beginning of its SHA-256.
pub(crate) const RULESET_PATTERN: &str = "^ruleset://[a-z0-9][a-z0-9._-]{0,62}(@sha256:[0-9a-f]{4,64})?$";
/// A percentage.
pub(crate) const PERCENT_PATTERN: &str = "^([1-9][0-9]?|100)%$";
/// A name that the configuration gives: a connection, a provider, a log.
pub(crate) const NAME_PATTERN: &str = "^[a-z0-9][a-z0-9_.-]{0,62}$";
/// A path beneath the address of a connection, without a query.
pub const REQUEST_PATH_PATTERN: &str = "^/[^\\x00-\\x20\\x7f#?]*$";
/// The name or the id of a container.
pub(crate) const CONTAINER_PATTERN: &str = "^[A-Za-z0-9][A-Za-z0-9_./-]{0,380}$";
/// The most entries in a map with free keys.
pub(crate) const MAP_LENGTH_MAX: u64 = 256;

/// A parameter as `action describe` shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    /// Its name.
    pub name: String,
    /// Its type as text, e.g. `list of path`, `duration`.
    pub kind: String,
    /// Whether it must be given.
    pub required: bool,
    /// One or two sentences.
    pub description: String,
}

/// A closed object. `properties` is an object of schemas.
pub(crate) fn object(properties: Value, required: &[&str]) -> Value {
    json!({
        "type": "object",
        "properties": properties,
        "required": required,
        "additionalProperties": false,
    })
}

/// Whether a schema, or that of a field or an item at any depth, has this title.
pub(crate) fn has_title_within(schema: &Value, title: &str) -> bool {
    let fields = schema["properties"]
        .as_object()
        .into_iter()
        .flat_map(|fields| fields.values());
    schema["title"] == title
        || fields
            .chain(schema.get("items"))
            .any(|inner| has_title_within(inner, title))
}

/// An object that must have all the fields of at least one of these ways.
pub(crate) fn any_of(mut object: Value, ways: &[&[&str]]) -> Value {
    object["anyOf"] = ways.iter().map(|way| json!({"required": way})).collect();
    object
}

/// Parameters with a required [`connection`] before them. The connection that reads them does not need its own name.
pub(crate) fn with_connection(mut object: Value) -> Value {
    if let Value::Object(properties) = &mut object["properties"] {
        properties.shift_insert(0, crate::CONNECTION.into(), connection());
    }
    if let Value::Array(required) = &mut object["required"] {
        required.insert(0, crate::CONNECTION.into());
    }
    object
}

/// A list of at most `length_max` items.
pub(crate) fn list(items: Value, length_max: u64) -> Value {
    json!({"type": "array", "items": items, "maxItems": length_max})
}

/// A list of parameters with at least one item. It takes any listing of an output.
pub(crate) fn some(items: Value) -> Value {
    json!({"type": "array", "items": items, "minItems": 1, "maxItems": LISTING_LENGTH_MAX})
}

/// A listing in an output.
pub(crate) fn listing(items: Value) -> Value {
    list(items, LISTING_LENGTH_MAX)
}

/// Free text.
pub(crate) fn text(length_max: u64) -> Value {
    json!({"type": "string", "maxLength": length_max})
}

/// Free text that is not empty.
pub(crate) fn filled_text(length_max: u64) -> Value {
    json!({"type": "string", "minLength": 1, "maxLength": length_max})
}

/// A short code for programs, e.g. `permission_denied`.
pub(crate) fn code() -> Value {
    json!({"type": "string", "pattern": "^[a-z][a-z0-9_]{0,62}$"})
}

/// An absolute path in parameters.
pub(crate) fn path() -> Value {
    json!({"type": "string", "title": "path", "pattern": PATH_PATTERN, "maxLength": PATH_LENGTH_MAX})
}

/// A file in parameters: a path, or a map from an output, for a name that is not UTF-8.
pub(crate) fn given_file() -> Value {
    let mut schema = object(
        json!({"path": found_path(), "path_base64": path_base64()}),
        &["path"],
    );
    schema["title"] = "path".into();
    schema["type"] = json!(["string", "object"]);
    schema["pattern"] = PATH_PATTERN.into();
    schema["maxLength"] = PATH_LENGTH_MAX.into();
    schema
}

/// Whether a task fails if something that it names cannot be read.
pub(crate) fn missing() -> Value {
    about(
        crate::Missing::schema(),
        "What happens if something that you name does not exist, may not be read, or is outside of the host's policy. `fail` (default): the task fails with `incomplete`. `allow`: the output lists it, and the playbook decides.",
    )
}

/// Whether a task asks for the files that a host keeps secret.
pub(crate) fn secrets() -> Value {
    about(
        boolean(),
        "Also read secret files, such as keys. On a host that demands signatures, the task then waits for them; without this, `skipped` lists such files as `secret`. Default: false.",
    )
}

/// The container in which a task looks.
pub(crate) fn container() -> Value {
    about(
        json!({"type": "string", "pattern": CONTAINER_PATTERN}),
        "Look in this container instead of the host: its name, the beginning of its id, or `NAMESPACE/POD[/CONTAINER]`. Paths are as the container sees them.",
    )
}

/// The field `whole_list` of an output.
pub(crate) fn whole_list() -> Value {
    about(
        WholeList::schema(),
        "Only if the list is too long for an answer: the evidence that has the whole list, one JSON object a line.",
    )
}

/// The field `truncated` of an output.
pub(crate) fn truncated() -> Value {
    about(boolean(), "Whether something is missing from this answer.")
}

/// The field `copies` of new evidence.
pub(crate) fn copies() -> Value {
    about(between(0, 1_000), "How many coordinators have stored it.")
}

/// A path in an output. If it is not UTF-8 it is escaped here, and exact in `path_base64`. An escape takes up to four
/// characters for a byte.
pub(crate) fn found_path() -> Value {
    text(4 * PATH_LENGTH_MAX)
}

/// The exact bytes of a path that is not UTF-8.
pub(crate) fn path_base64() -> Value {
    json!({"type": "string", "pattern": BASE64_PATTERN, "maxLength": 2 * PATH_LENGTH_MAX})
}

/// The planner leaves such a parameter out when it is empty.
pub(crate) fn or_empty(mut schema: Value) -> Value {
    schema["emptyMeansAbsent"] = true.into();
    schema
}

/// A shell-like pattern.
pub(crate) fn glob() -> Value {
    json!({"type": "string", "title": "glob", "minLength": 1, "maxLength": PATH_LENGTH_MAX})
}

/// At least one such pattern.
pub(crate) fn globs() -> Value {
    json!({"type": "array", "items": glob(), "minItems": 1, "maxItems": values::glob::GLOBS_MAX})
}

/// 64 lower-case hex digits.
pub(crate) fn sha256() -> Value {
    json!({"type": "string", "title": "sha256", "pattern": SHA256_PATTERN})
}

/// Text that gets the canonical spelling of this type if it parses as one.
pub(crate) fn typed_text(kind: values::Kind, length_max: u64) -> Value {
    json!({"type": "string", "title": kind.name(), "maxLength": length_max})
}

/// `30s`, `5m`, `1h30m`.
pub(crate) fn duration() -> Value {
    json!({"type": "string", "title": "duration", "pattern": DURATION_PATTERN})
}

/// A number of bytes, or text such as `200MiB`.
pub(crate) fn size() -> Value {
    json!({
        "title": "size",
        "type": ["integer", "string"],
        "minimum": 0,
        "maximum": i64::MAX,
        "pattern": SIZE_PATTERN,
    })
}

/// A number that is not negative and fits CEL's int.
pub(crate) fn count() -> Value {
    json!({"type": "integer", "minimum": 0, "maximum": i64::MAX})
}

/// A whole number within limits.
pub(crate) fn between(min: i64, max: i64) -> Value {
    json!({"type": "integer", "minimum": min, "maximum": max})
}

/// A process id of Linux.
pub(crate) fn pid() -> Value {
    between(0, 4_194_304)
}

/// An agent's id.
pub(crate) fn host() -> Value {
    json!({"type": "string", "title": "host", "pattern": HOST_PATTERN})
}

/// A time in RFC 3339.
pub(crate) fn timestamp() -> Value {
    json!({"type": "string", "title": "timestamp", "pattern": TIMESTAMP_PATTERN})
}

/// Evidence, by its SHA-256.
pub(crate) fn artifact() -> Value {
    json!({"type": "string", "title": "artifact", "pattern": SHA256_PATTERN})
}

/// Rules that the cluster keeps: `ruleset://NAME`, or `ruleset://NAME@sha256:HEX`.
pub(crate) fn ruleset() -> Value {
    json!({"type": "string", "title": "ruleset", "pattern": RULESET_PATTERN})
}

/// `30%`.
pub(crate) fn percent() -> Value {
    json!({"type": "string", "title": "percent", "pattern": PERCENT_PATTERN})
}

/// A name from the configuration.
pub(crate) fn name() -> Value {
    json!({"type": "string", "title": "name", "pattern": NAME_PATTERN})
}

/// The name of a connection to another system. Its address and secrets are only in the coordinators' configuration.
pub(crate) fn connection() -> Value {
    about(
        name(),
        "The name of a connection in the coordinators' configuration.",
    )
}

/// A condition in CEL over `event`, `inputs` and `config`. It must be written out in the playbook. No expression can
/// compute it, so text from a host or a message never becomes code.
pub(crate) fn condition() -> Value {
    json!({"type": "string", "title": "condition", "minLength": 1, "maxLength": 4 * TEXT_LENGTH_MAX})
}

/// Whether a parameter with this schema is the condition of a search.
pub fn is_condition(schema: &Value) -> bool {
    schema["title"] == "condition"
}

/// An event in OCSF (<https://schema.ocsf.io>). It may have further fields, because there are many classes and
/// extensions. The fields that every event has, and those that playbooks read most, have types.
pub(crate) fn ocsf() -> Value {
    let open = |properties: Value| json!({"type": "object", "title": "ocsf", "properties": properties});
    let user = || {
        open(
            json!({"name": text(TEXT_LENGTH_MAX), "uid": text(256), "email_addr": text(320), "domain": text(253)}),
        )
    };
    let endpoint =
        || open(json!({"ip": text(64), "port": between(0, 65_535), "hostname": text(253), "uid": text(256)}));
    let mut event = open(json!({
        "class_uid": count(),
        "activity_id": count(),
        "severity_id": between(0, 99),
        "status_id": between(0, 99),
        "time": {"type": "integer", "description": "Milliseconds since 1970."},
        "message": text(64 * TEXT_LENGTH_MAX),
        "user": user(),
        "actor": open(json!({"user": user()})),
        "device": open(json!({"uid": text(256), "hostname": text(253), "ip": text(64)})),
        "src_endpoint": endpoint(),
        "dst_endpoint": endpoint(),
        "finding_info": open(json!({"uid": text(256), "title": text(TEXT_LENGTH_MAX)})),
    }));
    event["required"] = json!(["class_uid", "time"]);
    event
}

/// Any JSON.
pub(crate) fn any_json() -> Value {
    json!({"title": "json"})
}

/// A map from text to such values.
pub(crate) fn map(values: Value) -> Value {
    json!({"type": "object", "title": format!("map of {}", type_name(&values)), "additionalProperties": values, "maxProperties": MAP_LENGTH_MAX})
}

/// true or false.
pub(crate) fn boolean() -> Value {
    json!({"type": "boolean"})
}

/// One of these texts.
pub(crate) fn one_of(options: &[&str]) -> Value {
    json!({"type": "string", "enum": options})
}

/// The schema with a description.
pub(crate) fn about(mut schema: Value, description: &str) -> Value {
    if let Some(schema) = schema.as_object_mut() {
        schema.insert("description".into(), description.into());
    }
    schema
}

/// The parameters of an object's schema, required ones first.
pub fn parameters_of(schema: &Value) -> Vec<Parameter> {
    let none = Map::new();
    let properties = schema["properties"].as_object().unwrap_or(&none);
    let required = |name: &str| {
        schema["required"]
            .as_array()
            .is_some_and(|names| names.iter().any(|n| n == name))
    };
    let mut parameters: Vec<Parameter> = properties
        .iter()
        .map(|(name, property)| Parameter {
            name: name.clone(),
            kind: type_name(property),
            required: required(name),
            description: property["description"].as_str().unwrap_or_default().to_owned(),
        })
        .collect();
    parameters.sort_by(|a, b| (!a.required, &a.name).cmp(&(!b.required, &b.name)));
    parameters
}

/// The type of a schema, as text.
fn type_name(schema: &Value) -> String {
    if let Some(title) = schema["title"].as_str() {
        return title.to_owned();
    }
    if let Some(options) = schema["enum"].as_array() {
        let options: Vec<String> = options.iter().map(Value::to_string).collect();
        return options.join(" or ");
    }
    match schema["type"].as_str() {
        Some("array") => format!("list of {}", type_name(&schema["items"])),
        Some("object") => "map".to_owned(),
        Some("string") => "text".to_owned(),
        Some("integer") => "int".to_owned(),
        Some("number") => "number".to_owned(),
        Some("boolean") => "bool".to_owned(),
        Some(other) => other.to_owned(),
        None => "any".to_owned(),
    }
}
