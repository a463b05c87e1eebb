//! Expands `cel.bind`, `groupBy` and `missed` after parsing.
//!
//! Their expansions consist of ordinary calls and comprehensions, so every check of an expression sees through them.

use std::collections::{BTreeMap, BTreeSet};

use cel::common::ast::{
    CallExpr, ComprehensionExpr, EntryExpr, Expr, IdedExpr, ListExpr, LiteralValue, SelectExpr, operators,
};

use super::program::path_of;
use super::signatures::usage;
use super::{DEPTH_MAX, NODES_MAX};

/// The most nodes that are copied for all uses of named values. Each `cel.bind` could otherwise double the tree.
const COPIED_NODES_MAX: usize = 8 * NODES_MAX;
/// The variable in which the parser's macros gather their result.
const RESULT: &str = "@result";
/// The name of the list that `groupBy` reads twice. No author can write it.
const LIST: &str = "@list";
const BIND_USAGE: &str = "cel.bind(name, value, expression)";

/// The roots of the subtrees that stand in several places, each with the names that it reads. The evaluator computes
/// such a subtree when it is first needed, and then reuses the value.
pub(super) type Reused = BTreeMap<u64, Vec<String>>;

/// Expands all macros of a tree. Also returns whether it had a `cel.bind`, which leaves no trace.
pub(super) fn expand(root: &mut IdedExpr) -> Result<(Reused, bool), String> {
    let mut expander = Expander::default();
    expander.node(root, 0)?;
    Ok((expander.reused, expander.has_bind))
}

#[derive(Default)]
struct Expander {
    /// The names in scope, innermost last. The variable of a comprehension has no value.
    names: Vec<(String, Option<Value>)>,
    reused: Reused,
    copied_nodes: usize,
    has_bind: bool,
}

/// The value of a `cel.bind`, after its own expansion.
struct Value {
    tree: IdedExpr,
    reads: BTreeSet<String>,
    nodes: usize,
}

impl Expander {
    fn node(&mut self, node: &mut IdedExpr, level: usize) -> Result<(), String> {
        if level > DEPTH_MAX * 4 {
            // The caller refuses a tree of this depth.
            return Ok(());
        }
        match &mut node.expr {
            Expr::Ident(name) => {
                if let Some(value) = self.value_of(name)? {
                    *node = value;
                }
            }
            Expr::Call(call) if is_bind(call) => {
                let Ok([name, value, mut body]) = <[IdedExpr; 3]>::try_from(std::mem::take(&mut call.args))
                else {
                    return Err(wrong_arguments("bind"));
                };
                self.bind(variable(&name, "bind")?, value, &mut body, level)?;
                *node = body;
                self.has_bind = true;
            }
            Expr::Call(call) if call.func_name == "groupBy" => self.group_by(call, level)?,
            Expr::Comprehension(each) => {
                self.node(&mut each.iter_range, level + 1)?;
                self.names.push((each.iter_var.clone(), None));
                self.node(&mut each.loop_step, level + 1)?;
                self.names.pop();
            }
            _ => {
                for child in children(node) {
                    self.node(child, level + 1)?;
                }
                if let Expr::Call(call) = &mut node.expr
                    && call.func_name == "missed"
                {
                    read_gaps(call)?;
                }
            }
        }
        Ok(())
    }

    /// Expands `body`, in which `name` stands for `value`.
    fn bind(
        &mut self,
        name: &str,
        mut value: IdedExpr,
        body: &mut IdedExpr,
        level: usize,
    ) -> Result<(), String> {
        self.node(&mut value, level + 1)?;
        let path = path_of(&value).map(|(_, path)| path);
        if path
            .as_ref()
            .is_some_and(|path| path[0] == "steps" && path.len() < 3)
        {
            // The compiler finds `steps.NAME.here` in the text, so it must not be written in two parts.
            return Err(format!(
                "`{name}` cannot stand for a whole step; name one of its results, such as `steps.NAME.ok`"
            ));
        }
        let (mut reads, mut nodes) = (BTreeSet::new(), 0);
        measure(&mut value, &mut Vec::new(), &mut reads, &mut nodes, 1)?;
        if path.is_none() {
            self.reused.insert(value.id, reads.iter().cloned().collect());
        }
        let tree = value;
        self.names
            .push((name.to_owned(), Some(Value { tree, reads, nodes })));
        self.node(body, level + 1)?;
        self.names.pop();
        Ok(())
    }

    /// A copy of the tree that a name stands for. None: no `cel.bind` gave the name.
    fn value_of(&mut self, name: &str) -> Result<Option<IdedExpr>, String> {
        let Some(at) = self.names.iter().rposition(|(known, _)| known == name) else {
            return Ok(None);
        };
        let Some(value) = &self.names[at].1 else {
            return Ok(None);
        };
        let mut inner = self.names[at..].iter();
        if let Some((hiding, _)) = inner.find(|(inner, own)| own.is_none() && value.reads.contains(inner)) {
            return Err(format!(
                "`{name}` reads `{hiding}`, and is used where `{hiding}` is the item of another list; rename that item"
            ));
        }
        self.copied_nodes += value.nodes;
        if self.copied_nodes > COPIED_NODES_MAX {
            return Err(too_large());
        }
        Ok(Some(value.tree.clone()))
    }

    /// `list.groupBy(x, key)` becomes a call with two lists: the items, and `list.map(x, key)`.
    fn group_by(&mut self, call: &mut CallExpr, level: usize) -> Result<(), String> {
        let arguments = <[IdedExpr; 2]>::try_from(std::mem::take(&mut call.args));
        let (Some(list), Ok([item, key])) = (call.target.take(), arguments) else {
            return Err(wrong_arguments("groupBy"));
        };
        let keys = mapped(ident(LIST), variable(&item, "groupBy")?, key);
        let mut both = list_of(vec![ident(LIST), keys]);
        self.bind(LIST, *list, &mut both, level)?;
        call.args = children(&mut both).into_iter().map(std::mem::take).collect();
        Ok(())
    }
}

fn is_bind(call: &CallExpr) -> bool {
    let target = call.target.as_ref().map(|target| &target.expr);
    call.func_name == "bind" && matches!(target, Some(Expr::Ident(name)) if name == "cel")
}

/// `[steps.a, steps.b].missed()` becomes `[steps.a.gaps, steps.b.gaps].missed()`.
fn read_gaps(call: &mut CallExpr) -> Result<(), String> {
    let target = call.target.as_mut().ok_or_else(|| wrong_arguments("missed"))?;
    let steps = match &mut target.expr {
        Expr::List(list) => std::mem::take(&mut list.elements),
        _ => vec![std::mem::take(target.as_mut())],
    };
    let mut gaps = Vec::new();
    // Before a loop's first round, the compiler writes a map in place of each of the loop's steps.
    for step in steps
        .into_iter()
        .filter(|step| !matches!(step.expr, Expr::Map(_)))
    {
        if !path_of(&step).is_some_and(|(_, path)| path.len() == 2 && path[0] == "steps") {
            return Err(wrong_arguments("missed"));
        }
        gaps.push(made(Expr::Select(SelectExpr {
            operand: Box::new(step),
            field: "gaps".to_owned(),
            test: false,
        })));
    }
    **target = list_of(gaps);
    Ok(())
}

/// Counts the nodes of a tree, and collects the names that it reads from outside.
fn measure(
    node: &mut IdedExpr,
    variables: &mut Vec<String>,
    reads: &mut BTreeSet<String>,
    nodes: &mut usize,
    level: usize,
) -> Result<(), String> {
    *nodes += 1;
    if *nodes > NODES_MAX || level > DEPTH_MAX {
        return Err(too_large());
    }
    match &mut node.expr {
        Expr::Ident(name) if name != RESULT && !variables.contains(name) => {
            reads.insert(name.clone());
        }
        Expr::Comprehension(each) => {
            measure(&mut each.iter_range, variables, reads, nodes, level + 1)?;
            variables.push(each.iter_var.clone());
            measure(&mut each.loop_step, variables, reads, nodes, level + 1)?;
            variables.pop();
        }
        _ => {
            for child in children(node) {
                measure(child, variables, reads, nodes, level + 1)?;
            }
        }
    }
    Ok(())
}

/// The nodes directly beneath a node.
pub(super) fn children(node: &mut IdedExpr) -> Vec<&mut IdedExpr> {
    match &mut node.expr {
        Expr::Call(call) => call
            .target
            .as_deref_mut()
            .into_iter()
            .chain(&mut call.args)
            .collect(),
        Expr::Comprehension(each) => {
            let each = each.as_mut();
            vec![
                &mut each.iter_range,
                &mut each.accu_init,
                &mut each.loop_cond,
                &mut each.loop_step,
                &mut each.result,
            ]
        }
        Expr::List(list) => list.elements.iter_mut().collect(),
        Expr::Map(map) => {
            let entries = map.entries.iter_mut().flat_map(|entry| match &mut entry.expr {
                EntryExpr::MapEntry(entry) => vec![&mut entry.key, &mut entry.value],
                EntryExpr::StructField(_) => Vec::new(),
            });
            entries.collect()
        }
        Expr::Select(select) => vec![&mut select.operand],
        Expr::Struct(_) | Expr::Unspecified | Expr::Ident(_) | Expr::Literal(_) => Vec::new(),
    }
}

fn variable<'a>(node: &'a IdedExpr, function: &str) -> Result<&'a str, String> {
    match &node.expr {
        Expr::Ident(name) => Ok(name),
        _ => Err(wrong_arguments(function)),
    }
}

fn wrong_arguments(function: &str) -> String {
    let usage = if function == "bind" {
        BIND_USAGE
    } else {
        usage(function)
    };
    format!("wrong arguments for `{function}`; call it as `{usage}`")
}

fn too_large() -> String {
    format!(
        "with the values that it names, the expression exceeds {NODES_MAX} nodes or {DEPTH_MAX} levels; \
         compute a part of it in a `decide` step"
    )
}

/// `list.map(variable, item)`, as the parser expands it.
fn mapped(list: IdedExpr, variable: &str, item: IdedExpr) -> IdedExpr {
    made(Expr::Comprehension(Box::new(ComprehensionExpr {
        iter_range: list,
        iter_var: variable.to_owned(),
        iter_var2: None,
        accu_var: RESULT.to_owned(),
        accu_init: list_of(Vec::new()),
        loop_cond: made(Expr::Literal(LiteralValue::Boolean(true.into()))),
        loop_step: made(Expr::Call(CallExpr {
            func_name: operators::ADD.to_owned(),
            target: None,
            args: vec![ident(RESULT), list_of(vec![item])],
        })),
        result: ident(RESULT),
    })))
}

fn list_of(elements: Vec<IdedExpr>) -> IdedExpr {
    made(Expr::List(ListExpr::new(elements)))
}

fn ident(name: &str) -> IdedExpr {
    made(Expr::Ident(name.to_owned()))
}

/// A node without a place in the source. The parser counts its own nodes from 1.
fn made(expr: Expr) -> IdedExpr {
    IdedExpr { id: 0, expr }
}
