//! Warns of secrets that could reach a log. A playbook's text is published, and a run's inputs appear in the log, the
//! audit and every operator's screen. Secrets belong in the files that named connections read.

use expr::Place;
use expr::yaml::{Data, Node};

use super::Compiler;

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

impl Compiler {
    /// Inputs that ask for secrets, and secrets that stand in the text.
    pub(super) fn secrets(&mut self, root: &Node) {
        let Data::Map(fields) = &root.data else { return };
        for (key, node) in fields {
            match (key.name.as_str(), &node.data) {
                ("inputs", Data::Map(inputs)) => {
                    for (input, declared) in inputs {
                        // A flag, such as whether to reset a password, is not a secret.
                        let is_flag = matches!(declared.get("type").map(|node| &node.data), Some(Data::Text(kind)) if kind == "bool");
                        if is_name(&input.name) && !is_flag {
                            self.problem(
                                "W0403",
                                input.place,
                                format!("input `{}` asks for a secret, but the inputs of a run are logged and shown", input.name),
                                "store the secret in a file for a connection, and name the connection in the playbook",
                            );
                        }
                        self.secret_texts(declared);
                    }
                }
                _ => self.secret_texts(node),
            }
        }
    }

    pub(super) fn secret_texts(&mut self, node: &Node) {
        match &node.data {
            Data::Text(text) if is_secret(text) => self.secret(node.place),
            Data::List(items) => items.iter().for_each(|item| self.secret_texts(item)),
            Data::Map(entries) => {
                for (key, value) in entries {
                    match &value.data {
                        // A computed value is not a literal secret.
                        Data::Text(text)
                            if is_name(&key.name) && !text.is_empty() && !text.contains("${") =>
                        {
                            self.secret(value.place);
                        }
                        _ => self.secret_texts(value),
                    }
                }
            }
            _ => {}
        }
    }

    fn secret(&mut self, place: Place) {
        self.problem(
            "W0403",
            place,
            "this looks like a secret, and anyone who can read the playbook or its runs can see it",
            "replace the secret, because it is now exposed; store the new one in a file for a connection",
        );
    }
}

fn is_name(name: &str) -> bool {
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
