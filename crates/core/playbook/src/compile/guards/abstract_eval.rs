//! Evaluates an expression abstractly, assuming one end of a step, to find errors and false conditions.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use cel::common::ast::{CallExpr, ComprehensionExpr, EntryExpr, Expr, IdedExpr, LiteralValue, operators};
use expr::eval::Parsed;
use serde_json::Value as Json;

use crate::manifest::Template;

/// An assumed end of a step.
pub(super) struct End<'a> {
    pub step: &'a str,
    /// The step's status.
    pub status: &'static str,
    /// The status of one of its tasks. None: the step has no tasks.
    pub task: Option<&'static str>,
    /// All other tasks have the same status.
    pub all_alike: bool,
    /// The path of the list that provides the step's items or hosts. Its length bounds the number of tasks.
    pub over: Option<Vec<&'a str>>,
    /// Whether the list in `over` was empty.
    pub is_empty: bool,
    /// The fields of the output, if they are assumed.
    pub output: Option<BTreeMap<&'a str, Value<'a>>>,
    /// The step has no output. With `task`, only the task on the reader's host has none.
    pub is_lost: bool,
    /// The task was skipped, so it has no error and no start time.
    pub never_began: bool,
    /// All tasks succeeded, so `failed` and `unknown` are empty.
    pub is_clean: bool,
}

/// The item variable of a `foreach`, and its list.
pub(super) type Item<'a> = Option<(&'a str, &'a Parsed)>;

/// Whether the expression always reads a missing value.
pub(super) fn fails(parsed: &Parsed) -> bool {
    End::of("", None).breaks(parsed, None)
}

/// Whether the condition is always true.
pub(super) fn holds(condition: &Parsed) -> bool {
    End::of("", None).contradicts(condition, false, None)
}

impl<'a> End<'a> {
    /// The end of a successful step without tasks.
    pub fn of(step: &'a str, output: Option<BTreeMap<&'a str, Value<'a>>>) -> End<'a> {
        End {
            step,
            status: "succeeded",
            task: None,
            all_alike: false,
            over: None,
            is_empty: false,
            output,
            is_lost: false,
            never_began: false,
            is_clean: false,
        }
    }

    /// The end of a step without output. With `is_here`, of its task on the reader's host.
    pub(crate) fn without_output(step: &'a str, ended: &'static str, is_here: bool) -> End<'a> {
        End {
            status: ended,
            task: is_here.then_some(ended),
            is_lost: true,
            ..End::of(step, None)
        }
    }
}

impl End<'_> {
    /// Whether the expression reads a missing value after this end.
    pub fn breaks(&self, parsed: &Parsed, item: Item<'_>) -> bool {
        let mut walk = Walk::new(self, item);
        walk.of(parsed.program.expression());
        walk.fails
    }

    /// Whether the list is empty after this end.
    pub(crate) fn empties(&self, list: &Parsed) -> bool {
        Walk::new(self, None).of(list.program.expression()) == EmptyList
    }

    /// Whether the condition cannot evaluate to `gave` after this end.
    pub fn contradicts(&self, condition: &Parsed, gave: bool, item: Item<'_>) -> bool {
        Walk::new(self, item).of(condition.program.expression()) == Value::Truth(!gave)
    }
}

/// An abstract value.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Value<'a> {
    Any,
    Null,
    /// Not null, and no more is known.
    Something,
    Truth(bool),
    Text(&'a str),
    /// An integer in this inclusive range.
    Number(i64, i64),
    /// The task.
    Task,
    EmptyList,
    /// A list that contains (true) or may contain (false) this item.
    List(Box<Value<'a>>, bool),
    /// A map with exactly these fields.
    Map(BTreeMap<&'a str, Value<'a>>),
}

use Value::{Any, EmptyList, List, Map, Null, Number, Something, Task, Text, Truth};

struct Walk<'a> {
    end: &'a End<'a>,
    /// The variables of the enclosing scopes.
    bound: Vec<(&'a str, Value<'a>)>,
    fails: bool,
}

impl<'a> Walk<'a> {
    fn new(end: &'a End<'a>, item: Item<'a>) -> Walk<'a> {
        let mut walk = Walk {
            end,
            bound: Vec::new(),
            fails: false,
        };
        if let Some((name, list)) = item {
            let item = match walk.of(list.program.expression()) {
                List(item, _) => *item,
                _ => Any,
            };
            walk.bound.push((name, item));
            // The list's expression is checked separately.
            walk.fails = false;
        }
        walk
    }

    fn of(&mut self, node: &'a IdedExpr) -> Value<'a> {
        if let Some(value) = path_of(node).and_then(|path| self.read(&path)) {
            return value;
        }
        match &node.expr {
            Expr::Literal(literal) => match literal {
                LiteralValue::Null => Null,
                LiteralValue::Boolean(value) => Truth(*value.inner()),
                LiteralValue::String(text) => Text(text.inner()),
                LiteralValue::Int(number) => Number(*number.inner(), *number.inner()),
                _ => Any,
            },
            Expr::Ident(name) => {
                let bound = self.bound.iter().rev().find(|(bound, _)| bound == name);
                bound.map_or(Any, |(_, value)| value.clone())
            }
            Expr::Select(select) if select.test => self.has(&select.operand, &select.field),
            Expr::Select(select) => {
                let operand = self.of(&select.operand);
                self.field(operand, &select.field)
            }
            Expr::List(list) => {
                let items = list
                    .elements
                    .iter()
                    .map(|item| List(Box::new(self.of(item)), true));
                items.reduce(joined).unwrap_or(EmptyList)
            }
            Expr::Map(map) => {
                let mut fields = Some(BTreeMap::new());
                for entry in &map.entries {
                    let EntryExpr::MapEntry(entry) = &entry.expr else {
                        continue;
                    };
                    let value = self.of(&entry.value);
                    match (self.of(&entry.key), &mut fields) {
                        (Text(name), Some(fields)) => {
                            fields.insert(name, value);
                        }
                        _ => fields = None,
                    }
                }
                fields.map_or(Any, Map)
            }
            Expr::Call(call) => self.call(call),
            Expr::Comprehension(each) => self.comprehension(each),
            Expr::Struct(_) | Expr::Unspecified => Any,
        }
    }

    /// The assumed value at this path, if any.
    fn read(&self, path: &[&str]) -> Option<Value<'a>> {
        if self.end.is_empty && self.end.over.as_deref() == Some(path) {
            return Some(EmptyList);
        }
        let field = match path {
            ["steps", step, field] if *step == self.end.step => *field,
            _ => return None,
        };
        Some(match (field, self.end.task) {
            ("failed" | "unknown", _) if self.end.is_clean => EmptyList,
            ("items" | "ok", _) if self.end.is_clean => List(Box::new(Task), true),
            ("status", _) if self.end.is_clean => Text(self.end.status),
            _ if self.end.is_clean => Any,
            ("output", None) if self.end.is_lost => Null,
            ("here", Some(_)) if self.end.is_lost => Task,
            ("status", Some(_)) if self.end.is_lost => Any,
            ("output", _) => self.end.output.clone().map_or(Any, Map),
            ("status", _) => Text(self.end.status),
            ("items", Some(_)) | ("failed", Some("failed" | "expired")) | ("unknown", Some("unknown")) => {
                List(Box::new(Task), true)
            }
            ("items" | "ok" | "failed" | "unknown", None) => EmptyList,
            ("ok", Some(_)) if self.end.all_alike => EmptyList,
            ("failed", Some("unknown" | "skipped")) if self.end.all_alike && self.end.status != "failed" => {
                EmptyList
            }
            ("unknown", Some("failed" | "expired" | "skipped"))
                if self.end.all_alike && self.end.status != "unknown" =>
            {
                EmptyList
            }
            _ => Any,
        })
    }

    fn failed(&mut self) -> Value<'a> {
        self.fails = true;
        Any
    }

    /// Whether the task has an error.
    fn went_wrong(&self) -> bool {
        matches!(self.end.task, Some("failed" | "expired" | "unknown"))
    }

    fn field(&mut self, operand: Value<'a>, name: &str) -> Value<'a> {
        match (operand, name) {
            (Task, "output") if self.end.is_clean => Any,
            (Task, "error") if self.end.is_clean => Null,
            (Task, "output") => Null,
            (Task, "status") => self.end.task.map_or(Any, Text),
            (Task, "error") if self.went_wrong() => Something,
            (Task, "error" | "started_at") if self.end.never_began => Null,
            (Task, "attempts") if self.end.never_began => Number(0, 0),
            (Null, _) => self.failed(),
            (Map(mut fields), _) => fields.remove(name).unwrap_or_else(|| self.failed()),
            _ => Any,
        }
    }

    /// `has` is false if any part of its path is missing.
    fn has(&mut self, operand: &'a IdedExpr, name: &str) -> Value<'a> {
        if let Expr::Select(select) = &operand.expr
            && !select.test
            && self.has(&select.operand, &select.field) == Truth(false)
        {
            return Truth(false);
        }
        match (self.of(operand), name) {
            (Task, "output") if self.end.is_clean => Any,
            (Task, "error") if self.end.is_clean => Truth(false),
            (Null, _) | (Task, "output") => Truth(false),
            (Map(fields), _) => match fields.get(name) {
                None | Some(Null) => Truth(false),
                Some(Any) => Any,
                Some(_) => Truth(true),
            },
            (Something, "code" | "message") => Truth(true),
            (Task, "error") if self.went_wrong() => Truth(true),
            (Task, "error") if self.end.never_began => Truth(false),
            _ => Any,
        }
    }

    fn call(&mut self, call: &'a CallExpr) -> Value<'a> {
        let nodes: Vec<&'a IdedExpr> = call.target.as_deref().into_iter().chain(&call.args).collect();
        match (call.func_name.as_str(), nodes.as_slice()) {
            (operators::LOGICAL_AND, [left, right]) => return self.logical(left, right, false),
            (operators::LOGICAL_OR, [left, right]) => return self.logical(left, right, true),
            (operators::CONDITIONAL, [condition, yes, no]) => {
                return match self.of(condition) {
                    Truth(true) => self.of(yes),
                    Truth(false) => self.of(no),
                    _ => either(self.of(yes), self.of(no)),
                };
            }
            ("coalesce", arguments) => {
                let failed = self.fails;
                // A missing field is no error here. It only passes the choice on to the next argument.
                let first = arguments.iter().find_map(|node| {
                    self.fails = false;
                    Some(self.of(node)).filter(|value| !self.fails && *value != Null)
                });
                self.fails = failed;
                return first.unwrap_or(Any);
            }
            (operators::IN, [item, container]) if let Expr::List(list) = &container.expr => {
                let item = self.of(item);
                let found = list.elements.iter().map(|one| equal(&item, &self.of(one)));
                let found: Vec<Option<bool>> = found.collect();
                return match found.contains(&Some(true)) {
                    true => Truth(true),
                    false => truth(found.iter().all(Option::is_some).then_some(false)),
                };
            }
            (operator, [left, right]) => {
                let holds = self.ok_and_all(left, right).and_then(|order| match operator {
                    operators::EQUALS => Some(order.is_eq()),
                    operators::NOT_EQUALS => Some(order.is_ne()),
                    operators::LESS => Some(order.is_lt()),
                    operators::LESS_EQUALS => Some(order.is_le()),
                    operators::GREATER => Some(order.is_gt()),
                    operators::GREATER_EQUALS => Some(order.is_ge()),
                    _ => None,
                });
                if let Some(holds) = holds {
                    return Truth(holds);
                }
            }
            _ => {}
        }
        let values: Vec<Value<'a>> = nodes.iter().map(|node| self.of(node)).collect();
        match (call.func_name.as_str(), values.as_slice()) {
            (operators::EQUALS, [left, right]) => truth(equal(left, right)),
            (operators::NOT_EQUALS, [left, right]) => truth(equal(left, right).map(|equal| !equal)),
            (operators::IN, [Text(name), Map(fields)]) => Truth(fields.contains_key(name)),
            (operators::IN, [_, container]) if *container != Null => Any,
            // All other operations fail on null.
            (_, values) if values.contains(&Null) => self.failed(),
            (operators::LOGICAL_NOT, [Truth(value)]) => Truth(!value),
            (operators::LESS, [left, right]) => truth(less(left, right)),
            (operators::GREATER, [left, right]) => truth(less(right, left)),
            (operators::LESS_EQUALS, [left, right]) => truth(less(right, left).map(|less| !less)),
            (operators::GREATER_EQUALS, [left, right]) => truth(less(left, right).map(|less| !less)),
            (operators::INDEX, [EmptyList, _]) => self.failed(),
            (operators::INDEX, [List(item, _), _]) => (**item).clone(),
            (operators::INDEX, [operand, Text(name)]) => self.field(operand.clone(), name),
            (operators::ADD, [Number(least, most), Number(from, to)]) => {
                Number(least.saturating_add(*from), most.saturating_add(*to))
            }
            (operators::ADD, [left, right]) => joined(left.clone(), right.clone()),
            ("size", [EmptyList]) => Number(0, 0),
            ("size", [List(_, true)]) => Number(1, i64::MAX),
            ("size", [_]) => Number(0, i64::MAX),
            ("distinct" | "sort" | "take", [list, ..]) => list.clone(),
            ("min" | "max", [EmptyList]) => self.failed(),
            _ => Any,
        }
    }

    /// Compares `size(steps.a.ok)` with the number of all tasks of `a`. None: the operands are something else.
    fn ok_and_all(&self, left: &'a IdedExpr, right: &'a IdedExpr) -> Option<Ordering> {
        let of = |node: &'a IdedExpr| match (&node.expr, self.end.task) {
            (Expr::Call(call), Some(_)) if call.func_name == "size" => {
                let list = path_of(call.target.as_deref().or(call.args.first())?)?;
                match list.as_slice() {
                    ["steps", step, list] if *step == self.end.step => Some(*list),
                    _ => (self.end.over == Some(list)).then_some("items"),
                }
            }
            _ => None,
        };
        match (of(left)?, of(right)?) {
            ("ok", "items") | ("items", "ok") if self.end.is_clean => Some(Ordering::Equal),
            ("ok", "items") => Some(Ordering::Less),
            ("items", "ok") => Some(Ordering::Greater),
            _ => None,
        }
    }

    /// The deciding side absorbs an error of the other.
    fn logical(&mut self, left: &'a IdedExpr, right: &'a IdedExpr, decides: bool) -> Value<'a> {
        let failed = self.fails;
        match (self.of(left), self.of(right)) {
            (left, right) if left == Truth(decides) || right == Truth(decides) => {
                self.fails = failed;
                Truth(decides)
            }
            (Truth(_), Truth(_)) => Truth(!decides),
            _ => Any,
        }
    }

    /// Whether the list has all tasks of the step, and they all ended alike.
    fn is_all(&self, list: &'a IdedExpr) -> bool {
        self.end.all_alike && path_of(list).is_some_and(|path| path == ["steps", self.end.step, "items"])
    }

    /// Evaluates the body once, for the item that is known to be in the list.
    fn comprehension(&mut self, each: &'a ComprehensionExpr) -> Value<'a> {
        let first = self.of(&each.accu_init);
        let (item, is_there) = match self.of(&each.iter_range) {
            Null => return self.failed(),
            EmptyList => (None, true),
            List(item, is_there) => (Some(*item), is_there),
            _ => (Some(Any), false),
        };
        let outer = self.bound.len();
        self.bound.push((&each.accu_var, first.clone()));
        if let Some(item) = item {
            self.bound.push((&each.iter_var, item));
            let after = match self.of(&each.loop_step) {
                // All items are alike.
                value if is_there && self.is_all(&each.iter_range) => value,
                // A deciding result holds regardless of the other items.
                Truth(value) if is_there && Truth(value) != first => Truth(value),
                List(item, is_in_it) => List(item, is_in_it && is_there),
                _ => Any,
            };
            self.bound.truncate(outer);
            self.bound.push((&each.accu_var, after));
        }
        let gives = self.of(&each.result);
        self.bound.truncate(outer);
        gives
    }
}

/// The abstract value of a template.
pub(super) fn given(template: &Template) -> Value<'_> {
    let Template::Literal(value) = template else {
        return Any;
    };
    match value {
        Json::Null => Null,
        Json::Bool(value) => Truth(*value),
        Json::String(text) => Text(text),
        Json::Number(number) => number.as_i64().map_or(Any, |number| Number(number, number)),
        Json::Array(items) if items.is_empty() => EmptyList,
        Json::Array(_) | Json::Object(_) => Any,
    }
}

fn truth<'a>(value: Option<bool>) -> Value<'a> {
    value.map_or(Any, Truth)
}

fn equal(left: &Value<'_>, right: &Value<'_>) -> Option<bool> {
    match (left, right) {
        (Number(least, most), Number(from, to)) => match most < from || to < least {
            true => Some(false),
            false => (least == most && from == to).then_some(true),
        },
        (Any | List(_, false), _) | (_, Any | List(_, false)) => None,
        (Something | Map(_), Null) | (Null, Something | Map(_)) => Some(false),
        (Something | Map(_), _) | (_, Something | Map(_)) => None,
        (Task | List(..), Task | List(..)) => None,
        (left, right) => Some(left == right),
    }
}

fn less(left: &Value<'_>, right: &Value<'_>) -> Option<bool> {
    match (left, right) {
        (Number(_, most), Number(from, _)) if most < from => Some(true),
        (Number(least, _), Number(_, to)) if least >= to => Some(false),
        _ => None,
    }
}

/// Concatenates two lists.
fn joined<'a>(left: Value<'a>, right: Value<'a>) -> Value<'a> {
    match (left, right) {
        (List(item, _), more @ List(..)) if *item == Any => more,
        (list @ List(..), _) | (_, list @ List(..)) => list,
        (EmptyList, EmptyList) => EmptyList,
        _ => Any,
    }
}

fn either<'a>(one: Value<'a>, other: Value<'a>) -> Value<'a> {
    if one == other {
        return one;
    }
    match joined(one, other) {
        List(item, _) => List(item, false),
        _ => Any,
    }
}

/// `a.b.c`
pub(super) fn path_of(node: &IdedExpr) -> Option<Vec<&str>> {
    match &node.expr {
        Expr::Ident(name) => Some(vec![name]),
        Expr::Select(select) if !select.test => {
            let mut path = path_of(&select.operand)?;
            path.push(&select.field);
            Some(path)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether an expression fails if a host of step `a` failed, and if `a` has no tasks.
    fn breaks(source: &str) -> (bool, bool) {
        let parsed = expr::eval::parse(source).unwrap_or_else(|error| panic!("{source}: {}", error.message));
        let end = |status, task| End {
            step: "a",
            status,
            task,
            all_alike: false,
            over: Some(vec!["inputs", "all"]),
            is_empty: task.is_none(),
            output: None,
            is_lost: false,
            never_began: false,
            is_clean: false,
        };
        let failed = end("failed", Some("failed")).breaks(&parsed, None);
        (failed, end("skipped", None).breaks(&parsed, None))
    }

    #[test]
    fn what_is_asked_for_first_breaks_nothing() {
        for source in [
            "steps.a.items.map(i, i.target.id)",
            "steps.a.items.map(i, i.output)",
            "steps.a.items.map(i, coalesce(i.output.x, []))",
            "steps.a.ok.map(i, i.output.x)",
            "steps.a.items.filter(i, i.status == 'succeeded').map(i, i.output.x)",
            "steps.a.items.filter(i, i.output != null).map(i, i.output.x)",
            "steps.a.items.filter(i, has(i.output.x.y)).map(i, i.output.x.y)",
            "steps.a.items.filter(i, !(i.status in ['failed', 'skipped'])).map(i, i.output.x)",
            "steps.a.items.map(i, i.status == 'succeeded' ? i.output.x : 0)",
            "steps.a.items.exists(i, i.status != 'succeeded' || i.output.x)",
            "steps.a.items.exists(i, i.output.x && i.status == 'succeeded')",
            "steps.a.items.all(i, i.status == 'succeeded') && steps.a.items.map(i, i.output.x) != []",
            "steps.a.items.exists_one(i, i.status == 'succeeded' && i.output.x)",
            "size(steps.a.failed) == 0 && size(steps.a.items) > 0 && steps.a.items[0].output.x",
            "steps.a.status == 'succeeded' ? steps.a.items[0].output.x : 0",
            "size(steps.a.items) >= 1 && steps.a.items[0].status == 'succeeded' && steps.a.items[0].output.x",
            "steps.a.items != [] && has(steps.a.items[0].output.x)",
            "steps.a.items.map(i, i.error == null ? i.output.x : i.error.code)",
            "steps.a.items.map(i, has(i.error.code) ? i.error.code : i.output.x)",
            "steps.a.items.all(i, i.error == null) && steps.a.items.map(i, i.output.x) != []",
            "size(steps.a.ok) == size(steps.a.items) && steps.a.items.map(i, i.output.x) != []",
            "size(steps.a.ok) == size(inputs.all) && steps.a.items.map(i, i.output.x) != []",
            "size(steps.a.failed) + size(steps.a.unknown) == 0 && steps.a.items.map(i, i.output.x) != []",
            "(inputs.b ? steps.a.items : steps.b.items).filter(i, i.status == 'succeeded').map(i, i.output.x)",
        ] {
            assert_eq!(breaks(source), (false, false), "{source}");
        }
    }

    #[test]
    fn what_is_not_there_breaks_what_needs_it() {
        for (source, wanted) in [
            ("steps.a.items.map(i, i.output.x)", (true, false)),
            ("steps.a.items.map(i, i.output).map(o, o.x)", (true, false)),
            ("steps.a.items.map(i, size(i.output))", (true, false)),
            ("steps.a.items.map(i, i.output['x'])", (true, false)),
            ("steps.a.items.map(i, {'x': i.output.x})", (true, false)),
            ("steps.a.failed.exists(i, i.output.x)", (true, false)),
            (
                "(steps.a.items + steps.b.items).map(i, i.output.x)",
                (true, false),
            ),
            (
                "(steps.b.items + steps.a.items).distinct().map(i, i.output.x)",
                (true, false),
            ),
            (
                "(inputs.b ? steps.a.items : []).map(i, i.output.x)",
                (true, false),
            ),
            (
                "steps.a.items.filter(i, i.status != 'skipped').map(i, i.output.x)",
                (true, false),
            ),
            (
                "steps.a.items.filter(i, i.target.id in inputs.x).map(i, i.output.x)",
                (true, false),
            ),
            (
                "steps.a.items.exists(i, i.status == 'succeeded') && steps.a.items[0].output.x",
                (true, false),
            ),
            (
                "steps.b.items.map(j, steps.a.items.map(i, i.output.x))",
                (true, false),
            ),
            (
                "size(steps.a.items) > 0 && steps.a.items[0].output.x",
                (true, false),
            ),
            (
                "size(steps.a.ok) == size(inputs.other) && steps.a.items.map(i, i.output.x) != []",
                (true, false),
            ),
            ("steps.a.items[0].output.x", (true, true)),
            ("steps.a.items[0].target.id", (false, true)),
            (
                "steps.a.items.all(i, i.status == 'succeeded') && steps.a.items[0].output.x",
                (false, true),
            ),
            ("size(inputs.all) == 0 ? steps.a.ok[0] : 1", (false, true)),
        ] {
            assert_eq!(breaks(source), wanted, "{source}");
        }
    }
}
