//! The accounts that sign in as people, and the keys of their logins.
//!
//! Whoever links accounts could sign in as any approver. So a link waits for approvers, as a change of the policy does.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{Change, ChangeRequest, acting_person, check_not_person};
use crate::access::{Account, Denial, Party};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::Digest;
use crate::limits::{LOGINS_MAX, PEOPLE_MAX, SUBJECT_BYTES_MAX};
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::roles::is_name;
use crate::state::{ApplyContext, State};

/// A person's account. No account is linked to two people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Link {
    account: Account,
    /// The keys of the last logins, oldest first.
    keys: Vec<Digest>,
}

impl State {
    /// The account with which a person signs in.
    pub fn account_of(&self, operator: &str) -> Option<&Account> {
        self.access.logins.get(operator).map(|link| &link.account)
    }

    /// The person as whom an account signs in.
    pub fn person_of(&self, account: &Account) -> Option<&str> {
        let found = self
            .access
            .logins
            .iter()
            .find(|(_, link)| link.account == *account);
        found.map(|(operator, _)| operator.as_str())
    }

    /// Whether a person has signed in with this key. A certificate for any other key was not issued by the cluster.
    pub fn is_login_key(&self, operator: &str, key: &Digest) -> bool {
        self.access
            .logins
            .get(operator)
            .is_some_and(|link| link.keys.contains(key))
    }

    pub(super) fn ask_to_link(
        &mut self,
        operator: &str,
        account: &Account,
        is_new: bool,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let admin = acting_person(ctx)?;
        if !is_new && admin != operator {
            self.check_known(operator)?;
        }
        if self.account_of(operator) == Some(account) {
            return Ok(Reply::Done);
        }
        self.check_link(operator, account)?;
        if self.policy().is_none() {
            self.link(operator, account, ctx);
            return Ok(Reply::Done);
        }
        let text = format!(
            "let the account {account} sign in as {operator}, who has {}",
            self.roles.in_words(operator)
        );
        self.ask_for_change(Change::Link(operator.to_owned(), account.clone()), text, ctx)
    }

    fn check_link(&self, operator: &str, account: &Account) -> Result<(), Refusal> {
        is_name("an operator's id", operator)?;
        within("bytes of the account", account.subject.len(), SUBJECT_BYTES_MAX)?;
        within("people who sign in", self.access.logins.len() + 1, PEOPLE_MAX)?;
        if account.subject.is_empty() || account.subject.contains(char::is_control) {
            return Err(Refusal::Invalid(
                "this is not an account: copy it from the refusal of `cordon auth login`".into(),
            ));
        }
        self.check_not_revoked(operator)?;
        if self.roles.program(operator).is_some() {
            return Err(Refusal::State(format!(
                "{operator} is a program, and only people sign in"
            )));
        }
        // Replacing a link silently would hand a person's roles to somebody else.
        match self
            .person_of(account)
            .or(self.account_of(operator).map(|_| operator))
        {
            Some(linked) => Err(Refusal::State(format!(
                "a person has one account, and an account one person: first run `cordon user unlink {linked}`"
            ))),
            None => Ok(()),
        }
    }

    /// Makes a link that was checked. Whatever would fail the checks later cancels a request that waits.
    pub(super) fn link(&mut self, operator: &str, account: &Account, ctx: &mut ApplyContext<'_>) {
        let is_rival = |request: &ChangeRequest| matches!(&request.change, Change::Link(id, other) if id == operator || other == account);
        self.cancel_changes(is_rival, ctx);
        self.introduce(operator);
        let link = Link {
            account: account.clone(),
            keys: Vec::new(),
        };
        self.access.logins.insert(operator.to_owned(), link);
        self.record(
            ctx,
            "user.link",
            operator.to_owned(),
            &json!({"account": account}),
        );
    }

    /// Cancels the requests to link an account to this id, or to invite somebody as it.
    pub(super) fn cancel_links_to(&mut self, operator: &str, ctx: &mut ApplyContext<'_>) {
        self.cancel_changes(
            |request| match &request.change {
                Change::Link(id, _) => id == operator,
                Change::LinkAccount(account) => account.person == operator,
                Change::Invite(invitation) => invitation.person == operator,
                _ => false,
            },
            ctx,
        );
    }

    /// The account may have been stolen, so what the person has approved or requested stops counting.
    pub(super) fn unlink(&mut self, operator: &str, ctx: &mut ApplyContext<'_>) -> Result<(), Refusal> {
        self.check_known(operator)?;
        let link = self.access.logins.remove(operator);
        let link = link.ok_or_else(|| not_found("linked account of", operator))?;
        self.record(
            ctx,
            "user.unlink",
            operator.to_owned(),
            &json!({"account": link.account}),
        );
        self.distrust(operator, "the account was unlinked", ctx);
        Ok(())
    }

    pub(super) fn log_in(
        &mut self,
        operator: &str,
        account: &Account,
        key: Digest,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        check_not_person(ctx)?;
        if self.is_revoked_for_good(Party::Operator, operator) {
            return Err(Denial::Revoked(operator.to_owned()).into());
        }
        let link = self
            .access
            .logins
            .get_mut(operator)
            .filter(|link| link.account == *account);
        let link = link.ok_or_else(|| Refusal::State(format!("this account is not linked to {operator}")))?;
        link.keys.retain(|other| *other != key);
        link.keys.push(key);
        link.keys.drain(..link.keys.len().saturating_sub(LOGINS_MAX));
        self.record(
            ctx,
            "user.login",
            operator.to_owned(),
            &json!({"account": account, "key": key}),
        );
        Ok(())
    }
}
