//! Has no code. Its manifest gives the dependencies of the agent and the coordinator the features that they have in
//! `cordon`.
//!
//! `cargo install` chooses features for each program by itself. If one feature of `libc` differs, nearly everything is
//! compiled again. `tests/tests/all/builds.rs` names what is missing here.
