//! How each kind of directory marks an account as disabled.

use super::session::Entry;
use crate::{CallError, codes};

/// The bit of `userAccountControl` (MS-ADTS, section 2.2.16).
const ACCOUNT_DISABLE: i64 = 0x2;
/// The lock that only an administrator ends (slapo-ppolicy). Any other time is a lockout after wrong passwords.
const LOCKED_PERMANENTLY: &str = "000001010000Z";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    OpenLdap,
    ActiveDirectory,
}

impl Dialect {
    /// Matches the accounts of people and services, but no computer or group.
    pub(super) fn account_filter(self) -> &'static str {
        match self {
            Dialect::OpenLdap => "(|(objectClass=person)(objectClass=account)(objectClass=posixAccount))",
            Dialect::ActiveDirectory => "(sAMAccountType=805306368)",
        }
    }

    pub(super) fn user_attributes(self) -> &'static [&'static str] {
        match self {
            Dialect::OpenLdap => &["uid", "mail"],
            Dialect::ActiveDirectory => &["sAMAccountName", "userPrincipalName", "mail"],
        }
    }

    /// The attribute with an account's name within its domain.
    pub(super) fn login_attribute(self) -> &'static str {
        self.user_attributes()[0]
    }

    /// The attribute by which a filter finds a DN.
    pub(super) fn dn_attribute(self) -> &'static str {
        match self {
            Dialect::OpenLdap => "entryDN",
            Dialect::ActiveDirectory => "distinguishedName",
        }
    }

    /// The attribute that disables an account.
    pub(super) fn attribute(self) -> &'static str {
        match self {
            Dialect::OpenLdap => "pwdAccountLockedTime",
            Dialect::ActiveDirectory => "userAccountControl",
        }
    }

    pub(super) fn is_disabled(self, account: &Entry) -> Result<bool, CallError> {
        Ok(match self {
            Dialect::OpenLdap => account.get(self.attribute()) == Some(LOCKED_PERMANENTLY),
            Dialect::ActiveDirectory => self.flags(account)? & ACCOUNT_DISABLE != 0,
        })
    }

    /// The new value of [`Dialect::attribute`]. None removes it.
    pub(super) fn value(self, account: &Entry, disable: bool) -> Result<Option<String>, CallError> {
        Ok(match self {
            Dialect::OpenLdap => disable.then(|| LOCKED_PERMANENTLY.to_owned()),
            Dialect::ActiveDirectory if disable => Some((self.flags(account)? | ACCOUNT_DISABLE).to_string()),
            Dialect::ActiveDirectory => Some((self.flags(account)? & !ACCOUNT_DISABLE).to_string()),
        })
    }

    fn flags(self, account: &Entry) -> Result<i64, CallError> {
        let flags = account.get(self.attribute()).and_then(|text| text.parse().ok());
        flags.ok_or_else(|| {
            CallError::failed(
                codes::DENIED,
                format!(
                    "the connection's user may not read {} of {}",
                    self.attribute(),
                    account.dn
                ),
            )
        })
    }
}
