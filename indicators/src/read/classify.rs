//! Decides which kind of indicator one value is.

use std::net::IpAddr;

use ipnet::IpNet;

use crate::{INDICATOR_BYTES_MAX, Kind};

pub(super) const UNRECOGNISED: &str = "not a hash, address, domain, URL, email address or path";
pub(super) const WINDOWS_PATH: &str = "a Windows path or registry key; agents run on Linux";
pub(super) const PORT_IGNORED: &str = "a port was dropped: the host is searched for on every port";
const EVERY_ADDRESS: &str = "it stands for every address";

/// Extensions of files that are not top-level domains.
const EXTENSIONS: &[&str] = &[
    "7z", "apk", "asp", "aspx", "bak", "bat", "bin", "cfg", "cgi", "class", "cmd", "conf", "csv", "dat",
    "deb", "dll", "dmg", "doc", "docm", "docx", "elf", "exe", "gif", "gz", "hta", "htm", "html", "img",
    "ini", "iso", "jar", "jpg", "js", "json", "jsp", "ko", "lnk", "log", "msi", "pdf", "php", "png", "ps1",
    "rar", "rpm", "rtf", "scr", "service", "sys", "tar", "tgz", "tmp", "txt", "vbs", "war", "x86", "xls",
    "xlsm", "xlsx", "xml", "xz",
];
/// Extensions of files that are also top-level domains.
const AMBIGUOUS_EXTENSIONS: &[&str] = &["pl", "py", "sh", "so", "zip"];

/// The SHA-256, SHA-1 and MD5 of no bytes.
const EMPTY_FILE: [&str; 3] = [
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
    "da39a3ee5e6b4b0d3255bfef95601890afd80709",
    "d41d8cd98f00b204e9800998ecf8427e",
];

/// What the list says about a value, by a header, a label or a type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Hint {
    #[default]
    Any,
    Hash,
    Network,
    File,
}

/// A value that can be an indicator.
#[derive(Debug)]
pub(crate) struct Candidate {
    pub(crate) kind: Kind,
    pub(crate) value: String,
    pub(crate) was_defanged: bool,
    pub(crate) note: Option<&'static str>,
    /// The value as it was written, if it can be a file name as well as a domain.
    pub(crate) also_filename: Option<String>,
}

impl Candidate {
    fn new(kind: Kind, value: impl Into<String>) -> Candidate {
        Candidate {
            kind,
            value: value.into(),
            was_defanged: false,
            note: None,
            also_filename: None,
        }
    }

    /// Whether it is an indicator also in the middle of a sentence. A plain link or name may be a reference.
    pub(crate) fn is_unmistakable(&self) -> bool {
        self.was_defanged || self.kind.is_hash() || self.kind.is_address()
    }
}

/// The indicator that a text is, or the reason why it is none.
pub(crate) fn classify(text: &str, hint: Hint) -> Result<Candidate, &'static str> {
    let text = text.trim();
    if hint != Hint::File
        && let Some(hash) = hash(text)
    {
        return hash;
    }
    let refanged = values::refang(text);
    let was_defanged = refanged != text;
    let mut candidate = match hint {
        Hint::Hash => return Err("not a SHA-256, SHA-1 or MD5"),
        Hint::File => file(&refanged)?,
        Hint::Network => network(&refanged)?,
        Hint::Any => file_or_network(&refanged, was_defanged)?,
    };
    if candidate.value.len() > INDICATOR_BYTES_MAX {
        return Err("longer than 4096 bytes");
    }
    candidate.was_defanged = was_defanged;
    Ok(candidate)
}

/// None: the text does not resemble a hash.
fn hash(text: &str) -> Option<Result<Candidate, &'static str>> {
    let digits = match text.split_once([':', '=']) {
        Some((label, digits)) if super::names::hint(label) == Some(Hint::Hash) => digits.trim(),
        // sha256sum marks a line with a backslash if it has escaped the name.
        _ => text
            .strip_prefix('\\')
            .or(text.strip_prefix("0x"))
            .unwrap_or(text),
    };
    let whole = digits.trim_end_matches(['.', '…']);
    if whole.len() < 20 || !whole.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }
    let kind = match whole.len() {
        _ if whole != digits => return Some(Err("a hash that was cut short")),
        64 => Kind::Sha256,
        40 => Kind::Sha1,
        32 => Kind::Md5,
        _ => return Some(Err("not the length of a SHA-256 (64), SHA-1 (40) or MD5 (32)")),
    };
    let value = whole.to_ascii_lowercase();
    Some(match EMPTY_FILE.contains(&value.as_str()) {
        true => Err("the hash of every empty file"),
        false => Ok(Candidate::new(kind, value)),
    })
}

fn file_or_network(text: &str, was_defanged: bool) -> Result<Candidate, &'static str> {
    if text.starts_with('/') || text.starts_with("~/") || (text.contains('\\') && !text.contains("://")) {
        return file(text);
    }
    let extension = match text.rsplit_once('.') {
        Some((_, extension)) if !text.contains(['/', '@', ':', ' ']) => extension.to_ascii_lowercase(),
        _ => String::new(),
    };
    if EXTENSIONS.contains(&extension.as_str()) {
        return file(text);
    }
    if was_defanged || !AMBIGUOUS_EXTENSIONS.contains(&extension.as_str()) {
        return network(text);
    }
    let both = network(text).map(|domain| Candidate {
        note: Some("a name such as `run.sh` can be a domain or a file, and is searched for as both"),
        also_filename: Some(text.to_owned()),
        ..domain
    });
    both.or_else(|_| file(text))
}

fn file(text: &str) -> Result<Candidate, &'static str> {
    let parts: Vec<&str> = text
        .split('/')
        .filter(|part| !matches!(*part, "" | "."))
        .collect();
    match parts.as_slice() {
        _ if text.contains('\\') => Err(WINDOWS_PATH),
        _ if text.contains(['*', '?', '<']) => Err("a pattern; only exact paths and names are searched for"),
        _ if parts.is_empty() || parts.contains(&"..") || text.contains(char::is_control) => {
            Err(UNRECOGNISED)
        }
        _ if text.starts_with('/') => Ok(Candidate::new(Kind::Path, format!("/{}", parts.join("/")))),
        [name] => Ok(Candidate::new(Kind::Filename, *name)),
        _ => Err("a relative path; write the absolute path, or only the file's name"),
    }
}

fn network(text: &str) -> Result<Candidate, &'static str> {
    if text.contains(char::is_whitespace) {
        return Err(UNRECOGNISED);
    }
    let url = |text: &str| {
        canonical(values::Kind::Url, text)
            .map(|url| Candidate::new(Kind::Url, url))
            .ok_or("not a valid URL")
    };
    if text.contains("://") {
        return url(text);
    }
    if let Some((authority, rest)) = text.split_once('/') {
        let is_prefix = !rest.is_empty() && rest.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        if is_prefix && authority.parse::<IpAddr>().is_ok() {
            return cidr(text);
        }
        let host = host_and_port(authority)?;
        return match rest {
            "tcp" | "udp" => Ok(host),
            _ => url(&format!("http://{text}")),
        };
    }
    if text.contains('@') {
        let address =
            canonical(values::Kind::Email, text.trim_start_matches("mailto:")).ok_or(UNRECOGNISED)?;
        return Ok(Candidate::new(Kind::Email, address.to_lowercase()));
    }
    host_and_port(text)
}

fn cidr(text: &str) -> Result<Candidate, &'static str> {
    let network: IpNet = text.parse().map_err(|_| "not a network such as 192.0.2.0/24")?;
    match network.prefix_len() {
        0 => Err(EVERY_ADDRESS),
        length if length == network.max_prefix_len() => host(&network.addr().to_string()),
        _ => Ok(Candidate::new(Kind::Cidr, network.trunc().to_string())),
    }
}

fn host_and_port(text: &str) -> Result<Candidate, &'static str> {
    host(text).or_else(|reason| match text.rsplit_once([':', '|']) {
        Some((name, port)) if port.parse::<u16>().is_ok() => Ok(Candidate {
            note: Some(PORT_IGNORED),
            ..host(name)?
        }),
        _ => Err(reason),
    })
}

fn host(text: &str) -> Result<Candidate, &'static str> {
    if !text.contains(['.', ':']) {
        return Err(UNRECOGNISED);
    }
    if let Some(address) = canonical(values::Kind::Ip, text).and_then(|text| text.parse::<IpAddr>().ok()) {
        return match address.is_unspecified() {
            true => Err(EVERY_ADDRESS),
            false => Ok(Candidate::new(Kind::Ip, address.to_canonical().to_string())),
        };
    }
    if text.split('.').count() >= 4
        && text
            .bytes()
            .all(|byte| byte.is_ascii_digit() || b".-".contains(&byte))
    {
        return Err(
            "not an IP address: four numbers up to 255, without leading zeros; write a range as a network",
        );
    }
    let name = text.trim_start_matches('*').trim_start_matches('.');
    let has_top_level = |name: &String| {
        name.rsplit_once('.').is_some_and(|(_, top)| {
            top.starts_with("xn--") || (top.len() > 1 && top.bytes().all(|byte| byte.is_ascii_alphabetic()))
        })
    };
    let name = canonical(values::Kind::Domain, name)
        .filter(has_top_level)
        .ok_or(UNRECOGNISED)?;
    Ok(Candidate::new(Kind::Domain, name))
}

fn canonical(kind: values::Kind, text: &str) -> Option<String> {
    values::parse(kind, text).ok().map(|parsed| parsed.text)
}
