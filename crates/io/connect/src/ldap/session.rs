//! An authenticated LDAP connection, with typed errors. Referrals are not followed.

use std::collections::HashMap;

use ldap3::controls::RawControl;
use ldap3::exop::WhoAmI;
use ldap3::{
    Ldap, LdapConnAsync, LdapConnSettings, LdapError, LdapResult, Mod, ResultEntry, Scope, SearchEntry,
    SearchOptions,
};
use tokio::task::JoinHandle;
use url::Url;

use crate::{CONNECT_MAX, CallError, SecretFile, Tls, codes, error_chain};

/// Asks whether an entry's password could be used now. OpenLDAP answers from version 2.5 on.
const ACCOUNT_USABILITY: &str = "1.3.6.1.4.1.42.2.27.9.5.8";
/// The tag of that control's choice `is_available`.
const IS_AVAILABLE: u8 = 0x80;
/// Valid as a time and as text.
const ABSENT_VALUE: &str = "19700102030405Z";
const NO_SUCH_ATTRIBUTE: u32 = 16;
const INSUFFICIENT_ACCESS: u32 = 50;

pub(super) struct Server {
    pub url: Url,
    pub starttls: bool,
    pub tls: Tls,
    /// None: the client certificate logs in.
    pub user: Option<String>,
    pub password: Option<SecretFile>,
}

/// Dropping it closes the connection.
pub(super) struct Session {
    ldap: Ldap,
    io: JoinHandle<Result<(), LdapError>>,
}

pub(super) struct Entry {
    pub dn: String,
    attributes: HashMap<String, Vec<String>>,
    /// None: the server does not say.
    pub can_log_in: Option<bool>,
}

impl Server {
    pub(super) async fn bind(&self) -> Result<Session, CallError> {
        let settings = LdapConnSettings::new()
            .set_conn_timeout(CONNECT_MAX)
            .set_config(self.tls.config())
            .set_starttls(self.starttls);
        let (connection, ldap) = Box::pin(LdapConnAsync::from_url_with_settings(settings, &self.url))
            .await
            .map_err(|error| {
                CallError::lost(
                    format!("cannot connect to {}: {}", self.url, error_chain(&error)),
                    true,
                )
            })?;
        let mut session = Session {
            ldap,
            io: tokio::spawn(connection.drive()),
        };
        let result = match (&self.user, &self.password) {
            (Some(user), Some(password)) => session.ldap.simple_bind(user, &password.read()?).await,
            _ => session.ldap.sasl_external_bind().await,
        };
        check("the login", &result.map_err(no_answer)?)?;
        Ok(session)
    }
}

impl Session {
    /// The first matches, up to `wanted`.
    pub(super) async fn search(
        &mut self,
        base: &str,
        scope: Scope,
        filter: &str,
        attributes: &[&str],
        wanted: usize,
    ) -> Result<Vec<Entry>, CallError> {
        self.ldap
            .with_search_options(SearchOptions::new().sizelimit(wanted as i32));
        self.ldap.with_controls(RawControl {
            ctype: ACCOUNT_USABILITY.to_owned(),
            crit: false,
            val: None,
        });
        let attributes: Vec<_> = attributes.iter().map(ToString::to_string).collect();
        let mut stream = self
            .ldap
            .streaming_search(base, scope, filter, attributes)
            .await
            .map_err(no_answer)?;
        let mut entries = Vec::new();
        while let Some(found) = stream.next().await.map_err(no_answer)? {
            if !found.is_ref() && !found.is_intermediate() && entries.len() < wanted {
                entries.push(Entry::new(found));
            }
        }
        let result = stream.finish().await;
        // With enough entries, the result only says that the size limit was reached.
        if entries.len() < wanted {
            check(&format!("the search in {base}"), &result)?;
        }
        Ok(entries)
    }

    pub(super) async fn read(&mut self, dn: &str, attributes: &[&str]) -> Result<Entry, CallError> {
        let found = self
            .search(dn, Scope::Base, "(objectClass=*)", attributes, 2)
            .await?
            .pop();
        found.ok_or_else(|| {
            CallError::failed(codes::DENIED, format!("the connection's user may not read {dn}"))
        })
    }

    /// Applies all changes or none.
    pub(super) async fn modify(&mut self, dn: &str, changes: Vec<Mod<String>>) -> Result<(), CallError> {
        let result = self
            .ldap
            .modify(dn, changes)
            .await
            .map_err(|error| CallError::lost(error_chain(&error), false))?;
        check(&format!("the change of {dn}"), &result)
    }

    /// Whether the user may write these attributes. It asks to delete a value that no entry has, so nothing changes.
    pub(super) async fn may_write(&mut self, dn: &str, attributes: &[&str]) -> Result<bool, CallError> {
        let delete = |name: &&str| Mod::Delete((*name).to_owned(), [ABSENT_VALUE.to_owned()].into());
        let changes: Vec<Mod<String>> = attributes.iter().map(delete).collect();
        let result = self.ldap.modify(dn, changes).await.map_err(no_answer)?;
        // The server checks the rights before it looks for the value.
        match result.rc {
            NO_SUCH_ATTRIBUTE => Ok(true),
            INSUFFICIENT_ACCESS => Ok(false),
            _ => check(&format!("a trial change of {dn}"), &result).map(|()| true),
        }
    }

    /// The session's DN or `DOMAIN\name` (RFC 4532). None: the server does not say.
    pub(super) async fn who_am_i(&mut self) -> Result<Option<String>, CallError> {
        let identity = self
            .ldap
            .extended(WhoAmI)
            .await
            .map_err(no_answer)?
            .0
            .val
            .unwrap_or_default();
        Ok(String::from_utf8_lossy(&identity)
            .split_once(':')
            .map(|(_, name)| name.to_owned()))
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.io.abort();
    }
}

impl Entry {
    fn new(found: ResultEntry) -> Entry {
        let usability = found
            .1
            .iter()
            .find(|control| control.1.ctype == ACCOUNT_USABILITY);
        let can_log_in =
            usability.and_then(|control| Some(*control.1.val.as_ref()?.first()? == IS_AVAILABLE));
        let SearchEntry { dn, attrs, .. } = SearchEntry::construct(found);
        Entry {
            dn,
            attributes: attrs,
            can_log_in,
        }
    }

    /// The first value of an attribute.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        Some(self.all(name).first()?)
    }

    /// All values of an attribute.
    pub(super) fn all(&self, name: &str) -> &[String] {
        let mut attributes = self.attributes.iter();
        let found = attributes.find(|(other, _)| other.eq_ignore_ascii_case(name));
        found.map(|(_, values)| values.as_slice()).unwrap_or_default()
    }
}

fn no_answer(error: LdapError) -> CallError {
    CallError::lost(
        format!("the directory did not answer: {}", error_chain(&error)),
        true,
    )
}

/// Maps the result codes of RFC 4511, appendix A.
fn check(operation: &str, result: &LdapResult) -> Result<(), CallError> {
    let (code, hint) = match result.rc {
        0 => return Ok(()),
        8 | 13 => (codes::UNAUTHORIZED, "; use ldaps:// or starttls = true"),
        34 | 48 | 49 => (codes::UNAUTHORIZED, "; check user and password_file"),
        INSUFFICIENT_ACCESS => (codes::DENIED, "; give the connection's user this right"),
        10 => (codes::REFUSED, "; check base, and use a server that takes writes"),
        // This must not read as "there is no such account".
        32 => (codes::REFUSED, "; the entry does not exist or is hidden"),
        3 | 11 | 51 | 52 => (codes::UNAVAILABLE, ""),
        _ => (codes::REFUSED, ""),
    };
    Err(CallError::failed(
        code,
        format!("{operation} failed: {result}{hint}").replace('\0', ""),
    ))
}
