//! Prepares a copy of the state for a backtest. The replicated state never calls these functions.

use super::State;

impl State {
    /// Forgets the time, the triggers, the runs and an emergency stop, so that past events can be applied at their own
    /// times. Hosts, people, constants and playbooks stay as they are now.
    pub fn rewind(&mut self) {
        self.now = crate::Timestamp(0);
        self.triggers = super::triggers::Triggers::default();
        self.access.forget_stop();
        self.forget_runs();
    }

    /// Forgets all runs, as if they had ended long ago. Their locks are free again.
    pub fn forget_runs(&mut self) {
        self.runs = super::runs::Runs::default();
        self.approvals = super::approvals::Approvals::default();
        self.timers = super::timers::Timers::default();
    }
}
