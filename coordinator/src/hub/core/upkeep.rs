//! The periodic care of a node's sessions: it follows the leader lease, and repairs the record of sessions.

use engine::command::SessionClosed;

use super::Node;
use super::sessions::Sessions;
use super::updates::{Close, Update};

/// The interval between comparisons of recorded and live sessions.
const RECONCILE_EVERY_MS: u64 = 10_000;
/// The first interval is short, because a node that has just started may still be applying its log.
const RECONCILE_FIRST_MS: u64 = 500;

/// Without the lease, a node dispatches nothing above `observe` (each session checks this), and eventually redirects
/// its agents to other nodes.
#[derive(Debug)]
pub struct Upkeep {
    lease_lost_at_ms: Option<u64>,
    reconcile_at_ms: u64,
    reconcile_every_ms: u64,
}

/// What one round of upkeep asks for.
#[derive(Debug)]
pub struct Chores<S> {
    /// The update for every session, if any.
    pub for_all: Option<Update>,
    /// Updates for single sessions.
    pub updates: Vec<(S, Update)>,
    /// Ended sessions that must still be recorded as closed.
    pub gone: Vec<SessionClosed>,
}

impl Upkeep {
    /// A node starts without a lease. It reconciles as soon as it has one, because a restart leaves stale sessions.
    pub fn new(now_ms: u64) -> Upkeep {
        Upkeep {
            lease_lost_at_ms: Some(now_ms),
            reconcile_at_ms: now_ms,
            reconcile_every_ms: RECONCILE_FIRST_MS,
        }
    }

    /// A session found no lease, and may have held tasks back. It must be woken even if the lease is back before the next
    /// round.
    pub fn note_missed_lease(&mut self, now_ms: u64) {
        self.lease_lost_at_ms.get_or_insert(now_ms);
    }

    /// Runs one round.
    pub fn step<S: Clone>(&mut self, node: &impl Node, sessions: &Sessions<S>) -> Chores<S> {
        let (now_ms, has_lease) = (node.now().monotonic_ms, node.has_lease());
        // A disk that hangs keeps this node from following its leader: waiting does not help.
        let patience_ms = if node.is_stale() {
            0
        } else {
            node.settings().leaderless_ms
        };
        let mut chores = Chores {
            for_all: self.follow_lease(has_lease, patience_ms, now_ms),
            updates: Vec::new(),
            gone: Vec::new(),
        };
        if has_lease && self.take_reconcile_turn(now_ms) {
            let differences = node.local(|state| sessions.reconcile(state, now_ms));
            (chores.gone, chores.updates) = (differences.gone, differences.unknown);
        }
        chores
    }

    fn take_reconcile_turn(&mut self, now_ms: u64) -> bool {
        let is_due = self.reconcile_at_ms <= now_ms;
        if is_due {
            self.reconcile_at_ms = now_ms + self.reconcile_every_ms;
            self.reconcile_every_ms = RECONCILE_EVERY_MS.min(2 * self.reconcile_every_ms);
        }
        is_due
    }

    fn follow_lease(&mut self, has_lease: bool, patience_ms: u64, now_ms: u64) -> Option<Update> {
        match (has_lease, self.lease_lost_at_ms) {
            (true, Some(_)) => {
                self.lease_lost_at_ms = None;
                Some(Update::Assignments)
            }
            (false, None) => {
                self.lease_lost_at_ms = Some(now_ms);
                None
            }
            (false, Some(since_ms)) if now_ms - since_ms > patience_ms => {
                Some(Update::Close(Close::elsewhere("this node has lost its leader")))
            }
            (true, None) | (false, Some(_)) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sessions_are_reconciled_often_after_a_start() {
        let mut upkeep = Upkeep::new(0);
        let turns = (0..26_000)
            .step_by(50)
            .filter(|now_ms| upkeep.take_reconcile_turn(*now_ms));
        assert_eq!(
            Vec::from_iter(turns),
            [0, 500, 1_500, 3_500, 7_500, 15_500, 25_500]
        );
    }

    #[test]
    fn sessions_are_woken_after_a_lapse_between_two_rounds() {
        let mut upkeep = Upkeep::new(0);
        upkeep.follow_lease(true, 100, 10);
        assert!(upkeep.follow_lease(true, 100, 60).is_none());
        upkeep.note_missed_lease(110);
        assert!(matches!(
            upkeep.follow_lease(true, 100, 110),
            Some(Update::Assignments)
        ));
    }

    #[test]
    fn agents_are_sent_elsewhere_once_a_leader_is_missed_for_long() {
        let mut upkeep = Upkeep::new(0);
        assert!(matches!(
            upkeep.follow_lease(true, 100, 10),
            Some(Update::Assignments)
        ));
        assert!(upkeep.follow_lease(false, 100, 20).is_none());
        assert!(upkeep.follow_lease(false, 100, 120).is_none());
        assert!(matches!(
            upkeep.follow_lease(false, 100, 121),
            Some(Update::Close(_))
        ));
    }
}
