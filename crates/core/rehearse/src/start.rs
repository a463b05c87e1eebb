//! Starts the run of a case, like a person or like a trigger.
//!
//! The engine decides whether a trigger takes an event: the playbook is published in a copy of the case's cluster,
//! and the event is evaluated there.

use std::collections::BTreeSet;

use engine::command::{Hit, Publish};
use engine::events::{Event, Source, match_triggers, read, read_any};
use engine::plan::{Draft, PlanError};
use engine::{Actor, Command, Envelope, Reply, State};
use expr::canonical::canonical_json;
use playbook::Problems;
use playbook::manifest::{Manifest, TriggerOn};
use serde_json::{Map, Value, json};

use crate::suite::{CaseSetup, Suite};
use crate::world::{CaseError, RUN, World, digest};

impl World<'_> {
    /// Starts the run.
    pub(crate) fn start(&mut self, suite: &Suite, given: &CaseSetup) -> Result<(), CaseError> {
        let manifest = &suite.manifest;
        let refused = |problems: Problems| CaseError::Refused(problems.in_short());
        let config = Value::Object(given.config.clone());
        let mut inputs = given.inputs.clone();
        let mut event = given.event.clone().unwrap_or_default();
        let mut group = given.group.as_ref().map(|group| whole(group, given));
        expr::ocsf::canonicalize(&mut event);
        if let Some(group) = &mut group {
            expr::ocsf::canonicalize(group);
        }
        if given.event.is_some() || group.is_some() {
            self.triggers = self.taken_by(manifest, given, &event, group.as_ref())?;
            let group = group.as_ref().unwrap_or(&Value::Null);
            let aliases = engine::names::aliases_of_devices(&self.state, [&event, group]);
            inputs.extend(
                playbook::inputs_of_event(manifest, &event, group, &config, &aliases).map_err(refused)?,
            );
        }
        inputs.extend(given.own_inputs.clone());
        self.start_with(manifest.clone(), given, inputs, event, group.unwrap_or_default())
    }

    /// Plans and starts the run, whatever its triggers say.
    pub(crate) fn start_with(
        &mut self,
        manifest: impl Into<engine::plan::HashedManifest>,
        given: &CaseSetup,
        inputs: Map<String, Value>,
        event: Value,
        group: Value,
    ) -> Result<(), CaseError> {
        let refused = |problems: Problems| CaseError::Refused(problems.in_short());
        let config = Value::Object(given.config.clone());
        let draft = Draft::bind(manifest, &Value::Object(inputs), config).map_err(refused)?;
        let draft = draft.with_event(event, group);
        let cluster_view = draft.cluster_view(&self.state, &BTreeSet::new());
        let plan = draft
            .make_plan(&cluster_view, &given.requester)
            .map_err(|why| match why {
                PlanError::Targets(problems) => refused(problems),
                other => CaseError::Refused(other.to_string()),
            })?;
        let start = plan.start(RUN, None);
        let actor = Actor::Operator(given.requester.clone());
        match self.apply(actor, Command::StartRun(Box::new(start))) {
            Reply::Refused(why) => Err(CaseError::Refused(why.to_string())),
            _ => Ok(()),
        }
    }

    /// The triggers that take the case's event or group, from 0. A playbook without triggers accepts everything.
    pub(crate) fn taken_by(
        &self,
        manifest: &Manifest,
        given: &CaseSetup,
        event: &Value,
        group: Option<&Value>,
    ) -> Result<BTreeSet<u16>, CaseError> {
        let declared = &manifest.triggers;
        if declared.is_empty() {
            return Ok(BTreeSet::new());
        }
        let listening = listening(self.state.clone(), manifest, given).map_err(CaseError::Broken)?;
        let (mut taken, mut why_not) = (BTreeSet::new(), Vec::new());
        for (number, trigger) in (0u16..).zip(declared) {
            let said = match group {
                Some(group) => self.takes_group(&listening, number, &trigger.on, group),
                None => self.takes(&listening, number, &trigger.on, event),
            };
            match said.and_then(|()| self.meets_condition(trigger, given, event, group)) {
                Ok(()) => {
                    taken.insert(number);
                }
                Err(why) => why_not.push(format!("trigger {}: {why}", number + 1)),
            }
        }
        match taken.is_empty() {
            false => Ok(taken),
            true => Err(CaseError::Refused(format!(
                "no trigger of the playbook accepts it: {}",
                why_not.join("; ")
            ))),
        }
    }

    /// Checks the trigger's own `when`, which the leader evaluates for some kinds of trigger.
    fn meets_condition(
        &self,
        trigger: &playbook::manifest::Trigger,
        given: &CaseSetup,
        event: &Value,
        group: Option<&Value>,
    ) -> Result<(), String> {
        let Some(when) = &trigger.when else { return Ok(()) };
        let (group, config) = (group.unwrap_or(&Value::Null), Value::Object(given.config.clone()));
        let aliases = engine::names::aliases_of_devices(&self.state, [event, group]);
        if engine::plan::firing::condition_holds(when, event, group, &config, &aliases)? {
            Ok(())
        } else {
            Err(format!("`{when}` does not hold"))
        }
    }

    /// Checks whether a trigger takes an event, and returns the reason if not.
    fn takes(&self, listening: &State, number: u16, on: &TriggerOn, event: &Value) -> Result<(), String> {
        let text = canonical_json(event);
        let event = match on {
            TriggerOn::Event { .. } => read(&text, None),
            TriggerOn::Submission { name } => read_any(&text, Source::Submission(name.clone())),
            TriggerOn::Webhook { name } => read_any(&text, Source::Webhook(name.clone())),
            TriggerOn::Threshold { .. } => return Err("the trigger needs a `group`".to_owned()),
            TriggerOn::Change(change) if event["change"] == change.as_str() => return Ok(()),
            TriggerOn::Change(change) => {
                return Err(format!(
                    "the trigger needs `event: {{change: {}}}`",
                    change.as_str()
                ));
            }
            TriggerOn::Schedule { .. } => {
                return match event["scheduled_at"].is_string() {
                    true => Ok(()),
                    false => Err("the trigger needs `event: {scheduled_at: TIME}`".to_owned()),
                };
            }
        };
        self.hit(listening, number, &event.map_err(|why| why.to_string())?)
            .map(|_| ())
    }

    /// Checks whether a trigger takes a group: enough events that fit, all with the group's key.
    fn takes_group(
        &self,
        listening: &State,
        number: u16,
        on: &TriggerOn,
        group: &Value,
    ) -> Result<(), String> {
        let TriggerOn::Threshold { at_least, .. } = on else {
            return Err("the trigger needs an `event`".to_owned());
        };
        let key = canonical_json(&group["key"]);
        let events = group["events"].as_array().map_or(&[][..], Vec::as_slice);
        for event in events {
            let event = read(&canonical_json(event), None).map_err(|why| why.to_string())?;
            let by = self.hit(listening, number, &event)?;
            if by.as_deref() != Some(&key) {
                let by = by.unwrap_or_default();
                return Err(format!("an event of the group {key} has the key {by}"));
            }
        }
        match group["count"].as_u64() {
            Some(count) if count >= u64::from(*at_least).max(events.len() as u64) => Ok(()),
            _ => Err(format!(
                "the trigger needs {at_least} events, but the group's count is {}",
                group["count"]
            )),
        }
    }

    /// The event's key for a trigger, or the reason why the trigger does not take it.
    fn hit(&self, listening: &State, number: u16, event: &Event) -> Result<Option<String>, String> {
        let matched_events = match_triggers(listening, self.now(), std::slice::from_ref(event));
        let hits = matched_events.command.into_iter().flat_map(|taken| taken.events);
        let by = hits.flat_map(|event| event.hits).find_map(|hit| match hit {
            Hit::Trigger { of, by, .. } if of.number == number => Some(by),
            _ => None,
        });
        by.ok_or_else(|| {
            let mut problems = matched_events
                .matched
                .into_iter()
                .flat_map(|matched| matched.problems);
            problems
                .next()
                .unwrap_or_else(|| "it has another class, or its `when` does not hold".to_owned())
        })
    }
}

/// A cluster with the case's constants, in which the playbook waits for its events.
fn listening(mut state: State, manifest: &Manifest, given: &CaseSetup) -> Result<State, String> {
    let publish = Publish {
        name: manifest.playbook.clone(),
        version: manifest.version,
        // Only the triggers are evaluated here.
        text: "".into(),
        manifest_hash: digest(&manifest.playbook),
        note: String::new(),
        reads_coverage: manifest.reads_coverage(),
        needs_level_4: manifest.needs_level_4(),
        needs_level_5: manifest.needs_level_5(),
        needs_level_6: manifest.needs_level_6(),
        triggers: manifest.triggers.clone(),
    };
    let constants = given.config.iter().map(|(name, value)| Command::SetConstant {
        name: name.clone(),
        value: Some(value.to_string().into()),
    });
    let commands = constants.chain([Command::Publish(Box::new(publish))]);
    for (index, command) in (state.applied_index() + 1..).zip(commands) {
        let envelope = Envelope {
            request: None,
            actor: Actor::Leader,
            command,
        };
        if let Reply::Refused(why) = state.apply(index, crate::suite::BEGINS_AT, &envelope).reply {
            return Err(why.to_string());
        }
    }
    Ok(state)
}

/// A group, with the fields that a cluster would add.
fn whole(group: &Value, given: &CaseSetup) -> Value {
    let mut group = group.clone();
    let count = group["events"].as_array().map_or(0, Vec::len);
    let at = given.begins_at.to_string();
    if let Value::Object(fields) = &mut group {
        fields.entry("count").or_insert(json!(count));
        fields.entry("first_at").or_insert(json!(at));
        fields.entry("last_at").or_insert(json!(at));
    }
    group
}
