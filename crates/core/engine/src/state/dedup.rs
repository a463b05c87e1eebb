//! Request deduplication: a repeated request id gets the same reply.

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize};
use sha2::Digest as _;

use crate::codec::to_bytes;
use crate::command::{Command, Envelope};
use crate::compat::logged::Logged;
use crate::effect::Reply;
use crate::id::{Digest, RequestId};
use crate::limits::REQUESTS_REMEMBERED_MAX;

/// The newest [`REQUESTS_REMEMBERED_MAX`] answers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Dedup {
    answers: OrdMap<RequestId, (Digest, Reply)>,
    order: Vector<RequestId>,
}

impl Dedup {
    /// The request's fingerprint and the reply stored under this id.
    pub fn get(&self, id: &RequestId) -> Option<&(Digest, Reply)> {
        self.answers.get(id)
    }

    pub fn len(&self) -> usize {
        self.order.len()
    }

    pub(crate) fn remember(&mut self, id: RequestId, asked: Digest, reply: Reply) {
        if self.answers.insert(id, (asked, reply)).is_none() {
            self.order.push_back(id);
        }
        if self.order.len() > REQUESTS_REMEMBERED_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.answers.remove(&oldest);
        }
    }
}

/// The hash that identifies equal requests. For a `StartRun` it covers only the client's input. The run's id, the
/// resolved targets and the values locked by others come from the receiving node, and differ on a retry at another
/// node.
pub(crate) fn fingerprint(envelope: &Envelope) -> Digest {
    let bytes = match &envelope.command {
        Command::StartRun(start) => {
            let (actor, verb, manifest) = (&envelope.actor, "start_run", start.manifest_hash);
            let expected = start
                .plan_metadata
                .as_ref()
                .and_then(|plan_metadata| plan_metadata.expected);
            let mut bytes = match (start.inputs_hash, expected) {
                (None, None) => to_bytes(&(actor, verb, manifest, &start.inputs)),
                (None, Some(expected)) => to_bytes(&((actor, verb, manifest, &start.inputs), expected)),
                (Some(asked), expected) => to_bytes(&(actor, verb, manifest, asked, expected)),
            };
            bytes.extend(start.incident.iter().flat_map(to_bytes));
            bytes
        }
        command => to_bytes(&(&envelope.actor, Logged(command))),
    };
    Digest(sha2::Sha256::digest(bytes).into())
}
