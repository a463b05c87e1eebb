//! Translates the steps and edges of a workflow to Cordon steps.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};
use values::format_duration;

use super::super::violation::{Path, Violation};
use super::super::yaml::{Read, Yaml, comment};
use super::Note;
use super::branch::anchor;
use super::command::{self, Ruleset};
use super::edges::{ANSWERED, Entry, EntryCondition, GeneratedSteps, Link, chain, link};
use super::names::Names;
use super::shape::{Shape, kind};
use super::step::{OUTCOME, ROUNDS, Step};
use super::variable::Variables;

/// How long a question is open where the document says nothing.
const EXPIRES: &str = "24h";
/// The deepest nesting of branches.
const DEPTH_MAX: usize = 32;
/// Steps in all rounds of all loops that a playbook can have.
const UNROLLED_MAX: usize = 900;

pub(super) struct Mapper<'a> {
    pub(super) root: &'a Map<String, Value>,
    pub(super) shape: &'a Shape<'a>,
    pub(super) variables: Variables<'a>,
    pub(super) names: Names,
    pub(super) own: BTreeMap<&'a str, GeneratedSteps>,
    /// For each branching step, the steps whose failure fails it. The key None is the playbook's exception handler.
    pub(super) failures: BTreeMap<Option<&'a str>, Vec<Link>>,
    /// Steps that turned out to be unreachable.
    pub(super) left_out: BTreeSet<&'a str>,
    pub(super) notes: Vec<Note>,
    rulesets: Vec<Ruleset>,
    scans: bool,
    /// Inputs with hosts, by agent or target: the input, and what it is for.
    pub(super) hosts: BTreeMap<&'a str, (String, String)>,
    pub(super) set_names: Names,
    /// Sets of hosts: by their members, the name and where the hosts come from.
    pub(super) sets: BTreeMap<Vec<&'a str>, (String, String)>,
}

/// The parts of the playbook other than its steps.
pub(super) struct Parts<'a> {
    pub variables: Variables<'a>,
    pub hosts: Vec<(String, String)>,
    pub sets: Vec<(String, String)>,
    pub notes: Vec<Note>,
    pub rulesets: Vec<Ruleset>,
    pub scans: bool,
}

pub(super) fn text<'a>(object: &'a Map<String, Value>, name: &str) -> Option<&'a str> {
    object
        .get(name)
        .and_then(Value::as_str)
        .filter(|text| !text.is_empty())
}

pub(super) fn list<'a>(object: &'a Map<String, Value>, name: &str) -> impl Iterator<Item = &'a Value> {
    object.get(name).and_then(Value::as_array).into_iter().flatten()
}

impl<'a> Mapper<'a> {
    pub fn new(root: &'a Map<String, Value>, shape: &'a Shape<'a>, variables: Variables<'a>) -> Mapper<'a> {
        Mapper {
            root,
            shape,
            variables,
            names: Names::default(),
            own: BTreeMap::new(),
            failures: BTreeMap::new(),
            left_out: BTreeSet::new(),
            notes: Vec::new(),
            rulesets: Vec::new(),
            scans: false,
            hosts: BTreeMap::new(),
            set_names: Names::default(),
            sets: BTreeMap::new(),
        }
    }

    pub fn parts(self) -> Parts<'a> {
        Parts {
            variables: self.variables,
            hosts: self.hosts.into_values().collect(),
            sets: self.sets.into_values().collect(),
            notes: self.notes,
            rulesets: self.rulesets,
            scans: self.scans,
        }
    }

    /// Every step, in order.
    pub fn workflow(&mut self) -> Result<Vec<Step>, Violation> {
        let mut steps = Vec::new();
        self.region(0, &Entry::Begin, &mut steps)?;
        if steps.is_empty() {
            return Err(Violation {
                code: "C0802",
                missing: None,
                path: "$.workflow".to_owned(),
                message: "no action is reachable from the start".to_owned(),
                hint: "link the start step to an action".to_owned(),
            });
        }
        let unrolled: usize = steps.iter().map(Step::count).sum();
        let unread = self.variables.unread();
        if !unread.is_empty() {
            self.note(
                "playbook_variables",
                format!("nothing that was imported reads: {}", unread.join(", ")),
            );
        }
        let rounds = UNROLLED_MAX
            .checked_div(unrolled)
            .unwrap_or(ROUNDS)
            .clamp(1, ROUNDS);
        for step in steps.iter_mut().filter(|step| step.repeat.is_some()) {
            step.rounds = rounds;
        }
        Ok(steps)
    }

    pub(super) fn note(&mut self, id: &str, message: impl Into<String>) {
        self.notes.push(Note {
            id: id.to_owned(),
            message: message.into(),
        });
    }

    pub(super) fn region(
        &mut self,
        number: usize,
        entry: &Entry,
        steps: &mut Vec<Step>,
    ) -> Result<(), Violation> {
        let region = &self.shape.regions[number];
        if self.shape.enclosing(region.entry).take(DEPTH_MAX + 1).count() > DEPTH_MAX {
            let root = Path::Root;
            return Err(Violation {
                code: "C0801",
                missing: None,
                path: root.name("workflow").name(region.entry).to_string(),
                message: format!("branches are nested more than {DEPTH_MAX} levels deep"),
                hint: "make the inner ones playbooks of their own".to_owned(),
            });
        }
        for id in &region.order {
            let step = self.shape.steps[id];
            let Some(way) = self.way(id, *id == region.entry, entry, steps) else {
                if kind(step) != "end" {
                    self.note(id, "no failure leads to this step, and it is left out");
                }
                self.left_out.insert(id);
                continue;
            };
            match kind(step) {
                "end" => {}
                "start" => self.start(id, step, &way, steps),
                "action" => self.action(id, step, way, steps),
                "playbook-action" => self.sub_playbook(id, step, way, steps),
                "while-condition" => self.repeat(id, step, way, steps)?,
                _ => self.open(id, step, way, steps)?,
            }
        }
        Ok(())
    }

    /// Creates a step with the fields that all generated steps share.
    pub(super) fn begin(
        &mut self,
        id: &'a str,
        name: String,
        way: &EntryCondition,
        what: Vec<(&'static str, Yaml)>,
    ) -> Step {
        let step = self.shape.steps[id];
        let mut comments = Vec::new();
        let said: Vec<&str> = [text(step, "name"), text(step, "description")]
            .into_iter()
            .flatten()
            .collect();
        comments.push(comment(&format!("{id}: {}", said.join(": "))));
        let mut fields = Vec::new();
        if !way.needs.is_empty() {
            fields.push(("needs", Yaml::words(way.needs.iter().map(String::as_str))));
        }
        if let Some(when) = &way.when {
            fields.push(("when", Yaml::bare(when)));
        }
        if let Some(ms) = step.get("delay").and_then(Value::as_u64).filter(|ms| *ms > 0) {
            fields.push(("delay", Yaml::Scalar(format_duration(ms))));
        }
        fields.extend(what);
        Step {
            name,
            comments,
            says: None,
            fields,
            repeat: None,
            rounds: ROUNDS,
        }
    }

    pub(super) fn name(&mut self, id: &str, step: &Map<String, Value>) -> String {
        let short = id
            .rsplit_once("--")
            .map_or("step", |(_, uuid)| uuid.split('-').next().unwrap_or("step"));
        self.names.step(
            text(step, "name").unwrap_or_default(),
            &format!("{} {short}", kind(step)),
        )
    }

    /// A start does nothing, unless it waits.
    fn start(&mut self, id: &'a str, step: &Map<String, Value>, way: &EntryCondition, steps: &mut Vec<Step>) {
        if step.get("delay").and_then(Value::as_u64).is_none_or(|ms| ms == 0) {
            return;
        }
        let name = self.name(id, step);
        steps.push(self.begin(id, name.clone(), way, vec![("decide", anchor())]));
        self.record_steps(id, chain(vec![link(&name)], false));
    }

    fn action(
        &mut self,
        id: &'a str,
        step: &'a Map<String, Value>,
        way: EntryCondition,
        steps: &mut Vec<Step>,
    ) {
        let commands: Vec<&Map<String, Value>> =
            list(step, "commands").filter_map(Value::as_object).collect();
        let targets: Vec<&'a str> = list(step, "targets").filter_map(Value::as_str).collect();
        let by_people = self.people(step).is_some();
        let is_manual = |command: &&&Map<String, Value>| text(command, "type") == Some("manual");
        let answers = commands.iter().rposition(|command| is_manual(&command));
        let skippable = way.skippable;
        let mut links: Vec<Link> = Vec::new();
        let mut way = way;
        for (at, command) in commands.iter().enumerate() {
            // A request goes to each of several systems.
            let is_request = matches!(text(command, "type"), Some("http-api" | "openc2-http"));
            let each: Vec<Vec<&'a str>> = if is_request && !by_people && !targets.is_empty() {
                targets.iter().map(|target| vec![*target]).collect()
            } else {
                vec![targets.clone()]
            };
            for targets in each {
                let name = self.name(id, step);
                let what = self.command(id, step, command, &name, &targets, answers == Some(at));
                let mut made = self.begin(id, name.clone(), &way, what);
                if at > 0 {
                    made.fields.retain(|(field, _)| *field != "delay");
                }
                if let Some(about) = text(command, "description") {
                    made.comments.push(comment(about));
                }
                self.limits(id, step, &mut made);
                if answers == Some(at) {
                    self.variables.asked.insert(id, name.clone());
                }
                way = EntryCondition {
                    needs: vec![name],
                    when: made.link().done(),
                    skippable: true,
                };
                links.push(made.link());
                steps.push(made);
            }
        }
        self.record_steps(id, chain(links, skippable));
    }

    /// Deadlines, and what a failure means.
    fn limits(&mut self, id: &'a str, step: &Map<String, Value>, made: &mut Step) {
        let is = |kind: &str| made.fields.iter().any(|(name, _)| *name == kind);
        let (acts, asks) = (is("do"), is("ask"));
        if let Some(ms) = step.get("timeout").and_then(Value::as_u64).filter(|ms| *ms > 0) {
            if acts {
                let total = Yaml::Scalar(format_duration(ms));
                made.fields.push(("timeout", Yaml::map([("total", total)])));
            } else if !asks {
                self.note(id, "its timeout is not carried over: a playbook has its own");
            }
        }
        if self.is_caught(id) {
            made.fields.push(("on_failure", Yaml::word("continue")));
            made.says = asks.then_some(ANSWERED);
        }
    }

    fn command(
        &mut self,
        id: &'a str,
        step: &'a Map<String, Value>,
        command: &Map<String, Value>,
        name: &str,
        targets: &[&'a str],
        answers: bool,
    ) -> Vec<(&'static str, Yaml)> {
        let kind = text(command, "type").unwrap_or_default();
        if kind == "manual" {
            return self.ask(id, &command::command_text(command), answers);
        }
        match self.act(id, step, command, name, targets) {
            Ok(fields) => fields,
            Err(why) => {
                self.note(
                    id,
                    format!("a person carries out the command of the type `{kind}`: {why}"),
                );
                let says = command::by_hand(command) + &self.about(targets);
                self.ask(id, &says, answers)
            }
        }
    }

    /// Translates a command to a Cordon action, or returns why it cannot.
    fn act(
        &mut self,
        id: &'a str,
        step: &'a Map<String, Value>,
        command: &Map<String, Value>,
        name: &str,
        targets: &[&'a str],
    ) -> Result<Vec<(&'static str, Yaml)>, String> {
        if let Some(people) = self.people(step) {
            return Err(format!("its agent is `{people}`"));
        }
        let kind = text(command, "type").unwrap_or_default();
        let connection = match kind {
            "http-api" | "openc2-http" => {
                let agent = text(step, "agent").unwrap_or_default();
                self.connection(id, targets.first().copied().unwrap_or(agent))
            }
            _ => String::new(),
        };
        let (variables, shape) = (&self.variables, self.shape);
        let mut read = |variable: &str| variables.read(shape, id, variable);
        let made = command::action(command, name, &connection, &mut read)?;
        let mut fields = vec![("do", Yaml::word(made.action)), ("with", Yaml::map(made.with))];
        if made.on_hosts {
            let on = self.executing_hosts(kind, step)?;
            fields.insert(0, ("targets", Yaml::word(&self.set(id, &on))));
        }
        for note in made.notes {
            self.note(id, note);
        }
        if !made.on_hosts
            && let Some(host) = self.sender(step)
        {
            self.note(id, format!("the coordinators send the request, not `{host}`"));
        }
        self.rulesets.extend(made.ruleset);
        self.scans |= made.action == "scan.yara";
        Ok(fields)
    }

    /// Builds an `ask` in which people confirm a manual step and enter its outputs.
    fn ask(&mut self, id: &'a str, says: &str, answers: bool) -> Vec<(&'static str, Yaml)> {
        // Without a failure edge, the form offers no failure outcome. The question expires instead, and the run fails.
        let outcomes: &[&str] = if self.is_caught(id) {
            &["done", "failed"]
        } else {
            &["done"]
        };
        let outcomes = Yaml::map([("enum", Yaml::words(outcomes.iter().copied()))]);
        let mut form = vec![(OUTCOME.to_owned(), Yaml::map([("type", outcomes)]))];
        if answers {
            form.extend(self.variables.form(id));
        }
        let question = self.question(id, says, false);
        let ask = self.asking(id, question, Yaml::Map(form));
        vec![("ask", ask)]
    }

    /// Resolves a variable for a step. `between_rounds`: for a loop's condition, after a round.
    pub(super) fn read(&self, id: &'a str, name: &str, between_rounds: bool) -> Result<Read, String> {
        match between_rounds {
            true => self.variables.read_between_rounds(self.shape, id, name),
            false => self.variables.read(self.shape, id, name),
        }
    }

    /// Builds the text of a question. Variables that cannot be resolved stay as written.
    pub(super) fn question(&mut self, id: &'a str, says: &str, between_rounds: bool) -> Yaml {
        let written = Yaml::template(says, &mut |name| match self.read(id, name, between_rounds)? {
            Read::Unsure(never) if never == "null" => Ok(Read::Literal(format!("{name}:value"))),
            read => Ok(read),
        });
        written.unwrap_or_else(|why| {
            self.note(
                id,
                format!("the text for people has the name of a variable, not its value: {why}"),
            );
            Yaml::text(says)
        })
    }

    pub(super) fn asking(&mut self, id: &'a str, question: Yaml, form: Yaml) -> Yaml {
        let role = self.role(id);
        let step = self.shape.steps[id];
        let expires = step
            .get("timeout")
            .and_then(Value::as_u64)
            .filter(|ms| *ms > 0)
            .map(format_duration);
        Yaml::map([
            ("roles", Yaml::List(vec![Yaml::text(&role)])),
            (
                "expires",
                Yaml::Scalar(expires.unwrap_or_else(|| EXPIRES.to_owned())),
            ),
            ("text", question),
            ("form", form),
        ])
    }

    fn sub_playbook(
        &mut self,
        id: &'a str,
        step: &'a Map<String, Value>,
        way: EntryCondition,
        steps: &mut Vec<Step>,
    ) {
        let name = self.name(id, step);
        let of = text(step, "playbook_id").unwrap_or_default().to_ascii_lowercase();
        let version = text(step, "playbook_version").unwrap_or("the latest");
        self.note(
            id,
            format!("publish the playbook that it starts (version {version}) under the name `{of}`, or change the name"),
        );
        let mut with = Vec::new();
        for argument in list(step, "in_args").filter_map(Value::as_str) {
            match self.variables.read(self.shape, id, argument) {
                Ok(Read::Expression(cel) | Read::Unsure(cel)) => {
                    with.push((Variables::input_of(argument), Yaml::expression(&cel)));
                }
                Ok(Read::Literal(value)) => with.push((Variables::input_of(argument), Yaml::text(&value))),
                Err(why) => self.note(id, format!("`{argument}` is not handed on: {why}")),
            }
        }
        let mut what = vec![("playbook", Yaml::map([("name", Yaml::text(&of))]))];
        if !with.is_empty() {
            what.push(("with", Yaml::Map(with)));
        }
        let mut made = self.begin(id, name, &way, what);
        self.limits(id, step, &mut made);
        self.record_steps(id, chain(vec![made.link()], way.skippable));
        steps.push(made);
    }
}
