//! Finds indicators in logs and command lines. Only whole tokens match: `192.0.2.1` is not in `192.0.2.10`.

mod address;
mod decode;
mod url;

use std::borrow::Cow;

use crate::{Indicator, Kind, Set};

/// The longest name in DNS, which also bounds the part of an email address before its `@`.
const NAME_BYTES_MAX: usize = 253;
/// Encodings nest: a colour code in JSON in JSON has three layers.
const LAYERS_MAX: usize = 6;
/// The names that tcpdump writes for common ports. None is a top-level domain.
const SERVICES: [&str; 10] = [
    "http",
    "https",
    "domain",
    "ssh",
    "smtp",
    "submission",
    "ftp",
    "telnet",
    "ntp",
    "ircd",
];

impl Set {
    /// The addresses, networks, domains, URLs and email addresses that occur in a text, each once. The text may have
    /// any bytes. It is searched as it is and after each layer of decoding, because an escape may be meant literally.
    pub fn find_in_text(&self, text: &[u8]) -> Vec<Indicator> {
        let mut found = Vec::new();
        let layers = std::iter::successors(Some(Cow::Borrowed(text)), |text| {
            decode::one_layer(text).map(Cow::Owned)
        });
        for layer in layers.take(1 + LAYERS_MAX) {
            if self.has(Kind::Url) {
                url::find_in_fields(self, &String::from_utf8_lossy(&layer), &mut found);
            }
            let words = layer.split(|byte| matches!(byte, 0..=b' ' | b'"' | b'<' | b'>' | b'`'));
            let words = words.filter(|word| word.iter().any(|byte| matches!(byte, b'.' | b':')));
            for word in words
                .flat_map(|word| word.utf8_chunks())
                .map(|chunk| chunk.valid())
            {
                self.find_in_word(word, &mut found);
                // A short option needs no space before its value: `-h192.0.2.1`.
                if let [b'-', b'a'..=b'z' | b'A'..=b'Z', ..] = word.as_bytes() {
                    self.find_in_word(&word[2..], &mut found);
                }
                // Typographic quotes end a word, and Chinese or Japanese text has no spaces.
                if !word.is_ascii() {
                    let parts =
                        word.split(|c: char| !c.is_ascii() && (!c.is_alphabetic() || c >= '\u{2e80}'));
                    parts.for_each(|part| self.find_in_word(part, &mut found));
                }
            }
        }
        found.sort_unstable();
        found.dedup();
        found
    }

    fn find_in_word(&self, word: &str, found: &mut Vec<Indicator>) {
        if self.has(Kind::Ip) || self.has(Kind::Cidr) {
            address::each(word, |address| found.extend(self.find_address(address)));
        }
        if self.has(Kind::Url) {
            url::find(self, word, found);
        }
        if self.has(Kind::Domain) {
            for name in tokens(word, is_name_character).filter(|name| name.contains('.')) {
                let name = fold(name.trim_start_matches('-'));
                self.find_domains(&name, found);
                let bare = without_suffix(&name);
                if bare != name {
                    self.find_domains(bare, found);
                }
            }
        }
        if self.has(Kind::Email) {
            for (at, _) in word.match_indices('@') {
                self.find_emails(&word[..at], &word[at + 1..], found);
            }
        }
    }

    /// A domain also matches its subdomains.
    fn find_domains(&self, mut name: &str, found: &mut Vec<Indicator>) {
        while let Some((_, parent)) = name.split_once('.') {
            if name.len() <= NAME_BYTES_MAX {
                found.extend(self.find(Kind::Domain, name.as_bytes()));
            }
            name = parent;
        }
    }

    /// Characters such as `=` and `'` may be part of an address or precede it, so each is tried as its start.
    fn find_emails(&self, before: &str, after: &str, found: &mut Vec<Indicator>) {
        let domain = fold(tokens(after, is_name_character).next().unwrap_or_default());
        let domain = without_suffix(&domain);
        let before = &before[before.floor_char_boundary(before.len().saturating_sub(NAME_BYTES_MAX))..];
        let separators = before.match_indices(|c: char| !is_name_character(c) && c != '+');
        for start in separators.map(|(at, separator)| at + separator.len()).chain([0]) {
            let local = before[start..].trim_start_matches('.').to_ascii_lowercase();
            found.extend(self.find(Kind::Email, format!("{local}@{domain}").as_bytes()));
        }
    }
}

fn is_name_character(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '.' | '-' | '_')
}

/// The runs of these characters, without dots at their ends. An ellipsis separates too.
fn tokens(word: &str, is_part: impl Fn(char) -> bool) -> impl Iterator<Item = &str> {
    word.split(move |c| !is_part(c))
        .flat_map(|token| token.split(".."))
        .map(|token| token.trim_matches('.'))
}

/// The name in lower case and in Punycode.
fn fold(name: &str) -> String {
    if !name.is_ascii()
        && name.len() <= 4 * NAME_BYTES_MAX
        && let Ok(parsed) = values::parse(values::Kind::Host, name)
    {
        return parsed.text;
    }
    name.to_ascii_lowercase()
}

/// The name without an end that no top-level domain can have: `.443`, `.https`, `_443`, or the dash of an arrow.
fn without_suffix(name: &str) -> &str {
    let Some((parent, last)) = name
        .rsplit_once('.')
        .filter(|(_, last)| !last.starts_with("xn--"))
    else {
        return name;
    };
    let last = last.split(['-', '_']).next().unwrap_or(last);
    if last.bytes().all(|byte| byte.is_ascii_digit()) || SERVICES.contains(&last) {
        return parent;
    }
    &name[..parent.len() + 1 + last.len()]
}
