//! The part of the fleet to which a person is limited.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// Labels that a host must all have. Without any, it is the whole fleet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scope(pub BTreeMap<String, String>);

impl Scope {
    /// Whether it limits nothing.
    pub fn is_whole_fleet(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a host with these labels is within it. Case is ignored, as for the critical label.
    pub fn covers(&self, labels: &BTreeMap<String, String>) -> bool {
        self.0
            .iter()
            .all(|(name, value)| crate::labels::has(labels, name, value))
    }

    /// Whether every host of the other scope is within this one.
    pub fn includes(&self, other: &Scope) -> bool {
        self.covers(&other.0)
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let labels: Vec<String> = self
            .0
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        f.write_str(&labels.join(", "))
    }
}
