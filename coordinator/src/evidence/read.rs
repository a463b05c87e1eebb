//! Reading evidence back through any node, verified while it streams.

use std::collections::BTreeMap;

use bytes::Bytes;
use engine::id::{AgentId, Digest, NodeId};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use sha2::{Digest as _, Sha256};

use super::{Evidence, EvidenceError};
use crate::attempt::NamedAttempt;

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

impl Evidence {
    /// The content of recorded evidence, from this node's copy or another's.
    pub async fn read(&self, digest: Digest, offset: u64) -> Result<Content, EvidenceError> {
        let inner = &self.inner;
        let (size_bytes, holders) = self.holders(&digest).await?;
        if inner.store.size(&digest).await? == Some(size_bytes) {
            let data = inner.store.read(&digest, 0, size_bytes).boxed();
            return Ok(Content {
                size_bytes,
                data: verified(digest, inner.node, offset, data),
            });
        }
        for node in holders.into_iter().filter(|node| *node != inner.node) {
            match inner.peers.get_blob(node, &digest, 0).await {
                Ok(data) => {
                    let data = data.map_err(move |error| EvidenceError::Damaged {
                        digest,
                        node: node.0.to_string(),
                        problem: error.to_string(),
                    });
                    return Ok(Content {
                        size_bytes,
                        data: verified(digest, node, offset, data.boxed()),
                    });
                }
                Err(error) => {
                    tracing::info!(%digest, node = node.0, %error, "could not read evidence from a node");
                }
            }
        }
        Err(EvidenceError::Unreachable(digest))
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
            state.run(&attempt.run).is_some_and(|run| {
                let view = state.view_of(&run.requester);
                let mut records = state.handed_in().filter(|record| record.sha256 == digest);
                records.any(|record| {
                    record.submission == playbook::YaraRules::SUBMISSION || view.has_submitted(record)
                })
            })
        };
        let is_named = names(&assignment.parameters, &digest);
        if !is_named || !(control.local(is_handed_in) || control.query(is_handed_in).await?) {
            return Err(EvidenceError::NotNamed(digest));
        }
        self.read(digest, 0).await
    }

    /// Verifies every copy against the digest.
    pub async fn verify(&self, digest: Digest) -> Result<Vec<CopyCheck>, EvidenceError> {
        let inner = &self.inner;
        let (size_bytes, holders) = self.holders(&digest).await?;
        let mut checks = Vec::new();
        for node in holders {
            let data = if node == inner.node {
                match inner.store.size(&digest).await? {
                    Some(found) if found == size_bytes => {
                        Ok(inner.store.read(&digest, 0, size_bytes).boxed())
                    }
                    Some(found) => Err((true, format!("it has {found} bytes, not {size_bytes}"))),
                    None => Err((false, "it is not there".to_owned())),
                }
            } else {
                match inner.peers.stat_blob(node, &digest).await {
                    Ok(None) => Err((false, "it is not there".to_owned())),
                    Err(error) => Err((false, error.to_string())),
                    Ok(Some(_)) => match inner.peers.get_blob(node, &digest, 0).await {
                        Err(error) => Err((true, error.to_string())),
                        Ok(data) => Ok(data
                            .map_err(move |error| EvidenceError::Damaged {
                                digest,
                                node: node.0.to_string(),
                                problem: error.to_string(),
                            })
                            .boxed()),
                    },
                }
            };
            let (present, problem) = match data {
                Err((present, problem)) => (present, Some(problem)),
                Ok(data) => {
                    let mut data = verified(digest, node, u64::MAX, data);
                    let read = async {
                        while data.try_next().await?.is_some() {}
                        Ok::<_, EvidenceError>(())
                    };
                    (true, read.await.err().map(|error| error.to_string()))
                }
            };
            checks.push(CopyCheck {
                node,
                present,
                verified: problem.is_none(),
                problem,
            });
        }
        Ok(checks)
    }

    /// Returns the size and the recorded holders that are still members, from a linearizable read.
    async fn holders(&self, digest: &Digest) -> Result<(u64, Vec<NodeId>), EvidenceError> {
        let found = self
            .inner
            .control
            .query(|state| {
                let mut size = None;
                let mut nodes = Vec::new();
                for (_, size_bytes, holders) in state.held().filter(|(sha256, ..)| *sha256 == digest) {
                    size = Some(size_bytes);
                    nodes.extend(holders.iter().filter(|node| state.node(**node).is_some()));
                }
                size.map(|size| (size, nodes))
            })
            .await?;
        let (size, mut nodes) = found.ok_or(EvidenceError::NotFound(*digest))?;
        nodes.sort_unstable();
        nodes.dedup();
        Ok((size, nodes))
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
            node: node.0.to_string(),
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
