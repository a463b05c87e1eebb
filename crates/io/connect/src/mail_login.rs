//! The secret with which Cordon logs in to an SMTP or IMAP server: a password, or an OAuth token.

use std::path::Path;

use values::Redactor;

use crate::http::{OAuthConfig, Tokens};
use crate::redact::hide_in_error;
use crate::{CallError, ConfigError, SecretFile, Setup, Transport, codes};

pub(crate) enum Secret {
    Password(SecretFile),
    Token(Box<Tokens>),
}

impl Secret {
    /// Checks the keys `password_file` and `oauth`.
    pub fn check(
        password_file: Option<&Path>,
        oauth: Option<&OAuthConfig>,
        transport: &Transport,
    ) -> Result<(), ConfigError> {
        match (password_file, oauth) {
            (Some(_), Some(_)) => Err(ConfigError::new(
                "oauth",
                "set only one of password_file and oauth",
            )),
            (_, Some(oauth)) => Tokens::check(oauth, transport),
            (_, None) => Ok(()),
        }
    }

    pub fn new(
        password_file: Option<&Path>,
        oauth: Option<&OAuthConfig>,
        setup: &Setup<'_>,
    ) -> Result<Option<Secret>, ConfigError> {
        Ok(match (password_file, oauth) {
            (Some(file), _) => Some(Secret::Password(setup.secret("password_file", file)?)),
            (_, Some(oauth)) => Some(Secret::Token(Box::new(Tokens::new(oauth, setup)?))),
            (None, None) => None,
        })
    }

    pub fn is_token(&self) -> bool {
        matches!(self, Secret::Token(_))
    }

    /// Logs in with the secret. A rejected token may have been revoked, so a new one is tried once.
    pub async fn log_in<T, F>(&self, attempt: impl Fn(String) -> F) -> Result<T, CallError>
    where
        F: Future<Output = Result<T, CallError>>,
    {
        let mut redactor = Redactor::default();
        let mut try_with = |secret: String| {
            redactor.add(&secret);
            Box::pin(attempt(secret))
        };
        let result = match self {
            Secret::Password(file) => try_with(file.read()?).await,
            Secret::Token(tokens) => {
                let token = tokens.get().await?;
                match try_with(token.clone()).await {
                    Err(error) if error.code == codes::UNAUTHORIZED => {
                        tokens.forget(&token).await;
                        try_with(tokens.get().await?).await
                    }
                    other => other,
                }
            }
        };
        result.map_err(|error| hide_in_error(&redactor, error))
    }
}
