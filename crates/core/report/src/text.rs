//! Sentences whose own words are kept apart from the foreign text in them, so that each format can escape that.

use std::collections::BTreeSet;
use std::ops::{Add, AddAssign};

use values::shorten;

use crate::NAMED_MAX;

const NAME_CHARS_MAX: usize = 120;
const QUOTE_CHARS_MAX: usize = 240;

/// One line of a report.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Text(pub(crate) Vec<Part>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// The report's own words, numbers and times.
    Words(String),
    /// The name of a host, a person or a thing.
    Name(String),
    /// What a person, a playbook or another system wrote.
    Quote(String),
}

/// Names for a list in a sentence.
pub(crate) type Names = BTreeSet<String>;

/// Fills each `{}` of the template with the next text.
pub(crate) fn say<const N: usize>(template: &'static str, texts: [Text; N]) -> Text {
    let mut texts = texts.into_iter();
    let pieces = template.split("{}");
    pieces.fold(Text::default(), |line, piece| {
        line + words(piece) + texts.next().unwrap_or_default()
    })
}

/// Only for text that the report makes itself.
pub(crate) fn words(text: impl Into<String>) -> Text {
    let text = Some(text.into()).filter(|text| !text.is_empty());
    Text(Vec::from_iter(text.map(Part::Words)))
}

pub(crate) fn name(text: &str) -> Text {
    Text(vec![Part::Name(shorten(text, NAME_CHARS_MAX).into_owned())])
}

pub(crate) fn quote(text: &str) -> Text {
    Text(vec![Part::Quote(shorten(text, QUOTE_CHARS_MAX).into_owned())])
}

/// A trace sets commands off with backticks, which a report would have to escape. A command with backticks of its own stays as it is.
pub(crate) fn with_quotation_marks(text: &str) -> String {
    match Vec::from_iter(text.replace("`, `", "’, ‘").split('`'))[..] {
        [before, quoted, after] => format!("{before}‘{quoted}’{after}"),
        _ => text.to_owned(),
    }
}

/// `1 host`, `2 hosts`.
pub(crate) fn count(number: usize, one: &'static str, many: &'static str) -> Text {
    words(format!("{number} {}", if number == 1 { one } else { many }))
}

/// `a, b and c`, or `a, b, c, d, e and 7 more`.
pub(crate) fn list<'a>(names: impl IntoIterator<Item = &'a String, IntoIter: ExactSizeIterator>) -> Text {
    let names = names.into_iter();
    list_of(names.len(), names.map(|text| name(text)))
}

/// As [`list`], for the first of `total` items.
pub(crate) fn list_of(total: usize, items: impl Iterator<Item = Text>) -> Text {
    let mut items: Vec<Text> = items.take(NAMED_MAX).collect();
    if let more @ 1.. = total.saturating_sub(items.len()) {
        items.push(words(format!("{more} more")));
    }
    let (last, mut line) = (items.len().saturating_sub(1), Text::default());
    for (position, item) in items.into_iter().enumerate() {
        match position {
            0 => {}
            _ if position == last => line += words(" and "),
            _ => line += words(", "),
        }
        line += item;
    }
    line
}

/// The template with the list in it, or nothing if the list is empty.
pub(crate) fn say_if_any(template: &'static str, names: &Names) -> Text {
    match names.is_empty() {
        true => Text::default(),
        false => say(template, [list(names)]),
    }
}

/// The template with the quote in it, or nothing if the text is empty.
pub(crate) fn quote_if_any(template: &'static str, text: &str) -> Text {
    match text.trim() {
        "" => Text::default(),
        text => say(template, [quote(text)]),
    }
}

impl Text {
    /// Whoever shows it must escape it.
    pub fn plain(&self) -> String {
        let parts = self.0.iter().map(|part| match part {
            Part::Words(text) | Part::Name(text) => text.clone(),
            Part::Quote(text) => format!("\"{text}\""),
        });
        parts.collect()
    }

    /// As HTML, in which all foreign text is escaped.
    pub fn html(&self) -> String {
        crate::markup::Markup::Html.line(self)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Without the blank after its last sentence.
    pub(crate) fn trimmed(mut self) -> Text {
        if let Some(Part::Words(last)) = self.0.last_mut() {
            last.truncate(last.trim_end().len());
        }
        self
    }
}

impl AddAssign for Text {
    fn add_assign(&mut self, other: Text) {
        self.0.extend(other.0);
    }
}

impl Add for Text {
    type Output = Text;

    fn add(mut self, other: Text) -> Text {
        self += other;
        self
    }
}
