//! Infers the type of an expression as a JSON Schema, and finds type errors.

use std::borrow::Cow;
use std::collections::BTreeSet;

use cel::common::ast::{CallExpr, ComprehensionExpr, Expr, IdedExpr, LiteralValue, operators};
use serde_json::{Value, json};

use super::operands;
use super::program::{Parsed, path_of};
use super::shape::Shape;
use crate::nearest;

/// The JSON Schema of a value, if it is known. Schemas of outputs are large, so they are borrowed.
pub type Schema<'s> = Option<Cow<'s, Value>>;

/// The result of following a path through a schema.
pub enum Read<'a> {
    /// The path is valid, with its schema if that is known.
    Known(Option<Cow<'a, Value>>),
    /// The field at this index of the path does not exist. The list has the fields that do, if any.
    Missing(usize, Vec<String>),
}

/// A type error: the expression is wrong for all values.
#[derive(Debug, PartialEq, Eq)]
pub enum TypeError {
    /// A field that is not there.
    Field { message: String, hint: String },
    /// A comparison that always fails, or always comes out the same.
    Comparison { message: String, hint: String },
    /// A comparison with a text that the value never has. `is_typo`: one of its texts is similar.
    UnknownText {
        message: String,
        hint: String,
        is_typo: bool,
    },
    /// A value that an operator or a function cannot take.
    Operand { message: String, hint: String },
    /// A ratio that integer division truncates.
    Share { message: String, hint: String },
}

/// The schema of an expression's result, and its type errors. `read` returns the schema of a path.
pub fn form_of<'s>(parsed: &Parsed, read: &dyn Fn(&[String]) -> Schema<'s>) -> (Schema<'s>, Vec<TypeError>) {
    let mut form = Form {
        read,
        bound: Vec::new(),
        mistakes: Vec::new(),
    };
    let gives = form.of(parsed.program.expression());
    (gives, form.mistakes)
}

/// Follows a path from this place on.
pub fn follow<'a>(schema: Option<Cow<'a, Value>>, path: &[String], from: usize) -> Read<'a> {
    match schema {
        None => Read::Known(None),
        Some(schema) if from >= path.len() => Read::Known(Some(schema)),
        Some(Cow::Borrowed(schema)) => descend(schema, path, from),
        Some(Cow::Owned(schema)) => match descend(&schema, path, from) {
            Read::Known(found) => Read::Known(found.map(|found| Cow::Owned(found.into_owned()))),
            Read::Missing(at, fields) => Read::Missing(at, fields),
        },
    }
}

fn descend<'a>(mut schema: &'a Value, path: &[String], from: usize) -> Read<'a> {
    for (at, field) in path.iter().enumerate().skip(from) {
        let fields = schema.get("properties").and_then(Value::as_object);
        let others = schema.get("additionalProperties");
        let next = fields
            .and_then(|fields| fields.get(field))
            .or(others.filter(|others| others.is_object()));
        let is_closed = others == Some(&Value::Bool(false));
        schema = match (next, fields) {
            (Some(next), _) => next,
            (None, Some(fields)) if is_closed => {
                return Read::Missing(at, fields.keys().cloned().collect());
            }
            (None, None) if is_plain(schema) => return Read::Missing(at, Vec::new()),
            (None, _) => return Read::Known(None),
        };
    }
    Read::Known(Some(Cow::Borrowed(schema)))
}

/// `.name`, or `["other name"]`.
fn field_accessor(field: &str) -> String {
    match field.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
        true => format!(".{field}"),
        false => format!("[\"{field}\"]"),
    }
}

/// The message and the hint for an unknown field.
pub fn missing(path: &[String], at: usize, fields: &[String]) -> (String, String) {
    let before: String = path[1..at].iter().map(|field| field_accessor(field)).collect();
    let (before, field) = (format!("{}{before}", path[0]), &path[at]);
    match fields.is_empty() {
        true => (
            format!("`{before}` has no field `{field}`"),
            "it has no fields: read the value itself".to_owned(),
        ),
        false => (
            format!("`{before}` has no `{field}`"),
            nearest::hint(field, fields.iter().map(String::as_str)),
        ),
    }
}

/// The types that a schema allows. None: it does not restrict them.
pub fn types(schema: &Value) -> Option<BTreeSet<String>> {
    match schema.get("type")? {
        Value::String(one) => Some([one.clone()].into()),
        Value::Array(all) => all.iter().map(|one| one.as_str().map(str::to_owned)).collect(),
        _ => None,
    }
}

/// Whether a value of the `found` types can be of one of the `wanted` types.
pub fn fits(found: &BTreeSet<String>, wanted: &BTreeSet<String>) -> bool {
    let whole = found.contains("integer") && wanted.contains("number");
    whole || found.iter().any(|one| wanted.contains(one))
}

pub fn in_words(types: &BTreeSet<String>) -> String {
    let words: Vec<&str> = types
        .iter()
        .map(|one| match one.as_str() {
            "integer" => "a whole number",
            "number" => "a number",
            "boolean" => "true or false",
            "array" => "a list",
            "object" => "a map",
            "string" => "text",
            "timestamp" => "a timestamp",
            "duration" => "a duration",
            _ => "null",
        })
        .collect();
    words.join(" or ")
}

/// Whether values of this schema have no fields.
fn is_plain(schema: &Value) -> bool {
    types(schema).is_some_and(|types| !types.contains("object") && !types.contains("null"))
}

fn of_type<'s>(name: &str) -> Schema<'s> {
    Some(Cow::Owned(json!({"type": name})))
}

/// The schema of a list of these items.
pub fn list_of(items: Value) -> Value {
    let mut list = json!({"type": "array"});
    list["items"] = items;
    list
}

fn items_of<'s>(list: &Schema<'s>) -> Schema<'s> {
    match list.as_ref()? {
        Cow::Borrowed(list) => list.get("items").map(Cow::Borrowed),
        Cow::Owned(list) => list.get("items").cloned().map(Cow::Owned),
    }
}

/// Whether a list has both text and other literals.
fn has_mixed_literals(elements: &[IdedExpr]) -> bool {
    let is_text = elements.iter().filter_map(|element| match &element.expr {
        Expr::Literal(LiteralValue::Null) => None,
        Expr::Literal(literal) => Some(matches!(literal, LiteralValue::String(_))),
        _ => None,
    });
    is_text.collect::<BTreeSet<bool>>().len() > 1
}

struct Form<'a, 's> {
    read: &'a dyn Fn(&[String]) -> Schema<'s>,
    /// The variables of the enclosing comprehensions.
    bound: Vec<(String, Schema<'s>)>,
    mistakes: Vec<TypeError>,
}

impl<'s> Form<'_, 's> {
    /// Records a mistake only once, because a node can be visited twice.
    fn report(&mut self, mistake: Option<TypeError>) {
        let new = mistake.filter(|mistake| !self.mistakes.contains(mistake));
        self.mistakes.extend(new);
    }

    fn of(&mut self, node: &IdedExpr) -> Schema<'s> {
        match &node.expr {
            Expr::Literal(literal) => match literal {
                LiteralValue::Boolean(_) => of_type("boolean"),
                LiteralValue::Double(_) => of_type("number"),
                LiteralValue::Int(_) | LiteralValue::UInt(_) => of_type("integer"),
                LiteralValue::Null => of_type("null"),
                LiteralValue::String(text) => {
                    Some(Cow::Owned(json!({"type": "string", "const": text.inner()})))
                }
                LiteralValue::Bytes(_) => None,
            },
            Expr::List(list) => {
                list.elements.iter().for_each(|node| {
                    self.of(node);
                });
                of_type("array")
            }
            Expr::Map(_) => of_type("object"),
            Expr::Call(call) => self.call(call),
            Expr::Comprehension(each) => self.comprehension(each),
            Expr::Select(select) => {
                let gives = match path_of(node) {
                    Some((_, path)) => self.path(&path),
                    None => {
                        let operand = self.of(&select.operand);
                        let name = name_of(&select.operand).unwrap_or_else(|| "this".to_owned());
                        let path = [name, select.field.clone()];
                        self.followed(operand, &path)
                    }
                };
                // `has(...)`
                if select.test { of_type("boolean") } else { gives }
            }
            Expr::Ident(name) => self.path(std::slice::from_ref(name)),
            Expr::Struct(_) | Expr::Unspecified => None,
        }
    }

    fn path(&mut self, path: &[String]) -> Schema<'s> {
        let bound = self.bound.iter().rev().find(|(name, _)| *name == path[0]);
        match bound.map(|(_, schema)| schema.clone()) {
            Some(schema) => self.followed(schema, path),
            None => (self.read)(path),
        }
    }

    /// Follows a path from its second name on.
    fn followed(&mut self, schema: Schema<'s>, path: &[String]) -> Schema<'s> {
        match follow(schema, path, 1) {
            Read::Known(schema) => schema,
            Read::Missing(at, fields) => {
                let (message, hint) = missing(path, at, &fields);
                self.report(Some(TypeError::Field { message, hint }));
                None
            }
        }
    }

    fn comprehension(&mut self, each: &ComprehensionExpr) -> Schema<'s> {
        let list = self.of(&each.iter_range);
        self.report(operands::range((&each.iter_range, list.as_deref())));
        self.bound.push((each.iter_var.clone(), items_of(&list)));
        let gives = match Shape::of(each) {
            Shape::Append { guard, item } => {
                guard.into_iter().for_each(|guard| self.condition(guard));
                match self.of(item) {
                    // `filter` keeps the type of its list.
                    Some(Cow::Borrowed(item))
                        if list
                            .as_deref()
                            .is_some_and(|list| std::ptr::eq(&list["items"], item)) =>
                    {
                        list
                    }
                    Some(item) => Some(Cow::Owned(list_of(item.into_owned()))),
                    None => of_type("array"),
                }
            }
            Shape::Fold { operand: inner, .. } | Shape::Count { condition: inner } => {
                self.condition(inner);
                of_type("boolean")
            }
            Shape::Unknown => None,
        };
        self.bound.pop();
        gives
    }

    fn condition(&mut self, node: &IdedExpr) {
        let gives = self.of(node);
        self.report(operands::condition((node, gives.as_deref())));
    }

    fn call(&mut self, call: &CallExpr) -> Schema<'s> {
        let nodes: Vec<&IdedExpr> = call.target.as_deref().into_iter().chain(&call.args).collect();
        let given: Vec<Schema<'s>> = nodes.iter().map(|node| self.of(node)).collect();
        let sides: Vec<TypedOperand<'_>> = nodes
            .iter()
            .copied()
            .zip(given.iter().map(Option::as_deref))
            .collect();
        self.report(operands::mistake(&call.func_name, &sides));
        let first = || given.first().cloned().flatten();
        match (call.func_name.as_str(), nodes.as_slice()) {
            (
                operator @ (operators::EQUALS
                | operators::NOT_EQUALS
                | operators::GREATER_EQUALS
                | operators::LESS_EQUALS
                | operators::GREATER
                | operators::LESS),
                [_, _],
            ) => {
                let has_order = ![operators::EQUALS, operators::NOT_EQUALS].contains(&operator);
                self.compare(sides[0], sides[1], has_order);
                of_type("boolean")
            }
            (operators::IN, [_, _]) => {
                self.contained(sides[0], sides[1]);
                of_type("boolean")
            }
            (
                operators::LOGICAL_AND
                | operators::LOGICAL_OR
                | operators::LOGICAL_NOT
                | "bool"
                | "contains"
                | "endsWith"
                | "matches"
                | "containsIP"
                | "startsWith",
                _,
            ) => of_type("boolean"),
            ("join" | "lowerAscii" | "string" | "toText" | "trim" | "upperAscii", _) => of_type("string"),
            (
                "base64" | "base64url" | "replace" | "sha256" | "substring" | "toJson" | "truncate"
                | "urlEncode",
                _,
            ) => of_type("string"),
            ("chunks" | "keys" | "paths", _) => of_type("array"),
            ("pick", [_, names]) => {
                if let Expr::List(names) = &names.expr {
                    for name in &names.elements {
                        if let Expr::Literal(LiteralValue::String(name)) = &name.expr {
                            self.followed(items_of(&first()), &["entry".to_owned(), name.inner().to_owned()]);
                        }
                    }
                }
                of_type("array")
            }
            ("groupBy", _) => {
                let or_any = |schema: Schema<'s>| schema.map_or_else(|| json!({}), Cow::into_owned);
                let fields =
                    json!({"key": or_any(given.get(1).and_then(items_of)), "items": or_any(first())});
                let group = json!({"type": "object", "properties": fields, "additionalProperties": false});
                Some(Cow::Owned(list_of(group)))
            }
            ("merge", _) => of_type("object"),
            ("except", [_, _]) => {
                let (items, others) = (items_of(&given[0]), items_of(&given[1]));
                self.report(texts_among_maps(items.as_deref(), others.as_deref()));
                self.report(texts_among_maps(others.as_deref(), items.as_deref()));
                first().or_else(|| of_type("array"))
            }
            ("distinct" | "sort" | "take", _) => first().or_else(|| of_type("array")),
            ("flatten", _) => {
                let items = given.first().and_then(items_of);
                match items.as_deref().and_then(types) {
                    Some(types) if types.iter().eq(["array"]) => items,
                    // Items that are not lists stay unchanged.
                    Some(types) if !types.contains("array") => first(),
                    _ => of_type("array"),
                }
            }
            ("min" | "max", _) => given.first().and_then(items_of),
            ("hosts" | "missed" | "split", _) => Some(Cow::Owned(list_of(json!({"type": "string"})))),
            ("int" | "size" | "unixMillis", _) => of_type("integer"),
            (name, _) if super::time::is_accessor(name) => of_type("integer"),
            ("double", _) => of_type("number"),
            ("timestamp" | "fromUnixMillis", _) => of_type("timestamp"),
            ("duration", _) => of_type("duration"),
            (operators::NEGATE, _) => first(),
            (operators::INDEX, _) => given.first().and_then(items_of),
            (
                operator @ (operators::ADD
                | operators::SUBSTRACT
                | operators::MULTIPLY
                | operators::DIVIDE
                | operators::MODULO),
                [left, right],
            ) => {
                if operator == operators::DIVIDE {
                    self.share(left, right);
                }
                let of = |n: usize| given[n].as_deref().and_then(types);
                let gives = operands::result(operator, &of(0)?, &of(1)?);
                (!gives.is_empty()).then(|| Cow::Owned(json!({"type": gives})))
            }
            (operators::CONDITIONAL, _) => {
                let of = |n: usize| given.get(n)?.as_deref().and_then(types);
                let mut either = of(1)?;
                either.extend(of(2)?);
                Some(Cow::Owned(json!({"type": either})))
            }
            _ => None,
        }
    }

    /// Reports operands that can never be equal, or that cannot be ordered.
    fn compare(&mut self, left: TypedOperand<'_>, right: TypedOperand<'_>, has_order: bool) {
        let is_reported = matches!(self.mistakes.last(), Some(TypeError::Share { .. }));
        let is_share =
            |one: TypedOperand<'_>, other: TypedOperand<'_>| is_fraction(one.0) && is_quotient(other);
        if !is_reported && (is_share(left, right) || is_share(right, left)) {
            self.mistakes.push(TypeError::Share {
                message: "integer division drops the fraction, but its result is compared with a fraction"
                    .to_owned(),
                hint: "multiply instead, as in `a * 10 > b`, or write `double(a) / b`".to_owned(),
            });
        }
        let (Some(one), Some(other)) = (left.1.and_then(types), right.1.and_then(types)) else {
            return;
        };
        let is_text = one.contains("string") && other.contains("string");
        if has_order && is_text {
            return self
                .report(lexical_order_mistake(left, right).or_else(|| lexical_order_mistake(right, left)));
        }
        // Any value can be compared with null.
        let is_null = |types: &BTreeSet<String>| types.iter().all(|of| of == "null");
        let is_asked = !has_order && (is_null(&one) || is_null(&other));
        let number = |types: &BTreeSet<String>| types.contains("integer") || types.contains("number");
        let ordered = |of: &&String| !has_order || !matches!(of.as_str(), "null" | "array" | "object");
        if is_asked || (number(&one) && number(&other)) || one.intersection(&other).any(|of| ordered(&of)) {
            return self.compare_texts(left, right);
        }
        let (one_is, other_is) = (described(left.0, &one), described(right.0, &other));
        let message = match has_order {
            true => format!("cannot order {one_is} and {other_is}"),
            false => format!("{one_is} and {other_is} are never equal"),
        };
        let hint = convert((left.0, &one), (right.0, &other))
            .or_else(|| convert((right.0, &other), (left.0, &one)))
            .unwrap_or_else(|| "compare two values of one type".to_owned());
        self.report(Some(TypeError::Comparison { message, hint }));
    }

    /// Reports a string literal that the other operand can never equal.
    fn compare_texts(&mut self, left: TypedOperand<'_>, right: TypedOperand<'_>) {
        for ((node, of), (_, written)) in [(left, right), (right, left)] {
            let names = of.and_then(|of| of.get("enum")).and_then(Value::as_array);
            let written = written.and_then(|written| written.get("const"));
            let (Some(names), Some(Value::String(written))) = (names, written) else {
                continue;
            };
            if !names.iter().any(|name| name == written) {
                let texts = names.iter().filter_map(Value::as_str);
                let is_typo = nearest::nearest(written, texts.clone()).is_some();
                // Authors compare with values that no rule sets yet, so only likely typos are reported.
                let is_chosen = of.is_some_and(|of| of.get("chosen").is_some());
                if is_chosen && (written.is_empty() || !is_typo) {
                    continue;
                }
                let value = name_of(node).map_or("this".to_owned(), |name| format!("`{name}`"));
                self.report(Some(TypeError::UnknownText {
                    message: format!("{value} is never \"{written}\""),
                    hint: nearest::hint(written, texts),
                    is_typo,
                }));
            }
        }
    }

    fn contained(&mut self, item: TypedOperand<'_>, container: TypedOperand<'_>) {
        if let Expr::List(list) = &container.0.expr {
            let before = self.mistakes.len();
            for element in &list.elements {
                let of = self.of(element);
                self.compare(item, (element, of.as_deref()), false);
            }
            // An extra word in the list is harmless, unless it is a typo.
            let is_harmless =
                |mistake: &TypeError| matches!(mistake, TypeError::UnknownText { is_typo: false, .. });
            if self.mistakes.len() - before < list.elements.len() {
                let reported = self.mistakes.split_off(before);
                self.mistakes
                    .extend(reported.into_iter().filter(|mistake| !is_harmless(mistake)));
            }
            if has_mixed_literals(&list.elements) {
                for mistake in &mut self.mistakes[before..] {
                    if let TypeError::Comparison { message, .. } | TypeError::UnknownText { message, .. } =
                        mistake
                    {
                        message.insert_str(0, "`in` does not take a list of mixed types: ");
                    }
                }
            }
            return;
        }
        // Only the entries of all hosts are checked, because published playbooks may search other lists in vain.
        let entries = container.1.map(|list| &list["items"]);
        let is_entry = |entry: &&Value| {
            ["host", "labels"]
                .iter()
                .all(|field| entry["properties"].get(field).is_some())
        };
        self.report(texts_among_maps(item.1, entries.filter(is_entry)));
        let Some(types) = container.1.and_then(types) else {
            return;
        };
        if !types
            .iter()
            .any(|of| matches!(of.as_str(), "array" | "object" | "null"))
        {
            self.mistakes.push(TypeError::Comparison {
                message: format!(
                    "{}: `in` expects a list or a map",
                    described(container.0, &types)
                ),
                hint: "for a text use `text.contains(\"part\")`; for a network use `network.containsIP(address)`"
                    .to_owned(),
            });
        }
    }

    /// `failed / total` is 0 until all have failed.
    fn share(&mut self, part: &IdedExpr, whole: &IdedExpr) {
        let is_whole = name_of(whole).is_some_and(|name| name == "total")
            && (self.read)(&["total".to_owned()]).is_some();
        if is_whole && is_count(part) {
            let part = name_of(part).unwrap_or_else(|| "(failed + unknown)".to_owned());
            self.mistakes.push(TypeError::Share {
                message: format!(
                    "`{part} / total` is an integer division: it is 0 until the count reaches the total"
                ),
                hint: format!("for more than a tenth, write `{part} * 10 > total`"),
            });
        }
    }
}

/// An operand and its schema.
pub(super) type TypedOperand<'a> = (&'a IdedExpr, Option<&'a Value>);

/// The mistake of seeking a text in a list of maps.
fn texts_among_maps(text: Option<&Value>, map: Option<&Value>) -> Option<TypeError> {
    let is = |schema: Option<&Value>, name: &str| {
        schema
            .and_then(types)
            .is_some_and(|types| types.iter().eq([name]))
    };
    (is(text, "string") && is(map, "object")).then(|| TypeError::Comparison {
        message: "a text and a map are never equal".to_owned(),
        hint: super::lists::ENTRIES_HINT.to_owned(),
    })
}

/// Counts of tasks, or their sum.
fn is_count(node: &IdedExpr) -> bool {
    match &node.expr {
        Expr::Ident(name) => ["failed", "ok", "unknown"].contains(&name.as_str()),
        Expr::Call(call) => call.func_name == operators::ADD && call.args.iter().all(is_count),
        _ => false,
    }
}

fn is_fraction(node: &IdedExpr) -> bool {
    matches!(&node.expr, Expr::Literal(LiteralValue::Double(number)) if number.inner().fract() != 0.0)
}

fn is_quotient((node, of): TypedOperand<'_>) -> bool {
    matches!(&node.expr, Expr::Call(call) if call.func_name == operators::DIVIDE)
        && of
            .and_then(types)
            .is_some_and(|types| types.iter().eq(["integer"]))
}

/// The source text of a simple node.
pub fn name_of(node: &IdedExpr) -> Option<String> {
    match &node.expr {
        Expr::Literal(LiteralValue::String(text)) => Some(format!("\"{}\"", text.inner())),
        Expr::Literal(LiteralValue::Int(number)) => Some(number.inner().to_string()),
        Expr::Literal(LiteralValue::Double(number)) => Some(number.inner().to_string()),
        Expr::Ident(name) => Some(name.clone()),
        Expr::Select(select) if !select.test => {
            Some(name_of(&select.operand)? + &field_accessor(&select.field))
        }
        Expr::Call(call) if call.func_name == operators::INDEX => match call.args.as_slice() {
            [operand, index] => Some(format!("{}[{}]", name_of(operand)?, name_of(index)?)),
            _ => None,
        },
        _ => None,
    }
}

pub(super) fn described(node: &IdedExpr, types: &BTreeSet<String>) -> String {
    let words = in_words(types);
    name_of(node).map_or(words.clone(), |name| format!("`{name}` ({words})"))
}

/// "`inputs.name` is text".
pub(super) fn describe_operand(node: &IdedExpr, types: &BTreeSet<String>) -> String {
    let name = name_of(node).map_or("this".to_owned(), |name| format!("`{name}`"));
    format!("{name} is {}", in_words(types))
}

/// Finds a duration or timestamp that is ordered as text, where "5m" is greater than "30m".
fn lexical_order_mistake((node, of): TypedOperand<'_>, other: TypedOperand<'_>) -> Option<TypeError> {
    let of = of.filter(|of| of.get("ordered").is_none())?;
    let by = of.get("format")?.as_str()?;
    let name = |node| name_of(node).unwrap_or_else(|| "...".to_owned());
    let (one, other) = (name(node), name(other.0));
    Some(TypeError::Comparison {
        message: format!("`{one}` is a {by} as text, so it is compared alphabetically"),
        hint: format!("compare `{by}({one})` with `{by}({other})`"),
    })
}

/// A hint to convert a text to the type of the other operand.
pub(super) fn convert(
    text: (&IdedExpr, &BTreeSet<String>),
    other: (&IdedExpr, &BTreeSet<String>),
) -> Option<String> {
    let ((node, types), (_, wanted)) = (text, other);
    if !types.contains("string") {
        return None;
    }
    let by = match wanted.first()?.as_str() {
        "integer" => "int",
        "number" => "double",
        "timestamp" => "timestamp",
        "duration" => "duration",
        _ => return None,
    };
    let is_number = matches!(by, "int" | "double");
    match &node.expr {
        Expr::Literal(LiteralValue::String(text)) if is_number => {
            let is_one = text.inner().parse::<f64>().is_ok_and(f64::is_finite);
            is_one.then(|| format!("write {} without its quotes", text.inner()))
        }
        _ => Some(format!("write `{by}({})`", name_of(node)?)),
    }
}
