//! What is known about the safety of hosts, read for the whole fleet at once. [`adhoc::standing`] has their verdicts.
//!
//! | module | noun |
//! |---|---|
//! | `coverage` | the gaps of readiness that a host has |
//! | `survey` | the facts that are slow to read, kept for a short while |

pub mod coverage;
pub mod survey;
