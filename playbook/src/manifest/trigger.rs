//! Triggers, which start a playbook without a person.

use serde::{Deserialize, Serialize};

use super::{Expression, Template};

/// What starts a playbook by itself.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Trigger {
    /// What happens.
    pub on: TriggerOn,
    /// The same key again within the window starts nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dedupe: Option<Dedupe>,
}

/// What a trigger waits for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TriggerOn {
    /// An event of an OCSF class.
    Event {
        /// The class's name, such as `detection_finding`.
        class: String,
        /// `event` is in scope.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        when: Option<Expression>,
    },
    /// So many events of one key within a time.
    Threshold {
        /// The class's name.
        class: String,
        /// Which of them count; `event` is in scope.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        when: Option<Expression>,
        /// Their key; `event` is in scope.
        by: Expression,
        /// How many, at least 1.
        at_least: u32,
        /// Within which time.
        within_ms: u64,
    },
    /// The clock.
    Schedule {
        /// Five fields: minute, hour, day of month, month, day of week.
        cron: String,
        /// An IANA name.
        time_zone: String,
        /// Whether a time that passed while no coordinator led is caught up with, once.
        catch_up: bool,
    },
    /// A file that was handed in under this name.
    Submission {
        /// The name.
        name: String,
    },
    /// A request to the webhook of this name.
    Webhook {
        /// The name.
        name: String,
    },
}

/// Suppresses repeated firings with the same key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Dedupe {
    /// `event` and `group` are in scope.
    pub key: Template,
    /// For how long.
    pub window_ms: u64,
}
