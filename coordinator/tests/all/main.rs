//! The tests from outside the crate. They share one program, because each program takes time to build.

mod access;
mod by_name;
mod calls;
mod coming_back;
mod common;
mod incident_rollback;
mod one_node;
mod reload;
mod replication;
mod three_nodes;

#[path = "../../../library/embed/mod.rs"]
mod embedded_library;
