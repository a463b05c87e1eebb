//! The condition of an event search, and its parts that read a single field.
//!
//! An index can test such a part once for each distinct value of the field. Parts only rule events out: the whole
//! condition decides about the others.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

use cel::common::ast::{CallExpr, EntryExpr, Expr, IdedExpr, operators};
use serde_json::Value;

use super::aliases::ValueSource;
use super::machine;
use super::meter::Meter;
use super::program::{Parsed, parse, path_of};
use super::typed::{ReadAs, respelled};
use super::value::Cel;
use super::{ErrorKind, Fact, HostAliases, STEPS_MAX, Scope, Shared, reads, truth};

/// A longer list is not worth looking for text by text.
const TEXTS_MAX: usize = 32;

/// A condition over `event`, with `inputs` and `config` bound.
pub struct Condition {
    parsed: Parsed,
    scope: Scope<'static>,
}

/// What an event must satisfy for a condition to hold.
pub enum Requirement<'a> {
    /// All of these. An empty list requires nothing.
    All(Vec<Requirement<'a>>),
    /// At least one of these.
    Any(Vec<Requirement<'a>>),
    /// A test of one field.
    Field(FieldTest<'a>),
}

/// A part of a condition that reads one field of the event.
pub struct FieldTest<'a> {
    /// The names that lead from the event to the field.
    pub path: Vec<String>,
    /// The part holds only if the field, or a string within it, is exactly one of these. None: there is no such list.
    pub texts: Option<Vec<String>>,
    condition: &'a Condition,
    node: &'a IdedExpr,
    shortcut: Option<Shortcut>,
}

/// Common tests, which rule values out without the evaluator.
enum Shortcut {
    /// The field equals one of these, as JSON.
    OneOf(BTreeSet<String>),
    /// The field contains one of these texts.
    Contains(Vec<String>),
    /// The field does not compare to the number in this way.
    Not(Ordering, i64),
}

impl Condition {
    /// Checks the syntax and the names of a condition.
    pub fn check(source: &str) -> Result<Parsed, String> {
        let parsed = parse(source).map_err(|error| error.message)?;
        let is_unknown = |name: &&String| !["event", "inputs", "config"].contains(&name.as_str());
        match parsed.names.iter().find(is_unknown) {
            Some(name) => Err(format!(
                "unknown name `{name}`: the condition can read `event`, `inputs` and `config`; put text in quotes"
            )),
            None => Ok(parsed),
        }
    }

    /// Compiles a condition.
    ///
    /// # Errors
    /// The condition is invalid, or reads an input or a constant that does not exist.
    pub fn new(source: &str, inputs: &Value, config: &Value) -> Result<Condition, String> {
        let parsed = Condition::check(source)?;
        let mut missing = None;
        reads(&parsed, &mut |path, known| {
            let root = match path[0].as_str() {
                "inputs" => inputs,
                "config" => config,
                _ => return,
            };
            let is_absent = |length: &usize| {
                path[1..*length]
                    .iter()
                    .try_fold(root, |value, name| value.get(name))
                    .is_none()
            };
            if let Some(length) = (2..=path.len()).find(is_absent)
                && !known.contains(&Fact::There(path[..length].to_vec()))
            {
                missing = Some(path[..length].join("."));
            }
        });
        if let Some(path) = missing {
            return Err(format!("there is no `{path}`"));
        }
        let mut scope = Scope::new();
        scope.bind("inputs", inputs);
        scope.bind("config", config);
        Ok(Condition { parsed, scope })
    }

    /// The texts that the condition compares with a device's host name. None: they depend on the event.
    pub fn host_names(&self) -> Option<BTreeSet<String>> {
        let (mut names, mut nodes) = (BTreeSet::new(), vec![self.parsed.program.expression()]);
        while let Some(node) = nodes.pop() {
            if let Expr::Call(call) = &node.expr
                && self.compares_device(node.id)
            {
                // An operand that reads the event or a variable has no value here.
                let value = |operand| machine::run_part(&self.parsed, operand, &self.scope).ok();
                collect_texts(&call.args.iter().find_map(value)?, &mut names);
            }
            push_children(node, &mut nodes);
        }
        Some(names)
    }

    fn compares_device(&self, call: u64) -> bool {
        let operands = self.parsed.device_comparisons.get(&call);
        operands.is_some_and(|operands| operands.contains(&ValueSource::Device))
    }

    /// Adds the agents of [`Condition::host_names`], or else all agents.
    pub fn add_aliases(&mut self, aliases: &Arc<HostAliases>) {
        self.scope.add_aliases(aliases);
    }

    /// Whether the condition holds. An event that lacks a needed field does not match.
    ///
    /// # Errors
    /// The evaluation failed for any other reason.
    pub fn holds(&self, event: &Value) -> Result<bool, String> {
        self.test(self.parsed.program.expression(), &Shared::new(event))
    }

    /// Splits the condition at `&&` and `||`.
    pub fn requirement(&self) -> Requirement<'_> {
        self.requirement_of(self.parsed.program.expression())
    }

    fn test(&self, node: &IdedExpr, event: &Shared) -> Result<bool, String> {
        let mut scope = self.scope.child();
        scope.bind_shared("event", event);
        match machine::run_part(&self.parsed, node, &scope).and_then(truth) {
            Err(failure) if failure.kind == ErrorKind::MissingField => Ok(false),
            tested => tested.map_err(|failure| failure.reason),
        }
    }

    fn requirement_of<'a>(&'a self, node: &'a IdedExpr) -> Requirement<'a> {
        let mut shortcut = None;
        if let Expr::Call(call) = &node.expr {
            let parts = || call.args.iter().map(|part| self.requirement_of(part)).collect();
            match call.func_name.as_str() {
                operators::LOGICAL_AND => return Requirement::all(parts()),
                operators::LOGICAL_OR => return Requirement::Any(parts()),
                _ => shortcut = self.shortcut(node.id, call),
            }
        }
        let mut paths = fields_read(node);
        match paths.pop_first() {
            Some(path) if paths.is_empty() && !path.is_empty() => Requirement::Field(FieldTest {
                path,
                texts: self.required_texts(node),
                condition: self,
                node,
                shortcut,
            }),
            _ => Requirement::All(Vec::new()),
        }
    }

    /// Recognises a call between a field and a value that is the same for all events.
    fn shortcut(&self, id: u64, call: &CallExpr) -> Option<Shortcut> {
        let operands: Vec<_> = call.target.as_deref().into_iter().chain(&call.args).collect();
        let (operator, [left, right]) = (call.func_name.as_str(), *operands.as_array()?);
        let (other, side) = match (is_field(left), is_field(right)) {
            (true, false) => (right, 1),
            (false, true) if operator == operators::EQUALS => (left, 0),
            _ => return None,
        };
        let read_as = self.parsed.typed.get(&id).copied().unwrap_or_default();
        if read_as[1 - side].is_some_and(|read| read != ReadAs::Mailbox) || !fields_read(other).is_empty() {
            return None;
        }
        let one_of = |values: &[Cel]| {
            let mut spellings = BTreeSet::new();
            for value in values {
                if !matches!(value, Cel::Text(_) | Cel::Int(_) | Cel::Bool(_)) {
                    return None;
                }
                let canonical = respelled(value, read_as[side], &mut Meter::new(STEPS_MAX)).ok()?;
                for spelling in canonical.iter().chain([value]) {
                    spellings.insert(spelling.to_json().ok()?.to_string());
                }
            }
            if self.compares_device(id) {
                spellings.extend(self.other_host_names(values));
            }
            Some(Shortcut::OneOf(spellings))
        };
        match (
            operator,
            machine::run_part(&self.parsed, other, &self.scope).ok()?,
        ) {
            (operators::EQUALS, value) => one_of(&[value]),
            (operators::IN, Cel::List(values)) => one_of(&values),
            (operators::GREATER | operators::GREATER_EQUALS, Cel::Int(bound)) => {
                Some(Shortcut::Not(Ordering::Less, bound))
            }
            (operators::LESS | operators::LESS_EQUALS, Cel::Int(bound)) => {
                Some(Shortcut::Not(Ordering::Greater, bound))
            }
            ("contains" | "startsWith" | "endsWith", Cel::Text(part)) => {
                let lower_case = read_as[side].map(|_| part.to_ascii_lowercase());
                Some(Shortcut::Contains(
                    lower_case.into_iter().chain([part.to_string()]).collect(),
                ))
            }
            _ => None,
        }
    }

    /// See [`FieldTest::texts`]. It recognises `==` and `in` where the event's side is compared as it is written.
    fn required_texts(&self, node: &IdedExpr) -> Option<Vec<String>> {
        let Expr::Call(call) = &node.expr else { return None };
        let side = match (call.func_name.as_str(), call.args.as_slice()) {
            (operators::EQUALS | operators::IN, [left, _]) if is_event_value(left) => 1,
            (operators::EQUALS, [_, right]) if is_event_value(right) => 0,
            _ => return None,
        };
        let read_as = self.parsed.typed.get(&node.id).copied().unwrap_or_default();
        if read_as[1 - side].is_some() || !fields_read(&call.args[side]).is_empty() {
            return None;
        }
        let other = machine::run_part(&self.parsed, &call.args[side], &self.scope).ok()?;
        let values = match (call.func_name.as_str(), &other) {
            (operators::EQUALS, value) => std::slice::from_ref(value),
            (_, Cel::List(values)) if values.len() <= TEXTS_MAX => &values[..],
            _ => return None,
        };
        let mut texts = Vec::new();
        for value in values {
            let canonical = respelled(value, read_as[side], &mut Meter::new(STEPS_MAX)).ok()?;
            for spelling in canonical.iter().chain([value]) {
                match spelling {
                    // An agent has other names too.
                    Cel::Text(text) if self.scope.host(text).is_none() => texts.push(text.to_string()),
                    _ => return None,
                }
            }
        }
        Some(texts)
    }

    /// All known names of the agents that these values name, as JSON.
    fn other_host_names(&self, values: &[Cel]) -> Vec<String> {
        let agent = |value: &Cel| match value {
            Cel::Text(name) => Some(self.scope.host(name)?.id),
            _ => None,
        };
        let ids = values.iter().filter_map(agent).collect();
        let names = self
            .scope
            .aliases
            .iter()
            .flat_map(|aliases| aliases.names_of(&ids));
        names.map(|name| Value::from(name).to_string()).collect()
    }
}

impl<'a> Requirement<'a> {
    /// Puts cheap tests first, so that the evaluator sees only the events that pass them.
    fn all(parts: Vec<Requirement<'a>>) -> Requirement<'a> {
        let mut flat = Vec::new();
        for part in parts {
            match part {
                Requirement::All(inner) => flat.extend(inner),
                other => flat.push(other),
            }
        }
        flat.sort_by_key(|part| !matches!(part, Requirement::Field(test) if test.shortcut.is_some()));
        Requirement::All(flat)
    }
}

impl FieldTest<'_> {
    /// False only if the part does not hold for this JSON value of the field. None: the event lacks the field.
    pub fn may_hold(&self, json: Option<&str>) -> bool {
        let event = match json {
            None => Shared::map([]),
            Some(json) => {
                if let Some(verdict) = self.may_hold_unparsed(json) {
                    return verdict;
                }
                let Ok(value) = serde_json::from_str(json) else {
                    return true;
                };
                self.path.iter().rfold(Shared::new(&value), |inner, name| {
                    Shared::map([(name.as_str(), inner)])
                })
            }
        };
        self.condition.test(self.node, &event) != Ok(false)
    }

    /// The texts, integers and booleans that the field may equal, if the part is such a comparison.
    pub fn values(&self) -> Option<Vec<Value>> {
        let Some(Shortcut::OneOf(values)) = &self.shortcut else {
            return None;
        };
        values
            .iter()
            .map(|json| serde_json::from_str(json).ok())
            .collect()
    }

    /// Decides about integers and texts without escapes, which have only one spelling in JSON.
    fn may_hold_unparsed(&self, json: &str) -> Option<bool> {
        let text = json
            .strip_prefix('"')
            .and_then(|rest| rest.strip_suffix('"'))
            .filter(|text| !text.contains('\\'));
        // A mail address with a display name is also tested without it.
        if text.is_some_and(|text| text.contains('@') && crate::ocsf::has_display_name(text)) {
            return None;
        }
        // The names of an agent whose domain is not known cannot be listed.
        if text.is_some_and(|text| self.condition.scope.host(text).is_some()) {
            return None;
        }
        match &self.shortcut {
            Some(Shortcut::OneOf(values)) => {
                (text.is_some() || json.parse::<u64>().is_ok()).then(|| values.contains(json))
            }
            Some(Shortcut::Contains(parts)) => {
                let text = text?;
                parts
                    .iter()
                    .all(|part| !text.contains(part.as_str()))
                    .then_some(false)
            }
            Some(Shortcut::Not(order, bound)) => {
                (json.parse::<i64>().ok()?.cmp(bound) == *order).then_some(false)
            }
            None if let Some(texts) = &self.texts => {
                let may_occur = json.contains('\\') || texts.iter().any(|text| json.contains(text.as_str()));
                (!may_occur).then_some(false)
            }
            None => match &self.node.expr {
                Expr::Call(call) if call.target.as_deref().is_some_and(is_field) => {
                    Some(self.condition.parsed.patterns.get(&self.node.id)?.is_match(text?))
                }
                _ => None,
            },
        }
    }
}

/// Whether a node is `event.a.b`, outside of `has`.
fn is_field(node: &IdedExpr) -> bool {
    matches!(&node.expr, Expr::Select(select) if !select.test)
        && path_of(node).is_some_and(|(_, path)| path[0] == "event")
}

/// Whether a node gives a value of the event unchanged: `event.a.b`, or `coalesce(event.a[0].b)`.
fn is_event_value(node: &IdedExpr) -> bool {
    let mut node = match &node.expr {
        Expr::Call(call) if call.func_name == "coalesce" && call.target.is_none() && call.args.len() == 1 => {
            &call.args[0]
        }
        // Without `coalesce` an index can fail, and a search must report that.
        _ => return is_field(node),
    };
    loop {
        node = match &node.expr {
            Expr::Ident(name) => return name == "event",
            Expr::Select(select) if !select.test => &select.operand,
            Expr::Call(call)
                if call.func_name == operators::INDEX && matches!(call.args[1].expr, Expr::Literal(_)) =>
            {
                &call.args[0]
            }
            _ => return false,
        };
    }
}

/// The paths below `event` that a node reads. The empty path is the whole event.
fn fields_read(node: &IdedExpr) -> BTreeSet<Vec<String>> {
    let (mut paths, mut nodes) = (BTreeSet::new(), vec![node]);
    while let Some(node) = nodes.pop() {
        if let Some((_, path)) = path_of(node) {
            paths.extend((path[0] == "event").then(|| path[1..].to_vec()));
            continue;
        }
        push_children(node, &mut nodes);
    }
    paths
}

pub(super) fn push_children<'a>(node: &'a IdedExpr, nodes: &mut Vec<&'a IdedExpr>) {
    match &node.expr {
        Expr::Call(call) => nodes.extend(call.target.as_deref().into_iter().chain(&call.args)),
        Expr::Comprehension(each) => nodes.extend([
            &each.iter_range,
            &each.accu_init,
            &each.loop_cond,
            &each.loop_step,
            &each.result,
        ]),
        Expr::List(list) => nodes.extend(&list.elements),
        Expr::Map(map) => {
            for entry in &map.entries {
                if let EntryExpr::MapEntry(entry) = &entry.expr {
                    nodes.extend([&entry.key, &entry.value]);
                }
            }
        }
        Expr::Select(select) => nodes.push(&select.operand),
        Expr::Struct(_) | Expr::Unspecified | Expr::Ident(_) | Expr::Literal(_) => {}
    }
}

/// Adds a text, the texts of a list, or the keys of a map.
fn collect_texts(value: &Cel, texts: &mut BTreeSet<String>) {
    match value {
        Cel::Text(text) => texts.extend([values::refang(text).into_owned()]),
        Cel::List(items) => items.iter().for_each(|item| collect_texts(item, texts)),
        Cel::Map(entries) => texts.extend(entries.keys().map(|key| values::refang(key).into_owned())),
        _ => {}
    }
}
