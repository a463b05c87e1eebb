//! Puts into three members of etcd, by gRPC to the leader, without TLS.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tokio::process::Command;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Endpoint};

use super::{NODES, Servers, free_addresses};
use crate::commit::COMMAND_BYTES;

/// Clients that share a connection.
const CLIENTS_PER_CONNECTION: usize = 64;

// The fields of etcd's API (`etcdserverpb`) that are used here.
#[derive(Clone, prost::Message)]
struct Put {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

#[derive(Clone, prost::Message)]
struct Header {
    #[prost(uint64, tag = "2")]
    member_id: u64,
    #[prost(int64, tag = "3")]
    revision: i64,
}

/// The answer to a put, which has only the header, or to a request for the status.
#[derive(Clone, prost::Message)]
struct Answer {
    #[prost(message, required, tag = "1")]
    header: Header,
    #[prost(uint64, tag = "4")]
    leader: u64,
}

/// One line for each number of clients.
pub async fn commits(program: &Path, clients: &[usize], seconds: u64) -> anyhow::Result<Vec<Value>> {
    let mut servers = Servers::new()?;
    let urls: Vec<String> = free_addresses(2 * NODES)?
        .iter()
        .map(|address| format!("http://{address}"))
        .collect();
    let (client_urls, peer_urls) = urls.split_at(NODES);
    let members: Vec<String> = (0..NODES).map(|n| format!("m{n}={}", peer_urls[n])).collect();
    for n in 0..NODES {
        let mut command = Command::new(program);
        command
            .current_dir(servers.folder())
            .args([
                "--name",
                &format!("m{n}"),
                "--initial-cluster",
                &members.join(","),
            ])
            .args(["--listen-client-urls", &client_urls[n]])
            .args(["--advertise-client-urls", &client_urls[n]])
            .args(["--listen-peer-urls", &peer_urls[n]])
            .args(["--initial-advertise-peer-urls", &peer_urls[n]]);
        servers.spawn(&mut command)?;
    }
    let leader = servers.ready(async || find_leader(client_urls).await).await?;
    let mut lines = Vec::new();
    for &clients in clients {
        lines.push(measure(&servers, &leader, clients, seconds).await?);
    }
    servers.stop().await?;
    Ok(lines)
}

async fn find_leader(urls: &[String]) -> anyhow::Result<Endpoint> {
    let mut leader = None;
    for url in urls {
        let endpoint = Endpoint::from_shared(url.clone())?;
        let status = status(&endpoint).await?;
        if status.leader == status.header.member_id {
            leader = Some(endpoint);
        }
    }
    leader.context("etcd has no leader")
}

async fn measure(
    servers: &Servers,
    leader: &Endpoint,
    clients: usize,
    seconds: u64,
) -> anyhow::Result<Value> {
    let mut connections = Vec::new();
    for _ in 0..clients.div_ceil(CLIENTS_PER_CONNECTION) {
        connections.push(leader.connect().await?);
    }
    let (revision, processor_us) = (status(leader).await?.header.revision, servers.processor_us()?);
    let began = Instant::now();
    let until = began + Duration::from_secs(seconds);
    let mut tasks = tokio::task::JoinSet::new();
    for client in 0..clients {
        let connection = connections[client / CLIENTS_PER_CONNECTION].clone();
        let key = format!("{client:016}").into_bytes();
        let value = vec![b'x'; COMMAND_BYTES - key.len()];
        let put = Put { key, value };
        tasks.spawn(async move {
            let mut puts = 0_u64;
            while Instant::now() < until {
                call(connection.clone(), "/etcdserverpb.KV/Put", put.clone()).await?;
                puts += 1;
            }
            anyhow::Ok(puts)
        });
    }
    let puts: u64 = tasks.join_all().await.into_iter().sum::<anyhow::Result<u64>>()?;
    let (lasted, processor_us) = (began.elapsed(), servers.processor_us()? - processor_us);
    let recorded = status(leader).await?.header.revision - revision;
    ensure!(
        u64::try_from(recorded) == Ok(puts),
        "etcd acknowledged {puts} puts, and recorded {recorded}"
    );
    Ok(json!({
        "clients": clients,
        "per_s": (puts as f64 / lasted.as_secs_f64()).round(),
        "processor_us": processor_us / puts.max(1),
    }))
}

async fn status(member: &Endpoint) -> anyhow::Result<Answer> {
    call(member.connect().await?, "/etcdserverpb.Maintenance/Status", ()).await
}

async fn call<T: prost::Message + 'static>(
    connection: Channel,
    path: &'static str,
    request: T,
) -> anyhow::Result<Answer> {
    let mut grpc = Grpc::new(connection);
    grpc.ready().await?;
    let (path, codec) = (
        PathAndQuery::from_static(path),
        tonic_prost::ProstCodec::default(),
    );
    Ok(grpc
        .unary(tonic::Request::new(request), path, codec)
        .await?
        .into_inner())
}
