//! Hosts share rows, and each list still belongs to its host alone.

use std::path::PathBuf;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use pack::Cut;
use proto::v1;
use sha2::{Digest, Sha256};
use tonic::Status;

use super::{Api, audited, channel, objects, person};
use crate::common::{Cluster, Enrolled, Session, code, retry, start_run};

const PLAYBOOK: &str = "
playbook: ask
version: 1
inputs: {hosts: {type: list<host>, min: 1}}
targets: {all: {hosts: '${inputs.hosts}'}}
steps:
  ask: {targets: all, do: host.query, with: {table: startup, pack: true}}
";

struct Host {
    agent: Enrolled,
    key: v1::AttemptKey,
    endpoint: String,
    _session: Session,
}

pub fn offer(key: &v1::AttemptKey, content: &str) -> v1::EvidenceOffer {
    v1::EvidenceOffer {
        key: Some(key.clone()),
        path: catalogue::query::PACKED_ROWS.into(),
        content: objects::upload(key, content).trailer,
    }
}

fn sha256(content: &str) -> String {
    hex::encode(Sha256::digest(content))
}

/// Common rows, and a last one of this host.
fn rows(host: usize) -> String {
    let names = (0..200).map(|row| row.to_string()).chain([format!("own-{host}")]);
    names
        .map(|name| format!("{{\"path\":\"/{name}\",\"changed_ms\":{}}}\n", 1_000_000 + host))
        .collect()
}

async fn ask<const N: usize>(cluster: &Cluster, at: usize, playbook: &str, names: [&str; N]) -> Vec<Host> {
    let (endpoint, mut attached, mut hosts) = (cluster.agent_endpoint(at), Vec::new(), Vec::new());
    for name in names {
        let agent = cluster.enroll(at, name).await;
        attached.push((agent.attach(&endpoint).await, agent));
    }
    start_run(&mut cluster.operator(at).await, playbook, &names).await;
    for (mut session, agent) in attached {
        let key = session.assignment().await.key.unwrap();
        hosts.push(Host {
            agent,
            key,
            endpoint: endpoint.clone(),
            _session: session,
        });
    }
    hosts
}

impl Host {
    /// Offers one list, and sends the wanted pieces after `change`. Returns how many were wanted.
    async fn put(&self, list: &str, change: fn(&Bytes) -> Bytes) -> Result<usize, Status> {
        let (Cut { pieces, numbers }, (second, later)) =
            (Cut::of(list.as_bytes()).unwrap(), tokio::sync::oneshot::channel());
        let first = v1::PutListRequest {
            offer: Some(offer(&self.key, list)),
            piece_hashes: pieces.iter().flat_map(Sha256::digest).collect(),
            ..Default::default()
        };
        let requests = stream::iter([first]).chain(stream::once(later).flat_map(stream::iter));
        let mut replies = self
            .agent
            .client(&self.endpoint)
            .await
            .put_list(requests)
            .await?
            .into_inner();
        let wanted = replies.message().await?.unwrap().wanted;
        let pieces = wanted
            .iter()
            .map(|index| change(&pieces[*index as usize]))
            .collect();
        second
            .send(v1::PutListRequest {
                pieces,
                numbers,
                ..Default::default()
            })
            .unwrap();
        assert_eq!(
            replies.message().await?.unwrap().receipt.unwrap().sha256,
            sha256(list)
        );
        Ok(wanted.len())
    }
}

/// As a client that knows no packs.
async fn read(api: &mut Api, sha256: String) -> Result<Vec<u8>, Status> {
    let parts = api
        .get_evidence(v1::GetEvidenceRequest {
            sha256,
            ..Default::default()
        })
        .await?
        .into_inner();
    parts.map_ok(|part| part.data.to_vec()).try_concat().await
}

async fn lists(api: &Api, hosts: std::ops::Range<usize>) -> v1::GetListsReply {
    let request = v1::GetListsRequest {
        sha256: hosts.map(|host| sha256(&rows(host))).collect(),
        ..Default::default()
    };
    retry(async || api.clone().get_lists(request.clone()).await).await
}

fn files(cluster: &Cluster) -> Vec<PathBuf> {
    let entries = |folder: PathBuf| {
        std::fs::read_dir(folder)
            .unwrap()
            .map(|entry| entry.unwrap().path())
    };
    entries(cluster.home(0).join("data/evidence/sha256"))
        .flat_map(entries)
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn packs_take_common_rows_once_and_survive_their_leader() {
    let mut cluster = Cluster::start(3);
    let leader = cluster.leader().await;
    let hosts = ask(
        &cluster,
        leader,
        PLAYBOOK,
        ["a", "b", "c", "d", "guesser", "liar"],
    )
    .await;
    let forged = hosts[5]
        .put(&rows(0), |piece| piece.to_ascii_uppercase().into())
        .await;
    assert_eq!(code(&forged.unwrap_err()), "invalid");
    let all = Cut::of(rows(0).as_bytes()).unwrap().pieces.len();
    for (at, wanted) in [all, all, all, 1].into_iter().enumerate() {
        assert_eq!(hosts[at].put(&rows(at), Bytes::clone).await.unwrap(), wanted);
    }
    // A right guess of another host's row looks like a wrong one, and there is no second guess.
    assert_eq!(hosts[4].put(&rows(0), Bytes::clone).await.unwrap(), 1);
    assert_eq!(
        code(&hosts[4].put(&rows(1), Bytes::clone).await.unwrap_err()),
        "send_whole"
    );

    cluster.kill(leader);
    let mut admin = cluster.operator(cluster.alive()[0]).await;
    wait::until("all lists", async || {
        lists(&admin, 0..4).await.lines.len() == 200 + 4
    })
    .await;
    assert_eq!(
        read(&mut admin, sha256(&rows(3))).await.unwrap(),
        rows(3).as_bytes()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn packs_keep_scopes_and_give_nothing_damaged() {
    let cluster = Cluster::start(1);
    let (hosts, mut admin) = (
        ask(&cluster, 0, PLAYBOOK, ["a", "b"]).await,
        cluster.operator(0).await,
    );
    let [own, other] = [rows(0), rows(1)];
    tokio::try_join!(
        hosts[0].put(&own, Bytes::clone),
        hosts[1].put(&other, Bytes::clone)
    )
    .unwrap();
    objects::label(&mut admin, "a", "berlin").await;
    let mut scoped = Api::new(
        channel(
            &cluster,
            0,
            &person(&cluster, "scoped", "responder", "berlin").await,
        )
        .await,
    );
    let seen = lists(&scoped, 0..2).await;
    assert_eq!(
        (seen.lists.len(), &seen.lists[0].sha256, seen.lines.len()),
        (1, &sha256(&own), 201)
    );
    audited(&mut admin, "scoped", "evidence.read", "").await;
    assert_eq!(
        code(&read(&mut scoped, sha256(&other)).await.unwrap_err()),
        "out_of_scope"
    );

    for file in files(&cluster) {
        let name = file.file_name().unwrap().to_str().unwrap().to_owned();
        assert_eq!(code(&read(&mut admin, name).await.unwrap_err()), "not_found");
        std::fs::write(file, "rot").unwrap();
    }
    assert_eq!(lists(&admin, 0..2).await.lists, []);
    assert!(
        read(&mut admin, sha256(&own))
            .await
            .unwrap_err()
            .message()
            .contains("damaged")
    );
    // Asking again repairs the list.
    ask(&cluster, 0, PLAYBOOK, ["c"]).await[0]
        .put(&own, Bytes::clone)
        .await
        .unwrap();
    assert_eq!(read(&mut admin, sha256(&own)).await.unwrap(), own.as_bytes());
}

#[tokio::test(flavor = "multi_thread")]
async fn unchanged_file_must_be_sound_and_from_the_same_host() {
    let cluster = Cluster::start(1);
    let check = PLAYBOOK.replace("host.query, with: {table: startup, pack: true}", "host.check");
    let hosts = ask(&cluster, 0, &check, ["a", "b"]).await;
    let client = async |at: usize| hosts[at].agent.client(&hosts[at].endpoint).await;
    let again = async |at: usize| {
        client(at)
            .await
            .put_unchanged(offer(&hosts[at].key, "inventory"))
            .await
    };
    let unknown = again(1).await.unwrap_err();
    client(0)
        .await
        .put_evidence(stream::iter([objects::upload(&hosts[0].key, "inventory")]))
        .await
        .unwrap();
    assert_eq!(again(0).await.unwrap().get_ref().sha256, sha256("inventory"));
    assert_eq!(again(1).await.unwrap_err().message(), unknown.message());
    std::fs::write(&files(&cluster)[0], "rot").unwrap();
    assert_eq!(code(&again(0).await.unwrap_err()), "send_whole");
}

#[tokio::test(flavor = "multi_thread")]
async fn older_agent_gets_no_parameter_that_it_would_refuse() {
    let cluster = Cluster::start(1);
    let agent = cluster.enroll(0, "old").await;
    let mut session = agent
        .open(
            &cluster.agent_endpoint(0),
            v1::Hello {
                packs_rows: false,
                checks_sought: false,
                ..agent.hello()
            },
        )
        .await
        .unwrap();
    session.next().await.unwrap();
    let playbook = PLAYBOOK.replace("startup", "files, sought: {prefixes: [/bin/]}");
    start_run(&mut cluster.operator(0).await, &playbook, &["old"]).await;
    assert_eq!(session.assignment().await.parameters_json, r#"{"table":"files"}"#);
}
