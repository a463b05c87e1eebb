//! Long lists: storing that of a call, and loading one for the leader or for a replay.

use std::fmt::Display;
use std::time::Duration;

use bytes::Bytes;
use engine::Command;
use engine::command::Custody;
use engine::id::{Digest, NodeId, TaskKey};
use engine::lists::{List, ListError, ListRequest};
use futures::{Stream, TryStreamExt};
use sha2::{Digest as _, Sha256};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::partial::partial_name;
use super::{Evidence, EvidenceError};

/// After this time without a good copy, a list is unavailable.
const FETCH_MAX: Duration = Duration::from_secs(30);
/// After this time the next node is asked.
const NODE_MAX: Duration = Duration::from_secs(10);
/// The pause after every node has failed.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

const NO_ANSWER: &str = "no node answered";

/// Limits the work on lists that goes on at once.
pub(super) struct ListPermits {
    /// Each fetch holds a file or a stream open.
    fetching: Semaphore,
    /// Parsing takes a processor, and several times the list's size in memory.
    parsing: Semaphore,
}

impl Default for ListPermits {
    fn default() -> ListPermits {
        ListPermits {
            fetching: Semaphore::new(64),
            parsing: Semaphore::new(1),
        }
    }
}

impl Evidence {
    /// Stores and replicates the long list or the answer of a call, and commits its custody record.
    pub(crate) async fn store_list(
        &self,
        task: TaskKey,
        name: String,
        content: Bytes,
    ) -> Result<Digest, EvidenceError> {
        let (store, size_bytes) = (&self.inner.store, content.len() as u64);
        store.check_room()?;
        let file = partial_name(&["list", &uuid::Uuid::now_v7().to_string()]);
        let mut partial = store.partials().open_partial(&file).await?;
        partial.append(content, self.inner.size_bytes_max).await?;
        let sha256 = partial.finish().await?;
        let custody = |nodes| Custody {
            sha256,
            size_bytes,
            agent: Custody::no_host(),
            path: name.into_bytes(),
            task,
            collected_at: self.inner.control.raft().now(),
            changed_during_read: false,
            metadata: None,
            stored_at: None,
            nodes,
        };
        self.keep(&partial, &sha256, |nodes| {
            Command::Custody(Box::new(custody(nodes)))
        })
        .await?;
        Ok(sha256)
    }

    /// Fetches a list from any node with a good copy, and checks it. Always returns.
    pub(crate) async fn load_list(&self, request: ListRequest) -> Result<List, ListError> {
        let mut problem = NO_ANSWER.to_owned();
        let fetched = timeout(FETCH_MAX, async {
            loop {
                match self.fetch_from_holders(&request).await {
                    Ok(content) => return content,
                    Err(why) => problem = why,
                }
                sleep(RETRY_PAUSE).await;
            }
        });
        let content = fetched.await.map_err(|_| unavailable(problem))?;
        self.parse_list(request, content).await
    }

    /// The same, but asks each node only once, because a client waits for the answer.
    pub(crate) async fn load_list_once(&self, request: ListRequest) -> Result<List, ListError> {
        let content = self.fetch_from_holders(&request).await.map_err(unavailable)?;
        self.parse_list(request, content).await
    }

    async fn fetch_from_holders(&self, request: &ListRequest) -> Result<Vec<u8>, String> {
        let mut problem = match self.unpack_list(request).await {
            Ok(Some(content)) => return Ok(content),
            Ok(None) => NO_ANSWER.to_owned(),
            Err(why) => why,
        };
        for node in self.list_holders(request) {
            match self.fetch_list(node, request).await {
                Ok(content) => return Ok(content),
                Err(why) => problem = format!("node {}: {why}", node.0),
            }
        }
        Err(problem)
    }

    async fn unpack_list(&self, request: &ListRequest) -> Result<Option<Vec<u8>>, String> {
        let _permit = self
            .inner
            .lists
            .fetching
            .acquire()
            .await
            .map_err(|error| error.to_string())?;
        self.unpack(request.id.sha256)
            .await
            .map_err(|error| error.to_string())
    }

    async fn parse_list(&self, request: ListRequest, content: Vec<u8>) -> Result<List, ListError> {
        let _permit = self.inner.lists.parsing.acquire().await.map_err(unavailable)?;
        let parsed = tokio::task::spawn_blocking(move || request.parse(&content));
        parsed.await.map_err(unavailable)?
    }

    /// The members that hold a list: this node first, then those that are not known to be silent.
    fn list_holders(&self, request: &ListRequest) -> Vec<NodeId> {
        let control = &self.inner.control;
        let mut holders: Vec<NodeId> = control.local(|state| {
            let nodes = state
                .file(&request.id.sha256)
                .into_iter()
                .flat_map(|(_, nodes)| nodes);
            nodes
                .copied()
                .filter(|node| *node == NodeId::BUCKET || state.node(*node).is_some())
                .collect()
        });
        let status = control.raft().status();
        let is_silent = |node: &NodeId| {
            status
                .peers
                .iter()
                .any(|peer| peer.id == node.0 && !peer.recently_active)
        };
        holders.sort_by_key(|node| (*node != self.inner.node, is_silent(node), *node == NodeId::BUCKET));
        holders
    }

    async fn fetch_list(&self, node: NodeId, request: &ListRequest) -> Result<Vec<u8>, String> {
        let (inner, sha256) = (&self.inner, &request.id.sha256);
        let _permit = inner
            .lists
            .fetching
            .acquire()
            .await
            .map_err(|error| error.to_string())?;
        let fetched = timeout(NODE_MAX, async {
            let data = self.open(node, sha256, 0..request.size_bytes).await;
            read_verified(data.map_err(|error| error.to_string())?, request).await
        });
        fetched
            .await
            .map_err(|_| format!("no answer within {NODE_MAX:?}"))?
    }
}

async fn read_verified<E: Display>(
    data: impl Stream<Item = Result<Bytes, E>>,
    request: &ListRequest,
) -> Result<Vec<u8>, String> {
    let mut data = std::pin::pin!(data.map_err(|error| error.to_string()));
    let (mut content, mut hasher) = (Vec::with_capacity(request.size_bytes as usize), Sha256::new());
    while let Some(chunk) = data.try_next().await? {
        if (content.len() + chunk.len()) as u64 > request.size_bytes {
            return Err("its copy is longer than the custody record says".into());
        }
        hasher.update(&chunk);
        content.extend_from_slice(&chunk);
    }
    match <[u8; 32]>::from(hasher.finalize()) == request.id.sha256.0 {
        true => Ok(content),
        false => Err("its copy is damaged".into()),
    }
}

fn unavailable(why: impl Display) -> ListError {
    ListError::Unavailable(why.to_string())
}
