//! What people say of runs that opened no incident. A verdict is kept beside its run, which may be in the archive.

use imbl::OrdMap;
use serde_json::json;

use crate::command::Actor;
use crate::command::incidents::IncidentVerdict;
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::RunId;
use crate::limits::{MESSAGE_BYTES_MAX, RUN_VERDICTS_MAX};
use crate::state::fleet::enrolment::within;
use crate::state::{ApplyContext, State};

/// The oldest run comes first.
pub(crate) type RunVerdicts = OrdMap<RunId, IncidentVerdict>;

impl State {
    /// The last verdict that a person has given on the run.
    pub fn verdict_on_run(&self, run: RunId) -> Option<IncidentVerdict> {
        self.run_verdicts.get(&run).copied()
    }

    pub(in crate::state) fn judge_run(
        &mut self,
        run: RunId,
        verdict: IncidentVerdict,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        within("bytes of the reason", reason.len(), MESSAGE_BYTES_MAX)?;
        if !matches!(ctx.actor, Actor::Operator(id) if self.roles().program(id).is_none()) {
            return Err(Refusal::Invalid(
                "only a person can judge a run, because accuracy counts no verdict of a program".into(),
            ));
        }
        self.run_verdicts.insert(run, verdict);
        if self.run_verdicts.len() > RUN_VERDICTS_MAX {
            self.run_verdicts = self.run_verdicts.without_min().1;
        }
        let detail = json!({"verdict": verdict.as_str(), "reason": reason});
        self.record(ctx, "run.judge", run.to_string(), &detail);
        Ok(Reply::Done)
    }
}
