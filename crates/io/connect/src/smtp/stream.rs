//! The encrypted stream under an SMTP session.
//!
//! The TLS client of `lettre` takes no configuration of rustls, and cannot send a chain of client certificates. So the
//! handshake is ours, as for every other kind of connection.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};

use lettre::transport::smtp::client::AsyncTokioStream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;

#[derive(Debug)]
pub(super) struct Encrypted {
    /// What is read before the server's first byte.
    prefix: &'static [u8],
    stream: TlsStream<TcpStream>,
}

impl Encrypted {
    /// A stream that was encrypted from its start.
    pub fn implicit(stream: TlsStream<TcpStream>) -> Box<Encrypted> {
        Box::new(Encrypted { prefix: b"", stream })
    }

    /// After STARTTLS a server does not greet again, but `lettre` begins each session by reading a greeting.
    pub fn after_starttls(stream: TlsStream<TcpStream>) -> Box<Encrypted> {
        let prefix = b"220 ready\r\n";
        Box::new(Encrypted { prefix, stream })
    }
}

/// Two handles of one socket. `lettre` owns the first until STARTTLS, and the second outlives it.
pub(super) fn duplicate(stream: TcpStream) -> io::Result<(TcpStream, TcpStream)> {
    let stream = stream.into_std()?;
    Ok((
        TcpStream::from_std(stream.try_clone()?)?,
        TcpStream::from_std(stream)?,
    ))
}

impl AsyncTokioStream for Encrypted {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.stream.get_ref().0.peer_addr()
    }
}

impl AsyncRead for Encrypted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.prefix.is_empty() {
            true => Pin::new(&mut self.stream).poll_read(cx, buf),
            false => Pin::new(&mut self.prefix).poll_read(cx, buf),
        }
    }
}

impl AsyncWrite for Encrypted {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
