//! The statuses of runs, their parts and their measures. They are text on the wire and in JSON.

use std::fmt;

use serde::{Serialize, Serializer};

use super::Convert;

macro_rules! statuses {
    ($($(#[$about:meta])* $name:ident { $($variant:ident = $text:literal,)* })*) => {$(
        $(#[$about])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum $name {
            $($variant,)*
            /// A status of a later version.
            Other(String),
        }

        impl $name {
            pub fn of(text: &str) -> $name {
                match text {
                    $($text => $name::$variant,)*
                    other => $name::Other(other.to_owned()),
                }
            }

            pub fn as_str(&self) -> &str {
                match self {
                    $($name::$variant => $text,)*
                    $name::Other(text) => text,
                }
            }
        }

        impl Convert<&String> for $name {
            fn convert(source: &String) -> $name {
                $name::of(source)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.pad(self.as_str())
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.as_str())
            }
        }
    )*};
}

statuses! {
    /// The status of a run.
    RunStatus {
        Running = "running", Paused = "paused", Cancelling = "cancelling", RollingBack = "rolling_back",
        Succeeded = "succeeded", Failed = "failed", Cancelled = "cancelled",
    }

    /// The status of a request to people.
    ApprovalStatus {
        Waiting = "waiting", Approved = "approved", Answered = "answered", Denied = "denied", Expired = "expired",
        Cancelled = "cancelled",
    }

    /// How far the rollback of a run has come.
    RollbackStatus {
        NotAsked = "", Running = "running", Nothing = "nothing", Succeeded = "succeeded", Incomplete = "incomplete",
        Failed = "failed",
    }

    /// What an agent last said about a measure.
    MeasureStatus { InForce = "in_force", Absent = "absent", Unknown = "unknown", }

    /// The status of a step.
    StepStatus {
        Waiting = "waiting", Running = "running", Succeeded = "succeeded", Failed = "failed", Skipped = "skipped",
        Cancelled = "cancelled", Unknown = "unknown",
    }

    /// The status of a task.
    TaskStatus {
        Waiting = "waiting", Gated = "gated", Assigned = "assigned", Running = "running", Succeeded = "succeeded",
        Failed = "failed", Skipped = "skipped", Cancelled = "cancelled", Expired = "expired", Unknown = "unknown",
    }
}

impl RunStatus {
    /// Whether the run has ended.
    pub fn is_end(&self) -> bool {
        matches!(self, Self::Succeeded | Self::Failed | Self::Cancelled)
    }
}

impl TaskStatus {
    /// Whether the task may still answer.
    pub fn is_open(&self) -> bool {
        matches!(self, Self::Waiting | Self::Gated | Self::Assigned | Self::Running)
    }
}
