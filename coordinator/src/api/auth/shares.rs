//! The share of a coordinator that one certificate may use, so that it cannot starve the others.
//!
//! A caller beyond its share waits and is not refused, so a program that sends in bulk needs no retries. Its waiting
//! calls hold nothing that others need. Coordinators have no share: the cluster must never wait for itself.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use certs::{Leaf, Role, SpiffeId};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

/// Open connections of one certificate.
pub(super) const CERTIFICATE_CONNECTIONS_MAX: usize = 128;
/// Units of work of one certificate in a second. A call is one unit.
const UNITS_PER_SECOND: u32 = 1_000;
/// A certificate may be ahead of its rate by this long.
const BURST: Duration = Duration::from_secs(2);
/// Calls of one RPC that a certificate has under way, with their streams.
const CALLS_MAX: usize = 1_024;
/// The same for [`COSTLY`] RPCs.
const COSTLY_CALLS_MAX: usize = 2;
/// The same for `StartRun`, which spends most of its time in the commit and not in planning.
const STARTS_MAX: usize = 8;
/// How often the shares of absent callers are dropped.
const FORGET_EVERY: Duration = Duration::from_secs(10);

/// These RPCs queue for a few places that all callers share. So nobody waits behind more than a few calls of another.
const COSTLY: [&str; 19] = [
    "BacktestPlaybook",
    "CheckPlaybooks",
    "EvaluateExpression",
    "GetIncidentReport",
    "GetLists",
    "GetMail",
    "GetPlaybookFigures",
    "PlanExport",
    "PlanRun",
    "PublishDocument",
    "PublishPlaybook",
    "PutUnchanged",
    "ReplayRun",
    "ReportPieces",
    "SearchEvents",
    "SendLines",
    "TestEvents",
    "TestPolicy",
    "VerifyEvidence",
];

/// The shares of those who are connected, or have not yet paid for their work.
#[derive(Default)]
pub(super) struct Shares(Mutex<HashMap<Holder, Arc<Share>>>);

/// Whose share it is.
#[derive(PartialEq, Eq, Hash)]
enum Holder {
    /// A key of the offline CA. Its thief must not hold up the owner, who revokes it with another key.
    Key([u8; 32]),
    /// A name whose holder gets new keys at will. They must not bring new shares.
    Name(SpiffeId),
    /// The keys of that name that the cluster no longer accepts.
    FormerKeys(SpiffeId),
}

/// What one certificate is using.
pub(crate) struct Share {
    /// When the work so far will have been paid for at the rate.
    paid_at: Mutex<Instant>,
    connections: Arc<Semaphore>,
    /// By RPC, so that an emergency stop never waits behind its caller's own searches.
    calls: Mutex<HashMap<String, Arc<Semaphore>>>,
}

impl Shares {
    /// None for a coordinator.
    pub(super) fn of(&self, leaf: &Leaf, is_key_current: bool) -> Option<Arc<Share>> {
        let holder = match leaf.spiffe.role() {
            Role::Coordinator => return None,
            Role::Operator => Holder::Key(leaf.key_sha256),
            Role::Login | Role::Program | Role::Agent if is_key_current => Holder::Name(leaf.spiffe.clone()),
            Role::Login | Role::Program | Role::Agent => Holder::FormerKeys(leaf.spiffe.clone()),
        };
        Some(self.0.lock().entry(holder).or_default().clone())
    }

    /// Never returns.
    pub(super) async fn forget_absent(&self) {
        loop {
            tokio::time::sleep(FORGET_EVERY).await;
            let now = Instant::now();
            self.0
                .lock()
                .retain(|_, share| Arc::strong_count(share) > 1 || *share.paid_at.lock() > now);
        }
    }
}

impl Default for Share {
    fn default() -> Share {
        Share {
            paid_at: Mutex::new(Instant::now()),
            connections: Arc::new(Semaphore::new(CERTIFICATE_CONNECTIONS_MAX)),
            calls: Mutex::default(),
        }
    }
}

impl Share {
    /// A place for a connection. None: all are taken.
    pub(super) fn connect(&self) -> Option<OwnedSemaphorePermit> {
        self.connections.clone().try_acquire_owned().ok()
    }

    /// Waits for a place for a call of a known RPC, and pays for the call.
    pub(super) async fn enter(&self, method: &str) -> OwnedSemaphorePermit {
        let places = match method {
            "StartRun" => STARTS_MAX,
            _ if COSTLY.contains(&method) => COSTLY_CALLS_MAX,
            _ => CALLS_MAX,
        };
        let new = || Arc::new(Semaphore::new(places));
        let places = self
            .calls
            .lock()
            .entry(method.to_owned())
            .or_insert_with(new)
            .clone();
        let place = places
            .acquire_owned()
            .await
            .expect("nothing closes the semaphore");
        self.pay(1).await;
        place
    }

    /// Waits until earlier work is paid for. This work may overdraw, or a large piece would never pass.
    pub(crate) async fn pay(&self, units: u32) {
        let wait = self.charge(units, Instant::now());
        if !wait.is_zero() {
            // Boxed, because every idle session would otherwise hold the memory of a timer.
            Box::pin(tokio::time::sleep(wait)).await;
        }
    }

    fn charge(&self, units: u32, now: Instant) -> Duration {
        let mut paid_at = self.paid_at.lock();
        let wait = paid_at.saturating_duration_since(now + BURST);
        *paid_at = now.max(*paid_at) + Duration::from_secs(units.into()) / UNITS_PER_SECOND;
        wait
    }
}

#[cfg(test)]
mod tests {
    use certs::IssuingCa;
    use futures::FutureExt as _;

    use super::*;

    fn leaf(role: Role, id: &str) -> Leaf {
        let ca = IssuingCa::create(role, "cordon.test", role.validity()).unwrap();
        let name = SpiffeId::new("cordon.test", role, id).unwrap();
        let (_, csr) = certs::new_key_and_csr().unwrap();
        let chain = ca.issue_from_csr(&csr, &name, role.validity()).unwrap();
        Leaf::parse(&chain[0].clone().into()).unwrap()
    }

    #[test]
    fn share_makes_work_beyond_the_burst_wait() {
        let (share, now) = (Share::default(), Instant::now() + BURST);
        assert_eq!(share.charge(5 * UNITS_PER_SECOND, now), Duration::ZERO);
        assert_eq!(share.charge(UNITS_PER_SECOND, now), Duration::from_secs(3));
        assert_eq!(share.charge(1, now + Duration::from_secs(4)), Duration::ZERO);
    }

    #[test]
    fn share_is_new_only_for_another_name_or_an_offline_key() {
        let shares = Shares::default();
        let of = |role, id| shares.of(&leaf(role, id), true).unwrap();
        for role in [Role::Agent, Role::Login, Role::Program] {
            assert!(Arc::ptr_eq(&of(role, "a"), &of(role, "a")));
            assert!(!Arc::ptr_eq(&of(role, "a"), &of(role, "b")));
            assert!(!Arc::ptr_eq(
                &of(role, "a"),
                &shares.of(&leaf(role, "a"), false).unwrap()
            ));
        }
        assert!(!Arc::ptr_eq(&of(Role::Operator, "a"), &of(Role::Operator, "a")));
        assert!(shares.of(&leaf(Role::Coordinator, "c1"), true).is_none());
    }

    #[tokio::test]
    async fn share_holds_back_only_the_rpc_whose_places_are_taken() {
        let share = Share::default();
        let mut places = Vec::new();
        for _ in 0..COSTLY_CALLS_MAX {
            places.push(share.enter("PlanRun").await);
        }
        assert!(share.enter("PlanRun").now_or_never().is_none());
        assert!(share.enter("StopAll").now_or_never().is_some());
        places.pop();
        assert!(share.enter("PlanRun").now_or_never().is_some());
    }

    #[test]
    fn costly_calls_are_rpcs() {
        for method in COSTLY {
            assert!(
                proto::RPCS
                    .iter()
                    .any(|path| path.ends_with(&format!("/{method}"))),
                "{method}"
            );
        }
    }
}
