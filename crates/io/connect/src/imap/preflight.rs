//! `connection test`: does what the actions do, but moves no message.

use super::Imap;
use super::reports::{IGNORED, PROCESSED};
use super::search::{COMPARED, criteria};
use super::session::Session;
use super::wire::quoted;
use crate::{CallError, codes};

impl Imap {
    pub(super) async fn test(&self) -> Result<String, CallError> {
        let mailboxes = self.mailboxes().await?;
        let mut verified = self.server.to_string();
        let named = |mailbox: &str, error: CallError| CallError {
            message: format!("{mailbox}: {error}"),
            ..error
        };
        // The user's own mailbox would not show that it can open others.
        let is_own = |mailbox: &&String| {
            self.user
                .as_ref()
                .is_some_and(|user| user.eq_ignore_ascii_case(mailbox))
        };
        if let Some(mailbox) = mailboxes.iter().min_by_key(is_own) {
            let mut session = Session::open(self, mailbox).await?;
            let remark = self
                .test_actions(&mut session)
                .await
                .map_err(|error| named(mailbox, error))?;
            verified += &format!("; opened {mailbox}{remark}");
            session.close().await;
        }
        if let Some(reports) = &self.reports {
            let mut session = Session::open(self, &reports.mailbox).await?;
            for folder in [PROCESSED, IGNORED] {
                test_move(&mut session, folder)
                    .await
                    .map_err(|error| named(&reports.mailbox, error))?;
            }
            verified += &format!("; opened {}", reports.mailbox);
            session.close().await;
        }
        Ok(format!("{verified}; mailboxes to search: {}", mailboxes.len()))
    }

    /// Returns a remark for the person who tests.
    async fn test_actions(&self, session: &mut Session<'_>) -> Result<&'static str, CallError> {
        let purge_folder = test_move(session, &self.purge_folder).await?;
        let newest = session
            .search(&criteria(jiff::Timestamp::now().as_millisecond())?)
            .await
            .pop();
        if let Some(uid) = newest {
            session.headers(&[uid], COMPARED).await;
        }
        session.require_no_gap()?;
        // A restore changes the purge folder too.
        session.select(&purge_folder).await?;
        let folders = session.folders(&self.skip_folders).await;
        for folder in &folders {
            session.visit(&folder.name).await;
        }
        session.check_alive()?;
        session.require_no_gap().map_err(|error| CallError {
            message: format!("{error}; searches will be incomplete: give the user the right to read the folder, or add it to `skip_folders`"),
            ..error
        })?;
        Ok(match folders.iter().any(|folder| folder.name == purge_folder) {
            true => ", whose owner can see the purge folder",
            false => "",
        })
    }
}

/// Checks that mails can move from the inbox to a folder, and returns its name. Leaves the inbox open.
async fn test_move(session: &mut Session<'_>, folder: &str) -> Result<String, CallError> {
    session.require_move().await?;
    let target = session.ensure(folder).await?;
    // Servers with access control lists name the rights (RFC 4314). `d` is the old name of `t` and `e`.
    for (folder, needed) in [("INBOX", ["td", "ed"].as_slice()), (&target, &["i"])] {
        let (line, _) = session.ask(&format!("MYRIGHTS {}", quoted(folder))).await?;
        if let Some((_, rights)) = line.rsplit_once(' ')
            && !needed
                .iter()
                .all(|any| any.contains(|right| rights.contains(right)))
        {
            let message = format!(
                "the rights {rights} on {folder:?} do not allow a move: give the user `te` on INBOX and `i` on {target:?}"
            );
            return Err(CallError::failed(codes::DENIED, message));
        }
    }
    session.select("INBOX").await?;
    Ok(target)
}
