//! The hashes of the finished pieces of each host's record.
//!
//! A large fleet has millions of pieces, which is too much for the state. So each report is a stored event: it is
//! replicated, repaired and backed up like the others, and ends with their retention.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use connect::CallError;
use engine::command::{Actor, EventBlock, TakeEvents};
use engine::id::{AgentId, Digest};
use engine::{Command, Envelope, Refusal, Reply, State, Timestamp};
use eventstore::{Filter, Found, Query};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;

use super::search::{REPAIR_WAIT, unavailable};
use super::{Events, head_of};
use crate::error::ApiError;

/// OCSF has no such class, so nobody can send or search these events in another way.
const CLASS: u64 = 1;
/// The reports that one trace reads, and their bytes.
const READ_MAX: usize = 400_000;
const READ_BYTES_MAX: usize = 128 << 20;
/// Calls that one node has under way. This bounds how much of the log can be ahead of a containment.
const IN_FLIGHT_MAX: usize = 4;
/// A host may send one report a second, so that it cannot push the events of others out of the store.
const REPORT_COST: Duration = Duration::from_secs(1);
/// How far a host may be ahead of that rate. It is enough for a record that was replaced while its host was offline.
const BURST: Duration = Duration::from_secs(3_600);

/// What a host says about one piece.
#[derive(Serialize, Deserialize)]
pub(crate) struct PieceReport {
    pub name: String,
    /// None: the recorder has evicted the piece.
    pub content: Option<Content>,
}

/// A piece as it was finished. The times are by its host's clock.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Content {
    pub sha256: Digest,
    pub from_ms: i64,
    pub to_ms: i64,
}

/// What the cluster knows about one piece.
#[derive(Debug, PartialEq)]
pub(crate) struct KeptPiece {
    pub content: Content,
    /// False: it was evicted, or the report of its eviction may be lost.
    pub must_exist: bool,
}

/// The pieces of some hosts.
#[derive(Default)]
pub(crate) struct KeptPieces {
    /// By host, then by name.
    pub hosts: BTreeMap<AgentId, BTreeMap<String, KeptPiece>>,
    /// The oldest reports were not read.
    pub is_cut: bool,
}

#[derive(Serialize, Deserialize)]
struct StoredReport {
    host: AgentId,
    /// A machine that replaces another one does not have its record.
    replaced_key: Option<Digest>,
    piece: PieceReport,
}

pub(super) struct Limits {
    in_flight: Semaphore,
    /// Until when each host has used up its rate.
    used_until: Mutex<HashMap<AgentId, Instant>>,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            in_flight: Semaphore::new(IN_FLIGHT_MAX),
            used_until: Mutex::default(),
        }
    }
}

impl Limits {
    fn charge(&self, host: &AgentId, reports: usize, now: Instant) -> Result<(), Refusal> {
        let mut all = self.used_until.lock();
        let until = all.entry(host.clone()).or_insert(now);
        if *until > now + BURST {
            return Err(Refusal::Full(
                "this host reports too many pieces of its record".to_owned(),
            ));
        }
        *until = now.max(*until) + REPORT_COST * reports as u32;
        Ok(())
    }
}

impl Events {
    /// Commits a host's reports. The agent repeats them after any error, which does no harm.
    pub(crate) async fn keep_pieces(
        &self,
        host: &AgentId,
        reports: Vec<PieceReport>,
    ) -> Result<(), ApiError> {
        if reports.is_empty() {
            return Ok(());
        }
        if !self.control.raft().has_room_for_events() {
            return Err(ApiError::NoRoomForEvents);
        }
        let _in_flight = self.piece_limits.in_flight.acquire().await;
        let read = |state: &State| {
            (
                state.feature_level(),
                state.triggers().revision(),
                replaced_key(state, host),
            )
        };
        let (level, listeners, replaced_key) = self.control.query(read).await?;
        if level < catalogue::recorder::LEVEL {
            return Err(
                Refusal::State("records need feature level 5: upgrade all coordinators".to_owned()).into(),
            );
        }
        self.piece_limits.charge(host, reports.len(), Instant::now())?;
        let texts = Vec::from_iter(reports.into_iter().map(|piece| {
            let stored = StoredReport {
                host: host.clone(),
                replaced_key,
                piece,
            };
            serde_json::json!(stored).to_string()
        }));
        // The store gives them the time of their acceptance.
        let events = Vec::from_iter(texts.iter().map(|json| eventstore::Event {
            class: CLASS,
            time_ms: u64::MAX,
            json,
        }));
        let command = TakeEvents {
            listeners,
            block: Some(EventBlock(eventstore::encode_block(host.as_str(), &events))),
            ..TakeEvents::default()
        };
        let envelope = Envelope {
            request: None,
            actor: Actor::Node(self.control.node()),
            command: Command::Events(Box::new(command)),
        };
        match self.control.submit(envelope).await?.1 {
            Reply::Refused(refusal) => Err(refusal.into()),
            _ => Ok(()),
        }
    }

    /// The pieces that these hosts had reported as finished before a time. Later evictions count too.
    pub(crate) async fn kept_pieces(
        &self,
        state: &State,
        hosts: BTreeSet<String>,
        before: Timestamp,
    ) -> Result<KeptPieces, CallError> {
        let head = self.control.query(head_of).await.map_err(unavailable)?;
        // The state shows a block just before the store has it. A second read waits for that.
        self.control.query(|_| ()).await.map_err(unavailable)?;
        let repaired = tokio::time::timeout(REPAIR_WAIT, self.repair(head, 0)).await;
        tracing::debug!(?repaired, "asked for the hashes of pieces that this store lacks");
        let permit = self.searching.clone().acquire_owned().await;
        let state = Box::new(state.clone());
        let kept = self.with_store(move |store| {
            let _permit = permit;
            let found = store.search(&Query {
                class: CLASS,
                since_ms: 0,
                head,
                hosts: Some(&hosts),
                filter: Filter::All(Vec::new()),
                matches: &|_| true,
                limit: READ_MAX,
                bytes_max: READ_BYTES_MAX,
                is_cancelled: &|| false,
            })?;
            replay(&found, before, |host| replaced_key(&state, host)).map_err(|_| eventstore::Error::Damaged)
        });
        kept.await.map_err(unavailable)
    }
}

fn replaced_key(state: &State, host: &AgentId) -> Option<Digest> {
    state.agent(host)?.replaced_key()
}

fn replay(
    found: &Found,
    before: Timestamp,
    replaced_key: impl Fn(&AgentId) -> Option<Digest>,
) -> serde_json::Result<KeptPieces> {
    let mut kept = KeptPieces {
        is_cut: found.has_more,
        ..KeptPieces::default()
    };
    for (at_ms, json) in found.events.iter().rev() {
        let stored: StoredReport = serde_json::from_str(json)?;
        if stored.replaced_key != replaced_key(&stored.host) {
            continue;
        }
        let piece = kept
            .hosts
            .entry(stored.host)
            .or_default()
            .entry(stored.piece.name);
        match stored.piece.content {
            Some(content) if *at_ms < before.0 => {
                let must_exist = Some(*at_ms) > found.missing_until_ms;
                piece.or_insert(KeptPiece { content, must_exist });
            }
            Some(_) => {}
            None => {
                piece.and_modify(|piece| piece.must_exist = false);
            }
        }
    }
    Ok(kept)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kept_pieces_have_their_first_hash_and_know_evictions() {
        let host: AgentId = "web".parse().unwrap();
        let reports = [
            (5, "before a loss", Some(1), None),
            (20, "twice", Some(2), None),
            (21, "twice", Some(3), None),
            (22, "evicted", Some(4), None),
            (23, "of another machine", Some(5), Some(Digest([9; 32]))),
            (100, "late", Some(6), None),
            (101, "evicted", None, None),
        ];
        let events = reports
            .into_iter()
            .rev()
            .map(|(at_ms, name, byte, replaced_key)| {
                let content = byte.map(|byte| Content {
                    sha256: Digest([byte; 32]),
                    from_ms: 0,
                    to_ms: 0,
                });
                let piece = PieceReport {
                    name: name.to_owned(),
                    content,
                };
                let stored = StoredReport {
                    host: host.clone(),
                    replaced_key,
                    piece,
                };
                (at_ms, serde_json::to_string(&stored).unwrap())
            });
        let found = Found {
            events: events.collect(),
            missing_until_ms: Some(10),
            ..Found::default()
        };
        let kept = replay(&found, Timestamp(100), |_| None).unwrap();
        let pieces = kept.hosts[&host].iter();
        assert_eq!(
            Vec::from_iter(pieces.map(|(name, piece)| (
                name.as_str(),
                piece.content.sha256.0[0],
                piece.must_exist
            ))),
            [
                ("before a loss", 1, false),
                ("evicted", 4, false),
                ("twice", 2, true)
            ]
        );
    }

    #[test]
    fn piece_reports_are_limited_for_each_host() {
        let (limits, now) = (Limits::default(), Instant::now());
        let charge = |host: &str, at| limits.charge(&host.parse().unwrap(), 2_000, at).is_ok();
        assert!(charge("web", now) && charge("web", now) && !charge("web", now));
        assert!(charge("db", now) && charge("web", now + BURST));
    }

    #[test]
    fn piece_reports_have_a_class_that_nobody_can_send() {
        assert!(engine::events::from_value(serde_json::json!({"class_uid": CLASS})).is_err());
    }
}
