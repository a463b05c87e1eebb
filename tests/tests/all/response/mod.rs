//! Actions, alerts and incidents on a running cluster. These tests need no other servers.

mod armed;
mod by_hand;
mod campaign;
mod connections;
mod custom_actions;
mod events;
mod gaps;
mod http_files;
mod improving;
mod incidents;
mod integrations;
mod links;
mod mirrors;
mod paging;
mod polls;
mod queue;
mod secret_values;
mod takeover;
