//! The bounds of each listener, and the tonic server that carries them. The sizes of messages are in
//! [`crate::protocol`] and [`proto::limits`].

use std::time::Duration;

pub(crate) use proto::limits::REQUEST_BYTES_MAX;
use tonic::transport::Server;

/// The kind of client that a listener serves. Each kind has its own limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Party {
    /// People.
    Operator,
    /// Endpoints.
    Agent,
    /// Coordinators.
    Peer,
    /// Hosts that are enrolling.
    Enroll,
}

/// A server with the bounds of its party.
pub fn server(party: Party) -> Server {
    let streams = match party {
        Party::Operator => 64,
        Party::Agent => 16,
        Party::Peer => 256,
        Party::Enroll => 4,
    };
    // The stream window limits data in flight, and so the memory that a slow reader can cost.
    let (stream_window, connection_window) = match party {
        Party::Enroll => (64 << 10, 256 << 10),
        Party::Agent | Party::Operator => (256 << 10, 1 << 20),
        Party::Peer => (2 << 20, 8 << 20),
    };
    Server::builder()
        .max_concurrent_streams(streams)
        .concurrency_limit_per_connection(streams as usize)
        .initial_stream_window_size(stream_window)
        .initial_connection_window_size(connection_window)
        .http2_keepalive_interval(Some(Duration::from_secs(20)))
        .http2_keepalive_timeout(Some(Duration::from_secs(10)))
        .http2_max_pending_accept_reset_streams(Some(16))
        .http2_max_local_error_reset_streams(Some(64))
        .http2_max_header_list_size(16 << 10)
        .max_frame_size(64 << 10)
        .tcp_nodelay(true)
}
