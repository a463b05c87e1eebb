//! Turns lines of logs into rows of `timeline`. An intruder writes parts of each line, so every parser takes the fields
//! that the logging program wrote by their place, and leaves the rest as text.

pub mod body_file;
mod elevation;
pub mod history;
pub mod mentions;
pub mod messages;
pub mod packages;
pub mod private_key;
pub mod requests;
pub mod server_config;
pub mod sessions;
