//! The agent's tests that need root: isolation in network namespaces, and full disks. Each module lists its tests.

#[path = "../common/mod.rs"]
mod common;
#[path = "../support/mounts.rs"]
mod mounts;
#[path = "../../../tests/tests/support/needs.rs"]
mod needs;
#[path = "../support/mod.rs"]
mod support;

mod blocks;
mod containers;
mod full_disk;
mod holding;
mod isolation;
mod measures;
mod network;
mod own_root;
mod removal;
mod soak;
mod tables;

#[path = "../../../library/embed/checks.rs"]
mod embedded_library;

fn main() -> std::process::ExitCode {
    if let Some(exit) = agent::child::run_if_child() {
        return exit;
    }
    let modules = [
        blocks::TESTS,
        containers::TESTS,
        full_disk::TESTS,
        holding::TESTS,
        isolation::TESTS,
        measures::TESTS,
        removal::TESTS,
        soak::TESTS,
        tables::TESTS,
    ];
    needs::run(&needs::arguments(), &modules)
}
