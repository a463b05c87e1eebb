//! The cluster's named constants.

use std::sync::Arc;

use engine::Command;
use expr::canonical::canonical_json;
use proto::v1;
use serde_json::Value;

use super::Operators;
use crate::error::ApiError;

impl Operators {
    pub(super) async fn list_constants(&self) -> Result<v1::ListConstantsReply, ApiError> {
        let constant = |(name, value): (&String, &Arc<str>)| v1::Constant {
            name: name.clone(),
            value_json: value.to_string(),
        };
        let constants = self
            .control
            .query(|state| state.constants().iter().map(constant).collect())
            .await?;
        Ok(v1::ListConstantsReply { constants })
    }

    pub(super) async fn set_constant(
        &self,
        operator: String,
        asked: v1::SetConstantRequest,
    ) -> Result<v1::SetConstantReply, ApiError> {
        let value = match asked.value_json.as_str() {
            "" => None,
            text => {
                let value: Value = super::parse_json("value_json", text)?;
                Some(canonical_json(&value).into())
            }
        };
        let name = asked.name;
        self.submit(operator, &asked.request_id, Command::SetConstant { name, value })
            .await?;
        Ok(v1::SetConstantReply {})
    }
}
