//! People's accounts in chat, at the pager and in ticket systems. What such an account does there counts as its person's.
//!
//! Whoever links accounts could act as any approver. So a link waits for approvers, like that of a login.

use std::collections::BTreeMap;

use serde_json::json;

use super::{Change, ChangeRequest, acting_person};
use crate::access::LinkedAccount;
use crate::effect::Reply;
use crate::error::Refusal;
use crate::limits::{PEOPLE_MAX, SUBJECT_BYTES_MAX};
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::roles::is_name;
use crate::state::{ApplyContext, State};

/// The id of each account, by connection and then by person. No account is linked to two people.
pub(super) type LinkedAccounts = BTreeMap<String, BTreeMap<String, String>>;

impl State {
    /// The person whose account at a connection this is.
    pub fn person_at(&self, connection: &str, user: &str) -> Option<&String> {
        let mut links = self.access.linked_accounts.get(connection)?.iter();
        links
            .find(|(_, linked)| *linked == user)
            .map(|(person, _)| person)
    }

    /// A person's accounts, each after the name of its connection.
    pub fn linked_accounts_of<'a>(
        &'a self,
        person: &'a str,
    ) -> impl Iterator<Item = (&'a String, &'a String)> {
        let all = self.access.linked_accounts.iter();
        all.filter_map(move |(connection, links)| Some((connection, links.get(person)?)))
    }

    pub fn has_linked_accounts(&self, connection: &str) -> bool {
        self.access.linked_accounts.contains_key(connection)
    }

    pub(super) fn ask_to_link_account(
        &mut self,
        account: &LinkedAccount,
        is_new: bool,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let LinkedAccount {
            person,
            connection,
            user,
        } = account;
        if !is_new && acting_person(ctx)? != *person {
            self.check_known(person)?;
        }
        if self.person_at(connection, user) == Some(person) {
            return Ok(Reply::Done);
        }
        self.check_account(account)?;
        if self.policy().is_none() {
            self.link_account(account, ctx);
            return Ok(Reply::Done);
        }
        let roles = self.roles.in_words(person);
        let text = format!("let the account {user} at {connection} act as {person}, who has {roles}");
        self.ask_for_change(Change::LinkAccount(account.clone()), text, ctx)
    }

    fn check_account(&self, account: &LinkedAccount) -> Result<(), Refusal> {
        let LinkedAccount {
            person,
            connection,
            user,
        } = account;
        is_name("an operator's id", person)?;
        within("bytes of the account", user.len(), SUBJECT_BYTES_MAX)?;
        let linked = self
            .access
            .linked_accounts
            .get(connection)
            .map_or(0, BTreeMap::len);
        within("accounts of one connection", linked + 1, PEOPLE_MAX)?;
        if user.is_empty() || user.contains(char::is_control) {
            return Err(Refusal::Invalid(format!(
                "give the id that the account has at {connection}"
            )));
        }
        self.check_not_revoked(person)?;
        if self.roles.program(person).is_some() {
            return Err(Refusal::State(format!(
                "{person} is a program, and only people have accounts"
            )));
        }
        let has_other_account = self
            .linked_accounts_of(person)
            .any(|(name, _)| name == connection);
        match self
            .person_at(connection, user)
            .or(has_other_account.then_some(person))
        {
            Some(linked) => Err(Refusal::State(format!(
                "a person has one account at a connection, and an account one person: first run \
                 `cordon user unlink {linked} --connection {connection}`"
            ))),
            None => Ok(()),
        }
    }

    /// Makes a link that was checked. Whatever would fail the checks later cancels a request that waits.
    pub(super) fn link_account(&mut self, account: &LinkedAccount, ctx: &mut ApplyContext<'_>) {
        let LinkedAccount {
            person,
            connection,
            user,
        } = account;
        let is_rival = |request: &ChangeRequest| match &request.change {
            Change::LinkAccount(other) => {
                other.connection == *connection && (other.person == *person || other.user == *user)
            }
            _ => false,
        };
        self.cancel_changes(is_rival, ctx);
        self.introduce(person);
        let links = self.access.linked_accounts.entry(connection.clone()).or_default();
        links.insert(person.clone(), user.clone());
        self.record(
            ctx,
            "user.link",
            person.clone(),
            &json!({"connection": connection, "user": user}),
        );
    }

    /// The account may have been stolen, so what the person has approved or requested stops counting.
    pub(super) fn unlink_account(
        &mut self,
        person: &str,
        connection: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        self.check_known(person)?;
        let links = self.access.linked_accounts.get_mut(connection);
        let user = links.and_then(|links| links.remove(person));
        let user = user.ok_or_else(|| not_found(&format!("account at {connection} of"), person))?;
        self.access.linked_accounts.retain(|_, links| !links.is_empty());
        self.record(
            ctx,
            "user.unlink",
            person.to_owned(),
            &json!({"connection": connection, "user": user}),
        );
        self.void_pending_of(person, "the account was unlinked", ctx);
        Ok(())
    }
}
