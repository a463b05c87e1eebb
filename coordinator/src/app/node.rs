//! The parts of a node, from its disk upwards, and their background work.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;

use super::members::{raft_members, sync_address_book};
use super::{StartError, Tasks};
use crate::actions;
use crate::api::auth::Authorizer;
use crate::api::health::Health;
use crate::config::{Config, LiveConfig};
use crate::control::Control;
use crate::evidence::Evidence;
use crate::evidence::store::Store;
use crate::hooks::Hooks;
use crate::hooks::credentials::Sealer;
use crate::hub::Hub;
use crate::hub::presence::{self, Presence};
use crate::hub::reports::{self, Reports};
use crate::identity::{self, Credentials};
use crate::intake::Intake;
use crate::leader::{LeaderShell, LoadList};
use crate::peers::PeerClients;
use crate::raft::{self, PeerDirectory, RaftConfig, RaftService};
use crate::sources::Sources;
use crate::storage::FirstStart;
use crate::stored_connections::MergedConfig;

/// What the servers and a reload work with.
pub(super) struct Node {
    /// What the files say. The actions see the stored connections too.
    pub config: watch::Sender<Arc<Config>>,
    pub credentials: Arc<Mutex<Credentials>>,
    pub control: Control,
    pub authorizer: Authorizer,
    pub evidence: Evidence,
    pub hooks: Arc<Hooks>,
    pub sources: Sources,
    pub actions: actions::Context,
    pub hub: Hub,
    pub health: Health,
}

impl Node {
    /// Opens the data folder and starts all work except the servers. Also returns the service for Raft's messages.
    pub async fn start(config: &Arc<Config>, tasks: &mut Tasks) -> Result<(Node, RaftService), StartError> {
        let (reloads, live) = watch::channel(config.clone());
        let credentials = Credentials::load(config)?;
        let (control, directory, replication) = start_replication(config, &credentials, tasks).await?;
        let authorizer = start_authorizer(&control, &credentials, tasks);
        let evidence = start_evidence(config, &control, tasks)?;
        let (hooks, sources) = start_intake(&live, &control, &credentials, tasks);
        let actions = start_leader(&live, &control, &evidence, &hooks, tasks);
        let hub = start_hub(config, &control, &credentials, tasks);
        let credentials = start_renewal(credentials, &control, tasks);
        tasks.spawn(
            "the rotation of CAs",
            super::rotation::follow(credentials.clone(), control.clone(), directory),
        );
        let health = Health::new(actions.clone(), credentials.clone());
        tasks.spawn("the comparison of settings", health.clone().keep_comparing());
        let node = Node {
            config: reloads,
            credentials,
            control,
            authorizer,
            evidence,
            hooks,
            sources,
            actions,
            hub,
            health,
        };
        Ok((node, replication))
    }
}

async fn start_replication(
    config: &Config,
    credentials: &Credentials,
    tasks: &mut Tasks,
) -> Result<(Control, PeerDirectory, RaftService), StartError> {
    let tls = &credentials.client;
    let directory = PeerDirectory::new(tls.clone(), raft_members(&config.members));
    let raft_config = raft_config(config);
    let first_start = FirstStart::check(&config.home, &raft_config.data_dir).map_err(StartError::data)?;
    let (raft, service) = raft::start(raft_config, directory.clone())
        .await
        .map_err(StartError::data)?;
    first_start.spend().map_err(StartError::data)?;
    let peers = PeerClients::new(config.node, config.cluster, tls.clone(), &config.members);
    let control = Control::new(config.node, raft, peers);
    tasks.spawn(
        "the address book",
        sync_address_book(control.clone(), directory.clone()),
    );
    Ok((control, directory, service))
}

fn raft_config(config: &Config) -> RaftConfig {
    let voters = config.members.iter().map(|member| member.node.0).collect();
    RaftConfig {
        tick_ms: config.raft.tick_ms,
        election_ticks: config.raft.election_ticks,
        heartbeat_ticks: config.raft.heartbeat_ticks,
        feature_level: config.feature_level,
        disk: config.disk,
        reserve_percent: config.disk.runs_free_percent_min,
        ..RaftConfig::new(
            config.node.0,
            config.cluster,
            config.data.join("raft"),
            (!config.join).then_some(voters),
        )
    }
}

fn start_authorizer(control: &Control, credentials: &Credentials, tasks: &mut Tasks) -> Authorizer {
    let authorizer = Authorizer::new(control.clone(), credentials.authorities.clone());
    credentials.deny_by(authorizer.denial_hook());
    tasks.spawn("authorisation", authorizer.clone().run());
    authorizer
}

fn start_evidence(config: &Config, control: &Control, tasks: &mut Tasks) -> Result<Evidence, StartError> {
    let store = Store::open(&config.data.join("evidence"), config.disk).map_err(StartError::data)?;
    let peers = control.peers().clone();
    let evidence = Evidence::new(config.node, store, control.clone(), peers, &config.evidence);
    tasks.spawn("evidence upkeep", evidence.clone().run_repairs());
    tasks.spawn("the removal of evidence", evidence.clone().run_removals());
    tasks.spawn(
        "the scrub",
        evidence.clone().run_scrubs(config.evidence.scrub_every_ms),
    );
    Ok(evidence)
}

fn start_intake(
    config: &LiveConfig,
    control: &Control,
    credentials: &Credentials,
    tasks: &mut Tasks,
) -> (Arc<Hooks>, Sources) {
    let intake = Intake::new(control.clone());
    let hooks = Hooks::new(
        control.clone(),
        intake.clone(),
        Sealer(credentials.authorities.clone()),
        config.clone(),
    );
    tasks.spawn(
        "the listener for hooks",
        hooks.clone().serve(credentials.hooks.clone()),
    );
    let sources = Sources::new(control.clone(), intake);
    tasks.spawn("log sources", sources.clone().run());
    (hooks, sources)
}

/// Starts what a leader does, and keeps the events and lists that it needs ready on every node.
fn start_leader(
    files: &LiveConfig,
    control: &Control,
    evidence: &Evidence,
    hooks: &Arc<Hooks>,
    tasks: &mut Tasks,
) -> actions::Context {
    let authorities = hooks.sealer.0.clone();
    let (intake, hooks) = (hooks.intake.clone(), hooks.clone());
    let answer_url = Arc::new(move |link| hooks.answer_url(link));
    let merged = MergedConfig::new(files.clone(), control.clone(), authorities.clone());
    let (changes, config) = watch::channel(merged.get());
    tasks.spawn("the stored connections", merged.clone().publish(changes));
    let actions = actions::Context::new(
        control.clone(),
        evidence.clone(),
        config.clone(),
        merged,
        authorities,
        intake,
        answer_url,
    );
    tasks.spawn("the archive", actions.history.clone().run_upkeep());
    tasks.spawn("the event store", actions.events.clone().run_upkeep());
    tasks.spawn("lists of indicators", keep_lists_fresh(config));
    let evidence = evidence.clone();
    let load_list: LoadList = Arc::new(move |request| {
        let evidence = evidence.clone();
        Box::pin(async move { evidence.load_list(request).await })
    });
    tasks.spawn(
        "the leader's work",
        LeaderShell::new(actions.clone(), load_list).run(),
    );
    actions
}

fn start_hub(config: &Config, control: &Control, credentials: &Credentials, tasks: &mut Tasks) -> Hub {
    let (presence, queue) = Presence::new();
    tasks.spawn("presence", presence::run(queue, control.clone()));
    let (reports, queue) = Reports::new();
    tasks.spawn("reports", reports::run(queue, control.clone()));
    let (authorities, name) = (credentials.authorities.clone(), config.name.clone());
    let hub = Hub::new(
        control.clone(),
        presence,
        reports,
        authorities,
        name,
        config.agents,
    );
    tasks.spawn("the hub", hub.clone().run());
    hub
}

fn start_renewal(credentials: Credentials, control: &Control, tasks: &mut Tasks) -> Arc<Mutex<Credentials>> {
    let credentials = Arc::new(Mutex::new(credentials));
    tasks.spawn(
        "certificate renewal",
        identity::keep_renewed(credentials.clone(), control.raft().clone()),
    );
    credentials
}

/// Refreshes the configured lists on their schedules, and at once after a reload. Never returns.
async fn keep_lists_fresh(mut config: crate::config::LiveConfig) {
    loop {
        let connections = config.borrow_and_update().connections.clone();
        tokio::select! {
            () = connect::list::keep_fresh(connections) => {}
            Ok(()) = config.changed() => {}
        }
    }
}
