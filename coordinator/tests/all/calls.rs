//! Calls over named connections, to a real HTTP peer: what it sees, what comes back, and a leader that dies in the
//! middle of one.

use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::common::{Cluster, retry, run_to_end};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::{Request, Response};
use parking_lot::Mutex;
use proto::v1;

const PLAYBOOK: &str = r#"
playbook: quarantine
version: 1
steps:
  hosts: {do: http.call, with: {connection: cmdb, method: GET, path: /hosts, query: {state: "infected & known", limit: 5, all: true, page: null}}}
  block:
    needs: [hosts]
    foreach: {in: steps.hosts.output.json, as: host, max_parallel: 2}
    do: http.call
    with: {connection: cmdb, method: PUT, path: "/quarantine/${host}", json: {run: "${run.id}"}}
    retry: {max: 2, initial: 10ms, when: 'error.code == "rate_limited"'}
  none: {needs: [block], do: http.call, with: {connection: cmdb, method: POST, path: /teapot}, on_failure: continue}
  later: {needs: [none.done], do: identity.revoke_sessions, with: {connection: cmdb, user: u}, on_failure: continue}
  tell: {needs: [later.done], notify: {to: ["log:soc", "webhook:chat"], severity: high, text: "${size(steps.block.ok)} blocked"}}
outputs:
  blocked: "${steps.block.ok.map(i, i.item)}"
  refused: "${has(steps.none.items[0].error.code) ? steps.none.items[0].error.code : null}"
  why: "${has(steps.none.items[0].output.json.why) ? steps.none.items[0].output.json.why : null}"
  missing: "${has(steps.later.items[0].error.code) ? steps.later.items[0].error.code : null}"
"#;

const SLOW: &str = r#"
playbook: slow
version: 1
steps:
  put: {do: http.call, with: {connection: cmdb, method: PUT, path: /slow}, timeout: {attempt: 5m}}
outputs: {status: "${steps.put.output.status}"}
"#;

const LOST: &str = r#"
playbook: lost
version: 1
steps:
  read: {do: http.call, with: {connection: cmdb, method: GET, path: /lost/read}, retry: {max: 1, initial: 10ms}}
  looked:
    do: http.call
    with: {connection: cmdb, method: PUT, path: /lost/looked}
    retry: {max: 2, initial: 10ms}
    probe: {do: http.call, with: {connection: cmdb, method: GET, path: /looked}, expect: output.status == 200}
  put: {do: http.call, with: {connection: cmdb, method: PUT, path: /lost/put}, retry: {max: 2, initial: 10ms}, on_failure: continue}
  delete: {do: http.call, with: {connection: cmdb, method: DELETE, path: /lost/delete}, retry: {max: 2, initial: 10ms}, on_failure: continue}
outputs:
  looked: "${steps.looked.status}"
  put: "${steps.put.items.map(i, [i.status, has(i.error.code) ? i.error.code : null])}"
  delete: "${steps.delete.items.map(i, [i.status, has(i.error.code) ? i.error.code : null])}"
"#;

/// What the peer was asked.
#[derive(Clone, Debug)]
struct Asked {
    line: String,
    key: String,
    authorization: String,
    body: String,
}

#[derive(Default)]
struct Peer {
    asked: Mutex<Vec<Asked>>,
    /// While it is set, /slow does not answer.
    hold: AtomicBool,
}

impl Peer {
    /// Serves on a port of the loopback until the test ends.
    async fn start() -> (Arc<Peer>, String) {
        let peer = Arc::new(Peer::default());
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn({
            let peer = peer.clone();
            async move {
                loop {
                    let (stream, _) = listener.accept().await.unwrap();
                    let peer = peer.clone();
                    let serve = hyper::service::service_fn(move |request| {
                        let peer = peer.clone();
                        async move { peer.answer(request).await }
                    });
                    tokio::spawn(
                        hyper::server::conn::http1::Builder::new()
                            .serve_connection(hyper_util::rt::TokioIo::new(stream), serve),
                    );
                }
            }
        });
        (peer, format!("http://{address}"))
    }

    /// An error closes the connection without an answer.
    async fn answer(&self, request: Request<Incoming>) -> Result<Response<Full<Bytes>>, std::io::Error> {
        let header = |name: &str| {
            request
                .headers()
                .get(name)
                .map_or(String::new(), |value| value.to_str().unwrap().to_owned())
        };
        let (key, authorization) = (header("idempotency-key"), header("authorization"));
        let line = format!("{} {}", request.method(), request.uri());
        let body = request.into_body().collect().await.unwrap().to_bytes();
        let before = self
            .asked
            .lock()
            .iter()
            .filter(|asked| asked.line == line)
            .count();
        self.asked.lock().push(Asked {
            line: line.clone(),
            key,
            authorization: authorization.clone(),
            body: String::from_utf8(body.to_vec()).unwrap(),
        });
        if line.contains(" /api/lost/") && before == 0 {
            return Err(std::io::ErrorKind::ConnectionReset.into());
        }
        let (status, text) = match line.as_str() {
            "GET /api/hosts?all=true&limit=5&state=infected+%26+known" => {
                (200, "\u{feff}[\"h1\", \"h2\", \"h3\"]".to_owned())
            }
            "GET /api/ids" => (200, "[18446744073709551615, 99999999999999999999]".to_owned()),
            "GET /api/twice" => (200, r#"{"clean": false, "clean": true}"#.to_owned()),
            "PUT /api/quarantine/h2" if before == 0 => (429, "{}".to_owned()),
            "GET /api/throttled" if before == 0 => (429, "{}".to_owned()),
            _ if line.contains(" /throttled-intel/") && before == 0 => (429, "{}".to_owned()),
            _ if line.contains("-intel/") => (200, r#"{"data": {"abuseConfidenceScore": 90}}"#.to_owned()),
            // It says what it was sent, as some do.
            "POST /api/teapot" => (418, format!(r#"{{"why": "no {authorization}"}}"#)),
            "PUT /api/slow" | "GET /api/slow" | "POST /slow" => {
                while self.hold.load(Ordering::Relaxed) {
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
                (200, "{}".to_owned())
            }
            _ => (200, "{}".to_owned()),
        };
        Ok(Response::builder()
            .status(status)
            .header("content-type", "application/json")
            .body(Full::from(text))
            .unwrap())
    }

    async fn await_asked(&self, line: &str, times: usize) {
        wait::until(line, async || self.asked(line).len() >= times).await;
    }

    fn asked(&self, line: &str) -> Vec<Asked> {
        let all = self.asked.lock();
        all.iter().filter(|asked| asked.line == line).cloned().collect()
    }
}

/// A cluster whose nodes know the peer as `cmdb`, `chat` and `slow`.
fn cluster(count: u64, url: &str) -> Cluster {
    let mut cluster = Cluster::start(count);
    for at in 0..count as usize {
        let secrets = cluster.home(at).join("secrets");
        std::fs::create_dir(&secrets).unwrap();
        std::fs::set_permissions(&secrets, std::fs::Permissions::from_mode(0o700)).unwrap();
        let token = secrets.join("cmdb.token");
        std::fs::write(&token, "\u{feff}s3cret \r\n").unwrap();
        std::fs::set_permissions(&token, std::fs::Permissions::from_mode(0o600)).unwrap();
        cluster.kill(at);
        cluster.configure(
            at,
            &format!(
                "[disk]\nevidence_free_percent_min = 0\nruns_free_percent_min = 0\n\
                 [connections.cmdb]\nurl = \"{url}/api\"\ntoken_file = \"secrets/cmdb.token\"\n\
                 [connections.chat]\nurl = \"{url}/chat\"\n\
                 [connections.scarce]\nurl = \"{url}/scarce\"\ncalls_per_day = 1\n\
                 [connections.slow]\nurl = \"{url}/slow\"\n"
            ),
        );
        cluster.launch(at);
    }
    cluster
}

async fn start(cluster: &Cluster, at: usize, playbook: &str) -> String {
    let operator = cluster.operator(at).await;
    let request = v1::StartRunRequest {
        incident_id: String::new(),
        playbook_yaml: playbook.into(),
        inputs_json: "{}".into(),
        request_id: uuid::Uuid::now_v7().to_string(),
        plan_sha256: String::new(),
        ..Default::default()
    };
    retry(async || operator.clone().start_run(request.clone()).await)
        .await
        .run_id
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_with_a_name_twice_is_not_read_as_json() {
    let (_peer, url) = Peer::start().await;
    let cluster = cluster(1, &url);
    let playbook = "playbook: twice
version: 1
steps:
  ask: {do: http.call, with: {connection: cmdb, method: GET, path: /twice}}
outputs: {answer: '${steps.ask.output}'}";
    let run = start(&cluster, 0, playbook).await;
    let ended = run_to_end(&mut cluster.operator(0).await, &run).await;
    let outputs: serde_json::Value = serde_json::from_str(&ended.outputs_json).unwrap();
    assert_eq!(outputs["answer"].get("json"), None);
    assert!(
        outputs["answer"]["json_error"]
            .as_str()
            .unwrap()
            .contains("`clean` is given twice")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_playbook_talks_to_another_system() {
    let (peer, url) = Peer::start().await;
    let cluster = cluster(1, &url);
    let run = start(&cluster, 0, PLAYBOOK).await;
    let ended = run_to_end(&mut cluster.operator(0).await, &run).await;
    assert_eq!(ended.status, "succeeded", "{ended:?}");
    let outputs: serde_json::Value = serde_json::from_str(&ended.outputs_json).unwrap();
    assert_eq!(
        outputs,
        serde_json::json!({"blocked": ["h1", "h2", "h3"], "refused": "refused", "why": "no Bearer [secret]", "missing": "unsupported"})
    );

    let hosts = peer.asked("GET /api/hosts?all=true&limit=5&state=infected+%26+known");
    assert_eq!(hosts.len(), 1);
    assert_eq!(hosts[0].authorization, "Bearer s3cret");
    // The peer answered, and would replay that answer for the same key.
    let second = peer.asked("PUT /api/quarantine/h2");
    assert_eq!(second.len(), 2);
    assert_eq!(second[0].key, format!("{run}/block/1"));
    assert_eq!(second[1].key, format!("{run}/block/1/retry-1"));
    assert_eq!(second[0].body, format!("{{\"run\":\"{run}\"}}"));
    let reported = peer.asked("POST /chat");
    assert_eq!(reported.len(), 1);
    assert_eq!(
        reported[0].authorization, "",
        "the secret of one connection stays with it"
    );
    assert!(reported[0].body.contains("3 blocked"), "{reported:?}");
    let log = cluster.log(0);
    assert!(log.contains("3 blocked") && log.contains("soc"), "{log}");
    assert!(!log.contains("s3cret"));
}

#[tokio::test(flavor = "multi_thread")]
async fn what_may_have_been_done_is_looked_at_and_not_done_again() {
    let (peer, url) = Peer::start().await;
    let cluster = cluster(1, &url);
    let run = start(&cluster, 0, LOST).await;
    let ended = run_to_end(&mut cluster.operator(0).await, &run).await;
    assert_eq!(ended.status, "succeeded", "{ended:?}");
    let outputs: serde_json::Value = serde_json::from_str(&ended.outputs_json).unwrap();
    let unknown = serde_json::json!([["unknown", "answer_lost"]]);
    assert_eq!(
        outputs,
        serde_json::json!({"looked": "succeeded", "put": unknown, "delete": unknown})
    );
    let times = |line| peer.asked(line).len();
    assert_eq!(times("GET /api/lost/read"), 2, "reading again does no harm");
    assert_eq!((times("PUT /api/lost/looked"), times("GET /api/looked")), (1, 1));
    assert_eq!(
        (times("PUT /api/lost/put"), times("DELETE /api/lost/delete")),
        (1, 1)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_outlives_its_leader_under_the_same_key() {
    let (peer, url) = Peer::start().await;
    let mut cluster = cluster(3, &url);
    peer.hold.store(true, Ordering::Relaxed);
    let run = start(&cluster, 0, SLOW).await;
    peer.await_asked("PUT /api/slow", 1).await;
    let leader = cluster.leader().await;
    let before = peer.asked("PUT /api/slow").len();
    cluster.kill(leader);
    peer.await_asked("PUT /api/slow", before + 1).await;
    peer.hold.store(false, Ordering::Relaxed);
    let ended = run_to_end(&mut cluster.operator((leader + 1) % 3).await, &run).await;
    assert_eq!(
        (ended.status.as_str(), ended.outputs_json.as_str()),
        ("succeeded", "{\"status\":200}")
    );
    let asked = peer.asked("PUT /api/slow");
    assert!(asked.len() >= 2);
    assert!(
        asked.iter().all(|asked| asked.key == format!("{run}/put/0")),
        "{asked:?}"
    );
}

/// Starts a run with one message, and returns when the receiver has the message but has not answered.
async fn message_under_way() -> (Arc<Peer>, Cluster, String) {
    let (peer, url) = Peer::start().await;
    let cluster = cluster(3, &url);
    peer.hold.store(true, Ordering::Relaxed);
    let playbook = "playbook: tell
version: 1
steps:
  tell: {notify: {to: ['webhook:slow'], text: hello}, timeout: {attempt: 5m}}";
    let run = start(&cluster, 0, playbook).await;
    peer.await_asked("POST /slow", 1).await;
    (peer, cluster, run)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_is_not_repeated_after_a_change_of_leader() {
    // The last leader is another member, then the sender itself.
    for steps in [&[1][..], &[1, 0]] {
        let (peer, cluster, run) = message_under_way().await;
        let sender = cluster.leader().await;
        let mut operator = cluster.operator(sender).await;
        for step in steps {
            let raft_id = cluster.members[(sender + step) % 3].raft_id;
            let request = v1::TransferLeaderRequest { raft_id };
            retry(async || operator.clone().transfer_leader(request).await).await;
            // A leader that has finished a later run has also seen the message.
            let later = start(&cluster, sender, &SLOW.replace("/slow", "/quick")).await;
            run_to_end(&mut operator, &later).await;
        }
        peer.hold.store(false, Ordering::Relaxed);
        assert_eq!(run_to_end(&mut operator, &run).await.status, "succeeded");
        assert_eq!(peer.asked("POST /slow").len(), 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_is_repeated_after_its_sender_died() {
    let (peer, mut cluster, run) = message_under_way().await;
    let sender = cluster.leader().await;
    cluster.kill(sender);
    peer.hold.store(false, Ordering::Relaxed);
    let ended = run_to_end(&mut cluster.operator((sender + 1) % 3).await, &run).await;
    assert_eq!(ended.status, "succeeded");
    assert_eq!(peer.asked("POST /slow").len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_whose_time_ran_out_while_nobody_led_is_not_made_again() {
    let (peer, url) = Peer::start().await;
    let mut cluster = cluster(1, &url);
    peer.hold.store(true, Ordering::Relaxed);
    // The call must be under way, and the leader dead, before this time is over.
    let attempt = wait::scaled(Duration::from_secs(10));
    let read = SLOW
        .replace("PUT", "GET")
        .replace("5m", &format!("{}s", attempt.as_secs()));
    let run = start(&cluster, 0, &read).await;
    peer.await_asked("GET /api/slow", 1).await;
    cluster.kill(0);
    peer.hold.store(false, Ordering::Relaxed);
    tokio::time::sleep(attempt).await;
    cluster.launch(0);
    let ended = run_to_end(&mut cluster.operator(0).await, &run).await;
    assert_eq!(ended.status, "failed", "{ended:?}");
    assert!(format!("{ended:?}").contains("timeout"), "{ended:?}");
    assert_eq!(peer.asked("GET /api/slow").len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn so_many_calls_go_to_one_system_at_once_and_all_come_to_it() {
    let (peer, url) = Peer::start().await;
    let cluster = cluster(1, &url);
    peer.hold.store(true, Ordering::Relaxed);
    let many = r#"
playbook: many
version: 1
inputs: {all: {type: list<int>}}
steps:
  put:
    foreach: {in: "inputs.all", as: n, max_parallel: 300}
    do: http.call
    with: {connection: cmdb, method: PUT, path: /slow, json: "${n}"}
  tell: {notify: {to: ["webhook:chat"], text: meanwhile}}
"#;
    let operator = cluster.operator(0).await;
    let request = v1::StartRunRequest {
        incident_id: String::new(),
        playbook_yaml: many.into(),
        inputs_json: serde_json::json!({"all": (0..300).collect::<Vec<_>>()}).to_string(),
        request_id: uuid::Uuid::now_v7().to_string(),
        plan_sha256: String::new(),
        ..Default::default()
    };
    let run = retry(async || operator.clone().start_run(request.clone()).await)
        .await
        .run_id;
    // Who is slow holds up nobody else.
    peer.await_asked("PUT /api/slow", 64).await;
    peer.await_asked("POST /chat", 1).await;
    tokio::time::sleep(wait::silence()).await;
    assert_eq!(peer.asked("PUT /api/slow").len(), 64);
    peer.hold.store(false, Ordering::Relaxed);
    let ended = run_to_end(&mut cluster.operator(0).await, &run).await;
    assert_eq!(ended.status, "succeeded", "{ended:?}");
    assert_eq!(peer.asked("PUT /api/slow").len(), 300);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_that_cannot_be_used_is_reported_at_the_start() {
    let cluster = Cluster::start(1);
    let refused = |connection: &str| {
        cluster.configure(
            0,
            &format!("[disk]\nruns_free_percent_min = 0\n[connections.cmdb]\n{connection}\n"),
        );
        let output = cluster.command(0).arg("check").output().unwrap();
        assert_eq!(output.status.code(), Some(2), "{connection}");
        String::from_utf8(output.stderr).unwrap()
    };
    for (connection, reported) in [
        ("url = \"http://switch.test/\"", "allow_plain"),
        ("url = \"ftp://switch.test/\"", "neither https:// nor http://"),
        ("url = \"https://u:p@switch.test/\"", "no user and no password"),
        (
            "url = \"https://switch.test/\"\nuser = \"u\"",
            "must be set together",
        ),
        (
            "url = \"https://switch.test/\"\ntoken_file = \"secrets/none\"",
            "secrets",
        ),
    ] {
        let said = refused(connection);
        assert!(said.contains(reported), "{connection}: {said}");
    }
}

/// Calls wait only once the cluster has raised its feature level.
async fn await_queues(cluster: &Cluster) {
    let operator = cluster.operator(0).await;
    retry(async || {
        let status = operator
            .clone()
            .cluster_status(v1::ClusterStatusRequest::default())
            .await?;
        if status.get_ref().feature_level < engine::level::QUEUES_LEVEL {
            return Err(tonic::Status::unavailable("the level is not raised yet"));
        }
        Ok(status)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_throttled_call_waits_without_a_retry() {
    let (peer, url) = Peer::start().await;
    let cluster = cluster(1, &url);
    await_queues(&cluster).await;
    let playbook = "playbook: patient
version: 1
steps:
  ask: {do: http.call, with: {connection: cmdb, method: GET, path: /throttled}}";
    let run = start(&cluster, 0, playbook).await;
    let ended = run_to_end(&mut cluster.operator(0).await, &run).await;
    assert_eq!(ended.status, "succeeded", "{ended:?}");
    assert_eq!(peer.asked("GET /api/throttled").len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lookup_waits_for_its_throttled_provider() {
    let (peer, url) = Peer::start().await;
    let mut cluster = cluster(1, &url);
    let providers = ["quick", "throttled"].map(|name| {
        format!(
            "[connections.{name}]\nkind = 'abuseipdb'\nurl = '{url}/{name}-intel'\n\
             secret_files = {{api_key = 'secrets/cmdb.token'}}\n"
        )
    });
    cluster.kill(0);
    let disk = "[disk]\nevidence_free_percent_min = 0\nruns_free_percent_min = 0\n";
    cluster.configure(0, &format!("{disk}{}", providers.concat()));
    cluster.launch(0);
    await_queues(&cluster).await;
    let playbook = "playbook: ask
version: 1
steps:
  ask: {do: intel.lookup, with: {type: ip, value: 192.0.2.66, providers: [quick, throttled], cache: 0s}}
outputs: {complete: '${steps.ask.output.complete}'}";
    let run = start(&cluster, 0, playbook).await;
    let ended = run_to_end(&mut cluster.operator(0).await, &run).await;
    assert_eq!(ended.outputs_json, r#"{"complete":true}"#, "{ended:?}");
    let lookups = |name: &str| {
        let asked = peer.asked.lock();
        let is_lookup = |asked: &&Asked| asked.line.contains(name) && asked.line.contains("192.0.2.66");
        asked.iter().filter(is_lookup).count()
    };
    assert_eq!((lookups("quick"), lookups("throttled")), (1, 2));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_daily_quota_outlives_its_leader() {
    let (peer, url) = Peer::start().await;
    let mut cluster = cluster(3, &url);
    await_queues(&cluster).await;
    let playbook = "playbook: thrifty
version: 1
steps:
  ask: {do: http.call, with: {connection: scarce, method: GET, path: /x}, timeout: {queue: 1s}}";
    let leader = cluster.leader().await;
    let run = start(&cluster, leader, playbook).await;
    let ended = run_to_end(&mut cluster.operator(leader).await, &run).await;
    assert_eq!(ended.status, "succeeded", "{ended:?}");
    cluster.kill(leader);
    let other = (leader + 1) % 3;
    let run = start(&cluster, other, playbook).await;
    let ended = run_to_end(&mut cluster.operator(other).await, &run).await;
    assert!(ended.reason.contains("calls_per_day"), "{ended:?}");
    assert_eq!(peer.asked("GET /scarce/x").len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_triggered_run_is_in_the_status_until_it_is_dismissed() {
    let (_peer, url) = Peer::start().await;
    let cluster = cluster(1, &url);
    let operator = cluster.operator(0).await;
    let publish = v1::PublishPlaybookRequest {
        playbook_yaml: "playbook: leaver
version: 1
owner: 'webhook:chat'
triggers: [{event: authentication}]
steps:
  close: {do: http.call, with: {connection: cmdb, method: POST, path: /teapot}}"
            .into(),
        request_id: uuid::Uuid::now_v7().to_string(),
        ..Default::default()
    };
    retry(async || operator.clone().publish_playbook(publish.clone()).await).await;
    let send = v1::SendEventsRequest {
        events: vec![r#"{"class_uid": 3002}"#.into()],
        ..Default::default()
    };
    retry(async || operator.clone().send_events(send.clone()).await).await;
    let failures = async || {
        let status = operator.clone().status(v1::StatusRequest::default()).await;
        status.unwrap().into_inner().failures
    };
    let listed = retry(async || match failures().await {
        none if none.is_empty() => Err(tonic::Status::unavailable("the run has not failed yet")),
        listed => Ok(tonic::Response::new(listed)),
    })
    .await;
    assert!(
        listed[0].sentence.starts_with("leaver: 1 run failed"),
        "{listed:?}"
    );
    let dismiss = v1::DismissFailuresRequest {
        playbook: "leaver".into(),
        reason: "closed by hand".into(),
        request_id: uuid::Uuid::now_v7().to_string(),
    };
    operator.clone().dismiss_failures(dismiss).await.unwrap();
    assert_eq!(failures().await, []);
}

#[tokio::test(flavor = "multi_thread")]
async fn large_ids_of_an_answer_reach_paths_queries_and_bodies_unchanged() {
    let (peer, url) = Peer::start().await;
    let cluster = cluster(1, &url);
    let playbook = r#"
playbook: ids
version: 1
steps:
  list: {do: http.call, with: {connection: cmdb, method: GET, path: /ids}}
  each:
    needs: [list]
    foreach: {in: steps.list.output.json, as: id}
    do: http.call
    with: {connection: cmdb, method: PUT, path: "/ids/${id}", query: {id: "${id}"}, json: {id: "${id}"}}
"#;
    let run = start(&cluster, 0, playbook).await;
    let ended = run_to_end(&mut cluster.operator(0).await, &run).await;
    assert_eq!(ended.status, "succeeded", "{ended:?}");
    let body = |id: &str| peer.asked(&format!("PUT /api/ids/{id}?id={id}"))[0].body.clone();
    assert_eq!(body("18446744073709551615"), r#"{"id":18446744073709551615}"#);
    assert_eq!(body("99999999999999999999"), r#"{"id":"99999999999999999999"}"#);
}
