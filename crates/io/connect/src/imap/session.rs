//! One login to one mailbox.
//!
//! `async-imap`'s own methods end a search or a fetch quietly when the server says NO or hangs up. That would read as
//! "nothing found", so every command here waits for its own OK.

use std::time::Duration;

use async_imap::error::Error;
use async_imap::imap_proto::{
    AttributeValue, Capability, MailboxDatum, NameAttribute, Response, ResponseCode, Status,
};
use async_imap::{Authenticator, Client};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

use super::{Imap, namespace};
use crate::mail_server::Encryption;
use crate::{CallError, codes};

/// The time for a login, or for one command.
const IMAP_COMMAND_MAX: Duration = Duration::from_secs(60);
/// Responses to one command, such as folders.
const IMAP_RESPONSES_MAX: usize = 10_000;
/// Servers limit the length of a command.
pub(super) const UIDS_PER_COMMAND: usize = 200;
pub(super) const HEADERS_BYTES_MAX: u64 = 256 << 10;

trait Stream: AsyncRead + AsyncWrite + Unpin + Send + std::fmt::Debug {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send + std::fmt::Debug> Stream for T {}

pub(super) struct Session {
    inner: async_imap::Session<Box<dyn Stream>>,
    /// The prefixes of folders that belong to other mailboxes.
    other_users: Vec<String>,
    _permit: OwnedSemaphorePermit,
}

pub(super) struct Folder {
    pub name: String,
    /// It may show messages of other folders: all of them, or the flagged ones (RFC 6154).
    pub may_be_virtual: bool,
}

/// A message of the open folder.
#[derive(Default)]
pub(super) struct Fetched {
    pub uid: u32,
    pub size_bytes: u32,
    pub received: jiff::Timestamp,
    pub flags: Vec<String>,
    /// The section that was asked for.
    pub content: Vec<u8>,
}

impl Session {
    pub async fn open(imap: &Imap, mailbox: &str) -> Result<Session, CallError> {
        let permit = imap.sessions.clone().acquire_owned().await.map_err(lost)?;
        let mut inner = timeout(IMAP_COMMAND_MAX, Box::pin(log_in(imap, mailbox)))
            .await
            .map_err(lost)??;
        let other_users = timeout(IMAP_COMMAND_MAX, namespace::of_other_users(inner.as_mut()))
            .await
            .map_err(lost)?
            .map_err(lost)?;
        Ok(Session {
            inner,
            other_users,
            _permit: permit,
        })
    }

    pub async fn close(mut self) {
        if let Err(error) = self.run("LOGOUT", &mut |_| {}).await {
            tracing::debug!(%error, "an IMAP session ended without a goodbye");
        }
    }

    /// Copying and deleting instead would leave two copies if the leader died in between.
    pub(crate) async fn require_move(&mut self) -> Result<(), CallError> {
        let mut can_move = false;
        let has_move = |capability: &Capability<'_>| matches!(capability, Capability::Atom(name) if name.eq_ignore_ascii_case("MOVE"));
        self.run("CAPABILITY", &mut |response| {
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

    /// The folders that the owner sees, without those of other mailboxes. Those that may be virtual come last.
    pub async fn folders(&mut self) -> Result<Vec<Folder>, CallError> {
        let mut folders = vec![Folder {
            name: "INBOX".to_owned(),
            may_be_virtual: false,
        }];
        let may_be_virtual =
            |attribute: &NameAttribute<'_>| matches!(attribute, NameAttribute::All | NameAttribute::Flagged);
        self.run("LIST \"\" \"*\"", &mut |response| {
            if let Response::MailboxData(MailboxDatum::List(folder)) = response
                && folder.name != "INBOX"
                && !folder.name_attributes.contains(&NameAttribute::NoSelect)
            {
                // The parser leaves the escapes of a quoted name in it.
                let name = folder.name.replace("\\\"", "\"").replace("\\\\", "\\");
                folders.push(Folder {
                    name,
                    may_be_virtual: folder.name_attributes.iter().any(may_be_virtual),
                });
            }
        })
        .await?;
        folders.retain(|folder| {
            !self
                .other_users
                .iter()
                .any(|prefix| folder.name.starts_with(prefix))
        });
        folders.sort_by_key(|folder| folder.may_be_virtual);
        Ok(folders)
    }

    /// Opens a folder for reading.
    pub async fn examine(&mut self, folder: &str) -> Result<(), CallError> {
        self.run(&format!("EXAMINE {}", quoted(folder)), &mut |_| {})
            .await
    }

    /// Opens a folder for changes, and returns its UIDVALIDITY.
    pub async fn select(&mut self, folder: &str) -> Result<u32, CallError> {
        let mut validity = 0;
        self.run(&format!("SELECT {}", quoted(folder)), &mut |response| {
            if let Response::Data { outcome, .. } = response
                && let Some(ResponseCode::UidValidity(number)) = outcome.code
            {
                validity = number;
            }
        })
        .await?;
        Ok(validity)
    }

    /// Creates a folder unless it exists.
    pub async fn ensure(&mut self, folder: &str) -> Result<(), CallError> {
        match self
            .run(&format!("STATUS {} (UIDVALIDITY)", quoted(folder)), &mut |_| {})
            .await
        {
            Err(error) if error.code == codes::REFUSED => {
                self.run(&format!("CREATE {}", quoted(folder)), &mut |_| {}).await
            }
            other => other,
        }
    }

    /// The UIDs that match, the oldest first.
    pub async fn search(&mut self, criteria: &str) -> Result<Vec<u32>, CallError> {
        let mut uids = Vec::new();
        self.run(&format!("UID SEARCH {criteria}"), &mut |response| {
            if let Response::MailboxData(MailboxDatum::Search(found)) = response {
                uids.extend(found);
            }
        })
        .await?;
        uids.sort_unstable();
        Ok(uids)
    }

    /// Reads the headers of at most [`UIDS_PER_COMMAND`] messages.
    pub async fn headers(&mut self, uids: &[u32]) -> Result<Vec<Fetched>, CallError> {
        self.fetch(uids, "HEADER", HEADERS_BYTES_MAX).await
    }

    /// Reads the start of a section of each message, and marks nothing as read.
    pub async fn fetch(
        &mut self,
        uids: &[u32],
        section: &str,
        bytes_max: u64,
    ) -> Result<Vec<Fetched>, CallError> {
        let mut messages = Vec::new();
        let command = format!(
            "UID FETCH {} (UID FLAGS INTERNALDATE RFC822.SIZE BODY.PEEK[{section}]<0.{bytes_max}>)",
            set(uids)
        );
        self.run(&command, &mut |response| {
            // Responses without content report changes by other sessions.
            if let Response::Fetch(_, attributes) = response
                && attributes
                    .iter()
                    .any(|attribute| matches!(attribute, AttributeValue::BodySection { data: Some(_), .. }))
                && messages.len() < uids.len()
            {
                messages.push(Fetched::read(attributes));
            }
        })
        .await?;
        let messages: Option<_> = messages.into_iter().collect();
        messages.ok_or_else(|| {
            CallError::failed(
                codes::BAD_ANSWER,
                "the IMAP server sent a message without a valid UID and date",
            )
        })
    }

    pub(crate) async fn move_to(&mut self, uids: &[u32], folder: &str) -> Result<(), CallError> {
        for uids in uids.chunks(UIDS_PER_COMMAND) {
            self.run(&format!("UID MOVE {} {}", set(uids), quoted(folder)), &mut |_| {})
                .await?;
        }
        Ok(())
    }

    pub(crate) async fn set_keyword(
        &mut self,
        uid: u32,
        keyword: &str,
        is_set: bool,
    ) -> Result<(), CallError> {
        let sign = if is_set { '+' } else { '-' };
        self.run(
            &format!("UID STORE {uid} {sign}FLAGS.SILENT ({keyword})"),
            &mut |_| {},
        )
        .await
    }

    async fn run(
        &mut self,
        command: &str,
        take: &mut (dyn FnMut(&Response<'_>) + Send),
    ) -> Result<(), CallError> {
        if command.contains(char::is_control) {
            return Err(CallError::failed(
                codes::PARAMETERS,
                "the name of a folder has a control character",
            ));
        }
        let exchange = async {
            let id = self.inner.run_command(command).await.map_err(lost)?;
            for _ in 0..IMAP_RESPONSES_MAX {
                // The text of a parse error quotes people's mail.
                let response = self
                    .inner
                    .read_response()
                    .await
                    .map_err(|error| lost(error.kind()))?;
                match response.ok_or_else(|| lost("the server hung up"))?.parsed() {
                    Response::Done {
                        tag,
                        status: Status::Ok,
                        ..
                    } if *tag == id => return Ok(()),
                    Response::Done { outcome, .. } => {
                        let why = outcome.information.as_deref().unwrap_or_default();
                        return Err(refusal(
                            codes::REFUSED,
                            format!("the IMAP server refused `{command:.80}`: {why:.200}"),
                        ));
                    }
                    other => take(other),
                }
            }
            Err(CallError::failed(
                codes::TOO_LARGE,
                format!("the IMAP server sent more than {IMAP_RESPONSES_MAX} responses to one command"),
            ))
        };
        timeout(IMAP_COMMAND_MAX, exchange).await.map_err(lost)?
    }
}

impl Fetched {
    fn read(attributes: &[AttributeValue<'_>]) -> Option<Fetched> {
        let (mut message, mut received) = (Fetched::default(), None);
        for attribute in attributes {
            match attribute {
                AttributeValue::Uid(uid) => message.uid = *uid,
                AttributeValue::Rfc822Size(size) => message.size_bytes = *size,
                AttributeValue::Flags(flags) => {
                    message.flags = flags.iter().map(|flag| flag.to_ascii_lowercase()).collect();
                }
                AttributeValue::BodySection { data: Some(data), .. } => message.content = data.to_vec(),
                AttributeValue::InternalDate(date) => {
                    received = jiff::Timestamp::strptime("%d-%b-%Y %H:%M:%S %z", date.trim()).ok();
                }
                _ => {}
            }
        }
        message.received = received?;
        (message.uid != 0).then_some(message)
    }
}

async fn log_in(imap: &Imap, mailbox: &str) -> Result<async_imap::Session<Box<dyn Stream>>, CallError> {
    let (server, user, password) = (&imap.server, &imap.user, imap.password.read()?);
    let mut tcp = crate::dial(&server.host, server.port).await?;
    if server.encryption == Encryption::StartTls {
        // Whatever this client has buffered is dropped with it, so nothing unencrypted reaches the session.
        let started = Client::new(&mut tcp)
            .run_command_and_check_ok("STARTTLS", None)
            .await;
        started.map_err(|error| lost(format!("{server} does not start TLS: {:.200}", error.to_string())))?;
    }
    let stream: Box<dyn Stream> = match &imap.tls {
        Some(tls) => Box::new(tls.connect(&server.host, tcp).await?),
        None => Box::new(tcp),
    };
    let mut client = Client::new(stream);
    if server.encryption != Encryption::StartTls {
        client
            .read_response()
            .await
            .map_err(|_| lost(format!("{server} sent no IMAP greeting")))?;
    }
    let session = match mailbox.eq_ignore_ascii_case(user) {
        true => client.login(user, &password).await,
        false => {
            client
                .authenticate("PLAIN", Plain(format!("{mailbox}\0{user}\0{password}")))
                .await
        }
    };
    session.map_err(|(error, _)| match error {
        Error::No(why) | Error::Bad(why) => {
            let why = why.replace(&password, "...");
            refusal(codes::UNAUTHORIZED, format!("{user} cannot open the mailbox {mailbox}: check the password, the mailbox, and the user's right to it ({why:.200})"))
        }
        _ => lost(format!("{server} broke off the login")),
    })
}

/// SASL PLAIN (RFC 4616), in which one user can act as another.
struct Plain(String);

impl Authenticator for Plain {
    type Response = String;

    fn process(&mut self, _: &[u8]) -> String {
        std::mem::take(&mut self.0)
    }
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

fn set(uids: &[u32]) -> String {
    uids.iter().map(u32::to_string).collect::<Vec<_>>().join(",")
}

/// The response codes of RFC 5530 say whether another try can help.
fn refusal(code: &str, message: String) -> CallError {
    let is_temporary = ["[UNAVAILABLE]", "[INUSE]", "[SERVERBUG]"]
        .iter()
        .any(|code| message.contains(code));
    CallError::failed(if is_temporary { codes::UNAVAILABLE } else { code }, message)
}

fn lost(why: impl std::fmt::Display) -> CallError {
    CallError::failed(codes::UNREACHABLE, format!("IMAP: {why}"))
}
