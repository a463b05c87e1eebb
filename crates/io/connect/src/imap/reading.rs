//! Lists folders and reads messages. What cannot be read becomes a [`Gap`], and the rest is read.

use imap_proto::{AttributeValue, MailboxDatum, NameAttribute, Response};

use super::session::{Session, UIDS_PER_COMMAND, uid_set};
use crate::{CallError, codes};

pub(super) const HEADERS_BYTES_MAX: u64 = 256 << 10;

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

/// A folder or message that could not be read.
pub(super) struct Gap {
    /// None: the mailbox, or its list of folders.
    pub folder: Option<String>,
    pub error: CallError,
}

impl Session<'_> {
    /// The folders that the owner sees, without those of other mailboxes and the `skipped` ones.
    /// Those that may be virtual come last.
    pub async fn folders(&mut self, skipped: &[String]) -> Vec<Folder> {
        let mut folders = vec![Folder {
            name: "INBOX".to_owned(),
            may_be_virtual: false,
        }];
        let may_be_virtual =
            |attribute: &NameAttribute<'_>| matches!(attribute, NameAttribute::All | NameAttribute::Flagged);
        let has_no_mail = |attribute: &NameAttribute<'_>| match attribute {
            NameAttribute::Extension(name) => name.eq_ignore_ascii_case("\\NonExistent"),
            other => *other == NameAttribute::NoSelect,
        };
        let listed = self
            .query("LIST \"\" \"*\"", "LIST", &mut |response| {
                if let Response::MailboxData(MailboxDatum::List(folder)) = response
                    && folder.name != "INBOX"
                    && !folder.name_attributes.iter().any(has_no_mail)
                {
                    // The parser leaves the escapes of a quoted name in it.
                    let name = folder.name.replace("\\\"", "\"").replace("\\\\", "\\");
                    folders.push(Folder {
                        name,
                        may_be_virtual: folder.name_attributes.iter().any(may_be_virtual),
                    });
                }
            })
            .await;
        self.pass(None, listed);
        let skipped: Vec<String> = skipped
            .iter()
            .flat_map(|name| self.namespaces.spellings(name))
            .collect();
        folders.retain(|folder| {
            !self.namespaces.is_of_other_user(&folder.name) && !skipped.contains(&folder.name)
        });
        folders.sort_by_key(|folder| folder.may_be_virtual);
        folders
    }

    /// Opens a folder for reading. False: it is a gap.
    pub async fn visit(&mut self, folder: &str) -> bool {
        let opened = self.examine(folder).await;
        self.pass(Some(folder.to_owned()), opened).is_some()
    }

    /// The UIDs that match in the open folder, the oldest first. A server that fails may still have found some.
    pub async fn search(&mut self, criteria: &str) -> Vec<u32> {
        let mut uids = Vec::new();
        let searched = self
            .query(&format!("UID SEARCH {criteria}"), "SEARCH", &mut |response| {
                if let Response::MailboxData(MailboxDatum::Search(found)) = response {
                    uids.extend(found);
                }
            })
            .await;
        self.pass(self.open_folder().map(str::to_owned), searched);
        uids.sort_unstable();
        uids
    }

    /// Reads the start of a section of the headers, for each of at most [`UIDS_PER_COMMAND`] messages that can be read.
    pub async fn headers(&mut self, uids: &[u32], section: &str) -> Vec<Fetched> {
        debug_assert!(uids.len() <= UIDS_PER_COMMAND);
        if let Ok(all) = self.fetch(uids, section, HEADERS_BYTES_MAX).await {
            return all;
        }
        let mut messages = Vec::new();
        for uid in uids {
            let fetched = self.fetch(&[*uid], section, HEADERS_BYTES_MAX).await;
            messages.extend(self.pass_message(*uid, fetched).into_iter().flatten());
        }
        messages
    }

    /// Reads the start of a section of each message, and marks nothing as read. A message that is gone is left out.
    pub async fn fetch(
        &mut self,
        uids: &[u32],
        section: &str,
        bytes_max: u64,
    ) -> Result<Vec<Fetched>, CallError> {
        let mut messages = Vec::new();
        let command = format!(
            "UID FETCH {} (UID FLAGS INTERNALDATE RFC822.SIZE BODY.PEEK[{section}]<0.{bytes_max}>)",
            uid_set(uids)
        );
        self.query(&command, "FETCH", &mut |response| {
            // Responses without a section report changes by other sessions.
            if let Response::Fetch(_, attributes) = response
                && attributes
                    .iter()
                    .any(|attribute| matches!(attribute, AttributeValue::BodySection { .. }))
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
                "the IMAP server sent a message without its content, UID or date",
            )
        })
    }

    /// Turns an error about a message of the open folder into a gap.
    pub fn pass_message<T>(&mut self, uid: u32, result: Result<T, CallError>) -> Option<T> {
        let named = result.map_err(|error| CallError {
            message: format!("the message with the UID {uid}: {error}"),
            ..error
        });
        self.pass(self.open_folder().map(str::to_owned), named)
    }

    /// Turns an error into a gap. The end of the session is none, because [`Session::check_alive`] reports it.
    pub fn pass<T>(&mut self, folder: Option<String>, result: Result<T, CallError>) -> Option<T> {
        match result {
            Ok(value) => return Some(value),
            Err(error) if self.check_alive().is_ok() => self.gaps.push(Gap { folder, error }),
            Err(_) => {}
        }
        None
    }

    /// Fails unless all that was asked for since the last call has been read.
    pub fn require_no_gap(&mut self) -> Result<(), CallError> {
        self.check_alive()?;
        self.gaps.drain(..).next().map_or(Ok(()), |gap| Err(gap.error))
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
                AttributeValue::BodySection { data, .. } => message.content = data.as_ref()?.to_vec(),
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
