//! Delivers Cordon's own messages to the team's contacts.

use std::time::Duration;

use connect::CallError;
use engine::limits::NOTIFY_MS_DEFAULT;

use super::notify::{self, Message};
use super::{Context, connection_tests, request_id_of, turns};

/// The key of the message about a subject to a contact. A digest stands for the contact, because keys go into headers.
pub(crate) fn message_key(context: &Context, subject: &str, to: &str) -> String {
    let cluster = &context.config.borrow().cluster;
    format!("{cluster}/{subject}/{}", request_id_of(to).0.simple())
}

/// Sends a message, unless an earlier leader has sent it. Its outcome counts as a test of the connection, so that
/// `status` does not vouch for a contact that has just failed.
pub(crate) async fn deliver(context: &Context, message: Message) -> Result<(), CallError> {
    let (limit, key) = (Duration::from_millis(NOTIFY_MS_DEFAULT), message.key.clone());
    let connections = context.connections().taking(Some(turns::of_page()));
    let connection = notify::route(&connections, &message.to);
    let sending = notify::send_within(context, limit, connections, message, key.clone());
    let sent = context.outbox.send_once(key, true, sending).await;
    if let Ok(Some(name)) = connection {
        connection_tests::note(context, &name, sent.as_ref().err());
    }
    sent
}
