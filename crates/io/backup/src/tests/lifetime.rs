//! A seeded test of the archive, retention and restore together, on real files.
//!
//! Two members keep cases: a closed incident with an attached file. Time passes, clocks go wrong, holds come and go, disks
//! are damaged, and the cluster is restored. After each step, nothing is gone that is young or held, and each member
//! has every case or knows that it lacks a batch. In the end, all that is not held is gone.

use std::fs;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::Arc;

use archive::{Recall, Store};
use engine::command::incidents::{IncidentChange, IncidentCommand, IncidentId, IncidentVerdict, NewIncident};
use engine::command::{AccessCommand, Kept, RetentionCommand};
use engine::id::{Digest, NodeId};
use engine::time::SetBack;
use engine::{Actor, Command, Envelope, Reply, State, Timestamp};
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::{Desk, digest, member, submission};
use crate::{FIRST_STATE_FILE, Restore, Source};

const HOUR_MS: u64 = 3_600_000;
const RETENTION_MS: u64 = 12 * HOUR_MS;
const STEPS: usize = 60;

#[derive(Clone, Copy, Debug)]
struct Case {
    incident: IncidentId,
    file: Digest,
    /// By the true time.
    made_ms: u64,
    /// Also true for a hold that a restore has lost.
    is_held: bool,
}

struct World {
    random: ChaCha8Rng,
    desk: Desk,
    state: State,
    members: [(PathBuf, Store); 2],
    true_ms: u64,
    clock_error_ms: i64,
    cases: Vec<Case>,
    /// How many cases the last backup has, and which batches it lacks.
    backup: Option<(usize, Vec<u64>)>,
}

/// `CORDON_SEEDS=100` tries more.
#[test]
fn lifetime_of_a_cluster_loses_nothing_in_silence() {
    let seeds = std::env::var("CORDON_SEEDS").map_or(4, |count| count.parse().unwrap());
    for seed in 0..seeds {
        eprintln!("seed {seed}");
        let mut world = World::new(seed);
        for _ in 0..STEPS {
            world.step();
            world.check();
        }
        world.finish();
    }
}

impl World {
    fn new(seed: u64) -> World {
        let desk = Desk::new();
        let mut world = World {
            random: ChaCha8Rng::seed_from_u64(seed),
            members: ["one.redb", "two.redb"].map(|name| open(desk.path(name))),
            desk,
            state: State::default(),
            true_ms: 500_000 * HOUR_MS,
            clock_error_ms: 0,
            cases: Vec::new(),
            backup: None,
        };
        let times =
            json!({"evidence_ms": RETENTION_MS, "archive_ms": RETENTION_MS, "rollback_window_ms": HOUR_MS});
        world.lead(Command::Bootstrap {
            cluster: uuid::Uuid::from_u128(1),
            trust_domain: "cordon.test".into(),
            nodes: vec![member()],
            admin: Some("alice".into()),
            policy: serde_json::from_value(json!({"approvers": 0, "retention": times})).unwrap(),
        });
        world.lead(Command::RaiseLevel {
            to: engine::level::FEATURE_LEVEL,
        });
        world.add_case();
        world
    }

    fn step(&mut self) {
        let (member, hours) = (self.random.random_range(0..2), self.random.random_range(1..8));
        match self.random.random_range(0..16) {
            0..3 => self.add_case(),
            3..6 => self.run_for(hours),
            6 | 7 => self.toggle_hold(),
            8 => self.have_wrong_clock(),
            9 | 10 => self.damage(member),
            11 => self.repair(),
            12 => self.back_up(member),
            13 => self.restore(hours),
            _ => self.review(),
        }
    }

    fn now(&self) -> Timestamp {
        Timestamp(self.true_ms.saturating_add_signed(self.clock_error_ms))
    }

    fn apply(&mut self, actor: Actor, command: Command) {
        let envelope = Envelope {
            request: None,
            actor,
            command,
        };
        let applied = self
            .state
            .apply(self.state.applied_index() + 1, self.now(), &envelope);
        assert!(
            !matches!(applied.reply, Reply::Refused(_)),
            "{envelope:?}: {:?}",
            applied.reply
        );
        if let Some(batch) = applied.archived.map(Arc::new) {
            self.members
                .iter()
                .for_each(|(_, store)| store.append(batch.clone()));
        }
    }

    fn lead(&mut self, command: Command) {
        self.apply(Actor::Leader, command);
    }

    fn ask(&mut self, command: Command) {
        self.apply(Actor::Operator("alice".into()), command);
    }

    fn add_case(&mut self) {
        let incident = IncidentId(self.cases.len() as u64 + 1);
        let (title, file) = (incident.to_string(), digest(&incident.to_string()));
        self.lead(submission(&title));
        let new = NewIncident {
            title,
            ..NewIncident::default()
        };
        let end = IncidentChange {
            evidence: vec![file],
            verdict: Some(IncidentVerdict::Benign),
            ..IncidentChange::default()
        };
        for command in [
            IncidentCommand::Create(new),
            IncidentCommand::Change(incident, end),
        ] {
            self.ask(Command::Incident(command.into()));
        }
        self.cases.push(Case {
            incident,
            file,
            made_ms: self.true_ms,
            is_held: false,
        });
    }

    fn toggle_hold(&mut self) {
        let at = self.random.random_range(0..self.cases.len());
        let case = self.cases[at];
        self.cases[at].is_held =
            !case.is_held && self.state.file(&case.file).is_some() && self.readable(0)[at];
        self.set_hold(self.cases[at]);
    }

    fn set_hold(&mut self, case: Case) {
        let (on, covers, reason) = (
            Kept::Incident(case.incident),
            vec![Kept::File(case.file)],
            "court".into(),
        );
        let command = match (case.is_held, self.state.is_incident_held(case.incident)) {
            (true, false) => RetentionCommand::AddHold { on, covers, reason },
            (false, true) => RetentionCommand::RemoveHold { on, reason },
            _ => return,
        };
        self.ask(Command::Retention(command.into()));
    }

    fn run_for(&mut self, hours: u64) {
        let pause = self.state.retention_pause().cloned();
        for _ in 0..hours * 60 {
            self.true_ms += 60_000;
            self.beat();
        }
        assert_eq!(
            self.state.retention_pause(),
            pause.as_ref(),
            "a quiet period is no jump"
        );
        self.upkeep();
    }

    fn beat(&mut self) {
        if self.state.is_heartbeat_due(self.now()) {
            self.lead(Command::Retention(RetentionCommand::Heartbeat.into()));
        }
    }

    /// What the leader and the members do in the background.
    fn upkeep(&mut self) {
        while let Some(command) = self.read(0, |store| store.next_command(&self.state, self.now())) {
            self.lead(Command::Archive(command.into()));
        }
        self.beat();
        if self.state.check_retention_runs().is_ok() {
            let now = self.state.trusted_time(self.now());
            for part in self.read(0, |store| store.old_custody(&self.state, now, usize::MAX)) {
                self.lead(Command::Retention(RetentionCommand::Return(part).into()));
            }
            let expired = self.state.expired_evidence(now, usize::MAX);
            self.lead(Command::Retention(RetentionCommand::Expire(expired).into()));
        }
        for member in 0..2 {
            self.read(member, |store| {
                store.delete_expired(self.state.archive().expired, &self.state)
            });
        }
    }

    fn have_wrong_clock(&mut self) {
        self.upkeep();
        for error_hours in [*[-9_600, -720, 20, 9_600].choose(&mut self.random).unwrap(), 0] {
            self.clock_error_ms = error_hours * HOUR_MS as i64;
            let since = self.state.now();
            if let by_ms @ 1.. = since.0.saturating_sub(self.now().0) {
                self.lead(Command::SetTimeBack(SetBack { since, by_ms }));
            }
            self.upkeep();
            if error_hours < 0 {
                self.add_case();
            }
        }
    }

    /// Flips a bit or zeroes a block that is in use, while the member runs or while it is stopped.
    fn damage(&mut self, member: usize) {
        let (path, store) = &mut self.members[member];
        if self.random.random() {
            *store = Store::new(path);
        }
        let bytes = fs::read(&path).unwrap();
        let blocks = Vec::from_iter(
            (0..)
                .step_by(4096)
                .zip(bytes.chunks(4096))
                .filter(|(_, block)| *block != [0; 4096]),
        );
        let (offset, block) = *blocks.choose(&mut self.random).unwrap();
        let (mut block, used) = (block.to_vec(), block.iter().rposition(|byte| *byte != 0).unwrap());
        match self.random.random() {
            true => block[self.random.random_range(0..=used)] ^= 1 << self.random.random_range(0..8),
            false => block.fill(0),
        }
        fs::File::options()
            .write(true)
            .open(path)
            .unwrap()
            .write_all_at(&block, offset)
            .unwrap();
        if self.random.random() {
            store.scrub(0, usize::MAX).unwrap();
        }
    }

    fn repair(&mut self) {
        for member in 0..2 {
            self.read(member, |store| store.scrub(0, usize::MAX));
        }
        let lost = Vec::from_iter(
            self.missing(0)
                .into_iter()
                .filter(|number| self.missing(1).contains(number)),
        );
        for member in 0..2 {
            for number in self.missing(member) {
                if let Some(bytes) = self.read(1 - member, |store| store.export(number)) {
                    self.read(member, |store| store.import(number, &bytes));
                }
            }
            assert_eq!(self.missing(member), lost);
        }
    }

    fn back_up(&mut self, member: usize) {
        self.read(member, |store| store.scrub(0, usize::MAX));
        let source = Source {
            node: NodeId(1),
            name: "c1",
            version: "test",
            state: self.state.clone(),
            archive: &self.members[member].1,
            events: &eventstore::Store::open(&self.desk.path("events")).unwrap(),
            retention: eventstore::Retention {
                since_ms: 0,
                size_bytes_max: 1 << 30,
            },
            open_copy: &|_, _, _| Err(io::ErrorKind::NotFound.into()),
            key: &self.desk.key(),
        };
        source
            .write(fs::File::create(self.desk.path("backup")).unwrap())
            .unwrap();
        self.backup = Some((self.cases.len(), self.missing(member)));
    }

    /// The admin lifts the stop without a thought of holds.
    fn restore(&mut self, hours_later: u64) {
        let Some((cases, missing)) = self.backup.clone() else {
            return;
        };
        self.true_ms += hours_later * HOUR_MS;
        let to = self.desk.path(&self.true_ms.to_string());
        let restore = Restore {
            file: &self.desk.path("backup"),
            passphrase: None,
            from: &self.desk.path("old"),
            to: &to,
            members: Vec::new(),
            now: self.now(),
        };
        assert_eq!(
            restore.run().unwrap().backup.contents.archive_batches_missing,
            missing.len() as u64
        );
        let folders = ["c1", "c2"].map(|name| to.join(format!("coordinators/{name}/data/raft")));
        self.state = State::decode(&fs::read(folders[0].join(FIRST_STATE_FILE)).unwrap()).unwrap();
        self.members = folders.map(|folder| open(folder.join(archive::FILE_NAME)));
        assert_eq!(self.missing(0), missing);
        self.cases.truncate(cases);
        self.ask(Command::Access(
            AccessCommand::LiftStop {
                reason: String::new(),
            }
            .into(),
        ));
        self.upkeep();
    }

    /// The admin repeats the holds, and resumes retention.
    fn review(&mut self) {
        self.cases
            .clone()
            .into_iter()
            .for_each(|case| self.set_hold(case));
        if let Some(pause) = self.state.retention_pause() {
            let (pause_index, reason) = (pause.index, "checked".into());
            self.ask(Command::Retention(
                RetentionCommand::Resume { pause_index, reason }.into(),
            ));
        }
        self.upkeep();
    }

    fn check(&self) {
        assert_eq!(State::decode(&self.state.encode()).unwrap(), self.state);
        for member in 0..2 {
            for (case, is_readable) in self.cases.iter().zip(self.readable(member)) {
                if case.is_held || self.true_ms < case.made_ms + RETENTION_MS {
                    assert!(
                        self.state.file(&case.file).is_some(),
                        "{case:?} has lost its file"
                    );
                    assert!(
                        is_readable || !self.missing(member).is_empty(),
                        "{case:?} has vanished"
                    );
                }
            }
        }
    }

    fn finish(mut self) {
        self.repair();
        self.review();
        self.run_for(2);
        self.run_for(RETENTION_MS / HOUR_MS + 1);
        self.check();
        for (case, is_readable) in self.cases.iter().zip(self.readable(0)) {
            let is_kept = is_readable || self.state.file(&case.file).is_some();
            assert!(
                case.is_held || !is_kept || !self.missing(0).is_empty(),
                "{case:?} never expires"
            );
        }
    }

    /// For each case, whether this member shows its incident.
    fn readable(&self, member: usize) -> Vec<bool> {
        let ids = Vec::from_iter(self.cases.iter().map(|case| case.incident));
        self.read(member, |store| {
            let mut recall = Recall::new(store, self.state.clone())?;
            recall.incidents(&ids)?;
            Ok(ids
                .iter()
                .map(|id| recall.state().incidents().get(*id).is_some())
                .collect())
        })
    }

    fn missing(&self, member: usize) -> Vec<u64> {
        self.members[member].1.missing(self.state.archive().last)
    }

    fn read<T>(&self, member: usize, read: impl Fn(&Store) -> Result<T, archive::Error>) -> T {
        self.members[member].1.retrying(read).unwrap()
    }
}

fn open(path: PathBuf) -> (PathBuf, Store) {
    let store = Store::open(&path).unwrap();
    (path, store)
}
