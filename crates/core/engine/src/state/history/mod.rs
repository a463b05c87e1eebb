//! What has happened: the audit, and the batches that leave the state for the archive.

pub mod archive;
pub mod audit;
