//! Reads that wait for their index.
//!
//! Requests to the leader are numbered. An answer counts for every read that came in before its request was sent,
//! however late it arrives: the leader confirmed its term after those reads began. Raft can drop a request without a
//! word, so a new one follows every few ticks while reads wait. A new request never cancels an earlier one.

use std::collections::VecDeque;

/// Unanswered requests after which new reads wait for an answer or for the next retry.
const REQUESTS_MAX: u64 = 8;

/// The caller's id of a read.
pub type ReadId = u64;

/// A read without an index.
#[derive(Debug)]
struct Waiting {
    id: ReadId,
    /// The first request that is sent after the read came in. Answers to earlier ones may be stale for it.
    request: u64,
    /// The tick at which it came in.
    since: u64,
}

/// Every read that has not been answered.
#[derive(Debug)]
pub(super) struct Reads {
    /// The node and its incarnation. They keep requests of other nodes and of earlier starts apart from these.
    prefix: Vec<u8>,
    now: u64,
    /// The number of the last request.
    sent: u64,
    sent_at: u64,
    /// In the order of arrival.
    waiting: VecDeque<Waiting>,
    /// Reads with a confirmed index that the applied state must still reach.
    confirmed: Vec<(u64, ReadId)>,
    retry_ticks: u64,
    timeout_ticks: u64,
}

impl Reads {
    pub(super) fn new(node: u64, incarnation: u64, retry_ticks: u32, timeout_ticks: u32) -> Reads {
        Reads {
            prefix: [node.to_le_bytes(), incarnation.to_le_bytes()].concat(),
            now: 0,
            sent: 0,
            sent_at: 0,
            waiting: VecDeque::new(),
            confirmed: Vec::new(),
            retry_ticks: retry_ticks.into(),
            timeout_ticks: timeout_ticks.into(),
        }
    }

    pub(super) fn add(&mut self, id: ReadId) {
        self.waiting.push_back(Waiting {
            id,
            request: self.sent + 1,
            since: self.now,
        });
    }

    /// How many reads wait.
    pub(super) fn len(&self) -> usize {
        self.waiting.len() + self.confirmed.len()
    }

    /// The context of a new request to the leader, if one is due.
    pub(super) fn begin(&mut self) -> Option<Vec<u8>> {
        let (oldest, newest) = (self.waiting.front()?, self.waiting.back()?);
        let unanswered = self.sent + 1 - oldest.request;
        let is_needed = newest.request > self.sent && unanswered < REQUESTS_MAX;
        if !is_needed && self.now - self.sent_at < self.retry_ticks {
            return None;
        }
        self.sent += 1;
        self.sent_at = self.now;
        Some([&self.prefix[..], &self.sent.to_le_bytes()].concat())
    }

    /// Takes the leader's answer to a request.
    pub(super) fn confirm(&mut self, context: &[u8], index: u64) {
        let Some(Ok(number)) = context.strip_prefix(&self.prefix[..]).map(<[u8; 8]>::try_from) else {
            return;
        };
        let answered = u64::from_le_bytes(number);
        while let Some(read) = self.waiting.pop_front_if(|read| read.request <= answered) {
            self.confirmed.push((index, read.id));
        }
    }

    /// Reads whose index has been applied.
    pub(super) fn take_finished(&mut self, applied: u64) -> Vec<(ReadId, u64)> {
        let finished = self.confirmed.extract_if(.., |(index, _)| *index <= applied);
        finished.map(|(_, id)| (id, applied)).collect()
    }

    /// Abandons all pending reads and returns their ids.
    pub(super) fn give_up(&mut self) -> Vec<ReadId> {
        let waiting = self.waiting.drain(..).map(|read| read.id);
        waiting
            .chain(self.confirmed.drain(..).map(|(_, id)| id))
            .collect()
    }

    /// Advances one tick, and returns the reads that timed out.
    pub(super) fn tick(&mut self) -> Vec<ReadId> {
        self.now += 1;
        let expired = self
            .waiting
            .partition_point(|read| self.now - read.since > self.timeout_ticks);
        self.waiting.drain(..expired).map(|read| read.id).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_share_a_request_and_wait_for_their_index() {
        let mut reads = Reads::new(1, 1, 2, 10);
        reads.add(1);
        reads.add(2);
        let context = reads.begin().unwrap();
        assert_eq!(reads.begin(), None);
        reads.confirm(&context, 5);
        assert!(reads.take_finished(4).is_empty());
        assert_eq!(reads.take_finished(6), [(1, 6), (2, 6)]);
        assert_eq!(reads.len(), 0);
    }

    #[test]
    fn a_late_answer_counts_only_for_reads_older_than_its_request() {
        let mut reads = Reads::new(1, 1, 2, 10);
        reads.add(1);
        let first = reads.begin().unwrap();
        reads.add(2);
        for _ in 0..6 {
            assert!(reads.tick().is_empty());
            reads.begin();
        }
        reads.confirm(&first, 5);
        assert_eq!(reads.take_finished(9), [(1, 9)]);
        assert_eq!(reads.len(), 1);
    }

    #[test]
    fn an_answer_to_an_earlier_incarnation_is_ignored() {
        let [mut before, mut reads] = [1, 2].map(|incarnation| Reads::new(1, incarnation, 2, 10));
        before.add(1);
        reads.add(1);
        reads.begin();
        reads.confirm(&before.begin().unwrap(), 5);
        assert!(reads.take_finished(9).is_empty());
    }

    #[test]
    fn lost_requests_are_repeated_until_the_reads_time_out() {
        let mut reads = Reads::new(1, 1, 2, 4);
        let sent = (0..20).filter_map(|id| {
            reads.add(id);
            reads.begin()
        });
        assert_eq!(sent.count() as u64, REQUESTS_MAX);
        let ticks = [(); 6].map(|()| (reads.tick().len(), reads.begin().is_some()));
        assert_eq!(
            ticks,
            [
                (0, false),
                (0, true),
                (0, false),
                (0, true),
                (20, false),
                (0, false)
            ]
        );
    }
}
