//! The playbook and inputs of a run: one action, or a playbook of the library.
//!
//! A playbook of the library is started by its name, and everything else is an input or an option of the run. A job writes a
//! playbook only for one action.

use catalogue::{Action, CONNECTION, Impact, RunsOn, container::PARAMETER as CONTAINER, query::PACK};
use client::Result;
use playbook::CustomActions;
use serde_json::{Map, Value, json};

use crate::{
    columns::{self, Columns},
    containers,
    file_query::choose_paths,
    one_action::OneAction,
    parameters::{self, misfit},
    start,
    view::{Filter, View},
};

/// How long a job waits for an offline host, unless it is told otherwise.
pub const WAIT_MS_DEFAULT: u64 = 60_000;
/// The name of a job's target set.
pub const TARGETS: &str = "all";
/// The input that keeps a query's [`View`], so that its result reads the same later.
pub(crate) const VIEW_INPUT: &str = "view";
/// From so many hosts on, a query packs its rows.
const PACK_HOSTS_MIN: usize = 20;
/// The planner reads these before the run, to know where a step runs and how grave it is.
const LITERAL: [&str; 2] = [CONNECTION, "method"];

/// A run that can be planned and started.
#[derive(Clone, Debug)]
pub struct Job {
    source: Source,
    is_on_hosts: bool,
    impact: Impact,
    /// See [`crate::start::Request::wait_offline_ms`].
    pub wait_offline_ms: Option<u64>,
    pub inputs: Map<String, Value>,
    /// Notes on values that were given defanged, or look mistyped.
    pub warnings: Vec<String>,
}

/// Where a job's playbook comes from.
#[derive(Clone, Debug)]
enum Source {
    Action(OneAction),
    Library {
        name: String,
        /// This program's copy.
        text: &'static str,
    },
}

impl Job {
    /// One action. `name` is the playbook's, as lists of runs show it.
    ///
    /// # Errors
    /// The parameters do not fit the action.
    pub fn action(name: &str, action: &Action, given: Map<String, Value>) -> Result<Job> {
        let given = Value::Object(given);
        let mut with = given.clone();
        catalogue::canonical(action.parameters_schema(), &mut with);
        let mut findings = action.check_parameters(&with);
        findings.extend(misplaced(action, &with));
        if !findings.is_empty() {
            return Err(misfit(action, &findings.join("; ")));
        }
        let mut job = Job::unchecked(name, action, &with);
        let refanged = values::summarize_refanged(&values::refanged_texts(&given, &with));
        job.warnings
            .extend(refanged.map(|summary| format!("a value is {summary}")));
        Ok(job)
    }

    /// `host.query`, with the costly columns that the view reads. Hosts leave out rows that cannot fit it.
    ///
    /// # Errors
    /// An unknown table or column, a wrong condition, or parameters that the table does not take.
    pub fn query(name: &str, table: &str, mut given: Map<String, Value>, view: &View) -> Result<Job> {
        let table = columns::table(table)?;
        let filter = Filter::new(view, &Columns::of_table(table, &[]))?;
        filter.check_values(table)?;
        let asked = given.get("include").and_then(Value::as_array);
        let mut include = asked.cloned().unwrap_or_default();
        for needed in filter.columns().flat_map(|name| table.includes_for(name)) {
            if !include.iter().any(|asked| asked == needed) {
                include.push(needed.into());
            }
        }
        let mut equals = filter.required_values();
        equals.retain(|name, _| table.column(name).is_some());
        let mut warnings = Vec::new();
        for (column, values) in &equals {
            for value in values.iter().filter_map(Value::as_str) {
                let known = columns::other_spelling(table, column, value);
                warnings
                    .extend(known.map(|known| format!("`{column}` has the value `{known}`, not `{value}`")));
            }
        }
        if table.name == "files" {
            warnings.extend(choose_paths(&mut given, &filter)?);
        }
        given.insert("table".into(), table.name.into());
        if !include.is_empty() {
            given.insert("include".into(), include.into());
        }
        if !equals.is_empty() {
            given.insert("equals".into(), json!(equals));
        }
        let mut job = Job::action(name, parameters::action("host.query")?, given)?;
        job.warnings.extend(warnings);
        if *view != View::default() {
            job.set_input(VIEW_INPUT, json!(view));
        }
        Ok(job)
    }

    /// A playbook of the library whose steps act on the set [`TARGETS`].
    ///
    /// # Errors
    /// There is no such playbook.
    pub fn library(name: &str) -> Result<Job> {
        Ok(Job::of_library_text(name, crate::library::own_text(name)?))
    }

    /// A newer cluster runs its own text of that name.
    pub(crate) fn of_library_text(name: &str, text: &'static str) -> Job {
        let manifest = playbook::compile(text)
            .expect("the library's texts compile")
            .manifest;
        let impacts = manifest
            .steps
            .iter()
            .filter_map(|step| Some(step.action()?.impact));
        Job {
            source: Source::Library {
                name: name.to_owned(),
                text,
            },
            is_on_hosts: !manifest.targets.is_empty(),
            impact: impacts.fold(Impact::Observe, Impact::max),
            wait_offline_ms: None,
            inputs: Map::new(),
            warnings: Vec::new(),
        }
    }

    /// The library's playbook that isolates hosts for this long. The addresses in `allow` stay reachable.
    ///
    /// # Errors
    /// The duration or an address is not valid.
    pub fn isolate(ttl: &str, allow: &[String]) -> Result<Job> {
        // The playbook would find a wrong address only when the run has begun.
        let mut with = Map::from_iter([("ttl".to_owned(), json!(ttl))]);
        with.extend((!allow.is_empty()).then(|| ("allow".to_owned(), json!(allow))));
        Job::action("isolate", parameters::action("host.isolate")?, with)?;
        let mut job = Job::library("isolate")?;
        job.set_input("reason", "no reason was given".into());
        job.set_input("ttl", json!(ttl));
        job.set_input("allow", json!(allow));
        Ok(job)
    }

    /// The library's playbook that ends the isolation of hosts. It needs the input `reason`.
    ///
    /// # Errors
    /// The library lacks it.
    pub fn release() -> Result<Job> {
        let mut job = Job::library("un-isolate")?;
        // A rollback of the isolation asks about critical hosts only, and both ways must need the same people.
        job.set_input("approve_all", false.into());
        Ok(job)
    }

    /// Whether it needs hosts. Otherwise the coordinators carry it out.
    pub fn is_on_hosts(&self) -> bool {
        self.is_on_hosts
    }

    /// The greatest impact of its actions.
    pub fn impact(&self) -> Impact {
        self.impact
    }

    /// Makes exactly these hosts the targets. The cluster refuses one that is unknown or outside the scope.
    pub fn set_hosts(&mut self, hosts: Vec<String>) {
        self.inputs.insert("hosts".into(), hosts.into());
    }

    /// Gives each of these pods or containers a task of its own. Their hosts must become the targets.
    ///
    /// # Errors
    /// The job's action takes no container.
    pub fn set_containers(&mut self, targets: &[containers::Target]) -> Result<()> {
        if let Source::Action(one) = &mut self.source {
            let table = self
                .inputs
                .get("table")
                .and_then(|name| catalogue::table::find(name.as_str()?));
            let takes_one =
                parameters::action(one.action)?.parameters_schema()["properties"][CONTAINER].is_object();
            if one.action == catalogue::FILE_COLLECT.name {
                // Actions on files reach a container by the path.
                let root = format!(
                    "'{}/' + container.name.replace('/', '_')",
                    catalogue::container::FOLDER
                );
                for (name, template) in one
                    .with
                    .iter_mut()
                    .filter(|(name, _)| ["paths", "roots"].contains(&name.as_str()))
                {
                    *template = format!("${{inputs.{name}.map(path, {root} + path)}}").into();
                }
            } else if takes_one && table.is_none_or(|table| table.takes.contains(&CONTAINER)) {
                self.inputs.remove(CONTAINER);
                one.with.insert(CONTAINER.into(), "${container.name}".into());
            } else {
                let what = table.map_or(one.action.to_owned(), |table| {
                    format!("the table `{}`", table.name)
                });
                let hosts = containers::hosts_of(targets).join(", ");
                return Err(crate::invalid(
                    format!("{what} is for a whole host, and not for a container"),
                    format!("to use it there, name {hosts}"),
                ));
            }
            one.is_for_each_container = true;
        }
        self.set_input(containers::INPUT, json!(targets));
        Ok(())
    }

    /// Lets a query of many hosts pack its rows. Returns whether it does.
    pub fn pack_rows(&mut self, hosts: usize) -> bool {
        const STEP: &str = "host_query";
        let is_packed = hosts >= PACK_HOSTS_MIN
            && matches!(&self.source, Source::Action(one) if one.step_name() == STEP && !one.is_for_each_container)
            && !self.inputs.contains_key(PACK)
            // The action refuses to pack secrets.
            && !self.inputs.contains_key("secrets")
            && !self.inputs.get("include").is_some_and(catalogue::query::copies_secrets);
        if is_packed {
            self.set_parameter(STEP, PACK, true.into());
        }
        is_packed
    }

    /// Sets an input. A playbook that the job writes gets its declaration.
    pub fn set_input(&mut self, name: &str, value: Value) {
        self.inputs.insert(name.to_owned(), value);
    }

    /// Sets the input that a step passes on as its parameter of the same name.
    pub fn set_parameter(&mut self, step: &str, name: &str, value: Value) {
        self.set_input(name, value);
        if let Source::Action(one) = &mut self.source
            && one.step_name() == step
        {
            one.with.insert(name.into(), format!("${{inputs.{name}}}").into());
        }
    }

    /// Gives each host its own value of a parameter. The keys of `values` are the ids of the hosts.
    ///
    /// # Panics
    /// The job is a playbook of the library.
    pub fn set_for_each_host(&mut self, name: &str, values: Map<String, Value>) {
        self.set_input(name, values.into());
        let template = format!("${{inputs.{name}[target.id]}}");
        self.one_action().with.insert(name.into(), template.into());
    }

    /// Lets each task wait this long for its host.
    pub fn wait_for_hosts(&mut self, ms: u64) {
        match &mut self.source {
            Source::Action(one) => one.wait_ms = ms,
            Source::Library { .. } => self.wait_offline_ms = Some(ms),
        }
    }

    /// Lets the cluster end each task after this long, whether its host has answered or not. A run that is held up
    /// otherwise is cancelled after twice as long.
    ///
    /// # Panics
    /// The job is a playbook of the library.
    pub fn end_tasks_within(&mut self, ms: u64) {
        self.one_action().total_ms = Some(ms);
    }

    /// The custom actions with which to check its playbook. The cluster has the texts of their integrations.
    pub fn custom_actions(&self) -> CustomActions {
        match &self.source {
            Source::Action(one) => one.custom.iter().map(|custom| (*custom, "".into())).collect(),
            Source::Library { .. } => CustomActions::default(),
        }
    }

    /// The playbook.
    pub fn source(&self) -> start::Source {
        match &self.source {
            Source::Action(one) => {
                start::Source::Text(one.write(&self.inputs, self.is_on_hosts, self.impact))
            }
            Source::Library { name, text } => start::Source::library(name, (*text).to_owned()),
        }
    }

    fn one_action(&mut self) -> &mut OneAction {
        match &mut self.source {
            Source::Action(one) => one,
            Source::Library { .. } => panic!("a playbook of the library cannot be changed"),
        }
    }

    fn unchecked(name: &str, action: &Action, with: &Value) -> Job {
        let (mut one, mut inputs) = (OneAction::new(name, action, WAIT_MS_DEFAULT), Map::new());
        for (key, value) in with.as_object().into_iter().flatten() {
            let is_condition =
                catalogue::schema::is_condition(&action.parameters_schema()["properties"][key]);
            let template = match value.as_str() {
                Some(text) if is_condition || LITERAL.contains(&key.as_str()) => text.replace("${", "$${"),
                _ => {
                    inputs.insert(key.clone(), value.clone());
                    format!("${{inputs.{key}}}")
                }
            };
            one.with.insert(key.clone(), template.into());
        }
        // A program has its own hosts.
        let is_on_hosts = !action.is_call(with.get(CONNECTION).is_some()) && action.custom().is_none();
        inputs.extend(is_on_hosts.then(|| ("hosts".to_owned(), json!([]))));
        Job {
            source: Source::Action(one),
            is_on_hosts,
            impact: action.impact,
            wait_offline_ms: None,
            inputs,
            warnings: Vec::new(),
        }
    }
}

/// The parameters that do not fit the place where the action will run.
fn misplaced(action: &Action, with: &Value) -> Vec<String> {
    let (placement, here) = match (action.runs_on, with.get(CONNECTION)) {
        (RunsOn::Either, Some(_)) => (action.over_connection(), "over a connection"),
        (RunsOn::Either, None) => (action.on_hosts(), "on hosts"),
        _ => return Vec::new(),
    };
    let missing = placement.required.iter().filter(|name| with.get(name).is_none());
    let refused = placement.refused.iter().filter(|name| with.get(name).is_some());
    missing
        .map(|name| format!("`{name}` is missing"))
        .chain(refused.map(|name| format!("`{name}` does not apply {here}")))
        .collect()
}

#[cfg(test)]
mod tests {
    use playbook::manifest::Kind;
    use playbook::manifest::{Manifest, Template};

    use super::*;

    fn compile(job: &Job) -> Manifest {
        let source = job.source();
        let yaml = source.yaml();
        let mut compiled = playbook::compile(yaml).unwrap_or_else(|problems| panic!("{problems}\n{yaml}"));
        compiled
            .warnings
            .retain(|warning| warning.code != playbook::NO_UNDO);
        assert!(compiled.warnings.is_empty(), "{:?}\n{yaml}", compiled.warnings);
        compiled.manifest
    }

    fn job(name: &str, with: Value) -> Result<Job> {
        Job::action(
            "test",
            parameters::action(name)?,
            with.as_object().unwrap().clone(),
        )
    }

    #[test]
    fn job_compiles_for_every_action_with_every_parameter() {
        for action in catalogue::all() {
            let places = match action.runs_on {
                RunsOn::Either => vec![action.on_hosts().refused, action.over_connection().refused],
                _ => vec![&[][..]],
            };
            for refused in places {
                let mut with = json!({});
                for parameter in action.parameters() {
                    let name = parameter.name.as_str();
                    if !refused.contains(&name) {
                        with[name] = match name {
                            CONNECTION => "other".into(),
                            "method" => "GET".into(),
                            "where" => "true".into(),
                            _ => json!({}),
                        };
                    }
                }
                compile(&Job::unchecked(action.name, action, &with));
            }
        }
    }

    #[test]
    fn job_never_reads_a_value_as_an_expression() {
        let path = "/tmp/${run.id} \u{85}\"";
        let hash = job("file.hash", json!({"paths": [path]})).unwrap();
        assert!(!hash.source().yaml().contains("run.id"));
        assert_eq!(hash.inputs["paths"], json!([path]));

        let condition = "event.message == '${run.id} $${x} \u{85}'";
        let with = json!({"class": "authentication", "where": condition, "within": "1h"});
        let manifest = compile(&Job::unchecked(
            "test",
            parameters::action("events.search").unwrap(),
            &with,
        ));
        let Kind::Do { with, .. } = &manifest.steps[0].kind else {
            panic!("the step is an action");
        };
        assert_eq!(with["where"], Template::Literal(condition.into()));
    }

    #[test]
    fn job_refuses_parameters_of_the_other_place() {
        let error = job("host.isolate", json!({"device": "a"})).unwrap_err().message;
        assert!(
            error.contains("`ttl` is missing; `device` does not apply on hosts"),
            "{error}"
        );
        let call = job("host.isolate", json!({"connection": "edr", "device": "a"})).unwrap();
        assert!(!call.is_on_hosts());
    }

    #[test]
    fn job_waits_for_hosts_within_longer_limits() {
        for name in ["hunt", "isolate"] {
            let mut job = Job::library(name).unwrap();
            job.set_hosts(vec!["web-1".into()]);
            job.wait_for_hosts(7 * 86_400_000);
            assert_eq!(Some(job.source().yaml()), playbook::library::find(name));
            let mut manifest = compile(&job);
            manifest.wait_for_offline_hosts(job.wait_offline_ms.unwrap());
            let timeout = &manifest.steps[0].timeout;
            assert_eq!(timeout.queue_ms, Some(7 * 86_400_000));
            assert!(manifest.limits.timeout_ms > timeout.queue_ms);
            assert!(timeout.total_ms.is_none() || timeout.total_ms > timeout.queue_ms);
        }
    }
}
