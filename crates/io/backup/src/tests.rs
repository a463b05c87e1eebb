mod lifetime;

use std::fs;
use std::io::{self, Read, Write as _};
use std::path::PathBuf;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use engine::command::{Kept, NodeInfo, RetentionCommand, RotationCommand, RotationStage, SubmittedEvidence};
use engine::id::{Digest, NodeId};
use engine::{Actor, Command, Envelope, Reply, State, Timestamp};
use eventstore::{Retention, Store};
use sha2::{Digest as _, Sha256};

use crate::container::Writer;
use crate::encryption::{decrypt, encrypt};
use crate::{Error, NewFile, Passphrase, Restore, Restored, SealKey, Source, Summary, evidence_path};

/// A folder with a cluster's CAs.
struct Desk(tempfile::TempDir);

impl Desk {
    fn new() -> Desk {
        let desk = Desk(tempfile::tempdir().unwrap());
        let members = ["c1=127.0.0.1", "c2=127.0.0.2", "c3=127.0.0.3"].map(|text| text.parse().unwrap());
        certs::init::create(&desk.path("old"), "cordon.test", members.into(), "alice").unwrap();
        desk
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn key(&self) -> SealKey {
        SealKey::load(&self.path("old/ca")).unwrap()
    }

    fn passphrase(&self, text: &str) -> Passphrase {
        fs::write(self.path("passphrase"), text).unwrap();
        Passphrase::read(&self.path("passphrase")).unwrap()
    }

    /// A backup with the evidence `good`, whose copy on node 1 is damaged, and `lost`, which no node has.
    fn back_up(&self, passphrase: Option<Passphrase>) -> (Summary, Vec<u8>) {
        self.back_up_state(state(), passphrase)
    }

    fn back_up_state(&self, state: State, passphrase: Option<Passphrase>) -> (Summary, Vec<u8>) {
        let open_copy = |sha256: &Digest, _, node: NodeId| -> io::Result<Box<dyn Read>> {
            match (*sha256 == digest("good"), node.0) {
                (true, 1) => Ok(Box::new(&b"evil"[..])),
                (true, _) => Ok(Box::new(&b"good"[..])),
                (false, _) => Err(io::ErrorKind::NotFound.into()),
            }
        };
        let source = Source {
            node: NodeId(1),
            name: "c1",
            version: "test",
            state,
            archive: &archive::Store::open(&self.path("archive")).unwrap(),
            events: &Store::open(&self.path("events")).unwrap(),
            retention: Retention {
                since_ms: 0,
                size_bytes_max: 1 << 30,
            },
            open_copy: &open_copy,
            key: &self.key(),
        };
        let mut file = NewFile::create(&self.path("backup"), passphrase).unwrap();
        source.write(&mut file).unwrap();
        (file.finish().unwrap(), fs::read(self.path("backup")).unwrap())
    }

    /// After an error, nothing is left of the new folder.
    fn restore(&self, bytes: &[u8], passphrase: Option<&Passphrase>) -> Result<Restored, Error> {
        fs::write(self.path("given"), bytes).unwrap();
        let files = || fs::read_dir(self.0.path()).unwrap().count();
        let before = files();
        let restored = Restore {
            file: &self.path("given"),
            passphrase,
            from: &self.path("old"),
            to: &self.path("new"),
            members: Vec::new(),
            now: Timestamp(2_000_000),
        }
        .run();
        assert_eq!(files(), before + usize::from(restored.is_ok()));
        restored
    }
}

fn digest(text: &str) -> Digest {
    Digest(Sha256::digest(text).into())
}

fn member() -> NodeInfo {
    NodeInfo {
        node: NodeId(8),
        name: "c1".into(),
        peer_endpoint: "127.0.0.1:7402".into(),
        agent_endpoint: "127.0.0.1:7401".into(),
        operator_endpoint: "127.0.0.1:7400".into(),
        enroll_endpoint: "127.0.0.1:7403".into(),
    }
}

fn submission(text: &str) -> Command {
    Command::SubmitEvidence(Box::new(SubmittedEvidence {
        stored_at: None,
        sha256: digest(text),
        size_bytes: 4,
        operator: "alice".into(),
        submission: "files".into(),
        media: "text/plain".into(),
        file: text.into(),
        nodes: vec![NodeId(1), NodeId(2)],
        received_at: Timestamp(1),
    }))
}

fn state() -> State {
    let bootstrap = Command::Bootstrap {
        cluster: uuid::Uuid::from_u128(1),
        trust_domain: "cordon.test".into(),
        nodes: vec![member()],
        admin: None,
        policy: None,
    };
    let evidence = ["good", "lost"].map(submission);
    let mut state = State::default();
    for (index, command) in (1..).zip([bootstrap].into_iter().chain(evidence)) {
        let envelope = Envelope {
            request: None,
            actor: Actor::Node(NodeId(1)),
            command,
        };
        assert_eq!(
            state.apply(index, Timestamp(1_000_000), &envelope).reply,
            Reply::Done
        );
    }
    state
}

#[test]
fn backup_takes_a_good_copy_and_names_what_is_lost() {
    let desk = Desk::new();
    let (summary, bytes) = desk.back_up(None);
    let contents = &summary.contents;
    assert_eq!(
        (contents.evidence, &contents.evidence_missing[..]),
        (1, &[digest("lost")][..])
    );
    assert!(contents.gaps()[0].contains("lacks 1 of 2 pieces"));

    let restored = desk.restore(&bytes, None).unwrap();
    assert_eq!(restored.backup, summary);
    assert!(restored.keeps_address);
    let data = |name: &str| desk.path(&format!("new/coordinators/{name}/data"));
    let state = State::decode(&fs::read(data("c2").join("raft/restored.state")).unwrap()).unwrap();
    let ids: Vec<u64> = state.nodes().map(|node| node.node.0).collect();
    assert_eq!(
        ids,
        [9, 10, 11],
        "above the ids in the backup, which the old folder does not know"
    );
    for (sha256, _, holders) in state.held() {
        assert_eq!(holders.len(), if *sha256 == digest("good") { 2 } else { 0 });
        for node in state.nodes() {
            let copy = fs::read_to_string(evidence_path(&data(&node.name), sha256)).ok();
            assert_eq!(copy.as_deref(), holders.contains(&node.node).then_some("good"));
        }
    }
    assert!(matches!(
        NewFile::create(&desk.path("backup"), None),
        Err(Error::Exists(_))
    ));
}

#[test]
fn restore_keeps_what_is_in_the_bucket_and_what_was_deleted() {
    let (desk, mut state) = (Desk::new(), state());
    let (deleted, moved, at) = (digest("good"), digest("lost"), Timestamp(1_000_000));
    let delete = RetentionCommand::Delete {
        of: Kept::File(deleted),
        reason: "private".into(),
    };
    for (actor, command) in [
        (
            Actor::Node(NodeId(8)),
            RetentionCommand::Moved {
                files: vec![moved],
                stored_by: at,
            },
        ),
        (Actor::Operator("alice".into()), delete),
    ] {
        let command = Command::Retention(Box::new(command));
        let envelope = Envelope {
            request: None,
            actor,
            command,
        };
        assert_eq!(
            state.apply(state.applied_index() + 1, at, &envelope).reply,
            Reply::Done
        );
    }
    // No holder has removed its copy yet.
    let (summary, bytes) = desk.back_up_state(state, None);
    let contents = &summary.contents;
    assert_eq!((contents.evidence, contents.evidence_in_bucket), (0, 1));
    assert_eq!(contents.evidence_missing, []);

    desk.restore(&bytes, None).unwrap();
    let data = |name: &str| desk.path(&format!("new/coordinators/{name}/data"));
    let state = State::decode(&fs::read(data("c1").join("raft/restored.state")).unwrap()).unwrap();
    assert_eq!(Vec::from_iter(state.held()), [(&moved, 4, &[NodeId::BUCKET][..])]);
    assert_eq!(state.deletion_of(&deleted).unwrap().by.as_deref(), Some("alice"));
    assert_eq!(Vec::from_iter(state.removals_owed()), [(NodeId::BUCKET, 1)]);
    assert!(
        state
            .nodes()
            .all(|node| !evidence_path(&data(&node.name), &deleted).exists())
    );
}

#[test]
fn backup_has_no_private_key() {
    let desk = Desk::new();
    let (_, bytes) = desk.back_up(None);
    let has = |part: &[u8]| bytes.windows(part.len()).any(|window| window == part);
    let (mut left, mut keys) = (vec![desk.path("old")], 0);
    while let Some(path) = left.pop() {
        if path.is_dir() {
            left.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else if let Some((_, rest)) = fs::read_to_string(&path).unwrap().split_once("PRIVATE KEY-----") {
            let base64: String = rest.lines().take_while(|line| !line.starts_with('-')).collect();
            assert!(
                !has(&BASE64_STANDARD.decode(base64).unwrap()),
                "{}",
                path.display()
            );
            keys += 1;
        }
    }
    assert!(keys > 0 && has(b"good") && !has(b"PRIVATE KEY"));
}

#[test]
fn reading_refuses_every_changed_byte_and_every_cut() {
    for is_encrypted in [false, true] {
        let desk = Desk::new();
        let passphrase = || is_encrypted.then(|| desk.passphrase("correct horse"));
        let ((_, bytes), passphrase, key) = (desk.back_up(passphrase()), passphrase(), desk.key());
        let is_accepted = |bytes: &[u8]| {
            fs::write(desk.path("given"), bytes).unwrap();
            let skip = |_, parts: &mut crate::read::Parts| parts.data(|_| Ok(())).map(drop);
            crate::read::read(&desk.path("given"), passphrase.as_ref(), skip)
                .is_ok_and(|(_, seal)| seal.is_by(&key))
        };
        assert!(is_accepted(&bytes));
        assert!(!is_accepted(&[&bytes[..], b"\0"].concat()));
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert!(!is_accepted(&changed) && !is_accepted(&bytes[..at]), "byte {at}");
        }
    }
}

#[test]
fn restore_says_why_it_refuses_and_leaves_nothing() {
    let desk = Desk::new();
    let (_, bytes) = desk.back_up(None);
    let refusal = |bytes: &[u8]| desk.restore(bytes, None).unwrap_err();
    assert!(matches!(refusal(b"a text"), Error::NotABackup));
    assert!(matches!(refusal(b""), Error::Cut));
    assert!(matches!(refusal(&bytes[..bytes.len() - 1]), Error::Cut));
    let mut changed = bytes.clone();
    changed[40] ^= 1;
    assert!(matches!(refusal(&changed), Error::Damaged(_)));

    // Whoever changes a backup can correct its checksum, but not its seal.
    let end = changed.len() - 64;
    let at = changed.windows(6).position(|word| word == b"\"test\"").unwrap();
    (changed[40], changed[at + 1]) = (bytes[40], b'b');
    let checksum = Sha256::digest(&changed[..end]);
    changed[end..end + 32].copy_from_slice(&checksum);
    assert!(matches!(refusal(&changed), Error::Seal));
    assert!(matches!(
        refusal(&Desk::new().back_up(None).1),
        Error::OtherCa { .. }
    ));

    let mut newer = Vec::new();
    let mut writer = Writer::new(&mut newer).unwrap();
    writer.part("future/1", b"runs").unwrap();
    writer.seal(&desk.key()).unwrap();
    assert!(matches!(refusal(&newer), Error::Newer(what) if what.contains("future/1")));
}

#[test]
fn restore_needs_the_right_passphrase() {
    let desk = Desk::new();
    let (_, bytes) = desk.back_up(Some(desk.passphrase("correct horse")));
    assert!(!bytes.windows(5).any(|word| word == b"alice"));
    let with = |text: &str| desk.restore(&bytes, Some(&desk.passphrase(text)));
    assert!(matches!(desk.restore(&bytes, None), Err(Error::NeedsPassphrase)));
    assert!(matches!(with("wrong horse"), Err(Error::WrongPassphrase)));
    let for_key = b"age-encryption.org/v1\n-> X25519 abc\n";
    assert!(matches!(
        desk.restore(for_key, Some(&desk.passphrase("x"))),
        Err(Error::ForKey)
    ));
    with("\u{feff}correct horse\r\nanother line").unwrap();

    fs::write(desk.path("empty"), "\n").unwrap();
    assert!(matches!(
        Passphrase::read(&desk.path("empty")),
        Err(Error::Passphrase(_))
    ));
}

#[test]
fn new_file_leaves_nothing_of_a_stream_that_ends_early() {
    let folder = tempfile::tempdir().unwrap();
    let mut file = NewFile::create(&folder.path().join("backup"), None).unwrap();
    file.write_all(b"CORDONBK").unwrap();
    assert!(matches!(file.finish(), Err(Error::Cut)));
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
}

#[test]
fn age_keeps_every_length_and_notices_a_cut_between_chunks() {
    let passphrase = Desk::new().passphrase("correct horse");
    let decrypt = |bytes: &[u8]| {
        let mut plain = Vec::new();
        decrypt(bytes, &passphrase)
            .unwrap()
            .read_to_end(&mut plain)
            .map(|_| plain)
    };
    for length in [0, 1, 65_535, 65_536, 65_537, 131_072] {
        let plain: Vec<u8> = (0..length).map(|at: u32| (at % 251) as u8).collect();
        let mut encryptor = encrypt(Vec::new(), &passphrase).unwrap();
        encryptor.write_all(&plain).unwrap();
        let sealed = encryptor.finish().unwrap();
        assert_eq!(decrypt(&sealed).unwrap(), plain);
        if length == 131_072 {
            assert!(decrypt(&sealed[..sealed.len() - 65_552]).is_err());
        }
    }
}

#[test]
fn age_names_a_header_that_is_cut_endless_or_too_costly() {
    let passphrase = Desk::new().passphrase("correct horse");
    let sealed = encrypt(Vec::new(), &passphrase).unwrap().finish().unwrap();
    let refusal = |input: &mut dyn Read| decrypt(io::BufReader::new(input), &passphrase).err();
    for length in [25, 40, 100, 155] {
        assert!(
            matches!(refusal(&mut &sealed[..length]), Some(Error::Cut)),
            "{length}"
        );
    }
    let mut endless = sealed[..40].chain(io::repeat(b'A'));
    assert!(matches!(refusal(&mut endless), Some(Error::Damaged(_))));
    let at = sealed.windows(3).position(|word| word == b" 4\n").unwrap();
    let costly = [&sealed[..at], b" 21", &sealed[at + 2..]].concat();
    assert!(matches!(refusal(&mut &costly[..]), Some(Error::Damaged(_))));
}

#[test]
fn age_reads_a_file_of_the_age_command() {
    // From `age --passphrase`, version 1.1.1.
    let sealed = BASE64_STANDARD.decode(concat!(
        "YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IHNjcnlwdCByOUEwSExocnM0NDBsZERXblJLTHJ3IDE4CmxpZlpYUTlT",
        "aE84Z3dDNjhuZXJxSW9nQzVRYjVRK01ueVhEYUZVa2w4Sm8KLS0tIEREVmExNTVyaElBMERERzVubkRKRWREVjdy",
        "TGI2M0M5SmpRZDVWalFQMDgKciPYa0pqA/Cy1PjW4g3AdDJdnOMSkv352cUoA9X649Tsg9CnVyp3V/IucQHNXLg=",
    ));
    let (sealed, mut plain) = (sealed.unwrap(), String::new());
    let mut decryptor = decrypt(&sealed[..], &Desk::new().passphrase("correct horse")).unwrap();
    decryptor.read_to_string(&mut plain).unwrap();
    assert_eq!(plain, "written by age\n");
}

#[test]
fn restore_continues_a_rotation_with_both_sets_of_cas_until_it_is_retired() {
    use RotationStage::{Active, Prepared, Retired};
    for (stage, other) in [
        (Prepared, Some("issuers.next")),
        (Active, Some("issuers.old")),
        (Retired, None),
    ] {
        let (desk, mut state) = (Desk::new(), state());
        let ca = Digest(certs::init::create_next_cas(&desk.path("old")).unwrap().1);
        let prepare = RotationCommand::Prepare {
            ca,
            host_root: String::new(),
        };
        let later = [Active, Retired].into_iter().filter(|to| *to <= stage);
        for command in [prepare]
            .into_iter()
            .chain(later.map(|to| RotationCommand::Advance {
                ca,
                to,
                left_behind: 0,
            }))
        {
            let envelope = Envelope {
                request: None,
                actor: Actor::Leader,
                command: Command::Rotation(command.into()),
            };
            state.apply(state.applied_index() + 1, state.now(), &envelope);
        }
        if stage != Prepared {
            certs::init::adopt_next_cas(&desk.path("old")).unwrap();
        }
        let restored = desk.restore(&desk.back_up_state(state, None).1, None).unwrap();
        assert_eq!(restored.rotation, other.map(|_| (stage, true)));
        let home = desk.path("new/coordinators/c2");
        let roots = certs::Roots::load(&home.join("roots/agent.pem")).unwrap();
        assert_eq!(roots.pins().len(), 1 + other.iter().len());
        assert!(other.is_none_or(|name| home.join(name).join("agent.key").exists()));
    }
}
