//! Recognises repetitions and updates of an alert.

use crate::recent::Recent;
use crate::{Alert, Entity, key_of};

/// A repetition is recognised among at least this many alerts.
const FINGERPRINTS_MAX: usize = if cfg!(test) { 1_000 } else { 250_000 };
/// The versions that are kept for one id.
const VERSIONS_MAX: usize = 64;

/// The versions of each id, the oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Deliveries(Recent<Vec<Version>, FINGERPRINTS_MAX>);

#[derive(Clone, Copy, Debug)]
struct Version {
    occurrence: u64,
    cleaned_at_ms: u64,
    /// The key of all that it names.
    names: u32,
    severity: u8,
    is_theft: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Delivery {
    First,
    /// A known alert has a higher severity now, confirms a theft, or names something else.
    Update,
    Repetition,
}

impl Deliveries {
    pub fn see(&mut self, alert: &Alert) -> Delivery {
        let Some(fingerprint) = alert.fingerprint else {
            return Delivery::First;
        };
        let names = Vec::from_iter(alert.subject.iter().chain(&alert.entities).map(Entity::name));
        let new = Version {
            occurrence: alert.occurrence,
            cleaned_at_ms: alert.cleaned_at_ms,
            names: key_of(&names) as u32,
            severity: alert.severity,
            is_theft: alert.is_theft(),
        };
        let versions = self.0.entry(fingerprint);
        let is_same = |old: &&Version| {
            (alert.is_updatable || old.occurrence == new.occurrence) && old.cleaned_at_ms >= new.cleaned_at_ms
        };
        let mut delivery = Delivery::First;
        for old in versions.iter().filter(is_same) {
            if old.severity >= new.severity && old.is_theft >= new.is_theft && old.names == new.names {
                return Delivery::Repetition;
            }
            delivery = Delivery::Update;
        }
        if versions.len() == VERSIONS_MAX {
            versions.remove(0);
        }
        // Nearly every id has one version.
        versions.reserve_exact(1);
        versions.push(new);
        delivery
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }
}
