//! The connections of coordinators to other systems.

use proto::v1;

use super::present;

crate::view! {
    pub struct Connection(connection: &v1::ConfiguredConnection, coordinator: &str) {
        name: String, kind: String, actions: Vec<String>, problem: String,
        is_stored: bool, is_in_files: bool, summary: String,
        coordinator: String = coordinator.to_owned(),
    }

    pub struct ConnectionTest(reply: &v1::TestConnectionReply) {
        coordinator: String,
        /// `ok`, or an error code.
        result: String = present(&reply.error_code).unwrap_or_else(|| "ok".to_owned()),
        message: String, elapsed_ms: u64,
    }
}
