//! Accepts TCP connections and turns them into verified TLS streams, for tonic's `serve_with_incoming`.
//!
//! One task accepts connections, and a short task does each handshake. A slow or hostile client uses at most one of
//! [`Limits::pending_max`] places, for [`Limits::handshake`]. While all places are taken, new connections wait in the
//! kernel's backlog. If there are no file descriptors left, the loop waits.
//!
//! When a whole fleet connects at once, the backlog is its queue. Waiting there costs nothing, while each client that is let
//! in too early slows down all others, until their handshakes time out.

use std::{
    io,
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::{Duration, SystemTime},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, Interest, ReadBuf},
    net::{TcpListener, TcpStream},
    sync::{Semaphore, mpsc},
    time::timeout,
};
use tokio_rustls::TlsAcceptor;
use tokio_stream::Stream;
use tonic::transport::server::Connected;

use super::{ALPN_H2, ServerTls};
use crate::{
    leaf::{Leaf, Serial},
    spiffe::SpiffeId,
};

/// How many connections wait in the kernel. It must be enough for a whole fleet that reconnects at once.
const BACKLOG: u32 = 4096;

/// How many verified connections wait for the server.
const READY_MAX: usize = 64;

/// A client that is slower than this goes on with its handshake, but gives its turn to the next.
const TURN_MAX: Duration = Duration::from_secs(2);

/// How long to wait if the system has no descriptors or no memory for another connection.
const EXHAUSTED_PAUSE: Duration = Duration::from_millis(100);

/// Limits of a listener.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// From the TCP accept to the end of the handshake, without the wait for a turn.
    pub handshake: Duration,
    /// How many connections are accepted, and not yet verified.
    pub pending_max: usize,
    /// How many of them are answered at once. A client that has sent nothing takes no turn.
    pub turns: usize,
}

impl Limits {
    /// For a listener to which thousands connect at once.
    pub fn for_fleet() -> Limits {
        Limits {
            turns: 32,
            ..Limits::default()
        }
    }
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            handshake: Duration::from_secs(5),
            pending_max: 256,
            turns: 256,
        }
    }
}

/// The other side of a connection. Every request contains it: `request.extensions().get::<Peer>()`.
///
/// On the enrolment listener, and only there, everything except the address is None.
#[derive(Clone, Debug)]
pub struct Peer {
    pub addr: SocketAddr,
    pub spiffe: Option<SpiffeId>,
    /// SHA-256 of the DER SubjectPublicKeyInfo of its certificate.
    pub key_sha256: Option<[u8; 32]>,
    pub serial: Option<Serial>,
    pub not_before: Option<SystemTime>,
    pub not_after: Option<SystemTime>,
    /// The whole certificate.
    pub leaf: Option<Arc<Leaf>>,
}

impl Peer {
    /// A peer with a certificate that the handshake has verified.
    fn new(addr: SocketAddr, leaf: Option<Leaf>) -> Peer {
        let Some(leaf) = leaf else {
            return Peer {
                addr,
                spiffe: None,
                key_sha256: None,
                serial: None,
                not_before: None,
                not_after: None,
                leaf: None,
            };
        };
        Peer {
            addr,
            spiffe: Some(leaf.spiffe.clone()),
            key_sha256: Some(leaf.key_sha256),
            serial: Some(leaf.serial),
            not_before: Some(leaf.not_before),
            not_after: Some(leaf.not_after),
            leaf: Some(Arc::new(leaf)),
        }
    }
}

/// Binds a listener with a backlog for a whole fleet. An IPv6 wildcard also accepts IPv4, if the system does so.
///
/// # Errors
/// The errors of `bind` and `listen`. If the address is in use: `AddrInUse`.
pub fn listen(addr: SocketAddr) -> io::Result<TcpListener> {
    let socket = socket2::Socket::new(socket2::Domain::for_address(addr), socket2::Type::STREAM, None)?;
    // A restart must not wait for the old connections to leave TIME_WAIT.
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&addr.into())?;
    socket.listen(BACKLOG as i32)?;
    TcpListener::from_std(socket.into())
}

/// Accepts with the default limits. Dropping the stream stops accepting.
pub fn incoming(listener: TcpListener, tls: ServerTls) -> Incoming {
    incoming_with(listener, tls, Limits::default())
}

/// Accepts with other limits.
pub fn incoming_with(listener: TcpListener, tls: ServerTls, limits: Limits) -> Incoming {
    let (ready, verified) = mpsc::channel(READY_MAX);
    tokio::spawn(accept_loop(listener, tls, limits, ready));
    Incoming { verified }
}

/// Verified connections. It never yields an error, because a failed client must not stop the listener.
pub struct Incoming {
    verified: mpsc::Receiver<TlsStream>,
}

impl Stream for Incoming {
    type Item = io::Result<TlsStream>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.verified.poll_recv(cx).map(|next| next.map(Ok))
    }
}

async fn accept_loop(listener: TcpListener, tls: ServerTls, limits: Limits, ready: mpsc::Sender<TlsStream>) {
    let places = Arc::new(Semaphore::new(limits.pending_max));
    let turns = Arc::new(Semaphore::new(limits.turns));
    let acceptor = TlsAcceptor::from(tls.config);
    loop {
        let accept_one = async {
            let place = places.clone().acquire_owned().await;
            (place, listener.accept().await)
        };
        let (place, accepted) = tokio::select! {
            () = ready.closed() => return,
            accepted = accept_one => accepted,
        };
        let (stream, addr) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                pause_if_exhausted(&error).await;
                continue;
            }
        };
        let (acceptor, ready, turns) = (acceptor.clone(), ready.clone(), turns.clone());
        tokio::spawn(async move {
            // Keep the permit until the server takes the stream, so that a slow server also limits new connections.
            let _place = place;
            match handshake_in_turn(acceptor, stream, addr, &turns, limits.handshake).await {
                Ok(stream) => {
                    // If the listener was closed in the meantime, the stream closes too.
                    let _closed = ready.send(stream).await;
                }
                // The error may contain text from the client, so log it at DEBUG only.
                Err(error) => tracing::debug!(%addr, %error, "a handshake failed"),
            }
        });
    }
}

async fn handshake_in_turn(
    acceptor: TlsAcceptor,
    stream: TcpStream,
    addr: SocketAddr,
    turns: &Semaphore,
    within: Duration,
) -> io::Result<TlsStream> {
    let accepted_at = tokio::time::Instant::now();
    timeout(within, check_greeting(&stream)).await??;
    let left = within.saturating_sub(accepted_at.elapsed());
    let turn = turns.acquire().await;
    let mut done = std::pin::pin!(timeout(left, async {
        check_greeting(&stream).await?;
        handshake(acceptor, stream, addr).await
    }));
    if let Ok(done) = timeout(TURN_MAX, &mut done).await {
        return done?;
    }
    drop(turn);
    done.await?
}

/// Waits for the client's first bytes. Those of a client that has given up can still be read, but an answer would be wasted.
async fn check_greeting(stream: &TcpStream) -> io::Result<()> {
    match stream.ready(Interest::READABLE).await?.is_read_closed() {
        true => Err(io::Error::other("the client has left")),
        false => Ok(()),
    }
}

async fn handshake(acceptor: TlsAcceptor, stream: TcpStream, addr: SocketAddr) -> io::Result<TlsStream> {
    stream.set_nodelay(true)?;
    let stream = Box::new(acceptor.accept(stream).await?);
    let (_, session) = stream.get_ref();
    // rustls refuses clients that offer only other protocols. Refuse clients that offer none here.
    if session.alpn_protocol() != Some(ALPN_H2) {
        return Err(io::Error::other("the client did not ask for HTTP/2"));
    }
    let leaf = session
        .peer_certificates()
        .and_then(<[_]>::first)
        .map(Leaf::parse)
        .transpose()
        .map_err(io::Error::other)?;
    let peer = Peer::new(addr, leaf);
    Ok(TlsStream { stream, peer })
}

async fn pause_if_exhausted(error: &io::Error) {
    if os::is_exhausted(error) {
        tracing::warn!(%error, "no descriptors or memory for another connection; accepting is paused");
        tokio::time::sleep(EXHAUSTED_PAUSE).await;
    } else {
        tracing::debug!(%error, "a connection closed before it was accepted");
    }
}

/// A connection with a verified other side.
pub struct TlsStream {
    /// Boxed, because a connection's task has room for several copies of this type.
    stream: Box<tokio_rustls::server::TlsStream<TcpStream>>,
    peer: Peer,
}

impl TlsStream {
    pub fn peer(&self) -> &Peer {
        &self.peer
    }
}

impl Connected for TlsStream {
    type ConnectInfo = Peer;

    fn connect_info(&self) -> Peer {
        self.peer.clone()
    }
}

impl AsyncRead for TlsStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for TlsStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}
