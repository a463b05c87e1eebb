//! Finds the orders that would widen or shorten an isolation. Such an order is a release, so no broken glass covers it.
//!
//! On a host, the newest order decides what stays reachable, and a run's order replaces its earlier one. No other
//! measure has an order that loosens it.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::access::{ISOLATE, RELEASE, openings};
use crate::id::RunId;
use crate::level::GUARDS_LEVEL;
use crate::limits::ISOLATION_REPORTED_MS;
use crate::sources::parsed;
use crate::state::Run;
use crate::state::outbox::RunContext;
use crate::time::Timestamp;

/// A `host.isolate` that was handed to a host.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct IsolationOrder {
    run: RunId,
    at: Timestamp,
    parameters: Arc<str>,
}

impl Run {
    /// Notes the isolations and releases among tasks that are handed out.
    pub(super) fn note_isolations(&self, step: u16, items: &[u32], ctx: &mut RunContext<'_>) {
        let Some(action @ (ISOLATE | RELEASE)) = self.kind(step).1.filter(|_| ctx.level >= GUARDS_LEVEL)
        else {
            return;
        };
        for &item in items {
            let Some((host, parameters)) = self
                .acting_agent(step, item)
                .zip(self.effective_parameters(step, item))
            else {
                continue;
            };
            if action == RELEASE {
                ctx.access.isolations.remove(host);
            } else {
                let order = IsolationOrder {
                    run: self.id,
                    at: ctx.now,
                    parameters: parameters.clone(),
                };
                ctx.access.isolations.insert(host.clone(), order);
            }
        }
    }

    /// Whether a task may let more through the isolation of its host, or may end it sooner.
    pub(super) fn loosens_isolation(&self, step: u16, item: u32, ctx: &RunContext<'_>) -> bool {
        if ctx.level < GUARDS_LEVEL || self.kind(step).1 != Some(ISOLATE) {
            return false;
        }
        let agent = ctx.agents.get_of(self, step, item);
        let Some((agent, parameters)) = agent.zip(self.effective_parameters(step, item)) else {
            return false;
        };
        let last = ctx.access.isolations.get(&agent.id);
        // Its end is not compared with the time, because no time counts while a host is off.
        let observed = agent.observed.isolation.as_ref();
        if observed.is_none() && last.is_none_or(|last| last.at.plus_ms(ISOLATION_REPORTED_MS) <= ctx.now) {
            return false;
        }
        // Where several runs isolate a host, the openings of the last order may end before the isolation does.
        let only =
            last.filter(|last| observed.is_none_or(|observed| observed.runs == [last.run.to_string()]));
        let (before, next) = (
            only.map_or(Value::Null, |only| parsed(&only.parameters)),
            parsed(parameters),
        );
        let widens = openings(&next).any(|new| !openings(&before).any(|old| covers(old, new)));
        let own_end = match last.filter(|last| last.run == self.id) {
            Some(own) => Some(end_of(&parsed(&own.parameters), own.at)),
            // An agent that names no runs keeps only one order.
            None => observed
                .filter(|observed| observed.runs.is_empty() || observed.runs.contains(&self.id.to_string()))
                .map(|observed| observed.until),
        };
        widens || own_end.is_some_and(|end| end_of(&next, ctx.now) < end)
    }

    /// A task's parameters. None for a dry run, which changes nothing.
    fn effective_parameters(&self, step: u16, item: u32) -> Option<&Arc<str>> {
        let shared = self.steps[usize::from(step)].shared.as_ref()?;
        let parameters = self
            .task(step, item)
            .parameters
            .as_ref()
            .or(shared.parameters.as_ref());
        parameters.filter(|text| !text.contains("dry_run") || parsed(text)["dry_run"] != true)
    }
}

/// Whether one entry of `allow` lets through all that another does.
fn covers(old: &str, new: &str) -> bool {
    match (values::peer::parse(old), values::peer::parse(new)) {
        (Ok((old_net, old_port)), Ok((net, port))) => {
            old_net.contains(&net) && (old_port.is_none() || old_port == port)
        }
        _ => old == new,
    }
}

fn end_of(parameters: &Value, from: Timestamp) -> Timestamp {
    let ttl = parameters["ttl"].as_str();
    from.plus_ms(
        ttl.and_then(|ttl| catalogue::parse_duration(ttl).ok())
            .unwrap_or(0),
    )
}
