//! Accepts connections, and serves HTTP/1.1 on them.
//!
//! When all places are taken, an old connection makes room for the new one. So silent clients lock nobody out.

use std::{
    cmp::Reverse,
    collections::HashMap,
    convert::Infallible,
    io,
    net::IpAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use axum::{body::Body, extract::Request, response::Response};
use certs::tls::CertificateFiles;
use futures::future::BoxFuture;
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use program::refusal_limit::network_of;
use rustls::{ServerConfig, crypto::aws_lc_rs, sign::SingleCertAndKey, version::TLS13};
use tokio::{
    net::{TcpListener, TcpStream},
    task::{AbortHandle, JoinSet},
    time::{interval, sleep, timeout},
};
use tokio_rustls::TlsAcceptor;

use crate::guard;

const CONSOLE_CONNECTIONS_MAX: usize = 512;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time until the headers of the next request are complete.
const HEADERS_TIMEOUT: Duration = Duration::from_secs(30);
/// The address and the headers of a request.
const HEAD_BYTES_MAX: usize = 128 << 10;
/// How often the certificate is read from its files again.
const RELOAD_EVERY: Duration = Duration::from_secs(60);
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Answers a request of a peer.
pub type Handler = Arc<dyn Fn(Request, IpAddr) -> BoxFuture<'static, Response> + Send + Sync>;

/// Marks the answer to somebody with a session. That connection is among the last to make room.
#[derive(Clone)]
pub struct SignedIn;

struct Peer {
    address: IpAddr,
    is_signed_in: AtomicBool,
}

/// Without a certificate it speaks plain HTTP. Dropping the future closes the port and every connection.
pub async fn serve(
    listener: TcpListener,
    certificate: Option<CertificateFiles>,
    handler: Handler,
) -> Infallible {
    let (mut tasks, mut open) = (JoinSet::new(), Vec::new());
    let (mut tls, mut reload) = (certificate.as_ref().map(acceptor), interval(RELOAD_EVERY));
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((stream, from)) => {
                    make_room(&mut open);
                    let peer = Arc::new(Peer { address: from.ip().to_canonical(), is_signed_in: false.into() });
                    open.push((peer.clone(), tasks.spawn(connection(stream, tls.clone(), peer, handler.clone()))));
                }
                // The peer has left, or this process has no file to spare. Both pass.
                Err(_) => sleep(ACCEPT_PAUSE).await,
            },
            // A connection that breaks concerns only its peer.
            Some(_) = tasks.join_next() => {}
            _ = reload.tick() => match certificate.as_ref().map(CertificateFiles::reloaded).transpose() {
                Ok(files) => tls = files.as_ref().map(acceptor),
                Err(problem) => eprintln!("warning: the console keeps its previous certificate: {problem}"),
            },
        }
    }
}

fn acceptor(files: &CertificateFiles) -> TlsAcceptor {
    let mut config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_protocol_versions(&[&TLS13])
        .expect("the default provider supports TLS 1.3")
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(files.certified.clone())));
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Arc::new(config).into()
}

async fn connection(
    stream: TcpStream,
    tls: Option<TlsAcceptor>,
    peer: Arc<Peer>,
    handler: Handler,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let service = service_fn(move |request: hyper::Request<Incoming>| {
        let (answer, peer) = (handler(request.map(Body::new), peer.address), peer.clone());
        async move {
            let mut response = answer.await;
            if response.extensions().get::<SignedIn>().is_some() {
                peer.is_signed_in.store(true, Ordering::Relaxed);
            }
            guard::protect(response.headers_mut());
            Ok::<_, Infallible>(response)
        }
    });
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new())
        .header_read_timeout(HEADERS_TIMEOUT)
        .max_buf_size(HEAD_BYTES_MAX);
    let served = match tls {
        None => http.serve_connection(TokioIo::new(stream), service).await,
        Some(tls) => {
            let stream = timeout(HANDSHAKE_TIMEOUT, tls.accept(stream)).await??;
            http.serve_connection(TokioIo::new(stream), service).await
        }
    };
    served.map_err(io::Error::other)
}

/// Closes the oldest connection of the network that has the most. Those without a session go first.
fn make_room(open: &mut Vec<(Arc<Peer>, AbortHandle)>) {
    open.retain(|(_, task)| !task.is_finished());
    if open.len() < CONSOLE_CONNECTIONS_MAX {
        return;
    }
    let mut counts = HashMap::<IpAddr, usize>::new();
    for (peer, _) in open.iter() {
        *counts.entry(network_of(peer.address)).or_default() += 1;
    }
    let rank = |peer: &Peer| {
        (
            peer.is_signed_in.load(Ordering::Relaxed),
            Reverse(counts[&network_of(peer.address)]),
        )
    };
    if let Some(at) = (0..open.len()).min_by_key(|at| rank(&open[*at].0)) {
        open.remove(at).1.abort();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn full_listener_closes_a_silent_connection_of_the_largest_network() {
        let mut tasks = JoinSet::<()>::new();
        let mut open = Vec::from_iter((0..CONSOLE_CONNECTIONS_MAX).map(|at| {
            let peer = Peer {
                address: [192, 0, 2, u8::from(at == 1)].into(),
                is_signed_in: (at == 0).into(),
            };
            (Arc::new(peer), tasks.spawn(std::future::pending()))
        }));
        let third = open[2].1.id();
        make_room(&mut open);
        make_room(&mut open);
        assert_eq!(open.len(), CONSOLE_CONNECTIONS_MAX - 1);
        assert_eq!(tasks.join_next().await.unwrap().unwrap_err().id(), third);
    }
}
