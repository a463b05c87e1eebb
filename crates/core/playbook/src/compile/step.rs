//! Compiles steps.

use std::collections::BTreeSet;
use std::ops::Range;

use expr::Place;
use expr::document::{ExpectedType, ReadFields, ReadTemplates, SCOPE};
use expr::yaml::{Data, Node};

use super::Compiler;
use super::fields::{self, Fields};
use super::looping::{self, Raw, Round, StepSource};
use super::template::{Context, Use};
use crate::manifest::{FanOut, ItemHost, Kind, Need, NeedState, STEPS_MAX, Step};

/// The most rules in all steps, counting every round of a loop.
const RULES_MAX: usize = 5_000;

/// A step with its places in the text.
pub(super) struct Placed {
    pub step: Step,
    pub place: Place,
    /// Where its `targets` or `foreach.host` names a set.
    pub targets: Option<Place>,
    /// The item variable of its `foreach`.
    pub item: Option<String>,
    /// The conditions that held if the step started, as indexes of uses.
    pub asked: Vec<usize>,
    /// The uses that are its expressions.
    pub uses: Range<usize>,
}

impl Placed {
    /// The expression of its `foreach.in`.
    pub fn list<'a>(&self, uses: &'a [Use]) -> Option<&'a Use> {
        uses[self.uses.clone()]
            .iter()
            .find(|used| used.wanted == Some(ExpectedType::List))
    }
}

impl Compiler {
    /// Compiles `steps` and `finally`. None: a limit is exceeded.
    pub(super) fn all_steps(
        &mut self,
        root: &Node,
        fields: &Fields<'_>,
    ) -> Option<(Vec<Placed>, Vec<Placed>)> {
        let mut lists = [("steps", Vec::new()), ("finally", Vec::new())];
        for (section, list) in &mut lists {
            if let Some(node) = fields.get(section) {
                *list = self.unrolled(node, section);
            }
        }
        let [(_, steps), (_, finally)] = lists;
        let total = steps.len() + finally.len();
        if total > STEPS_MAX {
            self.problem(
                "E0003",
                fields.get("steps").map_or(root.place, |node| node.place),
                format!(
                    "the playbook has {total} steps once its loops are unrolled; the limit is {STEPS_MAX}"
                ),
                "iterate with `targets` and `foreach`, or split it into playbooks",
            );
            return None;
        }
        let rules = |raw: &Raw<'_>| match &raw.what {
            StepSource::Step(node) => ["decide", "score"]
                .iter()
                .filter_map(|kind| node.get(kind))
                .map(|rules| match &rules.data {
                    Data::List(rules) => rules.len(),
                    _ => 0,
                })
                .sum(),
            _ => 0,
        };
        let rules: usize = steps.iter().chain(&finally).map(rules).sum();
        if rules > RULES_MAX {
            self.problem(
                "E0003",
                fields.get("steps").map_or(root.place, |node| node.place),
                format!(
                    "the playbook has {rules} rules once its loops are unrolled; the limit is {RULES_MAX}"
                ),
                "look values up in a list, as in `x in config.known`, or decide after the loop",
            );
            return None;
        }
        if steps.is_empty() {
            match fields.get("steps") {
                None => self.problem(
                    "E0105",
                    root.place,
                    "a playbook without `steps` does nothing",
                    "add `steps:`",
                ),
                Some(node) if matches!(&node.data, Data::Map(entries) if entries.is_empty()) => self.problem(
                    "E0105",
                    node.place,
                    "a playbook without steps does nothing",
                    "add one under `steps:`",
                ),
                Some(_) => {}
            }
        }
        let mut seen = BTreeSet::new();
        for raw in steps.iter().chain(&finally) {
            if !seen.insert(raw.name.as_str()) || self.written.is_taken_by_later_round(&raw.name) {
                let hint =
                    "step names must be unique, including those in `finally` and in the rounds of loops";
                let message = format!("duplicate step name `{}`", raw.name);
                self.report("E0114", raw.place, message, hint.to_owned());
            }
        }
        let names: Vec<String> = steps.iter().map(|raw| raw.name.clone()).collect();
        for (at, name) in names.iter().enumerate() {
            self.positions.entry(name.clone()).or_insert(at);
        }
        self.finally = finally.iter().map(|raw| raw.name.clone()).collect();
        let mut compile = |list: &[Raw<'_>], finally| {
            let placed = list.iter().map(|raw| self.raw_step(raw, finally, &names));
            placed.collect::<Vec<_>>()
        };
        let steps = compile(&steps, false);
        let finally = compile(&finally, true);
        Some((steps, finally))
    }

    fn raw_step(&mut self, raw: &Raw<'_>, finally: bool, names: &[String]) -> Placed {
        let first_use = self.uses.len();
        self.round = raw.round.clone();
        self.repeated = self.round.is_repeated();
        let placed = match &raw.what {
            StepSource::Step(node) => self.step(&raw.name, raw.place, node, finally, names),
            StepSource::BrokenLoop => None,
            StepSource::Asked { condition, node } => self.round_begins(raw, condition, node, names),
            StepSource::Gathered(gathered) => self.round_ends(raw, gathered, names),
        };
        self.round = Round::default();
        self.item = None;
        self.repeated = false;
        // Needs are positions, so a step that did not compile gets a placeholder.
        let mut placed = placed.unwrap_or_else(|| looping::placed(raw, Vec::new(), Vec::new(), None));
        placed.uses = first_use..self.uses.len();
        placed.step.needs.extend(
            raw.after
                .iter()
                .filter(|need| !placed.step.needs.iter().any(|own| own.step == need.step))
                .cloned()
                .collect::<Vec<_>>(),
        );
        placed
    }

    fn step(
        &mut self,
        name: &str,
        place: Place,
        node: &Node,
        finally: bool,
        names: &[String],
    ) -> Option<Placed> {
        let with_defaults = self.with_defaults(node);
        let fields = self.fields(with_defaults.as_ref().unwrap_or(node), "a step", fields::STEP)?;
        let step_place = Context::Step(name.to_owned());
        let task_place = Context::Task(name.to_owned());
        let (mut over, targets, item, parallel) = self.over(&fields, &step_place, &task_place);
        if (fields.contains_key("foreach") && item.is_none())
            || (fields.contains_key("targets") && targets.is_none())
        {
            // The error is reported. Without its items or hosts, the rest of the step cannot be judged.
            return None;
        }
        let narrowing = self.narrow(&mut over, targets.unwrap_or(place), &step_place);
        self.item.clone_from(&item);
        let kind = self.kind(name, place, &fields, &task_place);
        if let Some(kind) = &kind {
            self.fits(kind, place, &over, &fields);
        }
        let mut asked = Vec::new();
        let when = fields.get("when").and_then(|n| {
            let when = self.condition(n, &task_place);
            asked.push(self.asked(when.as_ref()));
            when
        });
        let when_per_task = when.is_some() && self.reads_task(item.as_deref());
        let needs = match fields.get("needs") {
            Some(node) if finally => {
                self.problem(
                    "E0121",
                    node.place,
                    "steps of `finally` run in order and cannot have `needs`",
                    "leave out `needs`",
                );
                Vec::new()
            }
            Some(node) => {
                let (needs, has_error) = self.watch(|compiler| compiler.needs(node, names));
                self.excused.unordered.extend(has_error.then(|| name.to_owned()));
                needs
            }
            None => Vec::new(),
        };
        let gate = fields.get("gate").and_then(|n| self.gate(n, &task_place));
        let compensate = fields.get("compensate").and_then(|n| self.compensate(n, name));
        let probe = fields.get("probe").and_then(|n| self.probe(n, name));
        let mut strategy = fields
            .get("strategy")
            .map(|n| self.strategy(n, name))
            .unwrap_or_default();
        let is_own = node
            .get("strategy")
            .is_some_and(|own| own.get("max_parallel").is_some());
        if !is_own {
            // That of `foreach` is the step's own too, and so goes before a default.
            strategy.max_parallel = parallel.or(strategy.max_parallel);
        }
        let kind = kind?;
        let (delay_ms, computed_delay) = fields
            .get("delay")
            .map_or((0, None), |n| self.delay(n, &step_place));
        let step = Step {
            name: name.to_owned(),
            dedupe: fields
                .get("dedupe")
                .and_then(|n| self.step_dedupe(n, &kind, &over, &step_place)),
            batch_ms: fields.get("batch").and_then(|n| self.batch(n, &kind)),
            kind,
            custom_actions: Vec::new(),
            needs,
            when,
            when_per_task,
            over,
            narrowing: narrowing.ok()?,
            strategy,
            retry: fields.get("retry").and_then(|n| self.retry(n, name)),
            timeout: fields.get("timeout").map(|n| self.timeout(n)).unwrap_or_default(),
            delay_ms,
            computed_delay,
            expect: fields
                .get("expect")
                .and_then(|n| self.condition(n, &Context::Expect(name.to_owned()))),
            on_failure: fields
                .get("on_failure")
                .map(|n| self.on_failure(n, name, names))
                .unwrap_or_default(),
            gate,
            compensate,
            probe,
            looping: None,
        };
        Some(Placed {
            step,
            place,
            targets,
            item,
            asked,
            uses: 0..0,
        })
    }

    /// Fields that mean nothing for this kind of step are a problem, never ignored.
    fn fits(&mut self, kind: &Kind, place: Place, over: &FanOut, fields: &Fields<'_>) {
        let what = kind.name();
        match (kind, over) {
            (Kind::Do { .. }, _) => return,
            (_, FanOut::Once)
            | (Kind::Playbook { .. } | Kind::Notify { .. }, FanOut::ForEach { host: None, .. }) => {}
            (Kind::Notify { .. }, _) => self.problem(
                "E0120",
                place,
                "a `notify` does not run on hosts",
                "leave out `targets` and `host`; to send one message for each host, use `foreach`",
            ),
            (Kind::Playbook { .. }, _) => self.problem(
                "E0120",
                place,
                "a `playbook` step does not run on hosts: the child playbook has its own targets",
                "leave out `targets` and `host`; to start one run for each host, use `foreach`",
            ),
            _ => self.problem(
                "E0120",
                place,
                format!("a `{what}` runs once, not for each host or item"),
                "leave out `targets` and `foreach`",
            ),
        }
        let without: &[&str] = match kind {
            // A child run undoes its own steps.
            Kind::Playbook { .. } => &["compensate", "probe"],
            Kind::Notify { .. } if *over != FanOut::Once => &["gate", "expect", "compensate", "probe"],
            Kind::Notify { .. } => &["strategy", "gate", "expect", "compensate", "probe"],
            _ => &[
                "strategy",
                "gate",
                "expect",
                "compensate",
                "probe",
                "retry",
                "timeout",
            ],
        };
        for field in without {
            if let Some(node) = fields.get(field) {
                self.problem(
                    "E0122",
                    node.place,
                    format!("a `{what}` has no `{field}`"),
                    "leave it out",
                );
            }
        }
    }

    /// Whether the expression that was parsed last differs from task to task.
    fn reads_task(&self, item: Option<&str>) -> bool {
        self.uses.last().is_some_and(|used| {
            let names = &used.parsed.names;
            !used.here.is_empty() || names.contains("target") || item.is_some_and(|item| names.contains(item))
        })
    }

    fn over(
        &mut self,
        fields: &Fields<'_>,
        step: &Context,
        task: &Context,
    ) -> (FanOut, Option<Place>, Option<String>, Option<u32>) {
        let set = fields
            .get("targets")
            .and_then(|n| Some((n.place, self.set_name(n)?)));
        let Some(node) = fields.get("foreach") else {
            return match set {
                Some((place, name)) => (FanOut::Targets(name), Some(place), None, None),
                None => match self.hosts_of_program(fields) {
                    Some((place, name)) => (FanOut::Targets(name), Some(place), None, None),
                    None => (FanOut::Once, None, None, None),
                },
            };
        };
        let Some(inner) = self.fields(node, "`foreach`", fields::FOREACH) else {
            return (FanOut::Once, None, None, None);
        };
        let list = inner
            .get("in")
            .and_then(|n| self.expression(n, step, Some(ExpectedType::List)));
        let name = inner
            .get("as")
            .and_then(|n| Some((n.place, self.text(n, "`as`")?)));
        let parallel = inner
            .get("max_parallel")
            .and_then(|n| self.count(n, "`max_parallel`", 1, u32::MAX));
        let distinct = inner.get("distinct").is_some_and(|n| self.flag(n, "`distinct`"));
        let host = inner
            .get("host")
            .and_then(|n| self.expression(n, task, Some(ExpectedType::Text)));
        let (Some(list), Some((as_place, name))) = (list, name) else {
            if !inner.contains_key("in") || !inner.contains_key("as") {
                self.problem(
                    "E0127",
                    node.place,
                    "`foreach` needs `in` and `as`",
                    "foreach: {in: a list, as: name}",
                );
            }
            return (FanOut::Once, None, None, None);
        };
        self.identifier(&name, as_place, "an item");
        if SCOPE.contains(&name.as_str()) {
            let message = format!("the name `{name}` is reserved");
            self.problem("E0128", as_place, message, "choose another name");
        } else if self.named.iter().any(|value| value.name == name) {
            let message = format!("`{name}` is already the name of a value in `let`");
            self.problem("E0128", as_place, message, "choose another name");
        }
        let place = set.as_ref().map(|(place, _)| *place);
        let host = match (host, set) {
            (Some(id), Some((_, within))) => Some(ItemHost { id, within }),
            (None, None) => None,
            (Some(_), None) => {
                self.problem(
                    "E0129",
                    node.place,
                    "`foreach.host` requires `targets`",
                    "set `targets` to the target set that contains the hosts",
                );
                None
            }
            (None, Some((place, _))) => {
                self.problem(
                    "E0129",
                    place,
                    "a step has `targets` or `foreach`, not both",
                    "remove one, or set `foreach.host` to the host on which each item runs",
                );
                None
            }
        };
        (
            FanOut::ForEach {
                list,
                name: name.clone(),
                distinct,
                host,
            },
            place,
            Some(name),
            parallel,
        )
    }

    fn set_name(&mut self, node: &Node) -> Option<String> {
        let Data::List(hosts) = &node.data else {
            return self.text(node, "`targets`");
        };
        let hosts: Vec<String> = hosts.iter().map(|host| host.to_json().to_string()).collect();
        self.problem(
            "E0104",
            node.place,
            "`targets` of a step must name one target set, found a list",
            format!(
                "declare the set above `steps`, as in `targets: {{these: {{hosts: [{}]}}}}`, and write `targets: these` here",
                hosts.join(", ")
            ),
        );
        None
    }

    pub(super) fn needs(&mut self, node: &Node, names: &[String]) -> Vec<Need> {
        let Data::List(items) = &node.data else {
            self.problem(
                "E0115",
                node.place,
                "`needs` must be a list",
                "needs: [a, b.done]",
            );
            return Vec::new();
        };
        let mut needs = Vec::new();
        let mut seen = BTreeSet::new();
        for item in items {
            let Some(text) = self.text(item, "a need") else {
                continue;
            };
            let (name, state) = match text.split_once('.') {
                None => (text.as_str(), Some(NeedState::Succeeded)),
                Some((name, "done")) => (name, Some(NeedState::Done)),
                Some((name, "failed")) => (name, Some(NeedState::Failed)),
                Some((name, _)) => (name, None),
            };
            let Some(state) = state else {
                self.problem(
                    "E0116",
                    item.place,
                    format!("`{text}` is not a valid entry of `needs`"),
                    "a step's name, `name.done` or `name.failed`",
                );
                continue;
            };
            match self.step_number(name, item.place, names) {
                Some(step) if seen.insert(step) => needs.push(Need {
                    step: step as u16,
                    state,
                    by_host: false,
                }),
                Some(_) => self.problem(
                    "E0117",
                    item.place,
                    format!("`{name}` is listed twice in `needs`"),
                    "remove one of them",
                ),
                None => {}
            }
        }
        needs
    }
}

/// Whether both steps run on the same target set.
pub(super) fn same_set(a: &FanOut, b: &FanOut) -> bool {
    set_of(a).is_some() && set_of(a) == set_of(b)
}

/// The target set that a step goes over.
pub(super) fn set_of(over: &FanOut) -> Option<&str> {
    match over {
        FanOut::Targets(name) => Some(name),
        FanOut::ForEach { host: Some(host), .. } => Some(&host.within),
        _ => None,
    }
}
