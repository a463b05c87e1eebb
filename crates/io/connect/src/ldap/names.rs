//! Finds an account by any name with which it logs in (for Active Directory: MS-ADTS, section 5.1.1.1.1).

use ldap3::{Scope, ldap_escape};

use super::session::{Entry, Session};
use super::{Dialect, Directory};
use crate::{CallError, codes};

/// Two entries show that a name is not unique.
const ACCOUNTS_WANTED: usize = 2;
/// The container of a forest's partitions, and the entry of one domain in it, with room to spare.
const PARTITIONS_WANTED: usize = 10;

impl Directory {
    /// The one account with this name. The name may come from an attacker's log line.
    pub(super) async fn find(&self, session: &mut Session, user: &str) -> Result<Entry, CallError> {
        let alternatives = self.alternatives(session, user).await?;
        let found = self
            .search_accounts(session, &alternatives, ACCOUNTS_WANTED)
            .await?;
        let mut found = found.into_iter();
        match (found.next(), found.next()) {
            (Some(account), None) => Ok(account),
            (Some(one), Some(other)) => Err(CallError::failed(
                codes::REFUSED,
                format!(
                    "{user:?} names both {} and {}; give a unique name, or the DN",
                    one.dn, other.dn
                ),
            )),
            (None, _) => Err(CallError::failed(
                codes::NOT_FOUND,
                format!(
                    "no account under {} has {user:?} as {}",
                    self.base,
                    self.user_attributes.join(" or ")
                ),
            )),
        }
    }

    /// A filter for each thing that the name can mean.
    async fn alternatives(&self, session: &mut Session, user: &str) -> Result<String, CallError> {
        if let Some((domain, name)) = user.split_once('\\')
            && !domain.contains('=')
            && self.is_own_domain(session, domain).await?
        {
            return Ok(self.named(&ldap_escape(name)));
        }
        let mut filters = self.named(&ldap_escape(user));
        let login = self.dialect.login_attribute();
        if let Some((name, domain)) = user.rsplit_once('@')
            && self
                .user_attributes
                .iter()
                .any(|attribute| attribute.eq_ignore_ascii_case(login))
            && self.is_own_domain(session, domain).await?
        {
            filters += &format!("({login}={})", ldap_escape(name));
        }
        if user.contains('=') {
            filters += &format!("({}={})", self.dialect.dn_attribute(), ldap_escape(user));
        }
        Ok(filters)
    }

    /// Whether logins may carry this name of a domain.
    async fn is_own_domain(&self, session: &mut Session, domain: &str) -> Result<bool, CallError> {
        let is_same = |name: &String| name.eq_ignore_ascii_case(domain);
        let dns_name = dns_name_of(&self.base);
        if self.domain.iter().chain(&dns_name).any(is_same) {
            return Ok(true);
        }
        let Some(dns_name) = dns_name.filter(|_| self.dialect == Dialect::ActiveDirectory) else {
            return Ok(false);
        };
        let root = session.read("", &["configurationNamingContext"]).await?;
        let Some(configuration) = root.get("configurationNamingContext") else {
            return Ok(false);
        };
        let base = format!("CN=Partitions,{configuration}");
        let filter = format!(
            "(|(objectClass=crossRefContainer)(dnsRoot={}))",
            ldap_escape(dns_name)
        );
        let attributes = ["nETBIOSName", "uPNSuffixes"];
        let entries = session
            .search(&base, Scope::Subtree, &filter, &attributes, PARTITIONS_WANTED)
            .await?;
        let has_name = |entry: &Entry| attributes.iter().flat_map(|name| entry.all(name)).any(is_same);
        Ok(entries.iter().any(has_name))
    }
}

/// The domain that the `dc` components at the end of a DN spell (RFC 2247).
fn dns_name_of(dn: &str) -> Option<String> {
    let labels = dn.rsplit(',').map_while(|component| {
        let (attribute, label) = component.split_once('=')?;
        attribute.trim().eq_ignore_ascii_case("dc").then(|| label.trim())
    });
    let mut labels: Vec<_> = labels.collect();
    labels.reverse();
    (!labels.is_empty()).then(|| labels.join("."))
}

#[cfg(test)]
mod tests {
    use super::dns_name_of;

    #[test]
    fn dns_name_comes_from_the_end_of_a_dn() {
        assert_eq!(
            dns_name_of("OU=Staff, DC=corp, dc=example").unwrap(),
            "corp.example"
        );
        assert_eq!(dns_name_of("dc=people,o=corp"), None);
    }
}
