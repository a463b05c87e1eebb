//! Connections as people add them: the form of each kind, and the calls that change those which the cluster stores.

mod draft;
pub mod form;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use client::{Api, Client, ErrorKind, Result, request_id};
use integration::Integration;
use proto::v1;
use proto::v1::change_connection_request::Change;

pub use self::draft::Draft;
use self::form::Field;
use crate::{bare_invalid, refusal};

/// Longer than a coordinator waits for the other system in a test.
pub const TEST_TIMEOUT: Duration = Duration::from_secs(35);
const INTEGRATION: &str = "integration";

/// What a kind of connection needs.
pub struct Form {
    /// In the order in which they are asked for.
    pub fields: Vec<Field>,
    /// None: the kind is written in Rust.
    pub integration: Option<Arc<Integration>>,
}

/// How [`store`] treats a connection.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// It may replace the connection of the same name.
    pub may_replace: bool,
    /// Approval requests are announced over it too.
    pub announces_approvals: bool,
    /// It is refused unless it can deliver messages.
    pub must_notify: bool,
    /// The other system is not called first.
    pub skips_test: bool,
}

/// What [`store`] has done. A change that waits for approvers is an error with an `approval_id`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Every coordinator has it. The text says what its test has verified, if there was one.
    Stored(Option<String>),
    /// Nothing has changed, for this reason.
    FailedTest(String),
}

impl Form {
    /// The form of the published integration, or else of the library's or the module. Without a client, nothing is published.
    ///
    /// # Errors
    /// There is no such kind, or a call failed.
    pub async fn of(client: Option<&mut Client>, kind: &str) -> Result<Form> {
        if form::MODULES.contains(&kind) {
            return Ok(Form {
                fields: form::of_module(kind),
                integration: None,
            });
        }
        let published = match client {
            Some(client) => published(client, kind).await?,
            None => None,
        };
        let integration = published.or_else(|| integration::library::find(kind)).ok_or_else(|| {
            let known = Vec::from_iter(integration::library::names().chain(form::MODULES));
            let hint = expr::nearest::hint(kind, known.iter().copied());
            refusal(
                ErrorKind::NotFound,
                format!("there is no kind `{kind}`; {hint}"),
                "`cordon integration list` names the integrations. A published one needs an operator's context",
            )
        })?;
        Ok(Form {
            fields: form::of_integration(&integration),
            integration: Some(integration),
        })
    }

    /// What to prepare in the other system. It says where the values come from.
    pub fn instructions(&self) -> Option<&str> {
        self.integration.as_ref()?.instructions.as_deref()
    }

    /// Announcements and the messages of ready responses name no address of their own, so the connection needs one.
    pub fn require_recipient(&mut self, is_required: bool) {
        for field in &mut self.fields {
            if ["to", "settings.to"].contains(&field.key.as_str()) {
                field.is_required = is_required;
            }
        }
    }
}

/// All kinds that the cluster knows.
///
/// # Errors
/// The call failed.
pub async fn kinds(client: &mut Client) -> Result<BTreeSet<String>> {
    let request = v1::ListDocumentsRequest {
        kind: INTEGRATION.to_owned(),
    };
    let published = client.call(Api::list_documents, &request).await?.documents;
    let built_in = integration::library::names()
        .chain(form::MODULES)
        .map(str::to_owned);
    Ok(built_in
        .chain(published.into_iter().map(|document| document.name))
        .collect())
}

/// Has a coordinator check and test a connection, and stores it in the cluster.
///
/// # Errors
/// A key is wrong, the name is taken, or the change waits for approvers.
pub async fn store(client: &mut Client, name: &str, draft: &Draft, options: Options) -> Result<Outcome> {
    let files = draft
        .files()
        .iter()
        .map(|(key, content)| (key.clone(), content.clone().into()));
    let put = v1::PutConnection {
        keys_toml: draft.table()?.to_string(),
        files: files.collect(),
        may_replace: options.may_replace,
        announces_approvals: options.announces_approvals,
        must_notify: options.must_notify,
        skips_test: options.skips_test,
    };
    Ok(match change(client, name, Change::Put(put)).await?.test {
        Some(test) if !test.error_code.is_empty() => {
            Outcome::FailedTest(format!("{}: {}", test.error_code, test.message))
        }
        test => Outcome::Stored(test.map(|test| test.message)),
    })
}

/// Stores the connection that the client's coordinator has in its files. It succeeds if an equal one is stored already.
///
/// # Errors
/// The connection needs the coordinator's files, another one is stored, or the change waits for approvers.
pub async fn move_from_files(client: &mut Client, name: &str) -> Result<()> {
    change(client, name, Change::Move(true)).await.map(drop)
}

/// Removes a stored connection.
///
/// # Errors
/// There is none, or the change waits for approvers.
pub async fn remove(client: &mut Client, name: &str) -> Result<()> {
    change(client, name, Change::Remove(true)).await.map(drop)
}

/// Says whether approval requests are announced over a stored connection.
///
/// # Errors
/// As [`remove`].
pub async fn announce_approvals(client: &mut Client, name: &str, is_wanted: bool) -> Result<()> {
    change(client, name, Change::AnnouncesApprovals(is_wanted))
        .await
        .map(drop)
}

async fn change(client: &mut Client, name: &str, change: Change) -> Result<v1::ChangeConnectionReply> {
    let request = v1::ChangeConnectionRequest {
        name: name.to_owned(),
        request_id: request_id(),
        change: Some(change),
    };
    client
        .call_current(TEST_TIMEOUT, Api::change_connection, &request)
        .await
}

async fn published(client: &mut Client, kind: &str) -> Result<Option<Arc<Integration>>> {
    let request = v1::GetDocumentRequest {
        kind: INTEGRATION.to_owned(),
        name: kind.to_owned(),
    };
    match client.call(Api::get_document, &request).await {
        Ok(document) => match integration::compile(&document.text) {
            Ok(compiled) => Ok(Some(Arc::new(compiled))),
            Err(problems) => Err(bare_invalid(problems.to_string())),
        },
        Err(error) if error.kind == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}
