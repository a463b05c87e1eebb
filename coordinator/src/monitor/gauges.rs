//! The gauges, which each scrape makes anew. Of the replicated state it reads only what takes no counting.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::AtomicU64;

use catalogue::measure::Kind;
use engine::id::NodeId;
use engine::state::queues::QueueKind;
use prometheus_client::encoding::prometheus_text::encode;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::Monitor;
use super::census::Census;
use super::counting::seconds;
use super::endings::APPROVAL_KINDS;
use crate::config::Config;
use crate::expiry::ends_soon;
use crate::metrics::METRICS;
use crate::raft::{DiskProblem, Problem, RaftStatus};
use crate::storage::DiskSpace;

/// The gauges of one scrape.
struct Gauges(Registry);

impl Monitor {
    /// All metrics, in Prometheus' text format. It may wait for the disk.
    pub(super) fn render(&self) -> Result<String, fmt::Error> {
        let config = self.actions.config.borrow().clone();
        let status = self.actions.control.raft().status();
        let mut gauges = Gauges(Registry::with_prefix("cordon"));
        self.add_node(&mut gauges, &config, &status);
        self.add_replication(&mut gauges, &status);
        self.add_disks(&mut gauges, &config);
        self.add_archive(&mut gauges);
        self.add_certificates(&mut gauges, &config);
        if status.leader == Some(status.id) {
            self.add_leader(&mut gauges, &config, &status);
            self.add_safekeeping(&mut gauges);
            let census = self.census.lock().clone();
            if let Some(census) = census {
                add_hosts(&mut gauges, &census);
                add_work(&mut gauges, &census);
            }
        }
        for name in config.connections.names() {
            METRICS.announce_connection(name);
        }
        let mut text = String::new();
        encode(&mut text, &gauges.0)?;
        encode(&mut text, &METRICS.registry)?;
        Ok(text)
    }

    fn add_node(&self, gauges: &mut Gauges, config: &Config, status: &RaftStatus) {
        gauges.labelled(
            "build_info",
            "The name and the version of this member",
            ["name", "version"],
            [([config.name.as_str(), program::version()], 1.0)],
        );
        let has = |problem| status.problem == Some(problem);
        let problems = [
            ("disk_hangs", has(Problem::Disk(DiskProblem::Hangs))),
            ("disk_full", has(Problem::Disk(DiskProblem::Full))),
            (
                "clock",
                has(Problem::Clock) || status.clock_disagreement_ms.is_some(),
            ),
            ("reload_failed", config.has_failed_reload),
            ("archive", self.actions.history.failure().is_some()),
        ];
        gauges.labelled(
            "member_problem",
            "Whether this member has the problem",
            ["problem"],
            problems.map(|(problem, is_there)| ([problem], flag(is_there))),
        );
        if let Some(ahead_ms) = status.clock_ahead_ms {
            let help = "How far this member's clock is ahead of the majority's";
            gauges.plain("clock_offset_seconds", help, ahead_ms as f64 / 1_000.0);
        }
        let help = "Agents that are connected to this member";
        gauges.plain("agent_sessions", help, self.hub.session_count() as f64);
    }

    fn add_replication(&self, gauges: &mut Gauges, status: &RaftStatus) {
        let has_leader = self.actions.control.raft().has_lease();
        let is_leader = status.leader == Some(status.id);
        for (name, help, value) in [
            (
                "has_leader",
                "Whether this member is in contact with a leader",
                has_leader.into(),
            ),
            ("is_leader", "Whether this member leads", is_leader.into()),
            ("term", "The term, which grows with each election", status.term),
            (
                "committed_index",
                "The last entry known to be committed",
                status.committed,
            ),
            (
                "applied_index",
                "The last entry that was applied here",
                status.applied,
            ),
            (
                "checkpoint_index",
                "The last entry in this member's checkpoint",
                status.checkpoint,
            ),
        ] {
            gauges.plain(&format!("raft_{name}"), help, value as f64);
        }
    }

    fn add_disks(&self, gauges: &mut Gauges, config: &Config) {
        let limits = config.disk;
        let folders = [
            ("raft", limits.runs_free_percent_min),
            ("evidence", limits.evidence_free_percent_min),
        ];
        let measure = |(folder, _): (&'static str, u64)| match DiskSpace::of(&config.data.join(folder)) {
            Ok(space) => Some((folder, space)),
            Err(error) => {
                tracing::warn!(%error, "a disk is missing from the metrics");
                None
            }
        };
        let spaces = Vec::from_iter(folders.into_iter().filter_map(measure));
        gauges.labelled(
            "disk_free_bytes",
            "Free space on the file system of the folder",
            ["folder"],
            spaces
                .iter()
                .map(|(folder, space)| ([*folder], space.free_bytes as f64)),
        );
        gauges.labelled(
            "disk_size_bytes",
            "Size of the file system of the folder",
            ["folder"],
            spaces
                .iter()
                .map(|(folder, space)| ([*folder], space.total_bytes as f64)),
        );
        gauges.labelled(
            "disk_free_min_ratio",
            "The free share below which new work for the folder is refused",
            ["folder"],
            folders.map(|(folder, percent)| ([folder], percent as f64 / 100.0)),
        );
        let help = "Copies of evidence on this member that are damaged or missing";
        gauges.plain(
            "evidence_bad_copies",
            help,
            self.actions.evidence.copy_figures().bad as f64,
        );
        let size_bytes = self.actions.control.raft().event_store().size_bytes();
        gauges.plain(
            "event_store_bytes",
            "Size of this member's event store",
            size_bytes as f64,
        );
    }

    fn add_archive(&self, gauges: &mut Gauges) {
        let control = &self.actions.control;
        let store = control.raft().archive();
        gauges.plain(
            "archive_bytes",
            "Size of this member's archive",
            store.size_bytes() as f64,
        );
        let missing = store.missing(control.local(|state| state.archive().last)).len();
        let help = "Batches of the archive that this member lacks";
        gauges.plain("archive_missing_batches", help, missing as f64);
        let help = "Batches of the archive that no member has";
        gauges.plain(
            "archive_lost_batches",
            help,
            self.actions.history.lost_count() as f64,
        );
        let help = "How often this member has found damage in its archive";
        gauges
            .0
            .register("archive_damage", help, ConstCounter::new(store.damage_count()));
    }

    fn add_safekeeping(&self, gauges: &mut Gauges) {
        let read = |state: &engine::State| (state.notable_retention_pause().is_some(), state.backed_up_at());
        let (is_paused, backed_up_at) = self.actions.control.local(read);
        gauges.plain(
            "retention_paused",
            "Whether retention waits for a person",
            flag(is_paused),
        );
        let help = "The time of the state in the newest backup, or 0";
        gauges.plain(
            "last_backup_timestamp_seconds",
            help,
            seconds(backed_up_at.unwrap_or_default().0),
        );
        let bucket = self.actions.evidence.bucket_figures();
        let failing = [
            ("move", bucket.cannot_move.into()),
            ("scrub", bucket.cannot_scrub.into()),
        ];
        gauges.counts(
            "s3_failing",
            "Whether this work with the bucket fails",
            "work",
            failing,
        );
        let help = "Files of evidence that are damaged or missing in the bucket";
        gauges.plain("s3_bad_objects", help, bucket.bad as f64);
        let help = "Deleted files of evidence that the bucket may still have";
        gauges.plain("s3_undeleted_objects", help, bucket.undeleted as f64);
    }

    fn add_certificates(&self, gauges: &mut Gauges, config: &Config) {
        let all = self.credentials.lock().certificate_dates(config);
        let now = self.actions.control.raft().date();
        let each = || {
            all.iter()
                .map(|one| ([one.kind.as_str(), one.name.as_str()], one))
        };
        gauges.labelled(
            "certificate_expiry_timestamp_seconds",
            "When a certificate that this member depends on ends",
            ["kind", "name"],
            each().map(|(labels, one)| (labels, seconds(program::unix_ms(one.validity.not_after)))),
        );
        gauges.labelled(
            "certificate_ends_soon",
            "Whether it is time to replace the certificate",
            ["kind", "name"],
            each().map(|(labels, one)| (labels, flag(ends_soon(one.validity, one.kind.warn_ahead(), now)))),
        );
    }

    fn add_leader(&self, gauges: &mut Gauges, config: &Config, status: &RaftStatus) {
        let (names, is_stopped) = self.actions.control.local(|state| {
            let names = status.peers.iter().map(|peer| match state.node(NodeId(peer.id)) {
                Some(node) => node.name.clone(),
                None => peer.id.to_string(),
            });
            (Vec::from_iter(names), state.emergency_stop().is_some())
        });
        let peers = || names.iter().map(|name| [name.as_str()]).zip(&status.peers);
        gauges.labelled(
            "raft_member_up",
            "Whether the leader hears from another member",
            ["member"],
            peers().map(|(name, peer)| (name, flag(peer.recently_active))),
        );
        gauges.labelled(
            "raft_member_lag_entries",
            "Committed entries that another member does not have yet",
            ["member"],
            peers().map(|(name, peer)| (name, status.committed.saturating_sub(peer.matched) as f64)),
        );
        gauges.plain(
            "emergency_stop",
            "Whether the cluster is stopped",
            flag(is_stopped),
        );
        let failing = self.actions.connection_tests.failing();
        let fails = |name: &str| flag(failing.iter().any(|failure| failure.name == name));
        gauges.labelled(
            "connection_failing",
            "Whether the connection failed its last test",
            ["connection"],
            config.connections.names().map(|name| ([name], fails(name))),
        );
    }
}

fn add_hosts(gauges: &mut Gauges, census: &Census) {
    let help = "When the leader last counted hosts, runs, waits and measures";
    gauges.plain("census_timestamp_seconds", help, seconds(census.taken_at.0));
    let agents = [
        ("online", census.agents_online),
        ("offline", census.agents_offline),
        ("revoked", census.agents_revoked),
    ];
    gauges.counts("agents", "Enrolled agents", "state", agents);
    let help = "Agents with an alarm or a problem";
    gauges.plain("agents_in_trouble", help, census.agents_in_trouble as f64);
    let help = "Open tasks whose hosts are offline";
    gauges.plain(
        "tasks_of_offline_hosts",
        help,
        census.tasks_of_offline_hosts as f64,
    );
    let of_place = |place: &'static str, counts: &BTreeMap<Kind, u64>| {
        Kind::ALL.map(|kind| {
            (
                [kind.as_str(), place],
                counts.get(&kind).copied().unwrap_or(0) as f64,
            )
        })
    };
    let on_hosts = of_place("host", &census.measures_on_hosts);
    let remote = of_place("connection", &census.measures_behind_connections);
    gauges.labelled(
        "measures_in_force",
        "Isolations, blocks and removals in force",
        ["kind", "place"],
        on_hosts.into_iter().chain(remote),
    );
}

fn add_work(gauges: &mut Gauges, census: &Census) {
    let active = census.runs_active.iter();
    let active = active.map(|(playbook, count)| (playbook.as_str(), *count));
    gauges.counts("runs_active", "Runs that have not ended", "playbook", active);
    gauges.plain(
        "runs_paused",
        "Active runs that are paused",
        census.runs_paused as f64,
    );
    let tasks = [
        ("waiting", census.tasks_waiting),
        ("gated", census.tasks_gated),
        ("in_flight", census.tasks_in_flight),
    ];
    gauges.counts("tasks_open", "Tasks that have not ended", "state", tasks);
    let help = "Firings of triggers that have not become runs yet";
    gauges.plain("trigger_firings_pending", help, census.firings_pending as f64);
    let help = "Failures of unattended runs that nobody has dealt with";
    gauges.plain("failures_open", help, census.failures_open as f64);
    let queues = QueueKind::ALL.map(|kind| {
        let own = || census.queues.iter().filter(|queue| queue.kind == kind);
        let oldest = own().map(|queue| queue.since).min().unwrap_or(census.taken_at);
        let waiting: u64 = own().map(|queue| u64::from(queue.waiting)).sum();
        (kind.as_str(), waiting, census.taken_at.0.saturating_sub(oldest.0))
    });
    let waiting = queues.map(|(kind, waiting, _)| (kind, waiting));
    gauges.counts(
        "queue_waiting",
        "Runs and calls that wait for a limit",
        "kind",
        waiting,
    );
    gauges.labelled(
        "queue_oldest_age_seconds",
        "How long the oldest of them has waited",
        ["kind"],
        queues.map(|(kind, _, age_ms)| ([kind], seconds(age_ms))),
    );
    let requests = APPROVAL_KINDS.map(|kind| {
        let (count, oldest) = census
            .approvals
            .get(kind)
            .copied()
            .unwrap_or((0, census.taken_at));
        (kind, count, census.taken_at.0.saturating_sub(oldest.0))
    });
    let open = requests.map(|(kind, count, _)| (kind, count));
    gauges.counts("approvals_open", "Requests that wait for people", "kind", open);
    gauges.labelled(
        "approval_oldest_age_seconds",
        "How long the oldest open request has waited",
        ["kind"],
        requests.map(|(kind, _, age_ms)| ([kind], seconds(age_ms))),
    );
}

impl Gauges {
    fn plain(&mut self, name: &str, help: &str, value: f64) {
        let gauge = Gauge::<f64, AtomicU64>::default();
        gauge.set(value);
        self.0.register(name, help, gauge);
    }

    fn counts<'a>(
        &mut self,
        name: &str,
        help: &str,
        label: &'static str,
        counts: impl IntoIterator<Item = (&'a str, u64)>,
    ) {
        let samples = counts.into_iter().map(|(value, count)| ([value], count as f64));
        self.labelled(name, help, [label], samples);
    }

    fn labelled<'a, const N: usize>(
        &mut self,
        name: &str,
        help: &str,
        labels: [&'static str; N],
        samples: impl IntoIterator<Item = ([&'a str; N], f64)>,
    ) {
        let family = Family::<[(&'static str, String); N], Gauge<f64, AtomicU64>>::default();
        for (values, value) in samples {
            let series = std::array::from_fn(|at| (labels[at], values[at].to_owned()));
            family.get_or_create(&series).set(value);
        }
        self.0.register(name, help, family);
    }
}

fn flag(is_set: bool) -> f64 {
    u8::from(is_set).into()
}
