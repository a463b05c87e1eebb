//! The grammar of patterns in STIX 2.1, section 9. CACAO's conditions use it too.
//!
//! The parser gives the structure. Its callers decide what paths, numbers and operators mean.

use std::iter::Peekable;
use std::vec;

use crate::{QUOTED_CHARS_MAX, shorten};

/// The deepest nesting of brackets and `NOT`.
const DEPTH_MAX: usize = 32;
const OPERATORS: &[&str] = &[
    "=",
    "!=",
    "<",
    "<=",
    ">",
    ">=",
    "IN",
    "LIKE",
    "MATCHES",
    "ISSUBSET",
    "ISSUPERSET",
];
const QUALIFIERS: &[&str] = &["WITHIN", "REPEATS", "START", "STOP"];

/// How closely a pattern must follow the grammar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Syntax {
    /// Every deviation is an error.
    Strict,
    /// As feeds write patterns: keywords in any case, any escape, any operator, any quotes, and careless commas and brackets.
    Lenient,
}

/// A pattern, or a part of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Pattern {
    /// Two or more parts, joined by `OR`.
    Any(Vec<Pattern>),
    /// Two or more parts, joined by `AND`.
    All(Vec<Pattern>),
    /// Two or more parts, joined by `AND` and at least one `FOLLOWEDBY`.
    Sequence(Vec<Pattern>),
    /// `NOT` before a part.
    Not(Box<Pattern>),
    /// A part in square brackets.
    Observation(Box<Pattern>),
    /// A part with `WITHIN`, `REPEATS`, or `START` and `STOP`.
    Qualified(Box<Pattern>),
    /// `EXISTS path`.
    Exists(Operand),
    /// `left operator right`.
    Compare(Comparison),
}

/// A comparison.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// Usually a path.
    pub left: Operand,
    /// `NOT` stands before the operator.
    pub is_negated: bool,
    /// In upper case. `==` is given as `=`, and `<>` as `!=`.
    pub operator: String,
    /// One operand, or the items of a list. With [`Syntax::Strict`] only `IN` has a list.
    pub right: Vec<Operand>,
}

/// One side of a comparison.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operand {
    /// A number, `true`, `false`, or a path. A path loses its quotes and indexes: `file:hashes.SHA-256`.
    Word(String),
    /// The content of a string.
    Text(String),
    /// A timestamp or bytes, as written: `t'...'`, `h'...'` or `b'...'`.
    Typed(String),
}

impl Operand {
    /// The text, whatever its kind.
    pub fn into_text(self) -> String {
        let (Operand::Word(text) | Operand::Text(text) | Operand::Typed(text)) = self;
        text
    }
}

/// Parses a pattern.
///
/// # Errors
/// The first syntax error.
pub fn parse(text: &str, syntax: Syntax) -> Result<Pattern, String> {
    let tokens = tokens(text, syntax)?.into_iter().peekable();
    let mut parser = Parser { tokens, syntax };
    let pattern = parser.any(0)?;
    match parser.tokens.peek() {
        None => Ok(pattern),
        Some(_) => Err(parser.expected("`AND`, `OR` or the end")),
    }
}

#[derive(PartialEq)]
enum Token {
    /// A bracket or a comma.
    Mark(char),
    /// Keywords and operators are words too.
    Operand(Operand),
}

fn tokens(text: &str, syntax: Syntax) -> Result<Vec<Token>, String> {
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let (operand, length) = match first {
            '(' | ')' | '[' | ']' | ',' => {
                if first != ',' || syntax == Syntax::Strict {
                    tokens.push(Token::Mark(first));
                }
                rest = rest[1..].trim_start();
                continue;
            }
            _ if is_quote(first, syntax) => {
                string(rest, syntax).map(|(text, length)| (Operand::Text(text), length))?
            }
            't' | 'h' | 'b' if rest[1..].starts_with('\'') => {
                let length = 1 + string(&rest[1..], syntax)?.1;
                (Operand::Typed(rest[..length].to_owned()), length)
            }
            _ if is_sign(first) => {
                let length = rest.find(|c| !is_sign(c)).unwrap_or(rest.len());
                (Operand::Word(rest[..length].to_owned()), length)
            }
            _ => word(rest, syntax).map(|(word, length)| (Operand::Word(word), length))?,
        };
        tokens.push(Token::Operand(operand));
        rest = rest[length..].trim_start();
    }
    Ok(tokens)
}

/// Word processors make quotes curly.
fn is_quote(c: char, syntax: Syntax) -> bool {
    c == '\'' || (syntax == Syntax::Lenient && "‘’“”\"".contains(c))
}

fn is_sign(c: char) -> bool {
    "=!<>".contains(c)
}

/// The word with which a text begins, and its length as written.
fn word(text: &str, syntax: Syntax) -> Result<(String, usize), String> {
    let (mut word, mut length, mut is_path) = (String::new(), 0, false);
    while let Some(c) = text[length..].chars().next() {
        let rest = &text[length..];
        length += match c {
            _ if is_quote(c, syntax) && word.ends_with(['.', ':']) => {
                let (key, length) = string(rest, syntax)?;
                word.push_str(&key);
                length
            }
            '[' if is_path => 1 + rest.find(']').ok_or("unclosed `[`")?,
            _ if c.is_whitespace() || is_sign(c) || "()[],'".contains(c) => break,
            _ => {
                // Brackets in an unquoted URL are not an index.
                is_path = (is_path || c == ':') && c != '/';
                word.push(c);
                c.len_utf8()
            }
        };
    }
    Ok((word, length))
}

/// The content of the string with which a text begins, and its length with the quotes.
fn string(text: &str, syntax: Syntax) -> Result<(String, usize), String> {
    let mut content = String::new();
    let mut chars = text.char_indices().skip(1);
    while let Some((at, c)) = chars.next() {
        match c {
            // Between straight quotes, a curly one is text.
            _ if c == '\'' || (is_quote(c, syntax) && !text.starts_with('\'')) => {
                return Ok((content, at + c.len_utf8()));
            }
            '\\' => match chars.next() {
                Some((_, c)) if matches!(c, '\'' | '\\') || syntax == Syntax::Lenient => content.push(c),
                _ => return Err(r"invalid escape: a string allows only `\'` and `\\`".to_owned()),
            },
            c => content.push(c),
        }
    }
    Err("unterminated string: expected `'`".to_owned())
}

struct Parser {
    tokens: Peekable<vec::IntoIter<Token>>,
    syntax: Syntax,
}

impl Parser {
    /// `OR` binds less tightly than `AND` and `FOLLOWEDBY`.
    fn any(&mut self, depth: usize) -> Result<Pattern, String> {
        let mut parts = vec![self.all(depth)?];
        while self.keyword(&["OR"]).is_some() {
            parts.push(self.all(depth)?);
        }
        Ok(join(parts, Pattern::Any))
    }

    fn all(&mut self, depth: usize) -> Result<Pattern, String> {
        let (mut parts, mut is_sequence) = (vec![self.single(depth)?], false);
        while let Some(keyword) = self.keyword(&["AND", "FOLLOWEDBY"]) {
            is_sequence |= keyword == "FOLLOWEDBY";
            parts.push(self.single(depth)?);
        }
        Ok(join(
            parts,
            if is_sequence {
                Pattern::Sequence
            } else {
                Pattern::All
            },
        ))
    }

    fn single(&mut self, depth: usize) -> Result<Pattern, String> {
        if depth > DEPTH_MAX {
            return Err(format!("it is nested deeper than {DEPTH_MAX} levels"));
        }
        let pattern = if self.mark('(') {
            self.any(depth + 1)
                .and_then(|inner| self.close(')').map(|()| inner))?
        } else if self.mark('[') {
            let inner = self.any(depth + 1)?;
            self.close(']')?;
            Pattern::Observation(Box::new(inner))
        } else if self.keyword(&["NOT"]).is_some() {
            Pattern::Not(Box::new(self.single(depth + 1)?))
        } else if self.keyword(&["EXISTS"]).is_some() {
            Pattern::Exists(self.operand("a path")?)
        } else {
            Pattern::Compare(self.comparison()?)
        };
        let mut is_qualified = false;
        while self.keyword(QUALIFIERS).is_some() {
            self.operand("a number or a timestamp")?;
            self.keyword(&["SECONDS", "MINUTES", "HOURS", "DAYS", "TIMES"]);
            is_qualified = true;
        }
        Ok(if is_qualified {
            Pattern::Qualified(Box::new(pattern))
        } else {
            pattern
        })
    }

    fn comparison(&mut self) -> Result<Comparison, String> {
        let is_lenient = self.syntax == Syntax::Lenient;
        let left = self.operand("a comparison")?;
        let is_negated = self.keyword(&["NOT"]).is_some();
        let operator = match self.keyword(OPERATORS).or_else(|| self.keyword(&["==", "<>"])) {
            Some("==") => "=".to_owned(),
            Some("<>") => "!=".to_owned(),
            Some(operator) => operator.to_owned(),
            None if is_lenient => self.operand("an operator")?.into_text().to_uppercase(),
            None => return Err(self.expected("an operator such as `=` or `IN`")),
        };
        let right = if (operator == "IN" || is_lenient) && self.mark('(') {
            self.items()?
        } else if operator == "IN" && !is_lenient {
            return Err(self.expected("a list in parentheses after `IN`"));
        } else {
            vec![self.operand("a value")?]
        };
        Ok(Comparison {
            left,
            is_negated,
            operator,
            right,
        })
    }

    /// The rest of a list, after its `(`.
    fn items(&mut self) -> Result<Vec<Operand>, String> {
        let mut items = Vec::new();
        while match self.syntax {
            Syntax::Strict => items.is_empty() || self.mark(','),
            Syntax::Lenient => matches!(self.tokens.peek(), Some(Token::Operand(_))),
        } {
            items.push(self.operand("a value")?);
        }
        self.close(')').map(|()| items)
    }

    fn operand(&mut self, what: &str) -> Result<Operand, String> {
        match self.tokens.next_if(|token| matches!(token, Token::Operand(_))) {
            Some(Token::Operand(operand)) => Ok(operand),
            _ => Err(self.expected(what)),
        }
    }

    /// Takes the next token if it is one of these words.
    fn keyword(&mut self, keywords: &[&'static str]) -> Option<&'static str> {
        let Token::Operand(Operand::Word(word)) = self.tokens.peek()? else {
            return None;
        };
        let is_lenient = self.syntax == Syntax::Lenient;
        let is_it = |keyword: &&str| word == keyword || (is_lenient && word.eq_ignore_ascii_case(keyword));
        let keyword = keywords.iter().copied().find(is_it)?;
        self.tokens.next();
        Some(keyword)
    }

    fn mark(&mut self, mark: char) -> bool {
        self.tokens.next_if_eq(&Token::Mark(mark)).is_some()
    }

    fn close(&mut self, bracket: char) -> Result<(), String> {
        match self.mark(bracket) || (self.syntax == Syntax::Lenient && (self.mark(')') || self.mark(']'))) {
            true => Ok(()),
            false => Err(self.expected(&format!("`{bracket}`"))),
        }
    }

    fn expected(&mut self, what: &str) -> String {
        let found = match self.tokens.peek() {
            None => "the end".to_owned(),
            Some(Token::Mark(mark)) => format!("`{mark}`"),
            Some(Token::Operand(Operand::Word(word))) => format!("`{}`", shorten(word, QUOTED_CHARS_MAX)),
            Some(Token::Operand(_)) => "a string".to_owned(),
        };
        format!("expected {what}, found {found}")
    }
}

fn join(mut parts: Vec<Pattern>, many: fn(Vec<Pattern>) -> Pattern) -> Pattern {
    match parts.len() {
        1 => parts.remove(0),
        _ => many(parts),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_drops_the_quotes_and_indexes_of_a_path() {
        let comparison = Comparison {
            left: Operand::Word("file:parts.hashes.SHA-256".to_owned()),
            is_negated: true,
            operator: "IN".to_owned(),
            right: vec![
                Operand::Text("it's".to_owned()),
                Operand::Typed("h'00'".to_owned()),
            ],
        };
        assert_eq!(
            parse(
                r"[file:parts[*].hashes.'SHA-256' NOT IN('it\'s',h'00')]",
                Syntax::Strict
            ),
            Ok(Pattern::Observation(Box::new(Pattern::Compare(comparison))))
        );
    }

    #[test]
    fn lenient_syntax_reads_what_strict_syntax_refuses() {
        for (careless, valid) in [
            ("[a:b = 1 and a:c in (2 3,)]", "[a:b == 1 AND a:c IN (2, 3)]"),
            (r"[a:b = '\x')", "[a:b = 'x']"),
            ("[a:b.‘c’ = “x y”]", "[a:b.'c' = 'x y']"),
            ("[a:b IN 'x'] within 5 seconds", "[a:b IN ('x')] WITHIN 5 SECONDS"),
        ] {
            assert!(parse(careless, Syntax::Strict).is_err(), "{careless}");
            assert_eq!(
                parse(careless, Syntax::Lenient),
                Ok(parse(valid, Syntax::Strict).unwrap())
            );
        }
    }

    #[test]
    fn parse_refuses_broken_and_deep_patterns() {
        let deep = ["(".repeat(100_000), "NOT ".repeat(100_000)];
        for text in [
            "",
            "[a:b = 'x]",
            "[a:b = 1] [a:b = 2]",
            "[url:value = http://a[.]b]",
            &deep[0],
            &deep[1],
        ] {
            assert!(parse(text, Syntax::Lenient).is_err(), "{text}");
        }
    }
}
