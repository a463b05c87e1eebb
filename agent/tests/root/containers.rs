//! Tables, searches and collections in a container: a shell with a root of its own, in a control group as Docker's.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use host::ActionError;
use rustix::mount::{MountFlags, UnmountFlags, mount, unmount};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::mounts::with_own_mounts;
use crate::needs::{Test, tests, unmet};
use crate::support::{Shelf, context, environment, run_confined};
use crate::tables::{Shell, ask, lines, rows};

pub const TESTS: &[Test] = tests![
    containers_are_listed_with_their_image_and_processes,
    containers_are_entered_by_path_and_no_link_leads_out,
    containers_are_hunted_in_or_named_as_a_gap,
    containers_are_collected_on_request_or_named_as_skipped,
    containers_have_their_logs_scanned_or_named_as_skipped,
    containers_with_the_same_file_each_get_theirs_back,
];

struct Container {
    shell: Option<Shell>,
    groups: tempfile::TempDir,
    id: String,
    /// As actions name it.
    root: String,
}

impl Container {
    fn group(&self) -> PathBuf {
        self.groups.path().join(format!("docker-{}.scope", self.id))
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        drop(self.shell.take());
        let removed = std::fs::remove_dir(self.group());
        unmount(self.groups.path(), UnmountFlags::DETACH).expect("unmounts");
        removed.expect("the control group is removed");
    }
}

/// Runs `test` beside a container that is called `web`.
fn with_container(test: impl FnOnce(&Container) + Send) {
    with_own_mounts(|| {
        let (disk, groups) = (
            tempfile::tempdir().expect("a folder"),
            tempfile::tempdir().expect("a folder"),
        );
        let id = hex::encode(Sha256::digest(disk.path().as_os_str().as_encoded_bytes()));
        let write = |path: PathBuf, content: &str| {
            std::fs::create_dir_all(path.parent().expect("a folder")).expect("made");
            std::fs::write(path, content).expect("written");
        };
        for hidden in ["/var/lib", "/var/log"] {
            mount("tmpfs", hidden, "tmpfs", MountFlags::empty(), None).expect("mounts");
        }
        let state = json!({"Name": "/web", "Config": {"Image": "nginx:1.27"}});
        write(
            format!("/var/lib/docker/containers/{id}/config.v2.json").into(),
            &state.to_string(),
        );
        write("/var/lib/only-on-host".into(), "host");
        let secret = Path::new("/var/lib/k0s/kubelet/pods/1/volumes/kubernetes.io~secret/db");
        std::fs::create_dir_all(secret).expect("made");
        mount("tmpfs", secret, "tmpfs", MountFlags::empty(), None).expect("mounts");
        write(secret.join("password"), "secret");
        write(disk.path().join("srv/dropped-in-container.elf"), "inside");
        write(disk.path().join("etc/shadow"), "secret");
        write(disk.path().join("var/log/app.log"), "from 203.0.113.9\n");
        std::os::unix::fs::symlink("/var/lib", disk.path().join("srv/out")).expect("linked");

        let mut command = Command::new("unshare");
        command
            .args(["-m", "sh"])
            .env("DISK", disk.path())
            .env("SECRET", secret)
            .stdin(Stdio::piped());
        let script = "mount --bind $DISK $DISK && cd $DISK && mkdir old data && mount -t tmpfs volume data \
            && mkdir etc/db && mount --bind $SECRET etc/db \
            && echo volume >data/kept.elf && PATH=$PATH:/sbin:/usr/sbin pivot_root . old";
        let shell = Shell::start(&mut command, script);
        // The container must not see the host's file systems.
        let detach = std::thread::scope(|scope| {
            let detach = || {
                #[expect(deprecated, reason = "no other thread relies on what this one shares no more")]
                rustix::thread::unshare(rustix::thread::UnshareFlags::FS)?;
                let namespace = std::fs::File::open(format!("/proc/{}/ns/mnt", shell.0.id())).expect("opens");
                rustix::thread::move_into_link_name_space(std::os::fd::AsFd::as_fd(&namespace), None)?;
                unmount("/old", UnmountFlags::DETACH)
            };
            scope.spawn(detach).join()
        });
        detach.expect("does not panic").expect("detaches");

        if let Err(error) = mount("none", groups.path(), "cgroup2", MountFlags::empty(), None) {
            unmet(format!("control groups: {error}"));
        }
        let pid = shell.0.id();
        let container = Container {
            shell: Some(shell),
            groups,
            root: format!("/proc/containers/{}", &id[..12]),
            id,
        };
        std::fs::create_dir(container.group()).expect("made");
        std::fs::write(container.group().join("cgroup.procs"), pid.to_string()).expect("moved");
        test(&container);
    });
}

fn act(action: &str, policy: &[&Path], shelf: &Arc<Shelf>, parameters: Value) -> Result<Value, ActionError> {
    let mut environment = environment(policy, shelf);
    environment.secret_paths = Some(Vec::new());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime
        .expect("a runtime")
        .block_on(run_confined(action, context(environment, parameters)))
}

fn items<'a>(output: &'a Value, list: &str) -> &'a [Value] {
    output[list].as_array().expect("a list")
}

fn containers_are_listed_with_their_image_and_processes() {
    with_container(|container| {
        let pid = container.shell.as_ref().expect("runs").0.id();
        let found = rows("containers", json!({"id": [container.id]}));
        let expected = format!("docker web nginx:1.27 {pid} 1 {}", container.root);
        assert_eq!(
            lines(&found, "runtime name image pid processes root"),
            [expected].into()
        );

        for name in ["web", &container.id[..8], &container.id] {
            let output = ask(|_| {}, json!({"table": "processes", "container": name}));
            let expected = format!("{pid} {}", &container.id[..12]);
            assert_eq!(lines(items(&output, "rows"), "pid container"), [expected].into());
        }
        let output = ask(|_| {}, json!({"table": "mounts", "container": "web"}));
        assert_eq!(
            lines(items(&output, "rows"), "path"),
            ["/", "/data", "/etc/db"].map(str::to_owned).into()
        );

        let (shelf, query) = (
            Arc::default(),
            |name: &str| json!({"table": "mounts", "container": name}),
        );
        for (policy, name, code) in [("/", "no-such", "not_found"), ("/home", "web", "outside_policy")] {
            let error = act("host.query", &[Path::new(policy)], &shelf, query(name)).expect_err("incomplete");
            assert_eq!(error.code, "incomplete");
            assert_eq!(
                error.output["gaps"],
                json!([{"path": format!("/proc/containers/{name}"), "code": code}])
            );
        }
    });
}

fn containers_are_entered_by_path_and_no_link_leads_out() {
    with_container(|container| {
        let (shelf, root) = (Arc::<Shelf>::default(), &container.root);
        let everywhere = json!({"roots": ["/proc/containers/*/srv"], "globs": ["*.elf"], "missing": "allow"});
        let found = act("file.find", &[], &shelf, everywhere).expect("finds");
        let dropped = format!("{root}/srv/dropped-in-container.elf");
        assert!(
            lines(items(&found, "matches"), "path").contains(&dropped),
            "{found}"
        );

        let listed = ask(
            |_| {},
            json!({"table": "files", "paths": ["/proc/containers/*/srv"], "missing": "allow"}),
        );
        assert!(
            lines(items(&listed, "rows"), "path").contains(&dropped),
            "{listed}"
        );

        let others = [
            "srv/out/only-on-host",
            "var/lib/only-on-host",
            "etc/shadow",
            "etc/db/password",
        ];
        let mut paths = others.map(|path| format!("/proc/containers/web/{path}")).to_vec();
        paths.push(dropped.clone());
        let wanted = json!({"paths": paths, "max_bytes": 100, "missing": "allow"});
        let output = act("file.collect", &[], &shelf, wanted.clone()).expect("collects");
        assert_eq!(
            *shelf.taken.lock().expect("not poisoned"),
            [(dropped.into_bytes(), b"inside".to_vec())]
        );
        let codes = ["not_found", "secret", "symlink"].map(str::to_owned);
        assert_eq!(lines(items(&output, "skipped"), "code"), codes.into());

        let output = act("file.collect", &[Path::new("/srv")], &shelf, wanted).expect("answers");
        assert_eq!(
            lines(items(&output, "skipped"), "code"),
            ["outside_policy".to_owned()].into()
        );
    });
}

fn containers_are_hunted_in_or_named_as_a_gap() {
    with_container(|container| {
        let mut list = indicators::List::default();
        list.read(b"203.0.113.9\n/srv/dropped-in-container.elf\n", &[])
            .expect("a list");
        let (set, shelf) = (list.encode().expect("a set"), Arc::<Shelf>::default());
        let name = format!("sha256:{}", hex::encode(Sha256::digest(&set)));
        shelf.named.lock().expect("not poisoned").push(set);
        let hunt = json!({"indicators": name, "search": ["files", "logs"], "missing": "allow"});
        let root = &container.root;

        let output = act("scan.indicators", &[], &shelf, hunt.clone()).expect("searches");
        let found = lines(items(&output, "matches"), "found_in path");
        assert!(
            found.contains(&format!("file {root}/srv/dropped-in-container.elf")),
            "{output}"
        );
        assert!(found.contains(&format!("log {root}/var/log/app.log")), "{output}");
        assert!(items(&output, "roots").contains(&json!(root)), "{output}");

        let output = act("scan.indicators", &[Path::new("/var")], &shelf, hunt).expect("searches");
        assert_eq!(
            (&output["found"], &output["complete"]),
            (&json!(0), &json!(false))
        );
        assert!(lines(items(&output, "skipped"), "path code").contains(&format!("{root} outside_policy")));
    });
}

fn containers_are_collected_on_request_or_named_as_skipped() {
    with_container(|container| {
        let (shelf, root) = (Arc::default(), &container.root);
        let (srv, volume) = (format!("{root}/srv"), format!("{root}/data"));
        let wanted = json!({"files": ["*.elf"], "max_bytes": 100});
        let output = act("host.collect", &[Path::new("/var/log")], &shelf, wanted.clone()).expect("answers");
        let skipped = lines(items(&output, "skipped"), "path code");
        assert!(
            skipped.contains(&format!("{root} container_not_entered")),
            "{output}"
        );

        let mut entering = wanted;
        entering["containers"] = true.into();
        let output =
            act("host.collect", &[Path::new("/var/log")], &shelf, entering.clone()).expect("answers");
        let skipped = lines(items(&output, "skipped"), "path code");
        assert!(skipped.contains(&format!("{root} outside_policy")), "{output}");

        let output = act("host.collect", &[Path::new(root)], &shelf, entering).expect("collects");
        let expected = [
            format!("{srv}/dropped-in-container.elf"),
            format!("{volume}/kept.elf"),
        ];
        assert_eq!(lines(items(&output, "files"), "path"), expected.into());
        assert!(
            !lines(items(&output, "skipped"), "path").contains(&volume),
            "{output}"
        );
    });
}

fn containers_have_their_logs_scanned_or_named_as_skipped() {
    with_container(|container| {
        let (shelf, root) = (Arc::<Shelf>::default(), &container.root);
        let rule = "title: A\nlogsource: {product: linux}\ndetection: {a: [203.0.113.9], condition: a}\n";
        std::fs::write("/var/log/own.log", "a line\n").expect("written");
        let mut wanted = json!({"sigma": shelf.publish(rule), "max_cpu": "100%", "within": "1m"});
        let output = act("host.scan", &[], &shelf, wanted.clone()).expect("scans");
        let skipped = lines(items(&output, "skipped"), "path code");
        assert!(
            skipped.contains(&format!("{root} container_not_entered")),
            "{output}"
        );

        wanted["containers"] = true.into();
        let output = act("host.scan", &[], &shelf, wanted).expect("scans");
        let found = lines(items(&output, "matches"), "path");
        assert!(found.contains(&format!("{root}/var/log/app.log")), "{output}");
    });
}

fn containers_with_the_same_file_each_get_theirs_back() {
    with_container(|one| {
        with_container(|two| {
            let state = tempfile::tempdir().expect("a folder");
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()
                .expect("a runtime");
            let mut environment = environment(&[], &Arc::default());
            environment.state_dir = state.path().to_owned();
            for (action, exists) in [("file.quarantine", false), ("file.restore", true)] {
                for container in [one, two] {
                    let path = format!("{}/data/kept.elf", container.root);
                    let with = json!({"path": path, "sha256": hex::encode(Sha256::digest("volume\n"))});
                    runtime
                        .block_on(crate::support::run(action, context(environment.clone(), with)))
                        .expect(action);
                    assert_eq!(
                        host::confined::Fence::new(&[]).open_file(path.as_ref()).is_ok(),
                        exists
                    );
                }
            }
        });
    });
}
