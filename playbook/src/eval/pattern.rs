//! Regular expressions with the character classes of RE2.

/// Rewrites `\d`, `\w`, `\s`, `\b` and their opposites to match ASCII only.
///
/// CEL specifies RE2. In the `regex` crate `\d` also matches the digits of other scripts.
pub(crate) fn ascii_classes(pattern: &str) -> String {
    let mut ascii = String::with_capacity(pattern.len());
    let mut rest = pattern;
    while let Some((before, escaped)) = rest.split_once('\\') {
        ascii.push_str(before);
        let boundaries = ["b{start}", "b{end}", "b{start-half}", "b{end-half}", "b", "B"];
        if let Some(boundary) = boundaries.iter().find(|name| escaped.starts_with(**name)) {
            ascii.push_str(&format!(r"(?-u:\{boundary})"));
            rest = &escaped[boundary.len()..];
            continue;
        }
        let mut chars = escaped.chars();
        // Classes can be nested, so the same text is right within brackets.
        match chars.next() {
            Some('d') => ascii.push_str("[0-9]"),
            Some('D') => ascii.push_str("[^0-9]"),
            Some('w') => ascii.push_str("[0-9A-Za-z_]"),
            Some('W') => ascii.push_str("[^0-9A-Za-z_]"),
            Some('s') => ascii.push_str(r"[\t\n\f\r\x20]"),
            Some('S') => ascii.push_str(r"[^\t\n\f\r\x20]"),
            other => {
                ascii.push('\\');
                ascii.extend(other);
            }
        }
        rest = chars.as_str();
    }
    ascii + rest
}
