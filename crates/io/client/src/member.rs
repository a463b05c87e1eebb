//! Finds a coordinator that can serve. Unreachable, frozen, leaderless and unhealthy members are skipped at once.
//!
//! Only status requests are sent until one member is chosen.

use std::time::Duration;

use certs::{
    Role,
    tls::{ClientTls, ConnectOptions, connect},
};
use futures::{StreamExt as _, stream::FuturesUnordered};
use proto::v1::{StatusReply, StatusRequest, operator_service_client::OperatorServiceClient};
use tokio::time::timeout;

use crate::{Api, Error, ErrorKind, error::is_transient};

/// How long an endpoint has for its answer before the next one is asked as well.
const HEAD_START: Duration = Duration::from_millis(300);
/// How long an endpoint may take in all, when there is no better one.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// How long to wait for a better member after a reply from one that cannot serve.
const BETTER_WITHIN: Duration = Duration::from_secs(1);
/// The keepalive interval and timeout, which detect a frozen member.
const KEEPALIVE: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(3));

/// A member that answers.
pub struct Member {
    /// Its place in the list of endpoints.
    pub at: usize,
    pub api: Api,
    /// The member's status. None: it refused the request, or was not asked.
    pub status: Option<StatusReply>,
}

impl Member {
    /// Whether the member has a leader and is up to date.
    pub(crate) fn can_serve(&self) -> bool {
        let status = self.status.as_ref();
        status.is_none_or(|status| !status.leader_id.is_empty() && !status.stale)
    }
}

/// Why an endpoint cannot be used.
pub struct Unusable {
    pub error: Error,
    /// Whether the failure may be transient.
    pub is_transient: bool,
}

/// Finds the first member that can serve, starting at endpoint `first`. Falls back to any member that replies.
///
/// # Errors
/// No endpoint is usable. An error from a coordinator takes precedence over a connection failure.
pub async fn find(endpoints: &[String], first: usize, tls: &ClientTls) -> Result<Member, Unusable> {
    let mut waiting = (0..endpoints.len()).map(|n| (first + n) % endpoints.len());
    let mut asked = FuturesUnordered::new();
    let mut second_best: Option<Member> = None;
    let mut unusable: Option<Unusable> = None;
    loop {
        let next = waiting.next();
        let patience = match (next, &second_best) {
            (Some(at), _) => {
                asked.push(ask(endpoints, at, tls));
                HEAD_START
            }
            (None, Some(_)) => BETTER_WITHIN,
            (None, None) => ANSWER_WITHIN,
        };
        match timeout(patience, asked.next()).await {
            Ok(Some(Ok(member))) if member.can_serve() => return Ok(member),
            Ok(Some(Ok(member))) => {
                second_best.get_or_insert(member);
            }
            // Revocations are replicated and final, so no other member is worth waiting for.
            Ok(Some(Err(found))) if found.error.is_revoked() => return Err(found),
            Ok(Some(Err(found))) => {
                let is_transient =
                    found.is_transient || unusable.as_ref().is_some_and(|before| before.is_transient);
                let error = match unusable.take() {
                    Some(before) if found.error.code.is_none() => before.error,
                    _ => found.error,
                };
                unusable = Some(Unusable { error, is_transient });
            }
            // The head start is over.
            Err(_) if next.is_some() => {}
            Ok(None) | Err(_) => break,
        }
    }
    match (second_best, unusable) {
        (Some(member), _) => Ok(member),
        (None, Some(unusable)) => Err(unusable),
        (None, None) => Err(Unusable {
            error: Error::new(ErrorKind::Unavailable, "no coordinator answered"),
            is_transient: true,
        }),
    }
}

async fn ask(endpoints: &[String], at: usize, tls: &ClientTls) -> Result<Member, Unusable> {
    let endpoint = &endpoints[at];
    let answered = timeout(ANSWER_WITHIN, async {
        let options = ConnectOptions {
            connect_timeout: ANSWER_WITHIN,
            keepalive_interval: KEEPALIVE.0,
            keepalive_timeout: KEEPALIVE.1,
            ..ConnectOptions::default()
        };
        let channel = connect(endpoint, tls, Role::Coordinator, options)
            .await
            .map_err(|error| Unusable {
                is_transient: error.is_transient(),
                error: error.into(),
            })?;
        let mut api =
            OperatorServiceClient::new(channel).max_decoding_message_size(proto::limits::ANSWER_BYTES_MAX);
        // With a single endpoint there is nothing to choose, so skip the status request.
        let status = match endpoints.len() {
            1 => None,
            _ => match api.status(StatusRequest {}).await {
                Ok(status) => Some(status.into_inner()),
                Err(status) if is_transient(&status) => {
                    let error = Error::of_call(tls, status).at(endpoint);
                    let is_transient = error.kind != ErrorKind::Denied;
                    return Err(Unusable { error, is_transient });
                }
                Err(_) => None,
            },
        };
        Ok(Member { at, api, status })
    });
    answered.await.unwrap_or_else(|_| {
        let text = format!("{endpoint} did not answer within {} s", ANSWER_WITHIN.as_secs());
        Err(Unusable {
            error: Error::new(ErrorKind::Unavailable, text),
            is_transient: true,
        })
    })
}
