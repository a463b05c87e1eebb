//! The identities of programs. A program has roles and a scope like a person, but it never approves.
//!
//! The admin who adds a program may keep its key. So that admin gains no role through it, and cannot approve its runs.

use serde_json::json;

use super::{acting_person, check_not_person};
use crate::access::{Certificate, Denial, EVENT_READER, Program, RESPONDER, VIEWER};
use crate::error::Refusal;
use crate::id::Digest;
use crate::level::EVENT_READER_LEVEL;
use crate::limits::PEOPLE_MAX;
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::roles::is_name;
use crate::state::{ApplyContext, State};

impl State {
    /// Whether a program may use this key. A certificate for any other key was replaced, or not issued by the cluster.
    pub fn is_program_key(&self, program: &str, key: &Digest) -> bool {
        let known = self.roles.program(program);
        known.is_some_and(|known| known.key == *key || known.previous_key == Some(*key))
    }

    /// Whether `person` is `id`, or may hold the key of the program `id`.
    pub fn acts_as(&self, person: &str, id: &str) -> bool {
        person == id
            || self
                .roles
                .program(id)
                .is_some_and(|program| program.added_by == person)
    }

    pub(super) fn add_program(
        &mut self,
        id: &str,
        key: Digest,
        replaces: bool,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let admin = acting_person(ctx)?;
        if self.policy().is_none() {
            return Err(Refusal::State(
                "roles are off, so a program could do everything: `cordon user grant` turns them on".into(),
            ));
        }
        is_name("a program's id", id)?;
        self.check_not_revoked(id)?;
        let program = Program {
            added_by: admin.clone(),
            key,
            previous_key: None,
        };
        match self.roles.program(id) {
            // The admin may have lost the first answer.
            Some(known) if *known == program => return Ok(()),
            Some(_) if replaces => self
                .roles
                .of(id)
                .try_for_each(|role| self.check_no_gain(&admin, role))?,
            Some(_) => {
                return Err(Refusal::State(format!(
                    "the program {id} exists already: `--replace` gives it a new key"
                )));
            }
            None if replaces => return Err(not_found("program", id)),
            None if self.people().contains(id) => {
                return Err(Refusal::Exists {
                    what: "person".into(),
                    name: id.into(),
                });
            }
            None if self.person_to_forget().is_some() => {}
            None => within("people and programs", self.access.people.len() + 1, PEOPLE_MAX)?,
        }
        self.cancel_links_to(id, ctx);
        self.introduce(id);
        self.roles.programs.insert(id.to_owned(), program);
        self.record(
            ctx,
            "user.program",
            id.to_owned(),
            &json!({"key": key, "replaces": replaces}),
        );
        Ok(())
    }

    /// Only the newest key names the next one. So of a program and a thief of its key, only one can go on.
    pub(super) fn renew_program(
        &mut self,
        current: &Certificate,
        next: Digest,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        check_not_person(ctx)?;
        let id = &current.id;
        if self.is_revoked(current) {
            return Err(Denial::Revoked(id.clone()).into());
        }
        if self.access.invited_keys.contains_key(id) {
            return self.renew_invited_key(id, current.key, next, ctx);
        }
        let program = self
            .roles
            .programs
            .get_mut(id)
            .ok_or_else(|| not_found("program", id))?;
        // The answer to this renewal was lost.
        if (program.previous_key, program.key) == (Some(current.key), next) {
            return Ok(());
        }
        if program.key != current.key {
            return Err(Refusal::State(format!(
                "{id} has a newer key: an admin replaced this one, or a copy of it was renewed elsewhere; \
                 `cordon program add {id} REQUEST --replace` ends both"
            )));
        }
        (program.previous_key, program.key) = (Some(current.key), next);
        self.record(ctx, "user.renew", id.clone(), &json!({"key": next}));
        Ok(())
    }

    /// Refuses a role that a program may not get from the acting admin. People may get any.
    pub(in crate::state) fn check_program_role(
        &self,
        id: &str,
        role: &str,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let Some(program) = self.roles.program(id) else {
            return Ok(());
        };
        if ![VIEWER, RESPONDER].contains(&role) && !self.is_event_reader(role) {
            return Err(Refusal::Invalid(format!(
                "{id} is a program, so it can be viewer or responder, but not {role}"
            )));
        }
        match ctx.actor.person() {
            Some(admin) if admin == program.added_by => self.check_no_gain(&admin, role),
            _ => Ok(()),
        }
    }

    fn is_event_reader(&self, role: &str) -> bool {
        role == EVENT_READER && self.feature_level() >= EVENT_READER_LEVEL
    }

    fn check_no_gain(&self, admin: &str, role: &str) -> Result<(), Refusal> {
        let is_included = self.is_event_reader(role) && self.roles.holds(admin, RESPONDER);
        if role == VIEWER || is_included || self.roles.holds(admin, role) {
            return Ok(());
        }
        Err(Refusal::State(format!(
            "{admin} is not {role}, and would gain that role through the program's key: ask another admin"
        )))
    }
}
