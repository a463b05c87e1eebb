//! The denylist for certificates of operators and coordinators.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{acting_person, check_reason, unknown};
use crate::access::{Certificate, Certificates, Party, Revocation};
use crate::error::Refusal;
use crate::limits::{CERTIFICATES_REMEMBERED_MAX, REVOCATION_KEPT_DAYS, REVOCATIONS_MAX};
use crate::state::fleet::enrolment::within;
use crate::state::people::roles::is_name;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// An entry of the denylist, and its origin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revoked {
    /// The entry.
    pub revocation: Revocation,
    /// The person who added the entry.
    pub by: String,
    /// When the entry was added.
    pub at: Timestamp,
}

impl State {
    /// The denylist, oldest first.
    pub fn revocations(&self) -> &[Revoked] {
        &self.access.revoked
    }

    /// Whether a certificate is on the denylist.
    pub fn is_revoked(&self, certificate: &Certificate) -> bool {
        self.access
            .revoked
            .iter()
            .any(|entry| entry.revocation.covers(certificate))
    }

    /// Whether every certificate of an id is revoked, also future ones.
    pub fn is_revoked_for_good(&self, party: Party, id: &str) -> bool {
        self.is_listed(party, id, &Certificates::All)
    }

    /// The certificates that a person has used last, oldest first.
    pub fn certificates_of(&self, operator: &str) -> &[Certificate] {
        self.access.certificates.get(operator).map_or(&[], Vec::as_slice)
    }

    pub(super) fn remember_certificate(&mut self, certificate: &Certificate) {
        self.introduce(&certificate.id);
        if self.access.people.contains_key(&certificate.id) {
            let used = self
                .access
                .certificates
                .entry(certificate.id.clone())
                .or_default();
            used.retain(|other| other != certificate);
            used.push(certificate.clone());
            used.drain(..used.len().saturating_sub(CERTIFICATES_REMEMBERED_MAX));
        }
    }

    /// A mistyped key or serial number would revoke nothing, or somebody else's certificate.
    fn check_known_certificate(&self, revocation: &Revocation) -> Result<(), Refusal> {
        let used = self.certificates_of(&revocation.id);
        let (what, name, known): (_, _, Vec<String>) = match &revocation.certificates {
            Certificates::Key(key) => (
                "key",
                key.to_string(),
                used.iter().map(|used| used.key.to_string()).collect(),
            ),
            Certificates::Serial(serial) => (
                "serial number",
                serial.clone(),
                used.iter().map(|used| used.serial.clone()).collect(),
            ),
            Certificates::All | Certificates::IssuedBefore(_) => return Ok(()),
        };
        if known.contains(&name) {
            return Ok(());
        }
        let what = format!("certificate of {} with the {what}", revocation.id);
        Err(unknown(&what, &name, known.iter().map(String::as_str)))
    }

    fn is_listed(&self, party: Party, id: &str, certificates: &Certificates) -> bool {
        let mut entries = self.access.revoked.iter().map(|entry| &entry.revocation);
        entries
            .any(|entry| (entry.party, entry.id.as_str(), &entry.certificates) == (party, id, certificates))
    }

    pub(super) fn revoke(
        &mut self,
        revocation: &Revocation,
        is_new: bool,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let Revocation {
            party,
            id,
            certificates,
            reason,
        } = revocation;
        let by = acting_person(ctx)?;
        check_reason(reason)?;
        if self.is_listed(*party, id, certificates) {
            return Ok(());
        }
        if !is_new {
            self.check_known_holder(revocation)?;
        }
        is_name("an id", id)?;
        let outlived = self.outlived_revocation();
        let count = self.access.revoked.len() + usize::from(outlived.is_none());
        within("revocations", count, REVOCATIONS_MAX)?;
        let for_good = *certificates == Certificates::All;
        match party {
            Party::Operator => self.revoke_operator(id, for_good, ctx)?,
            Party::Coordinator if for_good => self.check_majority_without(id)?,
            Party::Coordinator => {}
        }
        if let Some(at) = outlived {
            let old = self.access.revoked.remove(at).revocation;
            let detail = json!({"party": old.party.as_str(), "certificates": old.certificates});
            self.record(ctx, "certificate.forget", old.id, &detail);
        }
        let detail = json!({"party": party.as_str(), "certificates": certificates, "reason": reason});
        self.record(ctx, "certificate.revoke", id.clone(), &detail);
        self.access.revoked.push(Revoked {
            revocation: revocation.clone(),
            by,
            at: self.now,
        });
        Ok(())
    }

    /// The entry that makes room in a full denylist: the oldest of a person whose certificates of that time have all
    /// ended, and who cannot get a new one by signing in.
    fn outlived_revocation(&self) -> Option<usize> {
        if self.access.revoked.len() < REVOCATIONS_MAX || self.feature_level() < 2 {
            return None;
        }
        self.access
            .revoked
            .iter()
            .position(|Revoked { revocation, at, .. }| {
                let last_issued = match revocation.certificates {
                    Certificates::IssuedBefore(ms) => Timestamp(ms).max(*at),
                    _ => *at,
                };
                revocation.party == Party::Operator
                    && last_issued.plus_ms(REVOCATION_KEPT_DAYS * 86_400_000) <= self.now
                    && self.account_of(&revocation.id).is_none()
            })
    }

    fn check_known_holder(&self, revocation: &Revocation) -> Result<(), Refusal> {
        let id = &revocation.id;
        let members = || self.nodes().map(|node| node.name.as_str());
        match revocation.party {
            Party::Operator => self.check_known(id).and(self.check_known_certificate(revocation)),
            Party::Coordinator if members().any(|name| name == id) => Ok(()),
            Party::Coordinator => Err(unknown("coordinator", id, members())),
        }
    }

    fn revoke_operator(
        &mut self,
        id: &str,
        for_good: bool,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        if for_good && self.roles.of(id).next().is_some() {
            self.withdraw(id, &[], ctx)?;
        }
        self.introduce(id);
        self.distrust(id, "a certificate was revoked", ctx);
        Ok(())
    }

    /// A credential may have been stolen, and its thief may have opened a session.
    pub(super) fn distrust(&mut self, id: &str, why: &str, ctx: &mut ApplyContext<'_>) {
        self.end_sessions(|session| session.person == id, why, ctx);
        self.end_invitations_of(id);
        self.void_pending_of(id, why, ctx);
    }

    /// Voids the person's pending approvals and change requests.
    pub(super) fn void_pending_of(&mut self, id: &str, why: &str, ctx: &mut ApplyContext<'_>) {
        self.void_answers_of(id, why, ctx);
        self.void_agreements_of(id, ctx);
        self.cancel_changes(|change| change.requester == id, ctx);
        self.cancel_links_to(id, ctx);
    }

    /// A revoked member cannot vote, but counts towards the cluster's size until it is removed.
    fn check_majority_without(&self, name: &str) -> Result<(), Refusal> {
        let members = self.nodes().count();
        let heard = self
            .nodes()
            .filter(|node| node.name != name && !self.is_revoked_for_good(Party::Coordinator, &node.name));
        let left = heard.count();
        if left * 2 > members {
            return Ok(());
        }
        Err(Refusal::State(format!(
            "without {name}, {left} of {members} members are left, which is no majority: \
             first add a member, or remove one with `cordon cluster remove`"
        )))
    }
}
