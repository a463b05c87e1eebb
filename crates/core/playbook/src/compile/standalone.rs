//! Compiles an expression that somebody tries on a run, with the checks that it would get in the run's playbook.

use std::collections::BTreeMap;

use expr::document::{ReadFields, ReadTemplates, Source};
use expr::yaml::{Data, Node};
use expr::{Place, Problems};

use super::Compiler;
use super::step::{Placed, set_of};
use super::template::Context;
use crate::manifest::{Expression, FanOut, Kind, Manifest, Rule, Step};

/// The step in which the expression stands if it is for a host. No real step can have this name.
const READER: &str = "the expression";
/// The problem that an output may be missing in some run. For one given run, the evaluation shows whether it is.
const MAY_BE_MISSING: &str = "E0311";
/// The problem that `steps.NAME.here` is read where it has no value.
const NOT_HERE: &str = "E0309";
/// The hint for an expression that reads what only a task on a host has.
pub(super) const CHOOSE_HOST: &str = "choose a host with `--host`";

/// An expression that is not part of its playbook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Standalone {
    /// The expression as a manifest would have it.
    pub expression: Expression,
    /// The target set of the steps whose `here` it reads, if any.
    pub targets: Option<String>,
}

/// Compiles `source` as an output of the playbook, or, `for_host`, as the condition of a task after all steps.
///
/// # Errors
/// All errors, with their places in `source`. Warnings are left out, because they are about other runs.
pub fn compile_standalone(manifest: &Manifest, source: &str, for_host: bool) -> Result<Standalone, Problems> {
    let node = Node {
        place: Place { line: 1, column: 1 },
        data: Data::Text(source.to_owned()),
    };
    let context = match for_host {
        true => Context::Task(READER.to_owned()),
        false => Context::Outputs,
    };
    let mut compiler = Compiler {
        source: Source::of(source),
        is_standalone: true,
        ..Compiler::default()
    };
    compiler.adopt_definitions(&manifest.named, node.place);
    if compiler.expression(&node, &context, None).is_none() {
        return Err(Problems::new(compiler.found, source));
    }
    refuse_whole_steps(&mut compiler, source);
    let read_here = compiler.uses.iter().flat_map(|used| &used.here);
    let mut read_here = read_here.filter_map(|name| manifest.step(manifest.step_number(name)?));
    let targets = read_here.find_map(|step| set_of(&step.over)).map(str::to_owned);

    let steps = Vec::from_iter(manifest.steps.iter().cloned().map(unplaced));
    let reader = reader(targets.clone().unwrap_or_default());
    let finally = Vec::from_iter(manifest.finally.iter().cloned().chain([reader]).map(unplaced));
    compiler.check(manifest, &steps, &finally);

    // The steps have no places, so only the expression's own problems have a line.
    let mut errors = std::mem::take(&mut compiler.found);
    errors
        .retain(|problem| problem.place.line > 0 && !problem.is_warning() && problem.code != MAY_BE_MISSING);
    for problem in errors.iter_mut().filter(|_| !for_host) {
        if problem.code == NOT_HERE {
            "`here` is the result on one host, but no host is chosen".clone_into(&mut problem.message);
            CHOOSE_HOST.clone_into(&mut problem.hint);
        }
    }
    // As in a playbook, a second pass puts in the canonical form of the literals.
    match compiler.expression(&node, &context, None) {
        Some(expression) if errors.is_empty() => Ok(Standalone { expression, targets }),
        _ => Err(Problems::new([errors, compiler.found].concat(), source)),
    }
}

/// A scope has only those lists of tasks that the expression names. So a whole step would seem to have no tasks.
fn refuse_whole_steps(compiler: &mut Compiler, source: &str) {
    let (used, place) = (&compiler.uses[0], compiler.uses[0].place);
    let mut whole = used
        .parsed
        .paths
        .iter()
        .filter(|path| path.len() == 2 && path[0] == "steps");
    // A computed key names all lists.
    if let Some(step) = whole
        .next()
        .map(|path| path.join("."))
        .filter(|step| !source.contains(&format!("{step}[")))
    {
        let hint =
            format!("write `{step}.items` for all of its tasks, or `.ok`, `.failed`, `.output` or `.status`");
        compiler.problem("E0308", place, format!("`{step}` needs a field"), hint);
    }
}

/// A step over this target set that does nothing.
fn reader(targets: String) -> Step {
    let rules = vec![Rule {
        when: None,
        set: BTreeMap::new(),
    }];
    Step {
        over: FanOut::Targets(targets),
        ..Step::plain(READER.to_owned(), Kind::Decide { rules })
    }
}

fn unplaced(step: Step) -> Placed {
    Placed {
        step,
        place: Place::default(),
        targets: None,
        item: None,
        asked: Vec::new(),
        uses: 0..0,
    }
}
