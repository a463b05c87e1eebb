//! Learns the addresses of coordinators that joined the cluster after this host enrolled, and keeps them reachable.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use host::ActionError;
use proto::v1;
use proto::v1::agent_service_client::AgentServiceClient;
use tokio_util::task::AbortOnDropHandle;

use super::Driver;
use crate::addresses::check_endpoint;
use crate::context::{Environment, IsolationMode};
use crate::isolation::members;
use crate::probe::Probe;
use crate::session::event::Input;
use crate::session::shared_connection::Current;
use crate::stored;

/// Coordinators that an agent knows, at most.
const ENDPOINTS_MAX: usize = 32;

/// How often the firewall's rules are compared with the coordinators' addresses, besides at each Welcome.
const ADMIT_EVERY: Duration = Duration::from_secs(30);
/// How long a coordinator may take to resolve a name.
const RESOLVE_WITHIN: Duration = Duration::from_secs(10);
/// The problem code in the host's status.
const PROBLEM: &str = "coordinator_not_admitted";

impl Driver {
    /// From now on, keeps the coordinators that are known now reachable through Cordon's own rules.
    pub(super) fn admit_members(&mut self) {
        if self.environment.isolation == IsolationMode::Check {
            return;
        }
        let (environment, current) = (self.environment.clone(), self.current.clone());
        self.admitting = Some(AbortOnDropHandle::new(tokio::spawn(async move {
            loop {
                match Box::pin(admit(&environment, &current)).await {
                    Ok(()) => environment.status.clear(PROBLEM),
                    Err(error) => environment.status.raise(
                        PROBLEM,
                        format!(
                            "Cordon's rules may keep this host from a coordinator: {}",
                            error.message
                        ),
                    ),
                }
                tokio::time::sleep(ADMIT_EVERY).await;
            }
        })));
    }

    /// Adds the new ones among the cluster's agent listeners. None is ever dropped, so no message strands the host.
    pub(super) fn learn_members(&mut self, members: &[String]) {
        let Some(file) = self.endpoints_file.clone() else {
            return;
        };
        let new = unknown(&self.endpoints, members);
        if new.is_empty() {
            return;
        }
        tracing::info!(?new, "the cluster has new coordinators");
        self.endpoints.extend(new);
        if let Err(error) = stored::write(&file, self.endpoints.join("\n").as_bytes()) {
            tracing::warn!(%error, "cannot store the new coordinators' addresses");
        }
        self.addresses.refresh(&self.endpoints);
        let environment = Arc::make_mut(&mut self.environment);
        environment.coordinators.clone_from(&self.endpoints);
        environment.probe = Arc::new(Probe::new(
            self.endpoints.clone(),
            self.addresses.clone(),
            self.tls.clone(),
        ));
        self.input(Input::Endpoints(self.endpoints.len()));
    }
}

async fn admit(environment: &Environment, current: &Current) -> Result<(), ActionError> {
    if !members::has_rules(&environment.state_dir)? {
        return Ok(());
    }
    let addresses = &environment.addresses;
    let resolved = environment.coordinators.iter().map(|endpoint| async move {
        if addresses.lacks_dns(endpoint).await
            && let Some(found) = ask_coordinator(current, endpoint).await
        {
            addresses.learn(endpoint, found.into_iter());
        }
        addresses.of(endpoint, Duration::ZERO).await
    });
    let resolved = futures::future::join_all(resolved).await;
    members::admit(environment).await?;
    match resolved.into_iter().find_map(Result::err) {
        // Without a session, no coordinator has been asked yet.
        Some(why) if current.peek().is_some() => Err(ActionError::new(
            "unresolvable",
            format!("{why}. Let the coordinators or the host resolve that name"),
        )),
        _ => Ok(()),
    }
}

/// None: there is no session, its coordinator is too old, or it knows no address either.
async fn ask_coordinator(current: &Current, endpoint: &str) -> Option<Vec<IpAddr>> {
    let mut client = AgentServiceClient::new(current.peek()?);
    let request = v1::ResolveMemberRequest {
        endpoint: endpoint.to_owned(),
    };
    let reply = tokio::time::timeout(RESOLVE_WITHIN, client.resolve_member(request))
        .await
        .ok()?
        .ok()?;
    let found = reply
        .get_ref()
        .addresses
        .iter()
        .filter_map(|text| text.parse::<IpAddr>().ok());
    // A coordinator's own name often means loopback to itself.
    Some(Vec::from_iter(found.filter(|address| !address.is_loopback()))).filter(|found| !found.is_empty())
}

fn unknown(known: &[String], members: &[String]) -> Vec<String> {
    // A host that knows no member by the cluster's own address reaches it another way, such as through a proxy.
    if !members.iter().any(|member| known.contains(member)) {
        return Vec::new();
    }
    let new = members
        .iter()
        .filter(|member| !known.contains(member) && check_endpoint(member).is_ok());
    new.take(ENDPOINTS_MAX.saturating_sub(known.len()))
        .cloned()
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_learnt_unless_the_host_uses_other_addresses() {
        let members = ["c1:7401", "c2:7401", "no endpoint"].map(str::to_owned);
        assert_eq!(unknown(&members[..1], &members), ["c2:7401"]);
        assert!(unknown(&members[..2], &members).is_empty());
        assert!(unknown(&["proxy:443".to_owned()], &members).is_empty());
    }
}
