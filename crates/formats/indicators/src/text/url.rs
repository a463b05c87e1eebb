//! Finds the URLs in a word. HTTP and HTTPS match alike, and a URL without a path matches its whole site.

use super::is_name_character;
use crate::{INDICATOR_BYTES_MAX, Indicator, Kind, Set};

const WEB: &[&str] = &["http", "https"];
/// This many hosts and paths of one line are combined.
const FIELDS_MAX: usize = 8;
/// Characters that may be part of a URL, or follow one.
const ENDS: [char; 14] = [
    '?', '#', '&', ';', '|', ',', ')', ']', '}', '\\', '\'', '+', '$', ':',
];

pub(super) fn find(set: &Set, word: &str, found: &mut Vec<Indicator>) {
    for (at, separator) in word.match_indices("://") {
        let scheme = word[..at]
            .rsplit(|c: char| !c.is_ascii_alphanumeric() && c != '+')
            .next();
        let scheme = scheme.unwrap_or_default().to_ascii_lowercase();
        let rest = &word[at + separator.len()..];
        let is_authority = |c: char| is_name_character(c) || ":@%".contains(c);
        let ipv6_end = rest
            .strip_prefix('[')
            .and_then(|rest| rest.find([']', '/']))
            .map_or(0, |at| at + 2);
        let path = rest[ipv6_end..].trim_start_matches(is_authority);
        let authority = rest[..rest.len() - path.len()].trim_end_matches([':', '.']);
        // A plus is part of `stratum+tcp`, but a space in a query.
        let last = scheme.rsplit('+').next().unwrap_or_default();
        let others = [scheme.as_str(), last];
        let schemes = if WEB.contains(&last) { WEB } else { &others };
        find_on_site(set, schemes, authority, path, found);
    }
    // curl and wget need no scheme, and a proxy logs only `host:port` of HTTPS.
    let mut rest = word;
    while let Some(start) = rest.find(is_name_character) {
        let has_scheme = rest[..start].ends_with("://");
        let site = &rest[start..];
        rest = site.trim_start_matches(is_name_character);
        let port = rest
            .strip_prefix(':')
            .filter(|port| port.starts_with(|c: char| c.is_ascii_digit()));
        let path = port.map_or(rest, |port| port.trim_start_matches(|c: char| c.is_ascii_digit()));
        let authority = &site[..site.len() - path.len()];
        if !has_scheme && authority.contains('.') && (port.is_some() || path.starts_with('/')) {
            find_on_site(set, WEB, authority, path, found);
        }
    }
}

/// Finds URLs whose host and path are separate fields of a line, as Zeek, Suricata and web servers log them.
pub(super) fn find_in_fields(set: &Set, line: &str, found: &mut Vec<Indicator>) {
    let fields = || {
        line.split([' ', '\t', '\r', '\n', '"', ',', '|'])
            .map(|field| match field.split_once('=') {
                Some((name, value)) if !name.contains('/') => value,
                _ => field,
            })
    };
    let paths: Vec<&str> = fields()
        .filter(|field| field.starts_with('/'))
        .take(FIELDS_MAX)
        .collect();
    if paths.is_empty() {
        return;
    }
    let is_listed_site = |field: &&str| {
        let host = field.split(':').next().unwrap_or(field);
        let has_urls = |scheme| {
            set.urls_starting_with(&format!("{scheme}://{}", host.to_ascii_lowercase()))
                .next()
                .is_some()
        };
        host.contains('.') && !field.contains('/') && WEB.iter().any(has_urls)
    };
    for site in fields().filter(is_listed_site).take(FIELDS_MAX) {
        for path in &paths {
            find_on_site(set, WEB, site, path, found);
        }
    }
}

fn find_on_site(set: &Set, schemes: &[&str], authority: &str, path: &str, found: &mut Vec<Indicator>) {
    let path = values::first_bytes(path, INDICATOR_BYTES_MAX);
    let without_port = authority.strip_suffix(":443").or(authority.strip_suffix(":80"));
    for authority in [Some(authority), without_port].into_iter().flatten() {
        for scheme in schemes {
            let Ok(site) = values::parse(values::Kind::Url, &format!("{scheme}://{authority}")) else {
                continue;
            };
            if set.urls_starting_with(&site.text).next().is_none() {
                continue;
            }
            let ends = path.match_indices(ENDS).map(|(at, _)| at);
            let folders = path.match_indices('/').map(|(at, _)| at + 1);
            for end in
                ends.chain(folders)
                    .chain([0, path.trim_end_matches(['.', '!', '/']).len(), path.len()])
            {
                let url = values::url_with_path(&format!("{}{}", site.text, &path[..end]));
                found.extend(set.find(Kind::Url, url.as_bytes()));
                // A fragment is never sent. On a site's root it is all that identifies the page, so it must be there.
                if end > 1 {
                    let prefix = url + "#";
                    found.extend(
                        set.urls_starting_with(&prefix)
                            .filter_map(|url| set.find(Kind::Url, url)),
                    );
                }
            }
        }
    }
}
