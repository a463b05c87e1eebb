//! The kind `imap`: many mailboxes through a master user, and the mailbox to which people report mails.

mod identity;
mod login;
mod moving;
mod namespace;
mod preflight;
mod reading;
mod reports;
mod search;
mod session;
mod wire;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::Semaphore;

use crate::http::OAuthConfig;
use crate::mail_login::Secret;
use crate::mail_server::{Encryption, MailServer, Protocol};
use crate::{Call, CallError, ConfigError, Connector, ModuleConfig, Setup, Tls, Transport, codes};
use moving::Direction;
use reading::Folder;
pub use reports::{IGNORED, Inbox, PROCESSED, ReportMailbox};
use session::Session;

const IMAP: Protocol = Protocol {
    scheme: "imap",
    port: 143,
    tls_port: 993,
};
/// Open sessions of one connection, over all calls.
const IMAP_SESSIONS_MAX: usize = 8;
/// A call stops if this many mailboxes fail before one opens. Thousands of wrong passwords would lock the user out.
const FAILED_LOGINS_MAX: usize = 20;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    url: String,
    user: Option<String>,
    password_file: Option<PathBuf>,
    oauth: Option<OAuthConfig>,
    starttls: Option<bool>,
    #[serde(default)]
    mailboxes: Vec<String>,
    mailboxes_file: Option<PathBuf>,
    purge_folder: Option<String>,
    #[serde(default)]
    skip_folders: Vec<String>,
    submission: Option<String>,
    report_mailbox: Option<String>,
    #[serde(default)]
    reporter_domains: Vec<String>,
    poll: Option<String>,
}

/// A connection to an IMAP server.
pub struct Imap {
    server: MailServer,
    tls: Option<Tls>,
    /// None only with OAuth.
    user: Option<String>,
    secret: Secret,
    mailboxes: Vec<String>,
    mailboxes_file: Option<PathBuf>,
    purge_folder: String,
    skip_folders: Vec<String>,
    reports: Option<ReportMailbox>,
    sessions: Semaphore,
}

impl Config {
    fn reports(&self) -> Result<Option<ReportMailbox>, ConfigError> {
        let Some(submission) = &self.submission else {
            return match self.report_mailbox.is_some()
                || self.poll.is_some()
                || !self.reporter_domains.is_empty()
            {
                true => Err(ConfigError::new(
                    "submission",
                    "a report mailbox needs `submission`: the name in its playbook's trigger",
                )),
                false => Ok(None),
            };
        };
        let poll_ms = values::parse_duration(self.poll.as_deref().unwrap_or("10s"))
            .ok()
            .filter(|ms| *ms >= 100);
        Ok(Some(ReportMailbox {
            submission: submission.clone(),
            poll: Duration::from_millis(poll_ms.ok_or_else(|| {
                ConfigError::new("poll", "expected a duration of at least 100ms, such as \"10s\"")
            })?),
            mailbox: self
                .report_mailbox
                .clone()
                .or_else(|| self.user.clone())
                .ok_or_else(|| {
                    ConfigError::new(
                        "submission",
                        "name the mailbox of the reports in `report_mailbox`",
                    )
                })?,
            reporter_domains: self.reporter_domains.clone(),
        }))
    }
}

impl ModuleConfig for Config {
    fn check(&self, transport: &Transport) -> Vec<Result<(), ConfigError>> {
        let has_mailboxes = !matches!(self.reports(), Ok(None))
            || !self.mailboxes.is_empty()
            || self.mailboxes_file.is_some();
        let is_folder =
            |name: &String| !name.is_empty() && name.is_ascii() && !name.eq_ignore_ascii_case("INBOX");
        let has_login = self.oauth.is_some() || (self.user.is_some() && self.password_file.is_some());
        vec![
            MailServer::parse(&self.url, &IMAP, self.starttls, transport).map(drop),
            has_login.then_some(()).ok_or_else(no_login),
            Secret::check(self.password_file.as_deref(), self.oauth.as_ref(), transport),
            self.reports().map(drop),
            ConfigError::unless_single("mailboxes", &self.mailboxes),
            ConfigError::unless_single("reporter_domains", &self.reporter_domains),
            ConfigError::unless(
                has_mailboxes,
                "mailboxes",
                "IMAP cannot list users: give `mailboxes` or `mailboxes_file`, or `submission` for a report mailbox",
            ),
            ConfigError::unless(
                self.purge_folder.iter().all(is_folder),
                "purge_folder",
                "name a folder other than INBOX, in ASCII",
            ),
        ]
    }

    fn build(&self, setup: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError> {
        let server = MailServer::parse(&self.url, &IMAP, self.starttls, setup.transport)?;
        Ok(Arc::new(Imap {
            tls: (server.encryption != Encryption::None)
                .then(|| setup.tls())
                .transpose()?,
            server,
            user: self.user.clone(),
            secret: Secret::new(self.password_file.as_deref(), self.oauth.as_ref(), setup)?
                .ok_or_else(no_login)?,
            mailboxes: self.mailboxes.clone(),
            mailboxes_file: self
                .mailboxes_file
                .as_ref()
                .map(|file| setup.files.live_path("mailboxes_file", file))
                .transpose()?,
            purge_folder: self
                .purge_folder
                .as_deref()
                .unwrap_or("Recoverable/purged")
                .to_owned(),
            skip_folders: self.skip_folders.clone(),
            reports: self.reports()?,
            sessions: Semaphore::new(IMAP_SESSIONS_MAX),
        }))
    }
}

fn no_login() -> ConfigError {
    ConfigError::new("user", "give `user` and `password_file`, or `oauth`")
}

#[async_trait]
impl Connector for Imap {
    fn provides(&self, action: &str) -> bool {
        matches!(action, "mail.search" | "mail.purge" | "mail.restore")
            && (!self.mailboxes.is_empty() || self.mailboxes_file.is_some())
    }

    async fn call(&self, call: &Call<'_>) -> Result<Value, CallError> {
        match call.action {
            "mail.search" => self.search(call).await,
            "mail.purge" => self.move_all(call, Direction::Purge).await,
            "mail.restore" => self.move_all(call, Direction::Restore).await,
            other => Err(CallError::failed(
                codes::UNSUPPORTED,
                format!("IMAP does not provide {other}"),
            )),
        }
    }

    async fn preflight(&self) -> Result<String, CallError> {
        self.test().await
    }
}

impl Imap {
    /// The folders in which the actions look for messages.
    async fn visible_folders(&self, session: &mut Session<'_>) -> Vec<Folder> {
        let skipped = [&self.skip_folders, std::slice::from_ref(&self.purge_folder)].concat();
        session.folders(&skipped).await
    }

    /// The mailboxes that actions may open, in lower case. The file is read each time, so that new people are included.
    async fn mailboxes(&self) -> Result<BTreeSet<String>, CallError> {
        let mut mailboxes: BTreeSet<String> = self.mailboxes.iter().map(|name| name.to_lowercase()).collect();
        if let Some(path) = &self.mailboxes_file {
            let unusable = |why: String| {
                CallError::failed(
                    codes::NO_CONNECTION,
                    format!("mailboxes_file {}: {why}", path.display()),
                )
            };
            let bytes = tokio::fs::read(path)
                .await
                .map_err(|error| unusable(error.to_string()))?;
            let text = values::text::decode(&bytes).map_err(|error| unusable(error.to_string()))?;
            let names = text
                .split(['\r', '\n'])
                .map(str::trim)
                .filter(|line| !line.is_empty() && !line.starts_with('#'));
            mailboxes.extend(names.map(str::to_lowercase));
            if mailboxes.is_empty() {
                return Err(unusable("it is empty; write one mailbox a line".to_owned()));
            }
        }
        Ok(mailboxes)
    }
}

/// The master user could open any mailbox. Playbooks get only those of the configuration.
fn require_listed(mailboxes: &BTreeSet<String>, mailbox: &str) -> Result<(), CallError> {
    match mailboxes.contains(mailbox) {
        true => Ok(()),
        false => Err(CallError::failed(
            codes::DENIED,
            format!("{mailbox:?} is not among the connection's `mailboxes`"),
        )),
    }
}
