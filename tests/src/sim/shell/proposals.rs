//! Tracks local and forwarded proposals, and their callers. The real coordinator code decides on retries.

use coordinator::control::SubmitError;
use coordinator::control::submission::{RETRY_PAUSE_MS, Submission, TryError};
use coordinator::raft::{Input, Refused, Replica};
use engine::Reply;
use engine::command::Envelope;
use engine::id::{AttemptKey, RequestId};
use engine::leader::ProposalId;

use super::super::event::{Event, Packet};
use super::super::invariants::{self, Check};
use super::super::tally::Happened;
use super::super::world::{EPOCH_MS, World};
use super::hub::{PresenceBatch, ReportBatch};

/// A proposal that was forwarded is given up after this long.
const FORWARD_US_MAX: u64 = 1_000_000;

/// The caller that waits for a proposal.
#[derive(Clone, Debug)]
pub(in crate::sim) enum Waiting {
    /// A command of this node, by its number.
    Submission(u64),
    Remote {
        node: u64,
        id: u64,
    },
    Leader {
        term: u64,
        proposal: ProposalId,
        /// The attempt for which it starts a run.
        child: Option<AttemptKey>,
    },
}

/// The origin of a command that this node submits.
#[derive(Debug)]
pub(in crate::sim) enum Sender {
    Client {
        client: usize,
        step: usize,
        request: RequestId,
    },
    Reports(ReportBatch),
    Presence(PresenceBatch),
    Nobody,
}

/// A command on its way into the log.
#[derive(Debug)]
pub(super) struct Submitted {
    submission: Submission,
    sender: Sender,
    trying: Option<Trying>,
    /// When it is tried again.
    again_us: u64,
}

#[derive(Debug)]
struct Trying {
    proposal: u64,
    /// The leader that was asked.
    leader: u64,
    until_us: u64,
}

impl World {
    /// Submits a command, and forwards it if another node leads.
    pub(in crate::sim) fn submit(&mut self, id: u64, envelope: Envelope, sender: Sender) -> Check {
        let request = RequestId(self.rng.uuid(EPOCH_MS));
        let node = self.nodes.get_mut(&id).expect("a node");
        node.next_id += 1;
        let number = node.next_id;
        let submitted = Submitted {
            submission: Submission::new(envelope, || request, self.now_us / 1_000),
            sender,
            trying: None,
            again_us: 0,
        };
        node.submissions.insert(number, submitted);
        self.try_submission(id, number)
    }

    fn try_submission(&mut self, id: u64, number: u64) -> Check {
        let until_us = self.now_us + FORWARD_US_MAX;
        let node = self.nodes.get_mut(&id).expect("a node");
        let (Some(replica), Some(submitted)) = (&node.replica, node.submissions.get_mut(&number)) else {
            return Ok(());
        };
        let role = replica.role();
        let leader = if role.is_leader { Some(id) } else { role.leader };
        let Some(leader) = leader else {
            return self.tried(id, number, None);
        };
        node.next_id += 1;
        let proposal = node.next_id;
        submitted.trying = Some(Trying {
            proposal,
            leader,
            until_us,
        });
        let envelope = submitted.submission.envelope().clone();
        node.waiting.insert(proposal, Waiting::Submission(number));
        if leader == id {
            return self.propose(id, proposal, envelope);
        }
        let sent = self
            .network
            .deliveries(&mut self.rng, &mut self.tally, id, leader);
        if let Some(&delay) = sent.first() {
            let packet = Packet::Forward {
                id: proposal,
                envelope: Box::new(envelope),
            };
            self.after(
                delay,
                Event::Arrive {
                    from: id,
                    to: leader,
                    packet,
                },
            );
        }
        Ok(())
    }

    /// A try of a command ended; None: there was no leader to try.
    fn tried(&mut self, id: u64, number: u64, tried: Option<Result<(u64, Reply), TryError>>) -> Check {
        let now_us = self.now_us;
        let node = self.nodes.get_mut(&id).expect("a node");
        let Some(submitted) = node.submissions.get_mut(&number) else {
            return Ok(());
        };
        if let Some(trying) = submitted.trying.take() {
            node.waiting.remove(&trying.proposal);
        }
        let Some(end) = submitted.submission.tried(now_us / 1_000, tried) else {
            submitted.again_us = now_us + RETRY_PAUSE_MS * 1_000;
            return Ok(());
        };
        let submitted = node.submissions.remove(&number).expect("just seen");
        self.submission_ended(id, submitted.sender, end)
    }

    fn submission_ended(&mut self, id: u64, sender: Sender, end: Result<(u64, Reply), SubmitError>) -> Check {
        match sender {
            // A client that gets an error asks again by itself.
            Sender::Client {
                client,
                step,
                request,
            } => match end {
                Ok((index, reply)) => self.client_answered(client, step, request, index, &reply),
                Err(_) => Ok(()),
            },
            Sender::Reports(batch) => self.settle_reports(id, batch, end.map(|(_, reply)| reply)),
            Sender::Presence(batch) => self.settle_presence(id, batch, end.map(|(_, reply)| reply)),
            Sender::Nobody => Ok(()),
        }
    }

    /// Retries the submissions that are due, and abandons those forwarded to a lost leader.
    pub(super) fn retry_submissions(&mut self, id: u64) -> Check {
        let node = &self.nodes[&id];
        let Some(role) = node.replica.as_ref().map(Replica::role) else {
            return Ok(());
        };
        let is_lost = |trying: &Trying| {
            trying.leader != id && (role.leader != Some(trying.leader) || trying.until_us < self.now_us)
        };
        let (mut lost, mut due) = (Vec::new(), Vec::new());
        for (number, submitted) in &node.submissions {
            match &submitted.trying {
                Some(trying) if is_lost(trying) => lost.push(*number),
                None if submitted.again_us <= self.now_us => due.push(*number),
                _ => {}
            }
        }
        for number in lost {
            let unknown = TryError::Again(SubmitError::OutcomeUnknown);
            self.tried(id, number, Some(Err(unknown)))?;
        }
        for number in due {
            self.try_submission(id, number)?;
        }
        Ok(())
    }

    /// Proposes a command on this node for a waiting caller.
    pub(super) fn propose_for(&mut self, id: u64, envelope: Envelope, waiting: Waiting) -> Check {
        let node = self.nodes.get_mut(&id).expect("a node");
        node.next_id += 1;
        let proposal = node.next_id;
        node.waiting.insert(proposal, waiting);
        self.propose(id, proposal, envelope)
    }

    fn propose(&mut self, id: u64, proposal: u64, envelope: Envelope) -> Check {
        let node = &self.nodes[&id];
        if !node.clock.is_right(self.now_us) {
            self.tally.note(Happened::SkewedProposal);
        }
        let is_ready = node.replica.as_ref().is_some_and(|replica| replica.role().ready);
        let awaits_correction = self.starts_ahead() && node.is_time_ahead(self.date());
        if is_ready && !awaits_correction && node.with_state(|state| state.cluster().is_some()) == Some(true)
        {
            invariants::time::stamped(id, node.time(), self.date())?;
        }
        self.step(
            id,
            Input::Propose {
                id: proposal,
                envelope: Box::new(envelope),
            },
        )
    }

    pub(super) fn reply_to(&mut self, from: u64, to: u64, id: u64, result: Result<(u64, Reply), TryError>) {
        if let Some(&delay) = self
            .network
            .deliveries(&mut self.rng, &mut self.tally, from, to)
            .first()
        {
            let packet = Packet::ForwardReply { id, result };
            self.after(delay, Event::Arrive { from, to, packet });
        }
    }

    /// Handles the result of a local or forwarded proposal.
    pub(super) fn answered(
        &mut self,
        id: u64,
        proposal: u64,
        result: Result<(u64, Reply), TryError>,
    ) -> Check {
        let Some(waiting) = self.nodes.get_mut(&id).expect("a node").waiting.remove(&proposal) else {
            return Ok(());
        };
        match waiting {
            Waiting::Submission(number) => self.tried(id, number, Some(result)),
            Waiting::Remote { node, id: theirs } => {
                self.reply_to(id, node, theirs, result);
                Ok(())
            }
            Waiting::Leader {
                term,
                proposal,
                child,
            } => self.leader_answered(id, term, proposal, child, result.ok().map(|(_, reply)| reply)),
        }
    }
}

/// Converts the replica's refusal to the result that the submitter sees.
pub(super) fn refused(why: &Refused) -> TryError {
    match why {
        Refused::NotLeader { .. } => TryError::Again(SubmitError::NoLeader),
        Refused::Busy | Refused::Change(_) => TryError::Again(SubmitError::Busy),
        Refused::TooLarge { .. } => TryError::Final(SubmitError::TooLarge),
        Refused::Level(why) => TryError::Final(SubmitError::Level(why.clone())),
        Refused::OutcomeUnknown => TryError::Again(SubmitError::OutcomeUnknown),
    }
}
