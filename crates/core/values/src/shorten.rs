//! Text within a limit. No function here splits a character.

use std::borrow::Cow;

/// The longest start of `text` that has at most `bytes_max` bytes.
pub fn first_bytes(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

/// The longest start of `text` that has at most `chars_max` characters.
pub fn first_chars(text: &str, chars_max: usize) -> &str {
    text.char_indices()
        .nth(chars_max)
        .map_or(text, |(end, _)| &text[..end])
}

/// Like [`first_chars`], for people: `...` is added if something was left out.
pub fn shorten(text: &str, chars_max: usize) -> Cow<'_, str> {
    match first_chars(text, chars_max) {
        start if start.len() < text.len() => format!("{start}...").into(),
        whole => whole.into(),
    }
}

/// The most names that [`named`] lists.
pub const NAMED_MAX: usize = 20;

/// The first names, and how many more there are.
pub fn named(ids: &[impl std::borrow::Borrow<str>]) -> String {
    let first = ids[..ids.len().min(NAMED_MAX)].join(", ");
    match ids.len().saturating_sub(NAMED_MAX) {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortening_keeps_characters_whole() {
        assert_eq!(first_bytes("aüb", 2), "a");
        assert_eq!(first_bytes("aüb", 9), "aüb");
        assert_eq!(first_chars("aüb", 2), "aü");
        assert_eq!(shorten("aüb", 2), "aü...");
        assert_eq!(shorten("aüb", 3), "aüb");
    }
}
