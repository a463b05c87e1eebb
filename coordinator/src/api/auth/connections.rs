//! Closes the connections of certificates that have expired or were revoked, and those beyond a certificate's share.
//!
//! This ends all their streams in both directions, also those that the client has stalled. A client with a newer
//! certificate connects again.

use std::io;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use certs::Leaf;
use certs::tls::{Peer, TlsStream};
use futures::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::OwnedSemaphorePermit;
use tonic::transport::server::Connected;

use super::Authorizer;
use super::shares::{CERTIFICATE_CONNECTIONS_MAX, Share};

/// How often all connections are checked. One that fails is closed a round later, so that its streams can say why.
const CHECK_EVERY: Duration = Duration::from_millis(250);

/// The open connections of all listeners.
#[derive(Default)]
pub(super) struct Connections(Mutex<Vec<Weak<Switch>>>);

/// Closes one connection from outside.
struct Switch {
    /// None on the enrolment port.
    leaf: Option<Arc<Leaf>>,
    is_closed: AtomicBool,
    task: AtomicWaker,
}

impl Connections {
    pub(crate) async fn close_when(&self, is_refused: impl Fn(&Leaf) -> bool) {
        loop {
            let mut refused = self.open();
            refused.retain(|switch| switch.leaf.as_deref().is_some_and(&is_refused));
            tokio::time::sleep(CHECK_EVERY).await;
            for switch in refused {
                switch.is_closed.store(true, Ordering::Release);
                switch.task.wake();
            }
        }
    }

    /// Forgets the connections that have ended, and returns the others.
    fn open(&self) -> Vec<Arc<Switch>> {
        let mut open = Vec::new();
        self.0
            .lock()
            .retain(|switch| switch.upgrade().map(|switch| open.push(switch)).is_some());
        open
    }
}

impl Authorizer {
    /// Keeps a new connection open only while its certificate is good.
    pub(crate) fn supervise(&self, stream: TlsStream) -> Supervised {
        let leaf = stream.peer().leaf.clone();
        let share = leaf.as_deref().and_then(|leaf| self.share_of(leaf));
        let place = share.as_ref().and_then(|share| share.connect());
        let is_beyond_share = share.is_some() && place.is_none();
        if let Some(leaf) = leaf.as_deref().filter(|_| is_beyond_share) {
            let why = format!("the certificate has {CERTIFICATE_CONNECTIONS_MAX} connections already");
            self.audit_refusal(leaf, "connect", &why);
        }
        let switch = Arc::new(Switch {
            leaf,
            is_closed: AtomicBool::new(is_beyond_share),
            task: AtomicWaker::new(),
        });
        self.connections.0.lock().push(Arc::downgrade(&switch));
        Supervised {
            stream,
            switch,
            _place: share.zip(place),
        }
    }
}

/// A connection that fails once its certificate is refused.
pub(crate) struct Supervised {
    stream: TlsStream,
    switch: Arc<Switch>,
    _place: Option<(Arc<Share>, OwnedSemaphorePermit)>,
}

impl Supervised {
    fn open_stream(&mut self, cx: &Context<'_>) -> io::Result<Pin<&mut TlsStream>> {
        self.switch.task.register(cx.waker());
        match self.switch.is_closed.load(Ordering::Acquire) {
            true => Err(io::Error::other(
                "the certificate has expired, was revoked, or has too many connections",
            )),
            false => Ok(Pin::new(&mut self.stream)),
        }
    }
}

impl Connected for Supervised {
    type ConnectInfo = Peer;

    fn connect_info(&self) -> Peer {
        self.stream.connect_info()
    }
}

impl AsyncRead for Supervised {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.open_stream(cx)?.poll_read(cx, buf)
    }
}

impl AsyncWrite for Supervised {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        self.open_stream(cx)?.poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.open_stream(cx)?.poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.open_stream(cx)?.poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.open_stream(cx)?.poll_shutdown(cx)
    }
}
