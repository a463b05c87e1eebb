//! `cordon-agent` as a process: enrolment with a lost answer, crashes at each stage, loose files, reloads.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use certs::tls::ServerTls;
use certs::{Role, SpiffeId, Validity};
use proto::v1;
use proto::v1::agent_message::Body as AgentBody;
use proto::v1::enroll_service_server::{EnrollService, EnrollServiceServer};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::net::UnixDatagram;
use tokio::process::{Child, ChildStderr, Command};
use tonic::{Request, Response, Status};

use crate::common::{Authorities, Heard, Node, Store, TRUST_DOMAIN, assign, key, tell};

struct Enrolling {
    authorities: Arc<Authorities>,
    agent_endpoint: String,
    seen: Arc<Mutex<Vec<Vec<u8>>>>,
}

#[tonic::async_trait]
impl EnrollService for Enrolling {
    async fn enroll(&self, request: Request<v1::EnrollRequest>) -> Result<Response<v1::EnrollReply>, Status> {
        let request = request.into_inner();
        if request.token != "good" {
            return Err(Status::permission_denied("the token is not known"));
        }
        let mut seen = self.seen.lock().unwrap();
        seen.push(request.csr_der.to_vec());
        if seen.len() == 1 {
            return Err(Status::unavailable("the answer was lost"));
        }
        let name = SpiffeId::new(TRUST_DOMAIN, Role::Agent, &request.hostname).unwrap();
        let hour = Validity::lasting(Duration::from_secs(3_600));
        let chain = self
            .authorities
            .agents
            .issue_from_csr(&request.csr_der, &name, hour)
            .unwrap();
        let roots = self.authorities.coordinators.roots().unwrap();
        Ok(Response::new(v1::EnrollReply {
            agent_id: request.hostname,
            trust_domain: TRUST_DOMAIN.into(),
            chain_der: chain.into_iter().map(Into::into).collect(),
            coordinator_roots_der: roots.der().map(|der| der.to_vec().into()).collect(),
            agent_endpoints: vec![self.agent_endpoint.clone()],
            enroll_endpoints: Vec::new(),
        }))
    }

    async fn renew(
        &self,
        _request: Request<v1::RenewIdentityRequest>,
    ) -> Result<Response<v1::EnrollReply>, Status> {
        Err(Status::unimplemented("no identity here is old enough"))
    }
}

/// An enrolment listener: its address, and the requests that it saw.
async fn enrolment(authorities: &Arc<Authorities>, node: &Node) -> (String, Arc<Mutex<Vec<Vec<u8>>>>) {
    let listener = certs::tls::listen("127.0.0.1:0".parse().unwrap()).unwrap();
    let addr = listener.local_addr().unwrap();
    let hour = Validity::lasting(Duration::from_secs(3_600));
    let identity = authorities.identity(Role::Coordinator, "c1", hour);
    let tls = ServerTls::new(identity, None, None, TRUST_DOMAIN).unwrap();
    let seen = Arc::new(Mutex::new(Vec::new()));
    let service = Enrolling {
        authorities: authorities.clone(),
        agent_endpoint: node.addr.to_string(),
        seen: seen.clone(),
    };
    tokio::spawn(
        tonic::transport::Server::builder()
            .add_service(EnrollServiceServer::new(service))
            .serve_with_incoming(certs::tls::incoming(listener, tls)),
    );
    (addr.to_string(), seen)
}

fn agent(config: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_cordon-agent"));
    command
        .arg("run")
        .arg("--config")
        .arg(config)
        .stdout(Stdio::piped())
        .kill_on_drop(true);
    command
}

async fn output(arguments: &[&str]) -> (Option<i32>, String, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_cordon-agent"))
        .args(arguments)
        .output()
        .await
        .unwrap();
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    (output.status.code(), text(output.stdout), text(output.stderr))
}

fn write_config(folder: &Path, text: &str) -> PathBuf {
    let path = folder.join("agent.toml");
    std::fs::write(&path, text).unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644)).unwrap();
    path
}

async fn journal(config: &str) -> Vec<Value> {
    let (code, out, err) = output(&["journal", "--config", config, "--json"]).await;
    assert_eq!(code, Some(0), "{err}");
    out.lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

fn count(records: &[Value], kind: &str, item: u32) -> usize {
    records
        .iter()
        .filter(|record| record["record"] == kind && record["item"] == item)
        .count()
}

async fn wait(child: &mut Child) -> std::process::ExitStatus {
    tokio::time::timeout(wait::limit(), child.wait())
        .await
        .expect("the process ends")
        .unwrap()
}

#[tokio::test]
async fn an_agent_enrolls_crashes_and_repeats_nothing() {
    let (authorities, store) = (Arc::new(Authorities::new()), Store::default());
    let mut node = Node::start(&authorities, &store).await;
    let (endpoint, seen) = enrolment(&authorities, &node).await;
    let folder = tempfile::tempdir().unwrap();
    let config = write_config(
        folder.path(),
        "state_dir = \"state\"\n[isolation]\nmode = \"check\"\n",
    );
    let path = config.to_str().unwrap();
    let pin = hex::encode(authorities.coordinators.roots().unwrap().pin());
    let enroll = |token: &'static str, pin: String| {
        let (path, endpoint) = (path.to_owned(), endpoint.clone());
        async move {
            output(&[
                "enroll",
                "--config",
                &path,
                "--token",
                token,
                "--ca-sha256",
                &pin,
                "--endpoint",
                &endpoint,
                "--hostname",
                "web-7",
            ])
            .await
        }
    };

    // Not enrolled; a wrong pin; a wrong token; a lost answer; and then.
    assert_eq!(output(&["run", "--config", path]).await.0, Some(4));
    let (code, _, err) = enroll("good", "00".repeat(32)).await;
    assert_eq!(code, Some(7), "{err}");
    let (code, _, err) = enroll("bad", pin.clone()).await;
    assert!(code == Some(6) && err.contains("token"), "{err}");
    let (code, _, err) = enroll("good", pin.clone()).await;
    assert!(code == Some(7) && err.contains("again"), "{err}");
    let (code, out, err) = enroll("good", pin.clone()).await;
    // Compared as values: the order of a map's keys is not the same in every build.
    let told: serde_json::Value = serde_json::from_str(&out).expect("one JSON document");
    assert_eq!(
        (code, told),
        (
            Some(0),
            serde_json::json!({"agent_id": "web-7", "enrolled": true})
        ),
        "{err}"
    );
    {
        let seen = seen.lock().unwrap();
        assert_eq!(seen[0], seen[1], "the repeat shows the same key");
    }
    assert_eq!(enroll("good", pin).await.0, Some(4));
    assert!(!folder.path().join("state/enrolling").exists());
    assert_eq!(output(&["check", "--config", path]).await.0, Some(0));

    // It dies between the intent and the act.
    let kill = r#"{"processes":[{"pid":4194303,"start_ticks":1}],"signal":"TERM"}"#;
    let mut child = agent(&config)
        .env("CORDON_KILL_AT", "after-intent:process.kill")
        .spawn()
        .unwrap();
    let (_, say, _) = node.session().await;
    tell(&say, assign(0, "process.kill", kill, "destroy")).await;
    assert_eq!(wait(&mut child).await.code(), None);
    // It dies between the outcome and the report.
    let mut child = agent(&config)
        .env("CORDON_KILL_AT", "after-outcome:host.info")
        .spawn()
        .unwrap();
    let (hello, say, _) = node.session().await;
    assert_eq!(hello.running, [key(0)]);
    let (ended_key, ended) = node.ended().await;
    assert_eq!(
        (ended_key, ended.status.as_str(), ended.error_code.as_str()),
        (key(0), "unknown", "interrupted")
    );
    tell(&say, assign(1, "host.info", "{}", "observe")).await;
    assert_eq!(wait(&mut child).await.code(), None);

    // It lives: both are answered, neither is done again.
    let mut child = agent(&config).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    let ready: serde_json::Value = serde_json::from_str(&lines.next_line().await.unwrap().unwrap()).unwrap();
    assert_eq!(ready, serde_json::json!({"ready": true, "agent": "web-7"}));
    let (_, say, _) = node.session().await;
    tell(&say, assign(0, "process.kill", kill, "destroy")).await;
    tell(&say, assign(1, "host.info", "{}", "observe")).await;
    let mut statuses = std::collections::BTreeMap::new();
    while statuses.len() < 2 {
        let (key, ended) = node.ended().await;
        statuses.insert(key.item, ended.status);
    }
    assert_eq!(
        (statuses[&0].as_str(), statuses[&1].as_str()),
        ("unknown", "succeeded")
    );
    let records = journal(path).await;
    for item in [0, 1] {
        assert_eq!(
            (count(&records, "intent", item), count(&records, "outcome", item)),
            (1, 1),
            "{records:?}"
        );
    }
    let status = std::fs::read_to_string(format!("/proc/{}/status", child.id().unwrap())).unwrap();
    eprintln!(
        "{}",
        status
            .lines()
            .filter(|line| line.starts_with("VmRSS") || line.starts_with("RssAnon"))
            .collect::<Vec<_>>()
            .join(" ")
    );

    // A second one on the same folder; and SIGTERM.
    assert_eq!(output(&["run", "--config", path]).await.0, Some(5));
    let committed = v1::ReportsCommitted {
        ended: vec![key(0), key(1)],
        ..v1::ReportsCommitted::default()
    };
    tell(&say, v1::coordinator_message::Body::Committed(committed)).await;
    let pid = rustix::process::Pid::from_raw(child.id().unwrap() as i32).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::TERM).unwrap();
    assert_eq!(wait(&mut child).await.code(), Some(0));
}

#[tokio::test]
async fn loose_files_are_refused_with_the_command_that_mends_them() {
    let folder = tempfile::tempdir().unwrap();
    let authorities = Authorities::new();
    let config = write_config(
        folder.path(),
        "state_dir = \"state\"\ncoordinators = [\"127.0.0.1:1\"]\n",
    );
    let path = config.to_str().unwrap();
    let state = folder.path().join("state");
    authorities.enrol(&state);
    assert_eq!(output(&["check", "--config", path]).await.0, Some(0));
    let chmod = |path: PathBuf, mode| {
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode)).unwrap();
    };
    chmod(state.join("identity/key.pem"), 0o640);
    let (code, _, err) = output(&["run", "--config", path]).await;
    assert!(
        code == Some(4) && err.contains("key.pem") && err.contains("chmod"),
        "{err}"
    );
    chmod(state.join("identity/key.pem"), 0o600);
    chmod(state.clone(), 0o755);
    let (code, _, err) = output(&["run", "--config", path]).await;
    assert!(code == Some(4) && err.contains("chmod"), "{err}");
    chmod(state, 0o700);
    chmod(config.clone(), 0o666);
    let (code, _, err) = output(&["run", "--config", path]).await;
    assert!(code == Some(3) && err.contains("chmod go-w"), "{err}");
}

/// A running agent, with its log and what it tells systemd.
struct Daemon {
    child: Child,
    config: PathBuf,
    log: Lines<BufReader<ChildStderr>>,
    systemd: UnixDatagram,
}

impl Daemon {
    /// Returns when the agent has told systemd that it is ready.
    async fn start(folder: &Path, text: &str) -> Daemon {
        let (config, socket) = (write_config(folder, text), folder.join("notify"));
        let systemd = UnixDatagram::bind(&socket).unwrap();
        let mut child = agent(&config)
            .env("NOTIFY_SOCKET", socket)
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let log = BufReader::new(child.stderr.take().unwrap()).lines();
        let daemon = Daemon {
            child,
            config,
            log,
            systemd,
        };
        assert_eq!(daemon.notification().await.trim(), "READY=1");
        daemon
    }

    async fn notification(&self) -> String {
        let mut bytes = [0; 4096];
        let count = tokio::time::timeout(wait::limit(), self.systemd.recv(&mut bytes)).await;
        String::from_utf8_lossy(&bytes[..count.expect("a notification").unwrap()]).into_owned()
    }

    /// Reloads this text, and returns the log up to the line that has `last`.
    async fn reload(&mut self, text: &str, last: &str) -> String {
        std::fs::write(&self.config, text).unwrap();
        let pid = rustix::process::Pid::from_raw(self.child.id().unwrap() as i32).unwrap();
        rustix::process::kill_process(pid, rustix::process::Signal::HUP).unwrap();
        let mut log = String::new();
        while !log.contains(last) {
            let line = tokio::time::timeout(wait::limit(), self.log.next_line()).await;
            log += &line.expect(&log).unwrap().expect(&log);
        }
        log
    }
}

/// Waits for a heartbeat in which the agent reports exactly these problems of its configuration.
async fn until_problems(node: &mut Node, expected: &[&str]) {
    let reported = async {
        loop {
            if let Heard::Message(AgentBody::Heartbeat(v1::Heartbeat {
                status: Some(status), ..
            })) = node.next().await
            {
                let codes = status.problems.iter().map(|problem| problem.code.as_str());
                let own = codes.filter(|code| ["config_not_reloaded", "restart_needed"].contains(code));
                if own.eq(expected.iter().copied()) {
                    return;
                }
            }
        }
    };
    tokio::time::timeout(wait::limit(), reported)
        .await
        .expect("the problems are reported");
}

#[tokio::test]
async fn reload_applies_a_good_file_and_keeps_the_old_one_in_place_of_a_bad_one() {
    let (folder, authorities) = (tempfile::tempdir().unwrap(), Authorities::new());
    let mut node = Node::start(&authorities, &Store::default()).await;
    authorities.enrol(&folder.path().join("state"));
    let start = format!(
        "state_dir = \"state\"\ncoordinators = [\"{}\"]\n[isolation]\nmode = \"check\"\n",
        node.addr
    );
    let mut daemon = Daemon::start(folder.path(), &start).await;
    let (_, say, _) = node.session().await;
    let mut item = 0;
    let mut act = async |node: &mut Node, action: &str, parameters: Value| {
        item += 1;
        tell(&say, assign(item, action, &parameters.to_string(), "observe")).await;
        loop {
            let (key, ended) = node.ended().await;
            let committed = v1::ReportsCommitted {
                ended: vec![key.clone()],
                ..v1::ReportsCommitted::default()
            };
            tell(&say, v1::coordinator_message::Body::Committed(committed)).await;
            if key.item == item {
                return format!("{} {} {}", ended.status, ended.error_code, ended.error_message);
            }
        }
    };
    let hash = serde_json::json!({"paths": [daemon.config]});
    let run = serde_json::json!({"program": "/bin/true"});
    assert!(
        act(&mut node, "file.hash", hash.clone())
            .await
            .starts_with("succeeded")
    );
    assert!(
        act(&mut node, "host.run", run.clone())
            .await
            .starts_with("failed denied")
    );

    let good =
        format!("{start}[policy]\nactions = [\"host.run\", \"file.hash\"]\nroots = [\"/nonexistent\"]\n");
    daemon.reload(&good, "configuration reloaded").await;
    assert_eq!(
        daemon.notification().await.trim(),
        "STATUS=configuration reloaded"
    );
    assert!(
        act(&mut node, "file.hash", hash)
            .await
            .contains("outside of this host's policy")
    );
    assert!(
        act(&mut node, "host.run", run.clone())
            .await
            .starts_with("succeeded")
    );

    let bad = format!("{start}[policy]\nmode = \"all\"\nroots = [\"srv\"]\n");
    let log = daemon.reload(&bad, "help:").await;
    let (code, _, checked) = output(&["check-config", "--config", daemon.config.to_str().unwrap()]).await;
    assert_eq!(code, Some(3));
    for said in [log, daemon.notification().await, checked] {
        assert!(
            said.contains("line 6: policy.mode") && said.contains("line 7: policy.roots"),
            "{said}"
        );
    }
    until_problems(&mut node, &["config_not_reloaded"]).await;
    assert!(
        act(&mut node, "host.run", run.clone())
            .await
            .starts_with("succeeded")
    );

    let moved = start.replace("\"state\"", "\"elsewhere\"");
    let log = daemon.reload(&moved, "configuration reloaded").await;
    assert!(
        log.contains("restart the agent to apply these keys of agent.toml: state_dir"),
        "{log}"
    );
    until_problems(&mut node, &["restart_needed"]).await;
    assert!(act(&mut node, "host.run", run).await.starts_with("failed denied"));

    daemon.reload(&start, "configuration reloaded").await;
    until_problems(&mut node, &[]).await;
}

#[tokio::test]
async fn reload_starts_and_stops_a_log_source() {
    let (folder, authorities) = (tempfile::tempdir().unwrap(), Authorities::new());
    let log = folder.path().join("auth.log");
    std::fs::write(&log, "one\n").unwrap();
    let store = Store {
        log: Some(log.display().to_string()),
        ..Store::default()
    };
    let mut node = Node::start(&authorities, &store).await;
    authorities.enrol(&folder.path().join("state"));
    let start = format!(
        "state_dir = \"state\"\ncoordinators = [\"{}\"]\n[isolation]\nmode = \"check\"\n",
        node.addr
    );
    let allowing = |pattern: &Path| format!("{start}[sources]\nfiles = [{pattern:?}]\n");
    let (other, allowed) = (allowing(Path::new("/other.log")), allowing(&log));
    let mut daemon = Daemon::start(folder.path(), &other).await;
    let (_, say, _) = node.session().await;
    tell(&say, v1::coordinator_message::Body::Mark(Default::default())).await;
    assert!(node.batch().await.problem.contains("does not allow"));

    daemon.reload(&allowed, "configuration reloaded").await;
    assert_eq!(node.batch().await.lines, ["one"]);

    daemon.reload(&other, "configuration reloaded").await;
    std::fs::write(&log, "one\ntwo\n").unwrap();
    let batch = node.batch().await;
    assert!(
        batch.lines.is_empty() && batch.problem.contains("does not allow"),
        "{batch:?}"
    );

    daemon.reload(&allowed, "configuration reloaded").await;
    assert_eq!(node.batch().await.lines, ["two"]);
}

#[tokio::test]
async fn agent_is_ready_without_a_coordinator() {
    let folder = tempfile::tempdir().unwrap();
    Authorities::new().enrol(&folder.path().join("state"));
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = silent.local_addr().unwrap();
    let text =
        format!("state_dir = \"state\"\ncoordinators = [\"{silent}\"]\n[isolation]\nmode = \"check\"\n");
    let mut daemon = Daemon::start(folder.path(), &text).await;
    let log = daemon.reload(&text, "configuration reloaded").await;
    let asked = std::process::Command::new(env!("CARGO_BIN_EXE_cordon-agent"))
        .arg("--version")
        .output();
    let printed = String::from_utf8(asked.unwrap().stdout).unwrap();
    let version = printed.trim().strip_prefix("cordon-agent ").unwrap();
    assert!(version.starts_with(env!("CARGO_PKG_VERSION")), "{version}");
    assert!(log.contains(version), "{log}");
}

#[tokio::test]
async fn manual_and_completions_name_the_commands_and_the_default_file() {
    let folder = tempfile::tempdir().unwrap();
    let pages = folder.path().join("man8");
    assert_eq!(output(&["manual", pages.to_str().unwrap()]).await.0, Some(0));
    for command in ["run", "enroll", "journal", "check", "check-config"] {
        let page = std::fs::read_to_string(pages.join(format!("cordon-agent-{command}.8"))).unwrap();
        assert!(page.contains("/etc/cordon/agent.toml"), "{page}");
    }
    assert!(output(&["completions", "bash"]).await.1.contains("check-config"));
}
