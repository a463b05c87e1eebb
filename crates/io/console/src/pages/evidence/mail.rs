//! A mail as plain text. Nothing in it loads anything or can be clicked.

use catalogue::{
    Json as _,
    email::{Forwarded, Parsed},
};
use client::{Api, Client, ErrorKind, view, words::size};
use maud::{Markup, html};
use proto::v1::GetMailRequest;

use crate::{
    error::{Error, Result},
    ui::{self, Tone},
};

/// The most links that are listed.
const LINKS_SHOWN: usize = 20;

pub fn is_mail(media: &str) -> bool {
    ["message/rfc822", "application/vnd.ms-outlook"]
        .iter()
        .any(|known| media.eq_ignore_ascii_case(known))
}

/// The whole mail, as a coordinator reads it.
pub async fn read(client: &mut Client, sha256: &str) -> Result<Markup> {
    let request = GetMailRequest {
        sha256: sha256.to_owned(),
    };
    let reply = client.call(Api::get_mail, &request).await?;
    Ok(html! {
        (summary(&reply.parsed_json)?)
        @if reply.text.is_empty() { p.muted { "It has no text." } } @else { (ui::block(&reply.text)) }
    })
}

/// Who wrote what to whom, from the output of `email.parse`.
pub fn summary(parsed_json: &str) -> Result<Markup> {
    let mut mail = Parsed::from_json(&view::Json::new(parsed_json).value()).map_err(|error| {
        Error::new(
            ErrorKind::Internal,
            format!("the mail cannot be shown: {error}"),
            "download it",
        )
    })?;
    let addresses =
        |all: Option<Vec<String>>| html! { (ui::short(&all.unwrap_or_default().join(", "), 1_000)) };
    let deceptive = mail.deceptive_urls.unwrap_or_default();
    // Harmless links must not push a disguised one out of sight.
    mail.urls.sort_by_key(|url| !deceptive.contains(url));
    let links = html! {
        @for url in mail.urls.iter().take(LINKS_SHOWN) {
            // Phones make a link of any text that looks like one.
            div {
                span.mono { (ui::short(url, 300).replacen("http", "hxxp", 1).replace('.', "[.]")) }
                @if deceptive.contains(url) { " " (ui::badge(Tone::Bad, "disguised")) }
            }
        }
        @if mail.urls.len() > LINKS_SHOWN { "and " (mail.urls.len() - LINKS_SHOWN) " more" }
    };
    let is_forwarded = matches!(mail.forwarded, Some(Forwarded::Attached | Forwarded::Inline));
    Ok(html! {
        (ui::warnings(&mail.notes.unwrap_or_default()))
        @if is_forwarded { p.muted { "This is the mail that the reporter forwarded." } }
        (ui::facts(&[
            ("Subject", html! { strong { (mail.subject) } }),
            ("From", html! { (mail.sender) " " bdi.muted { (mail.sender_name.unwrap_or_default()) } }),
            ("Reply to", addresses(mail.reply_to)),
            ("To", addresses(mail.recipients)),
            ("Date", ui::time(mail.date_ms.and_then(|ms| ms.try_into().ok()).unwrap_or(0))),
            ("Links", links),
            ("Attached", html! { @for file in &mail.attachments { div { (file.name) " " span.muted { (size(file.size_bytes)) } } } }),
        ]))
    })
}
