//! What the end of a mute means for an alert.

use crate::{Alert, key_of};

impl Alert {
    /// Notes that the mute with this number has ended since the alert began. A product that still repeats the alert
    /// says that it is still true, so the first such repeat counts as a new alert.
    pub fn follow_mute(&mut self, mute: u64) {
        self.fingerprint = self
            .fingerprint
            .map(|before| key_of(&[&format!("{before} {mute}")]));
    }
}
