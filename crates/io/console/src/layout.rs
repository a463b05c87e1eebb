//! The document around a page.

use maud::{DOCTYPE, Markup, html};
use proto::v1::StatusReply;

use crate::{
    page::{NAVIGATION, Page, Section},
    ui::{self, Tone},
};

/// What the document needs besides the page.
pub struct Frame<'a> {
    /// The prefix of all addresses.
    pub base: &'a str,
    /// The page's address below it, with the query.
    pub address: &'a str,
    pub operator: &'a str,
    pub cluster: &'a str,
    pub can_sign_out: bool,
}

pub fn document(frame: &Frame<'_>, page: &Page, status: Option<&StatusReply>) -> String {
    let document = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                (metadata())
                title { (page.title) " · Cordon" }
                base href=(frame.base);
                link rel="icon" href="/assets/icon.svg";
                link rel="stylesheet" href="/assets/console.css";
                script src="/assets/console.js" {}
            }
            body data-live=[page.is_live.then(|| page.live_address.as_deref().unwrap_or(frame.address))] {
                a.skip href={ (frame.base) (frame.address) "#main" } { "Skip to the page" }
                (sidebar(frame, page))
                div.sheet {
                    div #connection role="status" {}
                    main #main tabindex="-1" { (content(page, status)) }
                }
            }
        }
    };
    reveal(&document.0)
}

/// What is inside `main`.
pub fn main(page: &Page, status: Option<&StatusReply>) -> String {
    reveal(&content(page, status).0)
}

/// A document for somebody without a session. It tells nothing about the cluster, and not the prefix.
pub fn outside(title: &str, advice: &str, next: Option<Markup>) -> String {
    let document = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                (metadata())
                title { (title) " · Cordon" }
                link rel="icon" href="/assets/icon.svg";
                link rel="stylesheet" href="/assets/console.css";
                script src="/assets/console.js" {}
            }
            body.outside {
                main.card {
                    h1 { (title) }
                    @for line in advice.lines() { p { (ui::sentence(line)) } }
                    @if let Some(next) = next { div.actions { (next) } }
                }
            }
        }
    };
    reveal(&document.0)
}

/// The referrer policy overrides a proxy's header. With `no-referrer`, our own forms would have the origin `null`.
fn metadata() -> Markup {
    html! {
        meta charset="utf-8";
        meta name="viewport" content="width=device-width, initial-scale=1";
        meta name="referrer" content="same-origin";
    }
}

fn sidebar(frame: &Frame<'_>, page: &Page) -> Markup {
    html! {
        header.sidebar {
            a.brand href="./" { img src="/assets/icon.svg" alt="" width="22" height="22"; span { "Cordon" } }
            form.search role="search" method="get" action="search" {
                input #search type="search" name=(ui::SEARCH) value=(page.searched) placeholder="Search" autocomplete="off"
                    spellcheck="false" aria-label="Find a host, address, account, hash or incident"
                    title="Find a host, address, account, hash or incident";
                kbd aria-hidden="true" { "/" }
            }
            button.menu type="button" data-menu aria-expanded="false" aria-controls="navigation" { "Menu" }
            nav #navigation aria-label="Pages" {
                @for (group, entries) in NAVIGATION {
                    @if !group.is_empty() { p.group { (group) } }
                    ul {
                        @for (section, words, address) in entries {
                            li { a href=(address) aria-current=[(*section == page.section).then_some("page")] { (words) } }
                        }
                    }
                }
                div.identity {
                    p { strong { (frame.operator) } br; (frame.cluster) }
                    button.quiet type="button" data-theme-switch { "Light or dark" }
                    @if frame.can_sign_out { (ui::form::button("sign-out", "quiet", "Sign out", &[])) }
                }
            }
        }
    }
}

fn content(page: &Page, status: Option<&StatusReply>) -> Markup {
    let shows_history = matches!(
        page.section,
        Section::Incidents
            | Section::Runs
            | Section::Hosts
            | Section::Playbooks
            | Section::Evidence
            | Section::Audit
    );
    html! {
        @if let Some(stop) = status.and_then(|status| status.stop.as_ref()) {
            div #stopped {
                (ui::notice(Tone::Bad, html! {
                    p {
                        strong { "Emergency stop. " }
                        "Nothing starts or goes on. " (stop.by) " stopped the cluster " (ui::ago(stop.at_ms)) ": "
                        q { (stop.reason) } ". " a href="active" { "See what is in force" }
                    }
                }))
            }
        }
        @if let Some(status) = status.filter(|status| shows_history && !status.history_loss.is_empty()) {
            div #loss { (ui::warnings(std::slice::from_ref(&status.history_loss))) }
        }
        div #title .title {
            h1 { (page.title) }
            div.row { (page.state) }
            div.actions { (page.actions) }
        }
        div #body .stack { (page.body) }
        div #command .equivalent { span { "In a terminal" } (ui::command(&page.command)) }
    }
}

/// Spells out the characters that would hide or reorder text, on the whole page, so that no template can forget it.
/// Attributes stay as they are, because forms send them back.
fn reveal(html: &str) -> String {
    let mut shown = String::with_capacity(html.len());
    let mut is_in_tag = false;
    for character in html.chars() {
        // Templates escape both brackets in text and in attributes.
        is_in_tag = character == '<' || is_in_tag && character != '>';
        match !is_in_tag && !matches!(character, '\n' | '\t') && values::escape::is_hidden(character) {
            true => shown.extend(character.escape_default()),
            false => shown.push(character),
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::page::Section;

    #[test]
    fn document_sets_its_own_referrer_policy() {
        assert!(outside("", "", None).contains(r#"<meta name="referrer" content="same-origin">"#));
    }

    #[test]
    fn foreign_text_is_neither_markup_nor_hidden() {
        let text = "<b>\u{202e}gpj.exe\u{1b}";
        let body = html! { p { (text) } input value=(text); };
        let shown = main(&Page::new(Section::Home, text, text, body), None);
        assert!(!shown.contains("<b>"), "{shown}");
        assert_eq!(
            shown.matches(r"&lt;b&gt;\u{202e}gpj.exe\u{1b}").count(),
            3,
            "{shown}"
        );
        assert!(shown.contains("value=\"&lt;b&gt;\u{202e}gpj.exe"), "{shown}");
    }
}
