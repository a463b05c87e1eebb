//! How a request is authenticated.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use reqwest::Client;
use reqwest::header::{AUTHORIZATION, HeaderName, HeaderValue};
use values::Redactor;

use super::Config;
use super::aws::Aws;
use super::config::parse_url;
use super::jwt::Jwt;
use super::oauth::{OAuth, Token};
use crate::{CallError, ConfigError, SecretFile, Setup, codes};

pub(super) enum Auth {
    None,
    Basic {
        user: String,
        password: SecretFile,
    },
    Header {
        name: HeaderName,
        prefix: String,
        token: SecretFile,
    },
    ClientCredentials(Box<OAuth>),
    Jwt(Box<Jwt>),
    /// It signs the whole request, instead of giving a header.
    Aws(Box<Aws>),
}

/// The header that authenticates one request.
pub(super) struct Credential {
    pub name: HeaderName,
    pub value: HeaderValue,
    /// Set if the header has a token that can be renewed.
    pub token: Option<Token>,
}

impl Auth {
    pub(super) fn new(config: &Config, setup: &Setup<'_>) -> Result<Auth, ConfigError> {
        let header = |name, prefix: &str, key, file| {
            let token = setup.secret(key, file)?;
            token
                .read_token()
                .map_err(|error| ConfigError::new(key, error.message))?;
            let prefix = prefix.to_owned();
            Ok(Auth::Header { name, prefix, token })
        };
        if let Some(file) = &config.token_file {
            header(AUTHORIZATION, "Bearer ", "token_file", file)
        } else if let (Some(name), Some(file)) = (&config.header, &config.header_file) {
            let invalid = |_| ConfigError::new("header", format!("{name:?} is not the name of a header"));
            let prefix = config.header_prefix.as_deref().unwrap_or_default();
            header(name.parse().map_err(invalid)?, prefix, "header_file", file)
        } else if let (Some(user), Some(file)) = (&config.user, &config.password_file) {
            Ok(Auth::Basic {
                user: user.clone(),
                password: setup.secret("password_file", file)?,
            })
        } else if let Some(oauth) = &config.oauth {
            Ok(Auth::ClientCredentials(Box::new(OAuth::new(oauth, setup)?)))
        } else if let Some(jwt) = &config.jwt {
            Ok(Auth::Jwt(Box::new(Jwt::new(jwt, setup)?)))
        } else if let Some(aws) = &config.aws {
            // With `service`, the URL is that of one service. Otherwise it stands in for all of AWS.
            let given = config
                .urls
                .get("sts")
                .or(config.url.as_ref().filter(|_| aws.service.is_none()));
            let sts_url = parse_url("aws", &given.cloned().unwrap_or_else(|| aws.url_of("sts")))?;
            Ok(Auth::Aws(Box::new(Aws::new(aws, sts_url, setup)?)))
        } else {
            Ok(Auth::None)
        }
    }

    pub(super) async fn header(
        &self,
        client: &Client,
        as_user: Option<&str>,
        redactor: &mut Redactor,
    ) -> Result<Option<Credential>, CallError> {
        if as_user.is_some() && !matches!(self, Auth::Jwt(jwt) if jwt.acts_for_users()) {
            let message = "this request is made in the name of a user, so the connection needs `jwt` with a `user_scope`";
            return Err(CallError::failed(codes::NO_CONNECTION, message));
        }
        let mut renewable = None;
        let mut bearer = |token: Token| (AUTHORIZATION, "Bearer ", renewable.insert(token).text.clone());
        let (name, prefix, secret) = match self {
            Auth::None | Auth::Aws(_) => return Ok(None),
            Auth::Jwt(jwt) => bearer(jwt.token(client, as_user).await?),
            Auth::Basic { user, password } => {
                (AUTHORIZATION, "Basic ", basic(user, &password.read()?, redactor))
            }
            Auth::Header { name, prefix, token } => (
                name.clone(),
                prefix.as_str(),
                bare_token(&token.read_token()?, prefix).to_owned(),
            ),
            Auth::ClientCredentials(oauth) => bearer(oauth.token(client).await?),
        };
        redactor.add(&secret);
        let mut value = HeaderValue::try_from(format!("{prefix}{secret}")).map_err(|_| {
            CallError::failed(
                codes::NO_SECRET,
                format!("the header {name} would have a control character"),
            )
        })?;
        value.set_sensitive(true);
        Ok(Some(Credential {
            name,
            value,
            token: renewable,
        }))
    }

    /// Drops a token that a server has rejected, so that the next request fetches a new one.
    pub(super) async fn forget(&self, rejected: &Token, as_user: Option<&str>) {
        match self {
            Auth::ClientCredentials(oauth) => oauth.forget(&rejected.text).await,
            Auth::Jwt(jwt) => jwt.forget(&rejected.text, as_user).await,
            Auth::None | Auth::Basic { .. } | Auth::Header { .. } | Auth::Aws(_) => {}
        }
    }
}

/// Encodes the credentials of the scheme `Basic`, and marks them as secret.
pub(super) fn basic(user: &str, password: &str, redactor: &mut Redactor) -> String {
    let encoded = BASE64_STANDARD.encode(format!("{user}:{password}"));
    redactor.add(password);
    redactor.add(&encoded);
    encoded
}

/// A token without the quotes and the scheme that were copied with it. A header without a scheme is sent as it is.
fn bare_token<'a>(text: &'a str, prefix: &str) -> &'a str {
    if prefix.is_empty() {
        return text;
    }
    let unquoted = ['"', '\'']
        .into_iter()
        .find_map(|quote| text.strip_prefix(quote)?.strip_suffix(quote))
        .unwrap_or(text);
    unquoted.strip_prefix(prefix).unwrap_or(unquoted)
}

#[cfg(test)]
mod tests {
    use super::bare_token;

    #[test]
    fn a_copied_header_gives_its_token() {
        for text in ["abc", "'abc'", "Bearer abc", "\"Bearer abc\""] {
            assert_eq!(bare_token(text, "Bearer "), "abc");
            assert_eq!(bare_token(text, ""), text);
        }
    }
}
