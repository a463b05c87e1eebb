//! Text: one indicator a line, the output of hash programs, blocklists, YAML, chats and reports.

use super::classify::{Candidate, Hint, UNRECOGNISED, WINDOWS_PATH, before_remark, classify, is_deliberate};
use super::names::{self, Role};
use super::record::{UNSUPPORTED, take_typed};
use super::suspects::{self, MAYBE_NAME, MAYBE_REFERENCE, SuspicionLevel};
use super::words::{joined, words};
use super::{Line, NAME_BESIDE_HASH, comment, spaced, tools};
use crate::Kind;
use crate::collector::Collector;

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
    /// The present paragraph is the signature of a mail.
    is_signature: bool,
    /// The type of the present item of a list in YAML.
    item_type: Option<String>,
    /// The indentation of the last line, if it gave an indicator. A heading usually follows an empty line.
    value_indent: Option<usize>,
}

impl Reader {
    pub(super) fn read(&mut self, place: Line, line: &str, out: &mut Collector<'_>) {
        let (taken, indent) = (out.taken(), line.len() - line.trim_start().len());
        self.value_indent.take_if(|last| *last != indent);
        self.read_line(place, line, out);
        self.value_indent = (out.taken() > taken).then_some(indent);
    }

    fn read_line(&mut self, place: Line, line: &str, out: &mut Collector<'_>) {
        // The longest lists are bare hashes, which need none of the checks below.
        if self.excluded.is_none() && line.len() >= 32 && line.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            self.after_hash = false;
            return out.take(&place, line, Hint::Hash);
        }
        if let Some(text) = comment(line) {
            out.report.comments += 1;
            note_hash_in_comment(text, out);
            if may_be_content(line.trim_start()) {
                let reason = "the line is read as a comment; remove its mark, or begin it with `# `";
                out.inspect(&place, text, SuspicionLevel::Unmistakable, reason);
            }
            // A single `#` begins a comment, which says nothing of the next lines. More begin a heading in Markdown.
            return self.heading(text.strip_prefix('#').unwrap_or_default());
        }
        self.is_signature = begins_signature(line)
            || (self.is_signature && !line.is_empty() && !line.starts_with("PS") && !line.starts_with("P.S"));
        let line = line.trim_start_matches(['>', ' ']).trim();
        if let Some(item) = line.strip_prefix("- ") {
            self.item_type = item.strip_prefix("type: ").map(str::to_owned);
        }
        if tools::read_blocklist_rule(place, line, out)
            || tools::read_clamav_verdict(place, line, out)
            || tools::skip_certutil_text(line, out)
        {
            return;
        }
        let content = without_comment(line);
        note_hash_in_comment(&line[content.len()..], out);
        let line = joined(content);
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
        let line = before_remark(line)
            .filter(|name| {
                !name.contains(' ')
                    && is_bare_name(name)
                    && suspects::find(line, SuspicionLevel::Prose).is_empty()
            })
            .unwrap_or(line);
        if is_chat_header(line) {
            return out.leave_out(&place, line, "the author and time of a message");
        }
        let (label, text) = split_label(line);
        if is_mail_header(label, text) {
            return out.skip(
                &place,
                line,
                SuspicionLevel::Unmistakable,
                "a header of a quoted mail",
            );
        }
        if let Some(kind) = self.item_type.take_if(|_| matches!(label, "value" | "indicator")) {
            return take_typed(&place, &kind, text.trim_matches(['"', '\'']), out);
        }
        let after_hash = std::mem::replace(&mut self.after_hash, label == "Hash");
        let role = if label.is_empty() {
            Role::Unknown
        } else {
            names::role(label)
        };
        match role {
            Role::Context | Role::Unsupported => {
                // More words may follow the value of the label.
                let (rest, suspicion) = match names::suspicion(label) {
                    SuspicionLevel::Exempt => (
                        text.split_once(' ').unwrap_or_default().1,
                        SuspicionLevel::Unmistakable,
                    ),
                    suspicion => (text, suspicion),
                };
                if !suspects::find(rest, suspicion).is_empty() {
                    let words: Vec<_> = ["-"].into_iter().chain(words(rest)).collect();
                    return self.read_words(place, line, &words, out);
                }
                return out.leave_out(
                    &place,
                    line,
                    if role == Role::Context {
                        REFERENCE
                    } else {
                        UNSUPPORTED
                    },
                );
            }
            Role::Value(Hint::File) if after_hash => return out.note(NAME_BESIDE_HASH),
            Role::Value(_) => {
                self.excluded = None;
                let hint = names::hint(label).unwrap_or_default();
                if words(text).count() == 1 {
                    return words(text).for_each(|word| out.take(&place, word, hint));
                }
                let is_enumeration = text.split([',', ';']).all(|item| !item.trim().contains(' '));
                if role == Role::Value(Hint::File) && is_enumeration {
                    return words(text).for_each(|word| out.take(&place, word, hint));
                }
            }
            _ => {}
        }
        let is_file = role == Role::Value(Hint::File);
        if self.excluded.is_none() && spaced::read(place, text, is_file, out) {
            return;
        }
        let text = spaced::read_quoted(place, text, is_file, out);
        let words: Vec<&str> = words(&text)
            .filter(|word| !matches!(*word, "and" | "is" | "are"))
            .collect();
        match words.as_slice() {
            [name] if self.lists_filenames && !line.ends_with(':') && is_bare_name(name) => {
                out.take(&place, name, Hint::File);
            }
            // With a capital, it may be the next heading instead.
            [name] if *name == line && self.may_list(name) => {
                out.mark_unread(&place, name, MAYBE_NAME);
            }
            [address, name, ..] if is_own_name(name) && is_own_address(address) => {
                out.leave_out(&place, line, "a standard entry of a hosts file");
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

    /// Whether a lone word stands where a name is more likely than a heading.
    fn may_list(&self, word: &str) -> bool {
        let is_among_values =
            self.value_indent.is_some() && !word.ends_with('s') && word.contains(char::is_lowercase);
        (self.lists_filenames || is_among_values) && is_unknown_word(word) && word != "Network"
    }

    fn read_words(&mut self, place: Line, line: &str, words: &[&str], out: &mut Collector<'_>) {
        for name in suspects::process_names(line) {
            out.mark_unread(&place, name, "if it names a process, write `process: NAME`");
        }
        let classified: Vec<_> = words.iter().map(|word| classify(word, Hint::Any)).collect();
        if classified.iter().all(|word| matches!(word, Err(UNRECOGNISED)))
            && suspects::find(line, SuspicionLevel::Prose).is_empty()
        {
            if words.len() <= LABEL_WORDS_MAX {
                self.heading(line);
            }
            return match words {
                [name] if *name == line && is_bare_name(name) && name.contains(char::is_alphabetic) => {
                    out.mark_unread(&place, line, MAYBE_NAME);
                }
                _ => out.leave_out(&place, line, UNRECOGNISED),
            };
        }
        let is_plain = self.excluded.is_none() && !self.is_signature;
        if is_plain
            && classified.first().is_some_and(Result::is_err)
            && spaced::mark_unquoted(&place, line, out)
        {
            return;
        }
        let has_hash = classified.iter().flatten().any(|word| word.kind.is_hash());
        let only_values = classified.iter().all(Result::is_ok);
        let is_enumeration = only_values && line.contains([',', ';']);
        let only_urls = is_enumeration && classified.iter().flatten().all(|word| word.kind == Kind::Url);
        // The kind of the indicators with which the line begins, until another word follows.
        let mut leading = classified
            .first()
            .and_then(|word| word.as_ref().ok())
            .map(|word| word.kind);
        for (index, word) in classified.into_iter().enumerate() {
            leading = leading.filter(|kind| {
                word.as_ref()
                    .is_ok_and(|word| word.kind == *kind && (index == 0 || *kind != Kind::Url))
            });
            let previous = index
                .checked_sub(1)
                .map(|index| words[index])
                .filter(|word| !word.contains('.'));
            let (written, previous) = (words[index], previous.unwrap_or_default());
            let role = names::role(previous);
            // In `imphash=... sha256=...`, the previous word has its own value.
            let is_fingerprint = !previous.contains('=')
                && role == Role::Unsupported
                && names::suspicion(previous) == SuspicionLevel::Exempt;
            let is_in_sentence =
                !previous.is_empty() && previous.chars().all(char::is_lowercase) && !is_checksum_line(line);
            match word {
                _ if previous.eq_ignore_ascii_case("version") => {
                    out.leave_out(&place, written, "a version number");
                }
                _ if is_fingerprint && !written.contains('.') => out.leave_out(&place, written, UNSUPPORTED),
                Err(WINDOWS_PATH) if has_hash => out.note(NAME_BESIDE_HASH),
                Err(reason) if is_deliberate(reason) => {
                    out.skip(&place, written, SuspicionLevel::Unmistakable, reason);
                }
                Err(reason) => read_within(place, written, reason, words.len() == 1, out),
                Ok(word) if has_hash && word.may_name_file() && !is_in_sentence => out.note(NAME_BESIDE_HASH),
                Ok(word) => {
                    // In a chat, the value follows the time and the author.
                    let is_message = line
                        .strip_suffix(written)
                        .is_some_and(|start| start.ends_with(": "));
                    let is_announced = word.kind == Kind::Domain
                        && (only_values || is_message || role == Role::Value(Hint::Network))
                        && suspects::is_plausible_site(written, &word);
                    let is_listed = leading.is_some()
                        || (is_enumeration && word.kind != Kind::Url)
                        || only_urls
                        || (index == 1 && matches!(role, Role::Value(_)));
                    if let Some((reason, suspicion)) = self.exclusion(&word) {
                        out.skip(&place, written, suspicion, reason);
                    } else if word.is_unmistakable() || is_listed || is_announced {
                        out.add(&place, word);
                    } else if suspects::is_cited(previous, written) {
                        out.leave_out(&place, written, REFERENCE);
                    } else {
                        out.skip(&place, written, SuspicionLevel::Prose, MAYBE_REFERENCE);
                    }
                }
            }
        }
    }

    /// Why the present section excludes a value, and which values are unread all the same.
    fn exclusion(&self, word: &Candidate) -> Option<(&'static str, SuspicionLevel)> {
        match self.excluded {
            Some(UNSUPPORTED) if word.kind == Kind::Sha256 => {
                Some((UNSUPPORTED, SuspicionLevel::Unmistakable))
            }
            Some(UNSUPPORTED) if word.kind.is_hash() => Some((UNSUPPORTED, SuspicionLevel::Exempt)),
            _ if word.is_unmistakable() => None,
            _ if self.is_signature => Some(("the signature of a mail", SuspicionLevel::Exempt)),
            Some(REFERENCE) => Some(("it stands under a heading of references", SuspicionLevel::Remark)),
            _ => None,
        }
    }

    fn heading(&mut self, text: &str) {
        let text = text.to_lowercase();
        self.lists_filenames = text.replace(' ', "").contains("filenames");
        self.excluded = if ["references", "further reading", "see also"]
            .iter()
            .any(|word| text.contains(word))
            || matches!(
                text.trim_matches(|c: char| !c.is_alphabetic()),
                "sources" | "resources"
            ) {
            Some(REFERENCE)
        } else if !text.contains("file")
            && !text.contains("md5")
            && ["ja3", "imphash", "fingerprint"]
                .iter()
                .any(|word| text.contains(word))
        {
            Some(UNSUPPORTED)
        } else {
            None
        };
    }
}

/// A `#` also begins the items of numbered lists in tickets.
fn note_hash_in_comment(comment: &str, out: &mut Collector<'_>) {
    if suspects::first_hash(comment).is_some() {
        out.note("a hash in a comment is not searched for");
    }
}

/// Reads a word such as `dst=192.0.2.1`, which is no indicator for `reason`.
fn read_within(place: Line, word: &str, reason: &str, is_alone: bool, out: &mut Collector<'_>) {
    let found = suspects::find(word, SuspicionLevel::Prose);
    if found.is_empty() && reason != UNRECOGNISED {
        return match is_alone {
            true => out.mark_unread(&place, word, reason),
            false => out.leave_out(&place, word, reason),
        };
    }
    for (piece, value) in found {
        // Sysmon writes `SHA256=...,IMPHASH=...`.
        let label = word
            .split_once(&format!("={piece}"))
            .and_then(|(before, _)| before.rsplit([',', '=']).next());
        let is_fingerprint = label.is_some_and(|label| {
            names::role(label) == Role::Unsupported && names::suspicion(label) == SuspicionLevel::Exempt
        });
        match value {
            _ if is_fingerprint => out.leave_out(&place, piece, UNSUPPORTED),
            // The host of an invalid URL may be harmless.
            Ok(value) if value.is_unmistakable() && reason == UNRECOGNISED => out.add(&place, value),
            _ => out.skip(&place, piece, SuspicionLevel::Prose, MAYBE_REFERENCE),
        }
    }
}

/// Whether a comment may be a hashtag, a heading or an exclamation instead.
fn may_be_content(line: &str) -> bool {
    let is_hashtag = line.strip_prefix('#').is_some_and(|rest| {
        rest.starts_with(char::is_alphabetic)
            && words(rest)
                .next()
                .is_some_and(|word| classify(word, Hint::Any).is_err())
    });
    is_hashtag || line.starts_with("##") || line.starts_with("!!")
}

fn begins_signature(line: &str) -> bool {
    let end = line.trim_end_matches([',', ' ']);
    line == "-- "
        || matches!(
            line.trim_end(),
            "Thanks," | "Many thanks," | "Thank you," | "Cheers," | "Best,"
        )
        || (end.len() < 32
            && ["regards", "Regards", "Sincerely", "Grüße", "Grüßen"]
                .iter()
                .any(|word| end.ends_with(word)))
}

/// `From:` with a bare address is also how lists name a malicious sender.
fn is_mail_header(label: &str, text: &str) -> bool {
    text.contains('@')
        && values::refang(text) == text
        && (matches!(label, "To" | "Cc")
            || (label == "From" && text.contains(' '))
            || text.ends_with("wrote:"))
}

/// Whether a line is `sam.lee  [10:44 AM]`, whose name has the form of a domain.
fn is_chat_header(line: &str) -> bool {
    let Some((author, time)) = line.split_once(' ') else {
        return false;
    };
    let time = time.trim_matches([' ', '[', ']', 'A', 'P', 'M']).split_once(':');
    let is_number = |text: &str| text.len() <= 2 && text.parse::<u8>().is_ok();
    let is_name = |word: Candidate| {
        word.kind == Kind::Domain
            && !word.was_defanged
            && !word.may_name_file()
            && !suspects::is_plausible_site(author, &word)
    };
    time.is_some_and(|(hour, minute)| is_number(hour) && is_number(minute))
        && classify(author, Hint::Any).is_ok_and(is_name)
}

/// Whether a word is neither an indicator by its form nor the next heading.
fn is_bare_name(word: &str) -> bool {
    // A heading is `Network` or `NETWORK`, but never `XMRig`.
    let rest = || word.chars().skip(1);
    let is_heading = word.starts_with(char::is_uppercase)
        && (word.ends_with('s') || !rest().any(char::is_uppercase) || !rest().any(char::is_lowercase));
    is_unknown_word(word) && !is_heading
}

fn is_unknown_word(word: &str) -> bool {
    matches!(classify(word, Hint::Any), Err(UNRECOGNISED)) && names::role(word) == Role::Unknown
}

/// Whether the line is a hash and a file name, as `sha256sum` prints them.
fn is_checksum_line(line: &str) -> bool {
    let rest = line.trim_start_matches(|c: char| c.is_ascii_hexdigit() || c == '\\');
    line.len() - rest.len() >= 32 && (rest.starts_with("  ") || rest.starts_with(" *"))
}

fn is_own_address(address: &str) -> bool {
    ["127.", "255.", "0.", "::", "fe", "ff"]
        .iter()
        .any(|start| address.starts_with(start))
        && address.contains(['.', ':'])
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
        Some(rest) => words(rest)
            .next()
            .is_none_or(|word| classify(word, Hint::Any).is_err()),
        None => rest.starts_with('#') || rest.starts_with("//"),
    };
    let start = line
        .match_indices([' ', '\t'])
        .find(|(at, _)| is_comment(&line[at + 1..]));
    // Only a value has a comment: `ticket #7` is part of a sentence.
    start
        .map(|(at, _)| line[..at].trim_end())
        .filter(|before| {
            words(before)
                .last()
                .is_some_and(|word| classify(word, Hint::Any).is_ok())
                || line[before.len()..].contains("# ")
        })
        .unwrap_or(line)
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
