//! Secrets in clear text.
//!
//! One rule covers every object: a property named like a secret (`password`, `X-Auth-Token`, `__api_key__`) must not
//! have a literal value. A variable counts as its value, if the document has one. In commands and addresses, JSON,
//! queries and URL logins are searched too. Scripts are not parsed.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::percent_decode_str;
use serde_json::{Map, Value, json};

use super::super::encoded::decoded;
use super::super::export::EXTENSION;
use super::super::id::{Id, variables};
use super::super::violation::Path;
use super::Checker;
use super::objects::text;

/// Command types that contain detection rules. A login in such a rule is an attacker's.
const RULES: &[&str] = &["elastic", "kestrel", "sigma", "yara"];
/// The authentication schemes that precede a secret in a header.
const SCHEMES: &[&str] = &[
    "apikey",
    "authorization",
    "basic",
    "bearer",
    "digest",
    "oauth",
    "proxy-authorization",
    "token",
];

/// Whether a name denotes a secret.
fn is_secret(name: &str) -> bool {
    const ENDS: &[&str] = &["apikey", "passphrase", "passwd", "password", "secret", "token"];
    const WORDS: &[&str] = &[
        "authorization",
        "cookie",
        "credential",
        "credentials",
        "pass",
        "pw",
        "pwd",
    ];
    // Other keys, such as registry, cache and public keys, are not secret.
    const KEYS: &[&str] = &[
        "access",
        "account",
        "api",
        "application",
        "auth",
        "encryption",
        "functions",
        "master",
        "private",
        "secret",
        "session",
        "shared",
        "signing",
        "ssh",
        "subscription",
    ];
    let mut words = vec![String::new()];
    let mut before = ' ';
    for c in name.chars() {
        if !c.is_ascii_alphabetic() || (before.is_ascii_lowercase() && c.is_ascii_uppercase()) {
            words.push(String::new());
        }
        if let (true, Some(word)) = (c.is_ascii_alphabetic(), words.last_mut()) {
            word.push(c.to_ascii_lowercase());
        }
        before = c;
    }
    let mut words = words
        .iter()
        .map(String::as_str)
        .rev()
        .filter(|word| !word.is_empty());
    let (last, before) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    ENDS.iter().any(|end| last.ends_with(end))
        || WORDS.contains(&last)
        || (last == "key" && KEYS.contains(&before))
        || (last == "header" && ["auth", "oauth"].contains(&before))
}

/// Whether the text reveals a secret: it contains more than a scheme and variables.
fn is_literal(text: &str) -> bool {
    text.split([' ', ',', ';']).any(|part| {
        let mut uses = variables(part);
        match uses.next() {
            Some((_, place)) => {
                let end = uses.last().map_or(place.end, |(_, place)| place.end);
                let (before, after) = (&part[..place.start], &part[end..]);
                !(before.is_empty() || before.ends_with(['=', ':', '"'])) || !["", "\""].contains(&after)
            }
            None => {
                let word = part.trim_end_matches(':').to_ascii_lowercase();
                !word.is_empty() && !SCHEMES.contains(&word.as_str())
            }
        }
    })
}

/// The passwords in `scheme://user:password@host`.
fn logins(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices("://").filter_map(|(at, scheme)| {
        let is_end = |c: char| c.is_whitespace() || "/?#\"'`<>".contains(c);
        let authority = text[at + scheme.len()..].split(is_end).next()?;
        let (login, _) = authority.rsplit_once('@')?;
        // The name can be a variable, which has a colon of its own.
        let name = variables(login).next().filter(|(_, place)| place.start == 0);
        let (_, password) = login[name.map_or(0, |(_, place)| place.end)..].split_once(':')?;
        // A shell's variable.
        (!password.starts_with('$')).then_some(password)
    })
}

/// `name=value` of a query, or of a form where the text is no URL.
fn pairs(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let query = text.split_once('?').map_or(text, |(_, query)| query);
    let query = query.split([' ', '#']).next().unwrap_or_default();
    query.split('&').filter_map(|pair| pair.split_once('='))
}

impl<'a> Checker<'a> {
    pub(super) fn secrets(&mut self) {
        // A Cordon export is skipped. Its embedded source is checked separately, and compared with the workflow.
        let extensions = self.root.get("playbook_extensions");
        if extensions.is_some_and(|all| all.get(EXTENSION).is_some()) {
            return;
        }
        let mut finder = Finder {
            root: self.root,
            seen: BTreeSet::new(),
            open: Vec::new(),
            found: BTreeMap::new(),
        };
        finder.object(&Path::Root, self.root, "", false);
        while let Some((step, name)) = finder.open.pop() {
            finder.variable(&name, &step);
        }
        for (path, instead) in finder.found {
            self.found.push(super::Violation {
                code: "C0606",
                missing: None,
                path,
                message: "there is a secret in clear text here".to_owned(),
                hint: format!(
                    "take it out, and change it where it is used: whoever has the file knows it. {instead}"
                ),
            });
        }
    }
}

struct Finder<'a> {
    root: &'a Map<String, Value>,
    /// Variables that are secrets: the step that declares each (none: the playbook), and its name.
    seen: BTreeSet<(String, String)>,
    /// The secret variables whose values are not checked yet.
    open: Vec<(String, String)>,
    /// The suggested replacement for each secret, by path.
    found: BTreeMap<String, String>,
}

impl<'a> Finder<'a> {
    /// Searches a value. `step` gives the variables in scope. `inner`: the value was parsed from a string, so its parts
    /// have no paths.
    fn value(&mut self, path: &Path<'_>, value: &Value, step: &str, secret: bool, inner: bool) {
        match value {
            Value::String(text) => {
                if secret {
                    self.secret(path, text, step);
                }
                self.text(path, text, step);
            }
            Value::Array(items) if inner => {
                for item in items {
                    self.value(path, item, step, secret, inner);
                }
            }
            Value::Array(items) => {
                for (at, item) in items.iter().enumerate() {
                    self.value(&path.item(at), item, step, secret, inner);
                }
            }
            Value::Object(entries) => self.object(path, entries, step, inner),
            _ => {}
        }
    }

    fn object(&mut self, path: &Path<'_>, entries: &Map<String, Value>, step: &str, inner: bool) {
        let kind = text(entries, "type").unwrap_or_default();
        for (name, value) in entries {
            let below = path.name(name);
            let path = if inner { path } else { &below };
            let request = name == "command" && ["http-api", "openc2-http"].contains(&kind);
            if request || name == "content" || name == "url" {
                let list = value.as_array().into_iter().flatten();
                for text in list.chain([value]).filter_map(Value::as_str) {
                    self.pairs(path, text, step);
                }
            }
            match (name.as_str(), value) {
                ("playbook_variables" | "step_variables", Value::Object(declared)) if !inner => {
                    for (name, variable) in declared {
                        let flag = variable.get("type").is_some_and(|kind| kind == "bool");
                        if is_secret(name) && !flag {
                            self.follow(name, step);
                        }
                        self.value(&path.name(name), variable, step, false, inner);
                    }
                }
                ("workflow", Value::Object(steps)) if !inner => {
                    for (id, step) in steps {
                        self.value(&path.name(id), step, id, false, inner);
                    }
                }
                (_, Value::String(encoded)) if name.ends_with("_b64") => {
                    if let Some(text) = decoded(kind, encoded).filter(|_| !RULES.contains(&kind)) {
                        self.text(path, &text, step);
                        if name == "content_b64" {
                            self.pairs(path, &text, step);
                        }
                    }
                }
                _ => self.value(path, value, step, is_secret(name), inner),
            }
        }
    }

    /// Searches a string for embedded secrets.
    fn text(&mut self, path: &Path<'_>, text: &str, step: &str) {
        for password in logins(text) {
            self.secret(path, password, step);
        }
        if text.trim_start().starts_with(['{', '['])
            && let Ok(value) = serde_json::from_str::<Value>(text)
        {
            self.value(path, &value, step, false, true);
        }
    }

    fn pairs(&mut self, path: &Path<'_>, text: &str, step: &str) {
        // A server reads `pass%77ord` as well.
        let is_named = |name: &str| is_secret(&percent_decode_str(name).decode_utf8_lossy());
        for (_, value) in pairs(text).filter(|(name, _)| is_named(name)) {
            self.secret(path, value, step);
        }
    }

    /// Checks a string that is used as a secret.
    fn secret(&mut self, path: &Path<'_>, text: &str, step: &str) {
        for (name, _) in variables(text) {
            self.follow(name, step);
        }
        // A reference to a login is not a secret.
        if is_literal(text) && Id::parse(text).is_none() {
            self.found.insert(path.to_string(), instead(path));
        }
    }

    fn follow(&mut self, name: &str, step: &str) {
        let variable = (step.to_owned(), name.to_owned());
        if self.seen.insert(variable.clone()) {
            self.open.push(variable);
        }
    }

    /// Checks a secret variable in the scope of `step`. Outside steps, it may be any step's variable.
    fn variable(&mut self, name: &str, step: &str) {
        let root = self.root;
        let value = |object: &'a Value| object.get("step_variables")?.get(name)?.get("value");
        let steps = root
            .get("workflow")
            .and_then(Value::as_object)
            .into_iter()
            .flatten();
        let own: Vec<_> = steps
            .filter(|(id, _)| step.is_empty() || *id == step)
            .filter_map(|(id, object)| Some((id, value(object)?)))
            .collect();
        let top = Path::Root;
        if step.is_empty() || own.is_empty() {
            let value = root
                .get("playbook_variables")
                .and_then(|all| all.get(name)?.get("value"));
            let path = top.name("playbook_variables");
            self.declared(&path.name(name), value, "");
        }
        let path = top.name("workflow");
        for (id, value) in own {
            let path = path.name(id);
            let path = path.name("step_variables");
            self.declared(&path.name(name), Some(value), id);
        }
    }

    fn declared(&mut self, path: &Path<'_>, value: Option<&Value>, step: &str) {
        match value {
            Some(Value::String(text)) => self.secret(&path.name("value"), text, step),
            Some(Value::Object(entries)) => {
                self.secret(&path.name("value"), &json!(entries).to_string(), step);
            }
            _ => {}
        }
    }
}

/// A hint on how to supply the secret at this path in Cordon.
fn instead(path: &Path<'_>) -> String {
    match path {
        Path::Item(list, _) => instead(list),
        Path::Name(Path::Name(_, "headers"), name) if !name.eq_ignore_ascii_case("authorization") => format!(
            "The connection to the system sends the header: `header = \"{name}\"` and `header_file` under \
             `[connections.NAME]` in the coordinators' configuration"
        ),
        Path::Name(Path::Name(Path::Name(_, "playbook_variables" | "step_variables"), _), "value") => {
            "Leave `value` out. The connection to a system has its login from files (`[connections.NAME]` in the \
             coordinators' configuration), and a script reads its own from a file on the host"
                .to_owned()
        }
        _ => "The connection to the system has the login: `token_file`, or `user` and `password_file`, under \
              `[connections.NAME]` in the coordinators' configuration"
            .to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_have_names() {
        for name in [
            "password",
            "token",
            "oauth_header",
            "private_key",
            "Authorization",
            "X-Auth-Token",
            "X-Api-Key",
            "apiKey",
            "Cookie",
            "__db_password__",
            "__pw__",
            "PGPASSWORD",
            "token2",
            "client-secret",
        ] {
            assert!(is_secret(name), "{name}");
        }
        for name in [
            "",
            "__",
            "user_id",
            "kms_key_identifier",
            "public_key",
            "__registry_key__",
            "Idempotency-Key",
            "authentication_info",
            "__password_reset_url__",
            "key",
            "Accept",
            "value",
        ] {
            assert!(!is_secret(name), "{name}");
        }
    }

    #[test]
    fn variables_and_schemes_say_nothing() {
        for text in [
            "",
            "__a__:value",
            "Bearer __a__:value",
            "Authorization: Bearer",
            "sid=__a__:value; t=\"__b__:value\"",
        ] {
            assert!(!is_literal(text), "{text}");
        }
        for text in [
            "hunter2",
            "Basic Y29yZG9uOmh1bnRlcjI=",
            "hunter__a__:value",
            "__a__:value2",
            "Bearer a b",
        ] {
            assert!(is_literal(text), "{text}");
        }
    }

    #[test]
    fn urls_have_logins() {
        let all = |text| logins(text).collect::<Vec<_>>();
        assert_eq!(
            all("see ssh://admin:hunter2@host/x, http://a:b@c"),
            ["hunter2", "b"]
        );
        assert_eq!(all("https://__u__:value:__p__:value@host"), ["__p__:value"]);
        for text in [
            "https://host:22/a@b",
            "https://me@host",
            "https://__u__:value@host",
            "https://a:$B@host",
            "://",
        ] {
            assert_eq!(all(text), [""; 0], "{text}");
        }
    }
}
