//! End-to-end tests, the simulation, and the checks of the repository. They are one program, so that those that wait
//! run beside those that compute.

#[path = "../harness/mod.rs"]
mod harness;
#[path = "../support/mod.rs"]
mod support;

mod agent_kill;
mod approval;
mod backup;
mod bad_input;
mod builds;
mod certificates;
mod children;
mod compromise;
mod confined_parser;
mod console;
mod credentials;
mod demo;
mod docs;
mod enrolment;
mod eval;
mod first_day;
mod heartbeat;
mod hosts;
mod leader_kill;
mod licences;
mod limits;
mod lists;
mod long_list_failover;
mod metrics;
mod odd_evidence;
mod plan;
mod policy_test;
mod readiness;
mod refusals;
mod rejoin;
mod released_data;
mod response;
mod setup;
mod signed;
mod simulation;
mod stored_connections;
mod stores;
mod storm;
mod submissions;
mod traces;
mod triggers;
mod up;
mod upkeep;
mod walls;
mod world;

#[path = "../../../library/embed/mod.rs"]
mod embedded_library;
