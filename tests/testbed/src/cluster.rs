//! Coordinators on machines of a world.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::process::Signal;

use crate::{Launch, Machine, OperatorClient, World, WorldError, clock};

/// The hidden argument under which this executable is a coordinator.
pub const COORDINATOR_ARGUMENT: &str = "__coordinator";
/// The first operator's name.
const OPERATOR: &str = "demo";
/// The file of [`clock`], in the folder of `cordon init`.
const CLOCK_FILE: &str = "skipped-ms";

/// A cluster of coordinators with fresh identities.
pub struct Cluster {
    init_folder: PathBuf,
    info: certs::init::Cluster,
    pub nodes: Vec<Node>,
}

/// Whether a cluster is founded with roles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Roles {
    /// As `cordon init` makes it: the first operator is admin and responder, and the policy holds.
    On,
    /// No admin is named: every operator may do everything, alone.
    Off,
}

/// One coordinator.
pub struct Node {
    pub member: certs::init::Member,
    pub machine: Machine,
    config: PathBuf,
    clock: PathBuf,
}

impl Cluster {
    /// Creates and starts a cluster of this size, with roles off.
    pub async fn start(world: &mut World, size: usize) -> Result<Cluster, WorldError> {
        let cluster = Cluster::prepare(world, size).await?;
        cluster.launch().await?;
        Ok(cluster)
    }

    /// Starts the prepared nodes and waits for a leader.
    pub async fn launch(&self) -> Result<(), WorldError> {
        for node in &self.nodes {
            node.start().await?;
        }
        for node in &self.nodes {
            node.ready().await?;
        }
        self.leader(None).await?;
        Ok(())
    }

    /// Makes machines, keys and folders, with roles off, and starts nothing.
    pub async fn prepare(world: &mut World, size: usize) -> Result<Cluster, WorldError> {
        Cluster::prepare_with(world, size, Roles::Off).await
    }

    /// Like `prepare`, with roles on or off.
    pub async fn prepare_with(world: &mut World, size: usize, roles: Roles) -> Result<Cluster, WorldError> {
        let init_folder = world.folder().join("cluster");
        let mut machines = Vec::new();
        for number in 1..=size {
            machines.push(world.machine(&format!("c{number}")).await?);
        }
        let members = machines.iter().map(member).collect();
        let trust_domain = certs::init::TRUST_DOMAIN_DEFAULT;
        let info = certs::init::create(&init_folder, trust_domain, members, OPERATOR)
            .map_err(|error| WorldError::Certificates(error.to_string()))?;
        let nodes = info
            .members
            .iter()
            .zip(machines)
            .map(|(member, machine)| Node {
                config: init_folder
                    .join("coordinators")
                    .join(&member.name)
                    .join("coordinator.toml"),
                clock: init_folder.join(CLOCK_FILE),
                member: member.clone(),
                machine,
            })
            .collect::<Vec<_>>();
        for node in &nodes {
            adapt(world, &node.config)?;
            if roles == Roles::Off {
                remove_admin(&node.config)?;
            }
        }
        Ok(Cluster {
            init_folder,
            info,
            nodes,
        })
    }

    /// Appends tables to the configuration of each prepared node. `{address}` stands for the node's IP address.
    pub fn configure(&self, toml: &str) -> Result<(), WorldError> {
        for node in &self.nodes {
            append(&node.config, &toml.replace("{address}", &node.member.host))?;
            // Tests count the requests that a tool gets, so the leader must not add its own.
            let is_open =
                |text: String| text.contains("[connections") && !text.lines().any(|line| line == "[leader]");
            if std::fs::read_to_string(&node.config).is_ok_and(is_open) {
                append(&node.config, "[leader]\ntest_connections_after_ms = 86400000")?;
            }
        }
        Ok(())
    }

    /// Prepares one more member, which joins as a learner once it is started and added.
    pub async fn prepare_joiner(&mut self, world: &mut World, name: &str) -> Result<Node, WorldError> {
        let machine = world.machine(name).await?;
        let (home, member) =
            certs::init::add_coordinator(&self.init_folder, &mut self.info, member(&machine))
                .map_err(|error| WorldError::Certificates(error.to_string()))?;
        let config = home.join("coordinator.toml");
        adapt(world, &config)?;
        Ok(Node {
            member,
            machine,
            config,
            clock: self.init_folder.join(CLOCK_FILE),
        })
    }

    /// The folder that `cordon init` made.
    pub fn init_folder(&self) -> &Path {
        &self.init_folder
    }

    /// The cluster's id, trust domain and members.
    pub fn info(&self) -> &certs::init::Cluster {
        &self.info
    }

    /// Where the first operator's identity is.
    pub fn operator_home(&self) -> PathBuf {
        self.init_folder.join("operators").join(OPERATOR)
    }

    /// An operator client that uses any node.
    pub fn operator(&self) -> Result<OperatorClient, WorldError> {
        let endpoints = self.nodes.iter().map(Node::operator_endpoint).collect();
        OperatorClient::new(&self.operator_home(), &self.info.trust_domain, endpoints)
    }

    /// A client for another operator, with a certificate from the operators' CA. It uses only this node.
    pub fn another_operator(&self, name: &str, node: &Node) -> Result<OperatorClient, WorldError> {
        let issued = certs::init::load(&self.init_folder)
            .and_then(|cluster| certs::init::issue_operator(&self.init_folder, &cluster, name));
        let (home, _) = issued.map_err(|error| WorldError::Certificates(error.to_string()))?;
        OperatorClient::new(&home, &self.info.trust_domain, vec![node.operator_endpoint()])
    }

    /// A client that uses any node, for a person whose certificate is requested, signed and installed in their own
    /// folder.
    pub fn person(&self, name: &str) -> Result<OperatorClient, WorldError> {
        let home = self.init_folder.with_file_name("people").join(name);
        let (identity, roots) = (home.join("identity"), home.join("roots/coordinator.pem"));
        let say = |error: &dyn std::fmt::Display| WorldError::Certificates(error.to_string());
        let request =
            certs::person::request(&identity, None, &certs::passphrase::none).map_err(|error| say(&error))?;
        let signed = certs::init::sign_operator(
            &self.init_folder,
            &self.info,
            name,
            &request,
            certs::OPERATOR_VALIDITY,
            false,
        )
        .map_err(|error| say(&error))?;
        certs::person::install(&signed, &identity, &roots, None, &certs::passphrase::none)
            .map_err(|error| say(&error))?;
        OperatorClient::new(&home, &self.info.trust_domain, signed.endpoints)
    }

    /// An operator client that uses only this node.
    pub fn operator_at(&self, node: &Node) -> Result<OperatorClient, WorldError> {
        let endpoints = vec![node.operator_endpoint()];
        OperatorClient::new(&self.operator_home(), &self.info.trust_domain, endpoints)
    }

    /// `host:port` of every agents' listener.
    pub fn agent_endpoints(&self) -> Vec<String> {
        self.nodes
            .iter()
            .map(|node| node.member.endpoint(node.member.agent_port))
            .collect()
    }

    /// The node that leads, once there is one other than `not`.
    pub async fn leader(&self, not: Option<&str>) -> Result<&Node, WorldError> {
        let operator = self.operator()?;
        crate::level("a leader", async || {
            let status = operator.status().await?;
            let leader = self
                .nodes
                .iter()
                .find(|node| node.member.name == status.leader_id && Some(status.leader_id.as_str()) != not);
            Ok(leader.ok_or_else(|| format!("leader {:?} in term {}", status.leader_id, status.term)))
        })
        .await
    }

    /// Moves the clocks of all coordinators forward by at least `time`. A minute takes about three seconds.
    pub async fn skip_time(&self, time: Duration) -> Result<(), WorldError> {
        clock::skip(&self.init_folder.join(CLOCK_FILE), time).await
    }

    /// Sets the clocks to so long before the real time, to give a cluster a past. The cluster's time never runs
    /// backwards, so call it before the launch, and then with ever shorter times. Only a single coordinator follows
    /// such leaps.
    pub fn set_clock_behind(&self, time: Duration) -> Result<(), WorldError> {
        clock::change(&self.init_folder.join(CLOCK_FILE), |_| -(time.as_millis() as i64))
    }

    /// Sets the clocks to so long after the real time, at once. Only a single coordinator follows such a leap.
    pub fn set_clock_ahead(&self, time: Duration) -> Result<(), WorldError> {
        clock::change(&self.init_folder.join(CLOCK_FILE), |_| time.as_millis() as i64)
    }

    /// Ends everything and waits until it is gone.
    pub async fn shut_down(self) -> Result<(), WorldError> {
        for node in self.nodes {
            node.machine.shut_down().await?;
        }
        Ok(())
    }
}

impl Node {
    /// Starts its process; [`Node::ready`] waits until it serves.
    pub async fn start(&self) -> Result<(), WorldError> {
        self.start_with(|launch| launch).await
    }

    /// Starts the coordinator with a modified launch.
    pub async fn start_with(&self, change: impl FnOnce(Launch) -> Launch) -> Result<(), WorldError> {
        let launch = Launch::own([COORDINATOR_ARGUMENT, "--config", &self.config.to_string_lossy()])
            .with_clock(&self.clock);
        self.machine.spawn(self.name(), change(launch)).await.map(drop)
    }

    /// Waits until the coordinator serves, and returns its `ready` line.
    pub async fn ready(&self) -> Result<serde_json::Value, WorldError> {
        self.machine.ready(self.name()).await
    }

    /// SIGKILL.
    pub async fn kill(&self) -> Result<(), WorldError> {
        self.machine.kill(self.name()).await
    }

    /// SIGTERM, and waits for its end.
    pub async fn stop(&self) -> Result<crate::Exit, WorldError> {
        self.machine.signal(self.name(), Signal::TERM).await?;
        self.machine.wait(self.name()).await
    }

    /// The coordinator's PID in its machine's PID namespace.
    pub fn pid(&self) -> Option<u32> {
        self.machine.pid(self.name())
    }

    /// The member's name.
    pub fn name(&self) -> &str {
        &self.member.name
    }

    /// Its folder, with configuration, identity and data.
    pub fn home(&self) -> &Path {
        self.config.parent().unwrap_or(&self.config)
    }

    /// `host:port` of its operators' listener.
    pub fn operator_endpoint(&self) -> String {
        self.member.endpoint(self.member.operator_port)
    }

    /// `host:port` of its enrolment listener.
    pub fn enroll_endpoint(&self) -> String {
        self.member.endpoint(self.member.enroll_port)
    }
}

fn member(machine: &Machine) -> certs::init::Member {
    certs::init::Member {
        raft_id: 0,
        name: machine.name().to_owned(),
        host: machine.address().to_string(),
        operator_port: 7400,
        agent_port: 7401,
        peer_port: 7402,
        enroll_port: 7403,
        listen: Some(machine.address()),
    }
}

fn remove_admin(config: &Path) -> Result<(), WorldError> {
    std::fs::read_to_string(config)
        .and_then(|text| std::fs::write(config, text.replace(&format!("admin = \"{OPERATOR}\"\n"), "")))
        .map_err(|source| WorldError::File {
            path: config.to_owned(),
            source,
        })
}

/// Adapts a coordinator's configuration to a computer that it shares with others.
fn adapt(world: &World, config: &Path) -> Result<(), WorldError> {
    if !world.has_quick_failover {
        lengthen_election_timeout(config)?;
    }
    allow_full_disk(config)
}

/// Keeps a coordinator from holding an election because the computer is busy.
///
/// # Errors
/// The file cannot be written.
pub fn lengthen_election_timeout(config: &Path) -> Result<(), WorldError> {
    append(
        config,
        &format!("[raft]\nelection_ticks = {}", wait::ELECTION_TICKS),
    )
}

/// Disables the coordinator's free-space minimums, which computers used for a trial often do not meet.
///
/// # Errors
/// The file cannot be written.
pub fn allow_full_disk(config: &Path) -> Result<(), WorldError> {
    append(
        config,
        "[disk]\nevidence_free_percent_min = 0\nruns_free_percent_min = 0",
    )
}

fn append(config: &Path, toml: &str) -> Result<(), WorldError> {
    std::fs::OpenOptions::new()
        .append(true)
        .open(config)
        .and_then(|mut file| writeln!(file, "\n{toml}"))
        .map_err(|source| WorldError::File {
            path: config.to_owned(),
            source,
        })
}
