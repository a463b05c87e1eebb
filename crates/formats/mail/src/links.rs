//! The links of a mail, spelled as a browser would request them.

mod wrapped;

use std::collections::{BTreeMap, BTreeSet};

use linkify::{LinkFinder, LinkKind};
use url::Url;

use crate::html::{PAGE_TARGETS_MAX, Page};

/// Distinct links of one mail.
const MAIL_LINKS_MAX: usize = 1_000;
/// Links to one host, so that filler cannot push out the link that matters.
const HOST_LINKS_MAX: usize = 100;
/// A longer link is cut.
const LINK_BYTES_MAX: usize = 4_096;
/// Chinese and Japanese text has no space between these and a link.
const WIDE_PUNCTUATION: &str = "、，；！？（）「」『』【】";

#[derive(Default)]
pub(crate) struct Links {
    /// Each link, with the number of earlier links to its host.
    found: Vec<(usize, String)>,
    seen: BTreeSet<String>,
    /// The number of links to each host.
    pub hosts: BTreeMap<String, usize>,
    pub deceptive: BTreeSet<String>,
    pub is_truncated: bool,
}

impl Links {
    pub(crate) fn add_text(&mut self, text: &str) {
        let mut finder = LinkFinder::new();
        finder.kinds(&[LinkKind::Url]);
        let text = unfolded(text);
        for word in text
            .split(|c: char| c.is_whitespace() || (!c.is_ascii() && WIDE_PUNCTUATION.contains(c)))
            .flat_map(sentences)
            .filter(|word| word.len() > "www.a.b".len())
        {
            let bare = word.trim_start_matches(['(', '<', '[', '"']);
            let word = match bare.get(..4) {
                Some(start) if start.eq_ignore_ascii_case("www.") => format!("http://{bare}"),
                // Careful reporters defang what they paste.
                Some(start) if start.eq_ignore_ascii_case("hxxp") => values::refang(bare).into_owned(),
                _ if word.contains("://") => word.to_owned(),
                _ if is_host_and_path(bare) => format!("http://{bare}"),
                _ => continue,
            };
            for url in finder
                .links(&word)
                .filter_map(|link| Url::parse(link.as_str()).ok())
            {
                self.add(url, "");
            }
        }
    }

    pub(crate) fn add_html(&mut self, page: &Page) {
        self.is_truncated |= page.targets.len() >= PAGE_TARGETS_MAX;
        let base = page
            .base
            .as_ref()
            .and_then(|base| Url::parse(values::first_bytes(base, LINK_BYTES_MAX)).ok());
        for (target, label) in &page.targets {
            let target = target.trim();
            let scheme = match target.as_bytes() {
                [b'\\', b'\\', ..] => "file:",
                [b'/', b'/', ..] => "https:",
                [b'w', b'w', b'w', b'.', ..] if base.is_none() => "http://",
                _ if base.is_none() && is_host_and_path(target) => "http://",
                _ => "",
            };
            if let Ok(url) = Url::options()
                .base_url(base.as_ref())
                .parse(&format!("{scheme}{target}"))
            {
                self.add(url, label);
            }
        }
        self.add_text(&page.unlinked_text);
    }

    /// The first link to each host, then the second, and so on. A reader that takes only some still sees every host.
    pub fn urls(&mut self) -> Vec<String> {
        self.found.sort_by_key(|(rank, _)| *rank);
        self.found.iter().map(|(_, url)| url.clone()).collect()
    }

    fn add(&mut self, url: Url, label: &str) {
        let url = wrapped::target(url);
        let Some(host) = url.host_str().filter(|host| host.len() <= 253) else {
            return;
        };
        let text = values::first_bytes(url.as_str(), LINK_BYTES_MAX);
        self.is_truncated |= text != url.as_str();
        if !self.seen.contains(text) {
            let rank = self.hosts.get(host).copied().unwrap_or(0);
            if rank == HOST_LINKS_MAX || self.found.len() == MAIL_LINKS_MAX {
                self.is_truncated = true;
                return;
            }
            self.hosts.insert(host.to_owned(), rank + 1);
            self.seen.insert(text.to_owned());
            self.found.push((rank, text.to_owned()));
        }
        if shown_host(label).is_some_and(|shown| host != shown && !host.ends_with(&format!(".{shown}"))) {
            self.deceptive.insert(text.to_owned());
        }
    }
}

/// Splits at the ideographic full stop, except where browsers would take it for the dot of a host.
fn sentences(word: &str) -> impl Iterator<Item = &str> {
    let is_dot = word
        .split('。')
        .skip(1)
        .any(|rest| rest.starts_with(|c: char| c.is_ascii_alphanumeric()));
    word.split(move |c| c == '。' && !is_dot)
}

/// Whether it is like `example.org/path`, of which mail programs make a link.
fn is_host_and_path(text: &str) -> bool {
    let host = text.split_once('/').and_then(|(host, _)| host.rsplit_once('.'));
    host.is_some_and(|(name, top)| {
        name.starts_with(char::is_alphanumeric)
            && name
                .chars()
                .all(|c| c.is_alphanumeric() || matches!(c, '.' | '-'))
            && top.len() > 1
            && top.bytes().all(|byte| byte.is_ascii_alphabetic())
    })
}

/// The host that a label promises, if the label looks like a link.
fn shown_host(label: &str) -> Option<String> {
    let label = label.trim();
    let scheme = if label.starts_with("www.") { "http://" } else { "" };
    let url = wrapped::target(Url::parse(&format!("{scheme}{label}")).ok()?);
    Some(url.host_str()?.trim_start_matches("www.").to_owned())
}

/// Joins links that are broken over lines within angle brackets (RFC 3986, appendix C).
fn unfolded(text: &str) -> String {
    let pieces = text
        .split('<')
        .enumerate()
        .map(|(index, piece)| match piece.split_once('>') {
            Some((link, rest)) if index > 0 && link.starts_with("http") => {
                format!("{} {rest}", link.lines().map(str::trim).collect::<String>())
            }
            _ => piece.to_owned(),
        });
    pieces.collect::<Vec<_>>().join(" ")
}
