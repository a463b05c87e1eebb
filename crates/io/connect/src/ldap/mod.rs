//! Disables and enables accounts in OpenLDAP and Active Directory.
//!
//! `identity.revoke_sessions` is absent on purpose. LDAP has no operation that ends a session or a Kerberos ticket.

mod config;
mod dialect;
mod names;
mod preflight;
mod session;

use std::collections::HashSet;

use async_trait::async_trait;
use catalogue::Json;
use catalogue::account::{Disabled, Enabled};
use ldap3::{Mod, Scope};
use serde::Deserialize;
use serde_json::Value;

pub(crate) use self::config::{ActiveDirectory, OpenLdap};
use self::dialect::Dialect;
use self::session::{Entry, Server, Session};
use crate::{Call, CallError, Connector, codes};

const DISABLE: &str = "account.disable";
const ENABLE: &str = "account.enable";

struct Directory {
    server: Server,
    dialect: Dialect,
    base: String,
    user_attributes: Vec<String>,
    domain: Option<String>,
    note_attribute: Option<String>,
    default_policy: Option<String>,
}

#[async_trait]
impl Connector for Directory {
    fn provides(&self, action: &str) -> bool {
        matches!(action, DISABLE | ENABLE)
    }

    async fn call(&self, call: &Call<'_>) -> Result<Value, CallError> {
        #[derive(Deserialize)]
        struct Parameters {
            user: String,
        }
        let Parameters { user } = call.parse()?;
        let preparing = async {
            let mut session = self.server.bind().await?;
            let account = self.find(&mut session, &user).await?;
            if call.action == DISABLE {
                self.check_not_own(&mut session, &account).await?;
                self.check_lockable(&mut session, &account).await?;
            }
            Ok((session, account))
        };
        let (mut session, account) = call.read_deadline.limit(Box::pin(preparing)).await?;
        let user_id = Some(values::first_chars(&account.dn, 256).to_owned());
        if call.action == DISABLE {
            let was_disabled = Some(self.disable(&mut session, &account, call.idempotency_key).await?);
            let output = Disabled {
                user,
                user_id,
                disabled: true,
                was_disabled,
            };
            return Ok(output.to_json());
        }
        let was_disabled = Some(self.enable(&mut session, &account).await?);
        let output = Enabled {
            user,
            user_id,
            enabled: true,
            was_disabled,
            disabled_by: None,
        };
        Ok(output.to_json())
    }

    fn recognises_resend(&self) -> bool {
        self.note_attribute.is_some()
    }

    async fn preflight(&self) -> Result<String, CallError> {
        self.test().await
    }
}

impl Directory {
    /// Returns whether something other than this call had disabled the account before.
    async fn disable(&self, session: &mut Session, account: &Entry, key: &str) -> Result<bool, CallError> {
        let note = format!("disabled by Cordon, task {key}");
        if self.dialect.is_disabled(account)? {
            if account.can_log_in == Some(true) {
                return Err(lock_is_ignored(account));
            }
            let found = self.note_attribute.as_ref().and_then(|name| account.get(name));
            return Ok(found != Some(&note));
        }
        if self.change(session, account, Some(note)).await?.can_log_in == Some(true) {
            let reverted = self.change(session, account, None).await;
            reverted.map_err(|error| CallError::lost(error, false))?;
            return Err(lock_is_ignored(account));
        }
        Ok(false)
    }

    /// Returns whether the account was disabled.
    async fn enable(&self, session: &mut Session, account: &Entry) -> Result<bool, CallError> {
        let was_disabled = self.dialect.is_disabled(account)?;
        if was_disabled {
            self.change(session, account, None).await?;
        }
        Ok(was_disabled)
    }

    /// Disables the account if there is a note, else enables it. Returns the entry as it is read back.
    async fn change(
        &self,
        session: &mut Session,
        account: &Entry,
        note: Option<String>,
    ) -> Result<Entry, CallError> {
        let disable = note.is_some();
        let replace =
            |name: &str, value: Option<String>| Mod::Replace(name.to_owned(), HashSet::from_iter(value));
        let mut changes = vec![replace(
            self.dialect.attribute(),
            self.dialect.value(account, disable)?,
        )];
        changes.extend(self.note_attribute.as_ref().map(|name| replace(name, note)));
        session.modify(&account.dn, changes).await?;
        let unconfirmed = |why| {
            CallError::lost(
                format!("the change was accepted, but not confirmed: {why}"),
                false,
            )
        };
        match session.read(&account.dn, &[self.dialect.attribute()]).await {
            Ok(entry) if self.dialect.is_disabled(&entry).ok() == Some(disable) => Ok(entry),
            Ok(_) => Err(unconfirmed(format!(
                "{} does not show it",
                self.dialect.attribute()
            ))),
            Err(error) => Err(unconfirmed(error.message)),
        }
    }

    /// OpenLDAP stores a lock without complaint, but obeys it only under a password policy with lockout.
    async fn check_lockable(&self, session: &mut Session, account: &Entry) -> Result<(), CallError> {
        // The server's word on logins shows whether a lock holds, unless the password has expired anyway.
        let is_locked = account.get(self.dialect.attribute()).is_some();
        let shows_locks = account
            .can_log_in
            .is_some_and(|can_log_in| can_log_in || is_locked);
        if self.dialect == Dialect::ActiveDirectory || shows_locks {
            return Ok(());
        }
        let Some(policy) = account
            .get("pwdPolicySubentry")
            .or(self.default_policy.as_deref())
        else {
            let message = format!(
                "no password policy is known for {}, so a lock may have no effect; set default_policy to the server's ppolicy_default",
                account.dn
            );
            return Err(CallError::failed(codes::UNSUPPORTED, message));
        };
        match session.read(policy, &["pwdLockout"]).await?.get("pwdLockout") {
            Some("TRUE") => Ok(()),
            _ => Err(lock_is_ignored(account)),
        }
    }

    async fn check_not_own(&self, session: &mut Session, account: &Entry) -> Result<(), CallError> {
        // Not every server answers "Who am I?", so the configured name counts too.
        let names = [session.who_am_i().await?, self.server.user.clone()];
        let is_own = names.into_iter().flatten().any(|name| {
            let login = name.rsplit('\\').next().and_then(|name| name.split('@').next());
            let logins = account.get("sAMAccountName").zip(login);
            account.dn.eq_ignore_ascii_case(&name)
                || logins.is_some_and(|(one, other)| one.eq_ignore_ascii_case(other))
        });
        if is_own {
            let message = "this is the connection's own account, which could not enable itself again";
            return Err(CallError::failed(codes::REFUSED, message));
        }
        Ok(())
    }

    /// The first accounts that match any of the filters in `alternatives`.
    async fn search_accounts(
        &self,
        session: &mut Session,
        alternatives: &str,
        wanted: usize,
    ) -> Result<Vec<Entry>, CallError> {
        let filter = format!("(&{}(|{alternatives}))", self.dialect.account_filter());
        let mut attributes = vec![self.dialect.attribute(), "pwdPolicySubentry", "sAMAccountName"];
        attributes.extend(self.note_attribute.as_deref());
        session
            .search(&self.base, Scope::Subtree, &filter, &attributes, wanted)
            .await
    }

    /// A filter for each attribute that names accounts.
    fn named(&self, pattern: &str) -> String {
        let filter = |attribute| format!("({attribute}={pattern})");
        self.user_attributes.iter().map(filter).collect()
    }
}

fn lock_is_ignored(account: &Entry) -> CallError {
    let message = format!(
        "the directory ignores a lock on {}; its password policy needs pwdLockout: TRUE",
        account.dn
    );
    CallError::failed(codes::UNSUPPORTED, message)
}
