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

/// How a program continues lines. Joining two lines that it keeps apart would hide the second.
#[derive(Clone, Copy)]
pub(crate) struct Joining {
    /// Takes a line without the blanks at its ends. A comment is never continued, so it hides nothing.
    pub is_comment: fn(&str) -> bool,
    /// Takes a line as it is written. Gives the part before the backslash, if the next line continues it.
    pub continued: fn(&str) -> Option<&str>,
    /// Whether the backslash separates words.
    pub is_blank: bool,
    /// Whether a line goes on after comments in its middle.
    pub skips_comments: bool,
}

/// The lines of a file in which a backslash at the end continues a line.
pub(crate) fn joined(text: &str, joining: Joining) -> impl Iterator<Item = Line<'_>> {
    let mut lines = text.split('\n').zip(1..).scan(0, |start, (line, number)| {
        let range = *start..*start + line.len();
        *start = range.end + 1;
        Some((line, number, range))
    });
    let is_comment = move |line: &str| (joining.is_comment)(line.trim_ascii());
    std::iter::from_fn(move || {
        let (mut last, number, mut range) =
            lines.find(|(line, ..)| !line.trim_ascii().is_empty() && !is_comment(line))?;
        let mut start = String::new();
        while let Some(part) = (joining.continued)(last)
            && let Some((next, _, next_range)) =
                lines.find(|(line, ..)| !(joining.skips_comments && is_comment(line)))
        {
            start.push_str(part.trim_ascii_start());
            if joining.is_blank && !start.ends_with(' ') {
                start.push(' ');
            }
            (last, range.end) = (next, next_range.end);
        }
        let content = match start.is_empty() {
            true => last.trim_ascii().into(),
            false => (start + last.trim_ascii()).trim_ascii().to_owned().into(),
        };
        Some(Line {
            number,
            written: &text[range],
            content,
        })
    })
}

/// The line without its last backslash, unless another one escapes that.
pub(crate) fn before_lone_backslash(line: &str) -> Option<&str> {
    let count = line.len() - line.trim_end_matches('\\').len();
    line.strip_suffix('\\').filter(|_| count % 2 == 1)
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

/// The words of a text, as sshd splits them: quotes hold a word together, and a backslash escapes a quote, a blank or
/// itself.
pub(crate) fn words(text: &str) -> Vec<String> {
    let (mut words, mut quote) = (vec![String::new()], None);
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        let word = words.last_mut().expect("the list starts with a word");
        match letter {
            '\\' => {
                let is_special = |next: &char| "\"'\\".contains(*next) || (*next == ' ' && quote.is_none());
                word.push(letters.next_if(is_special).unwrap_or(letter));
            }
            _ if quote == Some(letter) => quote = None,
            '"' | '\'' if quote.is_none() => quote = Some(letter),
            ' ' | '\t' if quote.is_none() => words.push(String::new()),
            _ => word.push(letter),
        }
    }
    words.retain(|word| !word.is_empty());
    words
}

/// Splits a line of OpenSSH's configuration. The keyword may follow a `=`, and may have quotes anywhere.
pub(crate) fn ssh_setting(line: &str) -> (String, &str) {
    let line = line.strip_prefix('=').unwrap_or(line).trim_ascii_start();
    let (key, rest) = line.split_at(line.find([' ', '\t', '\r', '=', '"']).unwrap_or(line.len()));
    let quoted = rest.strip_prefix('"').and_then(|rest| rest.split_once('"'));
    let (end, rest) = quoted.unwrap_or(("", rest));
    (
        [key, end].concat(),
        rest.trim_start_matches([' ', '\t', '\r', '=']),
    )
}

/// The value of a field in a paragraph of `Name: value` lines, with its indented lines. Case does not matter in names.
pub(crate) fn field<'a>(paragraph: &'a str, name: &str) -> Option<&'a str> {
    let starts = paragraph.match_indices('\n').map(|(at, _)| at + 1);
    let value = std::iter::once(0).chain(starts).find_map(|at| {
        let (own, rest) = paragraph[at..].split_at_checked(name.len())?;
        let rest = own.eq_ignore_ascii_case(name).then_some(rest)?;
        rest.trim_start_matches([' ', '\t']).strip_prefix(':')
    })?;
    let mut ends = value.match_indices('\n').map(|(at, _)| at);
    let end = ends.find(|at| !value[at + 1..].starts_with([' ', '\t']));
    Some(value[..end.unwrap_or(value.len())].trim_ascii())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn joined_continues_lines_and_no_comments() {
        let joining = Joining {
            is_comment: is_hash_comment,
            continued: before_lone_backslash,
            is_blank: true,
            skips_comments: false,
        };
        let lines: Vec<_> = joined("# a \\\nb \\\n  c\r\n\nd\\", joining).collect();
        let lines: Vec<_> = lines
            .iter()
            .map(|line| (line.number, line.written, &*line.content))
            .collect();
        assert_eq!(lines, [(2, "b \\\n  c\r", "b c"), (5, "d\\", "d\\")]);
    }

    #[test]
    fn field_has_its_indented_lines() {
        let paragraph = "Config-Version: 1\nversion : 2\nConffiles:\n /a 1\n /b 2\nLast: x";
        assert_eq!(field(paragraph, "Version"), Some("2"));
        assert_eq!(field(paragraph, "Conffiles"), Some("/a 1\n /b 2"));
        assert_eq!(
            (field(paragraph, "Last"), field(paragraph, "Config")),
            (Some("x"), None)
        );
    }
}
