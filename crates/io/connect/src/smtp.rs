//! The kind `smtp`: notifications by mail.

mod stream;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use lettre::message::Mailbox;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::transport::smtp::Error;
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{AsyncSmtpConnection, AsyncTokioStream};
use lettre::transport::smtp::commands::{Mail, Rcpt, Starttls};
use lettre::transport::smtp::extension::{ClientId, Extension};
use lettre::{Address, Message};
use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tokio::time::timeout;

use self::stream::Encrypted;
use crate::http::OAuthConfig;
use crate::mail_login::Secret;
use crate::mail_server::{Encryption, MailServer, Protocol};
use crate::{
    CONNECT_MAX, Call, CallError, ConfigError, Connector, ModuleConfig, Setup, Tls, Transport, codes, dial,
};

const SMTP: Protocol = Protocol {
    scheme: "smtp",
    port: 587,
    tls_port: 465,
};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    url: String,
    from: String,
    to: Option<String>,
    user: Option<String>,
    password_file: Option<PathBuf>,
    oauth: Option<OAuthConfig>,
    starttls: Option<bool>,
}

struct Smtp {
    server: MailServer,
    tls: Option<Tls>,
    from: Mailbox,
    name: String,
    /// Gets the messages that name this connection and no address, as `webhook:NAME` does.
    team: Option<String>,
    login: Option<(String, Secret)>,
}

#[derive(Deserialize)]
struct Notification {
    to: String,
    subject: String,
    text: String,
    /// The same for all attempts of one message.
    key: String,
}

impl Config {
    fn sender(&self) -> Result<Mailbox, ConfigError> {
        self.from
            .parse()
            .map_err(|_| ConfigError::new("from", "expected `soc@example.org` or `Name <soc@example.org>`"))
    }
}

impl ModuleConfig for Config {
    fn check(&self, transport: &Transport) -> Vec<Result<(), ConfigError>> {
        vec![
            ConfigError::unless(
                self.user.is_some() == (self.password_file.is_some() || self.oauth.is_some()),
                "user",
                "give `user` with `password_file` or `oauth`, or none of them",
            ),
            Secret::check(self.password_file.as_deref(), self.oauth.as_ref(), transport),
            MailServer::parse(&self.url, &SMTP, self.starttls, transport).map(drop),
            self.sender().map(drop),
            ConfigError::unless(
                self.to.iter().all(|to| to.parse::<Address>().is_ok()),
                "to",
                "expected one address, such as `on-call@example.org`",
            ),
        ]
    }

    fn build(&self, setup: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError> {
        let server = MailServer::parse(&self.url, &SMTP, self.starttls, setup.transport)?;
        let secret = Secret::new(self.password_file.as_deref(), self.oauth.as_ref(), setup)?;
        Ok(Arc::new(Smtp {
            tls: (server.encryption != Encryption::None)
                .then(|| setup.tls())
                .transpose()?,
            server,
            from: self.sender()?,
            name: setup.name.to_owned(),
            team: self.to.clone(),
            login: self.user.clone().zip(secret),
        }))
    }
}

#[async_trait]
impl Connector for Smtp {
    fn provides(&self, action: &str) -> bool {
        action == "notify"
    }

    async fn call(&self, call: &Call<'_>) -> Result<Value, CallError> {
        let message = self.message(call.parse()?)?;
        let mut connection = self.open().await?;
        let sent = connection.send(message.envelope(), &message.formatted()).await;
        sent.map_err(|error| self.failure(&error, false))?;
        // The server has taken the mail. A slow goodbye must not turn that into a timeout.
        tokio::spawn(async move { timeout(CONNECT_MAX, connection.abort()).await });
        Ok(json!({}))
    }

    async fn preflight(&self) -> Result<String, CallError> {
        let mut connection = self.open().await?;
        let begun = connection
            .command(Mail::new(Some(self.from.email.clone()), Vec::new()))
            .await;
        begun.map_err(|error| self.failure(&error, true))?;
        // Many servers check the sender and its right to relay only now. The sender need not have a mailbox.
        let team = self.team.as_ref().and_then(|to| to.parse().ok());
        let mut recipient: Address = team.unwrap_or_else(|| self.from.email.clone());
        if let Err(error) = connection.command(Rcpt::new(recipient.clone(), Vec::new())).await {
            let refused = self.failure(&error, true);
            if self.team.is_some() {
                return Err(refused);
            }
            recipient = Address::new("postmaster", recipient.domain()).map_err(|_| refused.clone())?;
            let accepted = connection.command(Rcpt::new(recipient.clone(), Vec::new())).await;
            accepted.map_err(|_| refused)?;
        }
        connection.abort().await;
        Ok(format!(
            "{} accepts the sender {} and the recipient {recipient}; no mail was sent",
            self.server, self.from.email
        ))
    }
}

impl Smtp {
    fn message(&self, notification: Notification) -> Result<Message, CallError> {
        let Notification {
            to,
            subject,
            text,
            key,
        } = notification;
        let invalid = |why: String| {
            CallError::failed(
                codes::PARAMETERS,
                format!("no mail can be written to {to:?}: {why}"),
            )
        };
        let address = match &self.team {
            _ if to != self.name => &to,
            Some(team) => team,
            None => {
                return Err(invalid(
                    "give this connection your team's address in its key `to`".to_owned(),
                ));
            }
        };
        let recipient = address
            .parse::<Address>()
            .map_err(|error| invalid(error.to_string()))?;
        // SMTP has no idempotency key, but many mail systems drop a second mail with the same Message-ID.
        let id = hex::encode(&Sha256::digest(format!("{key}\n{to}"))[..16]);
        let header =
            |name, value: &str| HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned());
        Message::builder()
            .from(self.from.clone())
            .to(recipient.into())
            .subject(subject.replace(char::is_control, " "))
            .message_id(Some(format!("<cordon.{id}@{}>", self.from.email.domain())))
            .raw_header(header("Auto-Submitted", "auto-generated"))
            .raw_header(header("X-Auto-Response-Suppress", "All"))
            .raw_header(header("MIME-Version", "1.0"))
            .header(ContentType::TEXT_PLAIN)
            // Some servers take a lone CR for a line end, so that a dot after it would end the mail.
            .body(text.replace("\r\n", "\n").replace('\r', "\n"))
            .map_err(|error| invalid(error.to_string()))
    }

    async fn open(&self) -> Result<AsyncSmtpConnection, CallError> {
        match &self.login {
            Some((user, secret)) => {
                let credentials = |text| Credentials::new(user.clone(), text);
                let attempt =
                    |text| self.in_time(Box::pin(self.log_in(credentials(text), secret.is_token())));
                secret.log_in(attempt).await
            }
            None => {
                self.in_time(Box::pin(async { self.greet(self.connect().await?).await }))
                    .await
            }
        }
    }

    async fn in_time(
        &self,
        opening: impl Future<Output = Result<AsyncSmtpConnection, CallError>>,
    ) -> Result<AsyncSmtpConnection, CallError> {
        match timeout(2 * CONNECT_MAX, opening).await {
            Ok(opened) => opened,
            Err(_) => Err(CallError::failed(
                codes::UNREACHABLE,
                format!("{} does not answer: check the scheme and the port", self.server),
            )),
        }
    }

    async fn log_in(
        &self,
        credentials: Credentials,
        is_token: bool,
    ) -> Result<AsyncSmtpConnection, CallError> {
        let mechanisms: &[Mechanism] = match is_token {
            true => &[Mechanism::Xoauth2],
            false => &[Mechanism::Plain, Mechanism::Login],
        };
        let mut connection = self.greet(self.connect().await?).await?;
        let is_offered = connection.server_info().get_auth_mechanism(mechanisms).is_some();
        match connection.auth(mechanisms, &credentials).await {
            Ok(_) => Ok(connection),
            // Some servers reject a token with a challenge, which `lettre` does not expect.
            Err(error) if is_token && is_offered && error.is_client() => Err(CallError::failed(
                codes::UNAUTHORIZED,
                format!(
                    "{} rejects the OAuth token: check `user` and `scope`",
                    self.server
                ),
            )),
            Err(error) => Err(self.failure(&error, true)),
        }
    }

    /// A stream on which the server's greeting comes next, encrypted as the URL says.
    async fn connect(&self) -> Result<Box<dyn AsyncTokioStream>, CallError> {
        let MailServer {
            host,
            port,
            encryption,
        } = &self.server;
        let socket = dial(host, *port).await?;
        let Some(tls) = &self.tls else {
            return Ok(Box::new(socket));
        };
        if *encryption == Encryption::Tls {
            return Ok(Encrypted::implicit(tls.connect(host, socket).await?));
        }
        let (plain, socket) = stream::duplicate(socket)
            .map_err(|error| CallError::lost(format!("{}: {error}", self.server), true))?;
        self.ask_for_tls(self.greet(Box::new(plain)).await?).await?;
        Ok(Encrypted::after_starttls(tls.connect(host, socket).await?))
    }

    async fn greet(&self, stream: Box<dyn AsyncTokioStream>) -> Result<AsyncSmtpConnection, CallError> {
        let hello = ClientId::Domain(self.from.email.domain().to_owned());
        let greeted = AsyncSmtpConnection::connect_with_transport(stream, &hello).await;
        greeted.map_err(|error| self.failure(&error, true))
    }

    /// Drops the plain session with all that it has buffered, which anyone on the way could have written.
    async fn ask_for_tls(&self, mut plain: AsyncSmtpConnection) -> Result<(), CallError> {
        if !plain.server_info().supports_feature(Extension::StartTls) {
            let message = format!(
                "{} does not offer STARTTLS: check the scheme and the port",
                self.server
            );
            return Err(CallError::failed(codes::UNSUPPORTED, message));
        }
        let answer = plain.command(Starttls).await;
        answer.map(drop).map_err(|error| self.failure(&error, true))
    }

    fn failure(&self, error: &Error, is_harmless: bool) -> CallError {
        let message = format!("{}: {error}", self.server);
        match error.status().map(u16::from) {
            Some(530 | 534 | 535) => CallError::failed(
                codes::UNAUTHORIZED,
                format!("{message}; check `user`, and `password_file` or `oauth`"),
            ),
            Some(400..500) => CallError::failed(codes::UNAVAILABLE, message),
            Some(_) => CallError::failed(codes::REFUSED, message),
            None if error.is_client() => CallError::failed(codes::UNSUPPORTED, message),
            None => CallError::lost(message, is_harmless),
        }
    }
}
