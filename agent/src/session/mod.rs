//! The agent's side of a session with a coordinator.
//!
//! [`machine::Machine`] makes all decisions, without IO, clocks or system randomness. [`event`] defines its inputs and
//! outputs. [`tasks`] tracks and fences attempts, [`lanes`] queues them, [`outbox`] holds uncommitted reports, and
//! [`link`] tracks the connection. [`driver`] performs the IO: [`connection`] runs the stream, [`wire`] converts
//! messages, [`current`] shares the connection with uploads, [`last`] remembers the last coordinator, and [`lapsed`]
//! renews an identity that sessions reject.

pub mod connection;
pub mod current;
pub mod driver;
pub mod event;
pub mod jitter;
pub mod lanes;
pub mod lapsed;
pub mod last;
pub mod link;
pub mod machine;
pub mod outbox;
pub mod tasks;
pub mod wire;
