//! Tracks the assignments sent in a session. None is sent twice, and none above `observe` is sent without a lease or to
//! a cloned machine.

use catalogue::Impact;
use engine::Assignment;
use engine::id::AttemptKey;

/// The assignments that one session has sent to its agent.
#[derive(Clone, Debug, Default)]
pub struct Outbox {
    sent: Vec<Sent>,
    /// The unanswered attempts that this session has asked about.
    asked: Vec<AttemptKey>,
}

#[derive(Clone, Debug)]
struct Sent {
    key: AttemptKey,
    step: String,
    cancelled: bool,
    /// The agent has reported the attempt's outcome.
    ended: bool,
}

/// An instruction for the agent.
#[derive(Debug, PartialEq)]
pub enum Instruction {
    /// Start an attempt.
    Assign(Assignment),
    /// Stop an attempt and report its outcome.
    Cancel {
        /// The attempt.
        key: AttemptKey,
        /// Its step's name.
        step: String,
        /// The reason sent to the agent.
        reason: String,
    },
}

impl Outbox {
    /// Counts an attempt as sent: the agent has reported that it is running.
    pub fn note_running(&mut self, key: AttemptKey, step: String) {
        self.sent.push(Sent {
            key,
            step,
            cancelled: false,
            ended: false,
        });
    }

    /// Records that the agent reported an outcome, so no cancel is sent when the assignment disappears.
    pub(crate) fn note_ended(&mut self, key: &AttemptKey) {
        if let Some(sent) = self.sent.iter_mut().find(|sent| sent.key == *key) {
            sent.ended = true;
        }
    }

    /// Returns the orders for the agent's current assignments.
    ///
    /// Each attempt is assigned and cancelled at most once per session. An attempt cancelled before this session sent
    /// it gets only the cancel: the agent knows it from an earlier session, or reports that it never started. A running
    /// attempt that is no longer assigned is cancelled too. Actions above `observe` are withheld unless `may_act`.
    pub fn orders(&mut self, assignments: Vec<Assignment>, may_act: bool) -> Vec<Instruction> {
        let mut orders = Vec::new();
        self.sent.retain(|sent| {
            let is_assigned = assignments.iter().any(|assignment| assignment.key == sent.key);
            if !is_assigned && !sent.ended && !sent.cancelled {
                orders.push(Instruction::Cancel {
                    key: sent.key,
                    step: sent.step.clone(),
                    reason: "the cluster has ended this attempt".into(),
                });
            }
            is_assigned
        });
        for mut assignment in assignments {
            let sent = self.sent.iter_mut().find(|sent| sent.key == assignment.key);
            let cancel = assignment.cancel.take();
            let (key, step) = (assignment.key, assignment.step.clone());
            match (sent, cancel) {
                (Some(sent), Some(reason)) if !sent.cancelled && !sent.ended => {
                    sent.cancelled = true;
                    orders.push(Instruction::Cancel { key, step, reason });
                }
                (Some(_), _) => {}
                (None, Some(reason)) => {
                    self.note_running(key, step.clone());
                    self.sent.last_mut().expect("just pushed").cancelled = true;
                    orders.push(Instruction::Cancel { key, step, reason });
                }
                (None, None) if may_act || assignment.impact == Impact::Observe => {
                    self.note_running(key, step);
                    orders.push(Instruction::Assign(assignment));
                }
                // Without a lease, the task may have been reassigned unnoticed. With a cloned machine, it is unknown
                // which copy this session belongs to.
                (None, None) => {}
            }
        }
        orders
    }

    /// Asks once about each attempt that ended `unknown` without a report. A cancel is the question: the agent answers with
    /// the outcome in its journal, or records that the attempt never began and never will.
    pub(crate) fn status_queries(&mut self, unanswered: Vec<(AttemptKey, String)>) -> Vec<Instruction> {
        let asked = std::mem::replace(&mut self.asked, unanswered.iter().map(|(key, _)| *key).collect());
        let new = unanswered.into_iter().filter(|(key, _)| !asked.contains(key));
        new.map(|(key, step)| Instruction::Cancel {
            key,
            step,
            reason: "it was handed out, and its host never began it".into(),
        })
        .collect()
    }
}

#[cfg(test)]
mod tests {
    use engine::id::{RunId, TaskKey};

    use super::*;

    fn assignment(item: u32, impact: Impact) -> Assignment {
        Assignment {
            custom_action: None,
            key: AttemptKey {
                task: TaskKey {
                    run: RunId(uuid::Uuid::nil()),
                    step: 0,
                    item,
                },
                attempt: 1,
                token: 7,
            },
            step: "s".into(),
            action: "a.b".into(),
            parameters: "{}".into(),
            signatures: Vec::new(),
            is_probe: false,
            is_undo: false,
            probes: 0,
            first_attempt: 1,
            keys_used: 0,
            impact,
            urgent: false,
            cancel: None,
            started: false,
            attempt_timeout_ms: 0,
            start_by: None,
            heartbeat_timeout_ms: 0,
            answer_by: None,
        }
    }

    fn cancelled(item: u32) -> Assignment {
        Assignment {
            cancel: Some("stop".into()),
            ..assignment(item, Impact::Contain)
        }
    }

    fn names(orders: &[Instruction]) -> Vec<String> {
        let name = |order: &Instruction| match order {
            Instruction::Assign(assignment) => format!("assign {}", assignment.key.task.item),
            Instruction::Cancel { key, reason, .. } => format!("cancel {} {reason}", key.task.item),
        };
        orders.iter().map(name).collect()
    }

    #[test]
    fn each_attempt_is_assigned_once_and_cancelled_once() {
        let mut outbox = Outbox::default();
        let one = || vec![assignment(1, Impact::Contain)];
        assert_eq!(names(&outbox.orders(one(), true)), ["assign 1"]);
        assert!(outbox.orders(one(), true).is_empty());
        assert_eq!(names(&outbox.orders(vec![cancelled(1)], true)), ["cancel 1 stop"]);
        assert!(outbox.orders(vec![cancelled(1)], true).is_empty());
        assert!(outbox.orders(vec![], true).is_empty());
        assert!(outbox.sent.is_empty(), "what has ended is forgotten");
    }

    #[test]
    fn without_a_lease_only_what_observes_goes_out() {
        let mut outbox = Outbox::default();
        let both = || vec![assignment(1, Impact::Collect), assignment(2, Impact::Observe)];
        assert_eq!(names(&outbox.orders(both(), false)), ["assign 2"]);
        assert_eq!(names(&outbox.orders(both(), true)), ["assign 1"]);
        let stopped = vec![cancelled(1), assignment(2, Impact::Observe)];
        assert_eq!(names(&outbox.orders(stopped, false)), ["cancel 1 stop"]);
    }

    #[test]
    fn what_the_agent_is_at_is_not_sent_again() {
        let mut outbox = Outbox::default();
        outbox.note_running(assignment(1, Impact::Contain).key, "s".into());
        assert!(
            outbox
                .orders(vec![assignment(1, Impact::Contain)], true)
                .is_empty()
        );
        assert_eq!(names(&outbox.orders(vec![cancelled(1)], true)), ["cancel 1 stop"]);
    }

    #[test]
    fn what_was_never_sent_is_only_cancelled() {
        let mut outbox = Outbox::default();
        assert_eq!(names(&outbox.orders(vec![cancelled(1)], true)), ["cancel 1 stop"]);
        assert!(outbox.orders(vec![cancelled(1)], true).is_empty());
    }

    #[test]
    fn what_is_assigned_no_more_is_stopped_unless_it_ended() {
        let mut outbox = Outbox::default();
        let both = || vec![assignment(1, Impact::Contain), assignment(2, Impact::Contain)];
        outbox.orders(both(), true);
        outbox.note_ended(&assignment(1, Impact::Contain).key);
        assert!(
            outbox.orders(both(), true).is_empty(),
            "its end is not committed yet"
        );
        assert_eq!(
            names(&outbox.orders(vec![], true)),
            ["cancel 2 the cluster has ended this attempt"]
        );
        assert!(outbox.orders(vec![], true).is_empty());
    }
}
