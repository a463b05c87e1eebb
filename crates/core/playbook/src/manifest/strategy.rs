//! Scheduling of tasks: parallelism, waves, retries and timeouts.

use serde::{Deserialize, Serialize};

use super::Expression;

/// How a step's tasks are scheduled.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Strategy {
    /// The most tasks that run at once. None: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_parallel: Option<u32>,
    /// The condition under which the step fails. None: `failed > 0`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fail_when: Option<Expression>,
    /// The number of tasks that must succeed before the others start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub canary: Option<u32>,
    /// The sizes of groups that run one after the other. The remaining tasks form the last group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waves: Vec<Wave>,
    /// The pause between two groups.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub soak_ms: u64,
    /// Whether the step waits for all tasks of the steps that it needs, even on the same hosts. The compiler also sets
    /// it if the step depends on all these hosts together.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub barrier: bool,
    /// Steps that have a stage and the same needs are approved together. Each host then does them by their stages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<u32>,
}

impl Strategy {
    /// Whether the tasks run in consecutive groups.
    pub fn has_groups(&self) -> bool {
        self.canary.is_some() || !self.waves.is_empty()
    }
}

/// How large a group of tasks is.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Wave {
    /// A number of tasks, at least 1.
    Count(u32),
    /// A percentage of all tasks, rounded up; over 0, up to 100.
    Percent(f64),
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// The retry policy for failed tasks. A task that ended `unknown` is never retried.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Retry {
    /// The most retries after the first attempt.
    pub max: u32,
    /// The first pause.
    pub initial_ms: u64,
    /// The factor by which each pause grows.
    pub factor: f64,
    /// The longest pause.
    pub delay_ms_max: u64,
    /// Spread each pause over its upper half.
    pub jitter: bool,
    /// Only errors for which this holds; `error` is in scope.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<Expression>,
}

/// The timeouts of one task. Each ends the task in a defined state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timeout {
    /// How long to wait for a host that is offline: then `expired`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue_ms: Option<u64>,
    /// How long one attempt may run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempt_ms: Option<u64>,
    /// How long the task may take, retries and pauses included.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total_ms: Option<u64>,
    /// How long a running attempt may go without a sign of life of its agent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heartbeat_ms: Option<u64>,
}
