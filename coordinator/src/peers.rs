//! Clients for the other coordinators. Each peer has one connection, opened on demand and reopened after a failure.
//! Replication uses separate connections, so that a large copy never delays a heartbeat.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use certs::tls::{ClientTls, ConnectOptions};
use engine::command::NodeInfo;
use engine::id::{Digest, NodeId};
use engine::{Envelope, Reply};
use futures::stream::FuturesUnordered;
use futures::{Stream, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use proto::v1;
use proto::v1::archive_service_client::ArchiveServiceClient;
use proto::v1::event_store_service_client::EventStoreServiceClient;
use proto::v1::peer_service_client::PeerServiceClient;
use tonic::transport::Channel;

use crate::compat;
use crate::membership_change::{MembershipChange, MembershipError};
use crate::protocol::PEER_MESSAGE_BYTES_MAX;

/// How long a connection to a peer may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the leader may take over a forwarded command.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(8);
/// The timeout for one reply with blocks of events.
const FETCH_TIMEOUT: Duration = Duration::from_secs(20);
/// The timeout for requests that transfer no content.
const STAT_TIMEOUT: Duration = Duration::from_secs(5);
/// How slowly a peer may read a copy that it verifies.
const READ_BYTES_PER_SECOND_MIN: u64 = 5 << 20;

/// Clients for the other coordinators. Cheap to clone.
#[derive(Clone)]
pub struct PeerClients {
    inner: Arc<Inner>,
}

struct Inner {
    node: NodeId,
    cluster: uuid::Uuid,
    tls: ClientTls,
    book: Mutex<HashMap<NodeId, NodeInfo>>,
    channels: Mutex<HashMap<NodeId, (String, Channel)>>,
}

/// How far a member has got with a message to people.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Delivery {
    /// It has not begun, or it failed.
    None,
    UnderWay,
    Done,
}

/// What a peer says about its copy of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RemoteCopy {
    Good,
    Missing,
    Damaged(String),
    /// It is there, but the peer is too old to verify it.
    Unverified,
}

/// Why a forwarded command was not carried out, as far as is known.
#[derive(Debug, thiserror::Error)]
pub enum ForwardError {
    /// The node asked does not lead.
    #[error("that node does not lead")]
    NotLeader,
    /// The leader is at capacity.
    #[error("the leader is busy")]
    Busy,
    /// Too few members have disk space for new runs. Lists the full ones.
    #[error("the members have too little free disk space for a new run")]
    DiskFull(Vec<u64>),
    /// It may have been carried out.
    #[error("the outcome is unknown: {0}")]
    OutcomeUnknown(String),
    /// Nothing was sent.
    #[error("the leader cannot be reached: {0}")]
    Unreachable(String),
    /// Larger than an entry may be.
    #[error("larger than a log entry may be")]
    TooLarge,
    /// It needs a higher feature level, for this reason.
    #[error("{0}")]
    Level(String),
    /// The node asked has stopped.
    #[error("that node has halted")]
    Halted,
}

/// Why a peer did not answer.
#[derive(Debug, thiserror::Error)]
pub enum PeerError {
    /// No such node in the address book.
    #[error("node {0} is not in the address book")]
    Unknown(u64),
    /// No connection.
    #[error("cannot connect to {endpoint}: {problem}")]
    Connect {
        /// The peer's address.
        endpoint: String,
        /// The cause of the failure.
        problem: String,
    },
    /// The peer returned an error.
    #[error("{}", .0.message())]
    Status(Box<tonic::Status>),
    /// The peer's reply is invalid.
    #[error("{0}")]
    Answer(String),
}

impl From<tonic::Status> for PeerError {
    fn from(status: tonic::Status) -> Self {
        PeerError::Status(Box::new(status))
    }
}

impl PeerClients {
    /// Creates clients for the initially known members.
    pub fn new(node: NodeId, cluster: uuid::Uuid, tls: ClientTls, members: &[NodeInfo]) -> PeerClients {
        let clients = PeerClients {
            inner: Arc::new(Inner {
                node,
                cluster,
                tls,
                book: Mutex::default(),
                channels: Mutex::default(),
            }),
        };
        clients.replace_book(members.iter().cloned());
        clients
    }

    /// Replaces the address book.
    pub(crate) fn replace_book(&self, members: impl Iterator<Item = NodeInfo>) {
        *self.inner.book.lock() = members.map(|member| (member.node, member)).collect();
    }

    /// Makes new connections for all further calls.
    pub(crate) fn reconnect(&self) {
        self.inner.channels.lock().clear();
    }

    /// The other members in ring order by id, starting after this node, so that copies spread evenly.
    pub fn others(&self) -> Vec<NodeId> {
        let this = self.inner.node;
        let mut others: Vec<_> = self
            .inner
            .book
            .lock()
            .keys()
            .copied()
            .filter(|node| *node != this)
            .collect();
        others.sort_unstable();
        let behind = others.partition_point(|node| *node < this);
        others.rotate_left(behind);
        others
    }

    /// The other members that reply in time, each with its problems and its version.
    pub async fn health(&self, within: Duration) -> HashMap<NodeId, v1::HealthReply> {
        let asked = self.others().into_iter().map(async |node| {
            let answer = tokio::time::timeout(within, self.health_of(node, within)).await;
            Some((node, answer.ok()?.ok()?))
        });
        let answers = futures::future::join_all(asked).await;
        answers.into_iter().flatten().collect()
    }

    /// The names of the connections that have failed the last test of this member. None: it does not answer in time.
    pub(crate) async fn failing_connections(&self, node: NodeId, within: Duration) -> Option<Vec<String>> {
        let answer = tokio::time::timeout(within, self.health_of(node, within)).await;
        let failing = answer.ok()?.ok()?.failing_connections;
        Some(failing.into_iter().map(|connection| connection.name).collect())
    }

    async fn health_of(&self, node: NodeId, within: Duration) -> Result<v1::HealthReply, PeerError> {
        let mut client = PeerServiceClient::new(self.channel(node, within).await?);
        let request = v1::HealthRequest {
            cluster_id: self.inner.cluster.to_string(),
        };
        self.answered(node, compat::or_empty(client.health(request).await))
    }

    /// The furthest that another member has got with a message. Members that do not answer count as dead.
    pub(crate) async fn delivery(&self, message_id: &str, term: u64) -> Delivery {
        let ask = async |node| {
            let mut client = PeerServiceClient::new(self.channel(node, STAT_TIMEOUT).await?);
            let mut request = tonic::Request::new(v1::GetDeliveryRequest {
                cluster_id: self.inner.cluster.to_string(),
                message_id: message_id.to_owned(),
                term,
            });
            request.set_timeout(STAT_TIMEOUT);
            self.answered(node, compat::or_empty(client.get_delivery(request).await))
        };
        let mut answers: FuturesUnordered<_> = self.others().into_iter().map(ask).collect();
        let mut furthest = Delivery::None;
        while let Some(answer) = answers.next().await {
            match answer {
                Ok(answer) if answer.done => return Delivery::Done,
                Ok(answer) if answer.under_way => furthest = Delivery::UnderWay,
                Ok(_) => {}
                Err(error) => {
                    tracing::info!(message_id, %error, "cannot ask a member whether it sent a message");
                }
            }
        }
        furthest
    }

    /// Proposes on the leader.
    pub async fn forward(&self, leader: NodeId, envelope: &Envelope) -> Result<(u64, Reply), ForwardError> {
        let mut client = self
            .client(leader)
            .await
            .map_err(|error| ForwardError::Unreachable(error.to_string()))?;
        let mut request = tonic::Request::new(v1::ForwardRequest {
            cluster_id: self.inner.cluster.to_string(),
            envelope: envelope.encode().into(),
        });
        request.set_timeout(FORWARD_TIMEOUT);
        let answer = match client.forward(request).await {
            Ok(answer) => answer.into_inner(),
            Err(status) => {
                self.forget(leader);
                return Err(ForwardError::OutcomeUnknown(status.message().to_owned()));
            }
        };
        match answer.result {
            Some(v1::forward_reply::Result::Applied(applied)) => match Reply::decode(&applied.reply) {
                Ok(reply) => Ok((applied.index, reply)),
                Err(error) => Err(ForwardError::OutcomeUnknown(format!(
                    "the leader's reply is not readable: {error}"
                ))),
            },
            Some(v1::forward_reply::Result::Error(error)) => Err(forward_error(error)),
            None => Err(ForwardError::OutcomeUnknown(
                "the leader's answer is empty".into(),
            )),
        }
    }

    /// Forwards a membership change or leadership transfer. The inner error comes from the leader.
    pub(crate) async fn reshape(
        &self,
        leader: NodeId,
        reshape: MembershipChange,
    ) -> Result<Result<(), MembershipError>, ForwardError> {
        use v1::reshape_request::Reshape;

        let mut client = self
            .client(leader)
            .await
            .map_err(|error| ForwardError::Unreachable(error.to_string()))?;
        let mut request = tonic::Request::new(v1::ReshapeRequest {
            cluster_id: self.inner.cluster.to_string(),
            reshape: Some(match reshape {
                MembershipChange::Add(id) => Reshape::Add(id),
                MembershipChange::Remove(id) => Reshape::Remove(id),
                MembershipChange::Lead(id) => Reshape::Lead(id),
            }),
        });
        request.set_timeout(FORWARD_TIMEOUT);
        let answer = client.reshape(request).await.map_err(|status| {
            self.forget(leader);
            ForwardError::OutcomeUnknown(status.message().to_owned())
        })?;
        match answer.into_inner().error {
            None => Ok(Ok(())),
            Some(error) if error.code == "refused" => Ok(Err(MembershipError::Refused(error.message))),
            Some(error) if error.code == "pending" => Ok(Err(MembershipError::Pending(error.message))),
            Some(error) => Err(forward_error(error)),
        }
    }

    /// The newest blocks of events from `first` to `last` that a peer has, in the store's encoding.
    pub(crate) async fn fetch_blocks(&self, node: NodeId, first: u64, last: u64) -> Result<Bytes, PeerError> {
        let mut client = EventStoreServiceClient::new(self.channel(node, CONNECT_TIMEOUT).await?)
            .max_decoding_message_size(PEER_MESSAGE_BYTES_MAX);
        let request = v1::FetchBlocksRequest {
            cluster_id: self.inner.cluster.to_string(),
            first,
            last,
        };
        let answer = tokio::time::timeout(FETCH_TIMEOUT, client.fetch_blocks(request)).await;
        let answer =
            answer.unwrap_or_else(|_| Err(tonic::Status::unavailable("the peer did not answer in time")));
        Ok(self.answered(node, answer)?.records)
    }

    /// A batch of the archive, in the archive's encoding. Empty: the peer has no good copy.
    pub(crate) async fn fetch_batch(&self, node: NodeId, number: u64) -> Result<Vec<u8>, PeerError> {
        let mut client = ArchiveServiceClient::new(self.channel(node, CONNECT_TIMEOUT).await?);
        let request = v1::FetchBatchRequest {
            cluster_id: self.inner.cluster.to_string(),
            number,
        };
        let late = |_| tonic::Status::unavailable("the peer did not answer in time");
        let fetch = async {
            let answer = tokio::time::timeout(FETCH_TIMEOUT, client.fetch_batch(request)).await;
            let (mut pieces, mut bytes) = (answer.map_err(late)??.into_inner(), Vec::new());
            while let Some(piece) = tokio::time::timeout(FETCH_TIMEOUT, pieces.message())
                .await
                .map_err(late)??
            {
                bytes.extend_from_slice(&piece.data);
            }
            Ok(tonic::Response::new(bytes))
        };
        self.answered(node, fetch.await)
    }

    /// Has a peer read its copy of an object and compare the hash.
    pub(crate) async fn verify_blob(
        &self,
        node: NodeId,
        digest: &Digest,
        size_bytes: u64,
    ) -> Result<RemoteCopy, PeerError> {
        let mut client = self.client(node).await?;
        let mut request = tonic::Request::new(v1::StatBlobRequest {
            cluster_id: self.inner.cluster.to_string(),
            sha256: digest.to_string(),
            verify: true,
        });
        request.set_timeout(STAT_TIMEOUT + Duration::from_secs(size_bytes / READ_BYTES_PER_SECOND_MIN));
        let answer = self.answered(node, client.stat_blob(request).await)?;
        Ok(match answer.damage {
            _ if !answer.present => RemoteCopy::Missing,
            None => RemoteCopy::Unverified,
            Some(damage) if damage.is_empty() => RemoteCopy::Good,
            Some(damage) => RemoteCopy::Damaged(damage),
        })
    }

    /// Whether a peer has an object. The content is not read.
    pub(crate) async fn has_blob(&self, node: NodeId, digest: &Digest) -> Result<bool, PeerError> {
        let mut client = self.client(node).await?;
        let mut request = tonic::Request::new(v1::StatBlobRequest {
            cluster_id: self.inner.cluster.to_string(),
            sha256: digest.to_string(),
            verify: false,
        });
        request.set_timeout(STAT_TIMEOUT);
        Ok(self.answered(node, client.stat_blob(request).await)?.present)
    }

    /// Streams an object from a peer, starting at an offset. The content is not verified.
    pub(crate) async fn get_blob(
        &self,
        node: NodeId,
        digest: &Digest,
        offset_bytes: u64,
    ) -> Result<impl Stream<Item = Result<Bytes, PeerError>> + Send + use<>, PeerError> {
        let mut client = self.client(node).await?;
        let request = v1::GetBlobRequest {
            cluster_id: self.inner.cluster.to_string(),
            sha256: digest.to_string(),
            offset_bytes,
        };
        let stream = self.answered(node, client.get_blob(request).await)?;
        Ok(stream.map_ok(|chunk| chunk.data).map_err(PeerError::from))
    }

    /// Copies an object to a peer, which hashes it and stores it durably before replying.
    pub(crate) async fn put_blob<E: std::fmt::Display + Send + 'static>(
        &self,
        node: NodeId,
        digest: &Digest,
        size_bytes: u64,
        data: impl Stream<Item = Result<Bytes, E>> + Send + 'static,
    ) -> Result<(), PeerError> {
        let mut client = self.client(node).await?;
        let problem = Arc::new(Mutex::new(None));
        let header = v1::BlobChunk {
            cluster_id: self.inner.cluster.to_string(),
            sha256: digest.to_string(),
            size_bytes,
            data: Bytes::new(),
        };
        let chunks = {
            let problem = problem.clone();
            // A copy that cannot be read here ends the stream early, which the other side refuses as short.
            let data = data.map(|chunk| chunk.map_err(|error| error.to_string()));
            futures::stream::once(async { header }).chain(data.scan((), move |(), chunk| {
                let next = match chunk {
                    Ok(data) => Some(v1::BlobChunk {
                        data,
                        ..Default::default()
                    }),
                    Err(error) => {
                        *problem.lock() = Some(error);
                        None
                    }
                };
                async { next }
            }))
        };
        let answered = client.put_blob(chunks).await;
        if let Some(problem) = problem.lock().take() {
            return Err(PeerError::Answer(format!(
                "this node's own copy cannot be read: {problem}"
            )));
        }
        let answer = self.answered(node, answered)?;
        if answer.present && answer.size_bytes == size_bytes {
            return Ok(());
        }
        Err(PeerError::Answer("it did not keep the copy".into()))
    }

    async fn client(&self, node: NodeId) -> Result<PeerServiceClient<Channel>, PeerError> {
        Ok(PeerServiceClient::new(self.channel(node, CONNECT_TIMEOUT).await?)
            .max_decoding_message_size(PEER_MESSAGE_BYTES_MAX)
            .max_encoding_message_size(PEER_MESSAGE_BYTES_MAX))
    }

    async fn channel(&self, node: NodeId, connect_timeout: Duration) -> Result<Channel, PeerError> {
        let endpoint = match self.inner.book.lock().get(&node) {
            Some(member) => member.peer_endpoint.clone(),
            None => return Err(PeerError::Unknown(node.0)),
        };
        let known = self
            .inner
            .channels
            .lock()
            .get(&node)
            .filter(|(at, _)| *at == endpoint)
            .map(|(_, channel)| channel.clone());
        let channel = match known {
            Some(channel) => channel,
            None => {
                let options = ConnectOptions {
                    connect_timeout,
                    ..ConnectOptions::default()
                };
                let connected =
                    certs::tls::connect(&endpoint, &self.inner.tls, certs::Role::Coordinator, options).await;
                let channel = connected.map_err(|error| PeerError::Connect {
                    endpoint: endpoint.clone(),
                    problem: error.to_string(),
                })?;
                self.inner
                    .channels
                    .lock()
                    .insert(node, (endpoint, channel.clone()));
                channel
            }
        };
        Ok(channel)
    }

    /// A connection that failed is not used again.
    fn forget(&self, node: NodeId) {
        self.inner.channels.lock().remove(&node);
    }

    fn answered<T>(
        &self,
        node: NodeId,
        answer: Result<tonic::Response<T>, tonic::Status>,
    ) -> Result<T, PeerError> {
        match answer {
            Ok(answer) => Ok(answer.into_inner()),
            Err(status) => {
                if matches!(
                    status.code(),
                    tonic::Code::Unavailable | tonic::Code::Unknown | tonic::Code::Cancelled
                ) {
                    self.forget(node);
                }
                Err(status.into())
            }
        }
    }
}

fn forward_error(error: v1::ForwardError) -> ForwardError {
    match error.code.as_str() {
        "not_leader" => ForwardError::NotLeader,
        "busy" => ForwardError::Busy,
        "disk_full" => ForwardError::DiskFull(error.full),
        "too_large" => ForwardError::TooLarge,
        "feature_level" => ForwardError::Level(error.message),
        "halted" => ForwardError::Halted,
        _ => ForwardError::OutcomeUnknown(error.message),
    }
}
