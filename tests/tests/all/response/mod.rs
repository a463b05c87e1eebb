//! Actions, alerts and incidents on a running cluster. These tests need no other servers.

mod armed;
mod by_hand;
mod campaign;
mod connections;
mod events;
mod gaps;
mod improving;
mod incidents;
mod integrations;
mod queue;
