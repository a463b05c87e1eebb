//! What the end of a mute or of an incident means for an alert.

use crate::{Alert, HIGH, key_of};

impl Alert {
    /// Notes that the mute with this number has ended since the alert began. A product that still repeats the alert
    /// says that it is still true, so the first such repeat counts as a new alert.
    pub fn follow_mute(&mut self, mute: u64) {
        self.fingerprint = self
            .fingerprint
            .map(|before| key_of(&[&format!("{before} {mute}")]));
    }

    /// Notes that an incident with such alerts was closed as a true positive at this time. The first repeat after that
    /// counts as a new alert, unless it only says that the product has closed the alert too.
    pub fn follow_cleanup(&mut self, at_ms: u64) {
        if !self.is_resolved {
            self.cleaned_at_ms = at_ms;
        }
    }

    /// It shows that an attack goes on which people took to be over. Probes go on after any cleanup.
    pub(crate) fn has_returned(&self) -> bool {
        self.cleaned_at_ms > 0 && self.severity >= HIGH && (!self.is_probe || self.is_success)
    }
}
