//! Reads typed values and text as people write them.
//!
//! - [`parse`]: a value of a [`Kind`] in any usual spelling, to its canonical spelling.
//! - [`refang`]: undoes `hxxp`, `[.]` and the like.
//! - [`parse_duration`], [`parse_size`]: the same spellings, to numbers.
//! - [`config`]: durations and sizes in configuration files.
//! - [`glob`]: patterns for the names of files.
//! - [`AddressKind`]: internal, public and other addresses.
//! - [`script`]: shells, scripts and their languages.
//! - [`roles`]: what files and programs are for.
//! - [`habit`]: whether something is usual, new or unknown.
//! - [`path`]: temporary folders, and paths of Windows.
//! - [`peer`]: an address or a network, with or without a port.
//! - [`text`]: bytes to text, with byte-order marks and UTF-16.
//! - [`first_bytes`], [`first_chars`], [`shorten()`]: text within a limit.
//! - [`escape`]: foreign text for terminals and pages.
//! - [`Redactor`]: text and JSON without known secrets.
//! - [`redact()`]: a command line without the secrets that its words give away.
//! - [`json`]: JSON in which no name is given twice.
//! - [`stix`]: the grammar of STIX patterns.
//! - [`syslog`]: the header of a line of syslog.
//!
//! # Invariants
//! - Parsing a canonical spelling returns it unchanged.
//! - Text with two possible meanings is refused, and the error names the cause.
//! - The crate is pure: it has no clock, no files and no network.

mod address;
pub mod config;
mod decimal;
mod defang;
mod duration;
pub mod escape;
pub mod glob;
pub mod habit;
mod hash;
pub mod json;
mod name;
mod passwords;
pub mod path;
pub mod peer;
mod redact;
pub mod roles;
pub mod script;
mod shorten;
mod size;
pub mod stix;
pub mod syslog;
pub mod text;
mod timestamp;
mod url;
pub mod version;

use std::borrow::Cow;

pub use address::AddressKind;
pub use defang::{refang, refanged_texts, summarize_refanged};
pub use duration::{NOT_WHOLE_MILLISECONDS, format_duration, parse_duration};
pub use passwords::redact;
pub use redact::{HIDDEN, Redactor};
pub use shorten::{NAMED_MAX, first_bytes, first_chars, named, shorten};
pub use size::parse_size;
pub use url::{url_host, url_with_path};

/// An error quotes at most this many characters of the refused text.
const QUOTED_CHARS_MAX: usize = 70;

/// A type whose values have one canonical spelling.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// 64 lower-case hex digits.
    Sha256,
    /// 40 lower-case hex digits.
    Sha1,
    /// 32 lower-case hex digits.
    Md5,
    /// IPv4, or IPv6 as in RFC 5952. An IPv4-mapped address is IPv4.
    Ip,
    /// An address and a prefix length. The address keeps its host bits.
    Cidr,
    /// An absolute URL with scheme and host in lower case.
    Url,
    /// `local@domain` in lower case.
    Email,
    /// A DNS name of at least two labels, in lower-case ASCII, without a final dot.
    Domain,
    /// The name, id or address of a host, in lower case.
    Host,
    /// Numbers with units, greatest first: `1h30m`, `72h`, `7d`.
    Duration,
    /// A number of bytes.
    Size,
    /// RFC 3339 in UTC.
    Timestamp,
}

impl Kind {
    const ALL: [Kind; 12] = [
        Kind::Sha256,
        Kind::Sha1,
        Kind::Md5,
        Kind::Ip,
        Kind::Cidr,
        Kind::Url,
        Kind::Email,
        Kind::Domain,
        Kind::Host,
        Kind::Duration,
        Kind::Size,
        Kind::Timestamp,
    ];

    /// The name, as in playbooks and schemas.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Sha256 => "sha256",
            Kind::Sha1 => "sha1",
            Kind::Md5 => "md5",
            Kind::Ip => "ip",
            Kind::Cidr => "cidr",
            Kind::Url => "url",
            Kind::Email => "email",
            Kind::Domain => "domain",
            Kind::Host => "host",
            Kind::Duration => "duration",
            Kind::Size => "size",
            Kind::Timestamp => "timestamp",
        }
    }

    /// The inverse of [`Kind::name`].
    pub fn from_name(name: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| kind.name() == name)
    }

    fn noun(self) -> &'static str {
        match self {
            Kind::Sha256 => "a SHA-256",
            Kind::Sha1 => "a SHA-1",
            Kind::Md5 => "an MD5",
            Kind::Ip => "an IP address",
            Kind::Cidr => "a network",
            Kind::Url => "a URL",
            Kind::Email => "an email address",
            Kind::Domain => "a domain",
            Kind::Host => "a host",
            Kind::Duration => "a duration",
            Kind::Size => "a size",
            Kind::Timestamp => "a timestamp",
        }
    }
}

/// A value in its canonical spelling.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parsed {
    /// The canonical spelling.
    pub text: String,
    /// Whether it was written with `hxxp`, `[.]` or the like.
    pub was_defanged: bool,
}

/// Text that is not a value of its type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{quoted}` is not {}: {cause}", .kind.noun())]
pub struct ValueError {
    kind: Kind,
    quoted: String,
    cause: Cause,
}

/// Why text was refused, and how to write it.
type Cause = Cow<'static, str>;

impl ValueError {
    fn new(kind: Kind, text: &str, cause: Cause) -> ValueError {
        let mut quoted = String::new();
        let mut chars = text.chars();
        for c in chars.by_ref().take(QUOTED_CHARS_MAX) {
            match c {
                ' '..='~' => quoted.push(c),
                _ => quoted.extend(c.escape_debug()),
            }
        }
        if chars.next().is_some() {
            quoted.push_str("...");
        }
        ValueError { kind, quoted, cause }
    }

    /// Why the text was refused. It does not quote the text.
    pub fn cause(&self) -> &str {
        &self.cause
    }

    /// The cause, unless it only says how to write any value of the type.
    pub fn specific_cause(&self) -> Option<&str> {
        Some(self.cause()).filter(|cause| ![duration::FORM, size::FORM].contains(cause))
    }
}

/// Reads a value in any usual spelling.
///
/// # Errors
/// The text is not of this type, or has two possible meanings.
pub fn parse(kind: Kind, text: &str) -> Result<Parsed, ValueError> {
    // A plan may name thousands of hosts by their ids, which are canonical.
    let is_id_byte = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    if kind == Kind::Host && (1..64).contains(&text.len()) && text.bytes().all(is_id_byte) {
        return Ok(Parsed {
            text: text.to_owned(),
            was_defanged: false,
        });
    }
    let bare = trim(text);
    let refanged = match kind {
        Kind::Ip | Kind::Cidr | Kind::Email | Kind::Domain | Kind::Host => refang(bare),
        Kind::Url => url::refang(bare),
        _ => Cow::Borrowed(bare),
    };
    let canonical = match kind {
        _ if bare.is_empty() => Err("it is empty".into()),
        Kind::Sha256 => hash::parse(bare, &hash::SHA256),
        Kind::Sha1 => hash::parse(bare, &hash::SHA1),
        Kind::Md5 => hash::parse(bare, &hash::MD5),
        Kind::Ip => address::ip(&refanged).map(|ip| ip.to_string()),
        Kind::Cidr => address::network(&refanged).map(|network| network.to_string()),
        Kind::Url => url::parse(&refanged),
        Kind::Email => name::email(&refanged),
        Kind::Domain => name::domain(&refanged),
        Kind::Host => name::host(&refanged),
        Kind::Duration => duration::milliseconds(bare).map(duration::canonical),
        Kind::Size => size::bytes(bare).map(|bytes| bytes.to_string()),
        Kind::Timestamp => timestamp::parse(bare).map(|time| time.to_string()),
    };
    Ok(Parsed {
        text: canonical.map_err(|cause| ValueError::new(kind, text, cause))?,
        was_defanged: refanged != bare,
    })
}

/// The canonical spelling of a label's value, if its form shows a type. Words keep their spelling.
pub fn canonical_label(value: &str) -> String {
    use Kind::{Cidr, Email, Ip, Sha256, Url};
    [Sha256, Ip, Cidr, Url, Email]
        .into_iter()
        .filter(|_| !value.contains(char::is_whitespace))
        .find_map(|kind| parse(kind, value).ok())
        .or_else(|| {
            parse(Kind::Domain, value)
                .ok()
                .filter(|parsed| parsed.was_defanged)
        })
        .map_or_else(|| value.to_owned(), |parsed| parsed.text)
}

/// Whether a host has a label. Case is ignored, and without a `value` any will do.
pub fn has_label<'a>(
    labels: impl IntoIterator<Item = (&'a String, &'a String)>,
    key: &str,
    value: Option<&str>,
) -> bool {
    let same = |one: &str, other: &str| match one.is_ascii() && other.is_ascii() {
        true => one.trim().eq_ignore_ascii_case(other),
        false => one.trim().to_lowercase() == other.to_lowercase(),
    };
    let mut labels = labels.into_iter();
    labels.any(|(name, text)| same(name, key) && value.is_none_or(|wanted| same(text, wanted)))
}

/// Removes what copying adds around a value: spaces, line ends, invisible marks and quotes.
fn trim(mut text: &str) -> &str {
    const QUOTES: [(char, char); 5] = [('"', '"'), ('\'', '\''), ('`', '`'), ('<', '>'), ('“', '”')];
    loop {
        text = text.trim_matches(text::is_blank);
        match QUOTES
            .iter()
            .find_map(|(open, close)| between(text, *open, *close))
        {
            Some(inner) => text = inner,
            None => return text,
        }
    }
}

fn between(text: &str, open: char, close: char) -> Option<&str> {
    text.strip_prefix(open)?.strip_suffix(close)
}

fn strip_prefix_ignore_case<'t>(text: &'t str, prefix: &str) -> Option<&'t str> {
    let (head, rest) = text.split_at_checked(prefix.len())?;
    head.eq_ignore_ascii_case(prefix).then_some(rest)
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit())
}
