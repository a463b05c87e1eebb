//! Finds suspects: values that look like indicators, in text that a reader does not take.

use super::classify::{Candidate, Hint, PLACEHOLDER, UNRECOGNISED, classify, is_damaged, is_deliberate};
use super::words::{without_punctuation, words};
use crate::Kind;

pub(crate) const MAYBE_REFERENCE: &str =
    "it may be a reference; to search for it, put it on a line of its own, in quotes if it has spaces";
pub(crate) const MAYBE_NAME: &str = "if it names a file or a process, write `filename: NAME`";

/// Frequent top-level domains of more than two letters. They tell `evil.top` from `elf.mirai`.
#[rustfmt::skip]
const TOP_LEVEL_DOMAINS: &[&str] = &[
    "app", "asia", "best", "bid", "biz", "blog", "bond", "buzz", "cam", "center", "cfd", "click", "cloud", "club",
    "com", "cyou", "dev", "digital", "download", "edu", "email", "example", "fun", "gov", "help", "host", "icu",
    "info", "ink", "invalid", "lat", "life", "link", "live", "lol", "ltd", "mobi", "monster", "net", "network",
    "news", "one", "onion", "online", "org", "page", "pro", "pub", "quest", "rest", "run", "sbs", "services",
    "shop", "site", "space", "store", "support", "tech", "test", "today", "top", "vip", "website", "wiki", "win",
    "work", "world", "xyz", "zone",
];
/// Sites that lists cite, and on which attackers host nothing.
#[rustfmt::skip]
const REFERENCE_SITES: &[&str] = &[
    "abuse.ch", "abuseipdb.com", "alienvault.com", "any.run", "cisa.gov", "fraunhofer.de", "hybrid-analysis.com",
    "joesandbox.com", "mitre.org", "nist.gov", "shodan.io", "tria.ge", "urlscan.io", "virustotal.com",
];
/// Ever finer ways to split a word that is no value as a whole.
const SEPARATORS: &[fn(char) -> bool] = &[
    |c| !c.is_ascii() || "=\"'`(){}<>".contains(c),
    |c| !c.is_ascii_alphanumeric() && !".-_[]".contains(c),
    |c| !c.is_ascii_alphanumeric() && c != '.',
    |c| c == '.',
];

/// Which values are suspects. Each level includes those before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SuspicionLevel {
    /// None: ids, versions and fingerprints only resemble indicators.
    Exempt,
    /// Hashes, addresses and defanged values.
    Unmistakable,
    /// Domains and URLs, unless the whole text is one link.
    Remark,
    /// Also a link on its own.
    Field,
    /// Email addresses, file names and paths.
    #[default]
    Prose,
}

/// A word, and its indicator or its damage.
pub(crate) type Suspect<'a> = (&'a str, Result<Candidate, &'static str>);

pub(crate) fn find(text: &str, suspicion: SuspicionLevel) -> Vec<Suspect<'_>> {
    let mut found = Vec::new();
    if suspicion == SuspicionLevel::Exempt {
        return found;
    }
    let is_link = suspicion == SuspicionLevel::Remark && text.starts_with("http") && !text.contains(' ');
    let mut previous = "";
    for word in words(text) {
        if !previous.eq_ignore_ascii_case("version") {
            let suspicion = if is_link || is_cited(previous, word) {
                SuspicionLevel::Unmistakable
            } else {
                suspicion
            };
            search(word, SEPARATORS, suspicion, &mut found);
        }
        previous = word;
    }
    found
}

/// Only a quoted name has a space within a word.
pub(super) fn classify_word(word: &str) -> Result<Candidate, &'static str> {
    classify(word, if word.contains(' ') { Hint::File } else { Hint::Any })
}

/// The names of programs that a sentence announces: `a process named x`, `runs as x`, or `the process "x"`.
pub(super) fn process_names(line: &str) -> Vec<&str> {
    const NOUNS: &str = "process processes binary executable program daemon file";
    const VERBS: &str = "runs running masquerades masquerading disguised dropped saved";
    const FILLERS: &str = "a an the root is was of and by named called";
    let is_any = |word: &str, known: &str| known.split(' ').any(|known| known.eq_ignore_ascii_case(word));
    let written: Vec<&str> = line.split_whitespace().collect();
    let is_announced = |at: &usize| match &written[..*at] {
        [.., noun, "is" | "was", "named" | "called"] | [.., noun, "named" | "called"] => is_any(noun, NOUNS),
        [.., "process", "name"] | [.., "process", "name", "is" | "was"] => true,
        [.., verb, "as"] => is_any(verb, VERBS),
        [.., noun, "is" | "was"] | [.., noun] => {
            written[*at].starts_with(['`', '"', '\'', '“', '[']) && is_any(noun, NOUNS)
        }
        [] => false,
    };
    (1..written.len())
        .filter(is_announced)
        .map(|at| without_punctuation(written[at]))
        .filter(|name| name.contains(char::is_alphabetic) && !name.contains('\\') && !is_any(name, FILLERS))
        .filter(|name| classify(name, Hint::Any).is_err())
        .collect()
}

/// A quick test that most texts without a suspect fail.
pub(crate) fn is_possible(text: &str) -> bool {
    text.len() >= 20 || text.contains(['.', '/', '[', '(']) || text.contains("::")
}

/// Whether the previous word makes a link or an email address a reference.
pub(super) fn is_cited(previous: &str, word: &str) -> bool {
    (word.contains('@') || word.starts_with("https://")) && cites(previous)
}

/// Whether a word announces a reference.
pub(super) fn cites(word: &str) -> bool {
    let mut cues =
        "see source ref reference references report blog advisory author contact quelle".split(' ');
    cues.any(|cue| word.eq_ignore_ascii_case(cue))
}

/// The host of a canonical URL. Another value is returned as it is.
pub(crate) fn host_of(value: &str) -> &str {
    value
        .split_once("://")
        .and_then(|(_, rest)| rest.split(['/', ':', '?']).next())
        .unwrap_or(value)
}

/// Whether a domain or URL is more likely an indicator than a known source or the name of a malware family.
pub(super) fn is_plausible_site(word: &str, candidate: &Candidate) -> bool {
    let host = host_of(&candidate.value);
    let top = host.rsplit('.').next().unwrap_or_default();
    let has_top_level = TOP_LEVEL_DOMAINS.contains(&top)
        || top.starts_with("xn--")
        || top.parse::<u8>().is_ok()
        // `Trojan.Agent.AB` has capitals.
        || (top.len() == 2 && top != "ip" && word.contains(&format!(".{top}")));
    !is_reference_site(host) && (word.contains("://") || has_top_level)
}

fn is_reference_site(host: &str) -> bool {
    let mut before = REFERENCE_SITES.iter().filter_map(|site| host.strip_suffix(site));
    before.any(|rest| rest.is_empty() || rest.ends_with('.'))
}

/// The hash of the sample that a link to a site such as VirusTotal is about.
pub(crate) fn linked_sample(url: &str) -> Option<String> {
    is_reference_site(host_of(url)).then(|| first_hash(url))?
}

/// The first MD5, SHA-1 or SHA-256 in a text, in lower case.
pub(super) fn first_hash(text: &str) -> Option<String> {
    let is_hash =
        |word: &&str| [32, 40, 64].contains(&word.len()) && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric());
    words.find(is_hash).map(str::to_ascii_lowercase)
}

fn search<'a>(
    word: &'a str,
    separators: &[fn(char) -> bool],
    suspicion: SuspicionLevel,
    found: &mut Vec<Suspect<'a>>,
) {
    // Browsers have versions such as `Chrome/120.0.0.0`.
    if !is_possible(word) || (word.ends_with(".0.0") && !word.starts_with("255.")) {
        return;
    }
    match classify_word(word) {
        Ok(candidate) if least_suspicion(word, &candidate).is_some_and(|least| suspicion >= least) => {
            found.push((word, Ok(candidate)));
        }
        Ok(candidate) if candidate.kind == Kind::Url => {}
        Err(reason) if is_damaged(reason) => found.push((word, Err(reason))),
        Err(PLACEHOLDER) if suspicion >= SuspicionLevel::Remark => found.push((word, Err(PLACEHOLDER))),
        other => {
            let (before, reason) = (found.len(), other.as_ref().err().copied());
            let is_meant = |reason: &&str| {
                let has_form = *reason != UNRECOGNISED && suspicion == SuspicionLevel::Prose;
                !is_deliberate(reason) && (has_form || values::refang(word) != word)
            };
            let damage = reason
                .filter(is_meant)
                .filter(|_| word.contains(char::is_alphanumeric));
            let suspicion = if other.is_ok() || word.contains('\\') {
                SuspicionLevel::Unmistakable
            } else {
                suspicion
            };
            if let Some(at) = separators.iter().position(|separator| word.contains(*separator)) {
                for piece in word.split(separators[at]) {
                    let piece = without_punctuation(piece);
                    search(piece, &separators[at + 1..], suspicion, found);
                }
            }
            // A word that is defanged, or begins like a URL or a path, was meant as a value.
            found.extend(
                damage
                    .filter(|_| found.len() == before)
                    .map(|damage| (word, Err(damage))),
            );
        }
    }
}

fn least_suspicion(word: &str, candidate: &Candidate) -> Option<SuspicionLevel> {
    match candidate.kind {
        _ if candidate.is_unmistakable() => Some(SuspicionLevel::Unmistakable),
        Kind::Domain if candidate.may_name_file() => Some(SuspicionLevel::Prose),
        Kind::Domain | Kind::Url if is_plausible_site(word, candidate) => Some(SuspicionLevel::Remark),
        // The ending may be a rare top-level domain or extension. `Trojan.Agent` has capitals.
        Kind::Domain if word == candidate.value && !is_reference_site(word) => Some(SuspicionLevel::Prose),
        Kind::Email | Kind::Filename => Some(SuspicionLevel::Prose),
        Kind::Path if candidate.value.matches(['/', '\\']).count() > 1 => Some(SuspicionLevel::Prose),
        _ => None,
    }
}
