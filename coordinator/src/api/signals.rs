//! Takes the signals of a host, and gives it the rules.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use catalogue::Json as _;
use catalogue::signal::{Level, SIGNALS_MAX, Signal};
use engine::command::notices::{NoticeCommand, Raised};
use engine::id::AgentId;
use engine::{Actor, Envelope, Refusal, Reply, State};
use parking_lot::Mutex;
use proto::v1;
use tokio::sync::Semaphore;

use crate::actions::Context;
use crate::error::{ApiError, invalid};

/// Reports that one node has under way. This bounds how much of the log can be ahead of a containment.
const IN_FLIGHT_MAX: usize = 8;
/// Agents rest for longer between two looks, so only a faulty or hostile one is refused.
const PAUSE_MIN: Duration = Duration::from_secs(2);

pub(crate) struct SignalIntake {
    context: Context,
    in_flight: Semaphore,
    reported_at: Mutex<HashMap<AgentId, Instant>>,
}

impl SignalIntake {
    pub fn new(context: Context) -> SignalIntake {
        SignalIntake {
            context,
            in_flight: Semaphore::new(IN_FLIGHT_MAX),
            reported_at: Mutex::default(),
        }
    }

    /// A report without signals adds nothing to the log.
    pub(super) async fn take(
        &self,
        host: AgentId,
        asked: v1::ReportSignalsRequest,
    ) -> Result<v1::ReportSignalsReply, ApiError> {
        let control = &self.context.control;
        if asked.signals.len() > SIGNALS_MAX {
            return Err(invalid(
                "signals",
                format!("one call takes at most {SIGNALS_MAX}"),
            ));
        }
        // A node that is behind must not make a host forget its signals.
        let is_on = control.local(State::is_noticing)
            || (!asked.signals.is_empty() && control.query(State::is_noticing).await?);
        if !is_on {
            return Ok(v1::ReportSignalsReply::default());
        }
        if !asked.signals.is_empty() {
            let offset_ms = control.raft().now().0.cast_signed().saturating_sub(asked.now_ms);
            let signals = asked
                .signals
                .into_iter()
                .map(|signal| from_wire(signal, offset_ms));
            self.commit(Raised {
                host,
                signals: signals.collect::<Result<_, _>>()?,
                left_out: asked.left_out.min(u32::MAX.into()),
            })
            .await?;
        }
        let rules = self.context.signal_rules.current(&self.context).await;
        Ok(v1::ReportSignalsReply {
            on: true,
            rules: (asked.rules_sha256 != rules.sha256).then(|| rules.text.clone()),
            rules_sha256: rules.sha256.clone(),
        })
    }

    async fn commit(&self, raised: Raised) -> Result<(), ApiError> {
        let last = self
            .reported_at
            .lock()
            .insert(raised.host.clone(), Instant::now());
        if last.is_some_and(|at| at.elapsed() < PAUSE_MIN) {
            return Err(Refusal::Full("this host reports signals too often".to_owned()).into());
        }
        let _in_flight = self.in_flight.acquire().await;
        let control = &self.context.control;
        let envelope = Envelope {
            request: None,
            actor: Actor::Node(control.node()),
            command: NoticeCommand::Raise(vec![raised]).into(),
        };
        match control.submit(envelope).await?.1 {
            Reply::Refused(refusal) => Err(refusal.into()),
            _ => Ok(()),
        }
    }
}

/// `offset_ms` turns the host's time into the cluster's.
fn from_wire(signal: v1::Signal, offset_ms: i64) -> Result<Signal, ApiError> {
    // The offset includes the time of the call, so a small one is no fault of a clock.
    let offset_ms = if offset_ms.unsigned_abs() < 2_000 {
        0
    } else {
        offset_ms
    };
    let signal = Signal {
        level: Level::from_json(&signal.level.into())
            .map_err(|_| invalid("level", "it must be low, medium or high"))?,
        rule: signal.rule,
        title: signal.title,
        time_ms: (signal.time_ms).map(|time_ms| {
            time_ms
                .saturating_add(offset_ms)
                .clamp(0, jiff::Timestamp::MAX.as_millisecond())
        }),
        account: signal.account,
        address: signal.address,
        path: signal.path,
        pid: signal.pid,
        container: signal.container,
        likeness: signal.likeness,
    };
    Ok(signal.shortened())
}

pub(super) fn to_wire(signal: &Signal) -> v1::Signal {
    let signal = signal.clone();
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
