//! Receives the clicks of buttons over a WebSocket that Cordon opens itself: Slack's Socket Mode.
//!
//! The socket needs no open port. Only the app's token gets its address, so what arrives on it is from the chat service.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use futures::{SinkExt as _, StreamExt as _};
use reqwest::{Client, StatusCode, Upgraded, header};
use serde::Deserialize;
use serde_json::json;
use sha1::{Digest as _, Sha1};
use tokio::time::timeout;
use tokio_websockets::{ClientBuilder, Limits, Message, WebSocketStream};
use url::Url;

use super::response::no_response;
use crate::{CallError, codes};

/// After this long without a frame, the socket is pinged. After twice as long, it counts as lost.
const QUIET_MAX: Duration = Duration::from_secs(15);
/// A click repeats its whole message, which has at most some ten kilobytes.
const MESSAGE_BYTES_MAX: usize = 1 << 20;
/// Of RFC 6455, section 1.3.
const ACCEPT_SUFFIX: &str = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

/// An open socket.
pub struct Socket(WebSocketStream<Upgraded>);

/// Somebody has pressed a button. Nothing in it is verified, except that the chat service says so.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Click {
    envelope_id: String,
    /// Stays the same if the click is delivered again.
    pub id: String,
    pub user: String,
    pub channel: String,
    /// The id of the message with the button, and its text.
    pub message: String,
    pub message_text: String,
    /// What Cordon has put into the button.
    pub value: String,
}

#[derive(Deserialize)]
struct Envelope {
    #[serde(rename = "type")]
    kind: EnvelopeKind,
    envelope_id: Option<String>,
    #[serde(default)]
    payload: serde_json::Value,
}

#[derive(Deserialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
enum EnvelopeKind {
    Interactive,
    Disconnect,
    #[serde(other)]
    Other,
}

impl Socket {
    /// `address` comes from the service at `base`, and must be on that host or below it.
    pub(super) async fn open(client: &Client, base: &Url, address: &str) -> Result<Socket, CallError> {
        let url = http_url(base, address).ok_or_else(|| {
            CallError::failed(
                codes::REFUSED,
                "the socket was not opened, because it is not on the connection's host or below it",
            )
        })?;
        let key = BASE64_STANDARD.encode(rand::random::<[u8; 16]>());
        let request = client
            .get(url)
            .header(header::CONNECTION, "Upgrade")
            .header(header::UPGRADE, "websocket")
            .header(header::SEC_WEBSOCKET_VERSION, "13")
            .header(header::SEC_WEBSOCKET_KEY, &key);
        let response = timeout(QUIET_MAX, request.send())
            .await
            .map_err(|_| lost("it did not open in time"))?;
        let response = response.map_err(|error| no_response(error, true))?;
        let expected = BASE64_STANDARD.encode(Sha1::digest(format!("{key}{ACCEPT_SUFFIX}")));
        let accept = response.headers().get(header::SEC_WEBSOCKET_ACCEPT);
        if response.status() != StatusCode::SWITCHING_PROTOCOLS
            || accept.is_none_or(|accept| *accept != expected)
        {
            let why = format!(
                "the socket was answered with {}; a proxy must allow WebSockets",
                response.status()
            );
            return Err(CallError::failed(codes::BAD_ANSWER, why));
        }
        let stream = response
            .upgrade()
            .await
            .map_err(|error| no_response(error, true))?;
        let limits = Limits::default().max_payload_len(Some(MESSAGE_BYTES_MAX));
        Ok(Socket(ClientBuilder::new().limits(limits).take_over(stream)))
    }

    /// Waits for the next click, which the caller must [confirm](Socket::confirm). None: the service asks for a new socket.
    pub async fn next_click(&mut self) -> Result<Option<Click>, CallError> {
        loop {
            let Some(frame) = self.next_frame().await? else {
                return Ok(None);
            };
            let Some(Ok(envelope)) = frame.as_text().map(serde_json::from_str::<Envelope>) else {
                continue;
            };
            if envelope.kind == EnvelopeKind::Disconnect {
                return Ok(None);
            }
            if let Some(click) = envelope.click() {
                return Ok(Some(click));
            }
            // A button with a link is reported too, and shows an error unless it is confirmed.
            if let Some(id) = &envelope.envelope_id {
                self.confirm_envelope(id).await?;
            }
        }
    }

    /// Tells the service that a click has arrived. Otherwise it shows the person an error after three seconds.
    pub async fn confirm(&mut self, click: &Click) -> Result<(), CallError> {
        self.confirm_envelope(&click.envelope_id).await
    }

    async fn confirm_envelope(&mut self, id: &str) -> Result<(), CallError> {
        self.send(Message::text(json!({"envelope_id": id}).to_string()))
            .await
    }

    async fn next_frame(&mut self) -> Result<Option<Message>, CallError> {
        let frame = match timeout(QUIET_MAX, self.0.next()).await {
            Ok(frame) => frame,
            Err(_) => {
                self.send(Message::ping("")).await?;
                timeout(QUIET_MAX, self.0.next())
                    .await
                    .map_err(|_| lost("it answers no ping"))?
            }
        };
        frame.transpose().map_err(lost)
    }

    async fn send(&mut self, message: Message) -> Result<(), CallError> {
        let sent = timeout(QUIET_MAX, self.0.send(message)).await;
        sent.map_err(|_| lost("it takes no data"))?.map_err(lost)
    }
}

impl Envelope {
    fn click(&self) -> Option<Click> {
        let payload = &self.payload;
        if self.kind != EnvelopeKind::Interactive || payload["type"] != "block_actions" {
            return None;
        }
        let text = |pointer: &str| Some(payload.pointer(pointer)?.as_str()?.to_owned());
        Some(Click {
            envelope_id: self.envelope_id.clone()?,
            id: text("/actions/0/action_ts")?,
            user: text("/user/id")?,
            channel: text("/channel/id")?,
            message: text("/message/ts")?,
            message_text: text("/message/blocks/0/text/text").unwrap_or_default(),
            value: text("/actions/0/value")?,
        })
    }
}

/// The URL of the request that becomes the socket. It is encrypted if the connection is.
fn http_url(base: &Url, address: &str) -> Option<Url> {
    let mut url = Url::parse(address).ok()?;
    let scheme = if base.scheme() == "https" { "wss" } else { "ws" };
    let is_below = |(own, other): (&str, &str)| other.ends_with(&format!(".{own}"));
    let is_near = url.host() == base.host() || base.domain().zip(url.domain()).is_some_and(is_below);
    if url.scheme() != scheme || !is_near {
        return None;
    }
    url.set_scheme(base.scheme()).ok()?;
    Some(url)
}

fn lost(why: impl std::fmt::Display) -> CallError {
    CallError::failed(codes::UNREACHABLE, format!("the socket is lost: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn socket_stays_below_the_connections_host_and_keeps_its_encryption() {
        let base = Url::parse("https://chat.example/api").unwrap();
        let url = http_url(&base, "wss://primary.chat.example/link?ticket=1").unwrap();
        assert_eq!(url.as_str(), "https://primary.chat.example/link?ticket=1");
        for other in [
            "ws://chat.example/",
            "wss://otherchat.example/",
            "wss://chat.example.test/",
            "https://chat.example/",
        ] {
            assert_eq!(http_url(&base, other), None, "{other}");
        }
    }
}
