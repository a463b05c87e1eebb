//! Sigma's values: `*` stands for any text and `?` for one character. A backslash escapes them and itself.

/// A parsed value.
#[derive(Debug)]
pub(super) struct Wildcard {
    /// What stands between the stars. There is at least one.
    parts: Vec<Part>,
}

/// The literal texts between question marks. There is at least one.
#[derive(Debug)]
struct Part(Vec<String>);

impl Wildcard {
    /// `is_open` says whether any text may stand before the value, and after it.
    pub fn parse(value: &str, is_open: (bool, bool)) -> Wildcard {
        let (mut parts, mut literals, mut literal) = (Vec::new(), Vec::new(), String::new());
        if is_open.0 {
            parts.push(Part(vec![String::new()]));
        }
        let mut chars = value.chars().peekable();
        while let Some(c) = chars.next() {
            match c {
                '\\' => literal.push(chars.next_if(|next| "*?\\".contains(*next)).unwrap_or(c)),
                '?' | '*' => {
                    literals.push(std::mem::take(&mut literal));
                    if c == '*' {
                        parts.push(Part(std::mem::take(&mut literals)));
                    }
                }
                _ => literal.push(c),
            }
        }
        literals.push(literal);
        parts.push(Part(literals));
        if is_open.1 {
            parts.push(Part(vec![String::new()]));
        }
        Wildcard { parts }
    }

    /// The text of a value that has no wildcard.
    pub fn literal(&self) -> Option<&str> {
        match self.parts.as_slice() {
            [Part(literals)] if literals.len() == 1 => Some(&literals[0]),
            _ => None,
        }
    }

    /// Takes each part at its first place, so it never goes back.
    pub fn matches(&self, text: &str) -> bool {
        let Some(rest) = self.parts[0].strip_from(text) else {
            return false;
        };
        let Some((last, middle)) = self.parts[1..].split_last() else {
            return rest.is_empty();
        };
        let rest = middle.iter().try_fold(rest, |rest, part| part.skip_past(rest));
        rest.is_some_and(|rest| last.ends(rest))
    }
}

impl Part {
    /// What follows the part, if the text begins with it.
    fn strip_from<'a>(&self, text: &'a str) -> Option<&'a str> {
        let rest = text.strip_prefix(&self.0[0])?;
        self.0[1..].iter().try_fold(rest, |rest, literal| {
            rest.strip_prefix(|_: char| true)?.strip_prefix(literal)
        })
    }

    /// What follows the part's first place in the text.
    fn skip_past<'a>(&self, mut text: &'a str) -> Option<&'a str> {
        // `contains` is several times as fast as `find`, and most texts end here.
        if !text.contains(&self.0[0]) {
            return None;
        }
        loop {
            text = &text[text.find(&self.0[0])?..];
            if let Some(rest) = self.strip_from(text) {
                return Some(rest);
            }
            text = text.strip_prefix(|_: char| true)?;
        }
    }

    fn ends(&self, text: &str) -> bool {
        let before = self.0[1..].iter().rev().try_fold(text, |rest, literal| {
            rest.strip_suffix(literal)?.strip_suffix(|_: char| true)
        });
        before.is_some_and(|before| before.ends_with(&self.0[0]))
    }
}
