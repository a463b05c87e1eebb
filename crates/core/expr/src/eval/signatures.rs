//! The names and argument types of the functions and operators.

use cel::common::ast::operators;

/// How many arguments a function takes, the one before the dot included.
pub(crate) struct Arity {
    pub(crate) least: usize,
    pub(crate) most: usize,
    /// May be written `x.f()`.
    pub(crate) member: bool,
}

const TEXT: &[&str] = &["string"];
const LIST: &[&str] = &["array"];
const MAP: &[&str] = &["object"];
const INT: &[&str] = &["integer"];
const DATE: &[&[&str]] = &[&["timestamp"], TEXT];
const CLOCK: &[&[&str]] = &[&["timestamp", "duration"], TEXT];

/// Name, least and most arguments, member, how it is written, the types that each argument can have.
type Function = (
    &'static str,
    usize,
    usize,
    bool,
    &'static str,
    &'static [&'static [&'static str]],
);

/// Sorted by name.
const FUNCTIONS: &[Function] = &[
    ("base64", 1, 1, false, "base64(text)", &[TEXT]),
    ("base64url", 1, 1, false, "base64url(text)", &[TEXT]),
    ("bool", 1, 1, false, "bool(text)", &[&["boolean", "string"]]),
    ("canonical", 2, 2, false, "canonical(\"ip\", text)", &[TEXT]),
    ("chunks", 2, 2, true, "list.chunks(size)", &[LIST, INT]),
    ("coalesce", 1, 16, false, "coalesce(a.b, default)", &[]),
    ("contains", 2, 2, true, "text.contains(text)", &[TEXT, TEXT]),
    (
        "containsIP",
        2,
        2,
        true,
        "network.containsIP(address)",
        &[TEXT, TEXT],
    ),
    ("distinct", 1, 1, true, "list.distinct()", &[LIST]),
    (
        "double",
        1,
        1,
        false,
        "double(number or text)",
        &[&["integer", "number", "string"]],
    ),
    (
        "duration",
        1,
        1,
        false,
        "duration(\"5m\")",
        &[&["duration", "string"]],
    ),
    ("endsWith", 2, 2, true, "text.endsWith(text)", &[TEXT, TEXT]),
    ("except", 2, 2, true, "list.except(list)", &[LIST, LIST]),
    ("extract", 2, 2, true, "text.extract(\"pattern\")", &[TEXT, TEXT]),
    ("flatten", 1, 1, true, "list.flatten()", &[LIST]),
    ("fromJson", 1, 1, false, "fromJson(text)", &[TEXT]),
    ("fromUnixMillis", 1, 1, false, "fromUnixMillis(int)", &[INT]),
    ("getDate", 1, 2, true, "timestamp.getDate(zone)", DATE),
    ("getDayOfMonth", 1, 2, true, "timestamp.getDayOfMonth(zone)", DATE),
    ("getDayOfWeek", 1, 2, true, "timestamp.getDayOfWeek(zone)", DATE),
    ("getDayOfYear", 1, 2, true, "timestamp.getDayOfYear(zone)", DATE),
    ("getFullYear", 1, 2, true, "timestamp.getFullYear(zone)", DATE),
    ("getHours", 1, 2, true, "timestamp.getHours(zone)", CLOCK),
    (
        "getMilliseconds",
        1,
        2,
        true,
        "timestamp.getMilliseconds(zone)",
        CLOCK,
    ),
    ("getMinutes", 1, 2, true, "timestamp.getMinutes(zone)", CLOCK),
    ("getMonth", 1, 2, true, "timestamp.getMonth(zone)", DATE),
    ("getSeconds", 1, 2, true, "timestamp.getSeconds(zone)", CLOCK),
    ("groupBy", 2, 2, true, "list.groupBy(x, key)", &[LIST]),
    ("hosts", 1, 1, true, "list.hosts()", &[LIST]),
    (
        "int",
        1,
        1,
        false,
        "int(number, text, timestamp or duration)",
        &[&["integer", "number", "string", "timestamp", "duration"]],
    ),
    ("join", 1, 2, true, "list.join(\", \")", &[LIST, TEXT]),
    ("keys", 1, 1, true, "map.keys()", &[MAP]),
    ("lowerAscii", 1, 1, true, "text.lowerAscii()", &[TEXT]),
    ("matches", 2, 2, true, "text.matches(\"pattern\")", &[TEXT, TEXT]),
    ("max", 1, 1, true, "list.max()", &[LIST]),
    ("merge", 2, 2, true, "map.merge(map)", &[MAP, MAP]),
    ("min", 1, 1, true, "list.min()", &[LIST]),
    (
        "missed",
        1,
        2,
        true,
        "[steps.a, steps.b].missed(accepted codes)",
        &[LIST, LIST],
    ),
    ("paths", 1, 1, true, "list.paths()", &[LIST]),
    (
        "pick",
        2,
        2,
        true,
        "list.pick([\"host\", \"path\"])",
        &[LIST, LIST],
    ),
    (
        "replace",
        3,
        3,
        true,
        "text.replace(old, new)",
        &[TEXT, TEXT, TEXT],
    ),
    ("sha256", 1, 1, false, "sha256(text)", &[TEXT]),
    (
        "size",
        1,
        1,
        true,
        "size(list, map or text)",
        &[&["array", "object", "string"]],
    ),
    ("sort", 1, 1, true, "list.sort()", &[LIST]),
    ("split", 2, 2, true, "text.split(\",\")", &[TEXT, TEXT]),
    ("startsWith", 2, 2, true, "text.startsWith(text)", &[TEXT, TEXT]),
    (
        "string",
        1,
        1,
        false,
        "string(value)",
        &[&["boolean", "integer", "number", "string", "timestamp", "duration"]],
    ),
    (
        "substring",
        2,
        3,
        true,
        "text.substring(from, to)",
        &[TEXT, INT, INT],
    ),
    (
        "take",
        2,
        3,
        true,
        "list.take(count, bytes)",
        &[LIST, &["integer"], &["integer"]],
    ),
    (
        "timestamp",
        1,
        1,
        false,
        "timestamp(\"2026-01-31T12:00:00Z\")",
        &[&["integer", "string", "timestamp"]],
    ),
    ("toJson", 1, 1, false, "toJson(value)", &[]),
    ("toText", 1, 1, false, "toText(value)", &[]),
    ("trim", 1, 1, true, "text.trim()", &[TEXT]),
    ("truncate", 2, 2, true, "text.truncate(length)", &[TEXT, INT]),
    (
        "unixMillis",
        1,
        1,
        false,
        "unixMillis(timestamp)",
        &[&["timestamp", "string"]],
    ),
    ("upperAscii", 1, 1, true, "text.upperAscii()", &[TEXT]),
    ("urlEncode", 1, 1, false, "urlEncode(text)", &[TEXT]),
];

/// The functions that programs below feature level 4 lack.
pub(crate) const LEVEL_4: [&str; 8] = [
    "except", "groupBy", "hosts", "keys", "missed", "paths", "pick", "toText",
];

pub(crate) fn arity(name: &str) -> Option<Arity> {
    let (_, least, most, member, ..) = FUNCTIONS.iter().find(|f| f.0 == name)?;
    Some(Arity {
        least: *least,
        most: *most,
        member: *member,
    })
}

pub(crate) fn usage(name: &str) -> &'static str {
    FUNCTIONS.iter().find(|f| f.0 == name).map_or("", |f| f.4)
}

/// The types that each argument can have, in the words of JSON Schema, the one before the dot first.
pub(crate) fn takes(name: &str) -> &'static [&'static [&'static str]] {
    FUNCTIONS.iter().find(|f| f.0 == name).map_or(&[], |f| f.5)
}

pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    FUNCTIONS.iter().map(|f| f.0)
}

pub(crate) fn is_operator(name: &str) -> bool {
    [
        operators::CONDITIONAL,
        operators::LOGICAL_AND,
        operators::LOGICAL_OR,
        operators::LOGICAL_NOT,
        operators::SUBSTRACT,
        operators::ADD,
        operators::MULTIPLY,
        operators::DIVIDE,
        operators::MODULO,
        operators::EQUALS,
        operators::NOT_EQUALS,
        operators::GREATER_EQUALS,
        operators::LESS_EQUALS,
        operators::GREATER,
        operators::LESS,
        operators::NEGATE,
        operators::INDEX,
        operators::NOT_STRICTLY_FALSE,
        operators::IN,
    ]
    .contains(&name)
}
