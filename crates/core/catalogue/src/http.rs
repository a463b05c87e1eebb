//! `http.*`: systems that have an HTTP API and no action of their own.

use serde_json::{Map, Value, json};

use crate::coverage::{Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::outputs;
use crate::parameters::parameters;
use crate::schema::{
    REQUEST_PATH_PATTERN, TEXT_LENGTH_MAX, any_json, between, list, map, one_of, sha256, text,
    with_connection,
};

/// The longest body that is sent or kept as text.
const BODY_LENGTH_MAX: u64 = 64 * 1024;

pub static HTTP_CALL: Action = Action {
    name: "http.call",
    summary: "Sends a request over a named connection, with the task's key as `Idempotency-Key`.",
    success: "The other system answered with a status that `accept` names. Cordon does not know what it did.",
    example: r#"{"connection": "firewall", "method": "PUT", "path": "/block/203.0.113.9"}"#,
    levels: Levels::since(1),
    // The worst case: only the other system knows what a request does, unless its method only reads.
    impact: Impact::Configure,
    impact_if: Some((Condition::IsOneOf("method", &["GET", "HEAD"]), Impact::Observe)),
    effect: Effect::Contains(Containment {
        verb: "changed a setting in {}",
        measure: None,
        restricts: None,
        already_done: None,
        ends_processes: false,
        keeps_evidence: false,
    }),
    reach: None,
    inverse: None,
    idempotent: false,
    urgent: true,
    default_timeout_ms: 30_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Named(&[CONNECTION]),
    parameters: || with_connection(Call::schema()),
    check: None,
    output: Returns {
        // The other system's API decides on the body, as it does on every field in it.
        promise: Some(Promise {
            fields: &["json", "text"],
            if_any: &[],
            unless: &[],
        }),
        ..returns::<Response>()
    },
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `http.call`.
    pub struct Call {
        /// The method.
        method: String => one_of(&["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"]),
        /// The path beneath the connection's address, without a query, `.` and `..`.
        path: String => json!({"type": "string", "pattern": REQUEST_PATH_PATTERN, "maxLength": 4 * TEXT_LENGTH_MAX}),
        /// The query. Values are encoded for you, and null values are left out.
        query: Map<String, Value> = Map::new() => map(query_value()),
        /// The body, as JSON.
        json: Option<Value> = None => any_json(),
        /// The body, as text, instead of `json`.
        text: Option<String> = None => text(BODY_LENGTH_MAX),
        /// The body's media type. With `application/x-www-form-urlencoded`, `json` is sent as a form.
        content_type: Option<String> = None => json!({"type": "string", "pattern": "^[!-~]+/[ -~]+$", "maxLength": 255}),
        /// Statuses that mean success. Default: 200 to 299.
        accept: Vec<u16> = Vec::new() => list(between(100, 599), 64),
    }
}

outputs! {
    /// The output of `http.call`.
    #[derive(Default)]
    pub struct Response {
        status: u16 => between(100, 599),
        /// The answer's body, if it is JSON.
        json: Option<Value> => any_json(),
        /// Why `json` is missing, although the answer claims to be JSON.
        json_error: Option<String> => text(TEXT_LENGTH_MAX),
        /// The answer's body, if it is other text.
        text: Option<String> => text(BODY_LENGTH_MAX),
        /// Of the answer's whole body. Missing if the body has more than 16 MiB.
        sha256: Option<String> => sha256(),
        /// Whether `text` is only the start of the body.
        truncated: Option<bool>,
    }
}

impl Covered for Response {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(1).cut(self.truncated == Some(true))
    }
}

fn query_value() -> Value {
    json!({"type": ["string", "number", "boolean", "null"], "title": "text, number or bool", "maxLength": 4 * TEXT_LENGTH_MAX})
}
