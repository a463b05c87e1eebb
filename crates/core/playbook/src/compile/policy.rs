//! The policies of a step: strategy, gate, retries, timeouts, failure and compensation.

use std::collections::BTreeSet;

use expr::Place;
use expr::document::{ReadFields, ReadTemplates};
use expr::yaml::{Data, Node};

use super::Compiler;
use super::action::with_defaults;
use super::fields;
use super::template::Context;
use crate::manifest::{
    Compensate, GATE_MS_MAX, Gate, OnExpiry, OnFailure, Probe, Retry, Strategy, Timeout, Wave, impact_of,
};

/// The most retries of one task.
pub(super) const RETRIES_MAX: u32 = 100;
/// The largest quorum.
pub(super) const QUORUM_MAX: u32 = 20;
/// The most waves of one step.
pub(super) const WAVES_MAX: usize = 100;

/// An entry of `on_failure.compensate`.
pub(super) struct Undone {
    pub place: Place,
    /// The name as written.
    pub name: String,
    /// The positions of the steps that are meant.
    pub steps: Vec<usize>,
}

impl Compiler {
    pub(super) fn strategy(&mut self, node: &Node, name: &str) -> Strategy {
        let Some(fields) = self.fields(node, "`strategy`", fields::STRATEGY) else {
            return Strategy::default();
        };
        if let Some(stage) = fields.get("stage") {
            self.needs_level_4 = true;
            if fields.get("canary").or(fields.get("waves")).is_some() {
                self.problem(
                    "E0142",
                    stage.place,
                    "a step with a `stage` acts on all its hosts together, so it cannot have a canary or waves".to_owned(),
                    "remove `stage`, or else `canary` and `waves`",
                );
            }
        }
        Strategy {
            stage: fields
                .get("stage")
                .and_then(|n| self.count(n, "`stage`", 1, u32::MAX)),
            max_parallel: fields
                .get("max_parallel")
                .and_then(|n| self.count(n, "`max_parallel`", 1, u32::MAX)),
            fail_when: fields
                .get("fail_when")
                .and_then(|n| self.condition(n, &Context::FailWhen(name.to_owned()))),
            canary: fields
                .get("canary")
                .and_then(|n| self.count(n, "`canary`", 1, u32::MAX)),
            waves: fields.get("waves").map(|n| self.waves(n)).unwrap_or_default(),
            soak_ms: fields
                .get("soak")
                .and_then(|n| self.duration(n, "`soak`"))
                .unwrap_or(0),
            barrier: fields.get("barrier").is_some_and(|n| self.flag(n, "`barrier`")),
        }
    }

    fn waves(&mut self, node: &Node) -> Vec<Wave> {
        let items = match &node.data {
            Data::List(items) if (1..=WAVES_MAX).contains(&items.len()) => items,
            _ => {
                self.problem(
                    "E0142",
                    node.place,
                    format!("`waves` must be a list of 1 to {WAVES_MAX} sizes"),
                    "waves: [1, 1%, 10%]",
                );
                return Vec::new();
            }
        };
        let mut waves = Vec::new();
        for item in items {
            let wave = match &item.data {
                Data::Int(count) => u32::try_from(*count).ok().filter(|n| *n > 0).map(Wave::Count),
                Data::Text(text) => text
                    .strip_suffix('%')
                    .and_then(|share| share.trim().parse::<f64>().ok())
                    .filter(|share| *share > 0.0 && *share <= 100.0)
                    .map(Wave::Percent),
                _ => None,
            };
            match wave {
                Some(wave) => waves.push(wave),
                None => self.problem(
                    "E0142",
                    item.place,
                    "a wave must be a number of tasks or a percentage",
                    "1, 50 or 10%",
                ),
            }
        }
        waves
    }

    pub(super) fn retry(&mut self, node: &Node, name: &str) -> Option<Retry> {
        let fields = self.fields(node, "`retry`", fields::RETRY)?;
        let Some(max) = fields.get("max") else {
            self.problem(
                "E0119",
                node.place,
                "a `retry` without `max` would never end",
                "add `max: 3`",
            );
            return None;
        };
        let factor = fields
            .get("factor")
            .map_or(Some(2.0), |n| self.number(n, "`factor`"));
        if factor.is_some_and(|f| !(1.0..=10.0).contains(&f)) {
            self.problem("E0119", node.place, "`factor` must be between 1 and 10", "");
        }
        Some(Retry {
            max: self.count(max, "`max`", 1, RETRIES_MAX)?,
            initial_ms: fields
                .get("initial")
                .map_or(Some(1_000), |n| self.duration(n, "`initial`"))?,
            factor: factor?,
            delay_ms_max: fields
                .get("max_delay")
                .map_or(Some(300_000), |n| self.duration(n, "`max_delay`"))?,
            jitter: fields.get("jitter").is_none_or(|n| self.flag(n, "`jitter`")),
            when: fields
                .get("when")
                .and_then(|n| self.condition(n, &Context::Retry(name.to_owned()))),
        })
    }

    pub(super) fn timeout(&mut self, node: &Node) -> Timeout {
        let Some(fields) = self.fields(node, "`timeout`", fields::TIMEOUT) else {
            return Timeout::default();
        };
        let mut ms = |name: &str| fields.get(name).and_then(|n| self.deadline(n, name));
        Timeout {
            queue_ms: ms("queue"),
            attempt_ms: ms("attempt"),
            total_ms: ms("total"),
            heartbeat_ms: ms("heartbeat"),
        }
    }

    /// `names` are those of the steps, by number.
    pub(super) fn on_failure(&mut self, node: &Node, name: &str, names: &[String]) -> OnFailure {
        match &node.data {
            Data::Text(text) if text == "fail" => return OnFailure::Fail,
            Data::Text(text) if text == "continue" => return OnFailure::Continue,
            Data::Map(_) => {}
            _ => {
                self.problem(
                    "E0134",
                    node.place,
                    "`on_failure` must be `fail`, `continue`, or a map with `compensate` or `notify`",
                    "on_failure: {compensate: [steps], notify: [\"log:soc\"]}",
                );
                return OnFailure::Fail;
            }
        }
        let Some(fields) = self.fields(node, "`on_failure`", fields::ON_FAILURE) else {
            return OnFailure::Fail;
        };
        let mut compensate: Vec<u16> = Vec::new();
        if let Some(list) = fields.get("compensate") {
            let Data::List(items) = &list.data else {
                self.problem(
                    "E0134",
                    list.place,
                    "`compensate` must be a list of steps",
                    "compensate: [isolate]",
                );
                return OnFailure::Fail;
            };
            for item in items {
                let Some(step) = self.text(item, "a step") else {
                    continue;
                };
                let Some(number) = self.step_number(&step, item.place, names) else {
                    continue;
                };
                let meant = self.written.meant_by(number, names);
                if !self.repeated {
                    self.undone.push(Undone {
                        place: item.place,
                        name: step,
                        steps: meant.clone(),
                    });
                }
                compensate.extend(meant.into_iter().map(|step| step as u16));
            }
            let mut seen = BTreeSet::new();
            compensate.retain(|step| seen.insert(*step));
        }
        let notify = match fields.get("notify") {
            Some(list) => self
                .recipients(Some(list), list.place, &Context::Step(name.to_owned()))
                .unwrap_or_default(),
            None => Vec::new(),
        };
        OnFailure::Then { compensate, notify }
    }

    pub(super) fn gate(&mut self, node: &Node, task: &Context) -> Option<Gate> {
        let fields = self.fields(node, "`gate`", fields::GATE)?;
        let when = fields.get("when").and_then(|n| self.condition(n, task));
        let Some(approve) = fields.get("approve") else {
            self.problem(
                "E0138",
                node.place,
                "a gate needs `approve`",
                "approve: {roles: [soc-lead], expires: 30m}",
            );
            return None;
        };
        let place = approve.place;
        let inner = self.fields(approve, "`approve`", fields::APPROVE)?;
        let roles = self.roles(inner.get("roles").copied(), place, "a gate", "E0138");
        let expires_ms = self.expires(&inner, place, "a gate", "E0138");
        if expires_ms.is_some_and(|ms| ms > GATE_MS_MAX) {
            self.problem(
                "E0138",
                place,
                "a gate can wait one hour at most, so that approvers decide on current information",
                "expires: 1h, with `on_expiry: escalate` where others can be asked next",
            );
        }
        let escalate_to = match inner.get("escalate_to") {
            Some(node) => self.roles(Some(node), place, "`escalate_to`", "E0138")?,
            None => Vec::new(),
        };
        let on_expiry = match inner.get("on_expiry").map(|n| (n.place, &n.data)) {
            None => OnExpiry::Reject,
            Some((_, Data::Text(text))) if text == "reject" => OnExpiry::Reject,
            Some((_, Data::Text(text))) if text == "escalate" => OnExpiry::Escalate,
            Some((place, _)) => {
                self.problem("E0138", place, "`on_expiry` must be `reject` or `escalate`", "");
                OnExpiry::Reject
            }
        };
        if (on_expiry == OnExpiry::Escalate) == escalate_to.is_empty() {
            self.problem(
                "E0138",
                place,
                "`on_expiry: escalate` and `escalate_to` require each other",
                "on_expiry: escalate, escalate_to: [ciso]",
            );
        }
        let not_requester = match inner.get("not").map(|n| (n.place, &n.data)) {
            None => false,
            Some((_, Data::Text(text))) if text == "requester" => true,
            Some((place, _)) => {
                self.problem(
                    "E0138",
                    place,
                    "`not` must be `requester`",
                    "leave it out, or write `not: requester`",
                );
                false
            }
        };
        let quorum = inner
            .get("quorum")
            .map_or(Some(1), |n| self.count(n, "`quorum`", 1, QUORUM_MAX));
        Some(Gate {
            when,
            roles: roles?,
            quorum: quorum?,
            expires_ms: expires_ms?,
            on_expiry,
            escalate_to,
            not_requester,
        })
    }

    pub(super) fn compensate(&mut self, node: &Node, name: &str) -> Option<Compensate> {
        let fields = self.fields(node, "`compensate`", fields::COMPENSATE)?;
        let Some(action) = fields.get("do") else {
            self.problem(
                "E0139",
                node.place,
                "`compensate` needs an action in `do`",
                "compensate: {do: an action, with: {...}}",
            );
            return None;
        };
        let place = action.place;
        let action = self.text(action, "`do`")?;
        let (mut with, places) =
            self.with(fields.get("with").copied(), &Context::Compensate(name.to_owned()));
        self.action(&action, place, &mut with, &places);
        let with = with_defaults(self.actions.action(&action), with);
        Some(Compensate { action, with })
    }

    pub(super) fn probe(&mut self, node: &Node, name: &str) -> Option<Probe> {
        let fields = self.fields(node, "`probe`", fields::PROBE)?;
        let (Some(action), Some(expect)) = (fields.get("do"), fields.get("expect")) else {
            self.problem(
                "E0147",
                node.place,
                "a probe needs an action in `do` and a condition in `expect`",
                "probe: {do: an action, with: {...}, expect: a condition on `output`}",
            );
            return None;
        };
        let place = action.place;
        let action = self.text(action, "`do`")?;
        let (mut with, places) = self.with(fields.get("with").copied(), &Context::Task(name.to_owned()));
        self.action(&action, place, &mut with, &places);
        let with = with_defaults(self.actions.action(&action), with);
        let looks = self
            .actions
            .action(&action)
            .is_none_or(|declared| impact_of(declared, &with) == catalogue::Impact::Observe);
        if !looks {
            self.problem(
                "E0148",
                place,
                format!("a probe must be read-only, but `{action}` may change something"),
                "use an action that observes, or `http.call` with `method: GET` or `HEAD`",
            );
        }
        let expect = self.condition(expect, &Context::Probe(name.to_owned()))?;
        Some(Probe { action, with, expect })
    }
}
