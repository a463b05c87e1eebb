//! The named parts of a detection: tests of fields with their modifiers, and keywords.

use std::cmp::Ordering;
use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use ipnet::IpNet;
use regex::{Regex, RegexBuilder};

use super::event::{Event, Value, fold};
use super::wildcard::Wildcard;
use super::{REGEXES_MAX, all, any, pcre};
use crate::yaml::Node;

/// The size of one compiled regular expression, and of its cache.
const REGEX_BYTES_MAX: usize = 1 << 20;

/// The fields that say which kind of record auditd wrote. A host logs only the kinds that its audit rules name.
const KIND_FIELDS: [&str; 2] = ["type", "SYSCALL"];

/// The modifiers that say how to compare. A test has at most one.
const COMPARISONS: [&str; 10] = [
    "contains",
    "startswith",
    "endswith",
    "re",
    "cidr",
    "exists",
    "lt",
    "lte",
    "gt",
    "gte",
];
/// What programs of Windows take for the dash of an option.
const DASHES: [char; 5] = ['-', '/', '–', '—', '―'];
/// The most options in a value with `windash`. Each multiplies its spellings by five.
const DASHES_MAX: usize = 4;

const OPTIONS: [&str; 10] = [
    "windash",
    "all",
    "cased",
    "neq",
    "fieldref",
    "base64",
    "base64offset",
    "i",
    "m",
    "s",
];

/// Alternatives, each of which needs all its tests.
#[derive(Debug)]
pub(super) struct Selection(Vec<Vec<Test>>);

/// One key of a selection, with its values.
#[derive(Debug)]
pub(super) struct Test {
    /// None: the values are keywords.
    field: Option<String>,
    values: Vec<Matcher>,
    needs_all: bool,
    is_cased: bool,
    is_negated: bool,
}

#[derive(Debug)]
enum Matcher {
    /// Whether the event has the field.
    Exists(bool),
    /// Any of these spellings of one value.
    Text(Vec<Wildcard>),
    Regex(Regex),
    Network(IpNet),
    /// How the field may compare with the number.
    Number(f64, &'static [Ordering]),
    /// The value of another field, and whether text may stand before it and after it.
    Field(String, (bool, bool)),
}

impl Selection {
    pub fn fields(&self) -> impl Iterator<Item = &str> {
        self.0.iter().flatten().filter_map(|test| test.field.as_deref())
    }

    pub fn read(node: &Node, regexes_left: &mut usize) -> Result<Selection, String> {
        let mut alternatives = Vec::new();
        for item in node.items() {
            let tests = match item {
                Node::Text(_) => vec![Test::read("", item, regexes_left)?],
                Node::Map(entries) if !entries.is_empty() => entries
                    .iter()
                    .map(|(key, values)| {
                        Test::read(key, values, regexes_left).map_err(|why| format!("`{key}`: {why}"))
                    })
                    .collect::<Result<_, _>>()?,
                _ => return Err("expected keywords, or fields with values".to_owned()),
            };
            alternatives.push(tests);
        }
        match alternatives.is_empty() {
            true => Err("the list is empty".to_owned()),
            false => Ok(Selection(alternatives)),
        }
    }

    pub fn evaluate(&self, test: &impl Fn(&Test) -> Option<bool>) -> Option<bool> {
        any(self.0.iter().map(|tests| all(tests.iter().map(test))))
    }
}

impl Test {
    /// Whether the event has the true values of the fields that the test reads.
    pub fn is_known(&self, event: &Event) -> bool {
        let is_unknown = |name: &String| event.unknown.contains(&name.as_str());
        let refers_to_unknown =
            |matcher: &Matcher| matches!(matcher, Matcher::Field(name, _) if is_unknown(name));
        event.unknown.is_empty()
            || !(self.field.iter().any(is_unknown) || self.values.iter().any(refers_to_unknown))
    }

    pub fn holds(&self, event: &Event, with_aliases: bool) -> bool {
        let value = match &self.field {
            Some(name) => event.field(name),
            None => Some(&event.text),
        };
        let matches = |matcher: &Matcher| {
            let mut aliases = event
                .aliases
                .iter()
                .filter(|(name, _)| with_aliases && Some(name) == self.field.as_ref());
            self.matches(matcher, value, event)
                || aliases.any(|(_, alias)| self.matches(matcher, Some(alias), event))
        };
        let holds = match self.needs_all {
            true => self.values.iter().all(matches),
            false => self.values.iter().any(matches),
        };
        holds != self.is_negated
    }

    pub fn is_of(&self, field: &str) -> bool {
        self.field.as_deref() == Some(field)
    }

    /// The result for all events of this kind. None: it depends on their values.
    pub fn holds_for_kind(&self, event: &Event) -> Option<bool> {
        let name = self.field.as_deref()?;
        (KIND_FIELDS.contains(&name) || event.field(name).is_none()).then(|| self.holds(event, false))
    }

    fn matches(&self, matcher: &Matcher, value: Option<&Value>, event: &Event) -> bool {
        let Some(value) = value else {
            return matches!(matcher, Matcher::Exists(false));
        };
        match matcher {
            Matcher::Exists(exists) => *exists,
            Matcher::Text(spellings) => spellings.iter().any(|text| text.matches(self.form_of(value))),
            Matcher::Regex(regex) => regex.is_match(&value.exact),
            Matcher::Network(network) => value
                .exact
                .parse()
                .is_ok_and(|address: IpAddr| network.contains(&address)),
            Matcher::Number(limit, allowed) => value
                .exact
                .parse()
                .ok()
                .and_then(|number: f64| number.partial_cmp(limit))
                .is_some_and(|order| allowed.contains(&order)),
            Matcher::Field(name, is_open) => event.field(name).is_some_and(|other| {
                let (own, other) = (self.form_of(value), self.form_of(other));
                match is_open {
                    (false, false) => own == other,
                    (false, true) => own.starts_with(other),
                    (true, false) => own.ends_with(other),
                    (true, true) => own.contains(other),
                }
            }),
        }
    }

    fn form_of<'a>(&self, value: &'a Value) -> &'a str {
        if self.is_cased {
            &value.exact
        } else {
            &value.folded
        }
    }

    fn read(key: &str, node: &Node, regexes_left: &mut usize) -> Result<Test, String> {
        let (field, modifiers) = key.split_once('|').unwrap_or((key, ""));
        let modifiers = Modifiers::parse(modifiers, field.is_empty())?;
        let values = node.items().iter().map(|value| match value {
            Node::Null if !field.is_empty() && modifiers.comparison.is_none() => Ok(Matcher::Exists(false)),
            Node::Text(text) => modifiers.matcher(text, regexes_left),
            _ => Err("a value must be text or a number".to_owned()),
        });
        let values: Vec<_> = values.collect::<Result<_, _>>()?;
        if values.is_empty() {
            return Err("the list is empty".to_owned());
        }
        Ok(Test {
            field: (!field.is_empty()).then(|| field.to_owned()),
            values,
            needs_all: modifiers.has("all"),
            is_cased: modifiers.has("cased"),
            is_negated: modifiers.has("neq"),
        })
    }
}

struct Modifiers<'a> {
    comparison: Option<&'a str>,
    options: Vec<&'a str>,
}

impl<'a> Modifiers<'a> {
    fn parse(text: &'a str, is_for_keywords: bool) -> Result<Modifiers<'a>, String> {
        let names = text.split('|').filter(|name| !name.is_empty());
        let (comparisons, options): (Vec<_>, Vec<_>) = names.partition(|name| COMPARISONS.contains(name));
        if let Some(unknown) = options.iter().find(|name| !OPTIONS.contains(name)) {
            return Err(format!("the modifier `{unknown}` is not supported"));
        }
        if let [first, second, ..] = comparisons[..] {
            return Err(format!("`{first}` and `{second}` exclude each other"));
        }
        let comparison = comparisons.first().copied();
        let is_text = matches!(comparison, None | Some("contains" | "startswith" | "endswith"));
        let misplaced = options.iter().find(|name| match **name {
            "i" | "m" | "s" => comparison != Some("re"),
            "fieldref" | "base64" | "base64offset" | "windash" => !is_text,
            _ => false,
        });
        if let Some(name) = misplaced {
            return Err(format!("`{name}` does not fit the other modifiers"));
        }
        Ok(Modifiers {
            comparison: comparison.or(is_for_keywords.then_some("contains")),
            options,
        })
    }

    fn has(&self, option: &str) -> bool {
        self.options.contains(&option)
    }

    fn matcher(&self, text: &str, regexes_left: &mut usize) -> Result<Matcher, String> {
        let not_a = |what: &str| format!("`{text}` is not {what}");
        let number = |allowed| match text.parse() {
            Ok(limit) => Ok(Matcher::Number(limit, allowed)),
            Err(_) => Err(not_a("a number")),
        };
        match self.comparison {
            Some("lt") => number(&[Ordering::Less]),
            Some("lte") => number(&[Ordering::Less, Ordering::Equal]),
            Some("gt") => number(&[Ordering::Greater]),
            Some("gte") => number(&[Ordering::Greater, Ordering::Equal]),
            Some("exists") => fold(text)
                .parse()
                .map(Matcher::Exists)
                .map_err(|_| not_a("`true` or `false`")),
            Some("cidr") => text
                .parse()
                .or_else(|_| text.parse::<IpAddr>().map(IpNet::from))
                .map(Matcher::Network)
                .map_err(|_| not_a("a network")),
            Some("re") => {
                *regexes_left = regexes_left.checked_sub(1).ok_or_else(|| {
                    format!("the set has {REGEXES_MAX} regular expressions already: split it")
                })?;
                self.regex(text)
            }
            Some("contains") => self.text(text, (true, true)),
            Some("startswith") => self.text(text, (false, true)),
            Some("endswith") => self.text(text, (true, false)),
            _ => self.text(text, (false, false)),
        }
    }

    fn regex(&self, text: &str) -> Result<Matcher, String> {
        let pattern =
            pcre::translate(text).map_err(|why| format!("cannot use the regular expression: {why}"))?;
        let built = RegexBuilder::new(&pattern)
            .case_insensitive(self.has("i"))
            .multi_line(self.has("m"))
            .dot_matches_new_line(self.has("s"))
            .size_limit(REGEX_BYTES_MAX)
            .dfa_size_limit(REGEX_BYTES_MAX)
            .build();
        built.map(Matcher::Regex).map_err(|error| {
            // The lines before the last one draw the place.
            let error = error.to_string();
            let why = error.lines().last().unwrap_or_default();
            format!(
                "cannot use the regular expression: {}",
                why.trim_start_matches("error: ")
            )
        })
    }

    fn text(&self, text: &str, is_open: (bool, bool)) -> Result<Matcher, String> {
        if self.has("fieldref") {
            return Ok(Matcher::Field(text.to_owned(), is_open));
        }
        let mut spellings = match self.has("windash") {
            true => with_each_dash(text)?,
            false => vec![text.to_owned()],
        };
        if self.has("base64") || self.has("base64offset") {
            for text in std::mem::take(&mut spellings) {
                let plain = Wildcard::parse(&text, (false, false));
                let plain = plain
                    .literal()
                    .ok_or("a value with wildcards cannot be encoded")?;
                match self.has("base64") {
                    true => spellings.push(STANDARD.encode(plain)),
                    false => spellings.extend((0..3).map(|offset| base64_at(plain, offset))),
                }
            }
        }
        let parse = |text: &String| match self.has("cased") {
            true => Wildcard::parse(text, is_open),
            false => Wildcard::parse(&fold(text), is_open),
        };
        Ok(Matcher::Text(spellings.iter().map(parse).collect()))
    }
}

/// The characters of Base64 that the text alone decides, if `offset` bytes stand before it.
fn base64_at(text: &str, offset: usize) -> String {
    let encoded = STANDARD_NO_PAD.encode(" ".repeat(offset) + text);
    let (start, end) = ((offset * 8).div_ceil(6), (offset + text.len()) * 8 / 6);
    encoded.get(start..end).unwrap_or_default().to_owned()
}

/// The spellings of a value with each dash in the place of each `-` or `/` that begins a word.
fn with_each_dash(text: &str) -> Result<Vec<String>, String> {
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let places = text.rmatch_indices(['-', '/']).map(|(at, _)| at);
    let places = Vec::from_iter(
        places.filter(|at| !text[..*at].ends_with(is_word) && text[at + 1..].starts_with(is_word)),
    );
    if places.len() > DASHES_MAX {
        return Err(format!(
            "a value has more than {DASHES_MAX} options: split it, and add `all`"
        ));
    }
    // From the last place on, so that a longer dash moves no other place.
    Ok(places.into_iter().fold(vec![text.to_owned()], |spellings, at| {
        let respell = |text: &String| DASHES.map(|dash| format!("{}{dash}{}", &text[..at], &text[at + 1..]));
        spellings.iter().flat_map(respell).collect()
    }))
}
