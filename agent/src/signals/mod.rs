//! Raises the host's signals (design/adr/0223-noticing.md).
//!
//! | file | job |
//! |---|---|
//! | here | the loop: looks, reports, and gets the cluster's rules |
//! | `gaps` | the periods that the record lacks, for which a look searches as if there were no recorder |
//! | `installer` | knows when the installer is at work |
//! | `look` | tests what has happened since the last look |
//! | `memory` | how far the host has looked, what it has raised before, and what it has not reported yet |
//! | `news` | waits until there is something to look at |
//! | `tampering` | the signals about the agent's own recorder, and the logins behind all tampering |
//!
//! A signal stays in the memory, which is on the disk, until the cluster has committed it.

mod gaps;
mod installer;
mod look;
mod memory;
mod news;
mod tampering;

use std::sync::Arc;
use std::time::{Duration, Instant};

use catalogue::recorder::State;
use catalogue::signal::{Goodbye, Signal};
use host::ActionError;
use host::threads::blocking;
use proto::v1;
use proto::v1::source_service_client::SourceServiceClient;
use rulesets::signals::Rules;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use tokio::time::timeout;
use tokio_util::sync::DropGuard;
use tokio_util::task::AbortOnDropHandle;
use tonic::transport::Channel;

use self::installer::is_being_installed;
pub(crate) use self::installer::is_being_removed;
use self::memory::Memory;
use self::news::News;
use crate::context::Environment;
use crate::guard::Policy;
use crate::record::durability::sync_evidence;
use crate::runner::Executor;
use crate::session::shared_connection::Current;

/// The host's problem while its looks fail.
const PROBLEM: &str = "signals_fail";
const FAILURES_MAX: u32 = 3;
/// The host rests this many times as long as its last look took, within these bounds.
const REST_FACTOR: u32 = 30;
const REST_MIN: Duration = Duration::from_secs(5);
const REST_MAX: Duration = Duration::from_secs(60);
/// One deed causes many events. A look waits this long after the first, so that it covers most of them.
const GATHER_FOR: Duration = Duration::from_secs(1);
/// A host that records also looks without any news, for what the recorder cannot see, such as a key on a network disk.
const LOOK_AT_LEAST_EVERY: Duration = Duration::from_secs(600);
/// How often a new agent checks whether its installer has ended.
const INSTALLER_CHECKED_EVERY: Duration = Duration::from_millis(200);
/// How often a host without signals asks whether the settings or the rules have changed.
const ASK_EVERY: Duration = Duration::from_secs(60);
const ANSWER_WITHIN: Duration = Duration::from_secs(60);
/// How long a report waits for the disk, and for the logins behind its signals.
const STORE_WITHIN: Duration = Duration::from_secs(2);
const NAME_WITHIN: Duration = Duration::from_secs(30);
/// The recorder makes an event readable within this time.
const RECORDED_WITHIN: Duration = Duration::from_secs(1);
/// How long an agent that ends may take for its last look, for the logins, and for its last report.
const LAST_LOOK_WITHIN: Duration = Duration::from_secs(10);
const LAST_NAME_WITHIN: Duration = Duration::from_secs(5);
const LAST_REPORT_WITHIN: Duration = Duration::from_secs(3);

/// Raises signals until it is dropped.
pub(crate) struct Signals {
    task: AbortOnDropHandle<()>,
    /// The task holds the lock until it is aborted.
    watcher: Arc<Mutex<Watcher>>,
}

/// Why an agent is about to end.
pub struct Departure {
    pub(crate) goodbye: Goodbye,
    /// Set if a login or a service has stopped the agent.
    pub(crate) signal: Option<Found>,
    /// Dropping it stops the agent.
    pub(crate) stop: DropGuard,
}

/// A signal on its host.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Found {
    pub signal: Signal,
    /// The login session that has caused it.
    pub session: Option<String>,
}

struct Watcher {
    executor: Arc<dyn Executor>,
    environment: Arc<Environment>,
    /// With their SHA-256. None: the cluster wants no signals, or was not asked yet.
    rules: Option<(String, Arc<Rules>)>,
    asked_at: Option<Instant>,
    /// None: it is not loaded yet.
    memory: Option<Memory>,
    failures: u32,
    /// None: only a look can tell whether something has happened.
    news: Option<News>,
    /// When the next look is due without any news. None: it is due now.
    next_look_at: Option<Instant>,
}

/// None: the host's policy allows no signals.
pub(crate) fn start(
    current: Current,
    executor: Arc<dyn Executor>,
    environment: Arc<Environment>,
    policy: &Policy,
) -> Option<Signals> {
    environment.status.clear(PROBLEM);
    if !cfg!(target_os = "linux") || !policy.allows_signals() {
        return None;
    }
    let watcher = Arc::new(Mutex::new(Watcher {
        executor,
        environment,
        rules: None,
        asked_at: None,
        memory: None,
        failures: 0,
        news: None,
        next_look_at: None,
    }));
    let own = watcher.clone();
    let task = tokio::spawn(async move { own.lock().await.watch(current).await });
    Some(Signals {
        task: AbortOnDropHandle::new(task),
        watcher,
    })
}

/// Ends the regular looks. The future makes a last look, reports it with the goodbye, and then stops the agent.
pub(crate) fn depart(
    signals: Option<&Signals>,
    current: Current,
    departure: Departure,
) -> impl Future<Output = ()> + use<> {
    let watcher = signals.map(|signals| {
        signals.task.abort();
        signals.watcher.clone()
    });
    async move {
        let Departure {
            goodbye,
            signal,
            stop,
        } = departure;
        let mut watcher = match watcher {
            Some(watcher) => Some(watcher.lock_owned().await).filter(|watcher| !watcher.is_turned_off()),
            None => None,
        };
        let mut request = match &mut watcher {
            Some(watcher) => watcher.last_look(signal).await,
            None => v1::ReportSignalsRequest::default(),
        };
        request.goodbye = Some(goodbye_to_wire(goodbye));
        let report = async {
            let channel = current
                .peek()
                .ok_or_else(|| tonic::Status::unavailable("no session"))?;
            let reply = timeout(LAST_REPORT_WITHIN, send(channel, request)).await;
            reply.map_err(|_| tonic::Status::deadline_exceeded("no answer"))?
        };
        match (report.await, &mut watcher) {
            (Ok(_), Some(watcher)) => watcher.forget_reported().await,
            (Ok(_), None) => {}
            (Err(status), _) => {
                tracing::info!(%status, "cannot say goodbye; signals wait for the next start");
            }
        }
        drop(stop);
    }
}

impl Watcher {
    async fn watch(&mut self, current: Current) {
        loop {
            // Boxed, because thousands of agents can share a process.
            let rest = match current
                .with_connection(|channel| Box::pin(self.round(channel)))
                .await
            {
                Some(Ok(rest)) => rest,
                Some(Err(status)) => {
                    tracing::debug!(%status, "cannot report signals");
                    // An older coordinator does not know the call.
                    let is_unknown = matches!(
                        status.code(),
                        tonic::Code::Unimplemented | tonic::Code::PermissionDenied
                    );
                    if is_unknown { ASK_EVERY } else { REST_MIN }
                }
                None => REST_MIN,
            };
            self.rest(rest).await;
        }
    }

    /// Sleeps for at least this time. Without news, it goes on until the cluster must be asked for its rules.
    async fn rest(&mut self, least: Duration) {
        let began = Instant::now();
        if let Some(news) = &mut self.news
            && self.next_look_at.is_some()
            && timeout(ASK_EVERY, news.wait()).await.is_ok()
        {
            self.next_look_at = None;
            tokio::time::sleep(GATHER_FOR).await;
        }
        tokio::time::sleep(least.saturating_sub(began.elapsed())).await;
    }

    /// Returns how long to rest.
    async fn round(&mut self, channel: Channel) -> Result<Duration, tonic::Status> {
        if self.rules.is_none() || self.asked_at.is_none_or(|at| at.elapsed() >= ASK_EVERY) {
            self.report(channel.clone(), v1::ReportSignalsRequest::default())
                .await?;
        }
        if self.rules.is_none() {
            self.environment.status.clear(PROBLEM);
            return Ok(ASK_EVERY);
        }
        if self.next_look_at.is_some_and(|at| Instant::now() < at) {
            return Ok(Duration::ZERO);
        }
        if self.waits_for_installer().await {
            return Ok(INSTALLER_CHECKED_EVERY);
        }
        self.next_look_at = None;
        // After a boot, the record has what happened since the last look. It is read only once the recorder runs.
        self.environment.record.await_start().await;
        let earlier = self.news.take();
        // Without the recorder, only a look shows new processes and changed files.
        if self.recorder_state() == Some(State::Recording) {
            self.news = News::since_now(&self.environment.record, earlier).await;
        }
        let began = Instant::now();
        self.look().await;
        let rest = (began.elapsed() * REST_FACTOR).clamp(REST_MIN, REST_MAX);
        let request = self.prepare_report(NAME_WITHIN).await;
        if !request.signals.is_empty() {
            self.report(channel, request).await?;
            self.forget_reported().await;
        }
        if self.news.is_some() && self.failures == 0 {
            self.next_look_at = Some(began + LOOK_AT_LEAST_EVERY);
        }
        Ok(rest)
    }

    /// The first look reports suspicious running processes, and a shell that runs the installer's line is one.
    /// Later looks never wait, so that nobody can stop them with the installer's file.
    async fn waits_for_installer(&mut self) -> bool {
        if self.memory().await.has_looked() {
            return false;
        }
        let state_dir = self.environment.state_dir.clone();
        let is_installing = blocking(move || Ok(is_being_installed(&state_dir))).await;
        is_installing.unwrap_or(false)
    }

    /// Returns all that the cluster has not taken yet.
    async fn last_look(&mut self, signal: Option<Found>) -> v1::ReportSignalsRequest {
        // Whoever stops the agent may not wait for it.
        self.memory().await.add_unreported(Vec::from_iter(signal));
        self.save().await;
        if self.recorder_state() == Some(State::Recording) {
            tokio::time::sleep(RECORDED_WITHIN).await;
        }
        if timeout(LAST_LOOK_WITHIN, self.look()).await.is_err() {
            tracing::warn!("the last search for signals takes too long; the next start repeats it");
        }
        self.prepare_report(LAST_NAME_WITHIN).await
    }

    /// Adds the new signals to the memory. If it is cancelled, the memory stays as it was.
    async fn look(&mut self) {
        let Some((_, rules)) = self.rules.clone() else {
            return;
        };
        let mut memory = self.memory().await.clone();
        let mut looked = look::look(&self.executor, &self.environment, rules, &mut memory).await;
        if let Err(error) = self.check_tampering(&mut memory, &mut looked.signals).await {
            looked.problem.get_or_insert(error.message);
        }
        self.note_problem(looked.problem);
        memory.add_unreported(looked.signals);
        self.memory = Some(memory);
    }

    /// Adds the signals about the recorder, and removes those that the installer causes when it removes the agent.
    async fn check_tampering(&self, memory: &mut Memory, all: &mut Vec<Found>) -> Result<(), ActionError> {
        let (state_dir, state) = (self.environment.state_dir.clone(), self.recorder_state());
        let mut seen = memory.recorder().clone();
        let (found, seen, is_removed) = blocking(move || {
            let found = state.map(|state| seen.compare(state, &state_dir, program::now_ms().cast_signed()));
            Ok((found.transpose(), seen, is_being_removed(&state_dir)))
        })
        .await?;
        all.retain(|found| !(is_removed && found.signal.is_tampering()));
        all.extend(found?.into_iter().flatten());
        memory.set_recorder(seen);
        Ok(())
    }

    /// Completes the unreported signals, and stores them with their evidence: a trace may have to wait for the next boot.
    async fn prepare_report(&mut self, name_within: Duration) -> v1::ReportSignalsRequest {
        let (executor, environment) = (self.executor.clone(), self.environment.clone());
        let memory = self.memory().await;
        if !memory.unreported().0.is_empty() {
            let state_dir = environment.state_dir.clone();
            let sync = blocking(move || {
                sync_evidence(&state_dir).map_err(|error| ActionError::io("syncing the logs", &error))
            });
            let name = tampering::name_logins(&executor, &environment, memory.unreported_mut());
            tokio::join!(
                attempt("write the evidence to the disk", STORE_WITHIN, sync),
                attempt("find the login behind a signal", name_within, name),
            );
        }
        let (all, left_out) = memory.unreported();
        let request = v1::ReportSignalsRequest {
            signals: all
                .iter()
                .map(|found| to_wire(found.signal.clone().shortened()))
                .collect(),
            left_out,
            ..v1::ReportSignalsRequest::default()
        };
        self.save().await;
        request
    }

    async fn forget_reported(&mut self) {
        self.memory().await.forget_reported();
        self.save().await;
    }

    async fn memory(&mut self) -> &mut Memory {
        if self.memory.is_none() {
            let state_dir = self.environment.state_dir.clone();
            self.memory = blocking(move || Ok(Memory::load(&state_dir))).await.ok();
        }
        self.memory.get_or_insert_default()
    }

    async fn save(&mut self) {
        let state_dir = self.environment.state_dir.clone();
        if timeout(STORE_WITHIN, self.memory().await.save(state_dir))
            .await
            .is_err()
        {
            tracing::info!("the disk is slow to store which signals were raised");
        }
    }

    fn recorder_state(&self) -> Option<State> {
        self.environment.record.status().map(|status| status.state)
    }

    /// Whether the cluster has said that it wants no signals.
    fn is_turned_off(&self) -> bool {
        self.asked_at.is_some() && self.rules.is_none()
    }

    fn note_problem(&mut self, problem: Option<String>) {
        self.failures = problem.as_ref().map_or(0, |_| self.failures.saturating_add(1));
        match problem {
            Some(why) if self.failures >= FAILURES_MAX => {
                (self.environment.status).raise(PROBLEM, format!("a break-in may go unnoticed, because {why}. See docs/guides/noticing.md#hosts-that-cannot-notice"));
            }
            Some(_) => {}
            None => self.environment.status.clear(PROBLEM),
        }
    }

    /// Also takes the cluster's current rules.
    async fn report(
        &mut self,
        channel: Channel,
        mut request: v1::ReportSignalsRequest,
    ) -> Result<(), tonic::Status> {
        let known = self.rules.as_ref().map(|(sha256, _)| sha256.clone());
        request.rules_sha256 = known.unwrap_or_default();
        let reply = send(channel, request).await?;
        if !reply.on {
            self.rules = None;
        } else if let Some(text) = reply.rules {
            let rules = blocking(move || Ok(Rules::load(&text))).await;
            let rules = rules.map_err(|error| tonic::Status::internal(error.message))?;
            self.rules = Some((reply.rules_sha256, Arc::new(rules)));
            self.next_look_at = None;
        }
        self.asked_at = Some(Instant::now());
        Ok(())
    }
}

/// Does work that improves a report. The report goes out without it if the work fails.
async fn attempt(work: &str, within: Duration, future: impl Future<Output = Result<(), ActionError>>) {
    match timeout(within, future).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => tracing::info!(error = error.message, "cannot {work}"),
        Err(_) => tracing::info!(?within, "cannot {work} in time"),
    }
}

async fn send(
    channel: Channel,
    mut request: v1::ReportSignalsRequest,
) -> Result<v1::ReportSignalsReply, tonic::Status> {
    request.now_ms = program::now_ms().cast_signed();
    let mut request = tonic::Request::new(request);
    request.set_timeout(ANSWER_WITHIN);
    let reply = SourceServiceClient::new(channel).report_signals(request).await?;
    Ok(reply.into_inner())
}

fn goodbye_to_wire(goodbye: Goodbye) -> v1::AgentGoodbye {
    let (reason, by) = match goodbye {
        Goodbye::Shutdown => (v1::GoodbyeReason::Shutdown, None),
        Goodbye::Restart => (v1::GoodbyeReason::Restart, None),
        Goodbye::Removal => (v1::GoodbyeReason::Removal, None),
        Goodbye::Stop { by } => (v1::GoodbyeReason::Stop, by),
    };
    v1::AgentGoodbye {
        reason: reason.into(),
        by: by.unwrap_or_default(),
    }
}

/// A signal as the cluster takes it.
pub fn to_wire(signal: Signal) -> v1::Signal {
    v1::Signal {
        rule: signal.rule,
        title: signal.title,
        level: signal.level.as_str().to_owned(),
        time_ms: signal.time_ms,
        account: signal.account,
        address: signal.address,
        path: signal.path,
        pid: signal.pid,
        container: signal.container,
        likeness: signal.likeness,
    }
}
