//! Tracks the facts that hold where a subexpression is evaluated. In `steps.a.status == "succeeded" &&
//! steps.a.output.x`, the output is read only if it exists.

use std::collections::BTreeSet;

use cel::common::ast::{CallExpr, EntryExpr, Expr, IdedExpr, LiteralValue, operators};

use super::program::{Parsed, path_of};
use super::spelling::{write, write_call};

/// The statuses of steps and tasks, as expressions see them.
pub const STATUSES: [&str; 7] = [
    "pending",
    "succeeded",
    "failed",
    "skipped",
    "cancelled",
    "expired",
    "unknown",
];

/// A known fact.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fact {
    /// This path has a non-null value.
    There(Vec<String>),
    /// The status at this path is not this one.
    Not(Vec<String>, &'static str),
    /// This condition, in normalised spelling, had this result.
    Gave(String, bool),
    /// The hosts were chosen from a step's output, as in `target.id in steps.found.output.hosts`.
    HostsChosen,
}

pub type Facts = BTreeSet<Fact>;

/// The facts that hold if the expression evaluated to `gives`.
pub fn implied(parsed: &Parsed, gives: bool) -> Facts {
    // An impossible result implies no facts.
    facts(parsed.program.expression(), gives, Trust::All).unwrap_or_default()
}

/// Whether the known facts imply that the expression evaluates to `gives`.
pub fn follows(parsed: &Parsed, gives: bool, is_known: &dyn Fn(&Fact) -> bool) -> bool {
    follows_from(parsed.program.expression(), gives, is_known)
}

/// For a true `a || b`, the facts that `b` implies if the known facts rule out `a`. A false `&&` works likewise.
pub fn left_over(parsed: &Parsed, gave: bool, is_known: &dyn Fn(&Fact) -> bool) -> Facts {
    let mut left = Facts::new();
    left_over_of(parsed.program.expression(), gave, is_known, &mut left);
    left
}

fn left_over_of(node: &IdedExpr, gave: bool, is_known: &dyn Fn(&Fact) -> bool, left: &mut Facts) {
    let Expr::Call(call) = &node.expr else { return };
    match (call.func_name.as_str(), call.args.as_slice()) {
        (operators::LOGICAL_NOT, [operand]) => left_over_of(operand, !gave, is_known, left),
        (operator @ (operators::LOGICAL_AND | operators::LOGICAL_OR), [one, other]) => {
            if (operator == operators::LOGICAL_AND) == gave {
                left_over_of(one, gave, is_known, left);
                left_over_of(other, gave, is_known, left);
                return;
            }
            for (one, other) in [(one, other), (other, one)] {
                if follows_from(one, !gave, is_known) {
                    left.extend(facts(other, gave, Trust::All).unwrap_or_default());
                    left_over_of(other, gave, is_known, left);
                }
            }
        }
        _ => {}
    }
}

fn follows_from(node: &IdedExpr, gives: bool, is_known: &dyn Fn(&Fact) -> bool) -> bool {
    if fact_from_result(node, gives).is_some_and(|fact| is_known(&fact)) {
        return true;
    }
    match &node.expr {
        Expr::Literal(LiteralValue::Boolean(value)) => return *value.inner() == gives,
        Expr::Call(call) => match (call.func_name.as_str(), call.args.as_slice()) {
            (operators::LOGICAL_NOT, [operand]) => return follows_from(operand, !gives, is_known),
            (operator @ (operators::LOGICAL_AND | operators::LOGICAL_OR), all) => {
                let mut sides = all.iter().map(|side| follows_from(side, gives, is_known));
                return match (operator == operators::LOGICAL_AND) == gives {
                    true => sides.all(|follows| follows),
                    false => sides.any(|follows| follows),
                };
            }
            _ => {}
        },
        _ => {}
    }
    // Whether the node only tests a step's status or the presence of a field.
    let is_whole = match &node.expr {
        Expr::Select(select) => select.test && gives,
        Expr::Call(call) => match call.args.as_slice() {
            [left, right] => status_of(left).is_some() || status_of(right).is_some(),
            _ => false,
        },
        _ => false,
    };
    let asked = facts(node, gives, Trust::Asked).unwrap_or_default();
    let mut asked = asked
        .iter()
        .filter(|fact| matches!(fact, Fact::There(_) | Fact::Not(..)))
        .peekable();
    is_whole && asked.peek().is_some() && asked.all(is_known)
}

/// The fact that a condition had this result. `a != b` and `!(a == b)` give the same fact. None: the condition is too
/// complex to normalise.
fn fact_from_result(node: &IdedExpr, gives: bool) -> Option<Fact> {
    let mut text = String::new();
    let Expr::Call(call) = &node.expr else {
        write(node, &mut text)?;
        return Some(Fact::Gave(text, gives));
    };
    let turned = match call.func_name.as_str() {
        operators::LOGICAL_NOT => return fact_from_result(call.args.first()?, !gives),
        operators::NOT_EQUALS => operators::EQUALS,
        operators::GREATER_EQUALS => operators::LESS,
        operators::LESS_EQUALS => operators::GREATER,
        _ => {
            write(node, &mut text)?;
            return Some(Fact::Gave(text, gives));
        }
    };
    write_call(turned, None, &call.args, &mut text)?;
    Some(Fact::Gave(text, !gives))
}

/// Whether the node reads both the host's id and a step's result.
fn chooses_hosts(node: &IdedExpr) -> bool {
    let (mut of_host, mut of_steps) = (false, false);
    paths(node, &mut |path| match path {
        [target, id] if target == "target" && id == "id" => of_host = true,
        [steps, _, gave, ..] if steps == "steps" => {
            of_steps |= ["ok", "items", "failed", "unknown", "all"].contains(&gave.as_str())
                || (gave == "output" && path.len() > 3);
        }
        _ => {}
    });
    of_host && of_steps
}

fn paths(node: &IdedExpr, see: &mut dyn FnMut(&[String])) {
    if let Some((_, path)) = path_of(node) {
        return see(&path);
    }
    match &node.expr {
        Expr::Call(call) => {
            let nodes = call.target.as_deref().into_iter().chain(&call.args);
            nodes.for_each(|node| paths(node, see));
        }
        Expr::Comprehension(each) => {
            paths(&each.iter_range, see);
            paths(&each.loop_step, see);
        }
        Expr::List(list) => list.elements.iter().for_each(|node| paths(node, see)),
        Expr::Select(select) => paths(&select.operand, see),
        _ => {}
    }
}

/// Calls `see` for every path that the expression reads, with the facts from its earlier parts. `has` and comparisons
/// with null only test a value, and do not require it.
pub fn reads(parsed: &Parsed, see: &mut dyn FnMut(&[String], &Facts)) {
    let mut walk = Walk {
        see,
        bound: Vec::new(),
    };
    walk.node(parsed.program.expression(), &Facts::new());
}

/// Which parts of an expression yield facts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Trust {
    /// The expression was evaluated, so everything that it read exists.
    All,
    /// The expression may fail, so only its tests that cannot fail count.
    Asked,
}

/// The facts that hold if the node evaluates to `gives`. None: it never does.
fn facts(node: &IdedExpr, gives: bool, trust: Trust) -> Option<Facts> {
    let mut known = known_by(node, gives, trust)?;
    known.extend(fact_from_result(node, gives));
    let is_logical = |call: &CallExpr| is_lazy(&call.func_name) || call.func_name == operators::LOGICAL_NOT;
    if gives && !matches!(&node.expr, Expr::Call(call) if is_logical(call)) && chooses_hosts(node) {
        known.insert(Fact::HostsChosen);
    }
    Some(known)
}

fn known_by(node: &IdedExpr, gives: bool, trust: Trust) -> Option<Facts> {
    match &node.expr {
        Expr::Literal(LiteralValue::Boolean(value)) => (*value.inner() == gives).then(Facts::new),
        Expr::Select(select) if select.test => Some(match path_of(node) {
            Some((_, path)) if gives => there(&path),
            _ => Facts::new(),
        }),
        Expr::Call(call) => of_call(call, gives, trust),
        _ => Some(read_by(node, trust)),
    }
}

fn of_call(call: &CallExpr, gives: bool, trust: Trust) -> Option<Facts> {
    match (call.func_name.as_str(), call.args.as_slice()) {
        (operators::LOGICAL_NOT, [operand]) => facts(operand, !gives, trust),
        (operator @ (operators::LOGICAL_AND | operators::LOGICAL_OR), [left, right]) => {
            let (left, right) = (facts(left, gives, trust), facts(right, gives, trust));
            match (operator == operators::LOGICAL_AND) == gives {
                true => Some(both(left?, right?)),
                false => either(left, right),
            }
        }
        (operators::CONDITIONAL, [condition, yes, no]) if trust == Trust::All => {
            let of = |held, branch| Some(both(facts(condition, held, trust)?, facts(branch, gives, trust)?));
            either(of(true, yes), of(false, no))
        }
        (operator @ (operators::EQUALS | operators::NOT_EQUALS), [left, right]) => {
            let equal = (operator == operators::EQUALS) == gives;
            let compared =
                compared(left, right, equal, trust).or_else(|| compared(right, left, equal, trust));
            Some(compared.unwrap_or_else(|| both(read_by(left, trust), read_by(right, trust))))
        }
        (operators::IN, [item, container]) => {
            let listed = status_of(item).zip(texts(container));
            Some(match listed {
                Some((path, texts)) => not(&path, |status| texts.contains(&status) != gives),
                None => both(read_by(item, trust), read_by(container, trust)),
            })
        }
        (_, arguments) => {
            let arguments = call.target.as_deref().into_iter().chain(arguments);
            Some(arguments.fold(Facts::new(), |all, node| both(all, read_by(node, trust))))
        }
    }
}

/// The facts implied by comparing a path with a literal, if the operands have that form.
fn compared(path: &IdedExpr, written: &IdedExpr, equal: bool, trust: Trust) -> Option<Facts> {
    let Expr::Literal(literal) = &written.expr else {
        return None;
    };
    match literal {
        LiteralValue::Null => {
            let (_, path) = path_of(path)?;
            // Testing an output never fails. Reading a field of a missing output does.
            let may_fail = path.last().is_none_or(|last| last != "output");
            Some(match equal || (may_fail && trust == Trust::Asked) {
                true => Facts::new(),
                false => there(&path),
            })
        }
        LiteralValue::String(text) => {
            let status = status_of(path)?;
            Some(not(&status, |other| (other == text.inner()) != equal))
        }
        _ => None,
    }
}

/// The facts implied by the reads that this node always performs.
fn read_by(node: &IdedExpr, trust: Trust) -> Facts {
    if trust == Trust::Asked {
        return Facts::new();
    }
    match &node.expr {
        Expr::Call(call) if is_lazy(&call.func_name) => Facts::new(),
        Expr::Call(call) => {
            let arguments = call.target.as_deref().into_iter().chain(&call.args);
            arguments.fold(Facts::new(), |all, node| both(all, read_by(node, trust)))
        }
        Expr::Comprehension(each) => read_by(&each.iter_range, trust),
        Expr::Select(select) if select.test => Facts::new(),
        // The parent of a field is not null. The field itself may be.
        _ => match path_of(node) {
            Some((_, path)) => there(&path[..path.len() - 1]),
            None => Facts::new(),
        },
    }
}

fn is_lazy(operator: &str) -> bool {
    [
        operators::LOGICAL_AND,
        operators::LOGICAL_OR,
        operators::CONDITIONAL,
    ]
    .contains(&operator)
}

fn both(mut left: Facts, right: Facts) -> Facts {
    left.extend(right);
    left
}

fn either(left: Option<Facts>, right: Option<Facts>) -> Option<Facts> {
    match (left, right) {
        (Some(left), Some(right)) => Some(left.intersection(&right).cloned().collect()),
        (one, other) => one.or(other),
    }
}

/// The facts that this path and all its parents exist.
fn there(path: &[String]) -> Facts {
    (1..=path.len())
        .map(|length| Fact::There(path[..length].to_vec()))
        .collect()
}

fn not(path: &[String], ruled_out: impl Fn(&str) -> bool) -> Facts {
    let statuses = STATUSES.iter().filter(|status| ruled_out(status));
    statuses.map(|status| Fact::Not(path.to_vec(), status)).collect()
}

/// The path to a step's status, or to that of its task.
fn status_of(node: &IdedExpr) -> Option<Vec<String>> {
    let (_, path) = path_of(node)?;
    let is_status = path[0] == "steps" && path.last().is_some_and(|last| last == "status") && path.len() < 5;
    is_status.then_some(path)
}

/// The strings of a list literal.
fn texts(node: &IdedExpr) -> Option<Vec<&str>> {
    let Expr::List(list) = &node.expr else { return None };
    list.elements.iter().map(text_of).collect()
}

fn text_of(node: &IdedExpr) -> Option<&str> {
    match &node.expr {
        Expr::Literal(LiteralValue::String(text)) => Some(text.inner()),
        _ => None,
    }
}

struct Walk<'a> {
    see: &'a mut dyn FnMut(&[String], &Facts),
    /// The variables of the enclosing comprehensions.
    bound: Vec<String>,
}

impl Walk<'_> {
    fn node(&mut self, node: &IdedExpr, known: &Facts) {
        if let Some((_, path)) = path_of(node) {
            let asks = matches!(&node.expr, Expr::Select(select) if select.test);
            if !asks {
                self.path(&path, known);
            }
            return;
        }
        match &node.expr {
            Expr::Call(call) => self.call(call, known),
            Expr::Comprehension(each) => {
                self.node(&each.iter_range, known);
                let outer = self.bound.len();
                self.bound.extend([each.accu_var.clone(), each.iter_var.clone()]);
                self.node(&each.loop_step, known);
                self.bound.truncate(outer);
            }
            Expr::List(list) => list.elements.iter().for_each(|node| self.node(node, known)),
            Expr::Map(map) => {
                for entry in &map.entries {
                    if let EntryExpr::MapEntry(entry) = &entry.expr {
                        self.node(&entry.key, known);
                        self.node(&entry.value, known);
                    }
                }
            }
            Expr::Select(select) => self.node(&select.operand, known),
            Expr::Struct(_) | Expr::Unspecified | Expr::Ident(_) | Expr::Literal(_) => {}
        }
    }

    fn path(&mut self, path: &[String], known: &Facts) {
        if !self.bound.contains(&path[0]) {
            (self.see)(path, known);
        }
    }

    fn call(&mut self, call: &CallExpr, known: &Facts) {
        let with = |node: &IdedExpr, gives: bool, trust: Trust| {
            both(known.clone(), facts(node, gives, trust).unwrap_or_default())
        };
        match (call.func_name.as_str(), call.args.as_slice()) {
            (operator @ (operators::LOGICAL_AND | operators::LOGICAL_OR), [left, right]) => {
                let goes_on = operator == operators::LOGICAL_AND;
                // The deciding side absorbs an error of the other, in either order.
                self.node(left, &with(right, goes_on, Trust::Asked));
                self.node(right, &with(left, goes_on, Trust::All));
            }
            (operators::CONDITIONAL, [condition, yes, no]) => {
                self.node(condition, known);
                self.node(yes, &with(condition, true, Trust::All));
                self.node(no, &with(condition, false, Trust::All));
            }
            (operators::EQUALS | operators::NOT_EQUALS, [left, right]) => {
                let is_null = |node: &IdedExpr| matches!(&node.expr, Expr::Literal(LiteralValue::Null));
                for (node, other) in [(left, right), (right, left)] {
                    match path_of(node).filter(|_| is_null(other)) {
                        Some((_, path)) if path.len() > 1 => self.path(&path[..path.len() - 1], known),
                        _ => self.node(node, known),
                    }
                }
            }
            ("coalesce", arguments) => {
                for node in arguments {
                    match path_of(node) {
                        // The path may be missing, so it counts as tested.
                        Some((_, path)) => self.node(node, &both(known.clone(), there(&path))),
                        None => self.node(node, known),
                    }
                }
            }
            (_, arguments) => {
                let arguments = call.target.as_deref().into_iter().chain(arguments);
                arguments.for_each(|node| self.node(node, known));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The outputs of step `a` that an expression reads without knowing that there is one.
    fn unguarded(source: &str) -> usize {
        let parsed =
            super::super::parse(source).unwrap_or_else(|error| panic!("{source}: {}", error.message));
        let path = |text: &str| text.split('.').map(str::to_owned).collect::<Vec<_>>();
        let mut count = 0;
        reads(&parsed, &mut |read, known| {
            let others = STATUSES.iter().filter(|status| **status != "succeeded");
            let succeeded = others
                .map(|status| Fact::Not(path("steps.a.status"), status))
                .all(|fact| known.contains(&fact));
            let is_there = succeeded || known.contains(&Fact::There(path("steps.a.output")));
            count += usize::from(read.starts_with(&path("steps.a.output")) && !is_there);
        });
        count
    }

    #[test]
    fn a_read_is_guarded_by_what_implies_the_value() {
        for source in [
            "steps.a.status == 'succeeded' && steps.a.output.x",
            "'succeeded' == steps.a.status && steps.a.output.x",
            "steps.a.output.x && steps.a.status == 'succeeded'",
            "steps.a.status != 'succeeded' || steps.a.output.x",
            "!(steps.a.status == 'succeeded') || steps.a.output.x",
            "steps.a.status == 'succeeded' ? steps.a.output.x : 0",
            "steps.a.status in ['succeeded'] ? steps.a.output.x : 0",
            "has(steps.a.output.x) && steps.a.output.x > 0",
            "has(steps.a.output) ? steps.a.output.x : 0",
            "coalesce(steps.a.output.x, 0)",
            "steps.a.output != null && steps.a.output.x > 0",
            "steps.a.output == null ? 0 : steps.a.output.x",
            "(has(steps.a.output.x) && n > 1 || has(steps.a.output.y)) && steps.a.output.x > 0",
            "n.exists(i, has(steps.a.output.x) && steps.a.output.x == i)",
            "n.filter(i, steps.a.status == 'succeeded').size() > 0 && has(steps.a.output.x)",
        ] {
            assert_eq!(unguarded(source), 0, "{source}");
        }
    }

    #[test]
    fn asking_for_something_else_is_no_guard() {
        for (source, count) in [
            ("steps.a.output.x", 1),
            ("steps.a.status == 'skipped' && steps.a.output.x", 1),
            ("steps.a.status != 'skipped' && steps.a.output.x", 1),
            ("steps.a.status == 'succeeded' || steps.a.output.x", 1),
            ("steps.a.status == 'succeeded' ? 0 : steps.a.output.x", 1),
            ("steps.a.status in ['succeeded', 'failed'] && steps.a.output.x", 1),
            ("(has(steps.a.output.x) || n > 1) && steps.a.output.x > 0", 1),
            ("steps.b.status == 'succeeded' && steps.a.output.x", 1),
            // Each would need the other one first.
            ("steps.a.output.x && steps.a.output.y", 1),
            ("steps.a.output.x == null", 1),
        ] {
            assert_eq!(unguarded(source), count, "{source}");
        }
    }
}
