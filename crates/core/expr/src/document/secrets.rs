//! Finds secrets that stand in the text of a document.

use crate::Place;
use crate::yaml::{Data, Node};

/// Names of secrets, which also match as suffixes (`slack_token`). Case, `-` and `_` are ignored.
const NAMES: &[&str] = &[
    "accesskey",
    "accesstoken",
    "apikey",
    "apitoken",
    "authorization",
    "authtoken",
    "bearertoken",
    "clientsecret",
    "credential",
    "credentials",
    "passphrase",
    "passwd",
    "password",
    "privatekey",
    "proxyauthorization",
    "secret",
    "secretkey",
    "sharedkey",
    "token",
    "xapikey",
];
/// Prefixes that identify a secret, each with a minimum length.
const BEGINNINGS: &[(&str, usize)] = &[
    ("-----BEGIN ", 30),
    ("AKIA", 20),
    ("Basic ", 14),
    ("Bearer ", 20),
    ("ghp_", 30),
    ("github_pat_", 30),
    ("glpat-", 20),
    ("sk-", 30),
    ("xoxb-", 20),
    ("xoxp-", 20),
];

/// The places of the texts that look like a secret, by their own form or by the name of their field.
pub fn find_secrets(node: &Node) -> Vec<Place> {
    match &node.data {
        Data::Text(text) if is_secret(text) => vec![node.place],
        Data::List(items) => items.iter().flat_map(find_secrets).collect(),
        Data::Map(entries) => entries
            .iter()
            .flat_map(|(key, value)| match &value.data {
                // A computed value is not a literal secret.
                Data::Text(text) if is_secret_name(&key.name) && !text.is_empty() && !text.contains("${") => {
                    vec![value.place]
                }
                _ => find_secrets(value),
            })
            .collect(),
        _ => Vec::new(),
    }
}

/// Whether a field or an input of this name holds a secret.
pub fn is_secret_name(name: &str) -> bool {
    let words: Vec<String> = name
        .split(['-', '_'])
        .map(|word| word.to_ascii_lowercase())
        .collect();
    (0..words.len()).any(|first| NAMES.contains(&words[first..].concat().as_str()))
}

fn is_secret(text: &str) -> bool {
    BEGINNINGS.iter().any(|(beginning, length)| {
        text.starts_with(beginning)
            && text.len() >= *length
            && !text.contains("${")
            && (beginning.starts_with("---") || !text[beginning.len()..].contains(' '))
    })
}
