//! The additions that the intruder or an owner may have made. Each is a way back, and no plan removes it unasked.

use catalogue::contain::{AccountAt, ProposedWay};
use catalogue::identity::AccessList;
use catalogue::trace::{DoubtfulAddition, TracedAccount};
use serde_json::json;

use super::access::{describe, minute, way_kind};
use super::matching::fits_record;
use super::{Remedy, item_id};
use crate::draft::{Draft, id};
use crate::short;

impl<'a> Draft<'a> {
    /// `list` is what the account has now, if its provider has answered.
    pub(super) fn list_doubt(
        &mut self,
        at: &'a AccountAt,
        account: &TracedAccount,
        doubt: &DoubtfulAddition,
        list: Option<&AccessList>,
    ) {
        let listed = list.iter().flat_map(|list| &list.access);
        let entries = Vec::from_iter(listed.filter(|entry| fits_record(&doubt.access, &doubt.time, entry)));
        let is_whole =
            list.is_some_and(|list| !list.truncated && list.gaps.iter().flatten().next().is_none());
        if entries.is_empty() && doubt.access.id.is_some() && is_whole {
            return;
        }
        let (user, time) = (short(&doubt.user), minute(&doubt.time));
        let mut items = Vec::new();
        for entry in &entries {
            let Some(change) = self.removal_of(at, entry) else {
                continue;
            };
            items.push(item_id(&change));
            let remedy = Remedy {
                at,
                kind: way_kind(entry.kind),
                object: describe(entry, &at.user),
                change: Some(change),
                why: format!(
                    "The account {user} added it at {time}, but no address says whether that was its owner or the intruder."
                ),
                breaks: None,
                is_default: false,
                own: self.connection_that_uses(at, entry),
            };
            self.add_remedy_at_provider(account, remedy);
        }
        // If several entries fit, removing one of them proves nothing.
        let closing = Some(items).filter(|items| items.len() == 1 && entries.len() == 1);
        let is_removed_by_default = self
            .items
            .iter()
            .any(|item| item.is_default() && closing.iter().flatten().any(|id| *id == item.id));
        if is_removed_by_default {
            return;
        }
        self.provider_ways
            .retain(|way| closing.iter().flatten().all(|id| *id != way.id));
        self.provider_ways.push(ProposedWay {
            id: id(&json!([at.connection, doubt.step])),
            kind: way_kind(doubt.access.kind),
            text: format!(
                "What {user} or the intruder did at {time}: {}",
                short(&doubt.text)
            ),
            hosts: Vec::new(),
            connection: Some(at.connection.clone()),
            closed_by: Vec::from_iter(closing),
            measure: None,
        });
        self.add_task(format!(
            "Ask {user} about each step that may have been theirs. If it was, run: cordon incident story INCIDENT --innocent STEP. \
             If it was not, include its item, or revert it by hand and accept that way back."
        ));
    }
}
