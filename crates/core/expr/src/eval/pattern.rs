//! Translates regular expressions from the syntax of RE2, which CEL specifies, to that of the `regex` crate.

const BOUNDARIES: [&str; 6] = ["b{start}", "b{end}", "b{start-half}", "b{end-half}", "b", "B"];

/// Makes `\d`, `\w`, `\s` and `\b` match ASCII only, and escapes the characters that are literal in RE2.
///
/// Mistakes are copied, so that the `regex` crate reports them.
pub fn from_re2(pattern: &str) -> String {
    let mut translator = Translator {
        rest: pattern,
        out: String::with_capacity(pattern.len()),
    };
    while let Some(c) = translator.advance() {
        match c {
            '\\' if translator.rest.starts_with('Q') => translator.quoted(),
            '\\' => translator.escape(),
            '[' => translator.class(),
            '{' if !translator.is_at_repetition() => translator.literal(c),
            _ => translator.out.push(c),
        }
    }
    translator.out
}

struct Translator<'a> {
    rest: &'a str,
    out: String,
}

impl Translator<'_> {
    /// `\Q...\E`, after the backslash.
    fn quoted(&mut self) {
        let text = &self.rest[1..];
        let (text, rest) = text.split_once(r"\E").unwrap_or((text, ""));
        self.out.push_str(&regex::escape(text));
        self.rest = rest;
    }

    /// An escape sequence, after the backslash.
    fn escape(&mut self) {
        if let Some(boundary) = BOUNDARIES.iter().find(|name| self.rest.starts_with(**name)) {
            self.out.push_str(&format!(r"(?-u:\{boundary})"));
            self.rest = &self.rest[boundary.len()..];
            return;
        }
        // The `regex` crate nests classes, so the same text is right within brackets.
        match self.advance() {
            Some('d') => self.out.push_str("[0-9]"),
            Some('D') => self.out.push_str("[^0-9]"),
            Some('w') => self.out.push_str("[0-9A-Za-z_]"),
            Some('W') => self.out.push_str("[^0-9A-Za-z_]"),
            Some('s') => self.out.push_str(r"[\t\n\f\r\x20]"),
            Some('S') => self.out.push_str(r"[^\t\n\f\r\x20]"),
            Some(c @ ('<' | '>')) => self.out.push(c),
            other => {
                self.out.push('\\');
                self.out.extend(other);
                let digits = self.rest.bytes().take_while(u8::is_ascii_hexdigit);
                let argument_bytes = match other {
                    Some('p' | 'P' | 'x' | 'u' | 'U') if self.rest.starts_with('{') => {
                        self.rest.find('}').map_or(self.rest.len(), |end| end + 1)
                    }
                    Some('p' | 'P') => self.rest.chars().next().map_or(0, char::len_utf8),
                    Some('x') => digits.take(2).count(),
                    Some('u') => digits.take(4).count(),
                    Some('U') => digits.take(8).count(),
                    _ => 0,
                };
                self.copy(argument_bytes);
            }
        }
    }

    /// A class, after its `[`. A `]` in the first place is a member.
    fn class(&mut self) {
        self.out.push('[');
        let (mut depth, mut is_first) = (1, true);
        while depth > 0 && !self.rest.is_empty() {
            if std::mem::take(&mut is_first) {
                self.copy_prefix("^");
                self.class_item();
            } else if self.copy_prefix("]") {
                depth -= 1;
            } else if self.copy_prefix("&&[") || self.copy_prefix("--[") {
                // RE2 has no set operations, but `[a-z&&[^x]]` can only be meant as one.
                (depth, is_first) = (depth + 1, true);
            } else {
                self.class_item();
            }
        }
    }

    /// A named class, a character or a range.
    fn class_item(&mut self) {
        if let Some(name) = self.rest.strip_prefix("[:")
            && let Some(after) = name
                .trim_start_matches(|c: char| c.is_ascii_lowercase() || c == '^')
                .strip_prefix(":]")
        {
            return self.copy(self.rest.len() - after.len());
        }
        let is_class = matches!(self.rest.as_bytes(), [b'\\', name, ..] if b"dDwWsSpP".contains(name));
        self.class_member();
        if !is_class && !self.rest.starts_with("-]") && !self.rest.starts_with("--[") && self.copy_prefix("-")
        {
            self.class_member();
        }
    }

    fn class_member(&mut self) {
        match self.advance() {
            Some('\\') => self.escape(),
            Some(c) => self.literal(c),
            None => {}
        }
    }

    /// Whether counts and a `}` follow.
    fn is_at_repetition(&self) -> bool {
        let after = self
            .rest
            .trim_start_matches(|c: char| c.is_ascii_digit() || c == ',' || c == ' ');
        after.len() < self.rest.len() && after.starts_with('}')
    }

    fn literal(&mut self, c: char) {
        self.out.push_str(&regex::escape(c.encode_utf8(&mut [0; 4])));
    }

    fn advance(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    fn copy(&mut self, bytes: usize) {
        let (copied, rest) = self.rest.split_at(bytes);
        self.out.push_str(copied);
        self.rest = rest;
    }

    fn copy_prefix(&mut self, prefix: &str) -> bool {
        let is_next = self.rest.starts_with(prefix);
        if is_next {
            self.copy(prefix.len());
        }
        is_next
    }
}
