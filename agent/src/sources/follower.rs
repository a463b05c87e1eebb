//! The thread of one source: reads a batch, sends it, and keeps to the rate.

use std::time::{Duration, Instant};

use proto::limits::SOURCE_BATCH_LINES_MAX;
use proto::v1;
use proto::v1::source_service_client::SourceServiceClient;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::{Batch, Log, RETRY_PAUSE};
use crate::guard::Policy;
use crate::session::shared_connection::Current;

/// How often an idle log is read.
const POLL_EVERY: Duration = Duration::from_millis(100);
/// An idle source rests this many times as long as its last read took, so that many files cost little CPU.
const REST_FACTOR: u32 = 50;
/// Lines gather for this long between two batches, because each batch is an entry in the cluster's log.
const BATCH_PAUSE_MIN: Duration = Duration::from_millis(50);
const PROBLEM_PAUSE: Duration = Duration::from_secs(1);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(4);
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Batches under way, of all sources. The other streams and half of the window stay free for reports and evidence.
static SENDING: Semaphore = Semaphore::const_new(2);

struct Follower {
    source: v1::HostSource,
    current: Current,
    policy: Policy,
    runtime: Handle,
    stop: CancellationToken,
    retry_pause: Duration,
}

/// Starts the thread. It ends when the guard is dropped.
pub(super) fn start(source: v1::HostSource, current: Current, policy: Policy) -> std::io::Result<DropGuard> {
    let stop = CancellationToken::new();
    let follower = Follower {
        source,
        current,
        policy,
        runtime: Handle::current(),
        stop: stop.clone(),
        retry_pause: RETRY_PAUSE,
    };
    std::thread::Builder::new()
        .name("log-source".into())
        .spawn(move || follower.run())?;
    Ok(stop.drop_guard())
}

impl Follower {
    fn run(mut self) {
        let mut log = self.open();
        while !self.stop.is_cancelled() {
            if let Err(error) = self.follow(&mut log) {
                tracing::debug!(source = self.source.name, error, "lines were not acknowledged");
                std::thread::sleep(self.retry_pause);
                self.retry_pause = (self.retry_pause * 2).min(RETRY_PAUSE_MAX);
            }
        }
    }

    #[cfg(target_os = "linux")]
    fn open(&self) -> Result<Box<dyn Log>, String> {
        use proto::v1::host_source::Log as WantedLog;

        use super::file::FileLog;
        use super::finder::Finder;
        use super::journald::JournalLog;
        use crate::guard::Secrets;

        let wanted = self
            .source
            .log
            .as_ref()
            .ok_or("this agent does not know that kind of log: upgrade it")?;
        let (roots, from_beginning) = (&self.policy.roots, self.source.from_beginning);
        let secret_paths = self.policy.secret_paths();
        match wanted {
            WantedLog::File(path) => {
                let finder = Finder::new(path, roots, self.policy.sources.clone(), secret_paths)?;
                Ok(Box::new(FileLog::new(finder, from_beginning)))
            }
            WantedLog::Journal(journal) => {
                self.policy.sources.check(wanted)?;
                let directory = &journal.directory;
                if !directory.is_empty() && !host::confined::Fence::new(roots).holds(directory.as_ref()) {
                    return Err(format!("{directory} is outside `policy.roots` in agent.toml"));
                }
                let folder = Some(directory.as_str()).filter(|folder| !folder.is_empty());
                if Secrets::cover_journal(secret_paths.as_deref(), folder) {
                    return Err(
                        "the journal is secret on this host: see `secret_paths` in agent.toml".to_owned(),
                    );
                }
                Ok(Box::new(JournalLog::new(journal.clone(), from_beginning)))
            }
        }
    }

    #[cfg(windows)]
    fn open(&self) -> Result<Box<dyn Log>, String> {
        Err("agents on windows follow no logs: leave such hosts out of the source".to_owned())
    }

    /// Sends batches until a call fails. The outcome of that call is unknown, so this begins by asking for the cursor.
    fn follow(&mut self, log: &mut Result<Box<dyn Log>, String>) -> Result<(), String> {
        let rate = self
            .source
            .lines_per_second
            .clamp(1, self.policy.sources.lines_per_second_max());
        let mut committed = self.send(None)?;
        let mut reported = None;
        while !self.stop.is_cancelled() {
            let began = Instant::now();
            let lines_max = match committed.lines_max {
                0 => rate,
                fitting => fitting.min(rate),
            };
            let read = match log {
                Ok(log) => log.read(&committed.cursor, SOURCE_BATCH_LINES_MAX.min(lines_max as usize)),
                Err(problem) => Err(problem.clone()),
            };
            let batch = read.unwrap_or_else(|problem| Batch {
                cursor: committed.cursor.clone(),
                problem: Some(problem),
                ..Batch::default()
            });
            let problem = batch.problem.unwrap_or_default();
            if batch.cursor == committed.cursor && batch.loss.is_none() && reported.as_ref() == Some(&problem)
            {
                std::thread::sleep(match problem.is_empty() {
                    true => (began.elapsed() * REST_FACTOR).clamp(POLL_EVERY, PROBLEM_PAUSE),
                    false => PROBLEM_PAUSE,
                });
                continue;
            }
            let pause = Duration::from_secs(batch.lines.len() as u64) / rate;
            committed = self.send(Some(v1::LineBatch {
                sequence: committed.sequence,
                lines: batch.lines,
                cursor: batch.cursor,
                utc_offset_seconds: jiff::tz::TimeZone::system()
                    .to_offset(jiff::Timestamp::now())
                    .seconds(),
                loss: batch.loss.unwrap_or_default(),
                problem: problem.clone(),
            }))?;
            (reported, self.retry_pause) = (Some(problem), RETRY_PAUSE);
            std::thread::sleep(pause.max(BATCH_PAUSE_MIN).saturating_sub(began.elapsed()));
        }
        Ok(())
    }

    fn send(&self, batch: Option<v1::LineBatch>) -> Result<v1::SendLinesReply, String> {
        let request = v1::SendLinesRequest {
            source: self.source.name.clone(),
            version: self.source.version,
            batch,
        };
        let current = self.current.clone();
        let call = async move {
            let _turn = SENDING.acquire().await;
            let call = current.with_connection(|channel| async move {
                tokio::time::timeout(
                    CALL_TIMEOUT,
                    SourceServiceClient::new(channel).send_lines(request),
                )
                .await
            });
            match call.await {
                Some(Ok(reply)) => reply
                    .map(tonic::Response::into_inner)
                    .map_err(|status| status.message().to_owned()),
                Some(Err(_)) | None => Err("the coordinator did not answer".to_owned()),
            }
        };
        // A batch that waits for a connection must not leave once the policy has withdrawn its source.
        let call = self
            .runtime
            .spawn(self.stop.clone().run_until_cancelled_owned(call));
        let reply = futures::executor::block_on(call).map_err(|error| error.to_string())?;
        reply.ok_or("the source was stopped")?
    }
}
