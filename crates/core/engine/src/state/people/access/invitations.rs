//! Invitations, and the keys of the people who have accepted one.
//!
//! The admin who invites knows the code, and could use it to act as an approver. So an invitation waits for approvers,
//! as the link of an account does. The cluster itself certifies such a key, so it never signs for hosts.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{Change, ChangeRequest, acting_person, check_not_person};
use crate::access::{Invitation, Permission};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::Digest;
use crate::limits::PEOPLE_MAX;
use crate::state::fleet::enrolment::within;
use crate::state::people::roles::is_name;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// From this level on, people can be invited.
pub const INVITATIONS_LEVEL: u32 = 6;
/// The longest time for which a code works.
const VALID_DAYS_MAX: u64 = 7;

/// An invitation that needs no further approval. A person has at most one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OpenInvitation {
    code: Digest,
    invited_by: String,
    opened_at: Timestamp,
    expires_at: Timestamp,
    /// The key that has accepted it. Only that key can show the code again, in case the answer was lost.
    accepted_by: Option<Digest>,
}

/// The keys of an invited person. They renew like those of a program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct InvitedKeys {
    key: Digest,
    /// The key before the last renewal. A process that has not read the new files still uses it.
    previous_key: Option<Digest>,
}

impl State {
    /// Whether an invited person may use this key.
    pub fn is_invited_key(&self, person: &str, key: &Digest) -> bool {
        let keys = self.access.invited_keys.get(person);
        keys.is_some_and(|keys| keys.key == *key || keys.previous_key == Some(*key))
    }

    /// The person as whom the holder of this code and this key may act.
    ///
    /// # Errors
    /// The code opens nothing. The refusal does not say why, because anybody may ask.
    pub fn invited_person(&self, code: Digest, key: Digest, now: Timestamp) -> Result<&str, Refusal> {
        let is_usable = |open: &OpenInvitation| {
            open.code == code
                && now < open.expires_at
                && open.accepted_by.is_none_or(|accepted| accepted == key)
                && self.permits(&open.invited_by, Permission::Administer).is_ok()
                // It may have been used after the backup.
                && self.restored().is_none_or(|restored| restored.at <= open.opened_at)
        };
        let found = self.access.invitations.iter().find(|(_, open)| is_usable(open));
        found.map(|(person, _)| person.as_str()).ok_or_else(|| {
            Refusal::State(
                "this invitation was used, has expired, or still waits for approvers: ask the person who invited you"
                    .into(),
            )
        })
    }

    /// # Errors
    /// Why an invitation would be refused.
    pub fn check_invitation(&self, invitation: &Invitation, replaces: bool) -> Result<(), Refusal> {
        let person = &invitation.person;
        is_name("an operator's id", person)?;
        self.check_not_revoked(person)?;
        if !(1..=VALID_DAYS_MAX * 86_400_000).contains(&invitation.valid_ms) {
            return Err(Refusal::Invalid(format!(
                "`--valid` must be above 0 and at most {VALID_DAYS_MAX}d"
            )));
        }
        if self.roles.program(person).is_some() {
            return Err(Refusal::State(format!(
                "{person} is a program, and only people are invited"
            )));
        }
        let has_connected = !self.certificates_of(person).is_empty()
            || self.account_of(person).is_some()
            || self.access.invited_keys.contains_key(person);
        if has_connected && !replaces {
            return Err(Refusal::State(format!(
                "{person} exists already: `--replace` invites that person again, and another name invites somebody new"
            )));
        }
        match self.access.people.contains_key(person) || self.person_to_forget().is_some() {
            true => Ok(()),
            false => within("people and programs", self.access.people.len() + 1, PEOPLE_MAX),
        }
    }

    pub(super) fn ask_to_invite(
        &mut self,
        invitation: &Invitation,
        replaces: bool,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let (admin, person) = (acting_person(ctx)?, &invitation.person);
        self.check_invitation(invitation, replaces)?;
        let text = format!(
            "let whoever gets the invitation from {admin} act as {person}, who has {}",
            self.roles.in_words(person)
        );
        self.ask_for_change(Change::Invite(invitation.clone()), text, ctx)
    }

    /// Opens an invitation that was checked. It replaces the person's earlier ones.
    pub(super) fn invite(&mut self, invitation: &Invitation, admin: &str, ctx: &mut ApplyContext<'_>) {
        let person = &invitation.person;
        let is_earlier = |request: &ChangeRequest| matches!(&request.change, Change::Invite(other) if other.person == *person);
        self.cancel_changes(is_earlier, ctx);
        self.introduce(person);
        let open = OpenInvitation {
            code: invitation.code,
            invited_by: admin.to_owned(),
            opened_at: self.now,
            expires_at: self.now.plus_ms(invitation.valid_ms),
            accepted_by: None,
        };
        let detail = json!({"by": admin, "expires_at_ms": open.expires_at.0});
        self.access.invitations.insert(person.clone(), open);
        self.record(ctx, "user.invite", person.clone(), &detail);
    }

    pub(super) fn accept_invitation(
        &mut self,
        code: Digest,
        key: Digest,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        check_not_person(ctx)?;
        let person = self.invited_person(code, key, self.now)?.to_owned();
        let open = self.access.invitations.get_mut(&person);
        if open.is_some_and(|open| open.accepted_by.replace(key).is_some()) {
            return Ok(());
        }
        let keys = InvitedKeys {
            key,
            previous_key: None,
        };
        self.access.invited_keys.insert(person.clone(), keys);
        self.record(ctx, "user.join", person, &json!({"key": key}));
        Ok(())
    }

    /// Only the newest key names the next one. So of a person and a thief of that person's key, only one can go on.
    pub(super) fn renew_invited_key(
        &mut self,
        person: &str,
        current: Digest,
        next: Digest,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        match self.access.invited_keys.get_mut(person) {
            // The answer to this renewal was lost.
            Some(keys) if (keys.previous_key, keys.key) == (Some(current), next) => return Ok(()),
            Some(keys) if keys.key == current => (keys.previous_key, keys.key) = (Some(current), next),
            _ => {
                return Err(Refusal::State(format!(
                    "{person} has a newer key: a later invitation was accepted, or a copy of this key was renewed \
                     elsewhere; `cordon user invite {person} --replace` ends both"
                )));
            }
        }
        self.record(ctx, "user.renew", person.to_owned(), &json!({"key": next}));
        Ok(())
    }

    /// Ends the invitations for a person and from that person. A thief may know their codes.
    pub(super) fn end_invitations_of(&mut self, id: &str) {
        let invitations = &mut self.access.invitations;
        invitations.retain(|person, open| person != id && open.invited_by != id);
    }
}
