//! Bare mutual TLS with the certificates and algorithms of agents.

use std::time::Instant;

use certs::tls::{ClientTls, ConnectOptions, ServerTls};
use certs::{Identity, IssuingCa, Role, SpiffeId};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::{Value, json};

use crate::processor;

pub(super) const DOMAIN: &str = "bench.cordon";
/// Connections that are at work at once.
const AT_ONCE: usize = 128;

/// Opens connections, and returns one line.
pub async fn measure(connections: usize) -> anyhow::Result<Value> {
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
    let (began, before_us) = (Instant::now(), processor::used_us(std::iter::empty())?);
    let _open = tokio::try_join!(accept, dial)?;
    Ok(json!({
        "per_s": (connections as f64 / began.elapsed().as_secs_f64()).round(),
        "processor_us": (processor::used_us(std::iter::empty())? - before_us) / connections as u64,
    }))
}

pub(super) fn issue(role: Role) -> anyhow::Result<(Identity, IssuingCa)> {
    let ca = IssuingCa::create(role, DOMAIN, certs::CA_VALIDITY)?;
    let (key, csr) = certs::new_key_and_csr()?;
    let chain = ca.issue_from_csr(&csr, &SpiffeId::new(DOMAIN, role, "bare")?, role.validity())?;
    Ok((Identity::new(key, chain)?, ca))
}

/// Does the work for each item, on all cores.
pub(super) async fn each<I, T, F>(
    items: impl IntoIterator<Item = I>,
    work: impl Fn(I) -> F,
) -> anyhow::Result<Vec<T>>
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
