//! Keeps an intruder from vouching for themselves, out of the session that a question is about.

use std::net::IpAddr;

use catalogue::trace::Response;
use engine::State;
use engine::state::notices::Notice;

use crate::host_facts::addresses_of;

/// The host with this address, if the doubtful activity of a notice took place on it.
///
/// The address from which the login came does not count. Its real owner answers from there, as on a hotel's network.
pub(crate) fn host_in_doubt(state: &State, notice: &Notice, caller: IpAddr) -> Option<String> {
    let caller = caller.to_canonical();
    // A proxy on the coordinator's computer gives everybody this address.
    if caller.is_loopback() {
        return None;
    }
    let doubted = notice
        .attributions
        .iter()
        .filter(|one| one.response > Response::Keep);
    let mut hosts = doubted.map(|one| one.host.as_str()).chain([notice.host.as_str()]);
    let has_address = |host: &&str| {
        let agent = host.parse().ok().and_then(|id| state.agent(&id));
        agent.is_some_and(|agent| addresses_of(agent).iter().any(|own| own.parse() == Ok(caller)))
    };
    hosts.find(has_address).map(str::to_owned)
}
