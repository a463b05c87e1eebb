//! The fields of an integration: their names for the compiler, and their JSON Schema for editors.
//!
//! The schema refuses unknown fields, missing fields and values of the wrong type. Expressions, and which fields go
//! together, are left to the compiler.

use expr::schema::{
    IDENTIFIER, Value, anything, bare_expression, count, document, duration, either, flag, list, map_of,
    named, pattern, refer, text, word,
};
use serde_json::{Map, json};

use crate::contract::{Contract, PREFLIGHT};

pub(super) const CALLS_PER_MINUTE_MAX: u32 = 1_000_000;
pub(super) const CALLS_PER_DAY_MAX: u32 = 100_000_000;
/// The pages of one request.
pub(super) const PAGES_MAX: u32 = 10_000;
pub(super) const METHODS: &[&str] = &["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"];
pub(super) const ANSWERS: &[&str] = &["json", "text", "xml", "file"];
/// A session is text, so it is never a file.
const SESSION_ANSWERS: &[&str] = &["json", "text", "xml"];
pub(super) const IMPACTS: &[&str] = &["observe", "collect", "contain", "destroy"];

/// The format of integrations as JSON Schema, draft 2020-12.
pub fn schema() -> Value {
    let definitions =
        json!({"step": step(), "session_step": session_step(), "errors": list(rule(), 0), "field": field()});
    document("Cordon integration", top(), definitions)
}

expr::constructs! {
    TOP, top, required ["integration", "summary"] {
        "integration": "The integration's name. A connection names it as its `kind`." => name(),
        "summary": "One line for people." => text(),
        "tried_against": "Where the examples come from." => text(),
        "instructions": "What to prepare in the other system. `cordon connection add` prints it." => text(),
        "calls_per_minute": "The most requests a minute over one connection." => count(CALLS_PER_MINUTE_MAX),
        "connection": "The keys that `cordon connection add` asks for. Default: `url` and `token_file`."
            => map_of(setting()),
        "settings": "The values of the connection's `settings`." => named(setting()),
        "secrets": "The texts of the connection's `secret_files`." => named(secret()),
        "headers": "Headers for every request but `login`." => map(),
        "errors": "Error rules for every response." => refer("errors"),
        "error_message": "The server's own words for an error, as in `${response.json.message}`." => anything(),
        "login": "A request whose `result` other requests read as `secrets.session`." => refer("session_step"),
        "logout": "A request that is sent at the end of each call." => refer("session_step"),
        "preflight": "The daily test of the connection. It must change nothing." => provided(PREFLIGHT),
        "actions": "The actions that the integration provides, by name." => actions(),
        "alerts": "What a connection can poll for alerts, by name." => named(alert_source()),
        "read_back": "How to find out whether a measure still holds, by the action that begins it." => map_of(action()),
        "devices": "A pattern for the names of the only devices that it can isolate." => text(),
        "examples": "Its tests, by name." => map_of(example()),
    }
    SETTING, setting, required ["about"] {
        "about": "What the value is, for whoever sets up a connection." => text(),
        "optional": "Whether a connection may leave it out." => flag(),
        "default": "The value to use if none is given." => anything(),
    }
    SECRET, secret, required ["about"] {
        "about": "What the secret is, for whoever sets up a connection." => text(),
        "optional": "Whether a connection may leave it out." => flag(),
    }
    ACTION, action, required ["steps"] {
        "steps": "The steps, by name. They run in their order." => named(refer("step")),
        "output": "The action's output. Fields that are null are left out." => anything(),
        "warning": "What a plan tells people about the action." => text(),
        "calls_per_day": "For `identity.activity`: how many calls the provider's quotas allow in a day. The watch takes a quarter."
            => count(CALLS_PER_DAY_MAX),
    }
    CUSTOM_ACTION, custom_action, required ["summary", "impact"] {
        "summary": "One line for people." => text(),
        "success": "What is certain when the action has succeeded." => text(),
        "warning": "What a plan tells people about the action." => text(),
        "impact": "How grave the action is. Its requests may make it count as more." => word_in_any_case(IMPACTS),
        "parameters": "The parameters, by name. Steps read them in `with`." => named(refer("field")),
        "returns": "The fields of the output, by name." => named(refer("field")),
        "acts_on": "The kind of thing that the action changes, with the parameters that name it." => acts_on(),
        "inverse": "The action of this file that undoes it." => text(),
        "already_done": "The field of the output that is true if a call changed nothing." => text(),
        "idempotent": "Whether doing it twice is the same as doing it once. Default: true." => flag(),
        "timeout": "How long an attempt may take, unless the playbook says otherwise. Default: `2m`." => duration(),
        "steps": "The steps, by name. They run in their order." => named(refer("step")),
        "output": "The action's output. Fields that are null are left out." => anything(),
        "program": "In place of `steps`: a program that hosts run." => program(),
    }
    PROGRAM, program, required ["command", "hosts"] {
        "command": "Its absolute path and its arguments, each fixed or `${with.NAME}`." => list(text(), 1),
        "hosts": "The ids of the hosts that run it." => list(text(), 1),
        "accept": "The exit codes that mean success. Default: 0." => list(json!({"type": "integer"}), 1),
    }
    FIELD, field, required ["type"] {
        "type": "Such as `string`, `int` or `list<ip>`." => text(),
        "about": "What it is, for people." => text(),
        "optional": "Whether it may be missing." => flag(),
        "default": "The value of a parameter that is not given." => anything(),
        "pattern": "A pattern that a `string` must match." => text(),
        "one_of": "The only values that it may have." => list(anything(), 1),
        "min": "The lowest `int`." => json!({"type": "integer"}),
        "max": "The highest `int`." => json!({"type": "integer"}),
        "fields": "The fields of an `object`, by name." => named(refer("field")),
    }
    ACTS_ON, acts_on, required [] {
        "host": "A host. Its scope, its labels and the caps on hosts apply." => names(),
        "account": "An account. Protected accounts and the caps on accounts apply." => names(),
        "mailbox": "A mailbox. The caps on mailboxes apply." => names(),
        "address": "An address or a network. The caps on addresses apply." => names(),
        "resource": "Anything else. It counts like a host that is in nobody's scope." => names(),
    }
    ALERT_SOURCE, alert_source, required ["mapping", "steps", "output"] {
        "mapping": "The mapping that turns each alert into events." => name(),
        "every": "The pause between two polls. Default: `1m`." => duration(),
        "overlap": "How far each poll reaches back, for alerts that appear late. Default: `15m`." => duration(),
        "steps": "The steps, by name. They run in their order." => named(refer("step")),
        "output": "The alerts, each with its `id` and its `record`." => anything(),
        "acknowledge": "The steps that tell a queue that its alerts are stored." => action(),
    }
    STEP, step, required [] {
        "when": "Skips the step unless this condition holds." => bare_expression(),
        "foreach": "Repeats the step for each item of a list." => foreach(),
        "fail": "Ends the action with an error, instead of making a request." => fail(),
        "result": "The value of `steps.NAME`. Default: `response.json`." => anything(),
        "method": "The request's method." => word_in_any_case(METHODS),
        "path": "Appended to the connection's `url`. Each `${...}` is percent-encoded." => pattern("^/"),
        "query": "The parameters of the URL. Null leaves one out." => map(),
        "headers": "The request's headers. Null leaves one out." => map(),
        "json": "A body of JSON." => anything(),
        "form": "A body that is a form." => map(),
        "body": "A body of text." => anything(),
        "file": "A body that is a file of the evidence." => anything(),
        "files": "The parts of a multipart body, after the fields of `form`." => anything(),
        "read_only": "Whether the request changes nothing. Default: true for `GET` and `HEAD`." => flag(),
        "api": "Requests with one name here have `calls_per_minute` to themselves, and may have their own URL." => name(),
        "as_user": "The user in whose name the request is made, over a connection with `jwt`." => anything(),
        "answer": "What a successful response must be. Default: `json`." => word_in_any_case(ANSWERS),
        "accept": "A condition under which a response passes, whatever its status." => bare_expression(),
        "errors": "Error rules for this step." => refer("errors"),
        "failed_item": "With `foreach`: the result of an item whose request fails. It reads `error`, and the other items go on." => anything(),
        "pages": "Asks for further pages, and joins their results." => pages(),
        "poll": "Repeats a read until a condition holds." => poll(),
        "records": "Passes each item of a list in the response to a mapping." => records(),
    }
    SESSION_STEP, session_step, required ["method"] {
        "method": "The request's method." => word_in_any_case(METHODS),
        "path": "Appended to the connection's `url`. Each `${...}` is percent-encoded." => pattern("^/"),
        "query": "The parameters of the URL. Null leaves one out." => map(),
        "headers": "The request's headers. Null leaves one out." => map(),
        "json": "A body of JSON." => anything(),
        "form": "A body that is a form." => map(),
        "body": "A body of text." => anything(),
        "answer": "What a successful response must be. Default: `json`." => word_in_any_case(SESSION_ANSWERS),
        "errors": "Error rules for this request." => refer("errors"),
        "result": "For `login`: the text of the session, such as `${response.json.token}`." => anything(),
    }
    FOREACH, foreach, required ["in", "as"] {
        "in": "The list: an expression, or its items." => either(bare_expression(), list(anything(), 0)),
        "as": "The variable name for the current item." => pattern(IDENTIFIER),
    }
    RECORDS, records, required ["in", "as", "mapping"] {
        "in": "The list: an expression over `response`." => either(bare_expression(), list(anything(), 0)),
        "as": "The variable name for the current item." => pattern(IDENTIFIER),
        "mapping": "The mapping that turns each item into an `event`." => name(),
    }
    PAGES, pages, required ["while"] {
        "while": "Asks for the next page while this condition holds." => bare_expression(),
        "url": "The URL of the next page." => anything(),
        "query": "The parameters that change for the next page." => map(),
        "json": "The fields of the body that change for the next page." => map(),
        "after": "A pause before the next page." => anything(),
        "max": "More pages fail with `too_large`. Default: 100." => count(PAGES_MAX),
    }
    POLL, poll, required ["until"] {
        "until": "Repeats the request until this condition holds." => bare_expression(),
        "every": "The first pause between two requests. Default: `5s`." => duration(),
        "timeout": "How long to go on. Default: `10m`." => duration(),
    }
    FAIL, fail, required ["code", "message"] {
        "code": "The error's code, such as `unsupported`." => pattern(IDENTIFIER),
        "message": "The error's message." => anything(),
        "retry_after": "The least pause before a retry." => anything(),
        "unknown": "Whether the action may have taken effect." => flag(),
    }
    RULE, rule, required ["when", "code"] {
        "when": "A condition on `response`." => bare_expression(),
        "code": "The error's code, such as `rate_limited`." => pattern(IDENTIFIER),
        "message": "The error's message." => anything(),
        "retry_after": "The least pause before a retry." => anything(),
        "unknown": "Whether the action may have taken effect." => flag(),
    }
    EXAMPLE, example, required ["action"] {
        "action": "The action that is called, or `preflight`." => text(),
        "with": "Its parameters." => map(),
        "settings": "The connection's settings." => map(),
        "secrets": "The connection's secrets. Default: `<NAME>`." => map(),
        "now": "The time of the call. Default: 2026-01-01T00:00:00Z." => text(),
        "exchanges": "The expected requests in their order, each with its response." => list(exchange(), 0),
        "output": "What the output must contain." => map(),
        "error": "The expected error, or only its code." => either(text(), expected_error()),
    }
    EXPECTED_ERROR, expected_error, required ["code"] {
        "code": "The error's code." => text(),
        "message": "A part of its message." => text(),
        "retry_after": "The pause that it asks for." => duration(),
        "unknown": "Whether the action may have taken effect." => flag(),
    }
    EXCHANGE, exchange, required ["request", "response"] {
        "request": "What the request must contain." => request(),
        "response": "The server's response, or `lost`." => either(word(&["lost"]), response()),
    }
    REQUEST, request, required ["method"] {
        "method": "The method." => word_in_any_case(METHODS),
        "path": "The path, encoded." => anything(),
        "query": "Parameters of the URL. Null: it must be missing." => map(),
        "headers": "Headers. Null: it must be missing." => map(),
        "json": "What a body of JSON must contain." => anything(),
        "form": "Fields of a form." => map(),
        "body": "The text of the body." => anything(),
        "as_user": "The user in whose name it is made." => anything(),
    }
    RESPONSE, response, required [] {
        "status": "The status. Default: 200." => json!({"type": "integer", "minimum": 200, "maximum": 599}),
        "headers": "The headers." => map(),
        "json": "A body of JSON." => anything(),
        "body": "A body of text." => text(),
    }
}

fn actions() -> Value {
    let names = Contract::all().iter().map(|contract| contract.name.as_str());
    let provided = names
        .filter(|name| *name != PREFLIGHT)
        .map(|name| (name.to_owned(), provided(name)));
    json!({"type": "object", "properties": Map::from_iter(provided), "minProperties": 1, "additionalProperties": custom_action()})
}

fn names() -> Value {
    either(text(), list(text(), 1))
}

/// An action whose `output`, if it is written as a map, has the fields of its contract.
fn provided(name: &str) -> Value {
    let fields = Contract::find(name).and_then(|contract| contract.output["properties"].as_object());
    let fields = fields
        .into_iter()
        .flatten()
        .map(|(name, _)| (name.clone(), anything()));
    let mut action = action();
    let output = &mut action["properties"]["output"];
    output["properties"] = Map::from_iter(fields).into();
    output["additionalProperties"] = false.into();
    action
}

fn map() -> Value {
    map_of(anything())
}

fn name() -> Value {
    pattern("^[a-z][a-z0-9_-]{0,62}$")
}

/// Editors offer the words as they are given.
fn word_in_any_case(words: &[&str]) -> Value {
    let in_any_case = |word: &&str| -> String {
        let letters = word
            .chars()
            .flat_map(|c| ['[', c.to_ascii_uppercase(), c.to_ascii_lowercase(), ']']);
        letters.collect()
    };
    let all = Vec::from_iter(words.iter().map(in_any_case)).join("|");
    either(word(words), pattern(&format!("^({all})$")))
}
