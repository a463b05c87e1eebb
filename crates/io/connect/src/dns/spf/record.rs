//! The syntax of an SPF record (RFC 7208, section 12).

use std::net::IpAddr;

use ipnet::IpNet;
use mail_auth::SpfResult;

use super::macros::Template;

#[derive(Default)]
pub(super) struct Record {
    /// Each mechanism with the result of a match.
    pub directives: Vec<(SpfResult, Mechanism)>,
    pub redirect: Option<Template>,
    has_explanation: bool,
}

/// A target that is None is the record's own domain.
pub(super) enum Mechanism {
    All,
    Include(Template),
    A(Option<Template>, Prefixes),
    Mx(Option<Template>, Prefixes),
    Ptr(Option<Template>),
    Network(IpNet),
    Exists(Template),
}

/// The bits of an address that must be equal.
#[derive(Clone, Copy)]
pub(super) struct Prefixes {
    pub v4: u8,
    pub v6: u8,
}

impl Prefixes {
    pub const EXACT: Prefixes = Prefixes { v4: 32, v6: 128 };
}

impl Record {
    pub fn is_spf(text: &str) -> bool {
        text.split(' ')
            .next()
            .is_some_and(|version| version.eq_ignore_ascii_case("v=spf1"))
    }

    /// The error is the first invalid term. One anywhere makes the whole record invalid (4.6).
    pub fn parse(text: &str) -> Result<Record, &str> {
        let mut record = Record::default();
        for term in text.split(' ').skip(1).filter(|term| !term.is_empty()) {
            record.add(term).ok_or(term)?;
        }
        Ok(record)
    }

    fn add(&mut self, term: &str) -> Option<()> {
        let Some((name, value)) = term.split_once('=').filter(|(name, _)| is_modifier_name(name)) else {
            self.directives.push(directive(term)?);
            return Some(());
        };
        match name.to_ascii_lowercase().as_str() {
            "redirect" => self
                .redirect
                .replace(Template::domain(value)?)
                .is_none()
                .then_some(()),
            "exp" => {
                Template::domain(value)?;
                (!std::mem::replace(&mut self.has_explanation, true)).then_some(())
            }
            _ => Template::parse(value).map(drop),
        }
    }
}

fn is_modifier_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}

fn directive(term: &str) -> Option<(SpfResult, Mechanism)> {
    let (result, term) = match term.split_at_checked(1)? {
        ("-", rest) => (SpfResult::Fail, rest),
        ("~", rest) => (SpfResult::SoftFail, rest),
        ("?", rest) => (SpfResult::Neutral, rest),
        ("+", rest) => (SpfResult::Pass, rest),
        _ => (SpfResult::Pass, term),
    };
    let (name, rest) = term.split_at(term.find([':', '/']).unwrap_or(term.len()));
    let mechanism = match name.to_ascii_lowercase().as_str() {
        "all" if rest.is_empty() => Mechanism::All,
        "include" => Mechanism::Include(target(rest)??),
        "exists" => Mechanism::Exists(target(rest)??),
        "ptr" => Mechanism::Ptr(target(rest)?),
        name @ ("a" | "mx") => {
            let (rest, v6) = split_prefix(rest, "//", 128)?;
            let (rest, v4) = split_prefix(rest, "/", 32)?;
            let mechanism = if name == "a" { Mechanism::A } else { Mechanism::Mx };
            mechanism(target(rest)?, Prefixes { v4, v6 })
        }
        name @ ("ip4" | "ip6") => {
            let is_v4 = name == "ip4";
            let (address, prefix) = split_prefix(rest.strip_prefix(':')?, "/", if is_v4 { 32 } else { 128 })?;
            let address = address.parse().ok().filter(|ip: &IpAddr| ip.is_ipv4() == is_v4)?;
            Mechanism::Network(IpNet::new(address, prefix).ok()?)
        }
        _ => return None,
    };
    Some((result, mechanism))
}

/// `:DOMAIN`, or nothing. None if it is invalid.
fn target(text: &str) -> Option<Option<Template>> {
    match text {
        "" => Some(None),
        _ => Template::domain(text.strip_prefix(':')?).map(Some),
    }
}

/// The text before a closing prefix length, and that length. None if the length is invalid.
fn split_prefix<'a>(text: &'a str, mark: &str, bits: u8) -> Option<(&'a str, u8)> {
    match text.rsplit_once(mark) {
        Some((before, digits)) if digits.bytes().all(|byte| byte.is_ascii_digit()) => {
            let length: u8 = digits.parse().ok()?;
            (length <= bits && length.to_string() == digits).then_some((before, length))
        }
        _ => Some((text, bits)),
    }
}
