//! Accepts connections, and serves HTTP/1.1 and HTTP/2 on them.
//!
//! Only an authenticated request extends a connection's life. When all places are taken, an old connection makes
//! room for the new one, so slow or silent clients cannot lock the senders out.

use std::collections::HashMap;
use std::convert::Infallible;
use std::net::{IpAddr, Ipv6Addr};
use std::pin::{Pin, pin};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::OptionFuture;
use hyper::server::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use rustls::pki_types::CertificateDer;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, interval, sleep, sleep_until, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use super::Hooks;
use super::tls::ListenerCertificate;
use crate::metrics::METRICS;

/// Open connections.
const HOOK_CONNECTIONS_MAX: usize = 512;
/// The time from the accept to the first authenticated request.
const HOOK_FIRST_REQUEST: Duration = Duration::from_secs(10);
/// The time between authenticated requests.
const HOOK_IDLE: Duration = Duration::from_secs(120);
/// How long a closing connection may finish its requests.
const CLOSING: Duration = Duration::from_secs(20);
/// The size of a request's headers.
const HOOK_HEADERS_BYTES_MAX: u32 = 64 << 10;
/// Concurrent requests on one connection of HTTP/2.
const STREAMS_MAX: u32 = 64;
/// The pause after an accept has failed, mostly for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// How often a certificate is read from its files again.
const RELOAD_EVERY: Duration = Duration::from_secs(60);

/// The other side of a connection.
pub(super) struct Client {
    pub(super) address: IpAddr,
    chain: OnceLock<Vec<CertificateDer<'static>>>,
    accepted_at: Instant,
    authenticated_at: Mutex<Option<Instant>>,
    /// Cancelled when its listener is replaced.
    closing: CancellationToken,
}

impl Client {
    pub(super) fn chain(&self) -> &[CertificateDer<'static>] {
        self.chain.get().map_or(&[], Vec::as_slice)
    }

    /// What one party can be assumed to have: an IPv4 address, or a /64 of IPv6.
    pub(super) fn network(&self) -> IpAddr {
        match self.address {
            IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
            address => address,
        }
    }

    pub(super) fn mark_authenticated(&self) {
        *self.authenticated_at.lock() = Some(Instant::now());
    }

    fn deadline(&self) -> Instant {
        self.authenticated_at
            .lock()
            .map_or(self.accepted_at + HOOK_FIRST_REQUEST, |at| at + HOOK_IDLE)
    }
}

impl Hooks {
    /// Serves until it is dropped.
    pub(crate) async fn serve(self: Arc<Self>, certificate: Arc<ListenerCertificate>) {
        let acceptor = certificate.clone().acceptor();
        let mut connections = JoinSet::new();
        let mut open = Vec::new();
        let mut reload = interval(RELOAD_EVERY);
        let mut listeners = self.listener.subscribe();
        let mut closing = CancellationToken::new();
        let mut listener = listeners.borrow_and_update().clone();
        loop {
            tokio::select! {
                Ok(()) = listeners.changed() => {
                    listener = listeners.borrow_and_update().clone();
                    std::mem::take(&mut closing).cancel();
                }
                Some(accepted) = OptionFuture::from(listener.as_deref().map(TcpListener::accept)) => match accepted {
                    Ok((stream, address)) => {
                        make_room(&mut open);
                        let client = Arc::new(Client {
                            address: address.ip().to_canonical(),
                            chain: OnceLock::new(),
                            accepted_at: Instant::now(),
                            authenticated_at: Mutex::default(),
                            closing: closing.clone(),
                        });
                        let serving = self.clone().connection(acceptor.clone(), stream, client.clone());
                        open.push((client, connections.spawn(serving)));
                    }
                    Err(error) => {
                        tracing::warn!(%error, "a connection for hooks could not be accepted");
                        sleep(ACCEPT_PAUSE).await;
                    }
                },
                Some(ended) = connections.join_next() => {
                    if let Ok(Err(error)) = ended {
                        tracing::debug!(%error, "a connection for hooks failed");
                    }
                }
                _ = reload.tick() => {
                    if let Err(problem) = certificate.reload() {
                        tracing::warn!(problem, "the listener for hooks keeps its previous certificate");
                    }
                }
            }
        }
    }

    async fn connection(
        self: Arc<Self>,
        acceptor: TlsAcceptor,
        stream: TcpStream,
        client: Arc<Client>,
    ) -> std::io::Result<()> {
        stream.set_nodelay(true)?;
        let stream = Box::new(timeout(HOOK_FIRST_REQUEST, acceptor.accept(stream)).await??);
        let session = stream.get_ref().1;
        client
            .chain
            .get_or_init(|| session.peer_certificates().unwrap_or_default().to_vec());
        let is_http2 = session.alpn_protocol() == Some(certs::tls::ALPN_H2);
        let caller = client.clone();
        let service = hyper::service::service_fn(move |request| {
            let (hooks, client) = (self.clone(), caller.clone());
            async move {
                let response = Box::pin(hooks.answer(&client, request)).await;
                count_request(response.status());
                Ok::<_, Infallible>(response)
            }
        });
        if is_http2 {
            let serving = http2::Builder::new(TokioExecutor::new())
                .max_concurrent_streams(STREAMS_MAX)
                .max_header_list_size(HOOK_HEADERS_BYTES_MAX)
                .serve_connection(TokioIo::new(stream), service);
            until_idle(pin!(serving), &client, http2::Connection::graceful_shutdown).await
        } else {
            let serving = http1::Builder::new()
                .max_buf_size(HOOK_HEADERS_BYTES_MAX as usize)
                .serve_connection(TokioIo::new(stream), service);
            until_idle(pin!(serving), &client, http1::Connection::graceful_shutdown).await
        }
    }
}

fn count_request(status: http::StatusCode) {
    let outcome = match status.as_u16() {
        ..400 => "accepted",
        429 => "throttled",
        400..500 => "refused",
        500.. => "failed",
    };
    METRICS.hook_requests.with([outcome]).inc();
}

/// Closes one connection if all places are taken. Unauthenticated and authenticated connections are each sure of half
/// the places, and the larger group loses one: of the network that has the most, the one that would time out first.
fn make_room(open: &mut Vec<(Arc<Client>, AbortHandle)>) {
    open.retain(|(_, task)| !task.is_finished());
    if open.len() < HOOK_CONNECTIONS_MAX {
        return;
    }
    let (known, unknown): (Vec<_>, Vec<_>) =
        (0..open.len()).partition(|at| open[*at].0.authenticated_at.lock().is_some());
    let larger = if known.len() > unknown.len() {
        known
    } else {
        unknown
    };
    let mut counts = HashMap::<IpAddr, usize>::new();
    for at in &larger {
        *counts.entry(open[*at].0.network()).or_default() += 1;
    }
    let rank = |client: &Client| (std::cmp::Reverse(counts[&client.network()]), client.deadline());
    if let Some(at) = larger.into_iter().min_by_key(|at| rank(&open[*at].0)) {
        open.swap_remove(at).1.abort();
    }
}

async fn until_idle<C: Future<Output = hyper::Result<()>>>(
    mut serving: Pin<&mut C>,
    client: &Client,
    close: fn(Pin<&mut C>),
) -> std::io::Result<()> {
    while client.deadline() > Instant::now() {
        tokio::select! {
            ended = serving.as_mut() => return ended.map_err(std::io::Error::other),
            () = sleep_until(client.deadline()) => {}
            () = client.closing.cancelled() => break,
        }
    }
    close(serving.as_mut());
    timeout(CLOSING, serving).await?.map_err(std::io::Error::other)
}
