//! Keeps a socket open to each chat that has buttons, and answers their clicks.

use std::time::Duration;

use connect::CallError;
use connect::http::Click;
use integration::mirrors::{CONNECT, REPLY};
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::actions::clicks::{self, Outcome};
use crate::actions::incident::mirrors;
use crate::actions::{Context, connection_tests};

const RETRY_PAUSE_MIN: Duration = Duration::from_secs(1);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(60);
/// How often the leader looks whether a connection has come to provide buttons, by a published integration.
const LOOK_EVERY: Duration = Duration::from_secs(30);
/// The most of a message that stays above the outcome of its button. Slack takes 3,000 characters in all.
const MESSAGE_CHARS_MAX: usize = 2_500;

/// Never returns.
pub(super) async fn listen_to_all(context: &Context) {
    let run = |name: String| async move { keep_listening(context, &name).await };
    let names = |config: &crate::config::Config| config.connections.names().map(str::to_owned).collect();
    context.for_each_configured(names, run).await;
}

/// Ends when the connection is no longer configured. A reload may have changed it, and so opens a new socket.
async fn keep_listening(context: &Context, connection: &str) {
    let (mut config, mut pause) = (context.config.clone(), RETRY_PAUSE_MIN);
    while config.borrow_and_update().connections.kind(connection).is_some() {
        let attempt = async {
            if !context.connections().provides(connection, CONNECT) {
                return sleep(LOOK_EVERY).await;
            }
            let began = Instant::now();
            let ended = Box::pin(listen(context, connection)).await;
            // The service replaces a socket every few hours. Only sockets that end at once are a reason to wait longer.
            let has_worked = began.elapsed() >= RETRY_PAUSE_MAX;
            pause = if has_worked {
                RETRY_PAUSE_MIN
            } else {
                RETRY_PAUSE_MAX.min(pause * 2)
            };
            if let Err(error) = &ended {
                tracing::warn!(connection, code = error.code, %error, "the buttons in chat do not work");
                if !has_worked {
                    connection_tests::note(context, connection, Some(error));
                }
            }
            sleep(
                pause.max(
                    ended
                        .err()
                        .and_then(|error| error.retry_after)
                        .unwrap_or_default(),
                ),
            )
            .await;
        };
        tokio::select! {
            () = attempt => {}
            Ok(()) = config.changed() => {}
        }
    }
}

async fn listen(context: &Context, connection: &str) -> Result<(), CallError> {
    let mut socket = context.connections().open_socket(connection).await?;
    while let Some(click) = socket.next_click().await? {
        // A click is confirmed only once it is committed. If the leader dies before, its person sees an error.
        let outcome = clicks::take(context, connection, &click).await;
        socket.confirm(&click).await?;
        // The reply may have to wait for the connection's limit, and the next click must not.
        tokio::spawn(reply(context.clone(), connection.to_owned(), click, outcome));
    }
    Ok(())
}

async fn reply(context: Context, connection: String, click: Click, outcome: Outcome) {
    let (text, replaces) = match outcome {
        Outcome::Mirrored => return,
        Outcome::Settled(line) => (
            format!(
                "{}\n\n{line}",
                values::shorten(&click.message_text, MESSAGE_CHARS_MAX)
            ),
            true,
        ),
        Outcome::Private(text) => (text, false),
    };
    let parameters = json!({
        "channel": click.channel, "user": click.user, "message": click.message, "text": text, "replaces": replaces,
    });
    if let Err(error) = mirrors::call(&context, &connection, REPLY, parameters, &click.id).await {
        tracing::warn!(connection, code = error.code, %error, "a click in chat got no reply");
    }
}
