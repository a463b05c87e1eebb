//! Paths, file names and URLs with spaces and without quotes, which a reader of words would cut short.

use std::fmt::Display;

use super::Line;
use super::classify::{Hint, UNRECOGNISED, classify};
use super::words::{ends_in_filename, without_punctuation};
use crate::Kind;
use crate::collector::Collector;

/// Takes the name with spaces at the start of a text. `is_file`: a label says that it names a file.
///
/// Returns whether the name was the whole text. Otherwise its end is a guess, and the words are still to be read.
pub(super) fn read(place: Line, text: &str, is_file: bool, out: &mut Collector<'_>) -> bool {
    let is_path = text.starts_with('/');
    if !is_path && !is_file {
        take_url(&place, text, out);
        return false;
    }
    let name = first_name(text);
    // A remark may follow the name, so it is also taken up to the last word that is plainly a part of it.
    let plain = name.iter().rposition(|word| word.contains(['/', '.']));
    let is_bare = classify(without_punctuation(name[0]), Hint::Any).is_err_and(|why| why == UNRECOGNISED);
    for length in [name.len(), plain.unwrap_or(0) + 1] {
        if length > 1 || (!is_path && !text.starts_with('"') && (name.len() > 1 || is_bare)) {
            out.take(&place, without_punctuation(&name[..length].join(" ")), Hint::File);
        }
    }
    if is_path && name.len() > 1 {
        out.note(
            "a path with spaces is also searched for up to its first space; quotes around it prevent that",
        );
    }
    !is_path && name.len() > 1 && name.len() == text.split(' ').count()
}

/// Takes a URL at the start of a text if its path goes on behind a space. Returns whether it was the whole text.
pub(crate) fn take_url(place: &dyn Display, text: &str, out: &mut Collector<'_>) -> bool {
    let Some((first, _)) = text.split_once(' ').filter(|(first, _)| first.contains("//")) else {
        return false;
    };
    let is_open_ended = classify(first, Hint::Any).is_ok_and(|url| {
        let last = url.value.rsplit('/').next().unwrap_or_default();
        url.kind == Kind::Url && !last.is_empty() && !last.contains('.')
    });
    let name = first_name(text);
    let is_end = |word: &&str| word.contains('/') || ends_in_filename(word);
    let Some(end) = name[1..].iter().rposition(is_end).filter(|_| is_open_ended) else {
        return false;
    };
    out.take(place, &name[..end + 2].join("%20"), Hint::Network);
    out.note("a URL with spaces is searched for whole, and also up to its first space");
    end + 2 == text.split(' ').count()
}

/// The words from the start that can be one name.
fn first_name(text: &str) -> Vec<&str> {
    let mut name: Vec<&str> = Vec::new();
    for word in text.split(' ') {
        let is_other_value =
            classify(word, Hint::Any).is_ok_and(|word| word.is_unmistakable() || word.kind == Kind::Url);
        // Browsers save a second download as `report (1).doc`.
        let is_part =
            word.starts_with(char::is_alphanumeric) || (word.contains(").") && !word.ends_with('.'));
        let is_next = !is_part || is_other_value || word.ends_with(':');
        if name
            .last()
            .is_some_and(|last| is_next || last.ends_with([',', ';', ':']))
        {
            break;
        }
        name.push(word);
    }
    name
}
