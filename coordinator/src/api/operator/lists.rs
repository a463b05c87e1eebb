//! Many packed lists in one answer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use engine::command::AccessCommand;
use engine::id::Digest;
use pack::{Builder, List, Pack};
use proto::v1;

use super::{Operators, parse};
use crate::error::ApiError;
use crate::evidence::EvidenceError;

/// A page ends with the pack that brings it to so many lists. One log entry audits them all.
pub(super) const PAGE_LISTS: usize = 2_000;
/// A page begins no further pack after this time, and waits as long for one. Clients wait 15 s for a page.
const PATIENCE: Duration = Duration::from_secs(4);

impl Operators {
    pub(super) async fn get_lists(
        &self,
        operator: String,
        asked: v1::GetListsRequest,
    ) -> Result<v1::GetListsReply, ApiError> {
        let (mut builder, mut next_after) = (Builder::default(), String::new());
        let began = Instant::now();
        for (digest, wanted) in self.readable_by_pack(&operator, &asked).await? {
            let read = tokio::time::timeout(PATIENCE, self.evidence.read_pack(digest)).await;
            match read.unwrap_or(Err(EvidenceError::Unreachable(digest))) {
                Ok(mut pack) => {
                    pack.lists.retain(|list| wanted.contains(list.sha256.as_str()));
                    if !asked.with_numbers {
                        pack.lists.iter_mut().for_each(|list| list.numbers.clear());
                    }
                    builder.add_lists_of(&pack).map_err(EvidenceError::from)?;
                }
                // GetEvidence names the fault for each list that is left out.
                Err(error) => tracing::info!(%digest, %error, "cannot read a pack"),
            }
            if builder.is_full() || builder.pack().lists.len() >= PAGE_LISTS || began.elapsed() >= PATIENCE {
                next_after = digest.to_string();
                break;
            }
        }
        let Pack { lines, lists } = builder.finish();
        if !lists.is_empty() {
            let read = lists
                .iter()
                .map(|list| parse("sha256", &list.sha256))
                .collect::<Result<_, _>>()?;
            self.submit_access(operator, "", AccessCommand::ReadLists(read))
                .await?;
        }
        let lists = lists.into_iter().map(
            |List {
                 sha256,
                 ranges,
                 numbers,
             }| v1::PackedList {
                sha256,
                ranges,
                numbers,
            },
        );
        Ok(v1::GetListsReply {
            lines,
            lists: lists.collect(),
            next_after,
        })
    }

    /// The lists of a request that the person may read, in the packs after its cursor.
    async fn readable_by_pack<'a>(
        &self,
        operator: &str,
        asked: &'a v1::GetListsRequest,
    ) -> Result<BTreeMap<Digest, BTreeSet<&'a str>>, ApiError> {
        let after: Option<Digest> = (!asked.after.is_empty())
            .then(|| parse("after", &asked.after))
            .transpose()?;
        let state = self.history().current().await?;
        let (view, mut by_pack) = (state.view_of(operator), BTreeMap::<_, BTreeSet<_>>::new());
        for name in &asked.sha256 {
            // A failed task's output has no schema, so a host may have named anything.
            if let Ok(list) = name.parse()
                && let Some(pack) = state.pack_of(&list).filter(|pack| Some(*pack) > after)
                && view.check_evidence(&list).is_ok()
                && !state.is_quarantined(&list)
            {
                by_pack.entry(pack).or_default().insert(name.as_str());
            }
        }
        Ok(by_pack)
    }
}
