//! The agents' API for log sources, for signals, and for the hashes of their records.

use std::time::Duration;

use engine::Refusal;
use futures::StreamExt;
use futures::stream::BoxStream;
use proto::limits::{PIECE_REPORTS_MAX, SOURCE_BATCH_BYTES_MAX, SOURCE_BATCH_LINES_MAX};
use proto::v1;
use proto::v1::source_service_server::SourceService;
use tonic::{Request, Response, Status};

use super::agents::enrolled;
use super::signals::SignalIntake;
use crate::control::Control;
use crate::error::{ApiError, invalid};
use crate::events::Events;
use crate::events::pieces::{Content, PieceReport};
use crate::sources::definition::{Log, Start};
use crate::sources::{Lines, Published, Sources};

/// A request with the longest line and the longest cursor. Older agents send three bytes for one that is not UTF-8.
pub(crate) const MESSAGE_BYTES_MAX: usize = 4 * SOURCE_BATCH_BYTES_MAX;
/// A path with wildcards has a position for each file.
const CURSOR_BYTES_MAX: usize = 16 << 10;
const PIECE_NAME_BYTES_MAX: usize = 128;
/// How often a host's labels are compared with the sources.
const LABELS_EVERY: Duration = Duration::from_secs(5);

pub(crate) struct HostSources {
    pub control: Control,
    pub events: Events,
    pub signals: SignalIntake,
    pub sources: Sources,
}

#[tonic::async_trait]
impl SourceService for HostSources {
    type WatchSourcesStream = BoxStream<'static, Result<v1::HostSources, Status>>;

    async fn watch_sources(
        &self,
        request: Request<v1::WatchSourcesRequest>,
    ) -> Result<Response<Self::WatchSourcesStream>, Status> {
        let host = enrolled(&self.control, &request).await?;
        let lists = futures::stream::unfold(
            (self.sources.clone(), host, None),
            |(sources, host, sent)| async move {
                let mut published = sources.watch();
                loop {
                    let list = v1::HostSources {
                        sources: sources
                            .of_host(&host)
                            .iter()
                            .map(|source| to_wire(source))
                            .collect(),
                    };
                    if sent.as_ref() != Some(&list) {
                        return Some((Ok(list.clone()), (sources, host, Some(list))));
                    }
                    let has_sources = !published.borrow().is_empty();
                    tokio::select! {
                        changed = published.changed() => changed.ok()?,
                        () = tokio::time::sleep(LABELS_EVERY), if has_sources => {}
                    }
                }
            },
        );
        Ok(Response::new(lists.boxed()))
    }

    async fn report_pieces(
        &self,
        request: Request<v1::ReportPiecesRequest>,
    ) -> Result<Response<v1::ReportPiecesReply>, Status> {
        let host = enrolled(&self.control, &request).await?;
        let pieces = request.into_inner().pieces;
        if pieces.len() > PIECE_REPORTS_MAX {
            return Err(invalid("pieces", format!("one call takes at most {PIECE_REPORTS_MAX}")).into());
        }
        let reports = pieces
            .into_iter()
            .map(piece_from_wire)
            .collect::<Result<_, _>>()?;
        self.events.keep_pieces(&host, reports).await?;
        Ok(Response::new(v1::ReportPiecesReply {}))
    }

    async fn report_signals(
        &self,
        request: Request<v1::ReportSignalsRequest>,
    ) -> Result<Response<v1::ReportSignalsReply>, Status> {
        let host = enrolled(&self.control, &request).await?;
        Ok(Response::new(
            Box::pin(self.signals.take(host, request.into_inner())).await?,
        ))
    }

    async fn send_lines(
        &self,
        request: Request<v1::SendLinesRequest>,
    ) -> Result<Response<v1::SendLinesReply>, Status> {
        let host = enrolled(&self.control, &request).await?;
        let asked = request.into_inner();
        let mut sources = self.sources.of_host(&host).into_iter();
        let source =
            sources.find(|source| source.definition.name == asked.source && source.version == asked.version);
        let source = source.ok_or_else(|| {
            ApiError::from(Refusal::State(
                "this host does not follow that version of the source".to_owned(),
            ))
        })?;
        let lines_max = match asked.batch {
            Some(batch) => self.sources.take(&source, &host, from_wire(batch)?).await?,
            None => None,
        };
        let committed = self
            .control
            .query(|state| state.source_cursor(&asked.source, &host).cloned());
        let committed = committed.await.map_err(ApiError::from)?.unwrap_or_default();
        Ok(Response::new(v1::SendLinesReply {
            sequence: committed.sequence,
            cursor: committed.cursor,
            lines_max: lines_max.unwrap_or(0) as u32,
        }))
    }
}

fn piece_from_wire(piece: v1::PieceReport) -> Result<PieceReport, ApiError> {
    if !(1..=PIECE_NAME_BYTES_MAX).contains(&piece.name.len()) {
        return Err(invalid(
            "name",
            format!("it must have 1 to {PIECE_NAME_BYTES_MAX} bytes"),
        ));
    }
    let content = match piece.sha256.as_str() {
        "" => None,
        hex => Some(Content {
            sha256: hex
                .parse()
                .map_err(|_| invalid("sha256", "it must have 64 hex digits"))?,
            from_ms: piece.from_ms,
            to_ms: piece.to_ms,
        }),
    };
    Ok(PieceReport {
        name: piece.name,
        content,
    })
}

fn from_wire(batch: v1::LineBatch) -> Result<Lines, ApiError> {
    let v1::LineBatch {
        sequence,
        lines,
        cursor,
        utc_offset_seconds,
        loss,
        problem,
    } = batch;
    if lines.len() > SOURCE_BATCH_LINES_MAX
        || cursor.len() > CURSOR_BYTES_MAX
        || utc_offset_seconds.unsigned_abs() > 86_400
    {
        return Err(invalid(
            "batch",
            format!(
                "it must have at most {SOURCE_BATCH_LINES_MAX} lines, a cursor of {CURSOR_BYTES_MAX} bytes, and a time offset of one day"
            ),
        ));
    }
    Ok(Lines {
        sequence,
        lines,
        cursor,
        utc_offset_seconds,
        loss,
        problem,
    })
}

fn to_wire(source: &Published) -> v1::HostSource {
    let definition = &source.definition;
    let log = match &definition.log {
        Log::File(path) => v1::host_source::Log::File(path.clone()),
        Log::Journal(journal) => v1::host_source::Log::Journal(v1::JournalLog {
            identifiers: journal.identifiers.clone(),
            directory: journal.directory.clone().unwrap_or_default(),
            uids: journal.uids.clone(),
        }),
    };
    v1::HostSource {
        name: definition.name.clone(),
        version: source.version,
        log: Some(log),
        from_beginning: definition.start == Start::Beginning,
        lines_per_second: definition.lines_per_second,
    }
}
