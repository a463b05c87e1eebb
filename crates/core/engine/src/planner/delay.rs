//! Evaluates a step's computed delay.

use playbook::manifest::DelayEnd;

use super::run::RunPlanner;
use crate::limits::DELAY_DAYS_MAX;
use crate::sources::Sources;

impl RunPlanner<'_> {
    /// When a step's delay is over. None: the delay is fixed.
    ///
    /// # Errors
    /// The expression fails, or its value is no delay within the limit.
    pub(super) fn end_of_delay(&self, step: u16) -> Result<Option<DelayEnd>, String> {
        let Some(delay) = &self.run.declared(step).computed_delay else {
            return Ok(None);
        };
        let scope = self.scope(&Sources::of(delay.template().expressions()));
        let value = scope.render(delay.template()).map_err(|why| why.to_string())?;
        let end = delay.end(&value)?;
        let ms = match end {
            DelayEnd::AfterMs(ms) => ms,
            DelayEnd::AtMs(ms) => ms.saturating_sub(self.state.now().0),
        };
        if ms > DELAY_DAYS_MAX * 86_400_000 {
            return Err(format!(
                "{value} is too far away; the limit is {DELAY_DAYS_MAX} days"
            ));
        }
        Ok(Some(end))
    }
}
