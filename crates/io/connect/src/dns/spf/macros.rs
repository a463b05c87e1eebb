//! The macros in the names of an SPF record (RFC 7208, section 7).

use std::net::IpAddr;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::Client;

/// The longest name in DNS.
const NAME_BYTES_MAX: usize = 253;
/// What an upper-case macro escapes.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

pub(super) struct Template(Vec<Piece>);

enum Piece {
    Text(String),
    /// What `%%`, `%_` or `%-` stands for.
    Escape(&'static str),
    Macro(Macro),
}

struct Macro {
    letter: char,
    /// How many parts are kept, from the right.
    kept: usize,
    is_reversed: bool,
    delimiters: String,
}

impl Template {
    /// A `domain-spec`: it ends in a macro, or in a top-level domain.
    pub fn domain(text: &str) -> Option<Template> {
        let template = Template::parse(text)?;
        let is_valid = match template.0.last()? {
            Piece::Text(end) => {
                let (_, top) = end.strip_suffix('.').unwrap_or(end).rsplit_once('.')?;
                top.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
                    && !top.chars().all(|c| c.is_ascii_digit())
                    && top.trim_matches('-') == top
            }
            Piece::Escape(_) | Piece::Macro(_) => true,
        };
        // These letters are only for explanations.
        (is_valid && !template.has(&['c', 'r', 't'])).then_some(template)
    }

    /// A `macro-string`.
    pub fn parse(mut text: &str) -> Option<Template> {
        if !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return None;
        }
        let mut pieces = Vec::new();
        while let Some((before, rest)) = text.split_once('%') {
            let (piece, rest) = match rest.split_at_checked(1)? {
                ("%", rest) => (Piece::Escape("%"), rest),
                ("_", rest) => (Piece::Escape(" "), rest),
                ("-", rest) => (Piece::Escape("%20"), rest),
                ("{", rest) => {
                    let (inner, rest) = rest.split_once('}')?;
                    (Piece::Macro(Macro::parse(inner)?), rest)
                }
                _ => return None,
            };
            pieces.extend([Piece::Text(before.to_owned()), piece]);
            text = rest;
        }
        pieces.extend((!text.is_empty()).then(|| Piece::Text(text.to_owned())));
        Some(Template(pieces))
    }

    pub fn needs_client_name(&self) -> bool {
        self.has(&['p'])
    }

    fn has(&self, letters: &[char]) -> bool {
        let mut pieces = self.0.iter();
        pieces.any(
            |piece| matches!(piece, Piece::Macro(own) if letters.contains(&own.letter.to_ascii_lowercase())),
        )
    }

    /// The name, without a closing dot. One that is too long loses labels from the left.
    pub fn expand(&self, client: &Client<'_>, domain: &str, client_name: &str) -> String {
        let mut name = String::new();
        for piece in &self.0 {
            match piece {
                Piece::Text(text) => name += text,
                Piece::Escape(text) => name += text,
                Piece::Macro(own) => name += &own.expand(client, domain, client_name),
            }
        }
        let mut name = name.strip_suffix('.').unwrap_or(&name);
        while name.len() > NAME_BYTES_MAX {
            name = name.split_once('.').map_or("", |(_, rest)| rest);
        }
        name.to_owned()
    }
}

impl Macro {
    fn parse(text: &str) -> Option<Macro> {
        let mut characters = text.chars();
        let letter = characters
            .next()
            .filter(|c| "slodiphvcrt".contains(c.to_ascii_lowercase()))?;
        let rest = characters.as_str();
        let (digits, rest) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
        let delimiters = rest.strip_prefix(['r', 'R']).unwrap_or(rest);
        let kept = digits.parse().unwrap_or(usize::MAX);
        (kept > 0 && delimiters.chars().all(|c| ".-+,/_=".contains(c))).then(|| Macro {
            letter,
            kept,
            is_reversed: delimiters.len() < rest.len(),
            delimiters: if delimiters.is_empty() { "." } else { delimiters }.to_owned(),
        })
    }

    fn expand(&self, client: &Client<'_>, domain: &str, client_name: &str) -> String {
        let value = match (self.letter.to_ascii_lowercase(), client.ip) {
            ('s', _) => format!("{}@{}", client.local_part, client.domain),
            ('l', _) => client.local_part.to_owned(),
            ('o', _) => client.domain.to_owned(),
            ('d', _) => domain.to_owned(),
            ('p', _) => client_name.to_owned(),
            ('h', _) => client.helo.to_owned(),
            ('v', IpAddr::V4(_)) => "in-addr".to_owned(),
            ('v', IpAddr::V6(_)) => "ip6".to_owned(),
            (_, IpAddr::V4(ip)) => ip.to_string(),
            (_, IpAddr::V6(ip)) => {
                Vec::from_iter(hex::encode(ip.octets()).chars().map(String::from)).join(".")
            }
        };
        let mut parts: Vec<&str> = value.split(|c| self.delimiters.contains(c)).collect();
        if self.is_reversed {
            parts.reverse();
        }
        let text = parts[parts.len().saturating_sub(self.kept)..].join(".");
        match self.letter.is_ascii_uppercase() {
            true => utf8_percent_encode(&text, RESERVED).to_string(),
            false => text,
        }
    }
}
