//! Hooks, their credentials, and the receipts by which a sender's retry is recognised.

use std::collections::{BTreeMap, BTreeSet};

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::event_log::Remembered;
use crate::command::{ChangeHook, Delivery, HookChange, HookCredential, HookSettings, TakeEvents};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::{Digest, RequestId};
use crate::limits::{HOOK_CREDENTIALS_MAX, HOOK_RECEIPTS_MAX, HOOKS_MAX};
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// The hooks by name.
pub type Hooks = BTreeMap<String, Hook>;

/// An address at which one sender hands in events.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Hook {
    /// As given at its creation.
    pub settings: HookSettings,
    /// The newest credential.
    pub credential: HookCredential,
    /// Credentials that were replaced, each with the end of its overlap.
    pub replaced: Vec<(HookCredential, Timestamp)>,
    /// The operator's id.
    pub created_by: String,
    /// Who has given it a new credential since.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub rotated_by: BTreeSet<String>,
    /// The number of accepted events.
    pub events: u64,
    /// When it last accepted an event.
    pub last_event_at: Option<Timestamp>,
    /// What its mapping remembers of the requests so far.
    #[serde(default, skip_serializing_if = "Remembered::is_empty")]
    pub remembered: Remembered,
    /// Requests that matched a listener are kept apart, so that a flood of others does not evict them.
    matched: Receipts,
    unmatched: Receipts,
}

/// The result of an accepted request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Receipt {
    /// The id of the try that was accepted.
    pub request: RequestId,
    /// The answer to that try.
    pub reply: Reply,
    /// The number of events that it carried.
    pub events: u32,
    until: Timestamp,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Receipts {
    by_key: OrdMap<Digest, Receipt>,
    /// The oldest first. All receipts of a hook last equally long, so they also expire in this order.
    order: Vector<Digest>,
}

impl Receipts {
    fn insert(&mut self, key: Digest, receipt: Receipt, now: Timestamp) {
        while let Some(oldest) = self.order.front()
            && (self.order.len() >= HOOK_RECEIPTS_MAX || self.get(oldest, now).is_none())
        {
            self.by_key.remove(oldest);
            self.order.pop_front();
        }
        if self.by_key.insert(key, receipt).is_none() {
            self.order.push_back(key);
        }
    }

    fn get(&self, key: &Digest, now: Timestamp) -> Option<&Receipt> {
        self.by_key.get(key).filter(|receipt| receipt.until > now)
    }
}

impl Hook {
    /// The credentials that are valid at this time.
    pub fn credentials(&self, now: Timestamp) -> impl Iterator<Item = &HookCredential> {
        let overlapping = self.replaced.iter().filter(move |(_, until)| *until > now);
        std::iter::once(&self.credential).chain(overlapping.map(|(credential, _)| credential))
    }

    /// The receipt of an earlier request with this key, within the retry window.
    pub fn receipt(&self, key: &Digest, now: Timestamp) -> Option<&Receipt> {
        self.matched
            .get(key, now)
            .or_else(|| self.unmatched.get(key, now))
    }

    fn rotate(
        &mut self,
        credential: &HookCredential,
        now: Timestamp,
        overlap_ms: u64,
    ) -> Result<(), Refusal> {
        if matches!(credential, HookCredential::SealedKey(_)) != self.settings.signature.is_some() {
            return Err(Refusal::Invalid(
                "a rotation cannot change whether requests are signed: create another hook".into(),
            ));
        }
        let end = now.plus_ms(overlap_ms);
        let earlier = self
            .replaced
            .iter()
            .cloned()
            .chain([(self.credential.clone(), end)]);
        let replaced: Vec<_> = earlier
            .map(|(earlier, until)| (earlier, until.min(end)))
            .filter(|(earlier, until)| *until > now && earlier != credential)
            .collect();
        within(
            "valid credentials of a hook",
            replaced.len() + 1,
            HOOK_CREDENTIALS_MAX,
        )?;
        (self.credential, self.replaced) = (credential.clone(), replaced);
        Ok(())
    }
}

impl State {
    /// The hooks by name.
    pub fn hooks(&self) -> &Hooks {
        &self.hooks
    }

    pub(in crate::state) fn change_hook(
        &mut self,
        command: &ChangeHook,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let name = &command.name;
        check_name(name)?;
        let detail = match &command.change {
            HookChange::Create(settings, credential) => {
                if self.hooks.contains_key(name) {
                    return Err(Refusal::Exists {
                        what: "hook".into(),
                        name: name.clone(),
                    });
                }
                within("hooks", self.hooks.len() + 1, HOOKS_MAX)?;
                let hook = Hook {
                    settings: settings.clone(),
                    credential: credential.clone(),
                    replaced: Vec::new(),
                    created_by: ctx.actor.person().unwrap_or_default(),
                    rotated_by: BTreeSet::new(),
                    events: 0,
                    last_event_at: None,
                    remembered: Remembered::default(),
                    matched: Receipts::default(),
                    unmatched: Receipts::default(),
                };
                self.hooks.insert(name.clone(), hook);
                json!(settings)
            }
            HookChange::Rotate {
                credential,
                overlap_ms,
            } => {
                let person = self.chooser(ctx.actor);
                let hook = self.hooks.get_mut(name).ok_or_else(|| not_found("hook", name))?;
                hook.rotate(credential, self.now, *overlap_ms)?;
                hook.rotated_by.extend(person);
                json!({"overlap_ms": overlap_ms})
            }
            HookChange::Delete => {
                self.hooks.remove(name).ok_or_else(|| not_found("hook", name))?;
                json!({})
            }
        };
        self.record(ctx, command.verb(), name.clone(), &detail);
        Ok(Reply::Done)
    }

    /// Takes the events of a request to a hook, unless another try of the request came first.
    pub(in crate::state) fn take_delivery(
        &mut self,
        delivery: &Delivery,
        taken: &TakeEvents,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let (name, now) = (&delivery.hook, self.now);
        let hook = self.hooks.get(name).ok_or_else(|| not_found("hook", name))?;
        if hook.receipt(&delivery.key, now).is_some() {
            // The proposer reads the state again, and answers from the receipt.
            return Err(Refusal::Stale);
        }
        let reply = self.take_events(taken, ctx)?;
        let hook = self.hooks.get_mut(name).expect("taking events deletes no hook");
        hook.events += u64::from(delivery.events);
        hook.last_event_at = Some(now);
        hook.remembered.add(&delivery.remembered);
        let receipt = Receipt {
            request: delivery.request,
            reply: reply.clone(),
            events: delivery.events,
            until: now.plus_ms(hook.settings.retry_window_ms),
        };
        match taken.events.is_empty() {
            true => hook.unmatched.insert(delivery.key, receipt, now),
            false => hook.matched.insert(delivery.key, receipt, now),
        }
        Ok(reply)
    }
}

fn check_name(name: &str) -> Result<(), Refusal> {
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
    if (1..=63).contains(&name.len()) && name.bytes().all(is_allowed) {
        return Ok(());
    }
    Err(Refusal::Invalid(
        "the name of a hook is 1 to 63 of a-z, 0-9, - and _".into(),
    ))
}
