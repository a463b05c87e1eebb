//! Paths, file names and URLs with spaces, which a reader of words would cut short.

use std::borrow::Cow;
use std::fmt::Display;

use super::Line;
use super::classify::{Hint, classify};
use super::suspects::{self, MAYBE_REFERENCE, SuspicionLevel};
use crate::Kind;
use crate::collector::Collector;

const BOTH: &str =
    "a path with spaces is also searched for up to its first space; quotes around it prevent that";
const URL_BOTH: &str = "a URL with spaces is searched for whole, and also up to its first space";
const QUOTES: [(char, char); 4] = [('"', '"'), ('\'', '\''), ('`', '`'), ('“', '”')];
/// A longer text that ends in a file name is a sentence.
const NAME_WORDS_MAX: usize = 6;
/// A longer line is read word by word, because each quoted name costs a pass over it.
const SENTENCE_BYTES_MAX: usize = 8192;

/// Takes the name with spaces at the start of a text. `is_file`: a label says that it names a file.
///
/// Returns whether the name was the whole text. Otherwise its end is a guess, and the words are still to be read.
pub(super) fn read(place: Line, text: &str, is_file: bool, out: &mut Collector<'_>) -> bool {
    if let Some(name) = quoted(text).filter(|name| name.contains(' ')) {
        let names_file = is_file || name.starts_with('/') || ends_in_filename(name);
        if names_file {
            out.take(&place, name, Hint::File);
        }
        return names_file;
    }
    if QUOTES.iter().any(|(open, _)| text.starts_with(*open)) {
        return false;
    }
    if take_url(&place, text, out) {
        // Lists also have a URL and the name of its download on one line.
        if let Some(last) = text.rsplit(' ').next().filter(|last| ends_in_filename(last)) {
            let reason = "write %20 for the spaces of a URL, and put a file's name on a line of its own";
            out.mark_unread_within(&place, last, text, reason);
        }
        return true;
    }
    let words: Vec<&str> = text.split(' ').collect();
    let length = name_length(&words);
    if length == 1 || !(is_file || text.starts_with('/')) {
        return false;
    }
    // A remark may follow the name, so it is also taken up to the last word that is plainly a part of it.
    let plain = words[..length]
        .iter()
        .rposition(|word| word.contains(['/', '.']))
        .unwrap_or(0)
        + 1;
    out.take(
        &place,
        words[..length].join(" ").trim_end_matches([',', ';']),
        Hint::File,
    );
    if plain != length && (plain > 1 || is_file) {
        out.take(&place, &words[..plain].join(" "), Hint::File);
    }
    if text.starts_with('/') {
        out.note(BOTH);
    }
    !text.starts_with('/') && length == words.len()
}

/// Takes a URL at the start of a text if its path goes on behind a space. Returns whether it was the whole text.
pub(crate) fn take_url(place: &dyn Display, text: &str, out: &mut Collector<'_>) -> bool {
    let Some((first, _)) = text.split_once(' ').filter(|(first, _)| first.contains("//")) else {
        return false;
    };
    let url = classify(first, Hint::Any)
        .ok()
        .filter(|url| url.kind == Kind::Url);
    let is_open_ended = url.is_some_and(|url| {
        let last = url.value.rsplit('/').next().unwrap_or_default();
        !last.is_empty() && !last.contains('.')
    });
    if !is_open_ended {
        return false;
    }
    let words: Vec<&str> = text.split(' ').collect();
    let is_end = |word: &&str| word.contains('/') || ends_in_filename(word);
    let Some(end) = words[1..name_length(&words)].iter().rposition(is_end) else {
        return false;
    };
    let name = &words[..end + 2];
    out.take(place, &name.join("%20"), Hint::Network);
    out.note(URL_BOTH);
    let is_whole_text = name.len() == words.len();
    if is_whole_text {
        out.take(place, first, Hint::Network);
    }
    is_whole_text
}

/// Handles each quoted name with spaces within a text, and returns the rest. `is_file`: a label announces files.
pub(super) fn read_quoted<'a>(
    place: Line,
    text: &'a str,
    is_file: bool,
    out: &mut Collector<'_>,
) -> Cow<'a, str> {
    let mut rest = Cow::Borrowed(text);
    if text.len() > SENTENCE_BYTES_MAX {
        return rest;
    }
    for (open, close) in QUOTES {
        let openings = text
            .match_indices(open)
            .filter(|(at, _)| !text[..*at].ends_with(|c: char| c.is_alphanumeric() || c == '.'));
        let names = openings
            .filter_map(|(at, mark)| Some(text[at + mark.len()..].split_once(close)?.0))
            .filter(|name| name.contains(' ') && is_only_a_name(name));
        for name in names {
            match is_file {
                true => out.take(&place, name, Hint::File),
                false => out.mark_unread(&place, name, MAYBE_REFERENCE),
            }
            rest = rest.replace(name, "").into();
        }
    }
    rest
}

/// Marks a text such as `Invoice March.exe` as unread, and shows it whole. False: it is another text.
pub(crate) fn mark_unquoted(place: &dyn Display, text: &str, out: &mut Collector<'_>) -> bool {
    let Some((start, last)) = text.rsplit_once(' ') else {
        return false;
    };
    let is_name = is_only_a_name(text) && suspects::find(start, SuspicionLevel::Prose).is_empty();
    if is_name {
        let reason = "put the file's name on a line of its own, in quotes if it has spaces";
        out.mark_unread_within(place, last, text, reason);
    }
    is_name
}

/// Whether a text can be one path or file name, and holds no hash or address.
fn is_only_a_name(text: &str) -> bool {
    (text.starts_with('/') || ends_in_filename(text))
        && text.split(' ').count() <= NAME_WORDS_MAX
        && suspects::find(text, SuspicionLevel::Unmistakable).is_empty()
}

fn quoted(text: &str) -> Option<&str> {
    let text = text.trim_end_matches([',', ';']);
    QUOTES.into_iter().find_map(|(open, close)| {
        text.strip_prefix(open)?
            .strip_suffix(close)
            .filter(|inner| !inner.contains(close))
    })
}

fn ends_in_filename(text: &str) -> bool {
    let last = text.rsplit(' ').next().unwrap_or_default();
    classify(last, Hint::Any).is_ok_and(|word| word.may_name_file()) && !text.contains(['/', ',', ':'])
}

/// The number of words from the start that can be one name.
fn name_length(words: &[&str]) -> usize {
    let pairs = words.windows(2);
    1 + pairs.take_while(|pair| continues(pair[0], pair[1])).count()
}

/// Whether a word can belong to the same name as the one before it.
fn continues(previous: &str, word: &str) -> bool {
    let is_other_value =
        classify(word, Hint::Any).is_ok_and(|word| word.is_unmistakable() || word.kind == Kind::Url);
    // Browsers save a second download as `report (1).doc`.
    let is_part = word.starts_with(char::is_alphanumeric) || (word.contains(").") && !word.ends_with('.'));
    !previous.ends_with([',', ';', ':']) && !word.ends_with(':') && is_part && !is_other_value
}
