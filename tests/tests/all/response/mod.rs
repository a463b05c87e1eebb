//! Actions, alerts and incidents on a running cluster. These tests need no other servers.

mod campaign;
mod connections;
mod events;
mod hooks;
mod incidents;
mod integrations;
