//! What the agent sees and does on its host: files, mounts, processes and the firewall.
//!
//! | module | purpose |
//! |---|---|
//! | [`confined`], [`walk`], [`hashing`] | opens, lists and hashes files within the roots of the host's policy |
//! | [`mounts`], [`symlinks`], [`patterns`], [`times`] | the mount table, the targets of links, globs, when a file changed |
//! | [`process`], [`running`], [`descendants`], [`owners`] | one process, all of them, their children, their users |
//! | [`sockets`], [`containers`] | the sockets of all namespaces with their processes; the containers that run |
//! | [`table`] | the tables of `host.query` |
//! | [`formats`], [`journal`] | parses the files of rpm, SQLite and journald, and unpacks logs; asks `journalctl` for records |
//! | [`place`], [`attributes`], [`systemd`] | removes files and puts them back as they were; masks units |
//! | [`writers`], [`unit_processes`] | who writes to a file; what a unit has started |
//! | [`login_test`] | whether people can still log in after a removal |
//! | [`freezer`], [`passwd`] | holds a process still; disables an account that has no shadow entry |
//! | [`memory`], [`core_file`] | reads the memory of a process, and writes it as a core file |
//! | [`firewall`] | nft, the network's links, and live connections |
//! | [`path`], [`files`], [`metadata`], [`layout`] | paths as bytes; sizes, holes and identities of files; where the system keeps things |
//! | [`signal`], [`restore`], [`identity`] | ends or stops one very process; puts restored files in place; the host's name |
//! | [`boot`], [`privileges`] | this boot and its clock; what the kernel lets the agent do |
//! | [`tool`], [`threads`], [`lock`] | runs the host's programs, and calls that may never return; locks folders |
//!
//! Invariants: no path below a root is opened through a symbolic link. A share that does not answer blocks only a
//! thread that can be abandoned. Every failure has a stable code: see [`ActionError`] and [`Refusal`].
//!
//! Everything that knows the operating system is in the modules `linux` and `windows`, one subject in each file.
//! For the subjects that both have, they have the same exports.
//! The module `common` has the parts of these files that all systems share.
//!
//! Deliberately absent: tasks, parameters and the cluster. The agent decides what is done.

mod common;
pub mod descendants;
mod error;
pub mod formats;
pub mod hashing;
pub mod lock;
mod missing;
pub mod patterns;
pub mod threads;
pub mod times;

pub use catalogue::ExactPath;
pub use error::{ActionError, Refusal};
pub use missing::MissingTargets;

#[cfg(target_os = "linux")]
mod linux;
#[cfg(target_os = "linux")]
pub use linux::*;
#[cfg(windows)]
mod windows;
#[cfg(windows)]
pub use windows::*;
#[cfg(not(any(target_os = "linux", windows)))]
compile_error!("Cordon's agent runs only on Linux and Windows");

/// `FOLDER/NAME/etc/passwd` is a file of the container `NAME`. The folder does not exist: it is in `/proc` because
/// nobody can make a real one there.
pub const CONTAINERS: &str = catalogue::container::FOLDER;
