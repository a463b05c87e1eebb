//! Literals that meet a typed value get its canonical spelling. Those that are not of the type are reported.

use std::collections::BTreeMap;

use cel::common::ast::{EntryExpr, Expr, IdedExpr, LiteralValue, operators};
use expr::document::QUOTED_CHARS_MAX;
use expr::eval::{self, Parsed, name_of};
use serde_json::Value;
use values::Kind;
use values::shorten;

use super::origin::{Leaf, Origin, Origins};
use super::walk::{Traced, Walk};
use crate::manifest::Type;

/// The findings about the literals of one expression.
#[derive(Default)]
pub(super) struct Literals {
    /// New texts, by the id of the literal.
    replaced: BTreeMap<u64, String>,
    /// The new texts of the literals that were defanged.
    pub refanged: Vec<String>,
    pub invalid: Vec<Invalid>,
}

pub(super) struct Invalid {
    /// The part of the expression to point at.
    pub part: String,
    pub message: String,
    pub hint: String,
}

impl Literals {
    /// The source with canonical literals. None: all of them are canonical already.
    pub(crate) fn respelled(&self, parsed: &Parsed) -> Option<String> {
        let info = parsed.program.source_info();
        let by_offset: BTreeMap<_, _> = self
            .replaced
            .iter()
            .filter_map(|(id, text)| Some((info.offset_for(*id)?, text)))
            .collect();
        if by_offset.is_empty() {
            return None;
        }
        let mut source = info.source.clone();
        for ((first, last), text) in by_offset.into_iter().rev() {
            source.replace_range(
                first as usize..=last as usize,
                &Value::from(text.as_str()).to_string(),
            );
        }
        Some(source)
    }

    fn replace(&mut self, literal: &IdedExpr, text: String) {
        let written = text_of(literal);
        if written == Some(text.as_str()) {
            return;
        }
        let refanged = values::refanged_texts(&written.into(), &text.as_str().into());
        if self.replaced.insert(literal.id, text).is_none() {
            self.refanged.extend(refanged);
        }
    }
}

impl<'a> Walk<'_, 'a> {
    /// Checks the literals among the arguments of a function or an operator.
    pub(super) fn check_literals(
        &mut self,
        id: u64,
        function: &str,
        nodes: &[&IdedExpr],
        arguments: &[Traced<'a>],
    ) {
        match (function, arguments) {
            (operators::EQUALS | operators::NOT_EQUALS, [left, right]) => {
                let (left, right) = (&left.origins, &right.origins);
                match left.0.iter().chain(&right.0).any(Origin::is_list) {
                    true => self.compare_both(id, nodes, &left.items(), &right.items()),
                    false => self.compare_both(id, nodes, left, right),
                }
            }
            (operators::IN, [item, container]) => {
                // In a map, `in` looks at the keys.
                let may_be_list =
                    |origin: &Origin<'a>| origin.is_list() || matches!(origin.leaf, Leaf::Event(_));
                let items = match container.origins.0.iter().any(may_be_list) {
                    true => container.origins.items(),
                    false => Leaf::Unknown.into(),
                };
                self.compare_both(id, nodes, &item.origins, &items);
            }
            ("except", [items, others]) => {
                self.compare_both(id, nodes, &items.origins.items(), &others.origins.items());
            }
            (operators::ADD, [left, right]) => {
                self.respell_items(&left.origins, nodes[1]);
                self.respell_items(&right.origins, nodes[0]);
            }
            (operators::INDEX, [_, key]) => self.compare(id, &key.origins, nodes[0], &Origins::default()),
            ("contains" | "startsWith" | "endsWith" | "matches", [text, _])
                if !matches!(self.used.parsed.typed.get(&id), Some([_, Some(_)])) =>
            {
                let is_lower_case = |kind| match kind {
                    Kind::Url | Kind::Timestamp => false,
                    // Display names and Windows domains keep their capitals.
                    Kind::Email | Kind::Domain => !is_of_event(&text.origins),
                    _ => true,
                };
                if let Some(part) = text_of(nodes[1])
                    && kind_of(&text.origins).is_some_and(is_lower_case)
                    && text
                        .origins
                        .texts()
                        .flat_map(|texts| texts.iter())
                        .all(String::is_empty)
                {
                    let respelled = match function {
                        "matches" if part.contains(|c: char| c.is_ascii_uppercase()) => format!("(?i){part}"),
                        _ => part.to_ascii_lowercase(),
                    };
                    self.literals.replace(nodes[1], respelled);
                } else if let Some(part) = text_of(nodes[1])
                    && function != "matches"
                    && kind_of(&text.origins) == Some(Kind::Url)
                {
                    self.literals.replace(nodes[1], values::refang(part).into());
                }
            }
            _ => {
                for (position, node) in nodes.iter().enumerate() {
                    let Some(text) = text_of(node) else { continue };
                    if let Some(why) = eval::argument_error(function, position, text) {
                        self.literals.invalid.push(Invalid {
                            part: text.to_owned(),
                            message: format!(
                                "`{function}` always fails for \"{}\": {why}",
                                shorten(text, QUOTED_CHARS_MAX)
                            ),
                            hint: "correct the text".to_owned(),
                        });
                    }
                }
            }
        }
    }

    /// Respells the literal items of a list that is joined to a typed list, so that `distinct` finds repeats.
    fn respell_items(&mut self, typed: &Origins<'a>, list: &IdedExpr) {
        let items = typed.items();
        let (Some(kind), Expr::List(list)) = (kind_of(&items), &list.expr) else {
            return;
        };
        for item in &list.elements {
            if let Some(Ok(text)) = text_of(item).map(|text| canonical(kind, &items, text)) {
                self.literals.replace(item, text);
            }
        }
    }

    fn compare_both(&mut self, id: u64, nodes: &[&IdedExpr], left: &Origins<'a>, right: &Origins<'a>) {
        self.compare(id, left, nodes[1], right);
        self.compare(id, right, nodes[0], left);
    }

    /// Checks the literals of one side, `node` with the origins `other`, if the opposite side is typed.
    fn compare(&mut self, id: u64, typed: &Origins<'a>, node: &IdedExpr, other: &Origins<'a>) {
        let Some(kind) = kind_of(typed) else { return };
        let mut written = Vec::new();
        literals_of(node, &mut written);
        for &(literal, text) in &written {
            match canonical(kind, typed, text) {
                Ok(text) => self.literals.replace(literal, text),
                Err(why) => self.literals.invalid.push(Invalid {
                    part: text.to_owned(),
                    message: format!("the comparison never matches: {why}"),
                    hint: format!("write a value of the type `{}`", kind.name()),
                }),
            }
        }
        // A variable may have other readers, so its literals are not rewritten.
        for texts in other.texts() {
            if self.used.repeated
                || self
                    .flow
                    .checked
                    .insert((texts.as_ptr(), kind), texts.clone())
                    .is_some()
            {
                continue;
            }
            let mut indirect = texts
                .iter()
                .filter(|text| !written.iter().any(|(_, direct)| *direct == text.as_str()));
            let wrong = indirect.find_map(|text| match canonical(kind, typed, text) {
                // The evaluator respells it.
                Ok(_) if self.used.parsed.typed.contains_key(&id) => None,
                Ok(canonical) => (canonical != *text).then(|| (text, format!("write it as \"{canonical}\""))),
                Err(why) => (!is_placeholder(text)).then_some((text, why)),
            });
            if let Some((text, hint)) = wrong {
                let part =
                    name_of(node).unwrap_or_else(|| shorten(&self.used.source, QUOTED_CHARS_MAX).into());
                let message = format!(
                    "\"{}\" in `{part}` never equals a value of the type `{}`",
                    shorten(text, QUOTED_CHARS_MAX),
                    kind.name()
                );
                self.literals.invalid.push(Invalid { part, message, hint });
            }
        }
    }
}

pub(super) fn text_of(node: &IdedExpr) -> Option<&str> {
    match &node.expr {
        Expr::Literal(LiteralValue::String(text)) => Some(text.inner()),
        _ => None,
    }
}

/// The literals that only the comparison reads: the node itself, its items, its keys or its branches.
fn literals_of<'n>(node: &'n IdedExpr, found: &mut Vec<(&'n IdedExpr, &'n str)>) {
    match &node.expr {
        Expr::List(list) => list.elements.iter().for_each(|item| literals_of(item, found)),
        Expr::Map(map) => {
            for entry in &map.entries {
                if let EntryExpr::MapEntry(entry) = &entry.expr {
                    literals_of(&entry.key, found);
                }
            }
        }
        Expr::Call(call) if call.func_name == operators::CONDITIONAL => {
            call.args
                .iter()
                .skip(1)
                .for_each(|branch| literals_of(branch, found));
        }
        Expr::Call(call) if call.func_name == operators::ADD => {
            let lists = call.args.iter().filter(|side| matches!(side.expr, Expr::List(_)));
            lists.for_each(|list| literals_of(list, found));
        }
        _ => found.extend(text_of(node).map(|text| (node, text))),
    }
}

/// The spelling in which a literal can equal the typed value, or why it never can.
fn canonical(kind: Kind, typed: &Origins<'_>, text: &str) -> Result<String, String> {
    // The playbook's own fallback, as in `has(p.exe_sha256) ? p.exe_sha256 : "none"`.
    if text.is_empty()
        || typed
            .texts()
            .any(|texts| texts.iter().any(|fallback| fallback == text))
    {
        return Ok(text.to_owned());
    }
    let is_of_event = is_of_event(typed);
    let is_strict = matches!(kind, Kind::Ip | Kind::Sha256 | Kind::Sha1 | Kind::Md5) && !is_placeholder(text);
    let is_id = |text: &str| {
        text.bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    match values::parse(kind, text) {
        Ok(parsed) if kind == Kind::Host && !is_of_event && !is_id(&parsed.text) => Err(format!(
            "`{}` is not an agent's id, which has only a-z, 0-9 and `-`",
            shorten(text, QUOTED_CHARS_MAX)
        )),
        // Events keep display names and text that does not parse. Their `from` or `url` may mean something else.
        Ok(parsed) if is_of_event && !expr::ocsf::is_plainly(kind, text, &parsed.text) => Ok(text.to_owned()),
        Err(_) if is_of_event && !is_strict => Ok(text.to_owned()),
        Ok(parsed) => Ok(parsed.text),
        Err(error) => Err(error.to_string()),
    }
}

fn is_of_event(value: &Origins<'_>) -> bool {
    value.0.iter().any(|origin| matches!(origin.leaf, Leaf::Event(_)))
}

/// A word that stands for no value, such as `none` or `-`.
fn is_placeholder(text: &str) -> bool {
    !text.contains(|c: char| c.is_ascii_digit() || ".:@".contains(c))
}

pub(super) fn is_typed(value: &Origins<'_>) -> bool {
    kind_of(value).is_some()
}

/// The type of a value, if all its origins but literals have the same.
fn kind_of(value: &Origins<'_>) -> Option<Kind> {
    let read = value
        .0
        .iter()
        .filter(|origin| !matches!(origin.leaf, Leaf::Texts(_)));
    let mut kinds = read.map(|origin| match origin.leaf {
        _ if !origin.within.is_empty() => None,
        // A size is an int.
        Leaf::Declared(Type::Size) => None,
        Leaf::Declared(declared) => declared.value_kind(),
        Leaf::Action { schema, .. } => catalogue::kind_of(schema),
        Leaf::Event(name) => expr::ocsf::kind_of_field(name),
        _ => None,
    });
    let first = kinds.next()??;
    kinds.all(|kind| kind == Some(first)).then_some(first)
}
