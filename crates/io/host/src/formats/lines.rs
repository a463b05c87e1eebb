//! The lines of configuration files.

use std::borrow::Cow;

/// A line that is neither empty nor a comment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Line<'a> {
    /// From 1.
    pub number: u32,
    /// As it is written, with the lines that continue it.
    pub written: &'a str,
    /// Joined, and without blanks at its ends.
    pub content: Cow<'a, str>,
}

/// The lines of a file in which `#` begins a comment line.
pub(crate) fn plain(text: &str) -> impl Iterator<Item = Line<'_>> {
    let lines = text.split('\n').zip(1..).map(|(written, number)| Line {
        number,
        written,
        content: written.trim_ascii().into(),
    });
    lines.filter(|line| !line.content.is_empty() && !is_hash_comment(&line.content))
}

/// The lines of a file in which a backslash at the end continues a line. It does not continue a comment, so a comment
/// hides nothing.
pub(crate) fn joined(text: &str, is_comment: fn(&str) -> bool) -> impl Iterator<Item = Line<'_>> {
    let mut lines = text.split('\n').zip(1..).scan(0, |start, (line, number)| {
        let range = *start..*start + line.len();
        *start = range.end + 1;
        Some((line.trim_ascii(), number, range))
    });
    std::iter::from_fn(move || {
        let (first, number, mut range) = lines.find(|(line, ..)| !line.is_empty() && !is_comment(line))?;
        let mut content = Cow::Borrowed(first);
        while content.ends_with('\\')
            && let Some((next, _, next_range)) = lines.next()
        {
            range.end = next_range.end;
            let joined = content.to_mut();
            joined.pop();
            if !joined.ends_with(' ') {
                joined.push(' ');
            }
            joined.push_str(next);
        }
        let written = &text[range];
        Some(Line {
            number,
            written,
            content,
        })
    })
}

pub(crate) fn is_hash_comment(line: &str) -> bool {
    line.starts_with('#')
}

/// The first word, and the rest without the blanks before it.
pub(crate) fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once([' ', '\t']).unwrap_or((text, ""));
    (word, rest.trim_ascii_start())
}

/// Splits `key=value`, `key = value` or `key value`.
pub(crate) fn setting(text: &str) -> (&str, &str) {
    let (key, rest) = text.split_at(text.find([' ', '\t', '=']).unwrap_or(text.len()));
    let rest = rest.trim_ascii_start();
    (key, rest.strip_prefix('=').unwrap_or(rest).trim_ascii_start())
}

/// The text up to the first of `ends` that is not within double quotes, and the rest from there on.
pub(crate) fn split_unquoted<'a>(text: &'a str, ends: &[char]) -> (&'a str, &'a str) {
    let (mut is_quoted, mut previous) = (false, ' ');
    let end = text.find(|letter: char| {
        is_quoted ^= letter == '"' && previous != '\\';
        previous = letter;
        !is_quoted && ends.contains(&letter)
    });
    text.split_at(end.unwrap_or(text.len()))
}

/// The words of a text, without the double quotes that hold a word together.
pub(crate) fn words(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let word;
        (word, text) = split_unquoted(text.trim_ascii_start(), &[' ', '\t']);
        (!word.is_empty()).then(|| word.trim_matches('"'))
    })
}

/// The value of a field in a paragraph of `Name: value` lines, with its indented lines.
pub(crate) fn field<'a>(paragraph: &'a str, name: &str) -> Option<&'a str> {
    let starts = paragraph.match_indices(name).map(|(at, _)| at);
    let mut at_line_start = starts.filter(|at| *at == 0 || paragraph.as_bytes()[at - 1] == b'\n');
    let value = at_line_start.find_map(|at| paragraph[at + name.len()..].strip_prefix(':'))?;
    let mut ends = value.match_indices('\n').map(|(at, _)| at);
    let end = ends.find(|at| !value[at + 1..].starts_with([' ', '\t']));
    Some(value[..end.unwrap_or(value.len())].trim_ascii())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn joined_continues_lines_and_no_comments() {
        let lines: Vec<_> = joined("# a \\\nb \\\n  c\r\n\nd\\", is_hash_comment).collect();
        let lines: Vec<_> = lines
            .iter()
            .map(|line| (line.number, line.written, &*line.content))
            .collect();
        assert_eq!(lines, [(2, "b \\\n  c\r", "b c"), (5, "d\\", "d\\")]);
    }

    #[test]
    fn field_has_its_indented_lines() {
        let paragraph = "Config-Version: 1\nVersion: 2\nConffiles:\n /a 1\n /b 2\nLast: x";
        assert_eq!(field(paragraph, "Version"), Some("2"));
        assert_eq!(field(paragraph, "Conffiles"), Some("/a 1\n /b 2"));
        assert_eq!(
            (field(paragraph, "Last"), field(paragraph, "Config")),
            (Some("x"), None)
        );
    }
}
