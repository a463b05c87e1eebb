//! Finds indicators in logs and command lines. Only whole tokens match: `192.0.2.1` is not in `192.0.2.10`.

use std::net::{IpAddr, Ipv6Addr};

use crate::{INDICATOR_BYTES_MAX, Indicator, Kind, Set};

/// The longest name in DNS.
const DOMAIN_BYTES_MAX: usize = 253;
/// The longest IPv6 address with a label and a port around it.
const IPV6_TOKEN_BYTES_MAX: usize = 80;
/// A URL is tried with this many possible ends.
const URL_ENDS_MAX: usize = 8;

impl Set {
    /// The addresses, networks, domains, URLs and email addresses that occur in a text, each once. The text may have
    /// any bytes.
    pub fn find_in_text(&self, text: &[u8]) -> Vec<Indicator> {
        let mut found = Vec::new();
        let has_addresses = self.has(Kind::Ip) || self.has(Kind::Cidr);
        let words = text.split(|byte| *byte <= b' ' || b"\"'<>`".contains(byte));
        for word in words
            .flat_map(|word| word.utf8_chunks())
            .map(|chunk| chunk.valid())
        {
            if has_addresses && word.contains(':') {
                for address in tokens(word, ":.").filter_map(ipv6) {
                    found.extend(self.find_address(address.into()));
                }
            }
            if self.has(Kind::Url) && word.contains('/') {
                self.find_urls(&word.replace("\\/", "/"), &mut found);
            }
            if !word.contains('.') {
                continue;
            }
            if has_addresses {
                for address in tokens(word, ".").filter_map(|token| token.parse::<IpAddr>().ok()) {
                    found.extend(self.find_address(address));
                }
            }
            if self.has(Kind::Domain) {
                tokens(word, ".-_").for_each(|name| self.find_domains(name, &mut found));
            }
            if self.has(Kind::Email) && word.contains('@') {
                let addresses = tokens(word, ".-_+%@").map(str::to_ascii_lowercase);
                found.extend(addresses.filter_map(|address| self.find(Kind::Email, address.as_bytes())));
            }
        }
        found.sort_unstable();
        found.dedup();
        found
    }

    /// A domain also matches its subdomains.
    fn find_domains(&self, name: &str, found: &mut Vec<Indicator>) {
        let name = name.to_ascii_lowercase();
        let mut rest = name.as_str();
        while let Some((_, parent)) = rest.split_once('.') {
            if rest.len() <= DOMAIN_BYTES_MAX {
                found.extend(self.find(Kind::Domain, rest.as_bytes()));
            }
            rest = parent;
        }
    }

    fn find_urls(&self, word: &str, found: &mut Vec<Indicator>) {
        for (at, separator) in word.match_indices("://") {
            let scheme = word[..at]
                .rsplit(|c: char| !c.is_ascii_alphabetic())
                .next()
                .unwrap_or_default();
            self.find_url(&scheme.to_ascii_lowercase(), &word[at + separator.len()..], found);
        }
        // curl and wget need no scheme.
        if word.split_once('/').is_some_and(|(host, _)| host.contains('.')) {
            self.find_url("http", word, found);
        }
    }

    /// A URL matches with HTTP and HTTPS alike, and with a further query. One without a path matches its whole site.
    fn find_url(&self, scheme: &str, rest: &str, found: &mut Vec<Indicator>) {
        let rest = &rest[..rest.floor_char_boundary(INDICATOR_BYTES_MAX)];
        let schemes: &[&str] = match scheme {
            "http" | "https" => &["http", "https"],
            _ => &[scheme],
        };
        let ends = rest
            .match_indices(['?', '#', '&', ';', '|', ',', ')', ']', '\\'])
            .map(|(at, _)| at);
        let mut ends: Vec<usize> = ends.take(URL_ENDS_MAX).chain(rest.find('/')).collect();
        ends.extend([rest.trim_end_matches(['.', ':', ',', ';', ')']).len(), rest.len()]);
        ends.dedup();
        for end in ends {
            for scheme in schemes {
                if let Ok(url) = values::parse(values::Kind::Url, &format!("{scheme}://{}", &rest[..end])) {
                    found.extend(self.find(Kind::Url, url.text.as_bytes()));
                }
            }
        }
    }
}

/// The runs of letters, digits and these other characters, without dots at their ends.
fn tokens<'a>(word: &'a str, others: &'a str) -> impl Iterator<Item = &'a str> {
    word.split(move |c: char| !c.is_ascii_alphanumeric() && !others.contains(c))
        .map(|token| token.trim_matches('.'))
}

/// An IPv6 address, also behind a label (`addr:`) or before a colon or a port.
fn ipv6(token: &str) -> Option<Ipv6Addr> {
    if token.len() > IPV6_TOKEN_BYTES_MAX {
        return None;
    }
    let forms = [token, token.rsplit_once(':')?.0, token.split_once(':')?.1];
    forms.into_iter().find_map(|form| form.parse().ok())
}
