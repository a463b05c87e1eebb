//! A client's stream, which remembers why the server ended it.

use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use parking_lot::Mutex;
use tokio::{
    io::{AsyncBufRead, AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};
use tokio_rustls::client::TlsStream;

use super::explain::{CertificateFault, explain};

/// Why the server ended the connection.
#[derive(Clone, Debug)]
pub(super) struct Refusal {
    pub words: String,
    pub fault: Option<CertificateFault>,
}

/// A connection to a verified server.
#[derive(Debug)]
pub struct ClientStream {
    stream: TlsStream<TcpStream>,
    refusal: Arc<Mutex<Option<Refusal>>>,
}

impl ClientStream {
    pub(super) fn new(stream: TlsStream<TcpStream>, refusal: Arc<Mutex<Option<Refusal>>>) -> ClientStream {
        ClientStream { stream, refusal }
    }

    fn note<T>(&self, polled: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if let Poll::Ready(Err(error)) = &polled
            && let Some(words) = explain(error)
        {
            *self.refusal.lock() = Some(Refusal {
                words,
                fault: CertificateFault::of(error),
            });
        }
        polled
    }

    /// A server that refuses our certificate sends an alert and closes. A write can fail before the alert was read.
    fn note_write<T>(&mut self, cx: &mut Context<'_>, written: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if let Poll::Ready(Err(error)) = &written
            && let io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset = error.kind()
            && let Err(unread) = ready!(Pin::new(&mut self.stream).poll_fill_buf(cx))
            && explain(&unread).is_some()
        {
            return self.note(Poll::Ready(Err(unread)));
        }
        written
    }
}

impl AsyncRead for ClientStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.stream).poll_read(cx, buf);
        self.note(polled)
    }
}

impl AsyncWrite for ClientStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(cx, buf);
        self.note_write(cx, written)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let written = Pin::new(&mut self.stream).poll_flush(cx);
        self.note_write(cx, written)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, bufs);
        self.note_write(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}
