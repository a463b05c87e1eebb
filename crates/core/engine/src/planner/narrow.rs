//! Chooses the hosts of a step whose target set a result narrows.

use serde_json::Value;
use values::shorten;

use super::run::RunPlanner;
use crate::id::AgentId;
use crate::plan_hash::set_of;
use crate::sources::Sources;
use crate::state::runs::chosen::ChosenHosts;

/// The most hosts outside of the frozen set that a step records. With more, it fails.
const OUTSIDE_MAX: usize = 1_000;

impl RunPlanner<'_> {
    /// The hosts that get a task. None: all hosts of the step's set do. They are chosen once, and again after a retry.
    pub(super) fn choose_hosts(&self, step: u16) -> Result<Option<ChosenHosts>, String> {
        let declared = self.run.declared(step);
        let Some(narrowing) = &declared.narrowing else {
            return Ok(None);
        };
        if let Some(chosen) = self.run.steps[usize::from(step)]
            .chosen()
            .filter(|chosen| !chosen.is_stale)
        {
            return Ok(Some(chosen.clone()));
        }
        let (name, within) = (&narrowing.name, set_of(declared).unwrap_or_default());
        let frozen = self
            .run
            .targets
            .get(within)
            .ok_or("its target set was not resolved")?;
        let mut sources = Sources::default();
        sources.add_template(&narrowing.hosts);
        let ids = self.scope(&sources).render_hosts(&narrowing.hosts);
        let Value::Array(ids) = ids.map_err(|why| format!("expression: target set {name}: {why}"))? else {
            return Err(format!(
                "expression: the `hosts` of target set {name} must be a list"
            ));
        };
        let mut chosen = ChosenHosts::default();
        for id in &ids {
            let host = id.as_str().and_then(|id| id.parse::<AgentId>().ok()).ok_or_else(|| {
                let id = id.to_string();
                format!(
                    "target set {name} has {}, which is not a host's id: `inventory.find` turns names and addresses into ids",
                    shorten(&id, 80)
                )
            })?;
            match frozen.position(&host) {
                Some(at) => chosen.insert(at as u32),
                None => chosen.outside.push(host),
            }
        }
        chosen.outside.sort();
        chosen.outside.dedup();
        if chosen.outside.len() > OUTSIDE_MAX {
            let count = chosen.outside.len();
            return Err(format!(
                "target set {name} has {count} hosts that are not in {within}; the limit is {OUTSIDE_MAX}"
            ));
        }
        match narrowing.max.filter(|max| chosen.count() > *max as usize) {
            Some(max) => Err(format!(
                "target set {name} has {} hosts; its `max` is {max}",
                chosen.count()
            )),
            None => Ok(Some(chosen)),
        }
    }
}
