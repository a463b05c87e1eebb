//! Domains, host names and email addresses.

use crate::{Cause, address, between, strip_prefix_ignore_case, trim};

/// The limits of DNS (RFC 1035, 2.3.4).
const NAME_BYTES_MAX: usize = 253;
const LABEL_BYTES_MAX: usize = 63;

pub(crate) fn domain(text: &str) -> Result<String, Cause> {
    let name = without_final_dot(fold(text));
    let is_label = |label: &str| (1..=LABEL_BYTES_MAX).contains(&label.len()) && is_made_of(label, b"-_");
    if name.len() > NAME_BYTES_MAX || !name.split('.').all(is_label) {
        return Err("write up to 253 letters, digits and `-`, in parts of 1 to 63 between dots".into());
    }
    match name.rsplit_once('.') {
        Some((_, last)) if last.starts_with(|c: char| c.is_ascii_alphabetic()) => Ok(name),
        _ => Err("it does not end in a top-level domain such as `.org`".into()),
    }
}

pub(crate) fn host(text: &str) -> Result<String, Cause> {
    let name = without_final_dot(fold(text));
    if let Ok(ip) = address::ip(&name) {
        return Ok(ip.to_string());
    }
    if !(1..=NAME_BYTES_MAX).contains(&name.len()) || !is_made_of(&name, b"-._:") {
        return Err("write one name of up to 253 letters, digits, `-`, `.`, `_` and `:`".into());
    }
    Ok(name)
}

pub(crate) fn email(text: &str) -> Result<String, Cause> {
    // RFC 5322 allows a comment behind an address, and any text in a quoted display name.
    let before_comment = text.strip_suffix(')').and_then(|text| text.rsplit_once(" ("));
    let text = before_comment
        .filter(|(address, comment)| address.contains('@') && !comment.contains('@'))
        .map_or(text, |(address, _)| address.trim_end());
    let is_quoted = |name: &str| {
        between(name.trim(), '"', '"').is_some_and(|name| !name.replace("\\\"", "").contains('"'))
    };
    let mut text = match text.strip_suffix('>').and_then(|text| text.rsplit_once('<')) {
        Some((name, address))
            if !name.contains('@') || is_quoted(name) || trim(name).eq_ignore_ascii_case(address) =>
        {
            trim(address)
        }
        Some(_) => return Err("it has several addresses; give one".into()),
        None => text,
    };
    while let Some(inner) = unwrapped(text) {
        text = trim(inner);
    }
    let (local, domain) = text.rsplit_once('@').ok_or("it has no `@`")?;
    let unquoted = if local.starts_with('"') { domain } else { text };
    let is_list = unquoted.contains([',', ';']) || unquoted.matches('@').count() > 1;
    if is_list || text.contains(|c: char| c.is_whitespace() || c.is_control() || c == '<' || c == '>') {
        return Err("it has several parts; give one address".into());
    }
    if local.is_empty() || !domain.contains('.') {
        return Err("it needs a name before the `@` and a domain with a dot after it".into());
    }
    let is_literal = domain.starts_with('[') && domain.ends_with(']');
    let is_stray = |c: &char| c.is_ascii_punctuation() && !"-._".contains(*c);
    if let Some(stray) = domain.chars().find(is_stray).filter(|_| !is_literal) {
        return Err(format!("its domain has a `{stray}`; give only the address").into());
    }
    let mut domain = fold(domain);
    if domain.trim_end_matches('.').contains('.') {
        domain = without_final_dot(domain);
    }
    // RFC 5321 lets a server distinguish capitals before the `@`, but mail systems do not.
    Ok(format!("{}@{domain}", local.to_ascii_lowercase()))
}

/// The address within brackets, a `mailto:` link, or Exchange's `SMTP:` form.
fn unwrapped(text: &str) -> Option<&str> {
    let link = strip_prefix_ignore_case(text, "mailto:");
    link.map(|link| link.split_once('?').map_or(link, |(address, _)| address))
        .or_else(|| strip_prefix_ignore_case(text, "smtp:"))
        .or_else(|| between(text, '(', ')'))
        .or_else(|| between(text, '[', ']'))
}

/// The name in lower case, and in Punycode if it is a valid international name.
pub(crate) fn fold(name: &str) -> String {
    if !name.is_ascii()
        && let Ok(ascii) = idna::domain_to_ascii(name)
        && !ascii.is_empty()
        // The mapping can produce delimiters, such as `/` from its full-width form.
        && is_made_of(&ascii, b"-._")
    {
        return ascii;
    }
    name.to_ascii_lowercase()
}

fn without_final_dot(mut name: String) -> String {
    if name
        .strip_suffix('.')
        .is_some_and(|rest| rest.ends_with(char::is_alphanumeric))
    {
        name.pop();
    }
    name
}

fn is_made_of(name: &str, punctuation: &[u8]) -> bool {
    name.bytes()
        .all(|b| b.is_ascii_alphanumeric() || punctuation.contains(&b))
}
