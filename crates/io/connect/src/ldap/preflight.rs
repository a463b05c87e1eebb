//! Tries what disabling an account needs, without a change.

use super::session::{Entry, Session};
use super::{Dialect, Directory};
use crate::{CallError, codes};

/// Rights differ between accounts, and the first ones are often those of administrators.
const ACCOUNTS_TRIED_MAX: usize = 50;
/// Active Directory computes it for the user who asks (MS-ADTS, section 3.1.1.4.5.7).
const WRITABLE_ATTRIBUTES: &str = "allowedAttributesEffective";

impl Directory {
    /// Succeeds at the first account that could be disabled. Otherwise the error is that of the first account.
    pub(super) async fn test(&self) -> Result<String, CallError> {
        let mut session = self.server.bind().await?;
        let accounts = self
            .search_accounts(&mut session, &self.named("*"), ACCOUNTS_TRIED_MAX)
            .await?;
        let mut first_error = None;
        for account in &accounts {
            match self.check_changeable(&mut session, account).await {
                Ok(()) => {
                    return Ok(format!(
                        "logged in, and may disable accounts such as {}",
                        account.dn
                    ));
                }
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        Err(first_error.unwrap_or_else(|| {
            let message = format!(
                "no account is visible under {}; check base, kind and the user's rights",
                self.base
            );
            CallError::failed(codes::NOT_FOUND, message)
        }))
    }

    async fn check_changeable(&self, session: &mut Session, account: &Entry) -> Result<(), CallError> {
        self.dialect.is_disabled(account)?;
        let mut needed = vec![self.dialect.attribute()];
        needed.extend(self.note_attribute.as_deref());
        let may_write = match self.dialect {
            Dialect::OpenLdap => session.may_write(&account.dn, &needed).await?,
            Dialect::ActiveDirectory => {
                let entry = session.read(&account.dn, &[WRITABLE_ATTRIBUTES]).await?;
                let writable = entry.all(WRITABLE_ATTRIBUTES);
                let is_writable = |name: &&str| writable.iter().any(|other| other.eq_ignore_ascii_case(name));
                needed.iter().all(is_writable)
            }
        };
        if !may_write {
            let message = format!(
                "the connection's user may not write {} of accounts such as {}; give it this right",
                needed.join(" and "),
                account.dn
            );
            return Err(CallError::failed(codes::DENIED, message));
        }
        self.check_lockable(session, account).await?;
        self.check_not_own(session, account).await
    }
}
