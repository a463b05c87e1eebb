//! The keys of the kinds `ldap` and `active-directory`. docs/reference/connections.md explains each.

use std::path::PathBuf;
use std::sync::Arc;

use serde::Deserialize;
use url::Url;

use super::{Dialect, Directory, Server};
use crate::transport::is_loopback;
use crate::{ConfigError, Connector, ModuleConfig, Setup, Transport};

pub(crate) type OpenLdap = Config<false>;
pub(crate) type ActiveDirectory = Config<true>;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config<const IS_ACTIVE_DIRECTORY: bool> {
    url: String,
    starttls: Option<bool>,
    user: Option<String>,
    password_file: Option<PathBuf>,
    base: String,
    #[serde(default)]
    user_attributes: Vec<String>,
    domain: Option<String>,
    note_attribute: Option<String>,
    default_policy: Option<String>,
}

impl<const IS_ACTIVE_DIRECTORY: bool> ModuleConfig for Config<IS_ACTIVE_DIRECTORY> {
    fn check(&self, transport: &Transport) -> Vec<Result<(), ConfigError>> {
        let has_login = matches!(
            (&self.user, &self.password_file, &transport.cert_file),
            (Some(_), Some(_), _) | (None, None, Some(_))
        );
        let attributes = |key, names: &[String]| {
            names.iter().try_for_each(|name| {
                let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
                ConfigError::unless(is_name, key, format!("{name:?} is not the name of an attribute"))
            })
        };
        vec![
            parse_url(&self.url, self.starttls, transport).map(drop),
            ConfigError::unless(
                has_login,
                "user",
                "give user and password_file, or only cert_file and key_file",
            ),
            attributes("user_attributes", &self.user_attributes),
            attributes("note_attribute", self.note_attribute.as_slice()),
        ]
    }

    fn build(&self, setup: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError> {
        let dialect = if IS_ACTIVE_DIRECTORY {
            Dialect::ActiveDirectory
        } else {
            Dialect::OpenLdap
        };
        let (url, starttls) = parse_url(&self.url, self.starttls, setup.transport)?;
        let password = self
            .password_file
            .as_ref()
            .map(|file| setup.secret("password_file", file));
        Ok(Arc::new(Directory {
            server: Server {
                url,
                starttls,
                tls: setup.tls()?,
                user: self.user.clone(),
                password: password.transpose()?,
            },
            dialect,
            base: self.base.clone(),
            user_attributes: match self.user_attributes.as_slice() {
                [] => dialect
                    .user_attributes()
                    .iter()
                    .map(ToString::to_string)
                    .collect(),
                names => names.to_vec(),
            },
            domain: self.domain.clone(),
            note_attribute: self.note_attribute.clone(),
            default_policy: self.default_policy.clone(),
        }))
    }
}

/// The server's URL, and whether to use StartTLS.
fn parse_url(text: &str, starttls: Option<bool>, transport: &Transport) -> Result<(Url, bool), ConfigError> {
    let invalid = || {
        ConfigError::new(
            "url",
            "the url must be ldaps://HOST or ldap://HOST, with a port if needed",
        )
    };
    let url = Url::parse(text).map_err(|_| invalid())?;
    let is_bare = matches!(url.path(), "" | "/") && url.username().is_empty() && url.password().is_none();
    let host = url.host_str().filter(|_| is_bare).ok_or_else(invalid)?;
    match (
        url.scheme(),
        starttls.unwrap_or(transport.ca_file.is_some() || !is_loopback(host)),
    ) {
        ("ldaps", _) => Ok((url, false)),
        ("ldap", true) => Ok((url, true)),
        ("ldap", false) => transport.check_plain(host).map(|()| (url, false)),
        _ => Err(invalid()),
    }
}
