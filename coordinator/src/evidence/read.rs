//! Reading evidence back through any node, from any good copy, verified while it streams.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use engine::id::{AgentId, Digest, NodeId};
use futures::stream::BoxStream;
use futures::{FutureExt, Stream, StreamExt, TryStreamExt};
use sha2::{Digest as _, Sha256};

use super::scrub::Fault;
use super::shortfall::copies_wanted;
use super::store::READ_BYTES;
use super::{Evidence, EvidenceError};
use crate::attempt::NamedAttempt;
use crate::peers::{PeerError, RemoteCopy};

/// How long a reader waits for the choice of a copy before it gets its stream. A large copy takes longer to verify
/// than callers wait for an answer.
const CHOICE_PATIENCE: Duration = Duration::from_secs(3);
/// How long an upload waits to learn that its content is stored already.
const SOUND_WITHIN: Duration = Duration::from_secs(5);

/// An object's size and content. The stream ends with an error if the digest does not match. The caller must then
/// discard the bytes that it has read.
pub struct Content {
    /// The size of the whole object.
    pub size_bytes: u64,
    /// The bytes from the requested offset.
    pub data: BoxStream<'static, Result<Bytes, EvidenceError>>,
}

/// The result of verifying one node's copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CopyCheck {
    /// The node that should hold the copy.
    pub node: NodeId,
    /// Whether the copy was found.
    pub present: bool,
    /// Whether the copy matches its digest.
    pub verified: bool,
    /// What is wrong, if anything.
    pub problem: Option<String>,
}

/// The result of verifying all copies.
pub(crate) struct Verification {
    pub copies: Vec<CopyCheck>,
    /// How many copies there should be.
    pub copies_wanted: usize,
}

impl Verification {
    /// Whether all copies are good, and there are enough.
    pub fn is_ok(&self) -> bool {
        self.copies.len() >= self.copies_wanted && self.copies.iter().all(|copy| copy.verified)
    }
}

impl Evidence {
    /// The content of recorded evidence, from the first good copy.
    pub async fn read(&self, digest: Digest, offset: u64) -> Result<Content, EvidenceError> {
        let (size_bytes, holders) = self.holders(&digest).await?;
        match self.unpack(digest).await {
            Ok(Some(list)) => {
                let rest = list.get(offset as usize..).unwrap_or_default();
                let chunks = Vec::from_iter(rest.chunks(READ_BYTES as usize).map(Bytes::copy_from_slice));
                Ok(Content {
                    size_bytes,
                    data: futures::stream::iter(chunks).map(Ok).boxed(),
                })
            }
            Err(error) if holders.is_empty() => Err(error),
            // Another host may have sent the same list as a file.
            Ok(None) | Err(_) => self.read_file(digest, (size_bytes, holders), offset).await,
        }
    }

    /// Like [`Evidence::read`], for content with a file of its own.
    pub(super) async fn read_file(
        &self,
        digest: Digest,
        (size_bytes, holders): (u64, Vec<NodeId>),
        offset: u64,
    ) -> Result<Content, EvidenceError> {
        if holders.is_empty() {
            return Err(EvidenceError::Lost(digest));
        }
        let mut opening = self
            .clone()
            .open_good_copy(digest, size_bytes, holders, offset)
            .boxed();
        let data = match tokio::time::timeout(CHOICE_PATIENCE, &mut opening).await {
            Ok(opened) => opened?,
            Err(_) => futures::stream::once(opening).try_flatten().boxed(),
        };
        Ok(Content { size_bytes, data })
    }

    /// Verifies a copy before it sends a byte of it, because a reader cannot take bytes back.
    async fn open_good_copy(
        self,
        digest: Digest,
        size_bytes: u64,
        mut holders: Vec<NodeId>,
        offset: u64,
    ) -> Result<BoxStream<'static, Result<Bytes, EvidenceError>>, EvidenceError> {
        let inner = &self.inner;
        holders.sort_by_key(|node| (*node != inner.node, *node == NodeId::BUCKET));
        let mut failure = EvidenceError::Unreachable(digest);
        for node in holders {
            let damaged = move |problem: String| EvidenceError::Damaged {
                digest,
                node: label(node),
                problem,
            };
            let opened = match self.check(node, digest, size_bytes).await {
                Ok(Ok(())) => self.open(node, &digest, 0..size_bytes).await,
                Ok(Err(Fault::Damaged(problem))) => {
                    failure = damaged(problem);
                    continue;
                }
                Ok(Err(Fault::Missing)) => continue,
                Err(error) => Err(error),
            };
            match opened {
                Ok(data) => return Ok(verified(digest, node, offset, data)),
                Err(error) => {
                    tracing::info!(%digest, node = node.0, %error, "could not read evidence from a node");
                    if node == NodeId::BUCKET {
                        failure = error;
                    }
                }
            }
        }
        Err(failure)
    }

    /// The bytes of one holder's copy, unverified. The range ends at the file's size.
    pub(super) async fn open(
        &self,
        node: NodeId,
        digest: &Digest,
        range: Range<u64>,
    ) -> Result<BoxStream<'static, Result<Bytes, EvidenceError>>, EvidenceError> {
        let (inner, digest) = (&self.inner, *digest);
        if node == NodeId::BUCKET {
            return Ok(self.read_from_bucket(&digest, range)?.boxed());
        }
        if node == inner.node {
            return Ok(inner.store.read(&digest, range.start, range.end).boxed());
        }
        let broken = move |error: PeerError| EvidenceError::Damaged {
            digest,
            node: label(node),
            problem: error.to_string(),
        };
        let data = inner.peers.get_blob(node, &digest, range.start).await?;
        Ok(data.map_err(broken).boxed())
    }

    /// Reads an operator-submitted file that the parameters of this agent's attempt name. Agents can read nothing else,
    /// in particular no evidence from other hosts.
    pub(crate) async fn read_named(
        &self,
        agent: &AgentId,
        attempt: &NamedAttempt,
        digest: Digest,
    ) -> Result<Content, EvidenceError> {
        let assignment = self.assigned(agent, attempt).await?;
        // Parameters may derive from host output, so they never grant access to evidence collected from hosts.
        let control = &self.inner.control;
        // A task may use only what the requester of its run may read. Rule sets are part of playbooks, and open to all.
        let is_handed_in = |state: &engine::State| {
            let mut records = state.submitted_as(&digest);
            state.run(&attempt.run).is_some_and(|run| {
                state.view_of(&run.requester).has_submission_of(&digest)
                    || records.any(|record| record.submission == playbook::YaraRules::SUBMISSION)
            })
        };
        let is_named = names(&assignment.parameters, &digest);
        if !is_named || !(control.local(is_handed_in) || control.query(is_handed_in).await?) {
            return Err(EvidenceError::NotNamed(digest));
        }
        self.read(digest, 0).await
    }

    /// Whether all copies are good, and there are enough. In doubt they are not.
    pub(super) async fn is_sound(&self, digest: Digest) -> bool {
        let verified = tokio::time::timeout(SOUND_WITHIN, self.verify(digest).boxed()).await;
        matches!(verified, Ok(Ok(found)) if found.is_ok())
    }

    /// Verifies every copy against the digest. The holder of a bad copy then replaces it. The copies of a packed list
    /// are those of its pack.
    pub(crate) async fn verify(&self, mut digest: Digest) -> Result<Verification, EvidenceError> {
        let (mut size_bytes, mut holders) = self.holders(&digest).await?;
        if holders.is_empty()
            && let Some(pack) = self.inner.control.local(|state| state.pack_of(&digest))
        {
            (digest, (size_bytes, holders)) = (pack, self.holders(&pack).await?);
        }
        let check = |node: NodeId| async move {
            let (present, problem) = match self.check(node, digest, size_bytes).await {
                Ok(Ok(())) => (true, None),
                Ok(Err(fault)) => (fault != Fault::Missing, Some(fault.to_string())),
                Err(error) => (false, Some(error.to_string())),
            };
            CopyCheck {
                node,
                present,
                verified: problem.is_none(),
                problem,
            }
        };
        Ok(Verification {
            copies_wanted: match holders.contains(&NodeId::BUCKET) {
                true => 1,
                false => self.inner.control.local(copies_wanted),
            },
            copies: futures::future::join_all(holders.into_iter().map(check)).await,
        })
    }

    /// Has a node read its copy. The outer error says that the node did not answer.
    async fn check(
        &self,
        node: NodeId,
        digest: Digest,
        size_bytes: u64,
    ) -> Result<Result<(), Fault>, EvidenceError> {
        match node {
            NodeId::BUCKET => self.check_bucket(digest).await,
            _ if node == self.inner.node => Ok(self.inspect(digest).await.map(drop)),
            _ => Ok(self.check_remote(node, digest, size_bytes).await?),
        }
    }

    pub(super) async fn check_remote(
        &self,
        node: NodeId,
        digest: Digest,
        size_bytes: u64,
    ) -> Result<Result<(), Fault>, PeerError> {
        let peers = &self.inner.peers;
        Ok(match peers.verify_blob(node, &digest, size_bytes).await? {
            RemoteCopy::Good => Ok(()),
            RemoteCopy::Missing => Err(Fault::Missing),
            RemoteCopy::Damaged(problem) => Err(Fault::Damaged(problem)),
            RemoteCopy::Unverified => {
                compare(digest, hash_of(peers.get_blob(node, &digest, 0).await?).await?)
            }
        })
    }

    /// Returns the size and the recorded holders that are still members, from a linearizable read.
    pub(crate) async fn holders(&self, digest: &Digest) -> Result<(u64, Vec<NodeId>), EvidenceError> {
        let find = |state: &engine::State| {
            let Some((size_bytes, holders)) = state.file(digest) else {
                let deleted = state.deletion_of(digest).cloned();
                return Err(deleted.map_or(EvidenceError::NotFound(*digest), EvidenceError::Deleted));
            };
            let members = holders
                .iter()
                .filter(|node| **node == NodeId::BUCKET || state.node(**node).is_some());
            Ok((size_bytes, members.copied().collect()))
        };
        self.inner.control.query(find).await?
    }
}

fn label(node: NodeId) -> String {
    match node {
        NodeId::BUCKET => "s3".to_owned(),
        NodeId(id) => id.to_string(),
    }
}

/// Whether a parameter equals the evidence's name. Substrings do not count, because longer text may be untrusted.
fn names(parameters: &str, digest: &Digest) -> bool {
    let parameters: BTreeMap<String, serde_json::Value> =
        serde_json::from_str(parameters).unwrap_or_default();
    let name = playbook::YaraRules::named(&digest.to_string());
    let is_pinned = |text: &str| {
        text.starts_with("ruleset://") && text.split_once('@').is_some_and(|(_, pin)| pin == name)
    };
    parameters
        .values()
        .filter_map(|value| value.as_str())
        .any(|text| text == name || is_pinned(text))
}

pub(super) async fn hash_of<E>(data: impl Stream<Item = Result<Bytes, E>>) -> Result<Digest, E> {
    let (mut data, mut hasher) = (std::pin::pin!(data), Sha256::new());
    while let Some(chunk) = data.try_next().await? {
        hasher.update(&chunk);
    }
    Ok(Digest(hasher.finalize().into()))
}

pub(super) fn compare(expected: Digest, found: Digest) -> Result<(), Fault> {
    match found == expected {
        true => Ok(()),
        false => Err(Fault::Damaged(format!("its content hashes to {found}"))),
    }
}

/// Yields the bytes from `offset` while hashing the whole stream. Fails at the end if the digest differs.
fn verified(
    digest: Digest,
    node: NodeId,
    offset: u64,
    data: BoxStream<'static, Result<Bytes, EvidenceError>>,
) -> BoxStream<'static, Result<Bytes, EvidenceError>> {
    let start = (data, Sha256::new(), 0u64);
    futures::stream::try_unfold(Some(start), move |state| async move {
        let Some((mut data, mut hasher, mut at)) = state else {
            return Ok(None);
        };
        while let Some(chunk) = data.try_next().await? {
            hasher.update(&chunk);
            let begin = at;
            at += chunk.len() as u64;
            if at > offset {
                let skip = offset.saturating_sub(begin) as usize;
                return Ok(Some((chunk.slice(skip..), Some((data, hasher, at)))));
            }
        }
        let found = Digest(hasher.finalize().into());
        if found == digest {
            return Ok(None);
        }
        Err(EvidenceError::Damaged {
            digest,
            node: label(node),
            problem: format!("its content hashes to {found}"),
        })
    })
    .boxed()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_parameter_names_evidence() {
        let digest = Digest([0xab; 32]);
        let named = format!("sha256:{digest}");
        assert!(names(&format!("{{\"rules\": \"{named}\"}}"), &digest));
        for parameters in [
            format!("{{\"rules\": \"// {named}\"}}"),
            format!("{{\"rules\": \"{digest}\"}}"),
            format!("{{\"paths\": [\"{named}\"]}}"),
            "{}".to_owned(),
        ] {
            assert!(!names(&parameters, &digest), "{parameters}");
        }
    }
}
