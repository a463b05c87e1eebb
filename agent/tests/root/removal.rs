//! Quarantines, cron lines and pauses, on real files and processes, with their inverses.

use std::io::{BufRead as _, BufReader};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Instant;

use agent::context::Environment;
use agent::status::HostStatus;
use host::ActionError;
use rustix::fs::{XattrFlags, getxattr, setxattr};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::mounts::with_own_mounts;
use crate::needs::{Test, require, tests};
use crate::support::{self, Shelf};

pub const TESTS: &[Test] = tests![
    quarantine_and_undo_keep_bytes_and_every_attribute,
    quarantine_takes_a_link_and_not_its_target,
    quarantine_refuses_what_changed_or_is_protected,
    quarantine_loses_nothing_in_a_crash,
    quarantine_refuses_a_file_that_a_program_writes,
    measure_undoes_itself_if_no_coordinator_answers,
    measure_undoes_itself_if_it_locks_people_out,
    pause_freezes_a_process_that_another_one_continues,
    restore_returns_what_release_39196341_quarantined,
    restore_returns_what_release_b814e615_removed,
    restore_waits_for_every_run_and_replaces_nothing,
    traits_leave_and_return_one_by_one,
    trait_returns_only_to_the_same_file,
    move_only_reverses_a_recorded_rename,
    setting_loses_a_line_only_on_request,
    cron_lines_return_in_any_order,
    blocks_of_a_profile_return_in_any_order,
    cron_confirms_no_line_of_a_secret_file,
    protected_user_keeps_the_units_of_their_logins,
    pause_stops_a_tree_and_undo_resumes_it,
    pause_ends_with_its_lease_unless_another_run_holds_it,
    pause_spares_a_listener_unless_it_is_hostile,
];

const IMPLANT: &str = "implant\n";
/// CAP_NET_RAW, permitted and effective.
const CAPABILITY: [u8; 20] = [1, 0, 0, 2, 0, 32, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// A folder of files, and an agent's surroundings.
struct Host {
    folder: tempfile::TempDir,
    shelf: Arc<Shelf>,
    environment: Environment,
}

impl Host {
    fn new() -> Host {
        require(rustix::process::geteuid().is_root(), "root");
        let (folder, shelf) = (tempfile::tempdir().unwrap(), Arc::new(Shelf::default()));
        let mut environment = support::environment(&[], &shelf);
        environment.state_dir = folder.path().join("state");
        let host = Host {
            folder,
            shelf,
            environment,
        };
        host.shell("mkdir -m 700 state; mkdir d; echo implant >d/x");
        host
    }

    fn shell(&self, script: &str) -> String {
        let output = Command::new("sh")
            .args(["-ec", script])
            .current_dir(&self.folder)
            .output()
            .unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn file(&self, name: &str) -> Value {
        json!({"path": self.path(name), "sha256": hex::encode(Sha256::digest(IMPLANT))})
    }

    /// Inverses run as undos.
    fn run_as(&self, run: &str, action: &str, with: &Value) -> Result<Value, ActionError> {
        let mut context = support::context(self.environment.clone(), with.clone());
        context.key.run_id = run.to_owned();
        context.is_undo = catalogue::find(action).unwrap().undoes_another();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.unwrap().block_on(support::run(action, context))
    }

    fn run(&self, action: &str, with: &Value) -> Value {
        self.run_as("run", action, with).unwrap()
    }

    fn refusal(&self, action: &str, with: &Value) -> &'static str {
        let error = self.run_as("run", action, with).unwrap_err();
        assert!(!error.uncertain, "{error}");
        error.code
    }

    /// Whether each measure is in force.
    fn observed(&self) -> Vec<bool> {
        let observed = agent::measures::observe(&self.environment.state_dir, &HostStatus::default());
        assert_eq!(observed.unread, []);
        let all = observed.measures;
        all.iter().map(|measure| measure.is_in_force).collect()
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        // Immutable files would outlive the test. Links and some file systems have no flags, so this may fail.
        let _ = Command::new("chattr")
            .args(["-R", "-f", "-ia"])
            .arg(self.folder.path())
            .status();
    }
}

fn extended(file: &Path, name: &str) -> Vec<u8> {
    let mut value = [0u8; 64];
    let length = getxattr(file, name, &mut value[..]).unwrap();
    value[..length].to_vec()
}

fn quarantine_and_undo_keep_bytes_and_every_attribute() {
    for other_name in ["true", "ln d/x twin"] {
        let host = Host::new();
        let (file, with) = (host.path("d/x"), host.file("d/x"));
        host.shell(&format!(
            "{other_name}; chown 4001:4002 d/x; chmod 6751 d/x; touch -d @1000000000.5 d/x"
        ));
        let has_attributes = setxattr(&file, "user.note", b"\0\xff", XattrFlags::empty()).is_ok();
        require(has_attributes, "extended attributes in the temporary folder");
        setxattr(&file, "security.capability", &CAPABILITY, XattrFlags::empty()).unwrap();
        host.shell("chattr +id d/x; chattr +i d");
        let look = "ls -A d; stat -c '%u %g %a %h %x %y' d/x; lsattr -d d d/x";
        let before = host.shell(look);

        let output = host.run("file.quarantine", &with);
        assert_eq!(
            (&output["evidence"], &output["uid"]),
            (&with["sha256"], &json!(4001))
        );
        assert_eq!(output["other_links"], u64::from(other_name != "true"));
        assert_eq!(host.shelf.taken.lock().unwrap()[0].1, IMPLANT.as_bytes());
        assert_eq!(
            (host.shell("ls -A d"), host.observed()),
            (String::new(), vec![true])
        );

        for _ in 0..2 {
            assert_eq!(host.run("file.restore", &with)["restored"], true);
            assert_eq!(host.shell(look), before, "{other_name}");
        }
        assert_eq!(extended(&file, "user.note"), b"\0\xff");
        assert_eq!(extended(&file, "security.capability"), CAPABILITY);
        assert_eq!(
            host.shell("cat d/x; ls state/quarantine"),
            "implant\ncopy-of-ledger.json\nledger.json\n"
        );
    }
}

fn restore_returns_what_release_39196341_quarantined() {
    const RUN: &str = "01a2c0b2-c538-7255-9c17-ceb5518534d5";
    const FILE: &str = "/srv/cordon-example/hosts/h1/files/implant.dat";
    const SHA256: &str = "fd6d0d2826e514a20494f6b3655681a70be54e6541254c16fa6295aa0cd4f8ca";
    with_own_mounts(|| {
        let mut host = Host::new();
        let packed = include_bytes!("../../../tests/tests/data/released-39196341.tar.zst");
        let unpacked = ruzstd::decoding::StreamingDecoder::new(&packed[..]).unwrap();
        tar::Archive::new(unpacked)
            .unpack(host.path("d/cordon-example"))
            .unwrap();
        rustix::mount::mount_bind(host.path("d"), "/srv").unwrap();
        host.environment.state_dir = "/srv/cordon-example/hosts/h1/state".into();
        assert_eq!(host.observed(), [true]);

        host.run_as(RUN, "file.restore", &json!({"path": FILE, "sha256": SHA256}))
            .unwrap();
        assert_eq!(hex::encode(Sha256::digest(std::fs::read(FILE).unwrap())), SHA256);
        assert_eq!(
            host.shell(&format!("stat -c '%u %a %Y' {FILE}")),
            "0 750 1700000000\n"
        );
        assert!(!host.observed().contains(&true));
    });
}

/// Its ledgers hold a cron line and a setuid bit.
fn restore_returns_what_release_b814e615_removed() {
    with_own_mounts(|| {
        let mut host = Host::new();
        let packed = include_bytes!("../../../tests/tests/data/released-b814e615.tar.zst");
        let unpacked = ruzstd::decoding::StreamingDecoder::new(&packed[..]).unwrap();
        // The logs of the coordinators are large.
        for entry in tar::Archive::new(unpacked).entries().unwrap() {
            let mut entry = entry.unwrap();
            if !entry.path().unwrap().starts_with("./cluster") {
                entry.unpack_in(host.path("d")).unwrap();
            }
        }
        let root = host.path("d/hosts/web-1");
        for folder in ["etc", "opt"] {
            rustix::mount::mount_bind(root.join(folder), Path::new("/").join(folder)).unwrap();
        }
        host.environment.state_dir = root.join("cordon/state");
        assert_eq!(host.observed(), [true, true]);

        let active = std::fs::read(host.path("d/expected/active")).unwrap();
        let active: Vec<Value> = serde_json::from_slice(&active).unwrap();
        for (measure, inverse) in active.iter().zip(["service.enable", "file.restore"]) {
            let run = measure["asked"][0]["run_id"].as_str().unwrap();
            host.run_as(run, inverse, &measure["inverse"]).unwrap();
        }
        let job = std::fs::read_to_string("/etc/cron.d/job").unwrap();
        assert_eq!(job.lines().nth(1), Some("* * * * * root /tmp/.inert"));
        assert_eq!(std::fs::metadata("/opt/tool").unwrap().mode() & 0o7777, 0o4755);
        assert!(!host.observed().contains(&true));
    });
}

fn quarantine_takes_a_link_and_not_its_target() {
    let host = Host::new();
    host.shell("ln -s x d/link; chown -h 4001 d/link; touch -h -d @1000000000 d/link");
    let look = "stat -c '%N %u %y' d/*";
    let before = host.shell(look);
    assert_eq!(host.refusal("file.quarantine", &host.file("d/link")), "changed");
    let with = json!({"path": host.path("d/link"), "target": "x"});
    host.run("file.quarantine", &with);
    assert_eq!(host.shell("ls -A d"), "x\n");
    host.run("file.restore", &with);
    assert_eq!(host.shell(look), before);
}

fn quarantine_refuses_what_changed_or_is_protected() {
    let mut host = Host::new();
    host.shell(
        "echo other >d/other; cp d/x d/a.key; mkfifo d/pipe; mkdir kept home; cp d/x kept; ln -s kept alias",
    );
    host.shell("ln -s ../d home/swapped; chown -h 4001 home home/swapped");
    host.environment.protected.paths = vec![host.path("alias").display().to_string()];
    host.environment.secret_paths = Some(Vec::new());
    let before = host.shell("find d kept home");
    for (name, code) in [
        ("d/other", "changed"),
        ("d/absent", "not_found"),
        ("d/pipe", "not_regular"),
        ("d", "not_regular"),
        ("d/../d/x", "invalid_path"),
        ("d/a.key", "secret"),
        ("home/swapped/x", "symlink"),
        ("kept/x", "protected"),
        ("alias", "protected"),
    ] {
        assert_eq!(host.refusal("file.quarantine", &host.file(name)), code, "{name}");
    }
    with_own_mounts(|| {
        rustix::mount::mount_bind(host.path("d"), "/usr/local").unwrap();
        assert_eq!(
            host.refusal("file.quarantine", &host.file("/usr/local/x")),
            "unsigned"
        );
    });
    host.environment.roots = vec![host.path("home")];
    assert_eq!(
        host.refusal("file.quarantine", &host.file("d/x")),
        "outside_policy"
    );
    assert_eq!(host.shell("find d kept home"), before);
    assert!(host.shelf.taken.lock().unwrap().is_empty() && host.observed().is_empty());
}

/// Each state is made from a finished quarantine, by taking its last steps back.
fn quarantine_loses_nothing_in_a_crash() {
    let temporary = |purpose| {
        format!(
            "d/.cordon-removal-{}.{purpose}",
            hex::encode(&Sha256::digest("x")[..8])
        )
    };
    for crash in [
        "cp -p original d/x".to_owned(),
        format!("cp -p original {}", temporary("old")),
        format!("echo impl >{}", temporary("new")),
        format!("cp -p original {}", temporary("new")),
    ] {
        for is_repeated in [false, true] {
            let host = Host::new();
            host.shell("cp -p d/x original; chattr +i d/x");
            let (look, with) = ("ls -A d; cat d/x; lsattr d/x", host.file("d/x"));
            let before = host.shell(look);
            host.run("file.quarantine", &with);
            host.shell(&crash);
            if is_repeated {
                host.run("file.quarantine", &with);
                host.shell("! grep -r implant d");
            }
            host.run("file.restore", &with);
            assert_eq!(host.shell(look), before, "{crash}");
        }
    }
}

fn quarantine_refuses_a_file_that_a_program_writes() {
    let host = Host::new();
    let writer = std::fs::File::options()
        .append(true)
        .open(host.path("d/x"))
        .unwrap();
    let error = host
        .run_as("run", "file.quarantine", &host.file("d/x"))
        .unwrap_err();
    assert!(
        error.code == "in_use" && error.message.contains("(pid "),
        "{error}"
    );
    assert_eq!(
        (host.shell("cat d/x").as_str(), host.observed()),
        (IMPLANT, Vec::new())
    );
    drop(writer);
    let _reader = std::fs::File::open(host.path("d/x")).unwrap();
    host.run("file.quarantine", &host.file("d/x"));
}

fn measure_undoes_itself_if_no_coordinator_answers() {
    let host = Host::new();
    let mut context = support::context(host.environment.clone(), host.file("d/x"));
    context.timeout = std::time::Duration::from_millis(200);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let error = runtime
        .unwrap()
        .block_on(support::run_confined("file.quarantine", context))
        .unwrap_err();
    assert_eq!((error.code, error.uncertain), ("not_confirmed", false));
    assert_eq!(host.shelf.taken.lock().unwrap().len(), 1, "it was in quarantine");
    assert_eq!(
        (host.shell("cat d/x").as_str(), host.observed()),
        (IMPLANT, Vec::new())
    );
}

fn measure_undoes_itself_if_it_locks_people_out() {
    with_own_mounts(|| {
        let host = Host::new();
        host.shell("mv d/x d/x.so; mkdir d/pam.d");
        let stack = format!("session required {}\n", host.path("d/x.so").display());
        std::fs::write(host.path("d/pam.d/sshd"), stack).unwrap();
        rustix::mount::mount_bind(host.path("d/pam.d"), "/etc/pam.d").unwrap();
        let context = support::context(host.environment.clone(), host.file("d/x.so"));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let error = (runtime
            .unwrap()
            .block_on(support::run_confined("file.quarantine", context)))
        .unwrap_err();
        assert_eq!((error.code, error.uncertain), ("locks_out", false), "{error}");
        assert!(error.message.contains("every `session` of sshd"), "{error}");
        assert_eq!(
            (host.shell("cat d/x.so").as_str(), host.observed()),
            (IMPLANT, Vec::new())
        );
    });
}

fn pause_freezes_a_process_that_another_one_continues() {
    let host = Host::new();
    let mounts = host::mounts::Mounts::read();
    let unified = mounts.all().iter().find(|mount| mount.kind == "cgroup2");
    require(
        unified.is_some_and(|mount| mount.options.starts_with("rw")),
        "a writable cgroup v2",
    );
    // The shell takes the name of tmux. Both processes end when their input closes.
    let script = "printf tmux >/proc/$$/comm; exec 3<&0; cat <&3 & echo $!; wait";
    let piped = Stdio::piped;
    let mut parent = Command::new("sh")
        .args(["-c", script])
        .stdin(piped())
        .stdout(piped())
        .spawn()
        .unwrap();
    let mut lines = std::io::BufRead::lines(std::io::BufReader::new(parent.stdout.take().unwrap()));
    let pid = lines.next().unwrap().unwrap().parse().unwrap();
    let with =
        json!({"processes": [{"pid": pid, "start_ticks": host::process::read(pid).unwrap().start_ticks}]});
    let groups = || host.shell(&format!("cat /proc/{pid}/cgroup"));
    let before = groups();

    host.run("process.pause", &with);
    host.shell(&format!("kill -CONT {pid}"));
    wait::until_blocking("the standstill", || host.observed() == [true]);
    host.run("process.resume", &with);
    assert_eq!(groups(), before);
    assert!(parent.wait().unwrap().success());
}

fn restore_waits_for_every_run_and_replaces_nothing() {
    let host = Host::new();
    host.shell("truncate -s 4M d/x");
    let sha256 = hex::encode(Sha256::digest(std::fs::read(host.path("d/x")).unwrap()));
    let with = json!({"path": host.path("d/x"), "sha256": sha256});
    host.run("file.quarantine", &with);
    assert_eq!(
        host.run_as("second", "file.quarantine", &with).unwrap()["was_quarantined"],
        true
    );
    assert_eq!(
        host.run_as("second", "file.restore", &with).unwrap(),
        json!({"restored": false, "held_by": ["run"]})
    );
    for other in ["echo clean >d/x", "ln -sf ../victim d/x"] {
        host.shell(other);
        assert_eq!(host.refusal("file.restore", &with), "occupied");
    }
    host.shell("test ! -e victim; rm d/x");
    host.run("file.restore", &with);
    let restored = host.path("d/x").metadata().unwrap();
    assert!(
        restored.len() == 4 << 20 && restored.blocks() * 512 < 1 << 20,
        "{restored:?}"
    );
    assert_eq!(host.refusal("file.restore", &host.file("d/never")), "not_found");
}

fn cron_confirms_no_line_of_a_secret_file() {
    let mut host = Host::new();
    host.shell("mkdir -p spool/cron; ln d/x spool/cron/ann");
    host.environment.secret_paths = Some(vec![host.path("d").display().to_string()]);
    with_own_mounts(|| {
        rustix::mount::mount_bind(host.path("spool"), "/var/spool").unwrap();
        for guess in ["implant", "wrong"] {
            let line = json!({"path": "/var/spool/cron/ann", "text": guess});
            assert_eq!(host.refusal("service.disable", &line), "secret");
        }
    });
}

fn protected_user_keeps_the_units_of_their_logins() {
    let mut host = Host::new();
    host.shell("mkdir etc run; echo rescue:x:4001:4001::/:/bin/sh >etc/passwd");
    host.environment.protected_users = vec!["rescue".to_owned()];
    with_own_mounts(|| {
        for folder in ["etc", "run"] {
            rustix::mount::mount_bind(host.path(folder), format!("/{folder}")).unwrap();
        }
        for unit in ["user@4001.service", "user-runtime-dir@4001.service"] {
            assert_eq!(
                host.refusal("service.disable", &json!({"unit": unit})),
                "protected"
            );
        }
    });
}

fn only(host: &Host, which: &str) -> Value {
    let mut with = host.file("d/x");
    with["only"] = which.into();
    with
}

fn traits_leave_and_return_one_by_one() {
    let host = Host::new();
    host.shell("chmod 6757 d/x");
    let is_set = setxattr(
        host.path("d/x"),
        "security.capability",
        &CAPABILITY,
        XattrFlags::empty(),
    )
    .is_ok();
    require(is_set, "extended attributes in the temporary folder");
    let look = "stat -c '%a %y' d/x; lsattr d/x; cat d/x";
    let plain = host.shell(look).replacen("6757", "755", 1);
    let before = host.shell(&format!("chattr +ia d/x; {look}"));
    assert_eq!(host.refusal("file.quarantine", &only(&host, "setuid")), "denied");
    let all = [
        "world_writable",
        "setuid",
        "capabilities",
        "append_only",
        "immutable",
        "setgid",
    ];
    for with in all.map(|which| only(&host, which)) {
        for is_repeated in [false, true] {
            let output = host.run("file.quarantine", &with);
            assert_eq!(output["was_quarantined"], is_repeated);
            assert_eq!(output["evidence"], with["sha256"]);
        }
    }
    assert_eq!((host.shell(look), host.observed()), (plain, vec![true; 6]));
    for which in all.iter().rev().flat_map(|which| [which; 2]) {
        assert_eq!(host.run("file.restore", &only(&host, which))["restored"], true);
    }
    assert_eq!((host.shell(look), host.observed()), (before, vec![]));
    assert_eq!(extended(&host.path("d/x"), "security.capability"), CAPABILITY);
}

fn trait_returns_only_to_the_same_file() {
    for change in ["echo other >d/x", "chgrp 4002 d/x"] {
        let host = Host::new();
        host.shell("chmod 2755 d/x");
        assert_eq!(host.refusal("file.restore", &only(&host, "setuid")), "not_found");
        host.run("file.quarantine", &only(&host, "setgid"));
        host.shell(change);
        assert_eq!(host.refusal("file.restore", &only(&host, "setgid")), "changed");
        assert_eq!(host.shell("stat -c %a d/x"), "755\n");
    }
}

fn move_only_reverses_a_recorded_rename() {
    let host = Host::new();
    let moving = |to: &str, secrets: bool| {
        let mut with = host.file("d/x");
        (with["to"], with["secrets"]) = (json!(host.path(to)), json!(secrets));
        with
    };
    assert_eq!(host.refusal("file.quarantine", &moving("d/home", true)), "denied");

    let now_ms = program::now_ms().cast_signed();
    let [from, to] = ["d/home", "d/x"].map(|name| host.path(name).to_str().unwrap().into());
    let process = recording::Process {
        pid: 7,
        start_ms: now_ms,
        parent: None,
        program: "/usr/bin/mv".into(),
        script: None,
        arguments: "mv home x".into(),
        uid: 0,
        session: None,
        cgroup: "/".into(),
    };
    let rename = recording::Event {
        time_ms: now_ms,
        process: Arc::new(process),
        action: recording::Action::Rename { from, to },
        client: None,
        first_seen_ms: now_ms,
        repeats: 0,
    };
    let folder = host.environment.state_dir.join(recording::FOLDER);
    let mut writer = recording::Writer::open(folder, 16 << 20, now_ms).unwrap();
    writer.add(&rename).unwrap();
    writer.flush(now_ms).unwrap();

    assert_eq!(
        host.refusal("file.quarantine", &moving("d/home", false)),
        "unsigned"
    );
    assert_eq!(
        host.refusal("file.quarantine", &moving("d/other", true)),
        "denied"
    );
    host.shell("chown 4001 d/x");
    assert_eq!(host.refusal("file.quarantine", &moving("d/home", true)), "denied");
    host.shell("chown 0 d/x; echo wrapper >d/home");
    assert_eq!(
        host.refusal("file.quarantine", &moving("d/home", true)),
        "occupied"
    );
    host.shell("rm d/home");
    for is_repeated in [false, true] {
        let output = host.run("file.quarantine", &moving("d/home", true));
        assert_eq!(output["was_quarantined"], is_repeated);
    }
    assert_eq!(
        (host.shell("ls d"), host.observed()),
        ("home\n".to_owned(), vec![true])
    );
    let measures = agent::measures::observe(&host.environment.state_dir, &HostStatus::default()).measures;
    for _ in 0..2 {
        assert_eq!(host.run("file.restore", &measures[0].inverse)["restored"], true);
    }
    assert_eq!((host.shell("ls d"), host.observed()), ("x\n".to_owned(), vec![]));
}

fn setting_loses_a_line_only_on_request() {
    with_own_mounts(|| {
        let host = Host::new();
        let before = host.shell("printf 'a\\nb\\nc\\n' | tee d/hosts d/passwd");
        rustix::mount::mount_bind(host.path("d"), "/etc").unwrap();
        let line = |path, secrets| json!({"path": path, "text": "b", "secrets": secrets});
        assert_eq!(
            host.refusal("service.disable", &line("/etc/hosts", false)),
            "not_a_crontab"
        );
        assert_eq!(
            host.refusal("service.disable", &line("/etc/passwd", true)),
            "protected"
        );
        host.run("service.disable", &line("/etc/hosts", true));
        assert_eq!(host.shell("cat d/hosts"), "a\nc\n");
        let observed = agent::measures::observe(&host.environment.state_dir, &HostStatus::default());
        assert_eq!(observed.unread, []);
        let measures = observed.measures;
        host.run("service.enable", &measures[0].inverse);
        assert_eq!(host.shell("cat d/hosts"), before);
    });
}

fn cron_lines_return_in_any_order() {
    with_own_mounts(|| {
        let host = Host::new();
        rustix::mount::mount_bind(host.path("d"), "/var/spool").unwrap();
        let crontab = "A=1\n* * * * * one\r\n# \u{e9}\n* * * * * two\n* * * * * one\n@reboot three";
        host.shell("mkdir d/cron");
        std::fs::write(host.path("d/cron/ann"), crontab).unwrap();
        host.shell("chown 4001 d/cron/ann; chmod 600 d/cron/ann; chattr +i d/cron/ann");
        let look = "ls -A d/cron; stat -c '%u %a' d/cron/ann; lsattr d/cron/ann; cat d/cron/ann";
        let before = host.shell(look);
        let lines = ["* * * * * two", "* * * * * one", "@reboot three"]
            .map(|text| json!({"path": "/var/spool/cron/ann", "text": text}));
        for order in [[0, 1, 2], [2, 1, 0], [1, 2, 0], [2, 0, 1]] {
            for line in &lines {
                assert_eq!(host.run("service.disable", line)["was_disabled"], false);
            }
            assert_eq!(host.shell("cat d/cron/ann"), "A=1\n# \u{e9}\n");
            assert_eq!(host.observed(), [true; 3]);
            for at in order {
                host.run("service.enable", &lines[at]);
            }
            assert_eq!(host.shell(look), before, "{order:?}");
        }
        host.run("service.disable", &lines[0]);
        host.shell("chattr -i d/cron/ann; printf '\\n* * * * * two\\n' >>d/cron/ann; ln -s ann d/cron/link; chown 4001 d/cron");
        assert_eq!(host.observed(), [false]);
        for (with, code) in [
            (
                json!({"path": "/var/spool/cron/ann", "text": "* * * * * four"}),
                "not_found",
            ),
            (
                json!({"path": "/var/spool/cron/ann", "text": " "}),
                "invalid_parameters",
            ),
            (json!({"path": "/var/spool/cron/link", "text": "A=1"}), "symlink"),
            (
                json!({"path": "/var/spool/cron/../x", "text": "implant"}),
                "invalid_path",
            ),
            (
                json!({"path": host.path("d/x"), "text": "implant"}),
                "not_a_crontab",
            ),
        ] {
            assert_eq!(host.refusal("service.disable", &with), code, "{with}");
        }
    });
}

fn blocks_of_a_profile_return_in_any_order() {
    let host = Host::new();
    let blocks = [
        "if a; then\n  b\nfi\n",
        "if a; then\n\n  c\nfi\n",
        "if d; then\n  b\nfi\n",
    ];
    std::fs::write(host.path("d/.profile"), blocks.concat()).unwrap();
    let with = blocks.map(|text| json!({"path": host.path("d/.profile"), "text": text}));
    for order in [[0, 2], [2, 0]] {
        host.run("service.disable", &with[0]);
        host.run("service.disable", &with[2]);
        assert_eq!(host.shell("cat d/.profile"), blocks[1]);
        assert_eq!(host.observed(), [true; 2]);
        for at in order {
            host.run("service.enable", &with[at]);
        }
        assert_eq!(host.shell("cat d/.profile"), blocks.concat());
    }
}

fn pause_stops_a_tree_and_undo_resumes_it() {
    let mut host = Host::new();
    let mut shell = Command::new("sh");
    let script = shell.args(["-c", "exec 3<&0; cat <&3 & echo $!; wait"]);
    let piped = Stdio::piped;
    // The processes end when their input closes.
    let mut parent = script.stdin(piped()).stdout(piped()).spawn().unwrap();
    let mut line = String::new();
    std::io::BufRead::read_line(
        &mut std::io::BufReader::new(parent.stdout.as_mut().unwrap()),
        &mut line,
    )
    .unwrap();
    let pids = [parent.id() as i32, line.trim().parse().unwrap()];
    let stopped = || pids.map(host::process::is_stopped);
    let named = |pid: i32| json!({"pid": pid, "start_ticks": host::process::read(pid).unwrap().start_ticks});
    let with = json!({"processes": [named(pids[0])]});

    let mut other = named(pids[0]);
    other["exe"] = "/bin/other".into();
    assert_eq!(
        host.refusal("process.pause", &json!({"processes": [other]})),
        "other_program"
    );
    let earlier = json!({"processes": [{"pid": pids[0], "start_ticks": 1}]});
    assert_eq!(
        host.run("process.pause", &earlier)["gone"],
        json!([{"pid": pids[0]}])
    );
    // The test stands for the agent. A wrong start time keeps it running even if the guard is broken.
    let agent = json!({"processes": [{"pid": std::process::id(), "start_ticks": i64::MAX}]});
    assert_eq!(host.refusal("process.pause", &agent), "protected");
    host.environment.protected_users = vec!["root".to_owned()];
    assert_eq!(host.refusal("process.pause", &with), "protected");
    host.environment.protected_users.clear();
    assert_eq!(stopped(), [false; 2]);

    host.run(
        "process.pause",
        &json!({"processes": [named(pids[0])], "with_children": true}),
    );
    host.run_as("second", "process.pause", &with).unwrap();
    assert_eq!((stopped(), host.observed()), ([true; 2], vec![true; 2]));
    assert_eq!(host.run("process.resume", &with)["held_by"], json!(["second"]));
    assert_eq!(stopped(), [true, false]);
    assert_eq!(
        host.run_as("second", "process.resume", &with).unwrap()["restored"],
        true
    );
    assert_eq!((stopped(), host.observed()), ([false; 2], Vec::new()));
    assert!(parent.wait().unwrap().success());
}

/// A shell and its child, which both end when this is dropped. Only the child keeps `socket` open.
struct Tree {
    shell: std::process::Child,
    pids: [i32; 2],
}

impl Tree {
    fn start(socket: Stdio) -> Tree {
        let mut command = Command::new("sh");
        command.args(["-c", "exec 3<&0; cat <&3 & exec 2>&-; echo $!; wait"]);
        let mut shell = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(socket)
            .spawn()
            .unwrap();
        let mut line = String::new();
        BufReader::new(shell.stdout.as_mut().unwrap())
            .read_line(&mut line)
            .unwrap();
        let pids = [shell.id() as i32, line.trim().parse().unwrap()];
        Tree { shell, pids }
    }

    /// The parameters that name the shell, and these others.
    fn with(&self, mut others: Value) -> Value {
        let start_ticks = host::process::read(self.pids[0]).unwrap().start_ticks;
        others["processes"] = json!([{"pid": self.pids[0], "start_ticks": start_ticks}]);
        others
    }

    fn stopped(&self) -> [bool; 2] {
        self.pids.map(host::process::is_stopped)
    }
}

impl Drop for Tree {
    fn drop(&mut self) {
        for pid in self.pids.into_iter().rev().filter_map(Pid::from_raw) {
            kill_process(pid, Signal::KILL).unwrap();
        }
        self.shell.wait().unwrap();
    }
}

fn pause_ends_with_its_lease_unless_another_run_holds_it() {
    let (host, tree) = (Host::new(), Tree::start(Stdio::null()));
    let state_dir = &host.environment.state_dir;
    let measures = || agent::measures::observe(state_dir, &HostStatus::default()).measures;
    let brief = tree.with(json!({"with_children": true, "ttl": "1s"}));
    host.run("process.pause", &brief);
    host.run_as("long", "process.pause", &tree.with(json!({"ttl": "1h"})))
        .unwrap();
    assert_eq!(tree.stopped(), [true; 2]);
    let left = measures()[0].until.unwrap() - Instant::now();
    assert!((3_000..=3_600).contains(&left.as_secs()), "{left:?}");

    // As after a restart of the agent, the ledger is all that the keeper knows.
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.spawn(agent::measures::keep_leases(
        state_dir.clone(),
        HostStatus::default(),
    ));
    wait::until_blocking("the end of the short lease", || measures().len() == 1);
    assert_eq!(tree.stopped(), [true, false]);
    assert_eq!(Vec::from_iter(&measures()[0].runs), ["long"]);

    // A playbook's step is no undo.
    let mut step = support::context(host.environment.clone(), tree.with(json!({"only_own": true})));
    (step.key.run_id, step.is_undo) = ("run".to_owned(), false);
    let resumed = runtime.block_on(support::run("process.resume", step)).unwrap();
    assert_eq!(resumed["held_by"], json!(["long"]));

    host.run_as("long", "process.pause", &tree.with(json!({})))
        .unwrap();
    assert_eq!(measures()[0].until, None);
    host.run_as("long", "process.pause", &brief).unwrap();
    wait::until_blocking("the end of the last lease", || measures().is_empty());
    assert_eq!(tree.stopped(), [false; 2]);
}

fn pause_spares_a_listener_unless_it_is_hostile() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let (host, tree) = (
        Host::new(),
        Tree::start(std::os::fd::OwnedFd::from(listener).into()),
    );
    let mut with = tree.with(json!({"with_children": true, "spare_listeners": true}));
    let spared = &host.run("process.pause", &with)["spared"];
    assert_eq!(
        (&spared[0]["pid"], &spared[0]["port"]),
        (&json!(tree.pids[1]), &json!(port))
    );
    assert_eq!((tree.stopped(), host.observed()), ([true, false], vec![true]));

    with["hostile"] = json!([tree.pids[0]]);
    assert_eq!(host.run("process.pause", &with)["spared"], json!([]));
    assert_eq!(tree.stopped(), [true; 2]);
    // Older coordinators refuse an output that has this field.
    assert_eq!(
        host.run("process.pause", &tree.with(json!({}))).get("spared"),
        None
    );
}
