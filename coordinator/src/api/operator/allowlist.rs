//! The allow list.

use std::collections::BTreeSet;

use engine::Command;
use engine::state::published::allowlist::Allowed;
use proto::v1;

use super::Operators;
use crate::actions::intel::allowlist::entry;
use crate::error::ApiError;

impl Operators {
    pub(super) async fn list_allowed(
        &self,
        _operator: String,
        _asked: v1::ListAllowedRequest,
    ) -> Result<v1::ListAllowedReply, ApiError> {
        let convert = |(value, allowed): (&String, &Allowed)| v1::AllowedValue {
            value: value.clone(),
            reason: allowed.reason.clone(),
            added_by: allowed.added_by.clone(),
            added_at_ms: allowed.added_at.0,
        };
        let entries = self
            .control
            .query(|state| state.allowlist().entries().iter().map(convert).collect())
            .await?;
        Ok(v1::ListAllowedReply { entries })
    }

    pub(super) async fn set_allowed(
        &self,
        operator: String,
        asked: v1::SetAllowedRequest,
    ) -> Result<v1::SetAllowedReply, ApiError> {
        let invalid = |problem: String| ApiError::Invalid {
            field: "values",
            problem,
        };
        let values: Result<BTreeSet<String>, _> = asked.values.iter().map(|text| entry(text)).collect();
        let values = values.map_err(|error| invalid(error.to_string()))?;
        if let Some(all) = ["0.0.0.0/0", "::/0"]
            .into_iter()
            .find(|all| values.contains(*all))
        {
            return Err(invalid(format!(
                "{all} would allow every address: give a longer prefix"
            )));
        }
        let values = Vec::from_iter(values);
        let command = Command::SetAllowed {
            values: values.clone(),
            reason: (!asked.remove).then_some(asked.reason),
        };
        self.submit(operator, &asked.request_id, command).await?;
        Ok(v1::SetAllowedReply { values })
    }
}
