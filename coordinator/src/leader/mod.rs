//! The IO shell around [`engine::leader::Leader`]. While this node leads, it proposes commands, makes calls, plans runs
//! and watches the members.
//!
//! Beside it, `responder` is the shell of Cordon's own response, and `triage` groups alerts into incidents. `polls` and
//! `mailbox` fetch events. `announcements` and `failures` tell people, and `incidents` keeps records and mirrors current.
//! `chat` takes the clicks of buttons. `heartbeat` tells an outside monitor that Cordon works. `backups` follows
//! the schedule of backups, and `reseal` carries the stored connections over a rotation of CAs.
//!
//! Everything outside the replicated state is deliberately discarded when leadership ends.

pub(crate) mod announcements;
mod backups;
mod chat;
mod failures;
pub(crate) mod heartbeat;
mod incidents;
mod jobs;
mod mailbox;
mod members;
pub(crate) mod polls;
mod reseal;
mod responder;
mod triage;

use std::sync::Arc;
use std::time::Duration;

use engine::effect::Effect;
use engine::leader::{Input, Leader, Notice, Now, Output, ProposalId, ProposalResult, Settings};
use engine::lists::{List, ListError, ListRequest};
use engine::{Actor, Command, Envelope, Refusal, Reply};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt as _};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::{RecvError, TryRecvError};
use tokio::time::Instant;

use crate::actions;
use crate::control::Control;
use crate::raft::ProposeError;
use jobs::BackgroundTasks;

/// The longest sleep, limited because clocks can jump.
const SLEEP_MAX: Duration = Duration::from_secs(1);
/// How often the members are looked at.
const MEMBERS_POLL: Duration = Duration::from_millis(500);

/// Loads a long list from evidence, within a bounded time.
pub(crate) type LoadList =
    Arc<dyn Fn(ListRequest) -> BoxFuture<'static, Result<List, ListError>> + Send + Sync>;

/// Serves each term in which this node leads.
#[derive(Clone)]
pub struct LeaderShell {
    control: Control,
    actions: actions::Context,
    load_list: LoadList,
}

/// The node has lost leadership or halted.
struct LeadershipLost;

impl LeaderShell {
    /// A leader that acts through this node.
    pub fn new(actions: actions::Context, load_list: LoadList) -> LeaderShell {
        LeaderShell {
            control: actions.control.clone(),
            actions,
            load_list,
        }
    }

    /// Waits for leadership and serves each term, until the node stops.
    pub async fn run(self) {
        let mut role = self.control.raft().role();
        loop {
            let Ok(term) = role
                .wait_for(|role| role.is_leader && role.ready)
                .await
                .map(|role| role.term)
            else {
                return;
            };
            tracing::info!(term, "this node leads");
            self.actions.outbox.begin_term(term);
            actions::incident::mirrors::begin_term(&self.actions);
            tokio::select! {
                _over = self.serve() => {}
                () = self.run_upkeep() => {}
                _gone = role.wait_for(|role| !role.is_leader || role.term != term) => {}
            }
            tracing::info!(term, "this node no longer leads");
            if role
                .wait_for(|role| !role.is_leader || role.term != term)
                .await
                .is_err()
            {
                return;
            }
        }
    }

    /// Does the leader's background work, until a part of it ends. [`Self::serve`] wakes the same task for each entry
    /// of the log. `select!` would then poll every part, while `FuturesUnordered` polls only those that were woken.
    async fn run_upkeep(&self) {
        let mut parts = FuturesUnordered::from_iter([
            members::promote_learners(&self.control).boxed(),
            announcements::announce_approvals(&self.actions).boxed(),
            heartbeat::keep_beating(&self.actions).boxed(),
            actions::connection_tests::test_regularly(&self.actions).boxed(),
            backups::keep_backing_up(&self.actions).boxed(),
            reseal::follow_rotations(&self.actions).boxed(),
            self.actions.history.keep_state_small().boxed(),
            polls::poll_all(&self.actions).boxed(),
            mailbox::poll_all(&self.actions).boxed(),
            triage::run(&self.actions).boxed(),
            responder::serve(&self.actions).boxed(),
            incidents::maintain(&self.actions).boxed(),
            chat::listen_to_all(&self.actions).boxed(),
            self.actions.evidence.run_expiry().boxed(),
            self.actions.evidence.run_bucket().boxed(),
        ]);
        parts.next().await;
    }

    /// Serves one term.
    async fn serve(&self) -> LeadershipLost {
        // Subscribe before the first read of the state, so that no change is missed.
        let mut effects = self.control.watch();
        let began = Instant::now();
        let now = || Now {
            monotonic_ms: began.elapsed().as_millis() as u64,
            cluster_time: self.control.raft().now(),
        };
        let settings = self.settings();
        let mut machine = self.control.local(|state| Leader::new(settings, state, now()));
        let mut tasks = BackgroundTasks::new(self.actions.clone());
        let mut proposals = FuturesUnordered::new();
        let mut members = tokio::time::interval(MEMBERS_POLL);
        members.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            machine.handle(now(), Input::Room(self.control.raft().has_room_for_runs()));
            let (outputs, wake_ms) = self.control.local(|state| {
                let outputs = machine.step(state, now());
                (outputs, machine.next_wake_ms(state, now()))
            });
            for output in outputs {
                match output {
                    Output::Propose(id, command) => {
                        proposals.push(propose(self.control.clone(), id, command));
                    }
                    Output::Call(call) => tasks.call(call),
                    Output::Abort(attempt) => tasks.abort(attempt),
                    Output::Draft(request) => tasks.make_plan(*request),
                    Output::Load(request) => tasks.load(&self.load_list, *request),
                    Output::Announce(announcement) => tasks.announce(*announcement),
                    Output::Notice(notice) => log_notice(&notice),
                }
            }
            let sleep = wake_ms.map_or(SLEEP_MAX, |ms| SLEEP_MAX.min(Duration::from_millis(ms)));
            tokio::select! {
                received = effects.recv() => match received {
                    Ok(batch) => machine.handle(now(), Input::Applied(&batch)),
                    Err(RecvError::Lagged(_)) => machine.handle(now(), Input::EffectsLost),
                    Err(RecvError::Closed) => return LeadershipLost,
                },
                Some((id, answer)) = proposals.next() => match answer {
                    Ok(answer) => machine.handle(now(), Input::Answered(id, answer)),
                    Err(LeadershipLost) => return LeadershipLost,
                },
                Some(done) = tasks.next() => machine.handle(now(), done),
                _ = members.tick() => {
                    let raft = self.control.raft();
                    let status = raft.status();
                    machine.handle(now(), Input::Silent(status.silent_members()));
                    machine.handle(now(), Input::Clocks(status.clocks(raft.now(), raft.wall())));
                }
                () = tokio::time::sleep(sleep) => {}
            }
            // Drain the other ready inputs, so that they are handled in one round.
            while let Some(Some((id, answer))) = proposals.next().now_or_never() {
                match answer {
                    Ok(answer) => machine.handle(now(), Input::Answered(id, answer)),
                    Err(LeadershipLost) => return LeadershipLost,
                }
            }
            while let Some(done) = tasks.try_next() {
                machine.handle(now(), done);
            }
            if drain_effects(&mut effects, |input| machine.handle(now(), input)).is_err() {
                return LeadershipLost;
            }
        }
    }

    fn settings(&self) -> Settings {
        let config = self.actions.config.borrow();
        // A joining node never bootstraps a cluster.
        let founding = (!config.join).then(|| Command::Bootstrap {
            cluster: config.cluster,
            trust_domain: config.trust_domain.clone(),
            nodes: config.members.clone(),
            admin: config.admin.clone(),
            policy: Some(Box::new(engine::access::PolicyChange::founding(config.approvers))),
        });
        Settings {
            founding,
            grace_ms: config.leader.grace_ms,
            node_lost_ms: config.leader.node_lost_ms,
            runs_are_calls: false,
        }
    }
}

/// Reports the effects of whatever has been applied by now.
fn drain_effects(
    effects: &mut Receiver<Arc<Vec<Effect>>>,
    mut report: impl FnMut(Input<'_>),
) -> Result<(), LeadershipLost> {
    loop {
        match effects.try_recv() {
            Ok(batch) => report(Input::Applied(&batch)),
            Err(TryRecvError::Empty) => return Ok(()),
            Err(TryRecvError::Lagged(_)) => report(Input::EffectsLost),
            Err(TryRecvError::Closed) => return Err(LeadershipLost),
        }
    }
}

/// Proposes a command in the leader's name.
async fn propose(
    control: Control,
    id: ProposalId,
    command: Command,
) -> (ProposalId, Result<ProposalResult, LeadershipLost>) {
    let envelope = Envelope {
        request: None,
        actor: Actor::Leader,
        command,
    };
    let answer = match control.raft().propose(envelope).await {
        Ok((_, reply)) => Ok(ProposalResult::Reply(reply)),
        Err(ProposeError::Busy | ProposeError::DiskFull { .. } | ProposeError::OutcomeUnknown) => {
            Ok(ProposalResult::Again)
        }
        // The leader's logic asks the state for the level before it proposes, so this is a bug.
        Err(ProposeError::Level(why)) => Ok(ProposalResult::Reply(Reply::Refused(Refusal::State(why)))),
        Err(error @ ProposeError::TooLarge { .. }) => Ok(ProposalResult::TooLarge(error.to_string())),
        Err(ProposeError::NotLeader { .. } | ProposeError::Halted) => Err(LeadershipLost),
    };
    (id, answer)
}

fn log_notice(notice: &Notice) {
    match notice {
        Notice::Alarm(alarm) => tracing::warn!(alarm, "ALARM"),
        Notice::TooLarge(_) | Notice::Schedule { .. } => tracing::error!("{notice}"),
        Notice::Refused(_)
        | Notice::NotFired { .. }
        | Notice::NodeLost { .. }
        | Notice::TimeSetBack { .. }
        | Notice::ListNotLoaded { .. } => tracing::warn!("{notice}"),
    }
}
