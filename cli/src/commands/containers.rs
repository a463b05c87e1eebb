//! Takes pods, workloads and containers where a command takes hosts. docs/guides/containers.md lists their names.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use adhoc::containers::{Located, Target, hosts_of, locate};
use client::{Api, Client, ErrorKind, words::named};
use proto::v1::{GetAgentRequest, WhoAmIRequest};

use super::hosts::{Choice, usage};
use crate::{
    args::ContainerFlags,
    error::{CliError, Result},
    exit_codes,
};

/// How long a container that has just started may take to be reported.
const REPORTED_WITHIN: Duration = Duration::from_secs(6);

/// What a command acts on.
#[derive(Clone, Debug, Default)]
pub(super) struct Targets {
    pub hosts: Vec<String>,
    /// Empty: the hosts themselves.
    pub containers: Vec<Target>,
}

/// What one task is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unit {
    Container,
    /// A whole pod, or a container outside of Kubernetes.
    Network,
}

/// Finds the hosts of a choice, or the containers that its names mean. The name of a host wins.
pub(super) async fn choose(
    client: &mut Client,
    choice: Choice,
    flags: &ContainerFlags,
    unit: Unit,
) -> Result<Targets> {
    let (mut found, mut others) = (Vec::new(), Vec::new());
    for word in &choice.selection.names {
        let name = flags
            .namespace
            .as_ref()
            .map_or(word.clone(), |namespace| format!("{namespace}/{word}"));
        // A long list from a file would cost a call for each name.
        let own = if name.contains('/') || choice.is_typed(word) {
            find(client, &name, flags).await?
        } else {
            Vec::new()
        };
        others.extend(own.is_empty().then_some(word));
        found.extend(own);
    }
    if found.is_empty() {
        return on_hosts(client, choice, flags).await;
    }
    if !others.is_empty() || !choice.selection.tests.is_empty() {
        let what = others
            .first()
            .map_or("`--select` chooses hosts".to_owned(), |other| {
                format!("no pod or container is called `{other}`")
            });
        return Err(usage(what).with_hint("one command takes either hosts, or pods and containers"));
    }
    if let Some(Located { host, container, .. }) = found
        .iter()
        .find(|one| unit == Unit::Network && one.container.has_host_network)
    {
        let what = format!(
            "{} uses the network of its host, so it cannot be cut off alone",
            container.pod_or_name()
        );
        return Err(CliError::new(exit_codes::REFUSED, what)
            .with_hint(format!("pause its processes, or run `cordon isolate {host}`")));
    }
    let target = |one: Located| Target {
        name: if unit == Unit::Network {
            one.container.pod_or_name()
        } else {
            one.container.full_name()
        },
        host: one.host,
    };
    let containers = Vec::from_iter(BTreeSet::from_iter(found.into_iter().map(target)));
    Ok(Targets {
        hosts: hosts_of(&containers),
        containers,
    })
}

/// The hosts, or with `--container` that container on each. The hosts themselves then look for it.
async fn on_hosts(client: &mut Client, choice: Choice, flags: &ContainerFlags) -> Result<Targets> {
    if flags.namespace.is_some() {
        return Err(usage("`--namespace` needs the name of a pod or a workload")
            .with_hint("write, for example, `-n shop deploy/web`"));
    }
    let is_named = !choice.selection.names.is_empty();
    let mut targets = Targets {
        hosts: choice.resolve(client).await?,
        containers: Vec::new(),
    };
    let Some(name) = &flags.container else {
        return Ok(targets);
    };
    for host in &targets.hosts {
        let host = if is_named {
            super::agent::get(client, host).await?.id
        } else {
            host.clone()
        };
        targets.containers.push(Target {
            host,
            name: name.clone(),
        });
    }
    Ok(targets)
}

/// The containers that one name means. Empty: it may be the name of a host.
async fn find(client: &mut Client, name: &str, flags: &ContainerFlags) -> Result<Vec<Located>> {
    let (is_certain, began) = (name.contains('/') && !name.starts_with('/'), Instant::now());
    let mut found = match locate(client, name).await {
        // The command's own call has the better refusal.
        Err(error) if !is_certain && error.kind != ErrorKind::Unavailable => return Ok(Vec::new()),
        found => found?,
    };
    // A host's name may have a slash, as its id in another system.
    if found.is_empty() == is_certain
        && client
            .call(Api::get_agent, &GetAgentRequest { id: name.to_owned() })
            .await
            .is_ok()
    {
        // The cluster also takes a pod's name for its node, and the pod may have been reported just now.
        found = if is_certain {
            locate(client, name).await?
        } else {
            Vec::new()
        };
        if found.is_empty() {
            return Ok(found);
        }
    }
    while found.is_empty() && is_certain {
        if began.elapsed() > REPORTED_WITHIN {
            return Err(not_found(format!(
                "no host in your scope runs a pod, a workload or a container `{name}`"
            )));
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
        found = locate(client, name).await?;
    }
    if let Some(wanted) = flags.container.as_ref().filter(|_| !found.is_empty()) {
        found.retain(|one| one.container.name == *wanted);
        found
            .first()
            .ok_or_else(|| not_found(format!("{name} runs no container `{wanted}`")))?;
    }
    if found.iter().any(|one| one.container.is_of_workload(name)) {
        let caller = client.call(Api::who_am_i, &WhoAmIRequest {}).await?;
        if caller.user.is_some_and(|user| !user.scope.is_empty()) {
            super::warn(&[format!(
                "replicas of {name} on hosts outside your scope are left out"
            )]);
        }
    }
    refuse_ambiguous(name, &found).map(|()| found)
}

/// Only the name of a workload means several pods.
pub(super) fn refuse_ambiguous(name: &str, found: &[Located]) -> Result<()> {
    let meaning = |one: &Located| match one.container.is_of_workload(name) {
        true => format!("{}/{}", one.container.namespace(), one.container.owner),
        false => format!(
            "{} on {}{}",
            one.container.pod_or_name(),
            one.host,
            if one.is_online { "" } else { " (offline)" }
        ),
    };
    match Vec::from_iter(BTreeSet::from_iter(found.iter().map(meaning))) {
        all if all.len() > 1 => Err(usage(format!("`{name}` may be {}", named(&all)))
            .with_hint("add the namespace with -n, or name the host: HOST --container NAME")),
        _ => Ok(()),
    }
}

fn not_found(what: String) -> CliError {
    CliError::new(exit_codes::NOT_FOUND, what)
        .with_hint("`cordon query containers --all --columns agent,pod,name,owner` lists them")
}
