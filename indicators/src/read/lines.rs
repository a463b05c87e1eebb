//! Text: one indicator a line, the output of hash programs, hosts files, and the appendix of a report.

use std::borrow::Cow;

use super::classify::{Candidate, Hint, UNRECOGNISED, WINDOWS_PATH, classify};
use super::names::{self, Role};
use super::{Line, NAME_BESIDE_HASH, comment};
use crate::Kind;
use crate::list::Collector;

pub(crate) const MAYBE_REFERENCE: &str =
    "it may be a reference; to search for it, put it on a line of its own";
const REFERENCE: &str = "a reference or comment";
/// The addresses to which hosts files send blocked names.
const SINKHOLES: &[&str] = &["0.0.0.0", "127.0.0.1", "::", "::1"];
/// Longer texts are sentences, not labels or headings.
const LABEL_WORDS_MAX: usize = 4;

/// Reads lines, and remembers what earlier lines say about them.
#[derive(Default)]
pub(super) struct Reader {
    /// Why the values under the present heading are not indicators.
    excluded: Option<&'static str>,
    /// The last line was `Hash : ...`, which PowerShell follows with the file's path.
    after_hash: bool,
    /// The present heading announces file names, which need no extension then.
    lists_filenames: bool,
}

impl Reader {
    pub(super) fn read(&mut self, place: Line, line: &str, out: &mut Collector<'_>) {
        if let Some(text) = comment(line) {
            out.report.comments += 1;
            // A single `#` begins a comment, which says nothing of the next lines. More begin a heading in Markdown.
            return self.heading(text.strip_prefix('#').unwrap_or_default());
        }
        let line = join_defanged(without_comment(line.trim()));
        let line = without_bullet(&line);
        if !line.contains(char::is_alphanumeric) {
            return;
        }
        // BSD and OpenSSL: `SHA256 (name) = digits`.
        if let Some((algorithm, rest)) = line.split_once('(')
            && let Some((_, digits)) = rest.rsplit_once("= ")
            && (algorithm.starts_with("SHA") || algorithm.starts_with("MD5"))
        {
            return out.take(&place, digits, Hint::Hash);
        }
        let (label, text) = split_label(line);
        let after_hash = std::mem::replace(&mut self.after_hash, label == "Hash");
        let role = if label.is_empty() {
            Role::Unknown
        } else {
            names::role(label)
        };
        match role {
            Role::Context if values::refang(text) == text => return out.leave_out(&place, line, REFERENCE),
            Role::Unsupported => return out.leave_out(&place, line, super::record::UNSUPPORTED),
            Role::Value(Hint::File) if after_hash => return out.note(NAME_BESIDE_HASH),
            Role::Value(_) => {
                self.excluded = None;
                let hint = names::hint(label).unwrap_or_default();
                if words(text).count() == 1 {
                    return words(text).for_each(|word| out.take(&place, word, hint));
                }
            }
            _ => {}
        }
        let words: Vec<&str> = words(text).filter(|word| *word != "and").collect();
        match words.as_slice() {
            [name] if self.lists_filenames && !line.ends_with(':') && is_bare_name(name) => {
                out.take(&place, name, Hint::File)
            }
            [_, name, ..] if is_own_name(name) => {
                out.leave_out(&place, line, "a standard entry of a hosts file")
            }
            [address, names @ ..]
                if SINKHOLES.contains(address) && names.first().is_some_and(|name| name.contains('.')) =>
            {
                names
                    .iter()
                    .for_each(|name| out.take(&place, name, Hint::Network));
            }
            _ => self.read_words(place, line, &words, out),
        }
    }

    fn read_words(&mut self, place: Line, line: &str, words: &[&str], out: &mut Collector<'_>) {
        let classified: Vec<_> = words.iter().map(|word| classify(word, Hint::Any)).collect();
        if classified.iter().all(|word| matches!(word, Err(UNRECOGNISED))) {
            if words.len() <= LABEL_WORDS_MAX {
                self.heading(line);
            }
            return out.leave_out(&place, line, UNRECOGNISED);
        }
        let has_hash = classified.iter().flatten().any(|word| word.kind.is_hash());
        let is_enumeration = classified.iter().all(Result::is_ok) && line.contains([',', ';']);
        let only_urls = is_enumeration && classified.iter().flatten().all(|word| word.kind == Kind::Url);
        // The kind of the indicators with which the line begins, until another word follows.
        let mut leading = classified[0].as_ref().ok().map(|word| word.kind);
        for (index, word) in classified.into_iter().enumerate() {
            leading = leading.filter(|kind| {
                word.as_ref()
                    .is_ok_and(|word| word.kind == *kind && (index == 0 || *kind != Kind::Url))
            });
            let previous = index
                .checked_sub(1)
                .map(|index| words[index])
                .filter(|word| !word.contains('.'));
            let previous_role = previous.map(names::role);
            let is_labelled = index == 1 && matches!(previous_role, Some(Role::Value(_)));
            let reason = match word {
                Err(UNRECOGNISED) => continue,
                Err(WINDOWS_PATH) if has_hash => NAME_BESIDE_HASH,
                Err(reason) => reason,
                Ok(word) if has_hash && may_name_file(&word) => NAME_BESIDE_HASH,
                Ok(word) if word.kind.is_hash() && previous_role == Some(Role::Unsupported) => {
                    super::record::UNSUPPORTED
                }
                Ok(_) if previous.is_some_and(|word| word.eq_ignore_ascii_case("version")) => {
                    "a version number"
                }
                Ok(word) => match self.exclusion(&word) {
                    Some(reason) => reason,
                    None if word.is_unmistakable()
                        || leading.is_some()
                        || (is_enumeration && word.kind != Kind::Url)
                        || only_urls
                        || is_labelled =>
                    {
                        out.add(word);
                        continue;
                    }
                    None => MAYBE_REFERENCE,
                },
            };
            match reason {
                NAME_BESIDE_HASH => out.note(reason),
                _ => out.leave_out(&place, words[index], reason),
            }
        }
    }

    fn exclusion(&self, word: &Candidate) -> Option<&'static str> {
        self.excluded.filter(|reason| match *reason {
            REFERENCE => !word.is_unmistakable(),
            _ => word.kind.is_hash(),
        })
    }

    fn heading(&mut self, text: &str) {
        let text = text.to_lowercase();
        self.lists_filenames = text.replace(' ', "").contains("filenames");
        self.excluded = if ["references", "sources", "further reading", "see also"]
            .iter()
            .any(|word| text.contains(word))
        {
            Some(REFERENCE)
        } else if ["ja3", "imphash", "fingerprint"]
            .iter()
            .any(|word| text.contains(word))
        {
            Some(super::record::UNSUPPORTED)
        } else {
            None
        };
    }
}

/// The words of a text, without the quotes, brackets and punctuation around them.
pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    let parts = text.split_whitespace().flat_map(|word| {
        // A single URL may contain these separators.
        let is_url = word.matches("//").count() == 1 && word.find("//") < word.find([',', ';', '|']);
        word.split(move |c| !is_url && matches!(c, ',' | ';' | '|'))
    });
    parts.map(without_punctuation).filter(|word| !word.is_empty())
}

fn without_punctuation(mut word: &str) -> &str {
    loop {
        let before = word.len();
        word = word.trim_matches(['"', '\'', '`', '<', '>', '“', '”', '‘', '’', ',', ';', '^']);
        word = word.trim_start_matches('*').trim_end_matches("**");
        for (mark, doubled) in [('.', ".."), (':', "::")] {
            if !word.ends_with(doubled) {
                word = word.strip_suffix(mark).unwrap_or(word);
            }
        }
        for (open, close) in [('(', ')'), ('[', ']')] {
            let inner = match (word.strip_prefix(open), word.strip_suffix(close)) {
                (Some(rest), Some(_)) => rest.strip_suffix(close),
                (None, None) => None,
                (start, end) => start
                    .or(end)
                    .filter(|_| word.matches(open).count() != word.matches(close).count()),
            };
            word = inner.unwrap_or(word);
        }
        if word.len() == before {
            return word;
        }
    }
}

fn may_name_file(word: &Candidate) -> bool {
    word.kind.names_file() || word.also_filename.is_some()
}

/// Whether a word is neither an indicator by its form nor the next heading.
fn is_bare_name(word: &str) -> bool {
    matches!(classify(word, Hint::Any), Err(UNRECOGNISED))
        && !word.starts_with(char::is_uppercase)
        && names::role(word) == Role::Unknown
}

fn is_own_name(name: &str) -> bool {
    matches!(
        name,
        "localhost" | "localhost.localdomain" | "local" | "broadcasthost"
    ) || name.starts_with("ip6-")
}

fn without_comment(line: &str) -> &str {
    let is_comment = |rest: &str| match rest.strip_prefix("; ") {
        // A semicolon also separates indicators.
        Some(rest) => !words(rest)
            .next()
            .is_some_and(|word| classify(word, Hint::Any).is_ok()),
        None => rest.starts_with('#') || rest.starts_with("//"),
    };
    let start = line
        .match_indices([' ', '\t'])
        .find(|(at, _)| is_comment(&line[at + 1..]));
    start.map_or(line, |(at, _)| line[..at].trim_end())
}

fn without_bullet(line: &str) -> &str {
    let is_number = |word: &str| {
        word.strip_suffix(['.', ')'])
            .is_some_and(|number| number.parse::<u16>().is_ok())
    };
    match line.split_once(char::is_whitespace) {
        Some((first, rest)) if first.chars().count() == 1 || is_number(first) => rest.trim_start(),
        _ => line.trim_start_matches('•'),
    }
}

/// Makes one word of `evil [.] example`.
fn join_defanged(line: &str) -> Cow<'_, str> {
    let mut line = Cow::Borrowed(line);
    if line.contains(' ') {
        for mark in ["[.]", "(.)", "[dot]", "(dot)", "[@]", "[at]", "(at)"] {
            if line.contains(mark) {
                line = line
                    .split(mark)
                    .map(str::trim)
                    .collect::<Vec<_>>()
                    .join(mark)
                    .into();
            }
        }
    }
    line
}

/// Splits `C2 server: value` and `domain=value`. Without a label the first part is empty.
fn split_label(line: &str) -> (&str, &str) {
    let split = line.split_once([':', '=']).filter(|(label, rest)| {
        let is_words = label.split_whitespace().count() <= LABEL_WORDS_MAX
            && label.len() < 32
            && !label.contains(['.', '/', '[']);
        let is_apart = rest.starts_with([' ', '\t', '*'])
            || (!label.contains(char::is_whitespace) && names::hint(label).is_some());
        is_words && is_apart && rest.contains(char::is_alphanumeric)
    });
    split.map_or(("", line), |(label, rest)| (label.trim(), rest.trim()))
}
