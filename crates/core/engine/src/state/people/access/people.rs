//! People: who is known, and the changes of their roles and scopes.

use std::collections::BTreeSet;

use serde_json::json;

use super::{acting_person, unknown};
use crate::access::{ADMIN, BUILT_IN_ROLES, EVENT_READER, Party, Policy, RESPONDER, Scope};
use crate::error::Refusal;
use crate::level::EVENT_READER_LEVEL;
use crate::limits::{PEOPLE_MAX, ROLE_BINDINGS_MAX};
use crate::state::fleet::enrolment::{check_labels, not_found, within};
use crate::state::people::roles::is_name;
use crate::state::{ApplyContext, State};

/// The first admin is a responder too, because nobody else could grant that role.
const FIRST_ROLES: [&str; 2] = [ADMIN, RESPONDER];

impl State {
    /// Everybody who holds a role, was named by an admin, or was introduced by a coordinator.
    pub fn people(&self) -> BTreeSet<&str> {
        let holders = self.roles.iter().map(|(operator, _)| operator);
        holders
            .chain(self.access.people.keys().map(String::as_str))
            .collect()
    }

    /// The admins, who can grant roles.
    pub fn admins(&self) -> Vec<String> {
        self.roles.holders(&[ADMIN.to_owned()], None)
    }

    /// # Errors
    /// The person is not known; with the nearest name.
    pub fn check_known(&self, operator: &str) -> Result<(), Refusal> {
        let people = self.people();
        match people.contains(operator) {
            true => Ok(()),
            false => Err(unknown("person", operator, people)),
        }
    }

    /// Adds a known person, unless there is no room. An admin can then still name the person as new.
    pub(super) fn introduce(&mut self, operator: &str) {
        if self.access.people.contains_key(operator) {
            return;
        }
        if let Some(former) = self.person_to_forget() {
            self.access.people.remove(&former);
            self.access.certificates.remove(&former);
            self.roles.programs.remove(&former);
            self.access.invitations.remove(&former);
            self.access.invited_keys.remove(&former);
        }
        if self.access.people.len() < PEOPLE_MAX {
            self.access.people.insert(operator.to_owned(), Scope::default());
        }
    }

    /// Who makes room when the limit is reached: somebody without a role, who is revoked or has nothing to lose.
    pub(super) fn person_to_forget(&self) -> Option<String> {
        if self.access.people.len() < PEOPLE_MAX || self.feature_level() < 2 {
            return None;
        }
        let mut people = self.access.people.iter();
        let former = people.find(|(id, scope)| {
            let has_nothing = scope.is_whole_fleet() && self.roles.program(id).is_none();
            self.roles.of(id).next().is_none()
                && self.account_of(id).is_none()
                && (has_nothing || self.is_revoked_for_good(Party::Operator, id))
        });
        former.map(|(id, _)| id.clone())
    }

    pub(in crate::state) fn turn_roles_on(&mut self, admin: &str, policy: Policy, ctx: &ApplyContext<'_>) {
        self.record(ctx, "policy.begin", "policy".to_owned(), &json!(policy));
        self.access.policy = Some(policy);
        for role in FIRST_ROLES {
            self.add_role(admin, role, ctx);
        }
    }

    pub(super) fn grant(
        &mut self,
        operator: &str,
        roles: &[String],
        scope: Option<&Scope>,
        is_new: bool,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let granter = acting_person(ctx)?;
        let turns_on = self.policy().is_none();
        let is_self = granter == operator;
        if !is_new && !is_self {
            self.check_known(operator)?;
        }
        is_name("an operator's id", operator)?;
        if roles.is_empty() {
            return Err(Refusal::Invalid("name at least one role to grant".into()));
        }
        for role in roles {
            self.check_known_role(role)?;
            if is_self && !self.may_grant_to_self() && !(turns_on && FIRST_ROLES.contains(&role.as_str())) {
                return Err(Refusal::Own(role.clone()));
            }
            self.check_may_hold(operator, role, scope.unwrap_or(self.scope_of(operator)))?;
            self.check_program_role(operator, role, ctx)?;
        }
        if let Some(scope) = scope {
            check_scope(operator, scope, is_self || self.roles.holds(operator, ADMIN))?;
        }
        within(
            "roles that are held",
            self.roles.iter().count() + roles.len(),
            ROLE_BINDINGS_MAX,
        )?;

        if turns_on {
            self.turn_roles_on(&granter, Policy::default(), ctx);
        }
        if let Some(scope) = scope {
            self.replace_scope(operator, scope, ctx);
        }
        for role in roles {
            self.add_role(operator, role, ctx);
        }
        Ok(())
    }

    pub(super) fn withdraw(
        &mut self,
        operator: &str,
        roles: &[String],
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        self.check_known(operator)?;
        let roles: BTreeSet<String> = match roles {
            [] => self.roles.of(operator).map(str::to_owned).collect(),
            named => named.iter().cloned().collect(),
        };
        // All are checked first, because a refusal must change nothing.
        for role in &roles {
            self.check_known_role(role)?;
            self.check_may_lose(operator, role)?;
        }
        self.introduce(operator);
        for role in &roles {
            self.revoke_role(operator, role, ctx)?;
        }
        Ok(())
    }

    pub(super) fn set_scope(
        &mut self,
        operator: &str,
        scope: &Scope,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        self.policy().ok_or(Refusal::RolesOff)?;
        self.check_known(operator)?;
        check_scope(operator, scope, self.roles.holds(operator, ADMIN))?;
        self.replace_scope(operator, scope, ctx);
        Ok(())
    }

    fn replace_scope(&mut self, operator: &str, scope: &Scope, ctx: &mut ApplyContext<'_>) {
        if self.scope_of(operator) != scope {
            self.access.people.insert(operator.to_owned(), scope.clone());
            self.record(ctx, "user.scope", operator.to_owned(), &json!({"scope": scope}));
            self.void_answers_of(operator, "the scope has changed", ctx);
        }
    }

    /// # Errors
    /// The role is not built in, not in the policy, and held by nobody; with the nearest name.
    pub fn check_known_role(&self, role: &str) -> Result<(), Refusal> {
        let default = Policy::default();
        let approvers = &self.policy().unwrap_or(&default).approver_roles;
        let mut known = BTreeSet::from(BUILT_IN_ROLES);
        // Older members refuse it, and all must agree.
        if self.feature_level() < EVENT_READER_LEVEL {
            known.remove(EVENT_READER);
        }
        known.extend(approvers.iter().map(String::as_str));
        known.extend(self.roles.iter().map(|(_, role)| role));
        match known.contains(role) {
            true => Ok(()),
            false => Err(unknown("role", role, known)),
        }
    }

    /// Without approvers an admin can change everything alone, and a team of one has nobody else to grant a role.
    pub fn may_grant_to_self(&self) -> bool {
        self.policy().is_some_and(|policy| policy.approvers == 0)
    }

    pub(in crate::state) fn check_may_hold(
        &self,
        operator: &str,
        role: &str,
        scope: &Scope,
    ) -> Result<(), Refusal> {
        self.check_not_revoked(operator)?;
        check_scope(operator, scope, role == ADMIN)
    }

    pub(super) fn check_not_revoked(&self, operator: &str) -> Result<(), Refusal> {
        if self.is_revoked_for_good(Party::Operator, operator) {
            return Err(Refusal::State(format!(
                "{operator} was revoked for good: sign a certificate for another id"
            )));
        }
        Ok(())
    }

    pub(in crate::state) fn check_may_lose(&self, operator: &str, role: &str) -> Result<(), Refusal> {
        if !self.roles.holds(operator, role) {
            return Err(not_found("role", &format!("{role} of operator {operator}")));
        }
        if role == ADMIN && self.access.rules().keeps_last_admin && self.admins() == [operator] {
            return Err(Refusal::State(format!(
                "{operator} is the last admin: make somebody else an admin first"
            )));
        }
        Ok(())
    }
}

fn check_scope(operator: &str, scope: &Scope, is_admin: bool) -> Result<(), Refusal> {
    if is_admin && !scope.is_whole_fleet() {
        return Err(Refusal::Invalid(format!(
            "{operator} cannot be an admin and have a scope, because admins set the labels that scopes go by"
        )));
    }
    check_labels(&scope.0)
}
