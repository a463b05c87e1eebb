//! The mailbox to which people report mails. Its inbox is a queue: a mail leaves it once it is dealt with.

use std::time::Duration;

use super::Imap;
use super::session::Session;
use crate::CallError;

/// The folder of the reports that were submitted.
pub const PROCESSED: &str = "Processed";
/// The folder of the mails that can never be submitted.
pub const IGNORED: &str = "Ignored";

/// The settings of a report mailbox.
#[derive(Clone, Debug)]
pub struct ReportMailbox {
    /// The name that triggers match on.
    pub submission: String,
    /// The pause between two looks.
    pub poll: Duration,
    /// The mailbox.
    pub mailbox: String,
    /// The domains whose people may report. Empty: all.
    pub reporter_domains: Vec<String>,
}

/// An open inbox.
pub struct Inbox<'a> {
    session: Session<'a>,
    /// With this number, a UID names one mail for ever.
    pub uid_validity: u32,
}

impl Imap {
    /// The report mailbox, if the connection has one.
    pub fn report_mailbox(&self) -> Option<&ReportMailbox> {
        self.reports.as_ref()
    }

    /// Logs in and opens the inbox.
    pub async fn open_inbox<'a>(&'a self, reports: &'a ReportMailbox) -> Result<Inbox<'a>, CallError> {
        let mut session = Session::open(self, &reports.mailbox).await?;
        session.require_move().await?;
        Ok(Inbox {
            uid_validity: session.select("INBOX").await?,
            session,
        })
    }
}

impl Inbox<'_> {
    /// The UIDs of all mails, read or not, the oldest first.
    pub async fn waiting(&mut self) -> Result<Vec<u32>, CallError> {
        let uids = self.session.search("UNDELETED").await;
        self.session.require_no_gap().map(|()| uids)
    }

    /// Fails if the server cannot be reached any more. Other errors concern only their mail.
    pub fn check_alive(&self) -> Result<(), CallError> {
        self.session.check_alive()
    }

    /// At most the first `bytes_max` bytes of a mail. None if it is gone.
    pub async fn read(&mut self, uid: u32, bytes_max: u64) -> Result<Option<Vec<u8>>, CallError> {
        Ok(self
            .session
            .fetch(&[uid], "", bytes_max)
            .await?
            .pop()
            .map(|mail| mail.content))
    }

    /// Creates a folder unless it exists, and returns the server's name for it.
    pub async fn ensure_folder(&mut self, folder: &str) -> Result<String, CallError> {
        self.session.ensure(folder).await
    }

    /// Moves a mail to a folder that [`Inbox::ensure_folder`] has named.
    pub async fn file(&mut self, uid: u32, folder: &str) -> Result<(), CallError> {
        self.session.move_to(&[uid], folder).await
    }

    /// Logs out.
    pub async fn close(self) {
        self.session.close().await;
    }
}
