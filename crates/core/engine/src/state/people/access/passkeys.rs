//! Passkeys. Each stands in the list of sessions, so it is listed, revoked and distrusted like a paired device.

use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::{ConsoleSession, SessionProof, acting_person, check_not_person};
use crate::access::Passkey;
use crate::command::PasskeyCommand;
use crate::error::Refusal;
use crate::id::Digest;
use crate::state::fleet::enrolment::not_found;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

impl State {
    /// The live passkey that browsers know by this id, and its entry among the sessions.
    pub fn passkey_named(&self, credential_id: &[u8], now: Timestamp) -> Option<(&ConsoleSession, &Passkey)> {
        let live = self.access.sessions.live(now);
        let mut passkeys = live.filter_map(|entry| Some((entry, entry.passkey.as_deref()?)));
        passkeys.find(|(_, passkey)| passkey.credential_id == credential_id)
    }

    pub(super) fn apply_passkey(
        &mut self,
        command: &PasskeyCommand,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        match command {
            PasskeyCommand::Add {
                code,
                passkey,
                key,
                valid_ms,
            } => {
                check_not_person(ctx)?;
                let before = self.access.sessions.clone();
                let entry = self.add_passkey(*code, passkey)?;
                let opened = self.open_with_passkey(&entry, *key, *valid_ms, ctx);
                opened.inspect_err(|_| self.access.sessions = before)?;
                self.record_passkey("passkey.add", &entry, ctx);
            }
            PasskeyCommand::Login { id, key, valid_ms } => {
                check_not_person(ctx)?;
                let is_meant = |entry: &&ConsoleSession| entry.id == *id && entry.passkey.is_some();
                let entry = self.access.sessions.live(self.now).find(is_meant).cloned();
                let entry = entry.ok_or_else(|| not_found("passkey", &id.to_string()))?;
                self.open_with_passkey(&entry, *key, *valid_ms, ctx)?;
            }
            PasskeyCommand::Certify {
                id,
                certificate_der,
                not_after,
            } => {
                let visible = self.sessions_for(&acting_person(ctx)?, self.now);
                let entry = visible.into_iter().find(|entry| entry.id == *id).cloned();
                let mut entry = entry.ok_or_else(|| not_found("passkey", &id.to_string()))?;
                let passkey = entry
                    .passkey
                    .as_mut()
                    .ok_or_else(|| not_found("passkey", &id.to_string()))?;
                passkey.certificate_der = Some(certificate_der.clone());
                // The offline CA has agreed to this time, so the passkey outlasts the certificate that paired it.
                entry.expires_at = *not_after;
                self.record_passkey("passkey.certify", &entry, ctx);
                self.access.sessions.by_id.insert(entry.id, entry);
            }
        }
        Ok(())
    }

    fn add_passkey(&mut self, code: Digest, passkey: &Passkey) -> Result<ConsoleSession, Refusal> {
        let pairing = self.waiting_pairing(code)?;
        let proof = SessionProof::Passkey(Digest(Sha256::digest(&passkey.key_der).into()));
        self.check_new_proof(proof)?;
        if self.passkey_named(&passkey.credential_id, self.now).is_some() {
            return Err(Refusal::State(
                "another passkey has this id: create a new one".into(),
            ));
        }
        let entry = ConsoleSession {
            proof,
            passkey: Some(Box::new(passkey.clone())),
            ..pairing
        };
        self.access.sessions.by_id.insert(entry.id, entry.clone());
        Ok(entry)
    }

    fn open_with_passkey(
        &mut self,
        entry: &ConsoleSession,
        key: Digest,
        valid_ms: u64,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let valid_ms = valid_ms.min(entry.expires_at.0 - self.now.0);
        let (person, device) = (entry.person.clone(), entry.device.clone());
        let id = self.add_session(person, device, SessionProof::Key(key), valid_ms, ctx)?;
        if let Some(session) = self.access.sessions.by_id.get_mut(&id) {
            session.opened_by = Some(entry.id);
        }
        Ok(())
    }

    fn record_passkey(&mut self, verb: &'static str, entry: &ConsoleSession, ctx: &ApplyContext<'_>) {
        let (SessionProof::Code(key) | SessionProof::Key(key) | SessionProof::Passkey(key)) = entry.proof;
        let detail = json!({"session": entry.id, "device": entry.device, "key": key, "expires_at_ms": entry.expires_at.0});
        self.record(ctx, verb, entry.person.clone(), &detail);
    }
}
