//! Carries out what destroys, or asks for secrets, only with people's signatures. See docs/guides/security.md.

use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};

use approval::secrets::Defaults;
use approval::{Demand, Order, Permit, Refusal, Signer, Task, Work};
use catalogue::Impact;
use certs::Roots;
use certs::approver::Verifier;
use program::now_ms;

use super::pinned_id;
use super::used::{self, NotSpent};
use crate::session::event::{Assignment, Failure, Outcome, Status};
use crate::status::HostStatus;

/// After this many orders with bad signatures, the host only observes.
const BAD_ORDERS_MAX: u32 = 3;

/// The problem codes in the host's status.
const BAD_SIGNATURES: &str = "bad_signatures";
const NOT_CHECKED: &str = "signatures_not_checked";

/// `[signatures]` in `agent.toml`.
#[derive(Clone)]
pub struct SignaturePolicy {
    /// How many different approvers must sign, from 1.
    pub required: u32,
    /// The operators' offline CA.
    pub roots: Roots,
    /// Ids of people and fingerprints of keys that no longer count.
    pub revoked: Vec<String>,
    /// Whether the signature of a passkey counts.
    pub accepts_passkeys: bool,
    /// Patterns of secret files, besides the defaults.
    pub secret_paths: Vec<String>,
}

impl fmt::Debug for SignaturePolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SignaturePolicy({})", self.required)
    }
}

/// Checks orders against a [`SignaturePolicy`]. Clones share the count of bad orders.
#[derive(Clone)]
pub struct SignatureGuard(Arc<Shared>);

struct Shared {
    policy: SignaturePolicy,
    trust_domain: String,
    state_dir: PathBuf,
    /// Without these, no signature counts. The error says why they are missing.
    trust: Result<Trust, String>,
    bad_orders: AtomicU32,
    status: HostStatus,
}

struct Trust {
    verifier: Verifier,
    first_id: String,
    /// Set if the pin has moved while the agent runs.
    later_id: OnceLock<String>,
}

impl Trust {
    fn pinned_id(&self) -> &str {
        self.later_id.get().unwrap_or(&self.first_id)
    }
}

impl SignatureGuard {
    /// Reports the policy to the cluster, and returns its guard. Problems of an earlier guard end.
    pub fn new(
        policy: Option<&SignaturePolicy>,
        (trust_domain, agent_id): (&str, &str),
        state_dir: PathBuf,
        status: &HostStatus,
    ) -> Option<SignatureGuard> {
        status.set_signatures(
            policy.map_or(0, |policy| policy.required),
            policy.is_some_and(|policy| policy.accepts_passkeys),
        );
        status.clear(BAD_SIGNATURES);
        status.clear(NOT_CHECKED);
        let policy = policy?.clone();
        let trust = pinned_id::pin(&state_dir, agent_id).and_then(|first_id| {
            let verifier = Verifier::new(&policy.roots, trust_domain).map_err(|error| error.to_string())?;
            Ok(Trust {
                verifier,
                first_id,
                later_id: OnceLock::new(),
            })
        });
        let guard = SignatureGuard(Arc::new(Shared {
            policy,
            trust_domain: trust_domain.to_owned(),
            state_dir,
            trust,
            bad_orders: AtomicU32::new(0),
            status: status.clone(),
        }));
        guard.report_problem(agent_id);
        Some(guard)
    }

    /// Moves the pin to the agent's new id if it may move, and raises a problem otherwise.
    pub(crate) fn follow_rename(&self, agent_id: &str) {
        if let Ok(trust) = &self.0.trust {
            match pinned_id::pin(&self.0.state_dir, agent_id) {
                Ok(id) if id == agent_id && id != trust.first_id => {
                    trust.later_id.get_or_init(|| id);
                }
                Ok(_) => {}
                Err(why) => tracing::warn!(why, "cannot move the pinned id"),
            }
        }
        self.report_problem(agent_id);
    }

    /// Raises a problem if no signature can count for an agent with this id.
    fn report_problem(&self, agent_id: &str) {
        if let Err(why) = self.trust(agent_id) {
            self.0.status.raise(NOT_CHECKED, why);
        }
    }

    /// Returns the order's permit, which must be spent before the action begins. None: the order needs no signatures.
    ///
    /// # Errors
    /// Why the order is not carried out.
    pub fn admit(&self, order: &Assignment, agent_id: &str, at_ms: u64) -> Result<Option<Permit>, Failure> {
        let failure = |code: &str, message: String| Failure {
            code: code.to_owned(),
            message,
        };
        let needs_signatures = order.impact >= Impact::Destroy
            || approval::is_sensitive(&order.action, &order.parameters_json, Defaults::Current);
        let only_observes = self.0.bad_orders.load(Ordering::Relaxed) >= BAD_ORDERS_MAX;
        if only_observes && (needs_signatures || order.impact > Impact::Observe) {
            return Err(failure("denied", alarm()));
        }
        if !needs_signatures {
            return Ok(None);
        }
        let trust = self.trust(agent_id).map_err(|why| failure("denied", why))?;
        self.check(order, trust, at_ms).map(Some).map_err(|refusal| {
            let message = match refusal {
                Refusal::Bad(_) => {
                    self.count_bad_order(&order.action, &refusal);
                    refusal.to_string()
                }
                _ => format!("{refusal}: `cordon run retry` asks for new signatures"),
            };
            failure(refusal.code(), message)
        })
    }

    /// Records on disk that the permit is used.
    ///
    /// # Errors
    /// The outcome of an order that must not begin.
    pub async fn spend(&self, order: &Assignment, permit: &Permit, at_ms: u64) -> Result<(), Outcome> {
        let (status, code, message) = match used::spend(&self.0.state_dir, permit, at_ms).await {
            Ok(()) => {
                tracing::info!(key = ?order.key, order.action, signers = ?permit.signers, "a signed order begins");
                return Ok(());
            }
            Err(NotSpent::Used) => {
                let message = "this host has begun this order before, and a signature counts once";
                self.count_bad_order(&order.action, &message);
                // The journal no longer has the first outcome, or it would have answered.
                let may_be_done = order.impact >= Impact::Contain;
                let status = if may_be_done {
                    Status::Unknown
                } else {
                    Status::Failed
                };
                (status, "signature_used", message.to_owned())
            }
            Err(NotSpent::Forgotten) => (
                Status::Failed,
                Refusal::Expired.code(),
                Refusal::Expired.to_string(),
            ),
            Err(NotSpent::Failed(error)) => (Status::Failed, error.code, error.message),
        };
        Err(Outcome::not_run(status, code, message, now_ms()))
    }

    fn check(&self, order: &Assignment, trust: &Trust, at_ms: u64) -> Result<Permit, Refusal> {
        let received = Order {
            work: Work {
                cluster: &self.0.trust_domain,
                run: &order.key.run_id,
                step: &order.key.step,
                action: &order.action,
            },
            task: Task {
                agent: trust.pinned_id(),
                item: order.key.item,
                attempt: order.key.attempt,
                parameters: &order.parameters_json,
            },
        };
        let demand = Demand {
            signatures: self.0.policy.required,
            revoked: &self.0.policy.revoked,
            accepts_passkeys: self.0.policy.accepts_passkeys,
        };
        approval::check(
            received,
            &order.signatures,
            demand,
            at_ms,
            |envelope, valid_at_ms| {
                let message = envelope.signed_bytes();
                let leaf = trust
                    .verifier
                    .verify(&envelope.certificate, &message, &envelope.signature, valid_at_ms)
                    .map_err(|error| error.to_string())?;
                Ok(Signer {
                    id: leaf.spiffe.id().to_owned(),
                    key_sha256: hex::encode(leaf.key_sha256),
                    is_passkey: leaf.passkey_origin.is_some(),
                })
            },
        )
    }

    fn trust(&self, agent_id: &str) -> Result<&Trust, String> {
        match &self.0.trust {
            Ok(trust) if trust.pinned_id() == agent_id => Ok(trust),
            Ok(trust) => Err(format!(
                "a coordinator has renamed this host from {} to {agent_id}, so no signature counts here: if this host \
                 is a copy, or has replaced another, delete {} on it and reload the agent",
                trust.pinned_id(),
                pinned_id::file(&self.0.state_dir).display()
            )),
            Err(why) => Err(format!(
                "this host cannot check signatures: {why}. Mend that, and reload the agent"
            )),
        }
    }

    fn count_bad_order(&self, action: &str, why: &dyn fmt::Display) {
        // The coordinator may hide the alarm, so the host's own log has each of them.
        tracing::warn!(action, %why, "refused an order with a bad signature");
        if self.0.bad_orders.fetch_add(1, Ordering::Relaxed) + 1 == BAD_ORDERS_MAX {
            tracing::error!("{}", alarm());
            self.0.status.raise(BAD_SIGNATURES, alarm());
        }
    }
}

fn alarm() -> String {
    format!(
        "this host only observes, because it got {BAD_ORDERS_MAX} orders with bad signatures: a coordinator may be \
         stolen, or `operator_root` in agent.toml is wrong. Reloading the agent ends this"
    )
}
