//! Finds a coordinator that can serve. One that is gone, frozen, without a leader or ill is left at once for the next.
//!
//! Whoever is asked only says how it is: nothing that changes anything is sent before one member is chosen.

use std::time::Duration;

use certs::{
    Role,
    tls::{ClientTls, ConnectOptions, connect},
};
use futures::{StreamExt as _, stream::FuturesUnordered};
use proto::v1::{StatusReply, StatusRequest, operator_service_client::OperatorServiceClient};
use tokio::time::timeout;
use tonic::Status;

use crate::{
    client::{Api, is_transient},
    error::CliError,
    exit_codes,
};

/// How long an endpoint has for its answer before the next one is asked as well.
const HEAD_START: Duration = Duration::from_millis(300);
/// How long an endpoint may take in all, when there is no better one.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// How long a better member is waited for when one has answered that cannot serve.
const BETTER_WITHIN: Duration = Duration::from_secs(1);
/// How often the connection is tested, and how long the answer may take: a member that freezes is left for the next.
const KEEPALIVE: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(3));

/// A member that answers.
pub struct Member {
    /// Its place in the list of endpoints.
    pub at: usize,
    pub api: Api,
    /// What it said of itself; None: it refuses to, or was not asked.
    pub status: Option<StatusReply>,
}

impl Member {
    /// It has a leader, and what it tells is up to date.
    pub fn can_serve(&self) -> bool {
        let status = self.status.as_ref();
        status.is_none_or(|status| !status.leader_id.is_empty() && !status.stale)
    }
}

/// Why an endpoint cannot be used.
pub struct Unusable {
    pub error: CliError,
    /// It may be usable a moment later.
    pub passes: bool,
}

/// The first member that can serve, from the endpoint `first` on; else one that answers at least.
///
/// # Errors
/// Why no endpoint can be used: what a coordinator says of itself, before that another one is not there.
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
                let passes = found.passes || unusable.as_ref().is_some_and(|before| before.passes);
                let error = match unusable.take() {
                    Some(before) if found.error.server_code.is_none() => before.error,
                    _ => found.error,
                };
                unusable = Some(Unusable { error, passes });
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
            error: CliError::new(exit_codes::CONNECTION, "no coordinator answered"),
            passes: true,
        }),
    }
}

/// What a call that failed on the way means, once TLS has been asked whether the server refused this certificate.
pub fn judge(tls: &ClientTls, status: Status) -> CliError {
    match tls.refusal() {
        Some(why) if is_transient(&status) => CliError::denied(why),
        _ => status.into(),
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
                passes: error.is_transient(),
                error: error.into(),
            })?;
        let mut api =
            OperatorServiceClient::new(channel).max_decoding_message_size(proto::limits::ANSWER_BYTES_MAX);
        // Where there is no choice, the question itself is the best one.
        let status = match endpoints.len() {
            1 => None,
            _ => match api.status(StatusRequest {}).await {
                Ok(status) => Some(status.into_inner()),
                Err(status) if is_transient(&status) => {
                    let mut error = judge(tls, status);
                    error.what = format!("{endpoint}: {}", error.what);
                    let passes = error.exit_code != exit_codes::DENIED;
                    return Err(Unusable { error, passes });
                }
                Err(_) => None,
            },
        };
        Ok(Member { at, api, status })
    });
    answered.await.unwrap_or_else(|_| {
        let text = format!("{endpoint} did not answer within {} s", ANSWER_WITHIN.as_secs());
        Err(Unusable {
            error: CliError::new(exit_codes::CONNECTION, text),
            passes: true,
        })
    })
}
