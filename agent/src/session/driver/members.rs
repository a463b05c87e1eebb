//! Learns the addresses of coordinators that joined the cluster after this host enrolled.

use std::sync::Arc;

use certs::files;

use super::Driver;
use crate::addresses::check_endpoint;
use crate::probe::Probe;
use crate::session::event::Input;

/// Coordinators that an agent knows, at most.
const ENDPOINTS_MAX: usize = 32;

impl Driver {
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
        if let Err(error) = files::replace(&file, self.endpoints.join("\n").as_bytes(), files::PUBLIC_MODE) {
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
