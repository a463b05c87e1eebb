//! Makes the folder of a new cluster from a backup and the CAs of the lost one.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use certs::init::{self, Cluster, InitError, Member};
use engine::command::{NodeInfo, RotationStage};
use engine::id::{Digest, NodeId};
use engine::state::SnapshotError;
use engine::state::cluster::restore::Interrupted;
use engine::{State, Timestamp};
use eventstore::{Record, Store};

use crate::file::{folder_of, partial_beside, prefix_of, refuse_if_there, sync};
use crate::read::{Part, Parts, read};
use crate::{Error, FIRST_STATE_FILE, Passphrase, SealKey, Summary, evidence_path};

/// An order to restore a backup.
pub struct Restore<'a> {
    /// The backup.
    pub file: &'a Path,
    /// Its passphrase, if it is encrypted.
    pub passphrase: Option<&'a Passphrase>,
    /// The folder of the lost cluster, with its CAs. It is only read.
    pub from: &'a Path,
    /// The folder to make. It must not exist.
    pub to: &'a Path,
    /// The new members. Empty: the names and addresses that `from` lists.
    pub members: Vec<Member>,
    /// The wall clock.
    pub now: Timestamp,
}

/// A cluster that is ready to be started.
#[derive(Debug)]
pub struct Restored {
    /// The backup that it is made of.
    pub backup: Summary,
    /// Its id and members.
    pub cluster: Cluster,
    /// What the restore has ended.
    pub interrupted: Interrupted,
    /// The hosts that it waits for.
    pub hosts: usize,
    /// Whether a new member has the agents' address of a member in the backup. Hosts find no other by themselves.
    pub keeps_address: bool,
    /// The stage of a rotation of CAs that was under way, and whether the members got both sets of CAs.
    pub rotation: Option<(RotationStage, bool)>,
}

/// The parts of a backup, before they are verified and given to the members.
struct Unpacked {
    folder: PathBuf,
    state: Vec<u8>,
    archive: archive::Store,
    events: Store,
    evidence: BTreeSet<Digest>,
}

impl Restore<'_> {
    /// Makes the folder, whole or not at all.
    ///
    /// # Errors
    /// The backup is not whole or not of this cluster, the members are not valid, or a file cannot be written.
    pub fn run(self) -> Result<Restored, Error> {
        refuse_if_there(self.to)?;
        let (lost, key) = (init::load(self.from)?, SealKey::load(&self.from.join("ca"))?);
        // A mistake in the members shows before the long read.
        lost.successor(self.members.clone(), 0)?;
        let prefix = prefix_of(self.to);
        let builder = &mut partial_beside(&prefix);
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
        let partial = builder
            .tempdir_in(folder_of(self.to))
            .map_err(Error::file("create", self.to))?;

        let mut unpacked = Unpacked::new(partial.path())?;
        let (backup, seal) = read(self.file, self.passphrase, |part, parts| {
            unpacked.take(part, parts)
        })?;
        if backup.about.ca_sha256 != key.ca_sha256 {
            return Err(Error::OtherCa {
                folder: self.from.to_owned(),
                cluster: backup.about.cluster,
            });
        }
        if !seal.is_by(&key) {
            return Err(Error::Seal);
        }
        let mut state = State::decode(&std::mem::take(&mut unpacked.state)).map_err(|error| match error {
            SnapshotError::Version { .. } => Error::Newer(backup.about.version.clone()),
            SnapshotError::Damaged(why) => Error::Damaged(why),
        })?;

        let cluster = lost.successor(self.members, state.highest_node().0)?;
        let nodes: Vec<NodeInfo> = cluster.members.iter().map(node_of).collect();
        let keeps_address = state
            .nodes()
            .any(|old| nodes.iter().any(|new| new.agent_endpoint == old.agent_endpoint));
        let holders = |sha256: &Digest| match unpacked.evidence.contains(sha256) {
            true => places_of(sha256, nodes.len()).map(|at| nodes[at].node).collect(),
            false => Vec::new(),
        };
        let interrupted = state.restore(&engine::state::cluster::restore::Restore {
            cluster: cluster.id.parse().expect("a successor's id is a UUID"),
            nodes: &nodes,
            at: self.now,
            holders: &holders,
            backup: backup.checksum,
        })?;

        let made = partial.path().join("cluster");
        unpacked.hand_out(&state, &init::create_successor(&made, self.from, &cluster)?)?;
        let rotation = match state
            .rotation()
            .filter(|rotation| rotation.next_stage().is_some())
        {
            Some(rotation) => Some((
                rotation.stage,
                init::continue_rotation(&made, self.from, &rotation.ca.0)?,
            )),
            None => None,
        };
        sync_folders(&made)?;
        fs::rename(&made, self.to).map_err(Error::file("create", self.to))?;
        sync(folder_of(self.to))?;
        Ok(Restored {
            backup,
            cluster,
            interrupted,
            hosts: state.agents().filter(|agent| agent.revoked.is_none()).count(),
            keeps_address,
            rotation,
        })
    }
}

impl Unpacked {
    fn new(folder: &Path) -> Result<Unpacked, Error> {
        Ok(Unpacked {
            folder: folder.to_owned(),
            state: Vec::new(),
            archive: archive::Store::open(&folder.join(archive::FILE_NAME))?,
            events: Store::open(&folder.join("events"))?,
            evidence: BTreeSet::new(),
        })
    }

    fn take(&mut self, part: Part, parts: &mut Parts) -> Result<(), Error> {
        match part {
            Part::State => self.state = parts.bytes()?,
            Part::Archive(number) => {
                self.archive
                    .import(number, &parts.bytes()?)
                    .map_err(Error::damaged)?;
                self.archive.flush()?;
            }
            Part::Events(_) => {
                for record in Record::decode_all(&parts.bytes()?).map_err(Error::damaged)? {
                    self.events.append(record)?;
                }
                self.events.write_all()?;
            }
            Part::Evidence(sha256) => {
                let path = self.folder.join(sha256.to_string());
                let mut file = File::create(&path).map_err(Error::file("create", &path))?;
                if parts.data(|bytes| file.write_all(bytes).map_err(Error::file("write", &path)))? {
                    file.sync_all().map_err(Error::file("sync", &path))?;
                    self.evidence.insert(sha256);
                }
            }
            Part::About | Part::Contents => unreachable!("`read` keeps these parts"),
        }
        Ok(())
    }

    /// Fills the members' data folders. Each gets the state, the archive and the events, and two get each piece of evidence.
    fn hand_out(self, state: &State, data: &[PathBuf]) -> Result<(), Error> {
        drop(self.archive);
        let first_state = self.folder.join(FIRST_STATE_FILE);
        fs::write(&first_state, state.encode()).map_err(Error::file("write", &first_state))?;
        sync(&first_state)?;
        let events = self.folder.join("events");
        for raft in data.iter().map(|data| data.join("raft")) {
            share(&first_state, &raft.join(FIRST_STATE_FILE))?;
            let archive = raft.join(archive::FILE_NAME);
            fs::copy(self.folder.join(archive::FILE_NAME), &archive)
                .map_err(Error::file("write", &archive))?;
            sync(&archive)?;
            for segment in fs::read_dir(&events).map_err(Error::file("list", &events))? {
                let segment = segment.map_err(Error::file("list", &events))?;
                share(&segment.path(), &raft.join("events").join(segment.file_name()))?;
            }
        }
        for sha256 in &self.evidence {
            for at in places_of(sha256, data.len()) {
                share(
                    &self.folder.join(sha256.to_string()),
                    &evidence_path(&data[at], sha256),
                )?;
            }
        }
        Ok(())
    }
}

/// The positions of the members that hold a piece of evidence, spread by its hash.
fn places_of(sha256: &Digest, members: usize) -> impl Iterator<Item = usize> + use<> {
    let first = usize::from(sha256.0[0]);
    (first..first + members.min(2)).map(move |at| at % members)
}

/// Gives a member a file that never changes. A link takes no room, but not every file system has links.
fn share(from: &Path, to: &Path) -> Result<(), Error> {
    certs::files::make_private_folder(folder_of(to)).map_err(InitError::from)?;
    if fs::hard_link(from, to).is_err() {
        fs::copy(from, to).map_err(Error::file("write", to))?;
        sync(to)?;
    }
    Ok(())
}

fn sync_folders(folder: &Path) -> Result<(), Error> {
    for entry in fs::read_dir(folder).map_err(Error::file("list", folder))? {
        let entry = entry.map_err(Error::file("list", folder))?;
        if entry.file_type().map_err(Error::file("list", folder))?.is_dir() {
            sync_folders(&entry.path())?;
        }
    }
    sync(folder)
}

fn node_of(member: &Member) -> NodeInfo {
    NodeInfo {
        node: NodeId(member.raft_id),
        name: member.name.clone(),
        peer_endpoint: member.endpoint(member.peer_port),
        agent_endpoint: member.endpoint(member.agent_port),
        operator_endpoint: member.endpoint(member.operator_port),
        enroll_endpoint: member.endpoint(member.enroll_port),
    }
}
