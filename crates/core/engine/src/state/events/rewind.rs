//! Prepares a copy of the state for a backtest. The replicated state never calls these functions.

use crate::state::State;

impl State {
    /// Forgets the time, the triggers, the runs and an emergency stop, so that past events can be applied at their own
    /// times. Hosts, people, constants and playbooks stay as they are now.
    pub fn rewind(&mut self) {
        self.now = crate::Timestamp(0);
        self.triggers = crate::state::events::triggers::Triggers::default();
        self.access.forget_stop();
        self.forget_runs();
    }

    /// Forgets all runs, as if they had ended long ago. Their locks are free again.
    pub fn forget_runs(&mut self) {
        self.runs = crate::state::runs::Runs::default();
        self.approvals = crate::state::people::approvals::Approvals::default();
        self.timers = crate::state::timers::Timers::default();
    }
}
