//! The servers that should have an agent, and which of them have none.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use catalogue::readiness::inventory::{ALIASES, STORE};
use engine::{State, Timestamp};

use super::observed::ObservedHost;

#[derive(Clone, Debug, Default)]
pub(super) struct Server {
    pub name: String,
    /// Its addresses and other names.
    pub aliases: Vec<String>,
}

/// The inventory that `cordon status --inventory` has left in the cluster.
#[derive(Debug, Default)]
pub(super) enum Remembered {
    #[default]
    Nothing,
    /// The reader may not read it, or has a scope, outside of which every server would seem to lack an agent.
    Hidden,
    Servers {
        servers: Vec<Server>,
        written_at: Timestamp,
    },
}

impl Remembered {
    pub(super) fn read(state: &State, reader: &str, now: Timestamp) -> Remembered {
        let Some(store) = state.stores().get(STORE) else {
            return Remembered::Nothing;
        };
        let rows = || store.rows_after("", now);
        // A row that somebody has edited by hand does not make the others newer.
        let Some(written_at) = rows().map(|(_, row)| row.updated_at).min() else {
            return Remembered::Nothing;
        };
        let view = state.view_of(reader);
        if !view.is_whole_fleet() || view.check_reads_store(STORE, store).is_err() {
            return Remembered::Hidden;
        }
        let servers = rows().map(|(name, row)| {
            let fields = store.fields_of(Some(row));
            let aliases = fields[ALIASES].as_array().into_iter().flatten();
            Server {
                name: name.clone(),
                aliases: aliases
                    .filter_map(|alias| Some(alias.as_str()?.to_owned()))
                    .collect(),
            }
        });
        Remembered::Servers {
            servers: servers.collect(),
            written_at,
        }
    }
}

/// The names and addresses of the hosts that have an agent, each with the ids of those hosts.
#[derive(Default)]
pub(super) struct Known<'a> {
    /// Ids, host names, and host names without their domains.
    names: BTreeMap<String, Vec<&'a str>>,
    /// The ids and names of the hosts that report no domain.
    bare_names: BTreeMap<String, Vec<&'a str>>,
    addresses: BTreeMap<IpAddr, Vec<&'a str>>,
}

impl<'a> Known<'a> {
    pub(super) fn new(hosts: &'a [ObservedHost]) -> Known<'a> {
        let mut known = Known::default();
        for host in hosts {
            let id = host.id.as_str();
            let hostname = host.facts["hostname"].as_str().unwrap_or(id).to_ascii_lowercase();
            for name in [id, &hostname] {
                known.names.entry(name.to_owned()).or_default().push(id);
                if !hostname.contains('.') {
                    known.bare_names.entry(name.to_owned()).or_default().push(id);
                }
            }
            if let Some((bare, _)) = hostname.split_once('.') {
                known.names.entry(bare.to_owned()).or_default().push(id);
            }
            let addresses = host.facts["addresses"].as_array().into_iter().flatten();
            for address in addresses.filter_map(|address| address.as_str()?.parse().ok()) {
                known.addresses.entry(address).or_default().push(id);
            }
        }
        known
    }

    pub(super) fn has_address(&self, address: &IpAddr) -> bool {
        self.addresses.contains_key(address)
    }

    /// The names of the servers that have no agent.
    pub(super) fn missing<'s>(&self, servers: &'s [Server]) -> BTreeSet<&'s str> {
        let named = servers.iter().flat_map(|server| self.hosts_called(&server.name));
        let mut taken = BTreeSet::from_iter(named.copied());
        // An alias may be the address of a jump host or of a hypervisor, whose agent does not cover the server behind it.
        let mut takes_a_host = |server: &Server| {
            let mut hosts = server.aliases.iter().flat_map(|alias| self.hosts_called(alias));
            hosts.any(|host| taken.insert(*host))
        };
        let mut missing = BTreeSet::new();
        for server in servers {
            if self.hosts_called(&server.name).is_empty() && !takes_a_host(server) {
                missing.insert(server.name.as_str());
            }
        }
        missing
    }

    /// Domains count only if both sides have one.
    fn hosts_called(&self, name: &str) -> &[&'a str] {
        let hosts = match name.parse::<IpAddr>() {
            Ok(address) => self.addresses.get(&address.to_canonical()),
            Err(_) => {
                let name = name.trim_end_matches('.').to_ascii_lowercase();
                let bare = name
                    .split_once('.')
                    .and_then(|(bare, _)| self.bare_names.get(bare));
                self.names.get(&name).or(bare)
            }
        };
        hosts.map_or(&[], Vec::as_slice)
    }
}
