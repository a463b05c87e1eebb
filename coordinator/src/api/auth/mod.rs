//! The one choke point: every handshake, call and open connection is checked here.
//!
//! | file | job |
//! |---|---|
//! | `table` | who may call which RPC |
//! | `layer` | puts [`Authorizer::admit`] in front of a server |
//! | `caller` | who calls, for handlers |
//! | `connections` | closes the connections of certificates that expire or are revoked |
//! | `shares` | limits what one certificate may use |
//! | `refusals` | brings refusals into the audit |
//!
//! The object of a call is known only once its request is decoded. `api::operator::scope` checks it.

mod caller;
mod connections;
mod layer;
mod refusals;
mod shares;
mod table;

use std::sync::Arc;

use certs::tls::{DenialHook, Peer};
use certs::{Leaf, Role};
use engine::access::{Denial, Permission};
use engine::command::AccessCommand;
use engine::id::Digest;
use engine::state::people::access::SessionProof;
use engine::{Actor, Command, Envelope, State};

use crate::authorities::LiveAuthorities;
use crate::control::Control;
use crate::error::ApiError;
use crate::identity::for_denylist;
use table::Allowed;

pub use caller::{Caller, address, agent, caller, certificate, operator};
pub(crate) use shares::Share;
pub(crate) use table::permission_of;

/// This call must work without a leader, because it shows why there is none.
const CLUSTER_STATUS: &str = "ClusterStatus";

/// Decides who may connect and call. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Authorizer {
    control: Control,
    authorities: LiveAuthorities,
    connections: Arc<connections::Connections>,
    refusals: Arc<refusals::Refusals>,
    shares: Arc<shares::Shares>,
}

impl Authorizer {
    /// Creates an authorizer that reads this node's state.
    pub fn new(control: Control, authorities: LiveAuthorities) -> Authorizer {
        Authorizer {
            control,
            authorities,
            connections: Arc::default(),
            refusals: Arc::default(),
            shares: Arc::default(),
        }
    }

    /// Closes connections and audits refusals, for as long as the node runs.
    pub async fn run(self) {
        tokio::join!(
            self.connections
                .close_when(|leaf| self.check_certificate(leaf).is_err()),
            self.refusals.record(&self.control),
            self.shares.forget_absent(),
        );
    }

    /// The check for the TLS handshake.
    pub(crate) fn denial_hook(&self) -> DenialHook {
        let this = self.clone();
        Arc::new(move |leaf| {
            let checked = this.check_denylist(leaf);
            checked
                .inspect_err(|error| this.audit(&audit_name(leaf), "connect", error))
                .is_err()
        })
    }

    /// What a certificate may use of this node. None: it is not limited.
    pub(crate) fn share_of(&self, leaf: &Leaf) -> Option<Arc<Share>> {
        let is_current = |state: &State| match leaf.spiffe.role() {
            Role::Agent => {
                let agent = leaf.spiffe.id().parse().ok().and_then(|id| state.agent(&id));
                agent.is_some_and(|agent| agent.accepts_key(&Digest(leaf.key_sha256)))
            }
            _ => self.is_key_accepted(state, leaf),
        };
        self.shares.of(leaf, self.control.local(is_current))
    }

    /// The caller, if the call is allowed.
    async fn admit(&self, path: &str, peer: &Peer) -> Result<Caller, ApiError> {
        let (allowed, caller) = table::row(path)
            .or_else(|| super::installer::file_at(path).map(|_| Allowed::Anyone))
            .zip(Caller::of(peer))
            .ok_or(ApiError::NotAllowed)?;
        let method = path.rsplit('/').next().unwrap_or_default();
        let (leaf, checked) = match (allowed, &caller, &peer.leaf) {
            (Allowed::Anyone, Caller::Nobody { .. }, _) | (Allowed::Agent, Caller::Agent { .. }, _) => {
                return Ok(caller);
            }
            (Allowed::Coordinator, Caller::Coordinator { .. }, Some(leaf)) => {
                (leaf, self.check_denylist(leaf))
            }
            (Allowed::Person(permission), Caller::Operator { .. }, Some(leaf)) => {
                // A node that is behind or cut off must not decide by old roles or an old denylist.
                let needs_leader = permission != Permission::Connect && method != CLUSTER_STATUS;
                if needs_leader || !self.control.local(|state| self.is_key_accepted(state, leaf)) {
                    self.catch_up(leaf).await?;
                }
                (leaf, self.check_person(leaf, permission))
            }
            _ => return Err(ApiError::NotAllowed),
        };
        checked.inspect_err(|error| self.audit(&audit_name(leaf), method, error))?;
        Ok(caller)
    }

    /// Checks a person's certificate and roles against this node's state.
    pub(crate) fn check_person(&self, leaf: &Leaf, permission: Permission) -> Result<(), ApiError> {
        self.check_certificate(leaf)?;
        // A thief of the console would use these to keep access after the session's end.
        if matches!(permission, Permission::Administer | Permission::Automate)
            && self.session_of(leaf)?.is_some()
        {
            return Err(ApiError::BeyondSession);
        }
        Ok(self
            .control
            .local(|state| state.permits(leaf.spiffe.id(), permission))?)
    }

    /// Queues an error for the audit if it denies access. `caller` is `operator/ID` or `coordinator/NAME`.
    pub(crate) fn audit(&self, caller: &str, call: &str, error: &ApiError) {
        let host = match error {
            ApiError::Denied(Denial::Scope { host, .. }) => host.as_ref(),
            ApiError::Denied(_)
            | ApiError::CertificateExpired
            | ApiError::BeyondSession
            | ApiError::KeyReplaced(_) => None,
            _ => return,
        };
        self.refusals.add(caller, call, &error.to_string(), host);
    }

    /// Queues a refusal of a certificate's holder for the audit.
    pub(crate) fn audit_refusal(&self, leaf: &Leaf, call: &str, why: &str) {
        self.refusals.add(&audit_name(leaf), call, why, None);
    }

    /// Brings this node's state up to date, and records a certificate that is used for the first time. So admins can
    /// name its holder, and see what a revocation hits.
    pub(crate) async fn catch_up(&self, leaf: &Leaf) -> Result<(), ApiError> {
        let certificate = for_denylist(leaf).ok_or(ApiError::NotAllowed)?;
        let is_new = |state: &State| {
            // A session gets a certificate at each restart of the console. They must not push the person's own out.
            is_own_key(state, leaf) && !state.certificates_of(&certificate.id).contains(&certificate)
        };
        if self.control.query(is_new).await? {
            let command = Command::Access(Box::new(AccessCommand::Introduce(certificate)));
            let envelope = Envelope {
                request: None,
                actor: Actor::Node(self.control.node()),
                command,
            };
            // The call does not depend on it, and the next one tries again.
            if let Err(error) = self.control.submit(envelope).await {
                tracing::info!(%error, "a new certificate was not recorded");
            }
        }
        Ok(())
    }

    /// The session of the team's console that a certificate belongs to. None: the key is its holder's own.
    pub(crate) fn session_of(&self, leaf: &Leaf) -> Result<Option<u64>, ApiError> {
        self.control.local(|state| match self.session_in(state, leaf) {
            // A session that ends during a call must not pass for the person's own key.
            None if !is_own_key(state, leaf) => Err(ApiError::NoSession),
            session => Ok(session),
        })
    }

    fn session_in(&self, state: &State, leaf: &Leaf) -> Option<u64> {
        let session = state.session_with(
            SessionProof::Key(Digest(leaf.key_sha256)),
            self.control.raft().now(),
        )?;
        (leaf.spiffe.role() == Role::Login && session.person == leaf.spiffe.id()).then_some(session.id)
    }

    /// The cluster records a key before it issues for a login, a session or a program. So a certificate that somebody
    /// makes with a copy of a coordinator's folder opens nothing.
    fn is_key_accepted(&self, state: &State, leaf: &Leaf) -> bool {
        is_own_key(state, leaf) || self.session_in(state, leaf).is_some()
    }

    /// A connection outlives its handshake, so the certificate is checked again.
    fn check_certificate(&self, leaf: &Leaf) -> Result<(), ApiError> {
        // The retirement of a CA ends all its certificates.
        if leaf.not_after <= self.control.raft().date() || !self.authorities.get().trusts(leaf) {
            return Err(ApiError::CertificateExpired);
        }
        if !self.control.local(|state| self.is_key_accepted(state, leaf)) {
            return Err(ApiError::KeyReplaced(leaf.spiffe.id().to_owned()));
        }
        self.check_denylist(leaf)
    }

    fn check_denylist(&self, leaf: &Leaf) -> Result<(), ApiError> {
        match for_denylist(leaf)
            .filter(|certificate| self.control.local(|state| state.is_revoked(certificate)))
        {
            Some(revoked) => Err(Denial::Revoked(revoked.id).into()),
            None => Ok(()),
        }
    }
}

fn is_own_key(state: &State, leaf: &Leaf) -> bool {
    let (id, key) = (leaf.spiffe.id(), Digest(leaf.key_sha256));
    match leaf.spiffe.role() {
        Role::Login => state.is_login_key(id, &key),
        Role::Program => state.is_program_key(id, &key) || state.is_invited_key(id, &key),
        Role::Operator | Role::Agent | Role::Coordinator => true,
    }
}

fn audit_name(leaf: &Leaf) -> String {
    let role = leaf.spiffe.role();
    let party = if role.calls_as_operator() {
        Role::Operator
    } else {
        role
    };
    format!("{party}/{}", leaf.spiffe.id())
}
