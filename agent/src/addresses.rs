//! Resolves the coordinators' addresses, with a cache for when DNS fails.
//!
//! DNS often fails during an incident, and isolation blocks it on purpose. The state folder therefore stores each
//! coordinator's last DNS result and last connected address. They are the fallback when DNS is slow or its addresses
//! are unreachable. An address is never trusted: the peer must still present a coordinator's certificate.
//!
//! With a proxy, the address of each coordinator is the proxy's. So that is what agents dial, and what isolation keeps open.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use certs::tls::Proxy;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

/// In the state folder.
const FILE: &str = "coordinator-addresses.json";
/// Addresses that are kept of one name.
const ADDRESSES_MAX: usize = 16;
/// The maximum number of cached names: enough for the current coordinators and some former ones.
const NAMES_MAX: usize = 64;
/// How long DNS may take where nothing is remembered.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
/// How long DNS may take where an address is remembered.
pub(crate) const DNS_TIMEOUT_IF_CACHED: Duration = Duration::from_millis(500);

/// Resolves `host:port`. May block indefinitely.
type Resolver = dyn Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync;
/// None until the look-up has ended.
type Answer = Option<Result<Vec<SocketAddr>, String>>;

/// The addresses of all coordinators. Clones share them.
#[derive(Clone)]
pub struct Addresses {
    shared: Arc<Shared>,
    proxy: Option<Proxy>,
}

struct Shared {
    /// The cache file, or `None` to cache in memory only.
    file: Option<PathBuf>,
    resolver: Box<Resolver>,
    /// By name, without the port.
    known: Mutex<BTreeMap<String, CachedAddresses>>,
    /// By endpoint. A look-up that hangs keeps its thread, so there is one for each endpoint at most.
    lookups: Mutex<BTreeMap<String, watch::Receiver<Answer>>>,
}

/// The cached addresses of one name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct CachedAddresses {
    /// The last connection that was made went here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    connected: Option<IpAddr>,
    /// The last answer of DNS.
    #[serde(default)]
    answered: Vec<IpAddr>,
}

impl Default for Addresses {
    fn default() -> Self {
        Addresses::new(None, Box::new(system))
    }
}

impl Addresses {
    /// Creates a cache that persists in `state_dir`.
    pub(crate) fn in_folder(state_dir: &Path) -> Addresses {
        Addresses::new(Some(state_dir.join(FILE)), Box::new(system))
    }

    fn new(file: Option<PathBuf>, resolver: Box<Resolver>) -> Addresses {
        // Without the file, or with a damaged one, DNS has to answer once.
        let known = file
            .as_ref()
            .and_then(|file| serde_json::from_str(&crate::stored::read_or_empty(file)).ok());
        let shared = Arc::new(Shared {
            file,
            resolver,
            known: Mutex::new(known.unwrap_or_default()),
            lookups: Mutex::default(),
        });
        Addresses { shared, proxy: None }
    }

    /// Reaches all coordinators through this proxy.
    pub fn through(self, proxy: Option<Proxy>) -> Addresses {
        Addresses { proxy, ..self }
    }

    /// None: coordinators are reached directly.
    pub(crate) fn proxy(&self) -> Option<&Proxy> {
        self.proxy.as_ref()
    }

    /// The `host:port` to which packets for this endpoint go.
    fn first_hop<'a>(&'a self, endpoint: &'a str) -> &'a str {
        self.proxy().map_or(endpoint, Proxy::endpoint)
    }

    /// Resolves `host:port`, likeliest address first. If an address is cached, waits at most `patience` for DNS.
    ///
    /// # Errors
    /// DNS gives no address, and none is remembered.
    pub async fn of(&self, endpoint: &str, patience: Duration) -> Result<Vec<SocketAddr>, String> {
        let endpoint = self.first_hop(endpoint);
        if let Ok(address) = endpoint.parse() {
            return Ok(vec![address]);
        }
        let remembered = self.remembered(endpoint);
        let within = if remembered.is_empty() {
            ANSWER_WITHIN
        } else {
            patience
        };
        let problem = match tokio::time::timeout(within, self.look_up(endpoint)).await {
            Ok(Ok(mut addresses)) => {
                // DNS may be wrong during an incident, so also try the last known address.
                let connected = remembered.first().filter(|last| !addresses.contains(last));
                addresses.extend(connected);
                return Ok(addresses);
            }
            Ok(Err(problem)) => problem,
            Err(_) => format!("DNS did not answer within {} ms", within.as_millis()),
        };
        if remembered.is_empty() {
            return Err(format!("{endpoint}: {problem}, and no earlier address is known"));
        }
        Ok(remembered)
    }

    /// Records the address of a successful connection to a coordinator.
    pub fn connected(&self, endpoint: &str, address: SocketAddr) {
        if let Some((host, _)) = name_and_port(self.first_hop(endpoint)) {
            self.change(host, |known| known.connected = Some(address.ip()));
        }
    }

    /// Remembers what a coordinator has resolved for this host.
    pub(crate) fn learn(&self, endpoint: &str, addresses: impl Iterator<Item = IpAddr>) {
        if let Some((host, _)) = name_and_port(endpoint) {
            self.change(host, |known| {
                known.answered = addresses.take(ADDRESSES_MAX).collect();
            });
        }
    }

    /// Whether this host must resolve the endpoint's name, and DNS gives no address for it now.
    pub(crate) async fn lacks_dns(&self, endpoint: &str) -> bool {
        self.proxy.is_none()
            && name_and_port(endpoint).is_some()
            && !matches!(
                tokio::time::timeout(DNS_TIMEOUT_IF_CACHED, self.look_up(endpoint)).await,
                Ok(Ok(_))
            )
    }

    /// Resolves the endpoints in the background and caches the results.
    pub fn refresh(&self, endpoints: &[String]) {
        for endpoint in endpoints.iter().map(|endpoint| self.first_hop(endpoint)) {
            if name_and_port(endpoint).is_some() {
                drop(self.begin_look_up(endpoint));
            }
        }
    }

    fn remembered(&self, endpoint: &str) -> Vec<SocketAddr> {
        let Some((host, port)) = name_and_port(endpoint) else {
            return Vec::new();
        };
        let known = lock(&self.shared.known).get(host).cloned().unwrap_or_default();
        let others = known
            .answered
            .into_iter()
            .filter(|answered| Some(*answered) != known.connected);
        known
            .connected
            .into_iter()
            .chain(others)
            .map(|address| SocketAddr::new(address, port))
            .collect()
    }

    async fn look_up(&self, endpoint: &str) -> Result<Vec<SocketAddr>, String> {
        let mut answer = self.begin_look_up(endpoint)?;
        match answer.wait_for(Option::is_some).await {
            Ok(answer) => answer.clone().unwrap_or_else(|| Ok(Vec::new())),
            Err(_) => Err("the DNS lookup panicked".to_owned()),
        }
    }

    /// Begins a look-up, or joins the one that is under way.
    fn begin_look_up(&self, endpoint: &str) -> Result<watch::Receiver<Answer>, String> {
        let mut lookups = lock(&self.shared.lookups);
        // Do not join a look-up whose thread has died.
        if let Some(under_way) = lookups
            .get(endpoint)
            .filter(|answer| answer.has_changed().is_ok())
        {
            return Ok(under_way.clone());
        }
        let (say, answer) = watch::channel(None);
        let (addresses, name) = (self.clone(), endpoint.to_owned());
        std::thread::Builder::new()
            .name("dns".to_owned())
            .spawn(move || {
                let found = addresses.ask(&name);
                lock(&addresses.shared.lookups).remove(&name);
                say.send_replace(Some(found));
            })
            .map_err(|error| format!("cannot start a thread for DNS: {error}"))?;
        lookups.insert(endpoint.to_owned(), answer.clone());
        Ok(answer)
    }

    fn ask(&self, endpoint: &str) -> Result<Vec<SocketAddr>, String> {
        let mut found = (self.shared.resolver)(endpoint).map_err(|error| error.to_string())?;
        found.truncate(ADDRESSES_MAX);
        if found.is_empty() {
            return Err("the name has no address in DNS".to_owned());
        }
        if let Some((host, _)) = name_and_port(endpoint) {
            let answered = found.iter().map(SocketAddr::ip).collect();
            self.change(host, |known| known.answered = answered);
        }
        Ok(found)
    }

    fn change(&self, host: &str, change: impl FnOnce(&mut CachedAddresses)) {
        let mut all = lock(&self.shared.known);
        let before = all.get(host).cloned();
        let mut known = before.clone().unwrap_or_default();
        change(&mut known);
        if before.as_ref() == Some(&known) {
            return;
        }
        if before.is_none() && all.len() >= NAMES_MAX {
            all.pop_first();
        }
        all.insert(host.to_owned(), known);
        let Some(file) = &self.shared.file else { return };
        let written = serde_json::to_vec_pretty(&*all)
            .map_err(io::Error::from)
            .and_then(|text| crate::stored::write(file, &text).map_err(io::Error::other));
        if let Err(error) = written {
            tracing::warn!(%error, file = %file.display(), "cannot save the coordinators' addresses");
        }
    }
}

fn system(endpoint: &str) -> io::Result<Vec<SocketAddr>> {
    Ok(endpoint.to_socket_addrs()?.collect())
}

/// Splits `host:port`. Returns `None` for an IP address or a malformed endpoint.
fn name_and_port(endpoint: &str) -> Option<(&str, u16)> {
    if endpoint.parse::<SocketAddr>().is_ok() {
        return None;
    }
    let (host, port) = endpoint.rsplit_once(':')?;
    Some((host, port.parse().ok()?))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // Every change is a single assignment: a panic leaves nothing half done.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Checks that `endpoint` has the form `host:port`.
pub(crate) fn check_endpoint(endpoint: &str) -> Result<(), String> {
    let valid = endpoint
        .rsplit_once(':')
        .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port != 0));
    if valid {
        Ok(())
    } else {
        Err(format!(
            "{endpoint:?} is not a valid endpoint: write host:port, e.g. \"10.0.0.1:7401\""
        ))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    const NAME: &str = "c1.soc.example:7401";

    fn address(text: &str) -> SocketAddr {
        text.parse().expect("an address")
    }

    fn answering(folder: &Path, answer: Option<&'static str>) -> Addresses {
        let resolver = move |_: &str| match answer {
            Some(answer) => Ok(vec![address(answer)]),
            None => Err(io::Error::other("no servers could be reached")),
        };
        Addresses::new(Some(folder.join(FILE)), Box::new(resolver))
    }

    #[tokio::test]
    async fn what_dns_said_and_where_sessions_were_outlive_dns_and_the_agent() {
        let folder = tempfile::tempdir().expect("a folder");
        let dead = answering(folder.path(), None);
        let problem = dead.of(NAME, wait::limit()).await.expect_err("nothing is known");
        assert!(problem.contains("no servers could be reached"), "{problem}");

        let alive = answering(folder.path(), Some("10.0.0.1:7401"));
        assert_eq!(
            alive.of(NAME, wait::limit()).await,
            Ok(vec![address("10.0.0.1:7401")])
        );
        alive.connected(NAME, address("10.0.0.9:7401"));

        let dead = answering(folder.path(), None);
        let known = vec![address("10.0.0.9:7401"), address("10.0.0.1:7401")];
        assert_eq!(dead.of(NAME, wait::limit()).await, Ok(known));
        // Another port of the same host.
        let enrolment = dead
            .of("c1.soc.example:7403", wait::limit())
            .await
            .expect("known");
        assert_eq!(enrolment[0], address("10.0.0.9:7403"));

        // It moved: the new address goes first, and is all that is remembered once it was reached.
        let moved = answering(folder.path(), Some("10.0.0.2:7401"));
        let found = moved.of(NAME, wait::limit()).await.expect("known");
        assert_eq!(found, [address("10.0.0.2:7401"), address("10.0.0.9:7401")]);
        moved.connected(NAME, found[0]);
        let dead = answering(folder.path(), None);
        assert_eq!(
            dead.of(NAME, wait::limit()).await,
            Ok(vec![address("10.0.0.2:7401")])
        );
    }

    #[tokio::test]
    async fn a_look_up_that_hangs_holds_nobody_up_and_is_not_begun_twice() {
        let (release, held) = std::sync::mpsc::channel::<()>();
        let (held, begun) = (Mutex::new(held), Arc::new(AtomicUsize::new(0)));
        let count = begun.clone();
        let hanging = move |_: &str| {
            count.fetch_add(1, Ordering::SeqCst);
            // Ends when the test does.
            let _ = lock(&held).recv();
            Ok(Vec::new())
        };
        let addresses = Addresses::new(None, Box::new(hanging));
        addresses.connected(NAME, address("10.0.0.1:7401"));
        for _ in 0..3 {
            let found = addresses.of(NAME, Duration::from_millis(1)).await;
            assert_eq!(found, Ok(vec![address("10.0.0.1:7401")]));
        }
        assert!(begun.load(Ordering::SeqCst) <= 1);
        drop(release);
    }
}
