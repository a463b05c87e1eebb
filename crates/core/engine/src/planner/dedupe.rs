//! Evaluates the key under which triggered runs share the work of a step.

use expr::canonical::canonical_json;

use super::run::RunPlanner;
use crate::id::Digest;
use crate::sources::Sources;

impl RunPlanner<'_> {
    /// None: the step has no `dedupe`, or a person started the run and expects it to do all that its plan showed.
    pub(super) fn dedupe_key(&self, step: u16) -> Result<Option<Digest>, String> {
        let dedupe = self.run.declared(step).dedupe.as_ref();
        let Some(dedupe) = dedupe.filter(|_| self.state.is_unattended(self.run)) else {
            return Ok(None);
        };
        let mut sources = Sources::default();
        sources.add_template(&dedupe.key);
        let key = (self.scope(&sources).render_key(&dedupe.key))
            .map_err(|why| format!("expression: dedupe.key: {why}"))?;
        let mut hash = self.run.sharing_key(step);
        hash.text(&canonical_json(&key));
        Ok(Some(hash.finish()))
    }
}
