//! What is known about the safety of hosts, read for the whole fleet at once.
//!
//! | module | noun |
//! |---|---|
//! | `checks` | each host's verdict from the newest checks |
//! | `standing` | one verdict for a host, from its incidents, notices and checks |
//! | `coverage` | the gaps of readiness that a host has |
//! | `survey` | the facts that are slow to read, kept for a short while |

pub mod checks;
pub mod coverage;
pub mod standing;
pub mod survey;
