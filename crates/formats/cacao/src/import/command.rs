//! Translates one command of a CACAO action step.
//!
//! Values are never interpolated into text that another program parses. A command that needs this becomes an `ask`.

use serde_json::{Map, Value};
use sha2::{Digest, Sha256};

use super::super::check::start_line;
use super::super::encoded::{bytes, decoded};
use super::super::id::variables;
use super::super::yaml::{Read, Yaml};
use super::names::slug;
use super::variable::SCAN_ROOTS;

/// Resolves a variable in the command's scope.
pub(super) type Reader<'r> = dyn FnMut(&str) -> Result<Read, String> + 'r;

/// A command translated to a Cordon action.
pub(super) struct TranslatedAction {
    pub action: &'static str,
    pub with: Vec<(&'static str, Yaml)>,
    /// Whether the action runs on hosts. Otherwise it uses a connection.
    pub on_hosts: bool,
    /// Notes for the reviewer.
    pub notes: Vec<String>,
    pub ruleset: Option<Ruleset>,
}

/// Rules that the imported playbook references. They must be stored in the cluster separately.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ruleset {
    /// The NAME in `ruleset://NAME@sha256:HEX`.
    pub name: String,
    /// The hash of the text, in lower-case hex.
    pub sha256: String,
    /// The rules as written in the document.
    pub text: String,
}

fn text<'a>(command: &'a Map<String, Value>, name: &str) -> Option<&'a str> {
    command.get(name).and_then(Value::as_str)
}

/// The most base 64 text that is shown to people.
const ENCODED_MAX: usize = 4_000;

/// Reads the plain property `name` or the base 64 property `encoded`. Fails if the content is not text.
fn written(command: &Map<String, Value>, name: &str, encoded: &str) -> Result<Option<String>, String> {
    let kind = text(command, "type").unwrap_or_default();
    match (text(command, name), text(command, encoded)) {
        (Some(plain), _) => Ok(Some(plain.to_owned())),
        (None, Some(data)) => decoded(kind, data)
            .map(Some)
            .ok_or_else(|| format!("`{encoded}` is binary")),
        (None, None) => Ok(None),
    }
}

fn script_of(command: &Map<String, Value>) -> Result<String, String> {
    Ok(written(command, "command", "command_b64")?.unwrap_or_default())
}

/// The text for people. Binary content is described.
fn shown(command: &Map<String, Value>, name: &str, encoded: &str) -> Option<String> {
    written(command, name, encoded).unwrap_or_else(|_| {
        let data = text(command, encoded).unwrap_or_default();
        Some(if data.len() <= ENCODED_MAX {
            format!("(binary, in base 64) {data}")
        } else {
            let bytes = bytes(data).unwrap_or_default();
            let sha256 = hex::encode(Sha256::digest(&bytes));
            format!(
                "(binary, {} bytes, SHA-256 {sha256}: `{encoded}` in the document)",
                bytes.len()
            )
        })
    })
}

/// The text of a command, for people.
pub(super) fn command_text(command: &Map<String, Value>) -> String {
    shown(command, "command", "command_b64").unwrap_or_default()
}

/// A command for a person to carry out.
pub(super) fn by_hand(command: &Map<String, Value>) -> String {
    let kind = text(command, "type").unwrap_or_default();
    let body = shown(command, "content", "content_b64").map(|body| format!("\n{body}"));
    format!(
        "By hand, as `{kind}`: {}{}",
        command_text(command),
        body.unwrap_or_default()
    )
}

/// Translates a command to an action, or returns why it cannot. `name` is the step's name, and `connection` names the
/// system that it calls.
pub(super) fn action(
    command: &Map<String, Value>,
    name: &str,
    connection: &str,
    read: &mut Reader<'_>,
) -> Result<TranslatedAction, String> {
    match text(command, "type").unwrap_or_default() {
        "bash" => script(command, "/bin/bash", &["-c"], read),
        "ssh" => script(command, "/bin/sh", &["-c"], read),
        "powershell" => script(
            command,
            "/usr/bin/pwsh",
            &["-NoProfile", "-NonInteractive", "-Command"],
            read,
        ),
        "http-api" => http(command, connection, read),
        "openc2-http" => http(command, connection, read),
        "yara" => {
            let rules = script_of(command)?;
            if variables(&rules).next().is_some() {
                return Err("a variable would have to be pasted into rules".to_owned());
            }
            Ok(TranslatedAction {
                action: "scan.yara",
                with: vec![
                    ("rules", Yaml::text(&rules)),
                    ("roots", Yaml::expression(&format!("inputs.{SCAN_ROOTS}"))),
                ],
                on_hosts: true,
                notes: vec![format!(
                    "CACAO does not say where to scan: the input `{SCAN_ROOTS}` does"
                )],
                ruleset: None,
            })
        }
        "sigma" => sigma(command, name),
        other => Err(format!("Cordon has no action for commands of the type `{other}`")),
    }
}

/// A script is one argument of its interpreter.
fn script(
    command: &Map<String, Value>,
    program: &'static str,
    arguments: &[&str],
    read: &mut Reader<'_>,
) -> Result<TranslatedAction, String> {
    let script = Yaml::template(&script_of(command)?, &mut |name| match read(name)? {
        Read::Literal(value) => Ok(Read::Literal(value)),
        Read::Expression(_) | Read::Unsure(_) => Err(format!(
            "the value of `{name}` is only known when it runs, and would be pasted into a script"
        )),
    })?;
    let mut all: Vec<Yaml> = arguments.iter().map(|argument| Yaml::text(argument)).collect();
    all.push(script);
    Ok(TranslatedAction {
        action: "host.run",
        with: vec![("program", Yaml::text(program)), ("arguments", Yaml::List(all))],
        on_hosts: true,
        notes: vec!["`host.run` does nothing until the policy of an agent allows it".to_owned()],
        ruleset: None,
    })
}

fn sigma(command: &Map<String, Value>, name: &str) -> Result<TranslatedAction, String> {
    let rules = script_of(command)?;
    if variables(&rules).next().is_some() {
        return Err("a variable would have to be pasted into rules".to_owned());
    }
    let ruleset = Ruleset {
        name: format!("cacao-{}", name.replace('_', "-")),
        sha256: hex::encode(Sha256::digest(&rules)),
        text: rules,
    };
    let reference = format!("ruleset://{}@sha256:{}", ruleset.name, ruleset.sha256);
    Ok(TranslatedAction {
        action: "host.scan",
        with: vec![("sigma", Yaml::text(&reference))],
        on_hosts: true,
        notes: vec![format!(
            "the Sigma rules are to be kept by the cluster as `{}`",
            ruleset.name
        )],
        ruleset: Some(ruleset),
    })
}

const METHODS: &[&str] = &["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"];

fn http(
    command: &Map<String, Value>,
    connection: &str,
    read: &mut Reader<'_>,
) -> Result<TranslatedAction, String> {
    let line = text(command, "command").unwrap_or_default();
    let (method, target) = start_line(line).ok_or("it does not begin with the first line of a request")?;
    if !METHODS.contains(&method) {
        return Err(format!("`http.call` has no method {method}"));
    }
    if text(command, "type") == Some("openc2-http") && method != "POST" {
        return Err(format!("OpenC2 is sent by POST, not by {method}"));
    }
    let (path, query) = target
        .split_once('?')
        .map_or((target, None), |(path, query)| (path, Some(query)));
    let plain = path.starts_with('/')
        && !path.contains('#')
        && !path.split('/').any(|part| part == "." || part == "..")
        && path.bytes().all(|b| b.is_ascii_graphic());
    if !plain {
        return Err("its target is not a path below the connection's URL".to_owned());
    }
    let mut with = vec![
        ("connection", Yaml::text(connection)),
        ("method", Yaml::Scalar(method.to_owned())),
        ("path", Yaml::template(path, read)?),
    ];
    if let Some(query) = query {
        with.push(("query", self::query(query, read)?));
    }
    let body = written(command, "content", "content_b64")?;
    if let Some(body) = body.filter(|body| !body.is_empty()) {
        with.push(match values::json::parse(&body) {
            Ok(json) => ("json", Yaml::json(&expr::canonical::sorted(&json), read)?),
            Err(error) if error.is_data() => return Err(format!("its body is ambiguous: {error}")),
            Err(_) if body.trim_start().starts_with(['{', '[', '<']) && variables(&body).next().is_some() => {
                return Err("a variable would have to be pasted into the body".to_owned());
            }
            Err(_) => ("text", Yaml::template(&body, read)?),
        });
    }
    let mut notes = Vec::new();
    let headers = command
        .get("headers")
        .and_then(Value::as_object)
        .into_iter()
        .flatten();
    let headers: Vec<&str> = headers.map(|(name, _)| name.as_str()).collect();
    if !headers.is_empty() {
        notes.push(format!(
            "headers are set by the connection `{connection}`, not by a playbook: {}",
            headers.join(", ")
        ));
    }
    Ok(TranslatedAction {
        action: "http.call",
        with,
        on_hosts: false,
        notes,
        ruleset: None,
    })
}

/// `a=1&b=2` as a map.
fn query(query: &str, read: &mut Reader<'_>) -> Result<Yaml, String> {
    let mut entries: Vec<(String, Yaml)> = Vec::new();
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        let name = unescaped(name).ok_or("its query is not well escaped")?;
        let value = unescaped(value).ok_or("its query is not well escaped")?;
        if entries.iter().any(|(known, _)| *known == name) {
            return Err(format!("its query has `{name}` twice"));
        }
        entries.push((name, Yaml::template(&value, read)?));
    }
    Ok(Yaml::Map(entries))
}

/// Decodes percent-encoding, and `+` as a space.
fn unescaped(text: &str) -> Option<String> {
    let mut bytes = Vec::new();
    let mut rest = text.bytes();
    while let Some(b) = rest.next() {
        bytes.push(match b {
            b'+' => b' ',
            b'%' => {
                let pair = [rest.next()?, rest.next()?];
                let pair = std::str::from_utf8(&pair).ok()?;
                u8::from_str_radix(pair, 16).ok()?
            }
            b => b,
        });
    }
    String::from_utf8(bytes).ok()
}

/// A name for the connection to a system: as in the coordinators' configuration.
pub(super) fn connection(name: &str) -> String {
    let slug = slug(name, '-', 63);
    if slug.is_empty() { "cacao".to_owned() } else { slug }
}
