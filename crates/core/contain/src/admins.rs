//! The ways in which admins log in to a host. Accounts of a directory and a cloud's console are not known.

use std::collections::BTreeSet;

use catalogue::contain::{Change, Item};
use catalogue::table::accounts::Account;
use catalogue::trace::Certainty::Recorded;
use catalogue::trace::IndicatorKind;

use crate::draft::Draft;
use crate::{host_of, named, of_kinds, rows_on};

/// An account with the fingerprint of one of its keys, or with None for its password.
type Login<'a> = (&'a str, Option<&'a str>);

impl<'a> Draft<'a> {
    pub(crate) fn users_on(&self, host: &str) -> impl Iterator<Item = (&'a str, &'a Account)> + use<'a> {
        let users = rows_on(&self.survey.accounts, host)
            .iter()
            .filter(|row| row.kind == "user");
        users.filter_map(|row| Some((row.username.as_deref()?, row)))
    }

    /// A warning if the item takes the last login from admins, alone or together with the other items.
    pub(crate) fn lockout(&self, item: &Item) -> Option<String> {
        let hosts = BTreeSet::from_iter(item.hosts.iter().filter(|host| {
            let logins = self.logins_of_admins(host);
            let is_ended = |login: &Login<'_>| {
                self.items
                    .iter()
                    .any(|any| ends(&any.change, *login) && any.hosts.contains(host))
            };
            logins.iter().any(|login| ends(&item.change, *login)) && logins.iter().all(is_ended)
        }));
        (!hosts.is_empty()).then(|| {
            format!("The items cover every way that Cordon knows for an admin to log in to {}. Add a new key first.", named(&hosts))
        })
    }

    fn logins_of_admins(&self, host: &str) -> Vec<Login<'a>> {
        let is_planted = |value: &str| {
            of_kinds(self.story, &[IndicatorKind::Account, IndicatorKind::Key])
                .any(|one| host_of(one) == host && one.value == value && one.last_link == Some(Recorded))
        };
        let has_sudo = |user: &str| {
            rows_on(&self.survey.accounts, host).iter().any(|rule| {
                rule.rule_details
                    .as_ref()
                    .is_some_and(|commands| commands.ends_with("ALL"))
                    && rule
                        .header
                        .iter()
                        .chain(rule.members.iter().flatten())
                        .any(|name| name == user)
            })
        };
        let mut logins = Vec::new();
        for (user, account) in self.users_on(host) {
            if is_planted(user) || !(account.uid == Some(0) || has_sudo(user)) {
                continue;
            }
            let keys = rows_on(&self.survey.all_keys, host).iter().filter(|key| {
                key.user.as_deref() == Some(user)
                    && !key.options.contains("command=")
                    && !is_planted(&key.fingerprint)
            });
            let keys = Vec::from_iter(keys.map(|key| (user, Some(key.fingerprint.as_str()))));
            // sshd refuses root's password by default, and whoever has a key often has a password only for sudo.
            if keys.is_empty() && user != "root" && account.password_status == Some("active") {
                logins.push((user, None));
            }
            logins.extend(keys);
        }
        logins
    }
}

fn ends(change: &Change, (account, key): Login<'_>) -> bool {
    match change {
        Change::Accounts { user } => user == account,
        Change::Passwords { user, .. } => user == account && key.is_none(),
        Change::Keys { user, fingerprint } => user == account && key == Some(fingerprint),
        _ => false,
    }
}
