//! Compiles expressions, and values that contain `${expressions}`.

use std::collections::BTreeMap;

use expr::Place;
use expr::eval::{self, HERE_PREFIX, Parsed};
use expr::yaml::{Data, Node};

use super::Compiler;
use super::step::SCOPE;
use crate::manifest::{Expression, Template, TextPart};

/// The context of an expression, which decides the names in scope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Context {
    /// `inputs.*.from`: the event or group that started the run.
    From,
    /// A trigger: the event or the group.
    Trigger,
    /// `limits`: inputs, config, and what started the run.
    Limits,
    /// `targets.*.hosts`: inputs and config.
    Targets,
    /// `targets.*.select`: those and `agent`.
    Select,
    /// A whole step: no host and no item.
    Step(String),
    /// A task: also its host and its item.
    Task(String),
    /// `expect`: those and `output`.
    Expect(String),
    /// `compensate`: the task's scope and its `output`.
    Compensate(String),
    /// `probe.expect`: the task's scope and the probe's `output`.
    Probe(String),
    /// `wait_event.when`: the step's scope and the `event`.
    Event(String),
    /// `retry.when`: `error`.
    Retry(String),
    /// `fail_when`: the counts.
    FailWhen(String),
    /// `outputs`: every step.
    Outputs,
}

impl Context {
    /// Whether the expression is evaluated before any step exists.
    pub(crate) fn is_before_the_run(&self) -> bool {
        matches!(
            self,
            Context::From | Context::Trigger | Context::Limits | Context::Targets | Context::Select
        )
    }

    /// Whether the expression is evaluated for each task.
    pub(crate) fn is_of_a_task(&self) -> bool {
        matches!(
            self,
            Context::Task(_)
                | Context::Expect(_)
                | Context::Compensate(_)
                | Context::Probe(_)
                | Context::Retry(_)
        )
    }
}

/// One occurrence of an expression. It is checked when all steps are known.
pub(super) struct Use {
    pub at: Context,
    pub place: Place,
    /// The source as written. Within a loop, `parsed` has the unrolled names.
    pub source: String,
    pub parsed: Parsed,
    /// The expression as the manifest has it.
    pub compiled: Expression,
    /// Steps whose `here` it reads.
    pub here: Vec<String>,
    /// An earlier round of the loop has already reported its problems.
    pub repeated: bool,
    /// The type that its field requires, if any.
    pub wanted: Option<ExpectedType>,
    /// The conditions that precede it, each as its use and its result.
    pub assumed: Vec<(usize, bool)>,
}

/// Plain text that looks like a reference.
pub(super) struct Plain {
    pub at: Context,
    pub place: Place,
    pub text: String,
}

/// The required type of an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ExpectedType {
    /// True or false.
    Condition,
    /// A list.
    List,
    /// Text.
    Text,
}

impl Compiler {
    /// The index of the use of the condition that was compiled last. `usize::MAX` if it did not compile.
    pub(super) fn asked(&self, condition: Option<&Expression>) -> usize {
        condition.map_or(usize::MAX, |_| self.uses.len() - 1)
    }

    /// A bare expression that is true or false.
    pub(super) fn condition(&mut self, node: &Node, at: &Context) -> Option<Expression> {
        self.expression(node, at, Some(ExpectedType::Condition))
    }

    /// A bare expression.
    pub(super) fn expression(
        &mut self,
        node: &Node,
        at: &Context,
        wanted: Option<ExpectedType>,
    ) -> Option<Expression> {
        let source = match &node.data {
            Data::Text(text) => text.trim().to_owned(),
            Data::Bool(flag) => flag.to_string(),
            Data::List(items) if wanted == Some(ExpectedType::List) && items.iter().all(is_literal) => {
                node.to_json().to_string()
            }
            _ => {
                self.problem(
                    "E0201",
                    node.place,
                    format!("an expression must be text, but this is {}", node.kind()),
                    "put it in quotes",
                );
                return None;
            }
        };
        for (open, close) in [("${", "}"), ("{{", "}}")] {
            if source.starts_with(open) {
                self.problem(
                    "E0202",
                    node.place,
                    "this field is already an expression",
                    format!("write it without `{open}` and `{close}`"),
                );
                return None;
            }
        }
        self.refuse_unrolled(&source, node.place);
        self.parse(&source, node.place, at, wanted)
    }

    /// Compiles a value that may contain expressions.
    pub(super) fn template(&mut self, node: &Node, at: &Context) -> Option<Template> {
        Some(match &node.data {
            Data::Text(text) => self.text_template(text, node.place, at)?,
            Data::List(items) => {
                let items: Option<Vec<Template>> = items.iter().map(|item| self.template(item, at)).collect();
                let items = items?;
                if items.iter().all(|item| matches!(item, Template::Literal(_))) {
                    Template::Literal(node.to_json())
                } else {
                    Template::List(items)
                }
            }
            Data::Map(entries) => {
                let mut map = BTreeMap::new();
                for (key, value) in entries {
                    let hint = "make the whole map one expression, as in `\"${{inputs.ip: 1}}\"`";
                    self.refuse_reference(&key.name, key.place, hint);
                    map.insert(key.name.clone(), self.template(value, at)?);
                }
                if map.values().all(|item| matches!(item, Template::Literal(_))) {
                    Template::Literal(node.to_json())
                } else {
                    Template::Map(map)
                }
            }
            _ => Template::Literal(node.to_json()),
        })
    }

    /// A value that can be a list.
    pub(super) fn list(
        &mut self,
        node: &Node,
        at: &Context,
        what: &str,
        code: &'static str,
    ) -> Option<Template> {
        let list = self.template(node, at)?;
        let is_list = match &list {
            Template::Expression(_) | Template::List(_) => true,
            Template::Literal(value) => value.is_array(),
            Template::Text(_) | Template::Map(_) => false,
        };
        // E0206 reports a forgotten `${...}`.
        let is_plain = matches!(&node.data, Data::Text(text) if is_spelt_as_path(text));
        if !is_list && !is_plain {
            let hint = match &node.data {
                Data::Text(text) if !text.contains('$') => format!("[{text}]"),
                _ => "[a, b], or \"${inputs.NAME}\" of an input that is a list".to_owned(),
            };
            self.problem(code, node.place, format!("{what} is a list"), hint);
        }
        Some(list)
    }

    fn text_template(&mut self, text: &str, place: Place, at: &Context) -> Option<Template> {
        let mut parts = Vec::new();
        let mut literal = String::new();
        let mut rest = text;
        while let Some(start) = rest.find("${") {
            // `$${` is a literal `${`.
            if rest[..start].ends_with('$') {
                literal.push_str(&rest[..start - 1]);
                literal.push_str("${");
                rest = &rest[start + 2..];
                continue;
            }
            literal.push_str(&rest[..start]);
            let inner = &rest[start + 2..];
            let Some(end) = closing(inner) else {
                self.problem(
                    "E0203",
                    place,
                    "`${` without its `}`",
                    "close it, or write `$${` for a literal `${`",
                );
                return None;
            };
            self.refuse_unrolled(&inner[..end], place);
            let expression = self.parse(inner[..end].trim(), place, at, None)?;
            if !literal.is_empty() {
                self.refuse_braces(&literal, place);
                parts.push(TextPart::Text(std::mem::take(&mut literal)));
            }
            parts.push(TextPart::Expression(expression));
            rest = &inner[end + 1..];
        }
        literal.push_str(rest);
        self.refuse_braces(&literal, place);
        if parts.is_empty() {
            if is_spelt_as_path(text) && !self.repeated {
                self.plain.push(Plain {
                    at: at.clone(),
                    place,
                    text: text.to_owned(),
                });
            }
            return Some(Template::Literal(serde_json::Value::String(literal)));
        }
        if !literal.is_empty() {
            parts.push(TextPart::Text(literal));
        }
        match parts.as_slice() {
            [TextPart::Expression(whole)] => Some(Template::Expression(whole.clone())),
            _ => Some(Template::Text(parts)),
        }
    }

    /// Reports `${...}` where it is not evaluated. Other programs use that syntax too, so only names in scope count.
    pub(super) fn refuse_reference(&mut self, text: &str, place: Place, hint: &str) {
        let read = text.match_indices("${").find_map(|(at, _)| {
            let read = &text[at + 2..][..closing(&text[at + 2..])?];
            let name = read.trim().split(['.', '[']).next()?;
            (name.len() < read.trim().len() && SCOPE.contains(&name)).then_some(read)
        });
        if let Some(read) = read {
            let message = format!("`${{{read}}}` is only text here, and reads nothing");
            self.problem("E0206", place, message, hint);
        }
    }

    /// Applies `refuse_reference` to all strings in a value.
    pub(super) fn refuse_references(&mut self, node: &Node, hint: &str) {
        match &node.data {
            Data::Text(text) => self.refuse_reference(text, node.place, hint),
            Data::List(items) => items.iter().for_each(|item| self.refuse_references(item, hint)),
            Data::Map(entries) => entries
                .iter()
                .for_each(|(_, value)| self.refuse_references(value, hint)),
            _ => {}
        }
    }

    /// Reports `{{ inputs.name }}`. Multi-line texts and `config` are exempt, because detection rules search for such
    /// text.
    fn refuse_braces(&mut self, literal: &str, place: Place) {
        let is_meant = |name: &str| {
            let is_in_scope = SCOPE.contains(&name) && name != "config";
            (is_in_scope || self.item.as_deref() == Some(name)) && !literal.contains('\n')
        };
        let found: Vec<_> = eval::braced(literal)
            .filter(|found| is_meant(found.name))
            .collect();
        for found in found {
            let (at, read) = (literal[..found.at].chars().count(), found.read);
            self.problem(
                "E0206",
                self.place_within(place, literal, at).unwrap_or(place),
                format!("`{{{{ {read} }}}}` is only text here, and reads nothing"),
                format!(
                    "write `${{{read}}}`; where the braces themselves are meant, `${{\"{{{{ {read} }}}}\"}}`"
                ),
            );
        }
    }

    pub(super) fn parse(
        &mut self,
        source: &str,
        place: Place,
        at: &Context,
        wanted: Option<ExpectedType>,
    ) -> Option<Expression> {
        let parsed = match eval::parse(source) {
            Ok(parsed) => parsed,
            Err(error) => {
                let at = error.at.and_then(|at| self.place_within(place, source, at));
                self.problem(
                    "E0204",
                    at.unwrap_or(place),
                    format!("`{}` is not an expression: {}", short(source), error.message),
                    "see docs/reference/playbook-reference.md",
                );
                return None;
            }
        };
        if let Some(name) = parsed.names.iter().find(|name| name.starts_with(HERE_PREFIX)) {
            self.problem(
                "E0205",
                place,
                format!("`{name}` is a reserved name"),
                "write `steps.NAME.here`",
            );
            return None;
        }
        let written = source.to_owned();
        let respelled = self.respelled.remove(&self.uses.len());
        let (source, parsed) = match respelled.or_else(|| self.round.rewrite(source, &parsed)) {
            None => (source.to_owned(), parsed),
            Some(source) => match eval::parse(&source) {
                Ok(parsed) => (source, parsed),
                Err(error) => {
                    self.problem(
                        "E0204",
                        place,
                        format!("`{}`, in a round of a loop: {}", short(&source), error.message),
                        "write it shorter",
                    );
                    return None;
                }
            },
        };
        let here = here_of(&parsed);
        let compiled = Expression(rewrite(&source, &parsed));
        self.uses.push(Use {
            at: at.clone(),
            place,
            source: written,
            parsed,
            compiled: compiled.clone(),
            here,
            repeated: self.repeated,
            wanted,
            assumed: self.assumed.clone(),
        });
        Some(compiled)
    }
}

/// Whether the node contains no expression.
fn is_literal(node: &Node) -> bool {
    match &node.data {
        Data::Text(text) => !text.contains("${"),
        Data::List(items) => items.iter().all(is_literal),
        Data::Map(entries) => entries.iter().all(|(_, value)| is_literal(value)),
        _ => true,
    }
}

/// `a.b.c`
fn is_spelt_as_path(text: &str) -> bool {
    let is_name = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    text.contains('.') && text.split('.').all(is_name)
}

/// The end of an expression: the first unmatched `}` outside string literals.
fn closing(source: &str) -> Option<usize> {
    let (mut at, mut depth, mut is_comment) = (0, 0, false);
    loop {
        at += source[at..].find(['"', '\'', '{', '}', '/', '\n'])?;
        match source.as_bytes()[at] {
            b'/' => is_comment |= source[at..].starts_with("//"),
            b'\n' => is_comment = false,
            b'"' | b'\'' if is_comment => {}
            b'{' => depth += 1,
            b'}' if depth == 0 => return Some(at),
            b'}' => depth -= 1,
            _ => at += string_length(&source[at..], source[..at].ends_with(['r', 'R']))? - 1,
        }
        at += 1;
    }
}

/// The length of the string literal with which a text begins, with its single or triple quotes.
fn string_length(text: &str, is_raw: bool) -> Option<usize> {
    let is_triple = text.starts_with("'''") || text.starts_with("\"\"\"");
    let quote = &text.as_bytes()[..if is_triple { 3 } else { 1 }];
    let mut at = quote.len();
    while !text.as_bytes().get(at..)?.starts_with(quote) {
        at += if !is_raw && text.as_bytes().get(at) == Some(&b'\\') {
            2
        } else {
            1
        };
    }
    Some(at + quote.len())
}

fn here_of(parsed: &Parsed) -> Vec<String> {
    let mut names: Vec<String> = parsed
        .paths
        .iter()
        .filter(|p| p.len() >= 3 && p[0] == "steps" && p[2] == "here")
        .map(|p| p[1].clone())
        .collect();
    names.sort();
    names.dedup();
    names
}

/// `steps.NAME.here` becomes `here_NAME`.
fn rewrite(source: &str, parsed: &Parsed) -> String {
    replace(source, parsed, |path| {
        (path.len() >= 3 && path[0] == "steps" && path[2] == "here")
            .then(|| (3, format!("{HERE_PREFIX}{}", path[1])))
    })
}

/// Replaces the beginnings of paths. `by` returns the number of names to replace, and the new text.
pub(super) fn replace(
    source: &str,
    parsed: &Parsed,
    by: impl Fn(&[String]) -> Option<(usize, String)>,
) -> String {
    let mut cuts: Vec<(usize, usize, String)> = Vec::new();
    for &(start, ref path) in &parsed.places {
        let Some((count, text)) = by(path) else { continue };
        let names: Vec<&str> = path[..count].iter().map(String::as_str).collect();
        if let Some(end) = chain_end(source, start, &names) {
            cuts.push((start, end, text));
        }
    }
    cuts.sort();
    let mut text = String::new();
    let mut done = 0;
    for (start, end, name) in cuts {
        text.push_str(&source[done..start]);
        text.push_str(&name);
        done = end;
    }
    text.push_str(&source[done..]);
    text
}

/// The end of a chain such as `a . b["c"]` that begins at `start`.
fn chain_end(source: &str, start: usize, names: &[&str]) -> Option<usize> {
    let mut at = start;
    for (n, name) in names.iter().enumerate() {
        if n > 0 {
            at += skip_space(&source[at..]);
            if source[at..].starts_with('[') {
                // The names that are replaced have no brackets of their own.
                at += source[at..].find(']')? + 1;
                continue;
            }
            at += source[at..].strip_prefix('.').map(|_| 1)?;
            at += skip_space(&source[at..]);
        }
        at += source[at..].strip_prefix(name).map(|_| name.len())?;
    }
    Some(at)
}

fn skip_space(text: &str) -> usize {
    text.len() - text.trim_start().len()
}

pub(super) fn short(source: &str) -> String {
    if source.chars().count() <= 80 {
        return source.to_owned();
    }
    source.chars().take(77).chain("...".chars()).collect()
}
