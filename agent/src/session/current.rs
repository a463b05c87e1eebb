//! Shares the session's connection with other users, such as uploads.

use tokio::sync::watch;
use tonic::transport::Channel;

/// Clones share the same view.
#[derive(Clone, Debug)]
pub struct Current {
    channel: watch::Sender<Option<Channel>>,
}

impl Default for Current {
    fn default() -> Self {
        Current {
            channel: watch::Sender::new(None),
        }
    }
}

impl Current {
    /// Sets or clears the session's connection.
    pub fn set(&self, channel: Option<Channel>) {
        self.channel.send_replace(channel);
    }

    /// Waits for a connection and returns it.
    pub async fn get(&self) -> Channel {
        let mut receiver = self.channel.subscribe();
        loop {
            if let Some(channel) = receiver.borrow_and_update().clone() {
                return channel;
            }
            if receiver.changed().await.is_err() {
                // Unreachable, because `self` owns the sender.
                return std::future::pending().await;
            }
        }
    }
}
