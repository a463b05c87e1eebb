//! The links of a mail, spelled as a browser would request them.

mod wrapped;

use std::collections::{BTreeMap, BTreeSet};

use linkify::{LinkFinder, LinkKind};
use url::{ParseError, Url};

use crate::html::{PAGE_TARGETS_MAX, Page};

/// Distinct links of one mail.
const MAIL_LINKS_MAX: usize = 1_000;
/// Links to one host, so that filler cannot push out the link that matters.
const HOST_LINKS_MAX: usize = 100;
/// A longer link is cut.
const LINK_BYTES_MAX: usize = 4_096;
/// Chinese and Japanese text has no space between these and a link.
const WIDE_PUNCTUATION: &str = "、，；！？（）「」『』【】";
/// Targets with these schemes open no page.
const INERT_SCHEMES: [&str; 9] = [
    "mailto",
    "tel",
    "sms",
    "callto",
    "sip",
    "cid",
    "mid",
    "about",
    "x-apple-data-detectors",
];
/// The common top-level domains that are not a country's, and the extensions of files that look like a country's.
const GENERIC_DOMAINS: [&str; 10] = [
    "app", "biz", "cloud", "com", "edu", "example", "gov", "info", "net", "org",
];
const SHORT_EXTENSIONS: [&str; 8] = ["go", "gz", "js", "md", "py", "rs", "sh", "xz"];

const TOO_MANY: &str = "the mail has too many links, or too long ones: some are left out or cut";
const UNREADABLE: &str = "a link is malformed, or is a script or data instead of an address, and is left out";

#[derive(Default)]
pub(crate) struct Links {
    /// Each link, with the number of earlier links to its host.
    found: Vec<(usize, String)>,
    seen: BTreeSet<String>,
    /// The number of links to each host.
    pub hosts: BTreeMap<String, usize>,
    pub deceptive: BTreeSet<String>,
    /// Why links may be missing.
    pub omissions: BTreeSet<&'static str>,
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
                _ if bare.starts_with("\\\\") => format!("file:{}", bare.replace('\\', "/")),
                _ => continue,
            };
            let mut links: Vec<&str> = finder.links(&word).map(|link| link.as_str()).collect();
            // Browsers accept hosts that the finder does not, such as `0x7f.1` or `%65vil.example`.
            if links.is_empty() {
                links.extend(web_link(&word));
            }
            for link in links {
                self.add_parsed(Url::parse(link), "");
            }
        }
    }

    pub(crate) fn add_html(&mut self, page: &Page) {
        if page.targets.len() >= PAGE_TARGETS_MAX {
            self.omissions.insert(TOO_MANY);
        }
        if page.is_unclosed {
            self.omissions
                .insert("the HTML ends within a comment or a tag, whose content is not read");
        }
        let base = page
            .base
            .as_ref()
            .and_then(|base| Url::parse(values::first_bytes(base, LINK_BYTES_MAX)).ok());
        for (target, label) in &page.targets {
            let target = target.trim();
            let scheme = match target.as_bytes() {
                [b'\\', b'\\', ..] => "file:",
                [b'/' | b'\\', b'/' | b'\\', ..] => "https:",
                _ if base.is_some() => "",
                [b'w' | b'W', b'w' | b'W', b'w' | b'W', b'.', ..] => "http://",
                _ if is_host_and_path(target) => "http://",
                // Mail programs complete the bare host of a link, but not the name of a picture.
                _ if !label.is_empty() && is_host_and_path(&format!("{target}/")) => "http://",
                _ => "",
            };
            let parsed = Url::options()
                .base_url(base.as_ref())
                .parse(&format!("{scheme}{target}"));
            // People copy a link that they cannot click.
            if !self.add_parsed(parsed, label) {
                self.add_text(label);
            }
        }
        self.add_text(&page.unlinked_text);
    }

    /// Adds a link, or notes that it cannot be read. False: it names no host.
    fn add_parsed(&mut self, parsed: Result<Url, ParseError>, label: &str) -> bool {
        match parsed {
            Ok(url) if url.has_host() => {
                self.add(url, label);
                return true;
            }
            Ok(url) if is_inert(&url) => {}
            Err(ParseError::RelativeUrlWithoutBase | ParseError::EmptyHost) => {}
            Ok(_) | Err(_) => {
                self.omissions.insert(UNREADABLE);
            }
        }
        false
    }

    /// The first link to each host, then the second, and so on. A reader that takes only some still sees every host.
    pub fn urls(&mut self) -> Vec<String> {
        self.found.sort_by_key(|(rank, _)| *rank);
        self.found.iter().map(|(_, url)| url.clone()).collect()
    }

    fn add(&mut self, url: Url, label: &str) {
        let url = wrapped::target(url);
        let Some(host) = url.host_str().filter(|host| host.len() <= 253) else {
            self.omissions.insert(UNREADABLE);
            return;
        };
        let text = values::first_bytes(url.as_str(), LINK_BYTES_MAX);
        if text != url.as_str() {
            self.omissions.insert(TOO_MANY);
        }
        if !self.seen.contains(text) {
            let rank = self.hosts.get(host).copied().unwrap_or(0);
            if rank == HOST_LINKS_MAX || self.found.len() == MAIL_LINKS_MAX {
                self.omissions.insert(TOO_MANY);
                return;
            }
            self.hosts.insert(host.to_owned(), rank + 1);
            self.seen.insert(text.to_owned());
            self.found.push((rank, text.to_owned()));
        }
        // In `https://bank.example@evil.example`, the user's name poses as the site.
        let mut shown = shown_hosts(label).chain(shown_hosts(url.username()));
        if shown.any(|shown| host != shown && !host.ends_with(&format!(".{shown}"))) {
            self.deceptive.insert(text.to_owned());
        }
    }
}

/// Whether a target without a host is harmless: an address to write to, a picture, or a file of the reader's own.
fn is_inert(url: &Url) -> bool {
    match url.scheme() {
        "data" => {
            url.path().starts_with("image/") && !url.path().to_ascii_lowercase().starts_with("image/svg")
        }
        "file" => !url.path().starts_with("//"),
        scheme => INERT_SCHEMES.contains(&scheme),
    }
}

/// The end of a word, from `http://` or `https://` on.
fn web_link(word: &str) -> Option<&str> {
    let lower = word.to_ascii_lowercase();
    let start = lower.find("http://").or_else(|| lower.find("https://"))?;
    let link = word[start..].split(['"', '>']).next()?;
    let link = link.trim_end_matches(['.', ',', ';', ')', ']', '\'']);
    let (_, rest) = link.split_once("://")?;
    rest.contains(char::is_alphanumeric).then_some(link)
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

/// The hosts that a label promises: the links among its words, or the whole label if it is the name of a site.
fn shown_hosts(label: &str) -> impl Iterator<Item = String> {
    label.split_whitespace().filter_map(move |word| {
        let is_whole = word == label.trim();
        let word = word
            .trim_matches(|c: char| !c.is_alphanumeric() && c != '/')
            .to_owned();
        let link = match word.contains("://") {
            true => word,
            false => reads_as_site(&word, is_whole).then(|| format!("http://{word}"))?,
        };
        let url = wrapped::target(Url::parse(&link).ok()?);
        Some(url.host_str()?.trim_start_matches("www.").to_owned())
    })
}

/// Whether a word without a scheme reads as a site, and not as the name of a file or a person.
fn reads_as_site(word: &str, is_whole_label: bool) -> bool {
    let word = word.to_ascii_lowercase();
    let top = word.rsplit('.').next().unwrap_or_default();
    let has_known_top = GENERIC_DOMAINS.contains(&top) || top.len() == 2 && !SHORT_EXTENSIONS.contains(&top);
    word.starts_with("www.")
        || is_whole_label
            && (is_host_and_path(&word) || has_known_top && is_host_and_path(&format!("{word}/")))
}

/// Joins links that are broken over lines within angle brackets (RFC 3986, appendix C).
fn unfolded(text: &str) -> String {
    let has_further_link = |link: &str| link.lines().skip(1).any(|line| line.contains("://"));
    let pieces = text
        .split('<')
        .enumerate()
        .map(|(index, piece)| match piece.split_once('>') {
            Some((link, rest)) if index > 0 && link.starts_with("http") && !has_further_link(link) => {
                format!("{} {rest}", link.lines().map(str::trim).collect::<String>())
            }
            _ => piece.to_owned(),
        });
    pieces.collect::<Vec<_>>().join(" ")
}
