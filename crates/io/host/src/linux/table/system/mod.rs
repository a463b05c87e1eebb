//! What several tables read from a system's files: its folders, its accounts and its package databases.

pub(super) mod directory;
pub(super) mod disk;
mod dpkg;
pub(super) mod helpers;
pub(super) mod installed;
pub(super) mod journals;
pub(super) mod owners;
mod rpm;
pub(super) mod sshd;
pub(super) mod text_log;
pub(super) mod traits;
pub(super) mod tree;
pub(super) mod users;
