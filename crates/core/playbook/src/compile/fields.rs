//! The known fields of each construct, and hints for unknown ones.

use std::collections::BTreeMap;

use catalogue::{parse_duration, parse_size};
use expr::Place;
use expr::nearest;
use expr::yaml::{Data, Node};

use super::Compiler;

/// The fields of one construct.
pub(super) type FieldNames = &'static [&'static str];

pub(super) const TOP: FieldNames = &[
    "playbook", "version", "info", "triggers", "inputs", "limits", "targets", "steps", "finally", "outputs",
];
pub(super) const INFO: FieldNames = &["attack", "category", "impact", "tlp", "owner", "description"];
pub(super) const INPUT: FieldNames = &[
    "type",
    "from",
    "default",
    "min",
    "max",
    "distinct",
    "pattern",
    "media",
    "max_bytes",
];
pub(super) const FIELD: FieldNames = &["type", "default", "min", "max", "distinct", "pattern"];
pub(super) const LIMITS: FieldNames = &["timeout", "max_targets", "concurrency", "lock"];
pub(super) const CONCURRENCY: FieldNames = &["key", "max", "on_conflict"];
pub(super) const LOCK: FieldNames = &["each", "on_conflict"];
pub(super) const TRIGGER: FieldNames = &[
    "event",
    "when",
    "threshold",
    "schedule",
    "time_zone",
    "catch_up",
    "submission",
    "webhook",
    "dedupe",
];
pub(super) const THRESHOLD: FieldNames = &["event", "when", "by", "at_least", "within"];
pub(super) const DEDUPE: FieldNames = &["key", "window"];
pub(super) const TARGETS: FieldNames = &["hosts", "select", "max", "allow_empty"];
pub(super) const STEP: FieldNames = &[
    "do",
    "decide",
    "score",
    "ask",
    "notify",
    "wait_event",
    "playbook",
    "loop",
    "with",
    "needs",
    "when",
    "targets",
    "foreach",
    "strategy",
    "gate",
    "retry",
    "timeout",
    "delay",
    "expect",
    "on_failure",
    "compensate",
    "probe",
];
/// The step kinds. A step has exactly one.
pub(super) const KINDS: FieldNames = &[
    "do",
    "decide",
    "score",
    "ask",
    "notify",
    "wait_event",
    "playbook",
    "loop",
];
pub(super) const FOREACH: FieldNames = &["in", "as", "max_parallel", "distinct", "host"];
pub(super) const STRATEGY: FieldNames = &["max_parallel", "canary", "waves", "soak", "fail_when", "barrier"];
pub(super) const GATE: FieldNames = &["when", "approve"];
pub(super) const APPROVE: FieldNames = &["roles", "quorum", "expires", "on_expiry", "escalate_to", "not"];
pub(super) const RETRY: FieldNames = &["max", "initial", "factor", "max_delay", "jitter", "when"];
pub(super) const TIMEOUT: FieldNames = &["queue", "attempt", "total", "heartbeat"];
pub(super) const ON_FAILURE: FieldNames = &["compensate", "notify"];
pub(super) const COMPENSATE: FieldNames = &["do", "with"];
pub(super) const PROBE: FieldNames = &["do", "with", "expect"];
pub(super) const RULE: FieldNames = &["when", "set", "else"];
pub(super) const SCORE_RULE: FieldNames = &["add", "when", "note"];
pub(super) const ASK: FieldNames = &["roles", "expires", "form", "text"];
pub(super) const NOTIFY: FieldNames = &["to", "severity", "text"];
pub(super) const WAIT_EVENT: FieldNames = &["event", "when", "expires"];
pub(super) const SUB_PLAYBOOK: FieldNames = &["name", "version", "wait", "max_depth"];
pub(super) const LOOP: FieldNames = &["while", "max", "body"];
pub(super) const LOOP_STEP: FieldNames = &["loop", "needs", "when"];

pub(super) type Fields<'a> = BTreeMap<&'a str, &'a Node>;

impl Compiler {
    /// Reads the fields of a map, and reports each unknown one.
    pub(super) fn fields<'a>(&mut self, node: &'a Node, what: &str, known: FieldNames) -> Option<Fields<'a>> {
        let Data::Map(entries) = &node.data else {
            self.problem(
                "E0101",
                node.place,
                format!("{what} must be a map, but is {}", node.kind()),
                "write `name: value` lines",
            );
            return None;
        };
        let mut fields = Fields::new();
        for (key, value) in entries {
            let name = key.name.as_str();
            if known.contains(&name) {
                fields.insert(name, value);
            } else {
                let hint = nearest::hint(name, known.iter().copied());
                self.problem("E0102", key.place, format!("{what} has no field `{name}`"), hint);
            }
        }
        Some(fields)
    }

    pub(super) fn text(&mut self, node: &Node, what: &str) -> Option<String> {
        match &node.data {
            Data::Text(text) => Some(text.clone()),
            _ => {
                let hint = match &node.data {
                    Data::List(_) | Data::Map(_) => "write one value",
                    _ => "put it in quotes",
                };
                self.problem(
                    "E0104",
                    node.place,
                    format!("{what} must be text, but is {}", node.kind()),
                    hint,
                );
                None
            }
        }
    }

    pub(super) fn count(&mut self, node: &Node, what: &str, least: u32, most: u32) -> Option<u32> {
        let number = match node.data {
            Data::Int(int) => u32::try_from(int).ok().filter(|n| (least..=most).contains(n)),
            _ => None,
        };
        if number.is_none() {
            self.problem(
                "E0104",
                node.place,
                format!("{what} must be an integer from {least} to {most}"),
                match &node.data {
                    Data::Text(text) if text.trim().parse::<u32>().is_ok() => "write it without quotes",
                    _ => "",
                },
            );
        }
        number
    }

    pub(super) fn number(&mut self, node: &Node, what: &str) -> Option<f64> {
        match node.data {
            Data::Int(int) => Some(int as f64),
            Data::Float(float) if float.is_finite() => Some(float),
            // Bounds of sizes and durations may be written in their units.
            Data::Text(ref text) => match parse_size(&serde_json::Value::String(text.clone())) {
                Ok(bytes) => Some(bytes as f64),
                Err(_) => self.bad_number(node.place, what),
            },
            _ => self.bad_number(node.place, what),
        }
    }

    /// Reads a size, in bytes.
    pub(super) fn size(&mut self, node: &Node, what: &str) -> Option<u64> {
        match parse_size(&node.to_json()) {
            Ok(bytes) => Some(bytes),
            Err(why) => {
                self.problem(
                    "E0104",
                    node.place,
                    format!("{what}: {why}"),
                    "write it as in 4096, 64KiB or 50MiB",
                );
                None
            }
        }
    }

    fn bad_number(&mut self, place: Place, what: &str) -> Option<f64> {
        self.problem("E0104", place, format!("{what} must be a number"), "");
        None
    }

    pub(super) fn flag(&mut self, node: &Node, what: &str) -> bool {
        match node.data {
            Data::Bool(flag) => flag,
            _ => {
                self.problem("E0104", node.place, format!("{what} must be true or false"), "");
                false
            }
        }
    }

    /// Reads a timeout, which must not be zero.
    pub(super) fn deadline(&mut self, node: &Node, what: &str) -> Option<u64> {
        let ms = self.duration(node, what)?;
        if ms == 0 {
            let message = format!("{what} must be longer than zero");
            self.problem("E0106", node.place, message, "leave it out for the default");
            return None;
        }
        Some(ms)
    }

    /// Reads a duration, in milliseconds.
    pub(super) fn duration(&mut self, node: &Node, what: &str) -> Option<u64> {
        let parsed = match &node.data {
            Data::Text(text) => parse_duration(text).map_err(|error| error.to_string()),
            _ => Err(format!("{what} must be a duration, but is {}", node.kind())),
        };
        match parsed {
            Ok(ms) => Some(ms),
            Err(message) => {
                self.problem(
                    "E0106",
                    node.place,
                    format!("{what}: {message}"),
                    "write it as in 30s, 5m, 24h or 1h30m",
                );
                None
            }
        }
    }

    /// `[a-z][a-z0-9_]{0,62}`.
    pub(super) fn identifier(&mut self, name: &str, place: Place, what: &str) -> bool {
        let valid = name.len() <= 63
            && name.bytes().next().is_some_and(|b| b.is_ascii_lowercase())
            && name
                .bytes()
                .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_')
            && !name.starts_with(expr::eval::HERE_PREFIX);
        if !valid {
            self.problem(
                "E0107",
                place,
                format!("`{name}` cannot be the name of {what}"),
                "1 to 63 of a-z, 0-9 and _, a letter first; names that begin with `here_` are reserved",
            );
        }
        valid
    }
}
