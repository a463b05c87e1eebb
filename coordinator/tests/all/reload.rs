//! The program as a daemon: what it tells systemd, and what SIGHUP changes.

use std::net::{TcpListener, TcpStream};
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;

use crate::common::{Cluster, retry, run_to_end};
use proto::v1;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// A sole coordinator, and the socket on which this test plays systemd.
struct Daemon {
    cluster: Cluster,
    systemd: UnixDatagram,
}

impl Daemon {
    fn start() -> Daemon {
        let mut cluster = Cluster::start(1);
        cluster.kill(0);
        let socket = cluster.home(0).join("notify");
        let systemd = UnixDatagram::bind(&socket).unwrap();
        systemd.set_read_timeout(Some(wait::limit())).unwrap();
        cluster.notify_socket = Some(socket);
        cluster.launch(0);
        let daemon = Daemon { cluster, systemd };
        assert_eq!(daemon.notification(), "READY=1");
        daemon
    }

    fn notification(&self) -> String {
        let mut bytes = [0; 4096];
        let size = self.systemd.recv(&mut bytes).unwrap();
        String::from_utf8_lossy(&bytes[..size]).trim_end().to_owned()
    }

    /// Reloads with these sections, and returns the status.
    fn reload(&self, sections: &str) -> String {
        let disk = "[disk]\nevidence_free_percent_min = 0\nruns_free_percent_min = 0";
        self.cluster.configure(0, &format!("{disk}\n{sections}"));
        self.cluster.signal(0, rustix::process::Signal::HUP);
        self.notification()
    }

    fn apply(&self, sections: &str) {
        assert_eq!(self.reload(sections), "STATUS=configuration reloaded");
    }

    fn write_secret(&self, name: &str, text: &str) -> PathBuf {
        let folder = self.cluster.home(0).join("secrets");
        certs::files::make_private_folder(&folder).unwrap();
        certs::files::replace(&folder.join(name), text.as_bytes(), 0o600).unwrap();
        folder.join(name)
    }

    async fn start_run(&self, step: &str) -> String {
        let operator = self.cluster.operator(0).await;
        let request = v1::StartRunRequest {
            incident_id: String::new(),
            playbook_yaml: format!("playbook: p\nversion: 1\nsteps:\n  s: {step}"),
            inputs_json: "{}".into(),
            request_id: uuid::Uuid::now_v7().to_string(),
            plan_sha256: String::new(),
            ..Default::default()
        };
        retry(async || operator.clone().start_run(request.clone()).await)
            .await
            .run_id
    }

    async fn end_of(&self, run: &str) -> String {
        run_to_end(&mut self.cluster.operator(0).await, run).await.status
    }

    async fn problems(&self) -> String {
        let operator = self.cluster.operator(0).await;
        let request = v1::ClusterStatusRequest::default();
        let member = retry(async || {
            let status = operator.clone().cluster_status(request).await?.into_inner();
            let member = status.members.into_iter().next().map(tonic::Response::new);
            member.ok_or_else(|| tonic::Status::unavailable("the cluster is not founded yet"))
        })
        .await;
        member.problems.join("; ")
    }

    async fn connections(&self) -> Vec<String> {
        let operator = self.cluster.operator(0).await;
        let listed = retry(async || {
            operator
                .clone()
                .list_connections(v1::ListConnectionsRequest {})
                .await
        })
        .await;
        listed
            .connections
            .into_iter()
            .map(|connection| connection.name)
            .collect()
    }

    /// An address of this test's own.
    fn address(&self, port: u16) -> String {
        self.cluster.members[0].endpoint(port)
    }
}

/// Another system, whose requests the test answers by hand.
struct Server(tokio::net::TcpListener);

impl Server {
    async fn start() -> Server {
        Server(tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap())
    }

    fn connection(&self, name: &str, scheme: &str) -> String {
        format!(
            "[connections.{name}]\nurl = '{scheme}://{}'\n",
            self.0.local_addr().unwrap()
        )
    }

    async fn accept(&self) -> tokio::net::TcpStream {
        let accepted = tokio::time::timeout(wait::limit(), self.0.accept()).await;
        accepted.expect("a connection in time").unwrap().0
    }

    /// The next HTTP request, read up to `text`.
    async fn request_with(&self, text: &str) -> tokio::net::TcpStream {
        let (mut stream, mut request) = (self.accept().await, Vec::new());
        while !String::from_utf8_lossy(&request).contains(text) {
            let read = tokio::time::timeout(wait::limit(), stream.read_buf(&mut request)).await;
            assert!(
                matches!(read, Ok(Ok(1..))),
                "{}",
                String::from_utf8_lossy(&request)
            );
        }
        stream
    }
}

async fn answer(mut stream: tokio::net::TcpStream, body: &str) {
    let head = format!(
        "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}",
        body.len()
    );
    stream
        .write_all(format!("{head}\r\n\r\n{body}").as_bytes())
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn reload_adds_changes_and_removes_a_connection_and_calls_in_flight_finish() {
    const PUT: &str = "{do: http.call, with: {connection: tool, method: PUT, path: /x}}";
    let (daemon, old, new) = (Daemon::start(), Server::start().await, Server::start().await);
    daemon.apply(&old.connection("tool", "http"));
    let first = daemon.start_run(PUT).await;
    let in_flight = old.request_with("\r\n\r\n").await;

    daemon.write_secret("token", "s3cret");
    daemon.apply(&format!(
        "{}token_file = 'secrets/token'",
        new.connection("tool", "http")
    ));
    let second = daemon.start_run(PUT).await;
    answer(new.request_with("Bearer s3cret").await, "").await;
    assert_eq!(daemon.end_of(&second).await, "succeeded");

    daemon.apply("");
    assert_eq!(daemon.connections().await, [""; 0]);
    answer(in_flight, "").await;
    assert_eq!(daemon.end_of(&first).await, "succeeded");
}

#[tokio::test(flavor = "multi_thread")]
async fn reload_starts_the_loops_of_new_recipients_lists_and_mailboxes() {
    let daemon = Daemon::start();
    let (chat, feed, imap) = (
        Server::start().await,
        Server::start().await,
        Server::start().await,
    );
    let gate = "{approve: {roles: [responder], quorum: 1, expires: 1h}}";
    daemon
        .start_run(&format!(
            "{{do: http.call, with: {{connection: chat, method: GET, path: /}}, gate: {gate}}}"
        ))
        .await;
    daemon.write_secret("password", "pw");
    daemon.apply(&format!(
        "[approvals]\nnotify = ['webhook:chat']\n{}{}kind = 'list'\n\
         {}kind = 'imap'\nuser = 'u'\npassword_file = 'secrets/password'\nsubmission = 'phishing'",
        chat.connection("chat", "http"),
        feed.connection("feed", "http"),
        imap.connection("reports", "imap"),
    ));
    chat.request_with("is waiting").await;
    feed.request_with("GET /").await;
    imap.accept().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reload_opens_moves_and_closes_the_listener_for_hooks_and_replaces_its_certificate() {
    let daemon = Daemon::start();
    let (first, second) = (daemon.address(7443), daemon.address(7444));
    let certificate = async |address: &str| {
        let client = reqwest::Client::builder()
            .no_proxy()
            .tls_danger_accept_invalid_certs(true);
        let response = client
            .tls_info(true)
            .build()
            .unwrap()
            .get(format!("https://{address}/"))
            .send()
            .await;
        let tls = response
            .unwrap()
            .extensions_mut()
            .remove::<reqwest::tls::TlsInfo>();
        tls.unwrap().peer_certificate().unwrap().to_vec()
    };
    daemon.apply(&format!("[hooks]\nlisten = '{first}'\nnames = ['hooks.test']"));
    assert!(String::from_utf8_lossy(&certificate(&first).await).contains("hooks.test"));

    let own = format!("[hooks]\nlisten = '{second}'\ncert_file = 'secrets/chain'\nkey_file = 'secrets/key'");
    for name in ["one.test", "two.test"] {
        let made = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
        daemon.write_secret("chain", &made.cert.pem());
        daemon.write_secret("key", &made.signing_key.serialize_pem());
        daemon.apply(&own);
        assert_eq!(certificate(&second).await, made.cert.der().to_vec());
    }

    daemon.apply("");
    for address in [first, second] {
        wait::until("the listener closes", async || {
            TcpStream::connect(&address).is_err()
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reload_of_a_bad_file_changes_nothing_and_names_what_check_names() {
    let daemon = Daemon::start();
    daemon.apply("[connections.kept]\nurl = 'https://a.test'");
    let hooks = format!("[hooks]\nlisten = '{}'\n", daemon.address(7443));
    let status = daemon.reload(&format!(
        "[raft]\ntick = 5\n[leader]\nnode_lost_ms = 1\n{hooks}cert_file = 'no-chain'\nkey_file = 'no-key'\n\
         [connections.a]\nurl = 'ftp://a.test'\n[connections.b]\nurl_file = 'identity/no-secret'"
    ));
    assert!(status.starts_with("STATUS=reload failed"), "{status}");
    let check = daemon.cluster.command(0).arg("check").output().unwrap();
    assert_eq!(check.status.code(), Some(2));
    for said in [
        status,
        daemon.cluster.log(0),
        String::from_utf8(check.stderr).unwrap(),
    ] {
        for problem in [
            "raft.tick: unknown",
            "leader.node_lost_ms",
            "no-chain",
            "connections.a.url:",
            "no-secret",
        ] {
            assert!(said.contains(problem), "{problem}: {said}");
        }
    }
    assert_eq!(daemon.connections().await, ["kept"]);

    assert!(daemon.problems().await.contains("could not reload"));

    let _taken = TcpListener::bind(daemon.address(7443)).unwrap();
    assert!(daemon.reload(&hooks).contains("cannot listen for hooks"));
    assert_eq!(daemon.connections().await, ["kept"]);

    let status = daemon.reload("[raft]\ntick_ms = 20");
    assert_eq!(status, "STATUS=configuration reloaded; restart to apply [raft]");
    assert_eq!(daemon.connections().await, [""; 0]);
    assert!(!daemon.problems().await.contains("could not reload"));
}

#[tokio::test(flavor = "multi_thread")]
async fn recipient_of_approvals_without_a_connection_is_a_problem_of_its_coordinator() {
    let daemon = Daemon::start();
    let recipients = "[approvals]\nnotify = ['log:soc', 'webhook:chat']\n";
    daemon.apply(recipients);
    let problems = daemon.problems().await;
    assert!(
        problems.contains("cannot tell webhook:chat of approvals"),
        "{problems}"
    );
    daemon.apply(&format!("{recipients}[connections.chat]\nurl = 'https://a.test'"));
    assert!(!daemon.problems().await.contains("cannot tell"));
}

#[test]
fn manual_and_completions_need_no_configuration() {
    let folder = tempfile::tempdir().unwrap();
    let run = |arguments: [&str; 2]| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_cordon-coordinator"));
        let output = command.args(arguments).current_dir(&folder).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(run(["completions", "bash"]).contains("--config"));
    run(["manual", "man"]);
    let page = std::fs::read_to_string(folder.path().join("man/cordon-coordinator.8")).unwrap();
    assert!(page.contains("/etc/cordon/coordinator.toml") && !page.contains("completions"));
}
