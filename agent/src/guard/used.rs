//! The durable record of signed orders that have begun.
//!
//! The journal cannot do this job: a coordinator can flood it until it forgets an order.

use std::collections::BTreeMap;
use std::path::Path;

use approval::{Permit, VALIDITY_MS_MAX};
use host::ActionError;
use serde::{Deserialize, Serialize};

use crate::ledger::Ledger;

const LEDGER: &str = "signed";

/// The most orders that a host remembers.
const SIGNED_ORDERS_MAX: usize = 10_000;

#[derive(Debug, Default, Serialize, Deserialize)]
struct Used {
    /// By a permit's id: when the last signature that may exist for the order expires.
    until_ms: BTreeMap<String, u64>,
    /// Orders that expire up to this time may have been forgotten. So a clock that is set back revives none.
    forgotten_ms: u64,
}

/// Why an order must not begin.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum NotSpent {
    Used,
    Forgotten,
    Failed(ActionError),
}

/// Adds the permit to the record on disk.
pub(super) async fn spend(state_dir: &Path, permit: &Permit, now_ms: u64) -> Result<(), NotSpent> {
    let ledger = Ledger::open(state_dir, LEDGER).await.map_err(NotSpent::Failed)?;
    let mut used: Used = ledger.read().map_err(NotSpent::Failed)?;
    used.add(permit, now_ms)?;
    ledger.write(&used).map_err(NotSpent::Failed)
}

impl Used {
    fn add(&mut self, permit: &Permit, now_ms: u64) -> Result<(), NotSpent> {
        let id = hex::encode(permit.id);
        if self.until_ms.contains_key(&id) {
            return Err(NotSpent::Used);
        }
        if permit.not_after_ms <= self.forgotten_ms {
            return Err(NotSpent::Forgotten);
        }
        let over = self
            .until_ms
            .values()
            .copied()
            .filter(|until_ms| *until_ms < now_ms);
        self.forgotten_ms = over.fold(self.forgotten_ms, u64::max);
        self.until_ms.retain(|_, until_ms| *until_ms >= now_ms);
        if self.until_ms.len() >= SIGNED_ORDERS_MAX {
            let message = format!(
                "this host has begun {SIGNED_ORDERS_MAX} signed tasks in about a day: try again later"
            );
            return Err(NotSpent::Failed(ActionError::new("limit", message)));
        }
        // Other people may have signed the same order, with a later expiry.
        self.until_ms
            .insert(id, permit.not_after_ms.saturating_add(VALIDITY_MS_MAX));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn used_order_is_refused_also_after_it_was_forgotten() {
        let permit = |id: u8, not_after_ms| Permit {
            id: [id; 32],
            signers: Vec::new(),
            not_after_ms,
        };
        let (mut used, later_ms) = (Used::default(), 3 * VALIDITY_MS_MAX);
        assert_eq!(used.add(&permit(1, 100), 0), Ok(()));
        assert_eq!(used.add(&permit(2, 900), 500), Ok(()));
        assert_eq!(used.add(&permit(1, 900), 500), Err(NotSpent::Used));
        assert_eq!(used.add(&permit(3, later_ms), later_ms), Ok(()));
        assert_eq!(used.until_ms.len(), 1);
        assert_eq!(used.add(&permit(1, 900), 0), Err(NotSpent::Forgotten));
    }
}
