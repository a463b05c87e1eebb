//! A connection with the contents of its files, in the form that the cluster stores.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use toml::{Table, Value};
use url::Url;

use crate::files::Files;

/// The files that others may read.
const PUBLIC_FILES: [&str; 2] = ["ca_file", "cert_file"];

/// It has secrets, so it has neither `Debug` nor `Serialize`.
#[derive(Clone, PartialEq)]
pub struct Definition {
    /// The keys of `[connections.NAME]`. One that names a file names an entry of `files`.
    pub keys: Table,
    /// The contents by name.
    pub files: BTreeMap<String, Vec<u8>>,
}

impl Definition {
    /// Reads the files that the keys name, and names each after its key.
    pub(crate) fn read(mut keys: Table, from: &Files) -> Result<Definition, String> {
        let mut files = BTreeMap::new();
        for (key, value) in leaves_mut(&mut keys) {
            let names_file =
                key.starts_with("secret_files.") || (key.ends_with("_file") && !key.starts_with("settings."));
            let Some(path) = value.as_str().map(Path::new).filter(|_| names_file) else {
                continue;
            };
            let content = if PUBLIC_FILES.contains(&key.as_str()) {
                from.read_public(path)?
            } else {
                from.read_secret(path)?
            };
            *value = key.as_str().into();
            files.insert(key, content);
        }
        Ok(Definition { keys, files })
    }

    /// The kind, in lower case.
    pub fn kind(&self) -> String {
        let kind = self.keys.get("kind").and_then(Value::as_str);
        kind.unwrap_or(crate::http::KIND).to_ascii_lowercase()
    }

    /// The content of the file that a key names.
    pub fn file_of(&self, key: &str) -> Option<&[u8]> {
        Some(self.files.get(self.keys.get(key)?.as_str()?)?)
    }

    /// Every server that it reaches, and the names of its keys. The path and the query of a URL can be secrets, and are
    /// left out.
    pub fn summary(&self) -> String {
        let mut keys = self.keys.clone();
        let (mut places, mut names) = (BTreeSet::new(), BTreeSet::new());
        let secret_url = self
            .file_of("url_file")
            .and_then(|bytes| values::text::decode(bytes).ok());
        places.extend(secret_url.and_then(|url| server_of(url.trim_matches(values::text::is_blank))));
        for (key, value) in leaves_mut(&mut keys) {
            match (key.as_str(), value.as_str()) {
                ("kind", _) => continue,
                ("folder" | "bucket", Some(name)) => places.extend([format!("the {key} {name}")]),
                (_, text) => places.extend(text.and_then(server_of)),
            }
            names.insert(key);
        }
        let names = Vec::from_iter(names).join(", ");
        if places.is_empty() {
            return format!("with the keys {names}");
        }
        format!(
            "to {}, with the keys {names}",
            Vec::from_iter(places).join(" and ")
        )
    }

    /// The bytes to seal. Equal definitions give equal bytes.
    pub fn encode(&self) -> Vec<u8> {
        let files = self
            .files
            .iter()
            .map(|(name, content)| (name, BASE64_STANDARD.encode(content)));
        let pair = (self.keys.to_string(), BTreeMap::from_iter(files));
        serde_json::to_vec(&pair).expect("texts can be written as JSON")
    }

    /// Reads what [`Definition::encode`] wrote.
    pub fn decode(bytes: &[u8]) -> Option<Definition> {
        let (keys, encoded): (String, BTreeMap<String, String>) = serde_json::from_slice(bytes).ok()?;
        let mut files = BTreeMap::new();
        for (name, content) in encoded {
            files.insert(name, BASE64_STANDARD.decode(content).ok()?);
        }
        Some(Definition {
            keys: keys.parse().ok()?,
            files,
        })
    }
}

/// Every value that is no table, under its key with dots.
fn leaves_mut(table: &mut Table) -> Vec<(String, &mut Value)> {
    let mut leaves = Vec::new();
    for (key, value) in table.iter_mut() {
        match value {
            Value::Table(inner) => {
                let inner = leaves_mut(inner).into_iter();
                leaves.extend(inner.map(|(name, value)| (format!("{key}.{name}"), value)));
            }
            value => leaves.push((key.clone(), value)),
        }
    }
    leaves
}

/// The scheme, host and port of a URL, or the path of a socket. None: the text is no URL.
fn server_of(text: &str) -> Option<String> {
    let url = Url::parse(text).ok()?;
    if url.scheme() == "unix" {
        return Some(format!("unix://{}", url.path()));
    }
    let port = url.port().map(|port| format!(":{port}")).unwrap_or_default();
    Some(format!("{}://{}{port}", url.scheme(), url.host_str()?))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;
    use crate::Connection;

    fn definition(keys: &str, files: &[(&str, &str)]) -> Definition {
        let files = files
            .iter()
            .map(|(name, text)| ((*name).to_owned(), text.as_bytes().to_vec()));
        Definition {
            keys: keys.parse().unwrap(),
            files: files.collect(),
        }
    }

    fn private_folder_with_token() -> tempfile::TempDir {
        let private = std::fs::Permissions::from_mode(0o700);
        let home = tempfile::Builder::new().permissions(private).tempdir().unwrap();
        certs::files::replace(&home.path().join("token"), b"secret", 0o600).unwrap();
        home
    }

    #[test]
    fn stored_connection_cannot_use_the_disk_or_the_identity_of_a_coordinator() {
        let home = private_folder_with_token();
        let path = home.path().join("token").display().to_string();
        let (http, aws) = (
            "url = 'https://a.test'",
            "kind = 'aws'\nurl = 'https://a.test'\naws.region = 'us-east-1'",
        );
        for keys in [
            format!("{http}\ntoken_file = '{path}'"),
            format!("{http}\nkind = 'okta'\nsecret_files.key = '{path}'"),
            format!("kind = 'list'\nfile = '{path}'"),
            format!(
                "kind = 'imap'\nurl = 'imaps://a.test'\nuser = 'a'\npassword_file = 'token'\nmailboxes_file = '{path}'"
            ),
            format!("{aws}\naws.instance_role = true"),
            format!("{aws}\naws.role_arn = 'arn:aws:iam::1:role/a'\naws.web_identity_token_file = '{path}'"),
        ] {
            let stored = definition(&keys, &[("token", "secret")]);
            let in_files = Connection::open("tool", home.path(), stored.keys.clone());
            assert_eq!(
                in_files.err().map(|problems| problems[0].to_string()),
                None,
                "{keys}"
            );
            assert!(Connection::open_stored("tool", &stored).is_err(), "{keys}");
        }
    }

    #[test]
    fn definition_of_a_connection_in_files_opens_without_them() {
        let home = private_folder_with_token();
        let keys = "url = 'https://a.test'\n[oauth]\ntoken_url = 'https://b.test/t'\nclient_id = 'a'\nclient_secret_file = 'token'";
        let in_files = Connection::open("tool", home.path(), keys.parse().unwrap())
            .ok()
            .unwrap();
        let encoded = in_files.definition().unwrap().encode();
        drop(home);
        let stored = Definition::decode(&encoded).unwrap();
        assert_eq!(stored.files["oauth.client_secret_file"], b"secret");
        assert!(Connection::open_stored("tool", &stored).is_ok());
    }

    #[test]
    fn summary_names_every_server_and_no_secret() {
        let keys = "kind = 'slack'\nurl_file = 'a'\nproxy = 'http://ann:secret@proxy.test:3128/?secret'";
        assert_eq!(
            definition(keys, &[("a", "\u{feff}https://hooks.test/secret\r\n")]).summary(),
            "to http://proxy.test:3128 and https://hooks.test, with the keys proxy, url_file"
        );
    }
}
