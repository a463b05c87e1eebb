//! What older coordinators and agents report.

use serde_json::Value;

use crate::command::SessionOpened;
use crate::limits::SUPERSEDED_MAX;
use crate::lists::{ListRequest, WHOLE_LIST};
use crate::sources::parsed;
use crate::state::Session;

/// The alarm for a session that replaces a live one, if its coordinator is too old to describe the machine. Copies
/// then show only in the boot id, and in how often sessions were `replaced` lately.
pub(crate) fn session_alarm(live: &Session, opened: &SessionOpened, replaced: u32) -> Option<&'static str> {
    if opened.machine.is_some() {
        None
    } else if live.boot_id != opened.boot_id {
        Some("two hosts were attached with this identity at once")
    } else {
        (replaced >= SUPERSEDED_MAX).then_some("sessions of this identity replace each other again and again")
    }
}

/// Reads `whole_list.truncated`. Older agents do not send it, so their lists may be incomplete.
pub(crate) fn is_whole_list_truncated(whole_list: &Value) -> bool {
    whole_list["truncated"].as_bool().unwrap_or(true)
}

impl ListRequest {
    /// Whether the answer lacks `whole_list.truncated`.
    pub(crate) fn is_from_older_agent(&self) -> bool {
        self.id.field.body.is_none()
            && self.id.field.object(&parsed(&self.answer))[WHOLE_LIST]["truncated"].is_null()
    }
}
