//! Compiles a playbook's triggers, and the limits on its runs.

use std::collections::BTreeMap;

use expr::document::{ReadFields, ReadTemplates};
use expr::eval::{self, Fact};
use expr::yaml::{Data, Node};

use super::Compiler;
use super::fields::{self, Fields};
use super::kinds::CHANNELS;
use super::template::Context;
use crate::manifest::{Change, Concurrency, Dedupe, Input, Lock, OnConflict, OnLocked, Trigger, TriggerOn};
use crate::schedule::Schedule;

/// The most triggers of one playbook.
pub(super) const TRIGGERS_MAX: usize = 32;
/// The largest event count of a threshold.
pub(super) const AT_LEAST_MAX: u32 = 100_000;
/// The longest window of a threshold or of deduplication.
const WINDOW_MS_MAX: u64 = 31 * 24 * 3_600_000;
/// The largest limit on concurrent runs per key.
pub(super) const CONCURRENCY_MAX: u32 = 100_000;
/// The trigger kinds. A trigger has exactly one.
pub(super) const KINDS: &[&str] = &[
    "event",
    "threshold",
    "schedule",
    "submission",
    "webhook",
    "change",
];

impl Compiler {
    pub(super) fn triggers(&mut self, node: &Node, inputs: &BTreeMap<String, Input>) -> Vec<Trigger> {
        let items = match &node.data {
            Data::List(items) if items.len() <= TRIGGERS_MAX => items,
            _ => {
                self.problem(
                    "E0140",
                    node.place,
                    format!("`triggers` must be a list of at most {TRIGGERS_MAX} triggers"),
                    "- {event: detection_finding, when: condition}",
                );
                return Vec::new();
            }
        };
        let missing = inputs
            .iter()
            .find(|(_, input)| input.from.is_none() && input.default.is_none());
        if let Some((name, _)) = missing.filter(|_| !items.is_empty()) {
            self.problem(
                "E0140",
                node.place,
                format!("no trigger can start a run: nothing gives it the input `{name}`"),
                format!("{name}: {{type: ..., from: \"${{event...}}\"}}, or a `default`"),
            );
        }
        let triggers: Vec<Trigger> = items.iter().filter_map(|item| self.trigger(item)).collect();
        if triggers.len() == items.len() && !triggers.is_empty() {
            self.check_sources(&triggers);
        }
        triggers
    }

    /// Gives the triggers the recipient who is told when their runs fail.
    pub(super) fn owner(&mut self, node: &Node, triggers: &mut [Trigger]) {
        let Some(owner) = self.text(node, "`owner`") else {
            return;
        };
        let is_recipient = owner
            .split_once(':')
            .is_some_and(|(kind, address)| CHANNELS.contains(&kind) && !address.is_empty());
        if !is_recipient || owner.contains("${") {
            self.problem(
                "E0137",
                node.place,
                format!("`{owner}` is not a valid owner (KIND:ADDRESS, without expressions)"),
                "owner: \"email:it@example.org\"",
            );
        }
        for trigger in triggers {
            self.needs_level_6 = true;
            trigger.owner = Some(owner.clone());
        }
    }

    /// Checks that some trigger provides the data that `from` reads. Only a threshold has a group, and a schedule
    /// provides only its firing time.
    fn check_sources(&mut self, triggers: &[Trigger]) {
        let counts = |trigger: &Trigger| matches!(trigger.on, TriggerOn::Threshold { .. });
        let ticks = |trigger: &Trigger| matches!(trigger.on, TriggerOn::Schedule { .. });
        let has_group = triggers.iter().any(counts);
        let has_event = !triggers.iter().all(ticks);
        let mut found = Vec::new();
        for used in self.uses.iter().filter(|used| matches!(used.at, Context::From)) {
            eval::reads(&used.parsed, &mut |path, known| {
                let is_there = |length: usize| known.contains(&Fact::There(path[..length].to_vec()));
                let is_asked = path.len() < 2 || is_there(2) || (path[0] == "group" && is_there(1));
                let why = match path[0].as_str() {
                    _ if is_asked => return,
                    "group" if !has_group => "only a `threshold` has a group, and this playbook has none",
                    "event" if !has_event && path[1] != "scheduled_at" => {
                        "a `schedule` provides only `event.scheduled_at`, and this playbook has no other trigger"
                    }
                    _ => return,
                };
                found.push((
                    used.place,
                    format!("no trigger gives `{}`: {why}", path.join(".")),
                ));
            });
        }
        for (place, why) in found {
            let hint = "read a field that the trigger provides, or leave `from` out and give a `default`";
            self.problem("E0140", place, why, hint);
        }
    }

    fn trigger(&mut self, node: &Node) -> Option<Trigger> {
        let fields = self.fields(node, "a trigger", fields::TRIGGER)?;
        let given: Vec<&str> = KINDS
            .iter()
            .copied()
            .filter(|kind| fields.contains_key(kind))
            .collect();
        let [kind] = given.as_slice() else {
            self.problem(
                "E0140",
                node.place,
                format!("a trigger needs exactly one of: {}", KINDS.join(", ")),
                "- {event: detection_finding, when: condition}",
            );
            return None;
        };
        for (field, of) in [("time_zone", "schedule"), ("catch_up", "schedule")] {
            if let Some(node) = fields.get(field).filter(|_| *kind != of) {
                self.problem(
                    "E0140",
                    node.place,
                    format!("`{field}` applies only to a trigger with `{of}`; this one has `{kind}`"),
                    "leave it out",
                );
            }
        }
        let on = match *kind {
            "event" => TriggerOn::Event {
                class: self.class(fields.get("event").copied(), node.place)?,
                when: fields
                    .get("when")
                    .and_then(|n| self.condition(n, &Context::Trigger)),
            },
            "threshold" => self.threshold(fields["threshold"])?,
            "schedule" => self.schedule(&fields)?,
            "change" => self.change(fields["change"])?,
            "submission" => TriggerOn::Submission {
                name: self.named(fields["submission"])?,
            },
            _ => TriggerOn::Webhook {
                name: self.named(fields["webhook"])?,
            },
        };
        let dedupe = fields
            .get("dedupe")
            .and_then(|n| self.dedupe(n, &Context::Trigger));
        let when = fields.get("when").filter(|_| *kind != "event");
        self.needs_level_6 |= when.is_some();
        Some(Trigger {
            on,
            when: when.and_then(|n| self.condition(n, &Context::Trigger)),
            dedupe,
            owner: None,
        })
    }

    fn threshold(&mut self, node: &Node) -> Option<TriggerOn> {
        let fields = self.fields(node, "`threshold`", fields::THRESHOLD)?;
        let class = self.class(fields.get("event").copied(), node.place);
        let when = fields
            .get("when")
            .and_then(|n| self.condition(n, &Context::Trigger));
        let by = fields
            .get("by")
            .and_then(|n| self.expression(n, &Context::Trigger, None));
        let at_least = fields
            .get("at_least")
            .and_then(|n| self.count(n, "`at_least`", 1, AT_LEAST_MAX));
        let within_ms = fields.get("within").and_then(|n| self.window(n, "`within`"));
        for needed in ["by", "at_least", "within"] {
            if !fields.contains_key(needed) {
                self.problem(
                    "E0140",
                    node.place,
                    format!("a `threshold` needs `{needed}`"),
                    "threshold: {event: authentication, by: event.src_endpoint.ip, at_least: 10, within: 5m}",
                );
            }
        }
        Some(TriggerOn::Threshold {
            class: class?,
            when,
            by: by?,
            at_least: at_least?,
            within_ms: within_ms?,
        })
    }

    fn schedule(&mut self, fields: &Fields<'_>) -> Option<TriggerOn> {
        let node = fields["schedule"];
        let cron = self.text(node, "`schedule`")?;
        let time_zone = match fields.get("time_zone") {
            Some(node) => self.text(node, "`time_zone`")?,
            None => "UTC".to_owned(),
        };
        if let Err(why) = Schedule::parse(&cron, &time_zone) {
            self.problem(
                "E0141",
                node.place,
                format!("`{cron}` in `{time_zone}` is not a valid schedule: {why}"),
                "minute, hour, day of month, month, day of week, and an IANA name: schedule: \"0 6 * * 1-5\", time_zone: Europe/Zurich",
            );
        }
        Some(TriggerOn::Schedule {
            cron,
            time_zone,
            catch_up: fields.get("catch_up").is_some_and(|n| self.flag(n, "`catch_up`")),
        })
    }

    fn change(&mut self, node: &Node) -> Option<TriggerOn> {
        self.needs_level_6 = true;
        let name = self.text(node, "`change`")?;
        let change = Change::ALL.into_iter().find(|change| change.as_str() == name);
        if change.is_none() {
            let hint = format!("the changes are: {}", Change::ALL.map(Change::as_str).join(", "));
            self.problem(
                "E0140",
                node.place,
                format!("`{name}` is not a change that starts runs"),
                hint,
            );
        }
        change.map(TriggerOn::Change)
    }

    /// The name of a submission or a webhook.
    fn named(&mut self, node: &Node) -> Option<String> {
        let name = self.text(node, "a name")?;
        if !super::top::is_playbook_name(&name) {
            self.problem(
                "E0140",
                node.place,
                format!("`{name}` is not a valid name"),
                "use 1 to 63 characters of a-z, 0-9 and -",
            );
            return None;
        }
        Some(name)
    }

    pub(super) fn dedupe(&mut self, node: &Node, context: &Context) -> Option<Dedupe> {
        let fields = self.fields(node, "`dedupe`", fields::DEDUPE)?;
        let (Some(key), Some(window)) = (fields.get("key"), fields.get("window")) else {
            self.problem(
                "E0140",
                node.place,
                "`dedupe` needs `key` and `window`",
                "dedupe: {key: \"${event.device.hostname}\", window: 4h}",
            );
            return None;
        };
        Some(Dedupe {
            key: self.template(key, context)?,
            window_ms: self.window(window, "`window`")?,
        })
    }

    pub(super) fn window(&mut self, node: &Node, what: &str) -> Option<u64> {
        let ms = self.deadline(node, what)?;
        if ms > WINDOW_MS_MAX {
            self.problem("E0106", node.place, format!("{what} must be at most 31 days"), "");
            return None;
        }
        Some(ms)
    }

    pub(super) fn concurrency(&mut self, node: &Node) -> Option<Concurrency> {
        let fields = self.fields(node, "`concurrency`", fields::CONCURRENCY)?;
        let Some(max) = fields.get("max") else {
            self.problem(
                "E0146",
                node.place,
                "`concurrency` needs `max`",
                "concurrency: {max: 1}",
            );
            return None;
        };
        let on_conflict = match fields.get("on_conflict").map(|n| (n.place, &n.data)) {
            None => OnConflict::Refuse,
            Some((_, Data::Text(text))) if text == "refuse" => OnConflict::Refuse,
            Some((_, Data::Text(text))) if text == "drop" => OnConflict::Drop,
            Some((_, Data::Text(text))) if text == "queue" => {
                self.needs_level_6 = true;
                OnConflict::Queue
            }
            Some((place, _)) => {
                self.problem(
                    "E0146",
                    place,
                    "`on_conflict` must be `refuse`, `drop` or `queue`",
                    "",
                );
                OnConflict::Refuse
            }
        };
        Some(Concurrency {
            key: fields.get("key").and_then(|n| self.template(n, &Context::Limits)),
            max: self.count(max, "`max`", 1, CONCURRENCY_MAX)?,
            on_conflict,
        })
    }

    pub(super) fn lock(&mut self, node: &Node) -> Option<Lock> {
        let fields = self.fields(node, "`lock`", fields::LOCK)?;
        let Some(each) = fields.get("each") else {
            self.problem(
                "E0146",
                node.place,
                "`lock` needs `each`",
                "lock: {each: \"${inputs.hosts}\"}",
            );
            return None;
        };
        let on_conflict = match fields.get("on_conflict").map(|n| (n.place, &n.data)) {
            None => OnLocked::Refuse,
            Some((_, Data::Text(text))) if text == "refuse" => OnLocked::Refuse,
            Some((_, Data::Text(text))) if text == "drop_item" => OnLocked::DropItem,
            Some((_, Data::Text(text))) if text == "queue" => {
                self.needs_level_6 = true;
                OnLocked::Queue
            }
            Some((place, _)) => {
                self.problem(
                    "E0146",
                    place,
                    "`on_conflict` must be `refuse`, `drop_item` or `queue`",
                    "",
                );
                OnLocked::Refuse
            }
        };
        Some(Lock {
            each: self.list(each, &Context::Limits, "`each`", "E0146")?,
            on_conflict,
        })
    }
}
