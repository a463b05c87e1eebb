//! The kind `imap`: many mailboxes through a master user, and the mailbox to which people report mails.

mod identity;
mod moving;
mod namespace;
mod reports;
mod search;
mod session;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::Semaphore;

use crate::mail_server::{Encryption, MailServer, Protocol};
use crate::{
    Call, CallError, ConfigError, Connector, ModuleConfig, SecretFile, Setup, Tls, Transport, codes,
};
use moving::Direction;
pub use reports::{Inbox, ReportMailbox};
use session::Session;

const IMAP: Protocol = Protocol {
    scheme: "imap",
    port: 143,
    tls_port: 993,
};
/// Open sessions of one connection, over all calls.
const IMAP_SESSIONS_MAX: usize = 8;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    url: String,
    user: String,
    password_file: PathBuf,
    starttls: Option<bool>,
    #[serde(default)]
    mailboxes: Vec<String>,
    mailboxes_file: Option<PathBuf>,
    purge_folder: Option<String>,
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
    user: String,
    password: SecretFile,
    mailboxes: Vec<String>,
    mailboxes_file: Option<PathBuf>,
    purge_folder: String,
    reports: Option<ReportMailbox>,
    sessions: Arc<Semaphore>,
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
            mailbox: self.report_mailbox.as_ref().unwrap_or(&self.user).clone(),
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
        vec![
            MailServer::parse(&self.url, &IMAP, self.starttls, transport).map(drop),
            self.reports().map(drop),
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
            password: setup.secret("password_file", &self.password_file)?,
            mailboxes: self.mailboxes.clone(),
            mailboxes_file: self.mailboxes_file.as_ref().map(|file| setup.home.join(file)),
            purge_folder: self
                .purge_folder
                .as_deref()
                .unwrap_or("Recoverable/purged")
                .to_owned(),
            reports: self.reports()?,
            sessions: Arc::new(Semaphore::new(IMAP_SESSIONS_MAX)),
        }))
    }
}

#[async_trait]
impl Connector for Imap {
    fn provides(&self, action: &str) -> bool {
        matches!(action, "mail.search" | "mail.purge" | "mail.restore")
            && (!self.mailboxes.is_empty() || self.mailboxes_file.is_some())
    }

    async fn call(&self, call: &Call<'_>) -> Result<Value, CallError> {
        match call.action {
            "mail.search" => self.search(call.parse()?).await,
            "mail.purge" => self.move_all(call, Direction::Purge).await,
            "mail.restore" => self.move_all(call, Direction::Restore).await,
            other => Err(CallError::failed(
                codes::UNSUPPORTED,
                format!("IMAP does not provide {other}"),
            )),
        }
    }

    async fn preflight(&self) -> Result<String, CallError> {
        let mailboxes = self.mailboxes().await?;
        let mut verified = self.server.to_string();
        for mailbox in mailboxes
            .first()
            .into_iter()
            .chain(self.reports.as_ref().map(|reports| &reports.mailbox))
        {
            let mut session = Session::open(self, mailbox).await?;
            session.require_move().await?;
            session.examine("INBOX").await?;
            verified += &format!("; opened {mailbox}");
            if session
                .folders()
                .await?
                .iter()
                .any(|folder| folder.name == self.purge_folder)
            {
                verified += ", whose owner can see the purge folder";
            }
            session.close().await;
        }
        Ok(format!("{verified}; mailboxes to search: {}", mailboxes.len()))
    }
}

impl Imap {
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
