//! From a browser's key to that person's pages.
//!
//! The cluster knows which keys are sessions. This keeps only their connections, and can forget any of them at any time.

use std::{
    collections::HashMap,
    convert::Infallible,
    sync::Arc,
    time::{Duration, Instant},
};

use certs::PrivateKey;
use client::{
    Api, Client, ErrorKind,
    credentials::{self, CredentialApi, Issuers},
};
use parking_lot::Mutex;
use program::refusal_limit::Refusals;
use proto::v1::{EndSessionsRequest, OpenSessionReply, OpenSessionRequest, open_session_request::Grant};

use super::visitor::{Attempts, Visitor};
use crate::{
    error::{Error, Result},
    site::Site,
    state::Console,
};

/// Sessions whose keys are in memory. A further one replaces the one that has been idle longest.
const CONNECTED_MAX: usize = 256;
/// A key leaves the memory after this long without a request.
const SESSION_IDLE_MAX: Duration = Duration::from_secs(3_600);
const FORGET_EVERY: Duration = Duration::from_secs(60);
/// Failed logins of one visitor, and the time for each further one. Coordinators allow the whole console only a few more.
const FAILED_LOGINS_MAX: u32 = 4;
const FAILED_LOGIN_PAUSE: Duration = Duration::from_secs(60);
/// Calls about keys and pairing codes that are under way.
const ATTEMPTS_AT_ONCE: usize = 4;
/// Logins that are under way. A coordinator may pace them, and the last must get its turn before the call times out.
const LOGINS_AT_ONCE: usize = 2;
/// Our keys have 276 hex digits.
const KEY_DIGITS_MAX: usize = 300;

/// The pages of a session, and the time of its last request.
type Connected = (Arc<Site>, Instant);

pub struct Sessions {
    issuers: Issuers,
    /// By the SHA-256 of the public key.
    connected: Mutex<HashMap<[u8; 32], Connected>>,
    logins: Attempts,
    /// Apart from the logins, so that a slow provider holds up nobody who has a session.
    others: Attempts,
    /// Known browsers have limits of their own, which strangers cannot use up.
    known_logins: Attempts,
    known_others: Attempts,
}

impl Sessions {
    pub fn new(issuers: Issuers) -> Sessions {
        Sessions {
            issuers,
            connected: Mutex::default(),
            logins: Attempts::of_logins(
                Refusals::new(FAILED_LOGINS_MAX, FAILED_LOGIN_PAUSE),
                LOGINS_AT_ONCE,
            ),
            others: Attempts::of_secrets(Refusals::default(), ATTEMPTS_AT_ONCE),
            known_logins: Attempts::of_logins(
                Refusals::new(FAILED_LOGINS_MAX, FAILED_LOGIN_PAUSE),
                LOGINS_AT_ONCE,
            ),
            known_others: Attempts::of_secrets(Refusals::default(), ATTEMPTS_AT_ONCE),
        }
    }

    /// Opens a session with a key of [`new_key`]. Returns how long it lasts.
    pub async fn open(&self, grant: Grant, cookie: &str, visitor: Visitor) -> Result<Duration> {
        let (key, csr_der, _) = prove(cookie).ok_or_else(|| {
            Error::invalid(
                "this login is over, or began in another browser",
                "open your link again",
            )
        })?;
        let reply = self.certify(csr_der, Some(grant), visitor).await?;
        let life = Duration::from_millis(reply.expires_in_ms);
        self.connect(key, reply)?;
        Ok(life)
    }

    /// The pages of the person whose session has this key. None: no session has it.
    pub async fn find(&self, cookie: &str, visitor: Visitor) -> Result<Option<Arc<Site>>> {
        let Some((key, csr_der, id)) = prove(cookie) else {
            return Ok(None);
        };
        let known = self.connected.lock().get_mut(&id).map(|(site, used_at)| {
            *used_at = Instant::now();
            site.clone()
        });
        if let Some(site) = known {
            // Some pages show what the console has kept, so each request asks the cluster first.
            if !site.is_refused().await {
                return Ok(Some(site));
            }
            self.connected.lock().remove(&id);
        }
        // A session outlives its certificates, and restarts of the console.
        match self.certify(csr_der, None, visitor).await {
            Err(error) if error.0.code.as_deref() == Some("no_session") => Ok(None),
            reply => self.connect(key, reply?).map(Some),
        }
    }

    /// Ends a session in the cluster, so that no copy of its cookie works.
    pub async fn end(&self, site: &Site) -> Result<()> {
        let request = EndSessionsRequest {
            id: site.console.session_id.unwrap_or_default(),
            all: false,
            request_id: client::request_id(),
        };
        let mut client = site.console.client();
        match client.call(Api::end_sessions, &request).await {
            Err(error) if error.kind != ErrorKind::Denied => return Err(error.into()),
            // The end of the session may cut off its own answer, and the repeat is then refused.
            _ => self.connected.lock().remove(&client.identity().key_sha256()),
        };
        Ok(())
    }

    pub async fn forget_idle(&self) -> Infallible {
        loop {
            tokio::time::sleep(FORGET_EVERY).await;
            // An open live page holds its site.
            self.connected.lock().retain(|_, (site, used_at)| {
                used_at.elapsed() < SESSION_IDLE_MAX || Arc::strong_count(site) > 1
            });
        }
    }

    async fn certify(
        &self,
        csr_der: Vec<u8>,
        grant: Option<Grant>,
        visitor: Visitor,
    ) -> Result<OpenSessionReply> {
        let attempts = match (&grant, visitor.is_known) {
            (Some(Grant::Code(_)), true) => &self.known_logins,
            (Some(Grant::Code(_)), false) => &self.logins,
            (_, true) => &self.known_others,
            (_, false) => &self.others,
        };
        let request = OpenSessionRequest {
            csr_der: csr_der.into(),
            grant,
        };
        let mut issuers = self.issuers.clone();
        attempts
            .make(
                visitor.address,
                Box::pin(issuers.call(CredentialApi::open_session, &request)),
            )
            .await
    }

    fn connect(&self, key: PrivateKey, reply: OpenSessionReply) -> Result<Arc<Site>> {
        let signed = credentials::read(&reply.certificate.unwrap_or_default())?;
        let id = signed.leaf.key_sha256;
        let console = Console::new(
            Client::in_memory(key, signed).map_err(broken)?,
            Some(reply.session_id),
        );
        let site = Site::new(console, "/".to_owned());
        let mut connected = self.connected.lock();
        if connected.len() >= CONNECTED_MAX
            && let Some((&idle, _)) = connected.iter().min_by_key(|(_, (_, used_at))| *used_at)
        {
            connected.remove(&idle);
        }
        Ok(connected.entry(id).or_insert((site, Instant::now())).0.clone())
    }
}

/// A key for a session, as a browser keeps it.
pub fn new_key() -> Result<String> {
    let (key, _) = certs::new_key_and_csr().map_err(broken)?;
    Ok(hex::encode(key.secret_der()))
}

/// The SHA-256 of the public half of such a key.
pub fn key_sha256(cookie: &str) -> Option<[u8; 32]> {
    prove(cookie).map(|(.., id)| id)
}

/// The key of a cookie, a request that proves it, and its hash. The public half alone finds no session.
fn prove(cookie: &str) -> Option<(PrivateKey, Vec<u8>, [u8; 32])> {
    let der = hex::decode(cookie)
        .ok()
        .filter(|_| cookie.len() <= KEY_DIGITS_MAX)?;
    let key = PrivateKey::from_der(der);
    let csr_der = certs::csr::csr_for(&key).ok()?;
    let id = certs::key_sha256_of_csr(&csr_der).ok()?;
    Some((key, csr_der, id))
}

fn broken(error: impl ToString) -> Error {
    Error::new(ErrorKind::Internal, error.to_string(), "try again")
}
