//! What the agent's program answers to a check without a cluster.

use serde::{Deserialize, Serialize};

use crate::Inventory;

/// The result of the library's checks on one computer or disk.
#[derive(Debug, Serialize, Deserialize)]
pub struct Examined {
    pub inventory: Inventory,
    /// The place and the code of each thing that was not read.
    pub gaps: Vec<(String, String)>,
}

impl Examined {
    /// The arguments that make the agent's program answer with one. The folder of a disk may follow.
    pub const ARGUMENTS: [&str; 2] = ["__agent-child", "check"];
}
