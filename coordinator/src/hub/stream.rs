//! A session's response stream, which also drives the session. Polling it executes the decisions of `core::session`,
//! and dropping it detaches the agent.

use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use certs::tls::Peer;
use engine::command::SessionOpened;
use engine::id::{AgentId, Digest};
use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use proto::v1;
use rand::RngExt as _;
use tokio::time::Sleep;
use tonic::Status;

use super::Hub;
use super::core::Node as _;
use super::core::batches::{Change, SessionReport, refused_session};
use super::core::session::{Caller, Output, Session, too_large};
use super::core::updates::{Answer, Update};
use super::mailbox::SessionHandle;

/// The agent's half of the stream.
pub(crate) type Inbound = BoxStream<'static, Result<v1::AgentMessage, Status>>;

/// A session and what it is connected to.
struct Attached {
    hub: Hub,
    session: Session,
    inbound: Inbound,
    /// Set while the session is attached.
    handle: Option<Arc<SessionHandle>>,
    /// Kept between waits, because adding a timer and removing it each take a lock that all sessions share.
    timer: Pin<Box<Sleep>>,
    is_over: bool,
}

impl Hub {
    /// Serves a stream whose agent and key the TLS acceptor has verified.
    pub fn serve(
        &self,
        agent: AgentId,
        key: Digest,
        peer: &Peer,
        inbound: Inbound,
    ) -> impl Stream<Item = Result<v1::CoordinatorMessage, Status>> + Send + use<> {
        let left = peer
            .not_after
            .map(|end| end.duration_since(SystemTime::now()).unwrap_or_default());
        let trust_domain = peer
            .spiffe
            .as_ref()
            .map(|spiffe| spiffe.trust_domain().to_owned());
        let caller = Caller {
            agent,
            trust_domain: trust_domain.unwrap_or_default(),
            key,
            addr: peer.addr,
            certified_until_ms: left.map(|left| self.now().monotonic_ms + left.as_millis() as u64),
        };
        let next_mark = hex::encode(rand::rng().random::<[u8; 16]>());
        let attached = Box::new(Attached {
            hub: self.clone(),
            session: Session::new(caller, next_mark, self),
            inbound,
            handle: None,
            timer: Box::pin(tokio::time::sleep_until(self.inner.began)),
            is_over: false,
        });
        futures::stream::unfold(attached, |mut attached| async move {
            attached.next().await.map(|message| (message, attached))
        })
    }
}

impl Drop for Attached {
    fn drop(&mut self) {
        self.detach();
    }
}

impl Attached {
    /// The next message to the agent; None when the session is over.
    async fn next(&mut self) -> Option<Result<v1::CoordinatorMessage, Status>> {
        while !self.is_over {
            match self.session.poll_output() {
                Some(Output::Send(message)) => return Some(Ok(message)),
                Some(Output::End(error)) => {
                    self.end();
                    return error.map(|error| Err(error.into()));
                }
                // Boxed, because an idle session would otherwise hold the memory of the largest of these steps.
                Some(output) => Box::pin(self.carry_out(output)).await,
                None => {
                    if let Err(status) = self.wait().await {
                        self.end();
                        return Some(Err(status));
                    }
                }
            }
        }
        None
    }

    /// Waits until something happens, and lets the session know.
    async fn wait(&mut self) -> Result<(), Status> {
        let updates = self
            .handle
            .as_ref()
            .map(|handle| handle.take())
            .unwrap_or_default();
        if !updates.is_empty() {
            self.session.update(&self.hub, updates);
            return Ok(());
        }
        let handle = self.handle.clone();
        let changed = async {
            match &handle {
                Some(handle) => handle.changed().await,
                None => std::future::pending().await,
            }
        };
        let deadline = self.hub.inner.began + Duration::from_millis(self.session.deadline_ms());
        self.timer.as_mut().reset(deadline);
        tokio::select! {
            () = changed => {}
            message = self.inbound.next(), if self.session.takes_messages() => match message {
                None => self.session.handle_stream_end(),
                Some(message) => self.session.handle_message(&self.hub, message.map_err(unreadable)?),
            },
            () = &mut self.timer => self.session.wake(&self.hub),
        }
        Ok(())
    }

    /// Executes one session output. The inbound stream is not read meanwhile.
    async fn carry_out(&mut self, output: Output) {
        let agent = self.session.agent().clone();
        let inner = &self.hub.inner;
        match output {
            Output::Open(opened, mark) => self.open(*opened, mark).await,
            Output::Report(checked) => {
                if let Some(handle) = &self.handle {
                    let weight = checked.weight;
                    let item = SessionReport::new(handle.clone(), agent, *checked);
                    inner.reports.enqueue(item, weight).await;
                }
            }
            Output::Facts(facts) => inner.presence.changed(Change::Facts(agent, facts)).await,
            Output::Status(status) => inner.presence.changed(Change::Status(agent, status)).await,
            Output::Renew { current, csr_der } => {
                if let Some(handle) = self.handle.clone() {
                    self.hub.spawn_renewal(handle, current, csr_der);
                }
            }
            Output::Read => {
                let read = inner.control.query(|_| ()).await;
                self.session.read(&self.hub, read);
            }
            Output::NoteRefused(opened) => {
                let envelope = refused_session(inner.control.node(), *opened);
                if let Err(error) = inner.control.submit(envelope).await {
                    tracing::warn!(%agent, %error, "cannot record that an agent used a former key");
                }
            }
            Output::Send(_) | Output::End(_) => unreachable!("the stream itself carries these out"),
        }
    }

    async fn open(&mut self, mut opened: SessionOpened, mark: String) {
        let handle = self.hub.attach(&opened.agent);
        self.handle = Some(handle.clone());
        opened.session = handle.session;
        let change = Change::Opened {
            session: handle,
            opened: Box::new(opened),
            mark,
        };
        self.hub.inner.presence.changed(change).await;
    }

    fn end(&mut self) {
        self.is_over = true;
        self.detach();
    }

    fn detach(&mut self) {
        if let Some(handle) = self.handle.take() {
            self.hub.detach(&handle);
        }
    }
}

impl Hub {
    /// Renews an agent's certificate over its live stream. Runs in a separate task, so that committing the key does not
    /// delay other messages.
    fn spawn_renewal(&self, handle: Arc<SessionHandle>, current: Digest, csr_der: Vec<u8>) {
        let hub = self.clone();
        tokio::spawn(async move {
            let renewed = hub.renew(&handle.agent, current, &csr_der).await;
            let answer = renewed.unwrap_or_else(Answer::NotRenewed);
            handle.send(Update::Answer(answer));
        });
    }
}

/// A stream that broke, or a message that is too large or not of this protocol.
fn unreadable(status: Status) -> Status {
    match status.code() {
        tonic::Code::OutOfRange | tonic::Code::ResourceExhausted => too_large().into(),
        _ => status,
    }
}
