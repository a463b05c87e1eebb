//! Names the variables of a container that hold secrets. No secret value leaves this module.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::formats::records::mentions::access_keys;

/// A node is not told which variables come from a Secret. A word of such a name usually ends in one of these.
#[rustfmt::skip]
const SECRET_WORDS: [&str; 10] = [
    "CREDENTIAL", "CREDENTIALS", "KEY", "PASS", "PASSPHRASE", "PASSWD", "PASSWORD", "SALT", "SECRET", "TOKEN",
];
/// A name with one of these words says where a secret is, or holds a public key. Kubernetes adds variables with the
/// host and the port of each Service.
const PUBLIC_WORDS: [&str; 8] = ["DIR", "FILE", "GPG", "HOST", "NAME", "PATH", "PORT", "PUBLIC"];

/// What may be told about the secrets in an environment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SecretVariables {
    /// The names of the variables.
    pub names: BTreeSet<String>,
    /// The ids of the AWS access keys in their values.
    pub access_keys: BTreeSet<String>,
}

impl SecretVariables {
    /// Reads a runtime's list of `NAME=VALUE`.
    pub(super) fn of(environment: &Value) -> SecretVariables {
        let mut found = SecretVariables::default();
        let variables = environment.as_array().into_iter().flatten();
        for (name, value) in variables.filter_map(|variable| variable.as_str()?.split_once('=')) {
            let keys = access_keys(value.as_bytes());
            if !keys.is_empty() || is_url_with_password(value) || (is_secret_name(name) && !value.is_empty())
            {
                found.names.insert(name.to_owned());
                found.access_keys.extend(keys);
            }
        }
        found
    }
}

fn is_secret_name(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    let words = || name.split(['_', '-', '.']);
    words().any(|word| SECRET_WORDS.iter().any(|end| word.ends_with(end)))
        && !words().any(|word| PUBLIC_WORDS.contains(&word))
}

fn is_url_with_password(value: &str) -> bool {
    let authority = value
        .split_once("://")
        .and_then(|(_, rest)| rest.split('/').next());
    authority
        .and_then(|authority| authority.rsplit_once('@'))
        .is_some_and(|(user, _)| user.contains(':'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn container_secrets_are_named_without_their_values() {
        let found = SecretVariables::of(&serde_json::json!([
            "PGPASSWORD=hunter2",
            "DB=mysql://shop:hunter2@db/shop",
            "S3_USER=AKIAIOSFODNN7EXAMPLE",
            "API_TOKEN=",
            "DB_PASSWORD_FILE=/run/db",
            "TOKEN_SERVICE_PORT=80",
            "SITE=https://shop:8443/@ann",
        ]));
        assert_eq!(Vec::from_iter(found.names), ["DB", "PGPASSWORD", "S3_USER"]);
        assert_eq!(Vec::from_iter(found.access_keys), ["AKIAIOSFODNN7EXAMPLE"]);
    }
}
