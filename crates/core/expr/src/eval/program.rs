//! Parses an expression under limits, and collects the names that it reads.

use std::collections::{BTreeMap, BTreeSet};

use cel::common::ast::{
    CallExpr, ComprehensionExpr, EntryExpr, Expr, IdedExpr, LiteralValue, SelectExpr, SourceInfo, operators,
};
use regex::{Regex, RegexBuilder};

use super::aliases::ValueSource;
use super::signatures::{self, Arity};
use super::{BRANCHES_MAX, DEPTH_MAX, NODES_MAX, SOURCE_BYTES_MAX};
use super::{macros, syntax_hints, typed};

/// The memory that one compiled regular expression may take.
const PATTERN_BYTES_MAX: usize = 256 * 1024;

/// A compiled expression and its shape.
pub struct Parsed {
    pub program: Program,
    /// The patterns of `matches` and `extract`, compiled, by the id of the call.
    pub(crate) patterns: BTreeMap<u64, Regex>,
    /// The calls whose operands may be other spellings of typed values, by id.
    pub typed: BTreeMap<u64, typed::Operands>,
    /// The calls that may compare the host name of a device, by id.
    pub(crate) device_comparisons: BTreeMap<u64, [ValueSource; 2]>,
    /// The subtrees that are evaluated once, however often they are used.
    pub(crate) reused: macros::Reused,
    /// It uses `cel.bind`, or a function that programs below feature level 4 lack.
    pub needs_level_4: bool,
    /// Free names, without the dots.
    pub names: BTreeSet<String>,
    /// Every chain of fields on a free name, the name first.
    pub paths: BTreeSet<Vec<String>>,
    /// Paths that a comprehension goes over.
    pub ranges: BTreeSet<Vec<String>>,
    /// Where each path's name begins in the source: (byte offset, path).
    pub places: Vec<(usize, Vec<String>)>,
}

/// A syntax tree in which `x["name"]` is normalised to `x.name`, so that checks of fields cover both.
pub struct Program {
    source_info: SourceInfo,
    expression: IdedExpr,
}

impl Program {
    fn new(mut expression: IdedExpr, source_info: SourceInfo) -> Program {
        name_fields(&mut expression, 0);
        Program {
            source_info,
            expression,
        }
    }

    pub fn expression(&self) -> &IdedExpr {
        &self.expression
    }

    pub fn source_info(&self) -> &SourceInfo {
        &self.source_info
    }
}

/// Why an expression is invalid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    pub message: String,
    /// The character offset in the source, if known.
    pub at: Option<usize>,
}

pub fn parse(source: &str) -> Result<Parsed, ParseError> {
    let refused = |message: String| Err(ParseError { message, at: None });
    if source.trim().is_empty() {
        return refused("the expression is empty".to_owned());
    }
    if source.len() > SOURCE_BYTES_MAX {
        return refused(format!(
            "the expression has {} bytes; the limit is {SOURCE_BYTES_MAX}",
            source.len()
        ));
    }
    let branches = source.bytes().filter(|b| b"([{!-?".contains(b)).count();
    if branches > BRANCHES_MAX {
        return refused(format!(
            "the expression has {branches} branches; the limit is {BRANCHES_MAX}"
        ));
    }
    let parsed = std::panic::catch_unwind(|| cel::parser::Parser::default().parse_with_source_info(source));
    let mut program = match parsed {
        Ok(Ok((expression, source_info))) => Program::new(expression, source_info),
        Ok(Err(_)) if let Some((at, message)) = syntax_hints::first(source) => {
            return Err(ParseError {
                message: message.to_owned(),
                at: Some(at),
            });
        }
        Ok(Err(errors)) => {
            // Prefer a syntax error, because the other errors follow from it.
            let of_syntax = errors
                .errors
                .iter()
                .find(|error| error.msg.starts_with(SYNTAX_ERROR));
            let Some(first) = of_syntax.or(errors.errors.first()) else {
                return refused("syntax error".to_owned());
            };
            return Err(ParseError {
                message: format!(
                    "{} (column {} of the expression)",
                    in_words(&first.msg),
                    first.pos.1.max(1)
                ),
                at: offset(source, first.pos),
            });
        }
        Err(_) => return refused("the parser failed".to_owned()),
    };
    let (reused, has_bind) = match macros::expand(&mut program.expression) {
        Ok(expanded) => expanded,
        Err(message) => return refused(message),
    };
    let mut walk = Walk::default();
    walk.expr(program.expression(), &[]);
    if walk.nodes > NODES_MAX {
        return refused(format!(
            "the expression has {} nodes; the limit is {NODES_MAX}",
            walk.nodes
        ));
    }
    if walk.depth > DEPTH_MAX {
        return refused(format!(
            "the expression is nested {} levels deep; the limit is {DEPTH_MAX}",
            walk.depth
        ));
    }
    if let Some(message) = walk.refusal {
        return refused(message);
    }
    let places = walk
        .idents
        .iter()
        .map(|(id, path)| {
            let at = program
                .source_info()
                .offset_for(*id)
                .map_or(0, |(start, _)| start as usize);
            (at, path.clone())
        })
        .collect();
    Ok(Parsed {
        reused,
        needs_level_4: has_bind || walk.needs_level_4,
        patterns: walk.patterns,
        typed: walk.typed,
        device_comparisons: walk.device_comparisons,
        names: walk.names,
        paths: walk.paths,
        ranges: walk.ranges,
        places,
        program,
    })
}

/// Rewrites `x["name"]` to `x.name`.
fn name_fields(node: &mut IdedExpr, level: usize) {
    // A tree that is too deep is refused.
    if level > DEPTH_MAX * 4 {
        return;
    }
    for child in macros::children(node) {
        name_fields(child, level + 1);
    }
    if let Expr::Call(call) = &mut node.expr
        && let (operators::INDEX, [_, index]) = (call.func_name.as_str(), call.args.as_slice())
        && let Expr::Literal(LiteralValue::String(name)) = &index.expr
    {
        let field = name.inner().to_owned();
        node.expr = Expr::Select(SelectExpr {
            operand: Box::new(call.args.swap_remove(0)),
            field,
            test: false,
        });
    }
}

/// Converts the parser's 1-based line and column to a character offset.
fn offset(source: &str, (line, column): (isize, isize)) -> Option<usize> {
    let above = usize::try_from(line).ok()?.checked_sub(1)?;
    let column = usize::try_from(column).ok()?.checked_sub(1)?;
    let lines: Vec<&str> = source.split_inclusive('\n').take(above).collect();
    Some(lines.iter().map(|line| line.chars().count()).sum::<usize>() + column)
}

/// The prefix of the parser's syntax errors.
const SYNTAX_ERROR: &str = "Syntax error: ";

/// Rewords the parser's message, without its list of expected tokens.
fn in_words(message: &str) -> String {
    let message = message.lines().next().unwrap_or_default();
    let message = message.strip_prefix(SYNTAX_ERROR).unwrap_or(message);
    if let Some(syntax) = message.strip_prefix("unsupported syntax") {
        return match syntax.contains('`') {
            true => "names in backticks are not supported; write `x[\"name\"]`".to_owned(),
            false => "optional values are not supported; check with `has(...)`".to_owned(),
        };
    }
    if message.contains("must be a simple name") {
        return "a computed variable is not supported; name it, as in `list.map(x, x + 1)`".to_owned();
    }
    if message.contains("Recursion limit") {
        return "it is nested too deeply; split it".to_owned();
    }
    if let Some((token, at)) = message
        .strip_prefix("missing ")
        .and_then(|rest| rest.split_once(" at "))
    {
        let token = token.trim_matches('\'');
        return match at.trim_matches('\'') {
            "<EOF>" => format!("missing `{token}` at the end"),
            at => format!("missing `{token}` before `{at}`"),
        };
    }
    let unexpected = [
        "mismatched input '",
        "extraneous input '",
        "token recognition error at: '",
    ];
    match unexpected.iter().find_map(|start| message.strip_prefix(start)) {
        Some(rest) if rest.starts_with("<EOF>") => "unexpected end of the expression".to_owned(),
        Some(rest) => {
            let token = match rest.split_once("' expecting ") {
                Some((token, _)) => token,
                None => rest.strip_suffix('\'').unwrap_or(rest),
            };
            match token.trim() {
                "" => "unexpected line break: within double quotes, YAML turns `\\n` into a line break, so write `\\\\n`"
                    .to_owned(),
                token => format!("unexpected `{token}`"),
            }
        }
        None => message.to_owned(),
    }
}

/// Collects a tree's paths, its size, and its first unsupported construct.
#[derive(Default)]
struct Walk {
    nodes: usize,
    depth: usize,
    level: usize,
    refusal: Option<String>,
    needs_level_4: bool,
    typed: BTreeMap<u64, typed::Operands>,
    device_comparisons: BTreeMap<u64, [ValueSource; 2]>,
    variables: Vec<(String, Vec<String>)>,
    patterns: BTreeMap<u64, Regex>,
    names: BTreeSet<String>,
    paths: BTreeSet<Vec<String>>,
    ranges: BTreeSet<Vec<String>>,
    idents: Vec<(u64, Vec<String>)>,
}

impl Walk {
    /// `bound`: the names that the comprehensions around this node bind.
    fn expr(&mut self, node: &IdedExpr, bound: &[String]) {
        self.nodes += 1;
        self.level += 1;
        self.depth = self.depth.max(self.level);
        // A tree that is too deep is refused; walking on would only use the stack.
        if self.level <= DEPTH_MAX * 4 {
            self.inner(node, bound);
        }
        self.level -= 1;
    }

    fn inner(&mut self, node: &IdedExpr, bound: &[String]) {
        if let Some((root, path)) = path_of(node) {
            self.nodes += path.len() - 1;
            if !bound.contains(&path[0]) {
                self.names.insert(path[0].clone());
                self.idents.push((root, path.clone()));
                self.paths.insert(path);
            }
            return;
        }
        match &node.expr {
            Expr::Call(call) => {
                self.typed
                    .extend(typed::operands(call, &self.variables).map(|read| (node.id, read)));
                let devices = typed::device_operands(call, &self.variables);
                self.device_comparisons
                    .extend(devices.map(|operands| (node.id, operands)));
                self.function(node.id, call);
                if let Some(target) = &call.target {
                    self.expr(target, bound);
                }
                for argument in &call.args {
                    self.expr(argument, bound);
                }
            }
            Expr::Comprehension(comprehension) => self.comprehension(comprehension, bound),
            Expr::List(list) => list.elements.iter().for_each(|e| self.expr(e, bound)),
            Expr::Map(map) => map.entries.iter().for_each(|e| self.entry(&e.expr, bound)),
            Expr::Struct(_) => self.refuse("message types are not supported; write a map: {\"key\": value}"),
            Expr::Literal(LiteralValue::Bytes(_)) => {
                self.refuse("bytes are not supported; use text");
            }
            Expr::Select(select) => self.expr(&select.operand, bound),
            Expr::Unspecified | Expr::Ident(_) | Expr::Literal(_) => {}
        }
    }

    fn refuse(&mut self, message: impl Into<String>) {
        self.refusal.get_or_insert(message.into());
    }

    /// Checks that the function exists and is called in a valid form.
    fn function(&mut self, id: u64, call: &CallExpr) {
        let name = call.func_name.as_str();
        if call.target.is_none() && signatures::is_operator(name) {
            return;
        }
        let Some(Arity { least, most, member }) = signatures::arity(name) else {
            if let Some(sign) = syntax_hints::instead_of(name) {
                return self.refuse(sign);
            }
            if ["all", "exists", "exists_one", "existsOne", "filter", "map"].contains(&name) {
                return self.refuse(format!(
                    "this form of `{name}` is not supported; it has one variable, as in `list.{name}(x, ...)`"
                ));
            }
            let near = crate::nearest::nearest(name, signatures::names());
            let hint = near
                .map(|near| format!("; did you mean `{near}`?"))
                .unwrap_or_default();
            return self.refuse(format!("there is no function `{name}`{hint}"));
        };
        self.needs_level_4 |= signatures::LEVEL_4.contains(&name);
        let given = call.args.len() + usize::from(call.target.is_some());
        if name == "split" && given == 3 {
            return self.refuse("`split` with a limit is not supported; write `text.split(\",\")`");
        }
        if name == "replace" && given == 4 {
            return self.refuse("`replace` with a limit is not supported; write `text.replace(old, new)`");
        }
        if given < least || given > most || (call.target.is_some() && !member) {
            return self.refuse(format!(
                "wrong arguments for `{name}`; call it as `{}`",
                signatures::usage(name)
            ));
        }
        if matches!(name, "matches" | "extract") {
            self.pattern(id, call);
        }
    }

    /// Compiles a pattern, which must be a literal. A pattern from data would turn data into code, and could be made
    /// slow.
    fn pattern(&mut self, id: u64, call: &CallExpr) {
        let name = &call.func_name;
        let Some(Expr::Literal(LiteralValue::String(pattern))) = call.args.last().map(|a| &a.expr) else {
            return self.refuse(format!("the pattern of `{name}` must be a string literal"));
        };
        match RegexBuilder::new(&super::from_re2(pattern.inner()))
            .case_insensitive(matches!(self.typed.get(&id), Some([_, Some(_)])))
            .size_limit(PATTERN_BYTES_MAX)
            .build()
        {
            Ok(pattern) => {
                self.patterns.insert(id, pattern);
            }
            Err(error) => {
                let reason = error.to_string();
                let reason = reason.lines().last().unwrap_or_default();
                self.refuse(format!(
                    "the pattern of `{name}` is not a valid regular expression: {reason}"
                ));
            }
        }
    }

    fn entry(&mut self, entry: &EntryExpr, bound: &[String]) {
        match entry {
            EntryExpr::StructField(field) => self.expr(&field.value, bound),
            EntryExpr::MapEntry(entry) => {
                self.expr(&entry.key, bound);
                self.expr(&entry.value, bound);
            }
        }
    }

    fn comprehension(&mut self, it: &ComprehensionExpr, bound: &[String]) {
        self.expr(&it.iter_range, bound);
        if let Some((_, path)) = path_of(&it.iter_range)
            && !bound.contains(&path[0])
        {
            self.ranges.insert(path);
        }
        let mut inner = bound.to_vec();
        inner.push(it.accu_var.clone());
        inner.extend(it.iter_var2.clone());
        inner.push(it.iter_var.clone());
        self.expr(&it.accu_init, bound);
        self.expr(&it.loop_cond, &inner);
        let list = typed::names_of_items(&it.iter_range, &self.variables);
        self.variables.push((it.iter_var.clone(), list));
        self.expr(&it.loop_step, &inner);
        self.variables.pop();
        self.expr(&it.result, &inner);
    }
}

/// `a.b.c` (also under `has`): the id of `a`, and the segments.
pub(super) fn path_of(node: &IdedExpr) -> Option<(u64, Vec<String>)> {
    let mut fields = Vec::new();
    let mut node = node;
    loop {
        match &node.expr {
            Expr::Ident(name) => {
                fields.push(name.clone());
                fields.reverse();
                return Some((node.id, fields));
            }
            Expr::Select(select) => {
                if fields.len() > DEPTH_MAX * 4 {
                    return None;
                }
                fields.push(select.field.clone());
                node = &select.operand;
            }
            _ => return None,
        }
    }
}
