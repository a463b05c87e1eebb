//! The commands for one mailbox.
//!
//! Some servers hang up when they cannot read a mail. So only the command fails then, and the next one logs in again.

use std::time::Duration;

use imap_proto::{Capability, Response, ResponseCode};
use tokio::sync::SemaphorePermit;
use tokio::time::timeout;

use super::Imap;
use super::namespace::Namespaces;
use super::reading::Gap;
use super::wire::{Completion, Wire, keyword, lost, quoted, refusal};
use crate::{CallError, codes};

/// The time for a login, or for one command.
const IMAP_COMMAND_MAX: Duration = Duration::from_secs(60);
/// Logins of one session.
const IMAP_LOGINS_MAX: usize = 100;
/// Servers limit the length of a command.
pub(super) const UIDS_PER_COMMAND: usize = 200;

pub(super) struct Session<'a> {
    imap: &'a Imap,
    mailbox: &'a str,
    /// None after the server has hung up.
    wire: Option<Wire>,
    logins: usize,
    /// Why no further command is sent.
    end: Option<CallError>,
    open: Option<OpenFolder>,
    pub namespaces: Namespaces,
    /// What could not be read.
    pub gaps: Vec<Gap>,
    _permit: SemaphorePermit<'a>,
}

struct OpenFolder {
    name: String,
    /// The command that opens it again.
    command: String,
    uid_validity: u32,
}

impl<'a> Session<'a> {
    pub async fn open(imap: &'a Imap, mailbox: &'a str) -> Result<Session<'a>, CallError> {
        let mut session = Session {
            imap,
            mailbox,
            wire: None,
            logins: 0,
            end: None,
            open: None,
            namespaces: Namespaces::default(),
            gaps: Vec::new(),
            _permit: imap.sessions.acquire().await.map_err(lost)?,
        };
        let (line, completion) = session.ask("NAMESPACE").await?;
        // BAD: the server lacks the extension.
        if !completion.is("BAD") {
            session.namespaces = Namespaces::parse(&line).ok_or_else(|| {
                let message = format!("the answer to NAMESPACE cannot be read: {}", completion.0);
                refusal(codes::BAD_ANSWER, message)
            })?;
        }
        Ok(session)
    }

    pub async fn close(mut self) {
        if self.wire.is_some()
            && let Err(error) = self.run("LOGOUT").await
        {
            tracing::debug!(%error, "an IMAP session ended without a goodbye");
        }
    }

    /// Fails if the server is silent, or allows no new login. Other errors concern only their command.
    pub fn check_alive(&self) -> Result<(), CallError> {
        self.end.clone().map_or(Ok(()), Err)
    }

    pub fn open_folder(&self) -> Option<&str> {
        self.open.as_ref().map(|open| open.name.as_str())
    }

    /// Copying and deleting instead would leave two copies if the leader died in between.
    pub async fn require_move(&mut self) -> Result<(), CallError> {
        let mut can_move = false;
        let has_move = |capability: &Capability<'_>| matches!(capability, Capability::Atom(name) if name.eq_ignore_ascii_case("MOVE"));
        self.query("CAPABILITY", "CAPABILITY", &mut |response| {
            can_move |= matches!(response, Response::Capabilities(all) if all.iter().any(has_move));
        })
        .await?;
        can_move.then_some(()).ok_or_else(|| {
            CallError::failed(
                codes::UNSUPPORTED,
                "the IMAP server lacks the extension MOVE (RFC 6851)",
            )
        })
    }

    /// Opens a folder for reading.
    pub async fn examine(&mut self, folder: &str) -> Result<(), CallError> {
        self.enter("EXAMINE", folder).await.map(drop)
    }

    /// Opens a folder for changes, and returns its UIDVALIDITY.
    pub async fn select(&mut self, folder: &str) -> Result<u32, CallError> {
        let (uid_validity, completion) = self.enter("SELECT", folder).await?;
        if completion.0.to_ascii_uppercase().contains("[READ-ONLY]") {
            let message = format!("the folder {folder:?} is read-only: give the user the right to change it");
            return Err(CallError::failed(codes::DENIED, message));
        }
        Ok(uid_validity)
    }

    async fn enter(&mut self, verb: &str, folder: &str) -> Result<(u32, Completion), CallError> {
        let (command, mut uid_validity) = (format!("{verb} {}", quoted(folder)), 0);
        self.open = None;
        let completion = self
            .send(&command, &mut |response| {
                read_uid_validity(response, &mut uid_validity);
            })
            .await?;
        require_ok(&command, &completion)?;
        self.open = Some(OpenFolder {
            name: folder.to_owned(),
            command,
            uid_validity,
        });
        Ok((uid_validity, completion))
    }

    /// Creates a folder unless it exists, and returns the server's name for it.
    pub async fn ensure(&mut self, folder: &str) -> Result<String, CallError> {
        let names = self.namespaces.spellings(folder);
        let mut refused = None;
        for (verb, rest) in [("STATUS", " (UIDVALIDITY)"), ("CREATE", "")] {
            for name in &names {
                match self.run(&format!("{verb} {}{rest}", quoted(name))).await {
                    Ok(()) => return Ok(name.clone()),
                    Err(error) if error.code == codes::REFUSED => refused = Some(error),
                    Err(error) => return Err(error),
                }
            }
        }
        Err(refused.expect("a folder has at least one spelling"))
    }

    /// Moves messages of the open folder. One that cannot be moved does not keep the others back.
    pub async fn move_to(&mut self, uids: &[u32], folder: &str) -> Result<(), CallError> {
        let command = |uids: &[u32]| format!("UID MOVE {} {}", uid_set(uids), quoted(folder));
        let mut result = Ok(());
        for uids in uids.chunks(UIDS_PER_COMMAND) {
            let together = self.run(&command(uids)).await;
            if together.is_ok() || uids.len() == 1 {
                result = result.and(together);
                continue;
            }
            for uid in uids {
                result = result.and(self.run(&command(&[*uid])).await);
            }
        }
        result
    }

    pub async fn set_keyword(&mut self, uids: &[u32], keyword: &str, is_set: bool) -> Result<(), CallError> {
        let sign = if is_set { '+' } else { '-' };
        for uids in uids.chunks(UIDS_PER_COMMAND) {
            self.run(&format!(
                "UID STORE {} {sign}FLAGS.SILENT ({keyword})",
                uid_set(uids)
            ))
            .await?;
        }
        Ok(())
    }

    /// Returns the response that is named like the command, as text. Empty if there is none.
    pub async fn ask(&mut self, command: &str) -> Result<(String, Completion), CallError> {
        let (name, mut line) = (command.split(' ').next().unwrap_or_default(), String::new());
        let completion = self
            .send(command, &mut |response| {
                if keyword(response) == name {
                    line = String::from_utf8_lossy(response).trim_end().to_owned();
                }
            })
            .await?;
        Ok((line, completion))
    }

    /// Passes on the responses with this keyword. Fails in the end if one of them cannot be parsed.
    pub async fn query(
        &mut self,
        command: &str,
        wanted: &str,
        take: &mut (dyn FnMut(&Response<'_>) + Send),
    ) -> Result<(), CallError> {
        let mut is_whole = true;
        let completion = self
            .send(command, &mut |response| {
                if keyword(response) == wanted {
                    match Response::parse(response) {
                        Ok((_, parsed)) => take(&parsed),
                        Err(_) => is_whole = false,
                    }
                }
            })
            .await?;
        require_ok(command, &completion)?;
        // The response itself is left out, because it may quote people's mail.
        let malformed = || {
            CallError::failed(
                codes::BAD_ANSWER,
                format!("the IMAP server sent a malformed {wanted}"),
            )
        };
        is_whole.then_some(()).ok_or_else(malformed)
    }

    async fn run(&mut self, command: &str) -> Result<(), CallError> {
        require_ok(command, &self.send(command, &mut |_| {}).await?)
    }

    async fn send(
        &mut self,
        command: &str,
        take: &mut (dyn FnMut(&[u8]) + Send),
    ) -> Result<Completion, CallError> {
        self.check_alive()?;
        if command.contains(char::is_control) {
            return Err(CallError::failed(
                codes::PARAMETERS,
                "the name of a folder has a control character",
            ));
        }
        let silent = |_| lost(format!("no answer within {IMAP_COMMAND_MAX:?}"));
        let wire = match self.wire.take() {
            Some(wire) => Ok(wire),
            None => timeout(IMAP_COMMAND_MAX, Box::pin(self.connect()))
                .await
                .map_err(silent)
                .flatten(),
        };
        let mut wire = wire.inspect_err(|error| self.end = Some(error.clone()))?;
        let answer = timeout(IMAP_COMMAND_MAX, wire.run(command, None, take))
            .await
            .map_err(silent);
        let completion = answer.inspect_err(|error| self.end = Some(error.clone()))??;
        self.wire = Some(wire);
        Ok(completion)
    }

    /// Logs in, and opens the folder that was open.
    async fn connect(&mut self) -> Result<Wire, CallError> {
        if self.logins == IMAP_LOGINS_MAX {
            return Err(lost(format!("the server hung up {IMAP_LOGINS_MAX} times")));
        }
        self.logins += 1;
        let mut wire = self.imap.log_in(self.mailbox).await?;
        if let Some(open) = &self.open {
            let mut uid_validity = 0;
            let completion = wire
                .run(&open.command, None, &mut |response| {
                    read_uid_validity(response, &mut uid_validity);
                })
                .await?;
            require_ok(&open.command, &completion)?;
            if uid_validity != open.uid_validity {
                return Err(lost("the server has numbered the messages anew"));
            }
        }
        Ok(wire)
    }
}

fn read_uid_validity(response: &[u8], uid_validity: &mut u32) {
    if let Ok((_, Response::Data { outcome, .. })) = Response::parse(response)
        && let Some(ResponseCode::UidValidity(number)) = outcome.code
    {
        *uid_validity = number;
    }
}

fn require_ok(command: &str, completion: &Completion) -> Result<(), CallError> {
    match completion.is("OK") {
        true => Ok(()),
        false => Err(refusal(
            codes::REFUSED,
            format!("the IMAP server refused `{command:.80}`: {}", completion.0),
        )),
    }
}

pub(super) fn uid_set(uids: &[u32]) -> String {
    uids.iter().map(u32::to_string).collect::<Vec<_>>().join(",")
}
