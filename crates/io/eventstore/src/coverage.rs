//! Which block numbers are present, and which are missing.

use std::collections::BTreeMap;

use crate::Record;

/// Blocks that a store lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The first missing number.
    pub first: u64,
    /// The last missing number.
    pub last: u64,
    /// No missing event is newer than this.
    pub newest_ms: u64,
}

/// The newest block that the cluster has accepted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Head {
    /// 0: there is no block yet.
    pub number: u64,
    /// When the block was accepted.
    pub at_ms: u64,
}

/// Consecutive blocks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    pub first: u64,
    pub last: u64,
    /// When the block before `first` was accepted.
    pub previous_at_ms: u64,
}

impl Span {
    pub fn of(record: &Record) -> Span {
        Span {
            first: record.number,
            last: record.number,
            previous_at_ms: record.previous_at_ms,
        }
    }
}

/// Disjoint spans by their first number.
#[derive(Clone, Debug, Default)]
pub(crate) struct Coverage(BTreeMap<u64, Span>);

impl Coverage {
    /// Adds a span that overlaps no other.
    pub fn add(&mut self, mut span: Span) {
        if let Some(next) = self.0.remove(&(span.last + 1)) {
            span.last = next.last;
        }
        match self.0.range_mut(..span.first).next_back() {
            Some((_, before)) if before.last + 1 == span.first => before.last = span.last,
            _ => {
                self.0.insert(span.first, span);
            }
        }
    }

    /// The highest present number from `first` to `last`.
    pub(crate) fn newest_within(&self, first: u64, last: u64) -> Option<u64> {
        let (_, span) = self.0.range(..=last).next_back()?;
        Some(span.last.min(last)).filter(|newest| *newest >= first)
    }

    pub fn last(&self) -> u64 {
        self.newest_within(0, u64::MAX).unwrap_or(0)
    }

    pub(crate) fn spans(&self) -> impl Iterator<Item = Span> {
        self.0.values().copied()
    }

    /// The gaps up to `head` that may hold events from `since_ms` on, the newest first.
    pub fn gaps(&self, head: Head, since_ms: u64) -> Vec<Gap> {
        let end = Span {
            first: head.number + 1,
            last: head.number,
            previous_at_ms: head.at_ms,
        };
        let (mut gaps, mut next) = (Vec::new(), 1);
        for span in self
            .spans()
            .take_while(|span| span.first <= head.number)
            .chain([end])
        {
            if next < span.first && span.previous_at_ms >= since_ms {
                gaps.push(Gap {
                    first: next,
                    last: span.first - 1,
                    newest_ms: span.previous_at_ms,
                });
            }
            next = span.last + 1;
        }
        gaps.reverse();
        gaps
    }
}
