//! Text to manifest. Every problem is reported, not only the first.

mod action;
mod bits;
mod check;
mod cycles;
mod defaults;
mod delay;
mod embedded;
mod excused;
mod fields;
mod flow;
mod follow;
mod guards;
mod habits;
mod index;
mod kinds;
mod long_loops;
mod looping;
mod named;
mod narrowed;
mod order;
mod policy;
mod reach;
mod schema;
mod secrets;
mod sets;
mod settings;
mod sharing;
mod source_map;
mod standalone;
mod step;
mod template;
mod top;
mod triggers;
mod types;
mod view;

use std::collections::{BTreeMap, BTreeSet};

use expr::document::{Habit, ReadFields, Source};
use expr::yaml::{Data, Key, Node};
use expr::{Place, Problem, Problems};
use integration::CustomActions;

use crate::compat;
use crate::loops::Loops;
use crate::manifest::{FORMAT, Manifest};
use crate::settings::Setting;

pub use schema::schema;
pub use standalone::{Standalone, compile_standalone};

/// The code of the warning about an action that nothing undoes.
pub const NO_UNDO: &str = "W0401";

/// The errors that earlier versions did not find. Only [`Compiled::validated`] refuses them.
const ONLY_FOR_VALIDATE: [&str; 3] = [
    flow::INVALID_LITERAL,
    flow::UNKNOWN_COLUMN,
    action::INVALID_PARAMETER,
];

/// A playbook that compiled.
#[derive(Clone, Debug, PartialEq)]
pub struct Compiled {
    /// The compiled form, from which runs start.
    pub manifest: Manifest,
    /// Problems that do not keep it from running. See [`Compiled::validated`].
    pub warnings: Vec<Problem>,
    /// The loops as they were written.
    pub loops: Loops,
    /// The entries of `settings`, in order. None: the playbook has no such section.
    pub settings: Option<Vec<Setting>>,
    /// The names of the constants that its expressions read.
    pub constants: BTreeSet<String>,
}

impl Compiled {
    /// Applies the stricter rule of `validate`. `text` is the playbook.
    ///
    /// # Errors
    /// A literal or a column is invalid. [`compile`] only warns about that: published playbooks are compiled again
    /// by later versions, and must keep starting.
    pub fn validated(self, text: &str) -> Result<Compiled, Problems> {
        match self.warnings.iter().all(Problem::is_warning) {
            true => Ok(self),
            false => Err(Problems::new(self.warnings, text)),
        }
    }
}

/// Compiles a playbook that uses only built-in actions and those of the library's integrations.
///
/// # Errors
/// All problems of the text at once, with its warnings; the text of the error shows each with its line.
pub fn compile(text: &str) -> Result<Compiled, Problems> {
    compile_with(text, &CustomActions::default())
}

/// Whether a playbook names an action that is not built in. Only then do the published integrations matter to it.
pub fn names_custom_actions(text: &str) -> bool {
    fn names_one(node: &Node) -> bool {
        let Data::Map(entries) = &node.data else {
            return false;
        };
        entries.iter().any(|(key, value)| match &value.data {
            Data::Text(name) => key.name == "do" && catalogue::find(name).is_none(),
            _ => names_one(value),
        })
    }
    Source::parse(text, "a playbook", "").is_ok_and(|(_, root)| names_one(&root))
}

/// For each problem of a playbook, the name of the step in whose text it lies. A loop counts as one step.
pub fn steps_of(problems: &[Problem], text: &str) -> Vec<Option<String>> {
    /// The entry of a map that a place belongs to.
    fn entry_at(map: &Node, place: Place) -> Option<&(Key, Node)> {
        let Data::Map(entries) = &map.data else {
            return None;
        };
        let before = entries.iter().filter(|(key, _)| key.place <= place);
        before.max_by_key(|(key, _)| key.place)
    }
    if problems.is_empty() {
        return Vec::new();
    }
    let root = Source::parse(text, "a playbook", "").ok().map(|(_, root)| root);
    let step_of = |problem: &Problem| {
        let (section, steps) = entry_at(root.as_ref()?, problem.place)?;
        if !["steps", "finally"].contains(&section.name.as_str()) {
            return None;
        }
        Some(entry_at(steps, problem.place)?.0.name.clone())
    };
    problems.iter().map(step_of).collect()
}

/// Compiles a playbook that may use these custom actions.
///
/// # Errors
/// As [`compile`].
pub fn compile_with(text: &str, actions: &CustomActions) -> Result<Compiled, Problems> {
    let hint = "move data into inputs and split the rest into playbooks";
    let (source, root) = Source::parse(text, "a playbook", hint)?;
    let mut compiler = Compiler {
        source,
        actions: actions.clone(),
        ..Compiler::default()
    };
    let built = compiler.playbook(&root);
    // The checks consume the list of expressions.
    let constants = compiler.constants();
    let mut manifest = built.map(|(manifest, steps, finally)| {
        compiler.warn_braced_names(&root);
        compiler.check(&manifest, &steps, &finally);
        compiler.secrets(&root);
        compiler.warn_unread();
        manifest
    });
    let can_run = |found: &[Problem]| {
        found
            .iter()
            .all(|problem| problem.is_warning() || ONLY_FOR_VALIDATE.contains(&problem.code))
    };
    // The types of literals are known only after the checks, so a second pass puts their canonical form in.
    if can_run(&compiler.found) && !compiler.respelled.is_empty() {
        let mut second = Compiler {
            respelled: std::mem::take(&mut compiler.respelled),
            actions: actions.clone(),
            ..Compiler::default()
        };
        manifest = second.playbook(&root).map(|(manifest, ..)| manifest);
        compiler
            .found
            .extend(second.found.into_iter().filter(|problem| !problem.is_warning()));
    }
    let mut paths = compiler.uses.iter().flat_map(|used| &used.parsed.paths);
    compiler.needs_level_4 |= paths.any(|path| *path == ["agent", "isolated"]);
    match &mut manifest {
        Some(manifest) if compiler.needs_level_6 => manifest.format = FORMAT,
        Some(manifest) if compiler.needs_level_5 => {
            manifest.format = manifest.format.max(compat::FORMAT_SETTINGS);
        }
        Some(manifest) if compiler.needs_level_4 => {
            manifest.format = manifest.format.max(compat::FORMAT_NAMED);
        }
        Some(manifest) if compiler.reads_coverage => {
            manifest.format = manifest.format.max(compat::FORMAT_COVERED);
        }
        _ => {}
    }
    compiler.found.sort_by_key(|p| (p.place, p.code));
    compiler.found.dedup();
    match manifest {
        Some(manifest) if can_run(&compiler.found) => Ok(Compiled {
            manifest,
            constants,
            settings: compiler.settings,
            warnings: compiler.found,
            loops: compiler.written,
        }),
        _ => Err(Problems::new(compiler.found, text)),
    }
}

/// The state of one compilation.
#[derive(Default)]
struct Compiler {
    found: Vec<Problem>,
    /// It compiles one expression that somebody tries on a run, and no playbook.
    is_standalone: bool,
    actions: CustomActions,
    /// See [`Manifest::integrations`].
    integrations: BTreeMap<String, std::sync::Arc<str>>,
    /// The hosts of the programs that steps without `targets` run.
    sets_of_programs: BTreeMap<String, crate::manifest::TargetSet>,
    /// The sections that are not maps, as messages name them.
    not_maps: Vec<String>,
    excused: excused::Excused,
    uses: Vec<template::Use>,
    /// The conditions that precede the next expression, each as its use and its result.
    assumed: Vec<(usize, bool)>,
    /// Texts that are spelt like a reference.
    plain: Vec<template::Plain>,
    /// The steps that an `on_failure` compensates.
    undone: Vec<policy::Undone>,
    /// The round of a loop that is being compiled.
    round: looping::Round,
    /// The item variable of the step that is being compiled.
    item: Option<String>,
    /// An earlier round of the loop has already reported the same problems.
    repeated: bool,
    /// The text of the playbook.
    source: Source,
    /// The positions of the steps by name, without `finally`.
    positions: BTreeMap<String, usize>,
    /// The source with canonical literals, for each use that needs respelling.
    respelled: BTreeMap<usize, String>,
    /// The loops, with the written names of their unrolled steps.
    written: Loops,
    /// The steps of `finally`, by name.
    finally: Vec<String>,
    /// An expression reads the `coverage` of a task.
    reads_coverage: bool,
    /// The playbook uses a part of the language that coordinators below feature level 4 lack.
    needs_level_4: bool,
    /// The same for feature level 5.
    needs_level_5: bool,
    /// The same for feature level 6.
    needs_level_6: bool,
    /// See [`Compiled::settings`].
    settings: Option<Vec<Setting>>,
    /// The entries of `let`, in order.
    named: Vec<named::NamedValue>,
    /// The target sets with `within`, by name.
    narrowed: BTreeMap<String, narrowed::NarrowedSet>,
    /// The fields in `defaults`, by the kind of step.
    defaults: BTreeMap<String, Vec<(Key, Node)>>,
}

impl ReadFields for Compiler {
    fn habit(&mut self, map: &Node, what: &str, name: &str, value: &Node) -> Option<Habit> {
        self.find_habit(map, what, name, value)
    }

    /// Records a problem, mapped to the names and the position in the source.
    fn problem(
        &mut self,
        code: &'static str,
        place: Place,
        message: impl Into<String>,
        hint: impl Into<String>,
    ) {
        if self.repeated {
            return;
        }
        let message = self.written.text(message.into());
        let hint = self.written.text(hint.into());
        self.report(code, self.source.place_of(place), message, hint);
    }
}

impl Compiler {
    /// Warns of literals that the run uses in their refanged form.
    fn warn_refanged(&mut self, place: Place, refanged: &[String]) {
        if let Some(summary) = values::summarize_refanged(refanged) {
            let hint = "write the value as the run uses it";
            self.problem("W0410", place, format!("this is {summary}"), hint);
        }
    }

    /// Records a problem unchanged.
    fn report(&mut self, code: &'static str, place: Place, message: String, hint: String) {
        if !self.repeated {
            self.found.push(Problem {
                code,
                place,
                message,
                hint,
            });
        }
    }

    /// Builds the manifest. Also returns `steps` and `finally` with their places.
    fn playbook(&mut self, root: &Node) -> Option<(Manifest, Vec<step::Placed>, Vec<step::Placed>)> {
        if self.refuse_foreign_file(root) {
            return None;
        }
        let fields = self.fields(root, "a playbook", fields::TOP)?;
        let playbook = self.name_of(root, &fields);
        let version = self.version_of(root, &fields);
        let info = fields
            .get("info")
            .map_or_else(|| serde_json::json!({}), |node| self.info(node));
        self.settings = fields.get("settings").map(|node| self.read_settings(node));
        if let Some(node) = fields.get("let") {
            self.named_values(node);
        }
        if let Some(node) = fields.get("defaults") {
            self.read_defaults(node);
        }
        let inputs = fields
            .get("inputs")
            .map(|node| self.inputs(node))
            .unwrap_or_default();
        let mut triggers = fields
            .get("triggers")
            .map(|node| self.triggers(node, &inputs))
            .unwrap_or_default();
        if let Some(node) = fields.get("owner") {
            self.owner(node, &mut triggers);
        }
        let limits = fields
            .get("limits")
            .map(|node| self.limits(node))
            .unwrap_or_default();
        let mut targets = fields
            .get("targets")
            .map(|node| self.targets(node))
            .unwrap_or_default();
        let (mut steps, mut finally) = self.all_steps(root, &fields)?;
        for placed in steps.iter_mut().chain(&mut finally) {
            self.pin_custom_actions(&mut placed.step);
        }
        targets.append(&mut self.sets_of_programs);
        self.check_long_loops(&steps);
        sets::allow_empty_sets(&mut targets, || {
            steps.iter().chain(&finally).map(|placed| &placed.step)
        });
        self.follow(&mut steps);
        let outputs = fields
            .get("outputs")
            .map(|node| self.outputs(node))
            .unwrap_or_default();
        let manifest = Manifest {
            format: compat::lowest_format(steps.iter().chain(&finally).map(|placed| &placed.step)),
            playbook,
            version,
            info,
            triggers,
            inputs,
            limits,
            targets,
            named: self.definitions(),
            steps: steps.iter().map(|s| s.step.clone()).collect(),
            finally: finally.iter().map(|s| s.step.clone()).collect(),
            outputs,
            integrations: self.integrations.clone(),
        };
        Some((manifest, steps, finally))
    }
}
