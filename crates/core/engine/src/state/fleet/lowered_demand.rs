//! The alarm about a host that demands fewer signatures than before. The host may have lost its state too, so the cluster
//! compares the numbers.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::id::AgentId;
use crate::level::GUARDS_LEVEL;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

const CODE: &str = "fewer_signatures";
/// Root may have lowered the number on purpose, so the alarm ends by itself.
const ALARM_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// What a host demanded before it lowered the number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LoweredDemand {
    from: u32,
    /// When the alarm ends.
    pub until: Timestamp,
}

impl LoweredDemand {
    pub fn in_words(self, demanded: u32) -> String {
        format!(
            "its host demands fewer signatures than before, {demanded} instead of {}: check `[signatures]` in its agent.toml",
            self.from
        )
    }
}

impl State {
    /// Raises or ends the alarm. It must be called before the host's new status is stored.
    pub(super) fn compare_demand(&mut self, id: &AgentId, demanded: u32, ctx: &mut ApplyContext<'_>) {
        let (now, level) = (self.now, self.feature_level());
        let Some(agent) = self.agents.get_mut(id).filter(|_| level >= GUARDS_LEVEL) else {
            return;
        };
        let (before, known) = (agent.observed.signatures, agent.lowered_demand);
        if demanded < before {
            let lowered = LoweredDemand {
                from: known
                    .filter(|known| known.until > now)
                    .map_or(before, |known| known.from),
                until: now.plus_ms(ALARM_MS),
            };
            agent.lowered_demand = Some(lowered);
            let alarm = lowered.in_words(demanded);
            self.announce_alarm(id, CODE, &alarm, ctx);
        } else if known.is_some_and(|known| demanded >= known.from || known.until <= now) {
            agent.lowered_demand = None;
            self.record(ctx, "agent.alarm_over", id.to_string(), &json!({"code": CODE}));
        }
    }
}
