//! Questions: steps that ask people to fill in a form. Each waits as an approval request, and ends when it is answered,
//! is denied or expires.

use std::collections::BTreeSet;
use std::sync::Arc;

use expr::canonical::canonical_json;
use playbook::manifest::Kind;
use serde_json::{Value, json};

use super::steps::StepStatus;
use super::{Run, RunStatus};
use crate::error::Refusal;
use crate::hash::digest_of;
use crate::id::Digest;
use crate::limits::OUTPUT_BYTES_MAX;
use crate::state::Approval;
use crate::state::fleet::enrolment::within;
use crate::state::outbox::RunContext;
use crate::state::people::approvals::Question;

impl Run {
    /// Opens the request of an `ask` step. Returns false if the decision is stale.
    pub(super) fn ask_question(
        &mut self,
        step: u16,
        text: &str,
        defaults: &Arc<str>,
        dedupe: Option<Digest>,
        ctx: &mut RunContext<'_>,
    ) -> bool {
        let over = self.failed || self.status != RunStatus::Running;
        let Kind::Ask {
            roles, expires_ms, ..
        } = self.declared(step).kind.clone()
        else {
            return false;
        };
        let state = &self.steps[usize::from(step)];
        if state.status != StepStatus::Waiting || (over && !self.is_finally(step)) {
            return false;
        }
        let state = &mut self.steps[usize::from(step)];
        state.status = StepStatus::Running;
        state.started_at = Some(ctx.now);
        let question = Question {
            text: text.to_owned(),
            defaults: defaults.clone(),
        };
        let request = self.new_request(step, Vec::new(), Some(question), expires_ms, ctx);
        self.put(
            Approval {
                roles,
                quorum: 1,
                // People see only one of the questions, so the others must be the same.
                shared: dedupe.map(|key| digest_of(&format!("{key} {defaults} {text}"))),
                ..request
            },
            ctx,
        );
        true
    }

    /// Ends an `ask` step and audits that.
    pub(in crate::state) fn end_question(
        &mut self,
        step: u16,
        status: StepStatus,
        reason: &str,
        output: Option<Arc<str>>,
        ctx: &mut RunContext<'_>,
    ) {
        if self.close(step, status, reason, output, ctx) {
            let name = &self.declared(step).name;
            let detail = json!({"step": name, "status": status.as_str(), "reason": reason});
            ctx.events.note("step.end", self.id, detail);
        }
    }

    /// Cancels the open questions and event waits of a failed run, since no step would use their results.
    pub(super) fn drop_questions(&mut self, ctx: &mut RunContext<'_>) {
        for step in 0..self.manifest.steps.len() as u16 {
            if self.is_question(step) {
                self.drop_approvals(step, "the run has failed", ctx);
            }
            self.stop_waiting(step, "the run has failed", ctx);
        }
    }

    /// The step is an `ask`.
    pub(crate) fn is_question(&self, step: u16) -> bool {
        matches!(self.declared(step).kind, Kind::Ask { .. })
    }

    /// Checks an answer's field names and size. The receiving node has already checked the types.
    pub(in crate::state) fn check_form(&self, step: u16, output: &Value) -> Result<(), Refusal> {
        let Kind::Ask { form, .. } = &self.declared(step).kind else {
            return Err(Refusal::Invalid("the step asks nothing".into()));
        };
        let given = output
            .as_object()
            .map(|fields| fields.keys().collect::<BTreeSet<_>>());
        if given != Some(form.keys().collect()) {
            return Err(Refusal::Invalid(
                "an answer has every field of the form, and no other".into(),
            ));
        }
        within(
            "bytes of the answer",
            canonical_json(output).len(),
            OUTPUT_BYTES_MAX,
        )
    }
}
