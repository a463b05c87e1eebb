//! Cordon against real servers. These tests need root and the packages that `tests/testbed/servers/install` installs, so
//! they run only when named: `cargo test -p cordon-tests --test servers`.

#[path = "../harness/mod.rs"]
mod harness;
#[path = "../support/mod.rs"]
mod support;

mod alerts;
mod api;
mod aws;
mod console;
mod credentials;
mod directory;
mod events;
mod hosts;
mod integrations;
mod intel_lists;
mod lifetime;
mod mail_files;
mod mail_servers;
mod mailboxes;
mod mcp;
mod monitoring;
mod programs;
mod s3;
mod shells;
mod stories;
mod table_formats;

#[path = "../../../library/embed/mod.rs"]
mod embedded_library;
