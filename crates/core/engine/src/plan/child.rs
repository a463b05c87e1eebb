//! Plans the child run of a `playbook` step: its version, inputs and hosts.
//!
//! [`ChildRequest::of`] copies the request out of the state, [`ChildRequest::bind`] compiles and binds it, and [`BoundChildRequest::make_plan`] builds
//! the plan. The stages are separate so that compiling and planning do not hold the state. Any
//! error becomes the attempt's outcome, with a code that playbooks can match on. If an operator retried an earlier
//! attempt's child run and it succeeded, this attempt reuses its result, so no work is done twice.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock, OnceLock};

use catalogue::Impact;
use expr::canonical::canonical_json;
use playbook::manifest::{Kind, Manifest, TriggerOn};
use serde_json::Value;

use super::{ClusterView, CompiledPlaybooks, Draft, HashedManifest, PlanError};
use crate::codes::{EXPECTATION, INPUTS, NO_SUCH_PLAYBOOK, REFUSED, TARGETS, TOO_DEEP};
use crate::command::{CallEnded, Outcome, OutcomeStatus, StartChild, StepMetadata};
use crate::id::{AgentId, AttemptKey, RunId};
use crate::limits::PARAMETERS_BYTES_MAX;
use crate::plan::untrusted_targeting::names_hosts;
use crate::plan_hash::set_of;
use crate::sources::parsed;
use crate::state::runs::RunStatus;
use crate::state::runs::assignments::assignment_of;
use crate::state::runs::task_lifecycle::error;
use crate::state::{Run, State};

/// The playbook that a step names, compiled or as text.
#[derive(Clone, Debug)]
pub(crate) enum Source {
    /// It is compiled already.
    Manifest(HashedManifest),
    /// As it was published.
    Text(Arc<str>, playbook::CustomActions),
}

/// An attempt's request for a child run, copied out of the state.
#[derive(Clone, Debug)]
pub struct ChildRequest {
    attempt: AttemptKey,
    /// The further attempts whose items are in `given`.
    others: Vec<AttemptKey>,
    source: Source,
    given: Arc<str>,
    config: Arc<Value>,
    requester: String,
    /// Nobody reviewed the parent run's plan.
    unattended: bool,
    /// The parent run's hosts, if task results determine the inputs. The child may then act only on these.
    within: Option<BTreeSet<AgentId>>,
    /// An earlier attempt's child run that has since succeeded.
    done: Option<ChildResult>,
}

/// The result of a successful child run.
#[derive(Clone, Debug)]
struct ChildResult {
    manifest: Arc<Manifest>,
    inputs: Arc<Value>,
    outputs: Arc<Value>,
}

/// A request with its playbook compiled and its inputs bound.
#[derive(Debug)]
pub struct BoundChildRequest {
    asked: ChildRequest,
    draft: Draft,
}

impl ChildRequest {
    /// The attempt that asks.
    pub(crate) fn attempt(&self) -> AttemptKey {
        self.attempt
    }

    /// Copies the attempt's request. None: it no longer needs a child run.
    ///
    /// # Errors
    /// The attempt's outcome, if the playbook is not published or the nesting is too deep.
    pub fn of(state: &State, attempt: AttemptKey) -> Option<Result<ChildRequest, Box<Outcome>>> {
        let run = state.wants_child(&attempt).ok()?;
        let step = attempt.task.step;
        let Kind::Playbook { name, depth_max, .. } = &run.declared(step).kind else {
            return None;
        };
        let version = run.version_begun(step);
        let Some(parent) = run.parent_of_child(&attempt, *depth_max) else {
            let depth = run.origin().map_or(0, |parent| parent.depth);
            return Some(Err(failed(
                TOO_DEEP,
                format!(
                    "runs are already nested {depth} levels deep, the limit that `max_depth` sets: raise it on \
                     this step and on its parent steps"
                ),
            )));
        };
        let Some(source) = source(state, Some(run), name, version) else {
            let which = version.map_or("no version of it is published".to_owned(), |version| {
                format!("its version {version} is not published")
            });
            return Some(Err(failed(
                NO_SUCH_PLAYBOOK,
                format!("there is no playbook {name}: {which}; publish it with `cordon playbook publish`"),
            )));
        };
        let hosts = || run.targets.values().flatten().cloned().collect();
        // A task that started over, or whose child missed the expectation, needs a new run. Otherwise use the last
        // child, because later attempts may have started none.
        let error = run.task(step, attempt.task.item).error.as_deref();
        let goes_on = error.is_some_and(|why| why.code != EXPECTATION);
        let before = state.children_of_task(attempt.task).last();
        let before = before.filter(|child| goes_on && child.was_tried_again());
        Some(Ok(ChildRequest {
            attempt,
            others: Vec::new(),
            source,
            given: assignment_of(run, attempt.task, run.task(step, attempt.task.item))?.parameters,
            config: run.config.clone(),
            requester: run.requester.clone(),
            unattended: state.is_unattended(run),
            within: parent.from_results.then(hosts),
            done: before.and_then(ChildResult::by),
        }))
    }

    /// One request for a batch: each list has the items of all, without repeats. It takes as many of `others` as fit.
    pub(crate) fn joined_with(mut self, others: &[ChildRequest]) -> ChildRequest {
        if others.is_empty() {
            return self;
        }
        let (mut inputs, mut bytes) = (parsed(&self.given), self.given.len());
        let mut seen = BTreeSet::from_iter(items_of(&inputs).into_keys());
        for other in others {
            let mut items = items_of(&parsed(&other.given));
            items.retain(|key, _| !seen.contains(key));
            bytes += items.keys().map(|(_, text)| text.len() + 1).sum::<usize>();
            if bytes > PARAMETERS_BYTES_MAX {
                break;
            }
            for (key, item) in items {
                if let Value::Array(list) = &mut inputs[&key.0] {
                    list.push(item);
                }
                seen.insert(key);
            }
            if let Some(within) = &mut self.within {
                within.extend(other.within.iter().flatten().cloned());
            }
            self.others.push(other.attempt);
            self.done = None;
        }
        self.given = canonical_json(&inputs).into();
        self
    }

    /// Binds the inputs, and compiles the playbook if it is not among `playbooks`.
    ///
    /// # Errors
    /// The attempt's outcome, if the playbook no longer compiles, rejects the inputs, or already succeeded with them.
    pub fn bind(self, playbooks: &CompiledPlaybooks) -> Result<BoundChildRequest, Box<Outcome>> {
        let manifest = match &self.source {
            Source::Manifest(manifest) => manifest.clone(),
            Source::Text(text, actions) => match playbooks.compile(text, actions) {
                Ok(compiled) => compiled.manifest.clone(),
                Err(problems) => return Err(failed(REFUSED, problems.in_short())),
            },
        };
        let given: Value =
            serde_json::from_str(&self.given).map_err(|why| failed(INPUTS, why.to_string()))?;
        let draft = Draft::bind(manifest, &given, (*self.config).clone())
            .map_err(|problems| failed(INPUTS, problems.in_short()))?;
        let is_this =
            |done: &&ChildResult| *done.manifest == *draft.manifest() && *done.inputs == *draft.inputs();
        if let Some(done) = self.done.as_ref().filter(is_this) {
            return Err(Box::new(Outcome {
                status: OutcomeStatus::Succeeded,
                output: (*done.outputs).clone(),
                error: None,
            }));
        }
        Ok(BoundChildRequest { asked: self, draft })
    }
}

/// The items of all lists among some inputs, by the input's name and the item's JSON.
fn items_of(inputs: &Value) -> BTreeMap<(String, String), Value> {
    let lists = inputs.as_object().into_iter().flatten();
    lists
        .flat_map(|(name, list)| {
            list.as_array()
                .into_iter()
                .flatten()
                .map(move |item| (name, item))
        })
        .map(|(name, item)| ((name.clone(), canonical_json(item)), item.clone()))
        .collect()
}

impl ChildResult {
    fn by(run: &Run) -> Option<ChildResult> {
        (run.status == RunStatus::Succeeded && run.undo.is_nothing()).then(|| ChildResult {
            manifest: run.manifest().clone(),
            inputs: run.inputs.clone(),
            outputs: run.outputs.clone().unwrap_or_default(),
        })
    }
}

impl BoundChildRequest {
    /// Copies the part of the state that planning reads.
    pub fn cluster_view(&self, state: &State) -> ClusterView {
        let line = match self.asked.others.is_empty() {
            true => state.line_of(self.asked.attempt.task.run),
            false => BTreeSet::new(),
        };
        let scope = state.scope_below(self.asked.attempt.task.run);
        self.draft
            .cluster_view(state, &line)
            .within(scope)
            .unattended(self.asked.unattended)
    }

    /// Builds the plan, and returns the command that starts it.
    ///
    /// # Errors
    /// The attempt's outcome, if the child run cannot start.
    pub fn make_plan(self, cluster_view: &ClusterView, run: RunId) -> Result<StartChild, Box<Outcome>> {
        let ChildRequest {
            attempt,
            others,
            requester,
            within,
            ..
        } = self.asked;
        let plan = self
            .draft
            .make_plan(cluster_view, &requester)
            .map_err(|why| match why {
                PlanError::Targets(problems) => failed(TARGETS, problems.in_short()),
                PlanError::FactsDecide { .. }
                | PlanError::HostDecides { .. }
                | PlanError::Unconfirmed { .. } => failed(TARGETS, why.to_string()),
                PlanError::Limits { .. } | PlanError::AllHeld { .. } => failed(REFUSED, why.to_string()),
            })?;
        if let Some(within) = within {
            stays_within(&plan.manifest, &plan.targets, &within)?;
        }
        Ok(StartChild {
            attempt,
            others,
            start: plan.start(run, None),
        })
    }
}

impl Source {
    /// The playbook, if it compiles.
    pub fn manifest(&self) -> Option<Arc<Manifest>> {
        match self {
            Source::Manifest(hashed) => Some(hashed.manifest.clone()),
            Source::Text(text, actions) => {
                Some(Arc::new(playbook::compile_with(text, actions).ok()?.manifest))
            }
        }
    }
}

/// The report for an attempt that starts no run.
pub(crate) fn not_begun(attempt: AttemptKey, end: Outcome) -> CallEnded {
    CallEnded::new(attempt, end)
}

/// The outcome of an attempt whose child run the cluster refuses.
pub fn refused(why: &impl ToString) -> Box<Outcome> {
    failed(REFUSED, why.to_string())
}

fn failed(code: &str, why: String) -> Box<Outcome> {
    Box::new(Outcome {
        status: OutcomeStatus::Failed,
        output: Value::Null,
        error: Some(error(code, why)),
    })
}

/// Finds the playbook that a step names, by default its newest version. A reference to the run's own playbook and
/// version uses the run's manifest, published or not.
pub(crate) fn source(state: &State, run: Option<&Run>, name: &str, version: Option<u32>) -> Option<Source> {
    let actions = state.custom_actions();
    if let Some(own) = name.strip_prefix(playbook::library::PREFIX) {
        let text = playbook::library::find_for_level(own, state.feature_level())?;
        let is_todays = playbook::library::find(own) == Some(text);
        return Some(match of_library(own)? {
            compiled if is_todays && compiled.manifest.is_current(&actions) => Source::Manifest(compiled),
            _ => Source::Text(text.into(), actions),
        });
    }
    let published = state.playbooks().get(name, version);
    let asked = version.or(published.map(|published| published.version));
    let is_own = |own: &Manifest| own.playbook == name && asked.is_none_or(|asked| asked == own.version);
    let stored = |manifest: &Arc<Manifest>, hash| {
        let manifest = manifest.clone();
        Source::Manifest(HashedManifest { manifest, hash })
    };
    if let Some(run) = run.filter(|run| is_own(run.manifest())) {
        return Some(stored(run.manifest(), run.manifest_hash));
    }
    let published = published?;
    Some(match state.manifest(&published.manifest_hash) {
        Some(manifest) if manifest.is_current(&actions) => stored(manifest, published.manifest_hash),
        _ => Source::Text(published.text.clone(), actions),
    })
}

/// A playbook of the library. Each plan of its parent reads it several times, so it is compiled only once.
fn of_library(name: &str) -> Option<HashedManifest> {
    static COMPILED: LazyLock<BTreeMap<&str, OnceLock<Option<HashedManifest>>>> = LazyLock::new(|| {
        (playbook::library::all().iter())
            .map(|(name, _)| (*name, OnceLock::new()))
            .collect()
    });
    let compile = || {
        Some(HashedManifest::from(
            playbook::compile(playbook::library::find(name)?).ok()?.manifest,
        ))
    };
    COMPILED.get(name)?.get_or_init(compile).clone()
}

/// The worst-case impact of a named playbook. An unknown playbook has the highest impact.
pub(crate) fn impact_of(state: &State, run: &Run, name: &str, version: Option<u32>) -> Impact {
    let manifest = source(state, Some(run), name, version).and_then(|source| source.manifest());
    manifest.map_or(Impact::Configure, |manifest| worst(&manifest))
}

/// The worst-case impact of a playbook. One that starts other playbooks has the highest impact.
pub(crate) fn worst(manifest: &Manifest) -> Impact {
    let steps = manifest.steps.iter().chain(&manifest.finally);
    steps
        .map(|step| StepMetadata::of(step).impact)
        .max()
        .unwrap_or(Impact::Observe)
}

impl crate::command::StartRun {
    /// Whether the run is held back while the disks are nearly full. One that may do more than collect never is: the
    /// space that is left is kept for containing an attack. Nor is one that may notify people of an event.
    pub fn needs_room(&self) -> bool {
        self.manifest.as_ref().is_some_and(|manifest| {
            let mut steps = manifest.steps.iter().chain(&manifest.finally);
            let may_page = self.fired.is_some()
                && manifest
                    .triggers
                    .iter()
                    .any(|trigger| !matches!(trigger.on, TriggerOn::Schedule { .. }))
                && steps.any(|step| matches!(step.kind, Kind::Notify { .. }));
            worst(manifest) <= Impact::Collect && !may_page
        })
    }
}

/// If hosts' results determine a child's inputs, it may act above `collect` only on hosts in the parent's plan. A host
/// therefore cannot widen the targets through its results.
fn stays_within(
    manifest: &Manifest,
    targets: &BTreeMap<String, Vec<AgentId>>,
    within: &BTreeSet<AgentId>,
) -> Result<(), Box<Outcome>> {
    for step in manifest.steps.iter().chain(&manifest.finally) {
        let Some(set) = set_of(step).filter(|_| StepMetadata::of(step).impact > Impact::Collect) else {
            continue;
        };
        let outside = targets
            .get(set)
            .into_iter()
            .flatten()
            .find(|host| !within.contains(host));
        if let Some(host) = outside.filter(|_| names_hosts(manifest, set)) {
            return Err(failed(
                TARGETS,
                format!(
                    "results decide the hosts of the set {set}, on which step {} acts, and {host} is in no \
                     target set of the parent run: add a target set to the parent playbook that holds every \
                     host on which the child may act",
                    step.name
                ),
            ));
        }
    }
    Ok(())
}
