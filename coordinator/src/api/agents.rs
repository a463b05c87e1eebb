//! The agent API: sessions, evidence uploads, and downloads of evidence that a task names.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use engine::command::Follower;
use engine::id::{AgentId, Digest};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use proto::v1;
use proto::v1::agent_service_server::AgentService;
use tonic::{Request, Response, Status, Streaming};

use super::auth::{self, Share};
use super::roots;
use crate::authorities::LiveAuthorities;
use crate::control::Control;
use crate::error::{ApiError, invalid};
use crate::evidence::Evidence;
use crate::evidence::upload::{Offer, Receipt, UploadHeader, UploadTrailer};
use crate::hub::{Hub, wire};
use crate::protocol::CHUNK_BYTES_MAX;

/// How long DNS may take for the name of a member.
const RESOLVE_WITHIN: Duration = Duration::from_secs(5);
/// How long a host may take to send the pieces of a list. Other hosts may wait for its share of the window.
const PIECES_WITHIN: Duration = Duration::from_secs(15);

/// The agents' service.
pub struct Agents {
    hub: Hub,
    evidence: Evidence,
    control: Control,
    authorities: LiveAuthorities,
}

impl Agents {
    /// Creates the service.
    pub fn new(hub: Hub, evidence: Evidence, control: Control, authorities: LiveAuthorities) -> Agents {
        Agents {
            hub,
            evidence,
            control,
            authorities,
        }
    }
}

/// Returns the calling agent if its record still accepts its key. Used by calls outside a session.
pub(super) async fn enrolled<T>(control: &Control, request: &Request<T>) -> Result<AgentId, ApiError> {
    let (agent, key) = auth::agent(request)?;
    let is_enrolled =
        |state: &engine::State| state.agent(&agent).is_some_and(|agent| agent.accepts_key(&key));
    if control.local(is_enrolled) || control.query(is_enrolled).await? {
        return Ok(agent);
    }
    Err(ApiError::NotEnrolled(agent.to_string()))
}

#[tonic::async_trait]
impl AgentService for Agents {
    type SessionStream = BoxStream<'static, Result<v1::CoordinatorMessage, Status>>;

    async fn session(
        &self,
        request: Request<Streaming<v1::AgentMessage>>,
    ) -> Result<Response<Self::SessionStream>, Status> {
        let (agent, key) = auth::agent(&request)?;
        let peer = request
            .extensions()
            .get::<certs::tls::Peer>()
            .cloned()
            .ok_or(ApiError::NotAllowed)?;
        let share = request.extensions().get::<Arc<Share>>().cloned();
        let inbound = paced(request.into_inner(), share.ok_or(ApiError::NotAllowed)?);
        Ok(Response::new(self.hub.serve(agent, key, &peer, inbound).boxed()))
    }

    async fn sync_roots(
        &self,
        request: Request<v1::SyncRootsRequest>,
    ) -> Result<Response<v1::SyncRootsReply>, Status> {
        let who = Follower::Host(enrolled(&self.control, &request).await?);
        let leaf = auth::certificate(&request)?;
        let reply = roots::sync(&self.control, &self.authorities, who, &leaf, request.get_ref());
        Ok(Response::new(reply.await?))
    }

    async fn resolve_member(
        &self,
        request: Request<v1::ResolveMemberRequest>,
    ) -> Result<Response<v1::ResolveMemberReply>, Status> {
        enrolled(&self.control, &request).await?;
        let endpoint = request.into_inner().endpoint;
        let mut addresses = Vec::new();
        // Any other name would give an isolated host a way out through DNS.
        if self
            .control
            .local(|state| state.nodes().any(|node| node.agent_endpoint == endpoint))
        {
            let found = tokio::time::timeout(RESOLVE_WITHIN, tokio::net::lookup_host(&endpoint)).await;
            match found.unwrap_or_else(|late| Err(late.into())) {
                Ok(found) => addresses.extend(found.map(|address| address.ip().to_string())),
                Err(error) => {
                    tracing::info!(endpoint, %error, "cannot resolve a member for an isolated host");
                }
            }
        }
        Ok(Response::new(v1::ResolveMemberReply { addresses }))
    }

    async fn list_own_orders(
        &self,
        request: Request<v1::ListOwnOrdersRequest>,
    ) -> Result<Response<v1::ListOwnOrdersReply>, Status> {
        let (agent, now) = (
            enrolled(&self.control, &request).await?,
            self.control.raft().now(),
        );
        let state = self
            .control
            .query(engine::State::clone)
            .await
            .map_err(ApiError::from)?;
        let orders = engine::active::leased_orders(&state, &agent, now).into_iter();
        let orders = orders.map(|(run, action, parameters)| v1::OwnOrder {
            run_id: run.to_string(),
            action: action.to_owned(),
            parameters_json: parameters.to_string(),
        });
        Ok(Response::new(v1::ListOwnOrdersReply {
            orders: orders.collect(),
        }))
    }

    type GetNamedEvidenceStream = BoxStream<'static, Result<v1::NamedEvidenceData, Status>>;

    async fn get_named_evidence(
        &self,
        request: Request<v1::NamedEvidenceRequest>,
    ) -> Result<Response<Self::GetNamedEvidenceStream>, Status> {
        let agent = enrolled(&self.control, &request).await?;
        let asked = request.into_inner();
        let attempt = attempt(asked.key.as_ref())?;
        let sha256: Digest = asked.sha256.parse().map_err(|error| invalid("sha256", error))?;
        let content = self.evidence.read_named(&agent, &attempt, sha256).await;
        let data = content.map_err(ApiError::from)?.data;
        let data = data.map_ok(|data| v1::NamedEvidenceData { data });
        Ok(Response::new(
            data.map_err(|error| Status::from(ApiError::from(error))).boxed(),
        ))
    }

    async fn evidence_offset(
        &self,
        request: Request<v1::EvidenceOffsetRequest>,
    ) -> Result<Response<v1::EvidenceOffsetReply>, Status> {
        let agent = enrolled(&self.control, &request).await?;
        let asked = request.into_inner();
        let attempt = attempt(asked.key.as_ref())?;
        let offset = self
            .evidence
            .upload_offset(&agent, &attempt, &asked.upload_id)
            .await;
        let offset_bytes = offset.map_err(ApiError::from)?;
        Ok(Response::new(v1::EvidenceOffsetReply { offset_bytes }))
    }

    async fn put_evidence(
        &self,
        request: Request<Streaming<v1::EvidenceChunk>>,
    ) -> Result<Response<v1::EvidenceReceipt>, Status> {
        let agent = enrolled(&self.control, &request).await?;
        let mut chunks = request.into_inner();
        let first = chunks
            .message()
            .await?
            .ok_or_else(|| invalid("header", "the upload is empty"))?;
        let header = header(
            first
                .header
                .ok_or_else(|| invalid("header", "it is missing from the first message"))?,
        )?;
        let mut upload = self
            .evidence
            .begin_upload(agent, header)
            .await
            .map_err(ApiError::from)?;
        let mut next = Some((first.data, first.trailer));
        let trailer = loop {
            let (data, trailer): (Bytes, Option<v1::EvidenceTrailer>) = match next.take() {
                Some(next) => next,
                None => {
                    let chunk = chunks
                        .message()
                        .await?
                        .ok_or_else(|| invalid("trailer", "it is missing at the end of the upload"))?;
                    (chunk.data, chunk.trailer)
                }
            };
            if data.len() > CHUNK_BYTES_MAX {
                return Err(invalid("data", "a chunk is larger than Welcome allows").into());
            }
            if !data.is_empty() {
                upload.append(data).await.map_err(ApiError::from)?;
            }
            if let Some(trailer) = trailer {
                break trailer;
            }
        };
        let receipt = upload.complete(parse_trailer(trailer)?).await.map_err(|error| {
            tracing::info!(%error, "an upload was refused");
            ApiError::from(error)
        })?;
        Ok(Response::new(wire_receipt(&receipt)))
    }

    type PutListStream = BoxStream<'static, Result<v1::PutListReply, Status>>;

    async fn put_list(
        &self,
        request: Request<Streaming<v1::PutListRequest>>,
    ) -> Result<Response<Self::PutListStream>, Status> {
        let agent = enrolled(&self.control, &request).await?;
        let mut messages = request.into_inner();
        let first = messages.message().await?.unwrap_or_default();
        let (hashes, []) = first.piece_hashes.as_chunks() else {
            return Err(invalid("piece_hashes", "each hash must have 32 bytes").into());
        };
        let upload = self
            .evidence
            .begin_list(agent, offer(first.offer.unwrap_or_default())?, hashes);
        let upload = upload.await.map_err(ApiError::from)?;
        let wanted = v1::PutListReply {
            wanted: upload.wanted(),
            receipt: None,
        };
        // In a task of its own, the timeout holds also for a host that reads no reply.
        let stored = tokio::spawn(async move {
            let second = tokio::time::timeout(PIECES_WITHIN, messages.message())
                .await
                .unwrap_or(Ok(None))?;
            let second = second.ok_or_else(|| invalid("pieces", "they did not arrive in time"))?;
            let receipt = upload
                .complete(second.pieces, &second.numbers)
                .await
                .map_err(ApiError::from)?;
            Ok(v1::PutListReply {
                wanted: Vec::new(),
                receipt: Some(wire_receipt(&receipt)),
            })
        });
        let stored =
            futures::stream::once(async { stored.await.map_err(|error| Status::from_error(error.into()))? });
        Ok(Response::new(
            futures::stream::iter([Ok(wanted)]).chain(stored).boxed(),
        ))
    }

    async fn put_unchanged(
        &self,
        request: Request<v1::EvidenceOffer>,
    ) -> Result<Response<v1::EvidenceReceipt>, Status> {
        let agent = enrolled(&self.control, &request).await?;
        let receipt = self
            .evidence
            .put_unchanged(agent, offer(request.into_inner())?)
            .await;
        Ok(Response::new(wire_receipt(&receipt.map_err(ApiError::from)?)))
    }
}

/// What a session's message costs in units of a [`Share`], unless it has reports. Each may become a log entry.
const MESSAGE_UNITS: usize = 20;
/// A message costs a further unit for so many bytes.
const UNIT_BYTES: usize = 4 << 10;

/// Reads a session no faster than its agent's share allows. Flow control then makes the agent wait.
fn paced(
    messages: Streaming<v1::AgentMessage>,
    share: Arc<Share>,
) -> BoxStream<'static, Result<v1::AgentMessage, Status>> {
    let pay = move |message: v1::AgentMessage| {
        let share = share.clone();
        async move {
            share.pay(units(&message)).await;
            Ok(message)
        }
    };
    messages.and_then(pay).boxed()
}

fn units(message: &v1::AgentMessage) -> u32 {
    let work = match &message.body {
        Some(v1::agent_message::Body::Reports(reports)) => reports.reports.len().max(1),
        _ => MESSAGE_UNITS,
    };
    u32::try_from(work + prost::Message::encoded_len(message) / UNIT_BYTES).unwrap_or(u32::MAX)
}

/// The longest path that Linux allows.
const PATH_BYTES_MAX: usize = 4_096;

fn path(field: &'static str, path: &[u8]) -> Result<Vec<u8>, ApiError> {
    if path.is_empty() || path.len() > PATH_BYTES_MAX {
        return Err(invalid(field, "it must have 1 to 4096 bytes"));
    }
    Ok(path.to_vec())
}

fn offer(offer: v1::EvidenceOffer) -> Result<Offer, ApiError> {
    Ok(Offer {
        attempt: attempt(offer.key.as_ref())?,
        path: path("path", &offer.path)?,
        content: parse_trailer(offer.content.unwrap_or_default())?,
    })
}

fn wire_receipt(receipt: &Receipt) -> v1::EvidenceReceipt {
    v1::EvidenceReceipt {
        sha256: receipt.sha256.to_string(),
        size_bytes: receipt.size_bytes,
        copies: receipt.nodes.len() as u32,
    }
}

fn header(header: v1::EvidenceHeader) -> Result<UploadHeader, ApiError> {
    Ok(UploadHeader {
        path: path("header.path", &header.path)?,
        attempt: attempt(header.key.as_ref())?,
        upload_id: header.upload_id,
        offset_bytes: header.offset_bytes,
        size_bytes_max: header.size_bytes_max,
    })
}

fn parse_trailer(trailer: v1::EvidenceTrailer) -> Result<UploadTrailer, ApiError> {
    Ok(UploadTrailer {
        sha256: trailer
            .sha256
            .parse::<Digest>()
            .map_err(|error| invalid("trailer.sha256", error))?,
        size_bytes: trailer.size_bytes,
        read_at: engine::Timestamp(trailer.read_at_ms),
        changed_during_read: trailer.changed_during_read,
        metadata: trailer.metadata.map(|file| engine::command::FileMetadata {
            uid: file.uid,
            gid: file.gid,
            mode: file.mode,
            inode: file.inode,
            accessed_ms: file.accessed_ms,
            modified_ms: file.modified_ms,
            changed_ms: file.changed_ms,
            created_ms: file.created_ms,
        }),
    })
}

fn attempt(key: Option<&v1::AttemptKey>) -> Result<crate::attempt::NamedAttempt, ApiError> {
    let key = key.ok_or_else(|| invalid("key", "no attempt is named"))?;
    wire::attempt(key).map_err(|problem| invalid("key", problem))
}
