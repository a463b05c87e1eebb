//! Tells the cluster which pieces are finished, with their hashes, and which are evicted.

use std::collections::BTreeMap;
use std::time::Duration;

use catalogue::recorder::LEVEL;
use proto::limits::PIECE_REPORTS_MAX;
use proto::v1;
use proto::v1::source_service_client::SourceServiceClient;
use serde::{Deserialize, Serialize};

use super::Record;
use crate::session::shared_connection::Current;

/// Beyond this many reports, the host has long been offline. A piece that came and went meanwhile is then forgotten.
const REPORTS_MAX: usize = 2_048;
const ANSWER_WITHIN: Duration = Duration::from_secs(60);
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// How long an answer about the pieces waits for the reports of evictions.
const EVICTIONS_WITHIN: Duration = Duration::from_secs(15);

/// By the name of the piece.
pub(super) type Reports = BTreeMap<String, PieceState>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum PieceState {
    Finished {
        sha256: String,
        from_ms: i64,
        to_ms: i64,
    },
    Evicted,
}

impl Record {
    pub(super) fn note_piece(&self, name: String, state: PieceState) {
        self.0.unreported.send_modify(|reports| match state {
            PieceState::Finished { .. } => {
                reports.entry(name).or_insert(state);
            }
            PieceState::Evicted => {
                if reports.remove(&name).is_none() || reports.len() < REPORTS_MAX {
                    reports.insert(name, state);
                }
            }
        });
    }

    /// Waits until the cluster knows of all evictions. False: it does not, and would take them for deletions.
    pub(crate) async fn await_reported_evictions(&self) -> bool {
        let mut unreported = self.0.unreported.subscribe();
        let reported =
            unreported.wait_for(|reports| reports.values().all(|state| *state != PieceState::Evicted));
        tokio::time::timeout(EVICTIONS_WITHIN, reported).await.is_ok()
    }

    /// Sends each report until the cluster has committed it. It never returns.
    pub(crate) async fn report_pieces(self, current: Current) {
        let mut unreported = self.0.unreported.subscribe();
        while unreported.wait_for(|reports| !reports.is_empty()).await.is_ok() {
            // Boxed, because thousands of agents that record nothing can share a process.
            let sent = current
                .with_connection(|channel| Box::pin(self.send_batch(channel)))
                .await;
            if let Some(Err(status)) = sent {
                tracing::debug!(%status, "cannot report the pieces of the record");
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        }
    }

    async fn send_batch(&self, channel: tonic::transport::Channel) -> Result<(), tonic::Status> {
        if self.cluster_level() < LEVEL {
            return Err(tonic::Status::unimplemented(
                "the cluster's feature level is too low",
            ));
        }
        let all = self.0.unreported.borrow().clone();
        let batch = Reports::from_iter(all.into_iter().take(PIECE_REPORTS_MAX));
        let pieces = batch.clone().into_iter().map(|(name, state)| match state {
            PieceState::Finished {
                sha256,
                from_ms,
                to_ms,
            } => v1::PieceReport {
                name,
                sha256,
                from_ms,
                to_ms,
            },
            PieceState::Evicted => v1::PieceReport {
                name,
                ..Default::default()
            },
        });
        let mut request = tonic::Request::new(v1::ReportPiecesRequest {
            pieces: pieces.collect(),
        });
        request.set_timeout(ANSWER_WITHIN);
        SourceServiceClient::new(channel).report_pieces(request).await?;
        // A piece may have been evicted during the call.
        self.0
            .unreported
            .send_modify(|reports| reports.retain(|name, state| batch.get(name) != Some(state)));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn piece_reports_stay_bounded_offline_and_keep_the_evictions_of_reported_pieces() {
        let record = Record::default();
        for number in 0..2 * REPORTS_MAX {
            let finished = PieceState::Finished {
                sha256: String::new(),
                from_ms: 0,
                to_ms: 0,
            };
            record.note_piece(number.to_string(), finished);
            record.note_piece(number.to_string(), PieceState::Evicted);
        }
        record.note_piece("reported".to_owned(), PieceState::Evicted);
        let reports = record.0.unreported.borrow();
        assert_eq!(
            (reports.len(), &reports["reported"]),
            (REPORTS_MAX + 1, &PieceState::Evicted)
        );
    }
}
