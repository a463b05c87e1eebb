//! Connects to a server: one verified HTTP/2 connection as a tonic channel.

use std::{
    future::Future,
    io,
    net::SocketAddr,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::{Context, Poll},
    time::Duration,
};

use http::Uri;
use hyper_util::rt::TokioIo;
use rustls_pki_types::ServerName;
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint};
use tower_service::Service;

use super::{ALPN_H2, ClientTls, Proxy, stream::ClientStream};
use crate::{leaf::Leaf, spiffe::Role};

/// How to connect, and how to notice that the other side is gone.
#[derive(Clone, Debug)]
pub struct ConnectOptions {
    /// The limit for the name look-up, TCP and TLS together.
    pub connect_timeout: Duration,
    /// A shorter limit for the name look-up and TCP alone.
    pub tcp_timeout: Option<Duration>,
    /// The address of the endpoint or its proxy, if the caller knows it. None: look the name up.
    pub address: Option<SocketAddr>,
    /// None: connect directly.
    pub proxy: Option<Proxy>,
    /// How often to ping, also while idle. Our servers allow this rate.
    pub keepalive_interval: Duration,
    /// How long a ping may stay unanswered before the connection counts as dead.
    pub keepalive_timeout: Duration,
    /// The id that the server's certificate must have, if it is known, as for a peer.
    pub expect_id: Option<String>,
    /// HTTP/2 flow control window of a stream, in bytes; None for hyper's default.
    pub stream_window_bytes: Option<u32>,
    /// HTTP/2 flow control window of the connection, in bytes; None for hyper's default.
    pub connection_window_bytes: Option<u32>,
    /// Shared by the clones of these options.
    pub handshakes: Handshakes,
}

/// The TLS handshakes that are under way. Their servers have answered by TCP, so they are slow rather than cut off.
#[derive(Clone, Debug, Default)]
pub struct Handshakes(Arc<AtomicUsize>);

/// Counts as one of the [`Handshakes`] until it is dropped.
struct Handshake<'a>(&'a Handshakes);

impl Handshakes {
    /// Whether there is one.
    pub fn is_any_under_way(&self) -> bool {
        self.0.load(Ordering::Relaxed) > 0
    }

    fn begin(&self) -> Handshake<'_> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Handshake(self)
    }
}

impl Drop for Handshake<'_> {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Default for ConnectOptions {
    fn default() -> ConnectOptions {
        ConnectOptions {
            connect_timeout: Duration::from_secs(5),
            tcp_timeout: None,
            address: None,
            proxy: None,
            keepalive_interval: Duration::from_secs(20),
            keepalive_timeout: Duration::from_secs(10),
            expect_id: None,
            stream_window_bytes: None,
            connection_window_bytes: None,
            handshakes: Handshakes::default(),
        }
    }
}

/// Connects to `host:port`, and returns after the TLS handshake and the check of the server's role.
///
/// The channel is one HTTP/2 connection. If it breaks, the next call connects to the same endpoint again, with the
/// identity that `tls` then has. A caller with several endpoints should drop the channel instead.
///
/// In TLS 1.3 a client finishes before the server has checked its certificate. So a refusal by the server appears in
/// the first call, as a transport error, which [`super::explain()`] explains.
///
/// # Errors
/// What failed, with the endpoint.
pub async fn connect(
    endpoint: &str,
    tls: &ClientTls,
    expect: Role,
    options: ConnectOptions,
) -> Result<Channel, ConnectError> {
    let uri = format!("http://{endpoint}");
    let channel = Endpoint::from_shared(uri)
        .and_then(|channel| {
            // Only the `:scheme` needs this. The connection below is our own, so tonic needs no TLS.
            let origin = format!("https://{endpoint}").parse().unwrap_or_default();
            channel.origin(origin).user_agent("cordon")
        })
        .map_err(|_| ConnectError::Endpoint(endpoint.to_owned()))?
        .http2_keep_alive_interval(options.keepalive_interval)
        .keep_alive_timeout(options.keepalive_timeout)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(options.stream_window_bytes)
        .initial_connection_window_size(options.connection_window_bytes);
    // Connect here the first time, because tonic would hide the error.
    let first = dial(endpoint, tls, expect, &options).await?;
    let connector = Connector {
        first: Some(first),
        target: Arc::new(Target {
            endpoint: endpoint.to_owned(),
            tls: tls.clone(),
            expect,
            options,
        }),
    };
    channel
        .connect_with_connector(connector)
        .await
        .map_err(|source| ConnectError::Http2 {
            endpoint: endpoint.to_owned(),
            source,
        })
}

/// Connects to `host:port`, without HTTP/2.
///
/// # Errors
/// What failed, with the endpoint.
pub async fn dial(
    endpoint: &str,
    tls: &ClientTls,
    expect: Role,
    options: &ConnectOptions,
) -> Result<ClientStream, ConnectError> {
    let dialled = timeout(
        options.connect_timeout,
        dial_patiently(endpoint, tls, expect, options),
    )
    .await;
    dialled.unwrap_or_else(|_| {
        Err(ConnectError::Timeout {
            endpoint: endpoint.to_owned(),
            after: options.connect_timeout,
        })
    })
}

async fn dial_patiently(
    endpoint: &str,
    tls: &ClientTls,
    expect: Role,
    options: &ConnectOptions,
) -> Result<ClientStream, ConnectError> {
    let has_port = endpoint
        .rsplit_once(':')
        .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok());
    if !has_port {
        return Err(ConnectError::Endpoint(endpoint.to_owned()));
    }
    let tcp = async {
        let stream = match (&options.proxy, options.address) {
            (Some(proxy), address) => proxy.tunnel(address, endpoint).await?,
            (None, Some(address)) => TcpStream::connect(address).await?,
            (None, None) => TcpStream::connect(endpoint).await?,
        };
        stream.set_nodelay(true)?;
        io::Result::Ok(stream)
    };
    let after = options.tcp_timeout.unwrap_or(options.connect_timeout);
    let tcp = timeout(after, tcp).await.map_err(|_| ConnectError::Timeout {
        endpoint: endpoint.to_owned(),
        after,
    })?;
    let tcp = tcp.map_err(|source| ConnectError::Tcp {
        endpoint: endpoint.to_owned(),
        source,
    })?;
    let _handshake = options.handshakes.begin();
    // The verifier gets the expected role in place of a DNS name.
    let role =
        ServerName::try_from(expect.as_str()).map_err(|_| ConnectError::Endpoint(endpoint.to_owned()))?;
    *tls.refusal.lock() = None;
    let stream = TlsConnector::from(tls.config.clone())
        .connect(role, tcp)
        .await
        .map_err(|source| ConnectError::Tls {
            endpoint: endpoint.to_owned(),
            source,
        })?;
    check_server(stream.get_ref().1, endpoint, options)?;
    Ok(ClientStream::new(stream, tls.refusal.clone()))
}

fn check_server(
    session: &rustls::ClientConnection,
    endpoint: &str,
    options: &ConnectOptions,
) -> Result<(), ConnectError> {
    if session.alpn_protocol() != Some(ALPN_H2) {
        return Err(ConnectError::NotHttp2(endpoint.to_owned()));
    }
    let Some(expected) = &options.expect_id else {
        return Ok(());
    };
    let found = session
        .peer_certificates()
        .and_then(<[_]>::first)
        .and_then(|der| Leaf::parse(der).ok())
        .map(|leaf| leaf.spiffe);
    match found {
        Some(found) if found.id() == expected => Ok(()),
        found => Err(ConnectError::Id {
            endpoint: endpoint.to_owned(),
            expected: expected.clone(),
            found: found.map_or_else(String::new, |found| found.id().to_owned()),
        }),
    }
}

/// Why a connection failed.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    #[error("`{0}` is not an endpoint: write `host:port`, e.g. `10.0.0.1:7400` or `[fd00::1]:7400`")]
    Endpoint(String),
    #[error("cannot reach {endpoint}: {source}")]
    Tcp {
        endpoint: String,
        #[source]
        source: io::Error,
    },
    #[error("{endpoint} did not answer within {} ms", after.as_millis())]
    Timeout { endpoint: String, after: Duration },
    #[error("no secure connection to {endpoint}: {}", super::explain(source).unwrap_or_else(|| source.to_string()))]
    Tls {
        endpoint: String,
        #[source]
        source: io::Error,
    },
    #[error("{0} does not speak HTTP/2: it is not a Cordon listener")]
    NotHttp2(String),
    #[error("{endpoint} is `{found}`, where `{expected}` was expected")]
    Id {
        endpoint: String,
        expected: String,
        found: String,
    },
    #[error("{endpoint} closed the connection: {source}")]
    Http2 {
        endpoint: String,
        #[source]
        source: tonic::transport::Error,
    },
}

impl ConnectError {
    /// Whether it can help to try the same endpoint again later, because nothing was refused.
    pub fn is_transient(&self) -> bool {
        match self {
            ConnectError::Tcp { .. } | ConnectError::Timeout { .. } | ConnectError::Http2 { .. } => true,
            // The network interrupted the handshake; nobody refused it.
            ConnectError::Tls { source, .. } => source.kind() != io::ErrorKind::InvalidData,
            ConnectError::Endpoint(_) | ConnectError::NotHttp2(_) | ConnectError::Id { .. } => false,
        }
    }
}

struct Target {
    endpoint: String,
    tls: ClientTls,
    expect: Role,
    options: ConnectOptions,
}

/// Gives tonic the open connection first, and makes a new one for each later request.
struct Connector {
    first: Option<ClientStream>,
    target: Arc<Target>,
}

impl Service<Uri> for Connector {
    type Response = TokioIo<ClientStream>;
    type Error = ConnectError;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, ConnectError>> + Send>>;

    fn poll_ready(&mut self, _cx: &mut Context<'_>) -> Poll<Result<(), ConnectError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _endpoint: Uri) -> Self::Future {
        if let Some(first) = self.first.take() {
            return Box::pin(std::future::ready(Ok(TokioIo::new(first))));
        }
        let target = self.target.clone();
        Box::pin(async move {
            dial(&target.endpoint, &target.tls, target.expect, &target.options)
                .await
                .map(TokioIo::new)
        })
    }
}
