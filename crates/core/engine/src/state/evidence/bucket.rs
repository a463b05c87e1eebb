//! Evidence in an S3 bucket, which custody records name as the holder [`NodeId::BUCKET`].

use playbook::YaraRules;
use serde_json::json;

use super::numbers;
use crate::effect::Reply;
use crate::id::{Digest, NodeId};
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

impl State {
    /// Whether the bucket has a copy of this file.
    pub fn is_in_bucket(&self, sha256: &Digest) -> bool {
        self.evidence.files.is_in_bucket(sha256)
    }

    /// Whether the bucket has any file.
    pub fn uses_bucket(&self) -> bool {
        self.files_by_holders()
            .any(|(holders, _)| holders.contains(&NodeId::BUCKET))
    }

    /// Whether the bucket must still delete this file.
    pub fn is_deleted_from_bucket(&self, sha256: &Digest) -> bool {
        self.evidence.removals.is_owed(sha256, NodeId::BUCKET)
    }

    /// Whether a file should move from the disks to the bucket. One that was stored again after `stored_by` stays. Rules
    /// stay too, because every host of a run fetches them.
    pub fn should_move_to_bucket(&self, sha256: &Digest, stored_by: Timestamp) -> bool {
        let evidence = &self.evidence;
        let newest = numbers(&evidence.by_digest, *sha256).next_back();
        let mut last = newest
            .into_iter()
            .chain(numbers(&evidence.submitted_by_digest, *sha256));
        self.file(sha256).is_some()
            && last.all(|number| evidence.record(number).kept_since() <= stored_by)
            && evidence.archived.newest_of(sha256).is_none_or(|newest| newest <= stored_by)
            && evidence.packs.stored_at(sha256).is_none_or(|at| at <= stored_by)
            // An object that is about to be deleted must not become the only copy.
            && !self.is_deleted_from_bucket(sha256)
            && self
                .submitted_as(sha256)
                .all(|file| file.submission != YaraRules::SUBMISSION)
    }

    pub(in crate::state) fn moved_to_bucket(
        &mut self,
        files: &[Digest],
        stored_by: Timestamp,
        ctx: &ApplyContext<'_>,
    ) -> Reply {
        for &sha256 in files {
            let Some((_, holders)) = self.file(&sha256) else {
                // It was deleted during the upload.
                self.evidence
                    .removals
                    .demand(sha256, NodeId::BUCKET, self.applied_index);
                continue;
            };
            if holders == [NodeId::BUCKET] || !self.should_move_to_bucket(&sha256, stored_by) {
                continue;
            }
            let from = Vec::from_iter(holders.iter().copied().filter(|node| self.node(*node).is_some()));
            self.evidence
                .change_holders(sha256, |holders| *holders = vec![NodeId::BUCKET]);
            for node in &from {
                self.evidence.removals.demand(sha256, *node, self.applied_index);
            }
            self.record(ctx, "evidence.move", sha256.to_string(), &json!({"from": from}));
        }
        Reply::Done
    }
}
