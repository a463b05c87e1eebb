//! Bare mutual TLS with the certificates and algorithms of agents: the limit of attaching, and of a task on every agent.

use std::time::Instant;

use certs::tls::{ClientTls, ConnectOptions, ServerTls};
use certs::{Identity, IssuingCa, Role, SpiffeId};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::processor;

const DOMAIN: &str = "bench.cordon";
/// Connections that are at work at once.
const AT_ONCE: usize = 128;
/// About the size of an assignment, and of a report.
const MESSAGE_BYTES: usize = 256;

/// Opens connections, then echoes one message on each. Returns a line for the handshakes and one for the round trips.
pub async fn measure(connections: usize) -> anyhow::Result<(Value, Value)> {
    let (server, coordinators) = issue(Role::Coordinator)?;
    let (client, agents) = issue(Role::Agent)?;
    let server = ServerTls::new(server, Some(agents.roots()?), Some(Role::Agent), DOMAIN)?;
    let client = ClientTls::new(Some(client), &coordinators.roots()?, DOMAIN)?;
    let listener = certs::tls::listen("127.0.0.1:0".parse()?)?;
    let endpoint = listener.local_addr()?.to_string();
    let mut incoming = certs::tls::incoming(listener, server);
    let accept = async {
        let mut accepted = Vec::new();
        while accepted.len() < connections
            && let Some(stream) = incoming.try_next().await?
        {
            accepted.push(stream);
        }
        anyhow::Ok(accepted)
    };
    let dial = each(0..connections, |_| {
        let (endpoint, client) = (endpoint.clone(), client.clone());
        async move {
            let options = ConnectOptions::default();
            Ok(certs::tls::dial(&endpoint, &client, Role::Coordinator, &options).await?)
        }
    });
    let ((accepted, dialled), handshakes) =
        timed(connections, async { tokio::try_join!(accept, dial) }).await?;

    let mut echoes = tokio::task::JoinSet::new();
    for mut stream in accepted {
        echoes.spawn(async move {
            let mut message = [0; MESSAGE_BYTES];
            stream.read_exact(&mut message).await?;
            stream.write_all(&message).await?;
            stream.flush().await.map(|()| stream)
        });
    }
    let ask = each(dialled, |mut stream| async move {
        let mut message = [7; MESSAGE_BYTES];
        stream.write_all(&message).await?;
        stream.flush().await?;
        stream.read_exact(&mut message).await?;
        Ok(stream)
    });
    let (_open, round_trips) = timed(connections, ask).await?;
    Ok((handshakes, round_trips))
}

fn issue(role: Role) -> anyhow::Result<(Identity, IssuingCa)> {
    let ca = IssuingCa::create(role, DOMAIN, certs::CA_VALIDITY)?;
    let (key, csr) = certs::new_key_and_csr()?;
    let chain = ca.issue_from_csr(&csr, &SpiffeId::new(DOMAIN, role, "bare")?, role.validity())?;
    Ok((Identity::new(key, chain)?, ca))
}

/// Does the work for each item, on all cores.
async fn each<I, T, F>(items: impl IntoIterator<Item = I>, work: impl Fn(I) -> F) -> anyhow::Result<Vec<T>>
where
    T: Send + 'static,
    F: Future<Output = anyhow::Result<T>> + Send + 'static,
{
    let tasks = stream::iter(items).map(|item| tokio::spawn(work(item)));
    tasks
        .buffer_unordered(AT_ONCE)
        .map(|ended| ended?)
        .try_collect()
        .await
}

async fn timed<T>(count: usize, work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<(T, Value)> {
    let (began, before_us) = (Instant::now(), processor::used_us(std::iter::empty())?);
    let result = work.await?;
    let line = json!({
        "per_s": (count as f64 / began.elapsed().as_secs_f64()).round(),
        "processor_us": (processor::used_us(std::iter::empty())? - before_us) / count as u64,
    });
    Ok((result, line))
}
