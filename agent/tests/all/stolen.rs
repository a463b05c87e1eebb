//! A malicious coordinator against `cordon-agent`. It holds every key but the operators', and signatures that people
//! really gave.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use approval::{PAYLOAD_TYPE, Statement, Task, Tree, VALIDITY_MS, VALIDITY_MS_MAX, Work};
use certs::{Identity, IssuingCa, Role, SpiffeId, Validity};
use program::now_ms;
use proto::v1;
use proto::v1::agent_message::Body as AgentBody;
use proto::v1::coordinator_message::Body;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::process::{Child, Command};
use tokio::sync::mpsc;

use crate::common::{Authorities, Heard, Node, Store, TRUST_DOMAIN, key, tell};

const WEEK: Duration = Duration::from_secs(7 * 86_400);

/// The host web-1, which demands two signatures, and a process on it.
struct Host {
    folder: tempfile::TempDir,
    authorities: Authorities,
    operators: IssuingCa,
    ann: Identity,
    ben: Identity,
    store: Store,
    victim: Child,
    /// The keys of `[policy]`.
    policy: String,
}

/// A running agent and its coordinator.
struct Session {
    agent: Child,
    node: Node,
    say: mpsc::Sender<v1::CoordinatorMessage>,
    hello: v1::Hello,
}

impl Host {
    fn new() -> Host {
        let operators = IssuingCa::create(Role::Operator, TRUST_DOMAIN, WEEK).unwrap();
        let host = Host {
            folder: tempfile::tempdir().unwrap(),
            authorities: Authorities::new(),
            ann: person(&operators, "ann", true, WEEK.into()),
            ben: person(&operators, "ben", true, WEEK.into()),
            operators,
            store: Store::default(),
            policy: String::new(),
            victim: Command::new("sleep")
                .arg("3600")
                .kill_on_drop(true)
                .spawn()
                .unwrap(),
        };
        certs::files::make_private_folder(&host.path("state")).unwrap();
        host.authorities.enrol(&host.path("state"));
        host.operators
            .roots()
            .unwrap()
            .save(&host.path("operators.pem"))
            .unwrap();
        host
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Starts the agent without a journal, as if a flood had pushed everything out of it.
    async fn start(&self) -> Session {
        if self.path("state/journal").exists() {
            std::fs::remove_dir_all(self.path("state/journal")).unwrap();
        }
        let mut node = Node::start(&self.authorities, &self.store).await;
        let config = format!(
            "state_dir = 'state'\ncoordinators = ['{}']\n[isolation]\nmode = 'check'\n\
             [signatures]\nrequired = 2\noperator_root = 'operators.pem'\nrevoked = ['eve']\n\
             secret_paths = ['{}']\n[policy]\n{}",
            node.addr,
            self.path("home/cloud/token").display(),
            self.policy
        );
        certs::files::replace(&self.path("agent.toml"), config.as_bytes(), 0o644).unwrap();
        let mut agent = Command::new(env!("CARGO_BIN_EXE_cordon-agent"));
        agent.args(["run", "--config"]).arg(self.path("agent.toml"));
        let agent = agent
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let (hello, say, _) = node.session().await;
        Session {
            agent,
            node,
            say,
            hello,
        }
    }

    /// Gives one order to a fresh agent, so that no earlier order hides why this one is refused.
    async fn order(&self, order: v1::Assign) -> v1::Ended {
        let mut session = self.start().await;
        let ended = session.order(order).await;
        session.agent.kill().await.unwrap();
        ended
    }

    fn kill(&self, signal: &str) -> v1::Assign {
        let pid = self.victim.id().unwrap() as i32;
        let process = json!({"pid": pid, "start_ticks": host::process::read(pid).unwrap().start_ticks});
        unsigned(
            0,
            "process.kill",
            &json!({"processes": [process], "signal": signal}),
        )
    }

    fn approved(&self, order: v1::Assign) -> v1::Assign {
        signed(order, "web-1", &[&self.ann, &self.ben], now_ms() + VALIDITY_MS)
    }

    fn is_unharmed(&mut self) -> bool {
        self.victim.try_wait().unwrap().is_none()
    }

    fn has_leaked(&self, content: &str) -> bool {
        self.store
            .partial
            .lock()
            .unwrap()
            .values()
            .any(|got| got == content.as_bytes())
    }
}

impl Session {
    async fn order(&mut self, order: v1::Assign) -> v1::Ended {
        let key = order.key.clone().unwrap();
        tell(&self.say, Body::Assign(order)).await;
        loop {
            let (ended_key, ended) = self.node.ended().await;
            if ended_key == key {
                return ended;
            }
        }
    }
}

fn person(ca: &IssuingCa, name: &str, is_approver: bool, validity: Validity) -> Identity {
    let (key, csr) = certs::new_key_and_csr().unwrap();
    let name = SpiffeId::new(TRUST_DOMAIN, ca.role(), name).unwrap();
    Identity::new(
        key,
        ca.issue_to_person(&csr, &name, validity, is_approver).unwrap(),
    )
    .unwrap()
}

/// Each order claims to be harmless.
fn unsigned(item: u32, action: &str, parameters: &Value) -> v1::Assign {
    v1::Assign {
        key: Some(key(item)),
        action: action.into(),
        parameters_json: parameters.to_string(),
        impact: "observe".into(),
        ..v1::Assign::default()
    }
}

/// Adds the signatures of a request that has this task on `agent`, and the same on db-1.
fn signed(mut order: v1::Assign, agent: &str, people: &[&Identity], not_after_ms: u64) -> v1::Assign {
    let key = order.key.as_ref().unwrap();
    let task = |agent| Task {
        agent,
        item: key.item,
        attempt: key.attempt,
        parameters: &order.parameters_json,
    };
    let tree = Tree::of([task(agent), task("db-1")]);
    let work = Work {
        cluster: TRUST_DOMAIN,
        run: &key.run_id,
        step: &key.step,
        action: &order.action,
    };
    let statement = Statement::new(work, &tree.root(), not_after_ms);
    for person in people {
        let certificate = person.chain_der().next().unwrap();
        let envelope = statement
            .seal(certificate, |bytes| certs::approver::sign(person, bytes))
            .unwrap();
        order.signatures.push(v1::SignedApproval {
            payload_type: PAYLOAD_TYPE.into(),
            payload: envelope.payload,
            signature: envelope.signature.into(),
            certificate_der: envelope.certificate.into(),
            path: tree.path(0).iter().map(|hash| hash.to_vec().into()).collect(),
        });
    }
    order
}

fn quarantine(item: u32, path: &Path) -> v1::Assign {
    let with = match std::fs::read_link(path) {
        Ok(target) => json!({"path": path, "target": target}),
        Err(_) => json!({"path": path, "sha256": hex::encode(Sha256::digest(std::fs::read(path).unwrap()))}),
    };
    unsigned(item, "file.quarantine", &with)
}

#[tokio::test]
async fn stolen_coordinator_cannot_destroy() {
    let mut host = Host::new();
    host.policy = "actions = ['process.kill', 'backup.restore', 'host.run']".to_owned();
    let orders = [
        host.kill("KILL"),
        unsigned(1, "backup.restore", &json!({"point": "2026-01-01T00:00:00Z"})),
        unsigned(
            2,
            "host.run",
            &json!({"program": "/usr/bin/touch", "arguments": [host.path("ran")]}),
        ),
    ];
    let mut session = host.start().await;
    for order in orders {
        let ended = session.order(order).await;
        assert_eq!(ended.error_code, "unsigned", "{ended:?}");
    }
    assert!(host.is_unharmed() && !host.path("ran").exists());
}

#[tokio::test]
async fn stolen_coordinator_cannot_quarantine_system_files() {
    let host = Host::new();
    let mut session = host.start().await;
    for (item, folder) in (0..).zip(["bin", "boot", "efi", "etc", "lib64", "sbin", "usr"]) {
        let with = json!({"path": format!("/{folder}/cordon-test-absent"), "sha256": "0".repeat(64)});
        let ended = session.order(unsigned(item, "file.quarantine", &with)).await;
        assert_eq!(ended.error_code, "unsigned", "{folder}: {ended:?}");
    }
}

#[tokio::test]
async fn stolen_coordinator_cannot_take_a_setting_or_a_trait_of_the_system() {
    let host = Host::new();
    let mut session = host.start().await;
    let path = "/etc/pam.d/cordon-test-absent";
    let orders = [
        (
            "service.disable",
            json!({"path": path, "text": "a"}),
            "not_a_crontab",
        ),
        (
            "service.disable",
            json!({"path": path, "text": "a", "secrets": true}),
            "unsigned",
        ),
        (
            "file.quarantine",
            json!({"path": path, "sha256": "0".repeat(64), "only": "setuid"}),
            "unsigned",
        ),
    ];
    for (item, (action, with, code)) in (0..).zip(orders) {
        assert_eq!(
            session.order(unsigned(item, action, &with)).await.error_code,
            code,
            "{with}"
        );
    }
    let mut disguised = unsigned(
        9,
        "service.disable",
        &json!({"path": path, "text": "a", "secrets": true}),
    );
    disguised.parameters_json = disguised.parameters_json.replace("secrets", r"\u0073ecrets");
    assert_eq!(session.order(disguised).await.error_code, "not_a_crontab");
}

#[tokio::test]
async fn stolen_coordinator_cannot_change_the_hosts_policy() {
    let host = Host::new();
    let mut session = host.start().await;
    let files = [
        "agent.toml",
        "operators.pem",
        "state/pinned-id",
        "state/last-config/agent.toml",
    ];
    for (item, name) in (0..).zip(files) {
        let ended = session.order(quarantine(item, &host.path(name))).await;
        assert_eq!(ended.error_code, "protected", "{name}: {ended:?}");
    }
    let line = json!({"path": host.path("agent.toml"), "text": "revoked = ['eve']"});
    let ended = session.order(unsigned(9, "service.disable", &line)).await;
    assert_eq!(ended.error_code, "not_a_crontab");
}

#[tokio::test]
async fn stolen_coordinator_cannot_take_the_secret_name_from_a_file() {
    let host = Host::new();
    for folder in ["home", "dotfiles"] {
        std::fs::create_dir(host.path(folder)).unwrap();
    }
    std::fs::write(host.path("plain"), "hunter2").unwrap();
    // The secret path `home/cloud/token` leads through each of the first four.
    let links = [
        ("home/cloud", "../current", true),
        ("dotfiles/token", "../newest", true),
        ("newest", "plain", true),
        ("current", "dotfiles", true),
        ("bystander", "plain", false),
    ];
    for (name, target, _) in links {
        std::os::unix::fs::symlink(target, host.path(name)).unwrap();
    }
    let mut session = host.start().await;
    for (item, (name, _, stays)) in (0..).zip(links) {
        let ended = session.order(quarantine(item, &host.path(name))).await;
        assert_eq!(host.path(name).is_symlink(), stays, "{name}: {ended:?}");
    }
    assert_eq!(
        session.order(quarantine(8, &host.path("plain"))).await.error_code,
        "secret"
    );
    let paths = ["plain", "state/last-config/agent.toml"].map(|name| host.path(name));
    let ended = session
        .order(unsigned(
            9,
            "file.collect",
            &json!({"paths": paths, "max_bytes": 9_999}),
        ))
        .await;
    assert_eq!(
        ended.output_json.matches(r#""code":"secret""#).count(),
        2,
        "{ended:?}"
    );
    assert!(!host.has_leaked("hunter2"));
}

#[tokio::test]
async fn stolen_keys_cannot_exceed_the_hosts_policy() {
    let mut host = Host::new();
    for policy in ["mode = 'observe-only'", "actions = ['host.info']"] {
        host.policy = policy.to_owned();
        let ended = host.order(host.approved(host.kill("KILL"))).await;
        assert_eq!(ended.error_code, "denied", "{policy}: {ended:?}");
    }
    std::fs::write(host.path("tls.key"), "hunter2").unwrap();
    let policies = [
        (
            format!("roots = ['{}']", host.path("elsewhere").display()),
            "outside_policy",
        ),
        ("protected_paths = ['tls.key']".to_owned(), "protected"),
    ];
    for (item, (policy, code)) in (1..).zip(policies) {
        host.policy = policy;
        let ended = host
            .order(host.approved(quarantine(item, &host.path("tls.key"))))
            .await;
        assert_eq!(ended.error_code, code, "{ended:?}");
    }
    assert!(host.is_unharmed() && !host.has_leaked("hunter2"));
}

#[tokio::test]
async fn stolen_key_cannot_sign_without_the_offline_cas_mark() {
    let mut host = Host::new();
    let marked_by = |role| {
        let ca = IssuingCa::create(role, TRUST_DOMAIN, WEEK).unwrap();
        person(&ca, "ben", true, WEEK.into())
    };
    let unmarked = person(&host.operators, "ben", false, WEEK.into());
    for key in [unmarked, marked_by(Role::Login), marked_by(Role::Program)] {
        let order = signed(
            host.kill("KILL"),
            "web-1",
            &[&host.ann, &key],
            now_ms() + VALIDITY_MS,
        );
        assert_eq!(
            host.order(order).await.error_code,
            "bad_signature",
            "{}",
            key.spiffe()
        );
    }
    assert!(host.is_unharmed());
}

#[tokio::test]
async fn stolen_coordinator_cannot_change_a_signed_order() {
    let mut host = Host::new();
    let good = host.approved(host.kill("TERM"));
    let changed = |change: &dyn Fn(&mut v1::Assign)| {
        let mut order = good.clone();
        change(&mut order);
        order
    };
    let in_key = |change: fn(&mut v1::AttemptKey)| changed(&|order| change(order.key.as_mut().unwrap()));
    let in_signature =
        |change: &dyn Fn(&mut v1::SignedApproval)| changed(&|order| change(&mut order.signatures[1]));
    let in_payload = |old: &str, new: &str| {
        assert!(good.signatures[1].payload.contains(old), "{old}");
        in_signature(&|signed| signed.payload = signed.payload.replace(old, new))
    };
    let of_ann = &good.signatures[0];
    let expiry = of_ann.payload.rsplit(':').next().unwrap().trim_end_matches('}');
    let later = (expiry.parse::<u64>().unwrap() + 1).to_string();
    // What people signed as a look at the processes, handed on as a kill.
    let mut look = host.kill("TERM");
    look.action = "process.list".into();
    let mut relabelled = host.approved(look);
    relabelled.action.clone_from(&good.action);

    for (what, order) in [
        ("run", in_key(|key| key.run_id.push('2'))),
        ("step", in_key(|key| key.step.push('2'))),
        ("item", in_key(|key| key.item += 1)),
        ("attempt", in_key(|key| key.attempt += 1)),
        ("action", relabelled),
        (
            "parameters",
            changed(&|order| order.parameters_json = host.kill("KILL").parameters_json),
        ),
        (
            "host",
            signed(
                host.kill("TERM"),
                "web-2",
                &[&host.ann, &host.ben],
                now_ms() + VALIDITY_MS,
            ),
        ),
        ("cluster", in_payload(TRUST_DOMAIN, "other.test")),
        ("expiry", in_payload(expiry, &later)),
        ("payload", in_payload("}", "} ")),
        ("path", in_signature(&|signed| signed.path.clear())),
        (
            "signature",
            in_signature(&|signed| signed.signature = of_ann.signature.clone()),
        ),
        ("no signature", in_signature(&|signed| signed.signature.clear())),
        (
            "certificate",
            in_signature(&|signed| signed.certificate_der.truncate(99)),
        ),
    ] {
        let ended = host.order(order).await;
        assert_eq!(ended.error_code, "bad_signature", "{what}: {ended:?}");
    }
    let other_type = in_signature(&|signed| signed.payload_type.push('2'));
    assert_eq!(host.order(other_type).await.error_code, "unsigned");
    assert!(host.is_unharmed());

    let ended = host.order(good).await;
    assert_eq!(ended.status, "succeeded", "{ended:?}");
    assert!(!host.is_unharmed());
}

#[tokio::test]
async fn stolen_coordinator_cannot_choose_the_signers_or_the_time() {
    let mut host = Host::new();
    let (ann, ben, now) = (&host.ann, &host.ben, now_ms());
    let by = |people: &[&Identity]| signed(host.kill("KILL"), "web-1", people, now + VALIDITY_MS);
    let until = |not_after_ms| signed(host.kill("KILL"), "web-1", &[ann, ben], not_after_ms);
    let with =
        |ca: &IssuingCa, name: &str, is_approver| by(&[ann, &person(ca, name, is_approver, WEEK.into())]);
    let own_ca = IssuingCa::create(Role::Operator, TRUST_DOMAIN, WEEK).unwrap();
    let expired = person(&host.operators, "cy", true, crate::common::in_the_past(9, 0));
    for (what, order, code) in [
        ("nobody", by(&[]), "unsigned"),
        ("one", by(&[ann]), "unsigned"),
        ("one signer twice", by(&[ann, ann]), "bad_signature"),
        (
            "one signer with two keys",
            with(&host.operators, "ann", true),
            "bad_signature",
        ),
        (
            "an unmarked signer",
            with(&host.operators, "cy", false),
            "bad_signature",
        ),
        ("a revoked signer", with(&host.operators, "eve", true), "unsigned"),
        ("an expired certificate", by(&[ann, &expired]), "bad_signature"),
        ("a CA of the thief's", with(&own_ca, "ben", true), "bad_signature"),
        (
            "the coordinators' CA",
            with(&host.authorities.coordinators, "ben", true),
            "bad_signature",
        ),
        (
            "the agents' CA",
            with(&host.authorities.agents, "ben", true),
            "bad_signature",
        ),
        ("expired", until(now - 1), "signature_expired"),
        (
            "without an end",
            until(now + 2 * VALIDITY_MS_MAX),
            "signature_expired",
        ),
    ] {
        let ended = host.order(order).await;
        assert_eq!(
            (ended.status.as_str(), ended.error_code.as_str()),
            ("failed", code),
            "{what}: {ended:?}"
        );
    }

    let mut session = host.start().await;
    let yesterday = v1::Welcome {
        heartbeat_ms: 500,
        lease_ms: 60_000,
        server_time_ms: now - 86_400_000,
        max_message_bytes: 1 << 20,
        ..v1::Welcome::default()
    };
    tell(&session.say, Body::Welcome(yesterday)).await;
    assert_eq!(
        session.order(until(now - 1)).await.error_code,
        "signature_expired"
    );
    assert!(host.is_unharmed());
}

#[tokio::test]
async fn stolen_coordinator_cannot_replay() {
    let host = Host::new();
    std::fs::write(host.path("tls.key"), "first").unwrap();
    let collect = unsigned(
        0,
        "file.collect",
        &json!({"paths": [host.path("tls.key")], "max_bytes": 99}),
    );
    let (kill, collect) = (host.approved(host.kill("TERM")), host.approved(collect));
    for order in [&kill, &collect] {
        assert_eq!(host.order(order.clone()).await.status, "succeeded");
    }
    std::fs::write(host.path("tls.key"), "second").unwrap();
    let others = ["cy", "di"].map(|name| person(&host.operators, name, true, WEEK.into()));
    let mut by_others = collect.clone();
    by_others.signatures.clear();
    let by_others = signed(
        by_others,
        "web-1",
        &[&others[0], &others[1]],
        now_ms() + 2 * VALIDITY_MS,
    );
    for (mut order, status) in [(kill, "unknown"), (collect, "failed"), (by_others, "failed")] {
        order.key.as_mut().unwrap().token += 100;
        let ended = host.order(order).await;
        assert_eq!(
            (ended.status.as_str(), ended.error_code.as_str()),
            (status, "signature_used")
        );
    }
    assert!(host.has_leaked("first") && !host.has_leaked("second"));
}

#[tokio::test]
async fn stolen_coordinator_cannot_retarget_by_renaming_the_host() {
    let mut host = Host::new();
    let mut first = host.start().await;
    assert_eq!(first.hello.status.unwrap().signatures, 2);
    first.agent.kill().await.unwrap();
    // A renewal may bring another id, because of `agent split`.
    let renamed = host
        .authorities
        .identity(Role::Agent, "web-2", Duration::from_secs(3_600).into());
    renamed.save(&host.path("state/identity")).unwrap();
    let for_other = signed(
        host.kill("KILL"),
        "web-2",
        &[&host.ann, &host.ben],
        now_ms() + VALIDITY_MS,
    );
    let ended = host.order(for_other.clone()).await;
    assert!(ended.error_message.contains("from web-1 to web-2"), "{ended:?}");
    assert!(host.is_unharmed());

    std::fs::remove_file(host.path("state/pinned-id")).unwrap();
    assert_eq!(host.order(for_other).await.status, "succeeded");
}

#[tokio::test]
async fn stolen_coordinator_cannot_read_secrets() {
    let host = Host::new();
    std::fs::create_dir(host.path("keys")).unwrap();
    std::fs::write(host.path("keys/tls.key"), "hunter2").unwrap();
    let named = json!({"paths": [host.path("keys/tls.key")], "max_bytes": 99});
    assert_eq!(
        host.order(unsigned(0, "file.collect", &named)).await.error_code,
        "unsigned"
    );

    let (roots, rule) = (
        json!([host.folder.path()]),
        r#"rule r { strings: $a = "hunter2" condition: $a }"#,
    );
    let mut ways = vec![
        (
            "file.collect",
            json!({"roots": roots, "globs": ["*.key", "*.toml", "key.pem"], "max_bytes": 9_999}),
        ),
        (
            "host.collect",
            json!({"roots": roots, "files": ["*.key"], "max_bytes": 99}),
        ),
    ];
    if cfg!(feature = "yara") {
        ways.push(("scan.yara", json!({"roots": [host.path("keys")], "rules": rule})));
    }
    for (action, parameters) in &ways {
        let ended = host.order(unsigned(0, action, parameters)).await;
        let output: Value = serde_json::from_str(&ended.output_json).expect(&ended.error_message);
        assert_eq!(output["skipped"][0]["code"], "secret", "{action}: {ended:?}");
        assert!(!ended.output_json.contains("sha256"), "{action}: {ended:?}");
    }
    assert!(host.store.partial.lock().unwrap().is_empty());

    for (action, mut parameters) in ways {
        parameters["secrets"] = true.into();
        let order = unsigned(0, action, &parameters);
        assert_eq!(host.order(order.clone()).await.error_code, "unsigned", "{action}");
        let ended = host.order(host.approved(order)).await;
        assert!(
            ended.status == "succeeded" && ended.output_json.contains("sha256"),
            "{action}: {ended:?}"
        );
    }
    assert!(host.has_leaked("hunter2"));
}

#[tokio::test]
async fn stolen_coordinator_gets_three_tries_until_root_reloads() {
    let mut host = Host::new();
    let mut session = host.start().await;
    let numbered = |item| v1::Assign {
        key: Some(key(item)),
        ..host.kill("KILL")
    };
    for item in 1..=3 {
        let forged = signed(
            numbered(item),
            "web-2",
            &[&host.ann, &host.ben],
            now_ms() + VALIDITY_MS,
        );
        assert_eq!(session.order(forged).await.error_code, "bad_signature");
    }
    let (refused, good) = (host.approved(numbered(4)), host.approved(numbered(5)));
    assert!(
        session
            .order(refused)
            .await
            .error_message
            .contains("only observes")
    );
    let isolate = unsigned(6, "host.isolate", &json!({"ttl": "1h", "dry_run": true}));
    assert_eq!(session.order(isolate).await.error_code, "denied");
    assert_eq!(
        session.order(unsigned(7, "host.info", &json!({}))).await.status,
        "succeeded"
    );
    assert!(host.is_unharmed());

    // A new session begins with the host's whole status.
    let goodbye = v1::Goodbye::default();
    tell(&session.say, Body::Goodbye(goodbye)).await;
    let has_alarm = |status: &v1::HostStatus| {
        status
            .problems
            .iter()
            .any(|problem| problem.code == "bad_signatures")
    };
    (session.hello, session.say, _) = session.node.session().await;
    assert!(session.hello.status.as_ref().is_some_and(has_alarm));

    let pid = rustix::process::Pid::from_raw(session.agent.id().unwrap() as i32).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::HUP).unwrap();
    while !matches!(
        session.node.next().await,
        Heard::Message(AgentBody::Heartbeat(v1::Heartbeat { status: Some(status), .. })) if !has_alarm(&status)
    ) {}
    assert_eq!(session.order(good).await.status, "succeeded");
}
