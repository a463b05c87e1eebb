//! What the code of applications does.
//!
//! One pass over a file tells which `rules` can apply, and for most files that is none. A rule then looks at the
//! surroundings of its trigger, or at where the arguments of a call come from (`flow`).

mod flow;
mod rules;

use std::sync::OnceLock;

use base64::Engine as _;
use regex::bytes::{Regex, RegexSet, RegexSetBuilder};

use self::rules::{RULES, Rule, Test, expand};
use crate::Behaviour::{self, *};
use crate::settings::{self, line_at};
use crate::{Language, Seen, pattern, patterns, places, shell};

/// How far from its trigger a rule looks, in bytes.
const NEAR_BYTES: usize = 400;
/// Code after this many blanks is outside of an editor's window.
const PADDING: [u8; 250] = [b' '; 250];

patterns! {
    /// The names that disguised code spells in pieces or encodes.
    DANGEROUS_NAME = r"(?i)\A(eval|exec|execSync|assert|system|shell_exec|passthru|popen|proc_open|base64_decode|gzinflate|create_function|child_process|subprocess)\z";
    COMMENT = r"\A\s*(//|#|\*[\s/]|\*\z|--\s|>>>|\.\.\.\s)";
}

/// The rules of one language.
struct Compiled {
    triggers: RegexSet,
    /// In the order of `triggers`. Each is compiled when a file first needs it.
    rules: Vec<(&'static Rule, OnceLock<Patterns>)>,
}

struct Patterns {
    trigger: Regex,
    near: Vec<Regex>,
}

/// `depth` counts the commands and the code within which this text stands.
pub fn behaviour(language: Language, text: &[u8], depth: usize) -> Seen {
    let (compiled, mut seen) = (compiled(language), Seen::new());
    for index in compiled.triggers.matches(text) {
        let (rule, patterns) = &compiled.rules[index];
        let patterns = patterns.get_or_init(|| Patterns {
            trigger: pattern(&expand(rule.trigger)),
            near: rule.near.iter().map(|source| pattern(&expand(source))).collect(),
        });
        if !patterns.near.iter().all(|near| near.is_match(text)) {
            continue;
        }
        if rule.test == Test::Variables {
            for (one, at) in settings::of_variables(text).filter(|(_, at)| !is_comment(text, *at)) {
                seen.entry(one).or_insert(at);
            }
            continue;
        }
        for found in patterns.trigger.find_iter(text) {
            let (start, end) = (found.start(), found.end());
            let around = &text[start.saturating_sub(NEAR_BYTES)..text.len().min(end + NEAR_BYTES)];
            if !patterns.near.iter().all(|near| near.is_match(around)) {
                continue;
            }
            let all = match rule.test {
                // `new $name(...)` makes an object of a class that exists, and runs no code of the caller's.
                _ if language == Language::Php && text[..start].ends_with(b" new ") => Vec::new(),
                Test::Is(one) => vec![one],
                Test::Call(sink) => flow::of_call(sink, language, text, start..end, depth),
                test => Vec::from_iter(of_literal(test, found.as_bytes(), depth)),
            };
            for one in all {
                if !seen.contains_key(&one) && !is_comment(text, start) {
                    seen.insert(one, start);
                }
            }
        }
    }
    let padded = memchr::memmem::find_iter(text, &PADDING).map(|at| at + PADDING.len());
    let mut hidden = padded.filter(|at| flow::has_sink(&text[*at..text.len().min(at + NEAR_BYTES)]));
    if let Some(at) = hidden.next() {
        seen.entry(Obfuscated).or_insert(at);
    }
    seen
}

fn compiled(language: Language) -> &'static Compiled {
    static ALL: [OnceLock<Compiled>; 4] = [const { OnceLock::new() }; 4];
    let index = match language {
        Language::Php => 0,
        Language::Python => 1,
        Language::JavaScript => 2,
        _ => 3,
    };
    ALL[index].get_or_init(|| {
        let rules = Vec::from_iter(RULES.iter().filter(|rule| rule.languages.contains(&language)));
        let triggers = RegexSetBuilder::new(rules.iter().map(|rule| expand(rule.trigger)))
            .unicode(false)
            .multi_line(true)
            .dfa_size_limit(16 << 20)
            .build();
        Compiled {
            triggers: triggers.expect("the triggers are valid"),
            rules: rules.into_iter().map(|rule| (rule, OnceLock::new())).collect(),
        }
    })
}

/// Applies a test that needs only the text of its trigger.
fn of_literal(test: Test, found: &[u8], depth: usize) -> Option<Behaviour> {
    let strings = flow::strings(found);
    match test {
        Test::Address => places::has_odd_address(found).then_some(CallsAddress),
        Test::Loads => strings.iter().find_map(|path| places::of_loaded(path)),
        Test::HiddenFile => {
            patterns! { USUAL = r"/\.(X\d*[-{%$]|X11|X\W|ICE|font|s\.PGSQL|[\w.-]*(lock|sock)\b)"; }
            (!USUAL.is_match(found)).then_some(HiddenFile)
        }
        Test::Pieces => DANGEROUS_NAME
            .is_match(strings.concat().as_bytes())
            .then_some(Obfuscated),
        Test::Encoded => {
            let encoded = strings.first()?;
            let decoded =
                base64::engine::general_purpose::STANDARD_NO_PAD.decode(encoded.trim_end_matches('='));
            let rotate = |byte: u8| match byte {
                b'a'..=b'm' => byte + 13,
                b'n'..=b'z' => byte - 13,
                _ => byte,
            };
            let readings = [
                decoded.unwrap_or_default(),
                encoded.bytes().rev().collect(),
                encoded.bytes().map(rotate).collect(),
            ];
            let is_disguised = |plain: &Vec<u8>| {
                let Ok(text) = str::from_utf8(plain) else {
                    return false;
                };
                DANGEROUS_NAME.is_match(plain)
                    || text.starts_with("http://")
                    || text.starts_with("https://")
                    || text.starts_with("<?php")
                    || shell::within(text, depth + 1)
                        .keys()
                        .any(|one| *one <= RunsHidden)
            };
            readings.iter().any(is_disguised).then_some(Obfuscated)
        }
        Test::Is(_) | Test::Call(_) | Test::Variables => None,
    }
}

/// Whether an offset lies in a line of a comment, or of an example in Python's documentation.
fn is_comment(text: &[u8], at: usize) -> bool {
    let line = line_at(text, at);
    let start = line.as_ptr().addr() - text.as_ptr().addr();
    let before = &line[..at - start];
    let is_closed = memchr::memmem::find(before, b"*/").is_some();
    (COMMENT.is_match(before) || before.trim_ascii_start().starts_with(b"/*")) && !is_closed
}
