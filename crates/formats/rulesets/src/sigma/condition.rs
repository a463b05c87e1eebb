//! A detection's condition. From weak to strong it has `or`, `and`, `not`, `1 of` and `all of`, and brackets.

use std::iter::Peekable;
use std::str::SplitWhitespace;

use super::wildcard::Wildcard;
use super::{all, any, not};

const LENGTH_BYTES_MAX: usize = 4096;
const DEPTH_MAX: usize = 32;

#[derive(Debug)]
pub(super) enum Condition {
    /// By its place among the rule's selections.
    Selection(usize),
    Not(Box<Condition>),
    All(Vec<Condition>),
    Any(Vec<Condition>),
}

impl Condition {
    /// Parses a list of conditions, of which one must hold. `names` are those of the selections.
    pub fn parse(texts: &[&str], names: &[&str]) -> Result<Condition, String> {
        if texts.iter().map(|text| text.len()).sum::<usize>() > LENGTH_BYTES_MAX {
            return Err(format!("it is longer than {LENGTH_BYTES_MAX} bytes"));
        }
        let parse = |text: &&str| {
            if text.contains('|') {
                return Err("aggregations such as `| count()` are not supported".to_owned());
            }
            let spaced = text.replace('(', " ( ").replace(')', " ) ");
            let mut parser = Parser {
                words: spaced.split_whitespace().peekable(),
                names,
            };
            let condition = parser.or(0)?;
            match parser.words.next() {
                None => Ok(condition),
                Some(word) => Err(format!("expected `and` or `or` before `{word}`")),
            }
        };
        texts
            .iter()
            .map(parse)
            .collect::<Result<_, _>>()
            .map(Condition::Any)
    }

    pub fn evaluate(&self, selection: &impl Fn(usize) -> Option<bool>) -> Option<bool> {
        match self {
            Condition::Selection(index) => selection(*index),
            Condition::Not(inner) => not(inner.evaluate(selection)),
            Condition::All(parts) => all(parts.iter().map(|part| part.evaluate(selection))),
            Condition::Any(parts) => any(parts.iter().map(|part| part.evaluate(selection))),
        }
    }
}

struct Parser<'a> {
    words: Peekable<SplitWhitespace<'a>>,
    names: &'a [&'a str],
}

impl Parser<'_> {
    fn take(&mut self, keyword: &str) -> bool {
        self.words
            .next_if(|word| word.eq_ignore_ascii_case(keyword))
            .is_some()
    }

    fn or(&mut self, depth: usize) -> Result<Condition, String> {
        let mut parts = vec![self.and(depth)?];
        while self.take("or") {
            parts.push(self.and(depth)?);
        }
        Ok(Condition::Any(parts))
    }

    fn and(&mut self, depth: usize) -> Result<Condition, String> {
        let mut parts = vec![self.operand(depth)?];
        while self.take("and") {
            parts.push(self.operand(depth)?);
        }
        Ok(Condition::All(parts))
    }

    fn operand(&mut self, depth: usize) -> Result<Condition, String> {
        if depth > DEPTH_MAX {
            return Err(format!("it is nested deeper than {DEPTH_MAX} levels"));
        }
        if self.take("not") {
            return Ok(Condition::Not(Box::new(self.operand(depth + 1)?)));
        }
        if self.take("(") {
            let inner = self.or(depth + 1)?;
            return match self.take(")") {
                true => Ok(inner),
                false => Err("a bracket is not closed".to_owned()),
            };
        }
        let word = self.words.next().ok_or("it ends too early")?;
        if !self.take("of") {
            let index = self.names.iter().position(|name| *name == word);
            return index
                .map(Condition::Selection)
                .ok_or_else(|| format!("there is no selection `{word}`"));
        }
        let pattern = self.words.next().ok_or("it ends too early")?;
        match word.to_ascii_lowercase().as_str() {
            "1" | "any" => self.selections(pattern).map(Condition::Any),
            "all" => self.selections(pattern).map(Condition::All),
            _ => Err(format!("`{word} of` is not supported: write `1 of` or `all of`")),
        }
    }

    fn selections(&self, pattern: &str) -> Result<Vec<Condition>, String> {
        let wildcard = Wildcard::parse(pattern, (false, false));
        let fits = |name: &str| match pattern {
            "them" => !name.starts_with('_'),
            _ => wildcard.matches(name),
        };
        let indexes = (0..self.names.len()).filter(|index| fits(self.names[*index]));
        let selections: Vec<_> = indexes.map(Condition::Selection).collect();
        match selections.is_empty() {
            true => Err(format!("no selection fits `{pattern}`")),
            false => Ok(selections),
        }
    }
}
