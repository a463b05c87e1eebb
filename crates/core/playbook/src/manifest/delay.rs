//! A step's delay that is computed, or that ends at a date.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Template;

/// A delay that is not a fixed duration.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ComputedDelay {
    /// Gives a duration.
    For(Template),
    /// Gives a time, or a date that stands for 00:00 UTC.
    Until(Template),
}

/// When a computed delay is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DelayEnd {
    /// After this many milliseconds.
    AfterMs(u64),
    /// At this many milliseconds since 1970.
    AtMs(u64),
}

impl ComputedDelay {
    /// What is evaluated when the step's needs are met.
    pub fn template(&self) -> &Template {
        let (ComputedDelay::For(template) | ComputedDelay::Until(template)) = self;
        template
    }

    /// Reads the template's value. A negative duration is over at once, like a time that has passed.
    ///
    /// # Errors
    /// The value is not a duration, or not a time.
    pub fn end(&self, value: &Value) -> Result<DelayEnd, String> {
        let text = value.as_str().unwrap_or_default().trim();
        match self {
            ComputedDelay::For(_) => {
                let positive = text.strip_prefix('-');
                let ms = values::parse_duration(positive.unwrap_or(text))
                    .map_err(|_| format!("{value} is not a duration such as 90m or 30d"))?;
                Ok(DelayEnd::AfterMs(if positive.is_some() { 0 } else { ms }))
            }
            ComputedDelay::Until(_) => {
                let time = text.parse().or_else(|_| format!("{text}T00:00:00Z").parse());
                let time: jiff::Timestamp = time.map_err(|_| {
                    format!("{value} is neither a date such as 2027-03-31, nor a time such as 2027-03-31T17:00:00+02:00")
                })?;
                Ok(DelayEnd::AtMs(u64::try_from(time.as_millisecond()).unwrap_or(0)))
            }
        }
    }
}
