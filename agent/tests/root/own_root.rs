//! The real agent on a host of its own: a new root folder and network, with a coordinator that does as it is told.

use std::process::Stdio;

use proto::v1;
use proto::v1::coordinator_message::Body;
use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use rustix::thread::UnshareFlags;
use serde_json::Value;
use tokio::process::{Child, Command};
use tokio::sync::mpsc::Sender;

use crate::common::{Authorities, Node, Store, tell};
use crate::mounts::with_own_mounts;
use crate::needs::require;

/// Only the machine's programs are shared, and they are read-only.
const ROOT: &str = r#"mount -t tmpfs -o mode=755 none $ROOT; cd $ROOT; ip link set lo up
    mkdir -p etc/cordon proc dev run tmp; mkdir -m 700 state; touch dev/null cordon-agent
    for name in usr bin sbin lib lib64; do
        if [ -L /$name ]; then cp -P /$name .
        elif [ -d /$name ]; then mkdir $name; mount -o bind,ro /$name $name; fi
    done
    mount --rbind /proc proc; mount --bind /dev/null dev/null; mount -o bind,ro "$AGENT" cordon-agent
    echo 'root:x:0:0::/root:/bin/sh' >etc/passwd; echo 'root:*:19000::::::' >etc/shadow; echo root:x:0: >etc/group"#;

pub struct Host {
    pub node: Node,
    agent: Child,
    say: Sender<v1::CoordinatorMessage>,
    orders: u32,
}

/// Runs `test` on a thread that sees only that host.
pub fn with_host(test: impl AsyncFnOnce(&mut Host) + Send) {
    let is_installed = |program| std::process::Command::new(program).arg("--help").output().is_ok();
    require(
        ["nft", "ip", "usermod"].into_iter().all(is_installed),
        "root, and nft, ip and usermod on PATH",
    );
    let root = tempfile::tempdir().unwrap();
    with_own_mounts(|| {
        #[expect(
            deprecated,
            reason = "only the flags for files and file systems make it unsafe"
        )]
        rustix::thread::unshare(UnshareFlags::NEWNET).unwrap();
        let program = env!("CARGO_BIN_EXE_cordon-agent");
        shell(&format!(
            "ROOT='{}' AGENT='{program}'; {ROOT}",
            root.path().display()
        ));
        rustix::process::chroot(root.path()).unwrap();
        rustix::process::chdir("/").unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.unwrap().block_on(async {
            let authorities = Authorities::new();
            authorities.enrol("/state".as_ref());
            let mut node = Node::start(&authorities, &Store::default()).await;
            configure(&[node.addr.to_string()]);
            let agent = start();
            let say = node.session().await.1;
            test(&mut Host {
                node,
                agent,
                say,
                orders: 0,
            })
            .await;
        });
    });
}

pub fn shell(script: &str) -> String {
    let output = std::process::Command::new("sh")
        .args(["-ec", script])
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

pub fn configure(coordinators: &[String]) {
    shell(&format!(
        "umask 022; echo 'state_dir = \"/state\"\ncoordinators = {coordinators:?}' >/etc/cordon/agent.toml"
    ));
}

/// Waits until a script succeeds, and lets the coordinator work meanwhile.
pub async fn until_succeeds(script: &str) {
    wait::until(script, async || {
        let status = Command::new("sh").args(["-c", script]).status().await;
        status.unwrap().success()
    })
    .await;
}

fn start() -> Child {
    let mut command = Command::new("/cordon-agent");
    command
        .arg("run")
        .env("CORDON_LOG", "error")
        .stdout(Stdio::null());
    command.process_group(0).kill_on_drop(true).spawn().unwrap()
}

impl Host {
    /// Hands out a task. An inverse is its run's undo.
    pub async fn assign(&mut self, run: &str, action: &str, with: &Value) -> v1::Assign {
        self.orders += 1;
        let order = v1::Assign {
            key: Some(v1::AttemptKey {
                run_id: run.to_owned(),
                ..crate::common::key(self.orders)
            }),
            action: action.to_owned(),
            parameters_json: with.to_string(),
            impact: "contain".to_owned(),
            undo: catalogue::find(action).unwrap().undoes_another(),
            ..v1::Assign::default()
        };
        tell(&self.say, Body::Assign(order.clone())).await;
        order
    }

    /// Waits for the end of a task, and commits it. Like a real coordinator, it sends the task to each new session.
    pub async fn outcome(&mut self, order: v1::Assign) -> v1::Ended {
        tell(&self.say, Body::Assign(order.clone())).await;
        loop {
            let (key, ended) = self.node.ended().await;
            commit(&self.say, &key).await;
            if Some(key) == order.key {
                return ended;
            }
        }
    }

    pub async fn succeeds(&mut self, action: &str, with: &Value) {
        let order = self.assign("run", action, with).await;
        let ended = self.outcome(order).await;
        assert_eq!(ended.status, "succeeded", "{ended:?}");
    }

    /// Ends the agent. SIGKILL takes its tools along, as a loss of power does.
    pub async fn stop(&mut self, signal: Signal) {
        let pid = Pid::from_raw(self.agent.id().unwrap() as i32).unwrap();
        match signal {
            Signal::KILL => kill_process_group(pid, signal).unwrap(),
            _ => kill_process(pid, signal).unwrap(),
        }
        loop {
            tokio::select! {
                exited = self.agent.wait() => return assert!(exited.unwrap().success() || signal == Signal::KILL),
                (key, _) = self.node.ended() => commit(&self.say, &key).await,
            }
        }
    }

    pub async fn restart(&mut self, signal: Signal) {
        self.stop(signal).await;
        self.start().await;
    }

    pub async fn start(&mut self) {
        // A killed usermod holds its locks until init reaps it, which the init of a container may never do.
        shell("rm -f /etc/*.lock");
        self.agent = start();
        self.say = self.node.session().await.1;
    }
}

async fn commit(say: &Sender<v1::CoordinatorMessage>, key: &v1::AttemptKey) {
    let committed = v1::ReportsCommitted {
        ended: vec![key.clone()],
        ..v1::ReportsCommitted::default()
    };
    // The agent may have ended. It then reports again.
    let _ = say
        .send(v1::CoordinatorMessage {
            body: Some(Body::Committed(committed)),
        })
        .await;
}
