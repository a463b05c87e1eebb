//! `person.ask`: sends the link or the buttons, and waits until it expires. An answer ends the task in the state, which aborts this call.

use std::time::Duration;

use catalogue::person::{Answer, Ask};
use connect::{CallError, codes};
use engine::Command;
use engine::command::links::{Link, LinkCommand};

use super::buttons::{self, Meaning};
use super::notify::{self, Message, send_for};
use super::{Context, Task};

const SEND_WITHIN: Duration = Duration::from_secs(60);

pub(super) async fn ask(context: &Context, task: &Task<'_>) -> Result<Answer, CallError> {
    let link = match context
        .control
        .local(|state| state.sent_link(task.assignment.key))
    {
        Some(link) => link,
        None => send_link(context, task).await?,
    };
    connect::report_polling();
    tokio::time::sleep(Duration::from_millis(
        link.until.0.saturating_sub(context.control.raft().now().0),
    ))
    .await;
    Ok(Answer::default())
}

async fn send_link(context: &Context, task: &Task<'_>) -> Result<Link, CallError> {
    let Ask {
        to,
        question,
        expires,
        choices,
    } = task.parse()?;
    let link = Link {
        attempt: task.assignment.key,
        until: context.control.raft().now().plus_ms(expires.ms()),
    };
    let lasts = catalogue::format_duration(expires.ms());
    let (text, buttons) = match notify::chat_with_buttons(&context.connections(), &to) {
        // Anybody in a channel could use a link, while a button tells who has pressed it.
        Some(chat) => {
            let connections = context.connections();
            let address = notify::address_of(&connections, &to);
            let address = context
                .control
                .local(|state| notify::account_or_address(state, &chat, address));
            let button = |choice: &String| {
                let account = address.strip_prefix('@').map(str::to_owned);
                buttons::new(
                    context,
                    choice,
                    &Meaning::Answer {
                        link,
                        choice: choice.clone(),
                        account,
                    },
                )
            };
            (
                format!("{question}\n\nPlease answer within {lasts}."),
                choices.iter().map(button).collect(),
            )
        }
        None => {
            let url = (context.answer_url)(link).ok_or_else(|| {
                let message = "a link needs the HTTPS listener: add `[hooks]` with `listen` to the configuration of each coordinator";
                CallError::failed(codes::NO_CONNECTION, message)
            })?;
            (
                format!("{question}\n\nPlease answer within {lasts}. The page asks for no password.\n{url}"),
                Vec::new(),
            )
        }
    };
    let message = Message {
        to,
        severity: None,
        text,
        buttons,
        // Each attempt has a link of its own, so a receiver must not drop it as a repeat.
        key: format!("{}/{}", task.key, link.attempt.token),
        run: None,
        link: None,
    };
    send_for(context, task, message, SEND_WITHIN).await?;
    if let Err(error) = context.submit(Command::Link(LinkCommand::Sent(link))).await {
        // The link works all the same, and may have been used already.
        tracing::info!(task = task.key, %error, "a link was not recorded, so another leader may send it again");
    }
    Ok(link)
}
