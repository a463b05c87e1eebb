//! One session over one TLS connection, as events for the driver.

use std::time::Duration;

use certs::tls::{ClientTls, ConnectOptions};
use proto::v1;
use proto::v1::agent_service_client::AgentServiceClient;
use tokio::sync::{mpsc, oneshot};
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Code;
use tonic::transport::Channel;

use super::event::Outcome;
use super::expired_renewal::{PendingRenewal, Refused};
use crate::addresses::Addresses;
use crate::attempt::AttemptKey;
use crate::dial::dial_any;

/// The capacity of the send queue. The connection is dropped if it overflows.
const OUTGOING_MAX: usize = 256;
/// The size limit for a coordinator's message.
const MESSAGE_BYTES_MAX: usize = 2 * 1024 * 1024;
/// The HTTP/2 flow-control windows. They are small to keep an idle agent's memory low.
const WINDOW_BYTES: u32 = 128 * 1024;
/// Only a busy coordinator is worth a long wait. The kernel repeats a lost SYN ever more rarely, so a new try is quicker.
const TCP_TIMEOUT: Duration = Duration::from_secs(5);

/// An event for the driver. Messages are boxed, because a channel allocates 32 slots at a time.
pub enum Event {
    /// The stream is about to open. Messages put into `outgoing` are sent on it.
    Connected {
        connection: u64,
        /// Index into the list of coordinators.
        endpoint: usize,
        outgoing: mpsc::Sender<Box<v1::AgentMessage>>,
        channel: Channel,
    },
    /// The identity was renewed without a session. The connection waits on `kept` until the driver has saved it.
    Renewed {
        reply: v1::EnrollReply,
        kept: oneshot::Sender<Result<(), String>>,
    },
    /// A coordinator has said which roots to trust.
    Roots {
        connection: u64,
        reply: v1::SyncRootsReply,
    },
    /// The session ended or could not be established.
    Lost { connection: u64, ended: Ended },
    /// A message arrived from the coordinator.
    Received {
        connection: u64,
        message: Box<v1::CoordinatorMessage>,
    },
    /// An attempt has ended.
    Ended { key: AttemptKey, outcome: Outcome },
}

/// Why there is no session (any more).
pub struct Ended {
    /// For the log.
    pub reason: String,
    /// Whether the coordinator rejected the agent's identity.
    pub is_identity_refused: bool,
    /// Whether the cluster has decided against this agent, so that trying again soon is useless.
    pub is_turned_away: bool,
}

impl From<String> for Ended {
    fn from(reason: String) -> Ended {
        Ended {
            reason,
            is_identity_refused: false,
            is_turned_away: false,
        }
    }
}

/// Runs one session with one of the coordinators, each given with its index, and returns why it ended. With `lapsed`,
/// renews the identity first.
pub(crate) async fn run_session(
    connection: u64,
    candidates: &[(usize, String)],
    within: Duration,
    addresses: &Addresses,
    tls: &ClientTls,
    lapsed: Option<PendingRenewal>,
    events: &mpsc::Sender<Event>,
) -> Ended {
    let (mut is_renewal_denied, mut renewal_problem) = (false, String::new());
    if let Some(lapsed) = lapsed
        && let Err(refused) = Box::pin(renew(&lapsed, addresses, tls, events)).await
    {
        // The certificate may still be valid: the local clock may be ahead, or the coordinator may have lagged.
        is_renewal_denied = refused.is_final;
        match is_renewal_denied {
            true => tracing::warn!(problem = refused.reason, "cannot renew the agent's identity"),
            false => renewal_problem = format!("; cannot renew the agent's identity: {}", refused.reason),
        }
    }
    let options = ConnectOptions {
        connect_timeout: within,
        tcp_timeout: Some(TCP_TIMEOUT),
        stream_window_bytes: Some(WINDOW_BYTES),
        connection_window_bytes: Some(WINDOW_BYTES),
        ..ConnectOptions::default()
    };
    let endpoints = Vec::from_iter(candidates.iter().map(|(_, endpoint)| endpoint.as_str()));
    let ((index, endpoint), channel) = match dial_any(&endpoints, addresses, tls, options).await {
        Ok((at, channel)) => (&candidates[at], channel),
        Err(reason) => {
            return Ended {
                reason: reason + &renewal_problem,
                is_identity_refused: tls.is_certificate_out_of_date(),
                is_turned_away: is_renewal_denied,
            };
        }
    };
    let (outgoing, messages) = mpsc::channel::<Box<v1::AgentMessage>>(OUTGOING_MAX);
    // Queue Hello before the call, because a coordinator may not respond until it has read it.
    let connected = Event::Connected {
        connection,
        endpoint: *index,
        outgoing,
        channel: channel.clone(),
    };
    if events.send(connected).await.is_err() {
        return "the agent has ended".to_owned().into();
    }
    let failed = |status: &tonic::Status| Ended {
        reason: explain(endpoint, status) + &renewal_problem,
        is_identity_refused: is_not_enrolled(status) || tls.is_certificate_out_of_date(),
        is_turned_away: is_renewal_denied
            || matches!(status.code(), Code::PermissionDenied | Code::Unauthenticated),
    };
    let mut client = AgentServiceClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
    let messages = ReceiverStream::new(messages).map(|message| *message);
    let mut incoming = match client.session(messages).await {
        Ok(reply) => reply.into_inner(),
        Err(status) => return failed(&status),
    };
    loop {
        match incoming.message().await {
            Ok(Some(message)) => {
                let message = Box::new(message);
                if events
                    .send(Event::Received { connection, message })
                    .await
                    .is_err()
                {
                    return "the agent has ended".to_owned().into();
                }
            }
            Ok(None) => return format!("{endpoint} ended the session").into(),
            Err(status) => return failed(&status),
        }
    }
}

/// Obtains a new identity and waits until the driver has saved and installed it.
async fn renew(
    lapsed: &PendingRenewal,
    addresses: &Addresses,
    tls: &ClientTls,
    events: &mpsc::Sender<Event>,
) -> Result<(), Refused> {
    let reply = lapsed.renew(addresses, tls).await?;
    let (kept, is_kept) = oneshot::channel();
    let ended = "the agent has ended";
    events
        .send(Event::Renewed { reply, kept })
        .await
        .map_err(|_| ended.to_owned())?;
    Ok(is_kept.await.map_err(|_| ended.to_owned())??)
}

/// The coordinator's record does not have this certificate's key.
fn is_not_enrolled(status: &tonic::Status) -> bool {
    status
        .metadata()
        .get("cordon-code")
        .is_some_and(|code| code == "not_enrolled")
}

fn explain(endpoint: &str, status: &tonic::Status) -> String {
    match certs::tls::explain(status) {
        Some(reason) => format!("{endpoint}: {reason}"),
        None => format!("{endpoint}: {:?}: {}", status.code(), status.message()),
    }
}
