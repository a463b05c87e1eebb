//! Delivers the messages about failed runs that [`engine::leader::Leader`] asks for.

use engine::command::failures::News;
use engine::leader::Announcement;

use crate::actions::contacts::{deliver, message_key};
use crate::actions::notify::Message;
use crate::actions::{Context, fleet};

/// Tells the playbook's owner, or else the team. Returns whether somebody got the message.
pub(crate) async fn announce(context: &Context, announcement: &Announcement) -> bool {
    let denied = context.control.local(|state| {
        let published = state.playbooks().get(&announcement.playbook, None);
        let denied = published.map(|published| state.view_of(&published.published_by).denied_connections());
        denied.unwrap_or_default()
    });
    // The publisher has chosen the owner, so the message takes only the connections that the publisher may use.
    if let Some(owner) = &announcement.owner
        && send(&context.denying(denied), announcement, owner).await
    {
        return true;
    }
    for to in fleet::contacts_for_failures(context) {
        if send(context, announcement, &to).await {
            return true;
        }
    }
    false
}

async fn send(context: &Context, announcement: &Announcement, to: &str) -> bool {
    let severity = match announcement.id.news {
        News::Failing => "medium",
        News::Recovered => "low",
    };
    let console = context
        .control
        .local(|state| state.console_url().map(|url| url.to_string()));
    let message = Message {
        to: to.to_owned(),
        severity: Some(severity.to_owned()),
        text: announcement.text.clone(),
        key: message_key(context, &announcement.key, to),
        run: announcement.run,
        link: console
            .zip(announcement.run)
            .map(|(url, run)| format!("{url}/runs/{run}")),
        buttons: Vec::new(),
    };
    let sent = deliver(context, message).await;
    if let Err(error) = &sent {
        tracing::warn!(playbook = announcement.playbook, to, %error, "a failure was not announced");
    }
    sent.is_ok()
}
