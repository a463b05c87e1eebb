//! Reads the audit across its pages.

use proto::v1::{ListAuditReply, ListAuditRequest};

use crate::{Api, Client, Result};

/// Records per page.
const PAGE: u32 = 500;

/// Fetches up to `limit` records that match the filter, oldest first, as one page.
///
/// # Errors
/// A call failed.
pub async fn records_after(
    client: &mut Client,
    mut after: u64,
    limit: u32,
    filter: &ListAuditRequest,
) -> Result<ListAuditReply> {
    let mut found = ListAuditReply::default();
    while (found.records.len() as u32) < limit {
        let request = ListAuditRequest {
            after_sequence: after,
            limit: PAGE.min(limit - found.records.len() as u32),
            ..filter.clone()
        };
        let mut page = client.call(Api::list_audit, &request).await?;
        found.records.append(&mut page.records);
        found = ListAuditReply {
            records: found.records,
            ..page
        };
        // A page may be empty and yet not be the last, where records are filtered.
        if found.next_after <= after {
            found.next_after = 0;
            break;
        }
        after = found.next_after;
    }
    Ok(found)
}

/// The newest records that pass the filter, in their order, as one page. They end before its `before_sequence`, if any.
///
/// # Errors
/// A call failed.
pub async fn newest(client: &mut Client, limit: u32, filter: &ListAuditRequest) -> Result<ListAuditReply> {
    let mut found = ListAuditReply::default();
    let end = Some(filter.before_sequence).filter(|end| *end > 0);
    while (found.records.len() as u32) < limit {
        let before_sequence = found
            .records
            .first()
            .map_or(end.unwrap_or(u64::MAX), |oldest| oldest.sequence);
        let request = ListAuditRequest {
            limit: PAGE.min(limit - found.records.len() as u32),
            before_sequence,
            ..filter.clone()
        };
        let page = client.call(Api::list_audit, &request).await?;
        (found.first_sequence, found.first_at_ms) = (page.first_sequence, page.first_at_ms);
        found.head.clone_from(&page.head);
        if page.records.is_empty() {
            break;
        }
        found.records.splice(0..0, page.records);
    }
    Ok(found)
}
