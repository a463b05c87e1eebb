//! One rule for the names of hosts: `WEB-1`, `web-1.corp.example` and `web-1` are one host, whoever names it.
//!
//! Names are resolved to agent ids once, when a request or event arrives; the log has only ids. An exact id always
//! wins. Next come names that match an id, then the `device_uid` labels that admins set. Self-reported host names and
//! addresses come last, and set [`ResolvedHost::is_reported`]: nothing above `collect` may rely on them. A host therefore
//! cannot shadow another by claiming its name. A name with a slash, such as `shop/web-1`, means the host that reports that
//! pod or container.
//!
//! Kubernetes and autoscalers use names again. So a pod's name prefers a host that is online, and a host that is about to
//! retire yields all its names but its id to one that is online.

mod aliases;
mod directory;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use catalogue::container::Summary;
use expr::nearest;
use serde::Deserialize;
use serde_json::Value;
use values::first_chars;

use crate::id::{AgentId, id_from_hostname};
use crate::state::State;
use crate::state::fleet::agents::Agent;

pub(crate) use aliases::aliases_of;
pub use aliases::{add_aliases, aliases_of_devices};
pub(crate) use directory::Directory;

/// The label in which admins record a device's id in another system (OCSF's `device.uid`).
pub(crate) const DEVICE_LABEL: &str = "device_uid";
/// Hosts that an error names.
const NAMED_MAX: usize = 3;
/// [`agent_called`] reads the facts of at most this many hosts, because it runs for each event.
const CANDIDATES_MAX: usize = 64;
/// The most characters of a name that an error quotes.
const NAME_SHOWN: usize = 100;
/// The fields of an OCSF device that identify a host, most significant first.
const DEVICE_FIELDS: [&str; 4] = ["hostname", "name", "uid", "ip"];

/// The data of a host that name resolution uses.
#[derive(Clone, Copy, Debug)]
pub struct HostNames<'a> {
    /// Its agent.
    pub id: &'a AgentId,
    /// The host name with which it enrolled; empty: not recorded.
    pub enrolled_as: &'a str,
    /// Set by admins.
    pub labels: &'a BTreeMap<String, String>,
    /// What it reports of itself, a JSON object.
    pub facts: &'a str,
    /// The containers that it reports.
    pub containers: &'a [Summary],
    /// Decides between hosts that share a name.
    pub presence: Presence,
}

/// Whether a host runs now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// Its agent has a session.
    Online,
    /// It is expected back.
    Offline,
    /// It is offline, and its join token retires it if it stays so.
    Leaving,
}

/// The host that a name means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResolvedHost<'a> {
    /// Its agent.
    pub id: &'a AgentId,
    /// The match relies on data that the host reported itself.
    pub is_reported: bool,
}

/// Why a name does not resolve to one host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoHost {
    /// No host matches.
    Unknown {
        /// As it was written.
        name: String,
        /// The most similar ids.
        near: Vec<String>,
    },
    /// Several hosts match.
    Several {
        /// As it was written.
        name: String,
        /// The first few matching hosts.
        hosts: Vec<String>,
    },
    /// The device's fields resolve to different hosts.
    Contradictory {
        /// Two of the names, each with its field and the host that it means.
        said: Vec<String>,
    },
}

impl std::error::Error for NoHost {}

impl fmt::Display for NoHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NoHost::Unknown { name, near } if near.is_empty() => write!(f, "there is no agent {name:?}"),
            NoHost::Unknown { name, near } => {
                write!(f, "there is no agent {name:?}; the nearest: {}", near.join(", "))
            }
            NoHost::Several { name, hosts } => {
                write!(f, "{name:?} may be {}: use the agent's id", hosts.join(" or "))
            }
            NoHost::Contradictory { said } => {
                write!(
                    f,
                    "the device's fields name different hosts: {}",
                    said.join(", and ")
                )
            }
        }
    }
}

/// Finds hosts by their names.
pub struct Names<'a> {
    /// In the order of their ids.
    hosts: Vec<HostNames<'a>>,
    index: OnceCell<Index>,
}

/// Secondary indexes of hosts. Built on first use, because that parses the facts of every host.
#[derive(Default)]
struct Index {
    by_label: BTreeMap<String, BTreeSet<usize>>,
    by_address: BTreeMap<IpAddr, BTreeSet<usize>>,
    /// By the first part of the host name that a host reports, with the whole name.
    by_hostname: BTreeMap<String, BTreeSet<(usize, String)>>,
}

/// The names that a host reports in its facts.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Reported {
    hostname: String,
    addresses: Vec<String>,
}

/// The agent that a host name fits.
#[derive(Clone, Debug)]
enum Called {
    Certainly(AgentId),
    /// The name has a domain that the host is not known to have.
    Maybe(AgentId),
}

/// The one agent whose id fits a host name. Unlike [`Names`], it does not read the whole fleet, so it ignores labels and
/// names that hosts only report.
fn agent_called(state: &State, name: &str) -> Option<Called> {
    let name = normal(name);
    if let Some(agent) = active_agent(state, &name) {
        return Some(Called::Certainly(agent.id.clone()));
    }
    match agents_called(state, &name)[..] {
        [only] if !name.contains('.') || HostNames::of(only).has_full_name(&name) => {
            Some(Called::Certainly(only.id.clone()))
        }
        [only] => Some(Called::Maybe(only.id.clone())),
        _ => None,
    }
}

fn active_agent<'a>(state: &'a State, id: &str) -> Option<&'a Agent> {
    let agent = state.agent(&id.parse().ok()?);
    agent.filter(|agent| agent.revoked.is_none())
}

/// The agents whose ids fit a normalised host name.
fn agents_called<'a>(state: &'a State, name: &str) -> Vec<&'a Agent> {
    let short = id_from_hostname(stem(name));
    let Ok(first) = short.parse() else {
        return Vec::new();
    };
    let is_longer_id = |agent: &&Agent| {
        let rest = agent.id.as_str().strip_prefix(&short);
        rest.is_some_and(|rest| rest.starts_with('-'))
    };
    let longer = state.agents_after(&first).take_while(is_longer_id);
    let mut candidates: Vec<&Agent> = longer.take(CANDIDATES_MAX + 1).collect();
    if candidates.len() > CANDIDATES_MAX {
        candidates = Vec::from_iter(active_agent(state, &id_from_hostname(name)));
    }
    candidates.extend(active_agent(state, &short));
    candidates.retain(|agent| agent.revoked.is_none() && HostNames::of(agent).is_called(name));
    candidates.dedup_by_key(|agent| &agent.id);
    candidates
}

impl HostNames<'_> {
    /// The names of an enrolled host.
    pub fn of(agent: &Agent) -> HostNames<'_> {
        HostNames {
            id: &agent.id,
            enrolled_as: &agent.enrolled_as,
            labels: &agent.labels,
            facts: &agent.facts,
            containers: &agent.observed.containers,
            presence: agent.presence(),
        }
    }

    /// The domain of the host name with which it enrolled, or else of the one that it reports, with the dot before it.
    fn domain(&self) -> Option<String> {
        let domain = |name: &str| {
            let name = normal(name);
            name.find('.').map(|dot| name[dot..].to_owned())
        };
        domain(self.enrolled_as).or_else(|| domain(&self.reported().hostname))
    }

    fn reported(&self) -> Reported {
        // Unparsable facts yield no names.
        serde_json::from_str(self.facts).unwrap_or_default()
    }

    fn has_full_name(&self, name: &str) -> bool {
        normal(self.enrolled_as) == name || normal(&self.reported().hostname) == name
    }

    /// Whether the name is the host's id, its [`DEVICE_LABEL`], or the name with which it enrolled, with or without the
    /// domain. What the host reports later does not count.
    pub(crate) fn bears(&self, name: &str) -> bool {
        let own = [self.id.as_str(), self.enrolled_as, stem(self.enrolled_as)];
        self.has_device_uid(name) || own.iter().any(|own| is_equal(own, name))
    }

    /// Whether the host bears the name because an admin or its id says so.
    pub(crate) fn is_certainly(&self, name: &str) -> bool {
        self.has_device_uid(name) || (self.bears(name) && self.is_called(&normal(name)))
    }

    fn has_device_uid(&self, name: &str) -> bool {
        self.labels
            .get(DEVICE_LABEL)
            .is_some_and(|uid| is_equal(uid, name))
    }

    /// Whether the name matches the host's id, or a host name from which the id derives.
    fn is_called(&self, name: &str) -> bool {
        let id = self.id.as_str();
        if id == stem(name) {
            return !name.contains('.') || self.domain().is_none_or(|domain| name.ends_with(&domain));
        }
        let fits = |own: &str| {
            let own = normal(own);
            let rest = id.strip_prefix(id_from_hostname(&own).as_str());
            let is_of_id = rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('-'));
            !own.is_empty() && is_of_id && is_same(&own, name)
        };
        fits(self.enrolled_as) || fits(&self.reported().hostname)
    }
}

impl<'a> Names<'a> {
    /// The names of these hosts, which come in the order of their ids.
    pub fn new(hosts: impl IntoIterator<Item = HostNames<'a>>) -> Names<'a> {
        Names {
            hosts: hosts.into_iter().collect(),
            index: OnceCell::new(),
        }
    }

    /// The host of this name.
    ///
    /// # Errors
    /// No host matches, or several do.
    pub fn find(&self, name: &str) -> Result<ResolvedHost<'a>, NoHost> {
        let (fits, is_reported) = self.fits(name);
        self.only(fits, is_reported, name)
    }

    /// The host that an alert means by a name, without the cost of explaining a miss.
    pub(crate) fn get(&self, name: &str) -> Option<&'a AgentId> {
        let (fits, _) = self.fits_of_device(name);
        fits.first()
            .filter(|_| fits.len() == 1)
            .map(|at| self.hosts[*at].id)
    }

    /// Whether the name fits any of the hosts.
    pub(crate) fn has(&self, name: &str) -> bool {
        !self.fits(name).0.is_empty()
    }

    /// Resolves a name or an OCSF device. Each field of a device narrows the candidates, and a field that matches no
    /// host is ignored.
    ///
    /// # Errors
    /// No host matches, several do, or two fields resolve to different hosts.
    pub fn find_value(&self, value: &Value) -> Result<ResolvedHost<'a>, NoHost> {
        let Value::Object(device) = value else {
            return self.find(value.as_str().unwrap_or_default());
        };
        let said: Vec<(&'static str, &str)> = DEVICE_FIELDS
            .iter()
            .filter_map(|field| Some((*field, device.get(*field)?.as_str()?)))
            .collect();
        let (mut left, mut is_reported) = (BTreeSet::new(), false);
        let mut first = None;
        for &(field, name) in &said {
            let (fits, by_report) = self.fits_of_device(name);
            if fits.is_empty() {
                continue;
            }
            let Some(first) = first else {
                first = Some((field, name));
                (left, is_reported) = (fits, by_report);
                continue;
            };
            let both: BTreeSet<usize> = left.intersection(&fits).copied().collect();
            if both.is_empty() {
                let means = |(field, name): (&str, &str), hosts: &BTreeSet<usize>| {
                    let hosts = hosts.iter().take(NAMED_MAX).map(|at| self.hosts[*at].id.as_str());
                    let hosts = hosts.collect::<Vec<_>>().join(" or ");
                    format!("its {field} {:?} means {hosts}", first_chars(name, NAME_SHOWN))
                };
                let said = vec![means(first, &left), means((field, name), &fits)];
                return Err(NoHost::Contradictory { said });
            }
            if both.len() < left.len() {
                (left, is_reported) = (both, is_reported || by_report);
            }
        }
        let names: Vec<&str> = said.iter().map(|(_, name)| *name).collect();
        self.only(left, is_reported, &names.join(", "))
    }

    fn only(&self, fits: BTreeSet<usize>, is_reported: bool, name: &str) -> Result<ResolvedHost<'a>, NoHost> {
        let name = || first_chars(name, NAME_SHOWN).to_owned();
        let id = |at: &usize| self.hosts[*at].id;
        match (fits.first(), fits.len()) {
            (Some(at), 1) => Ok(ResolvedHost {
                id: id(at),
                is_reported,
            }),
            (Some(_), _) => Err(NoHost::Several {
                name: name(),
                hosts: fits.iter().take(NAMED_MAX).map(|at| id(at).to_string()).collect(),
            }),
            (None, _) => Err(NoHost::Unknown {
                near: self.near(&name()),
                name: name(),
            }),
        }
    }

    /// Other products know no ids. A name of theirs that equals the id of a replaced node means its replacement.
    fn fits_of_device(&self, name: &str) -> (BTreeSet<usize>, bool) {
        let (mut fits, is_reported) = self.all_fits(name);
        if fits
            .iter()
            .any(|at| self.hosts[*at].presence == Presence::Leaving)
        {
            let namesakes = self.called(&normal(name)).into_iter();
            fits.extend(
                namesakes
                    .filter(|at| self.hosts[*at].presence == Presence::Online && self.hosts[*at].bears(name)),
            );
        }
        (self.without_replaced(fits, name), is_reported)
    }

    /// The hosts that a name may mean now, and whether the match relies on self-reported data.
    fn fits(&self, name: &str) -> (BTreeSet<usize>, bool) {
        let (fits, is_reported) = self.all_fits(name);
        (self.without_replaced(fits, name), is_reported)
    }

    fn without_replaced(&self, mut fits: BTreeSet<usize>, name: &str) -> BTreeSet<usize> {
        if fits.iter().any(|at| self.hosts[*at].presence == Presence::Online) {
            fits.retain(|at| match self.hosts[*at].presence {
                Presence::Online => true,
                Presence::Offline => !is_of_container(name),
                Presence::Leaving => false,
            });
        }
        fits
    }

    /// The hosts whose ids fit a normalised host name.
    fn called(&self, name: &str) -> BTreeSet<usize> {
        // The id of every matching host starts with this prefix.
        let begin = id_from_hostname(stem(name));
        let from = self
            .hosts
            .partition_point(|host| host.id.as_str() < begin.as_str());
        let alike = (from..self.hosts.len()).take_while(|at| self.hosts[*at].id.as_str().starts_with(&begin));
        alike.filter(|at| self.hosts[*at].is_called(name)).collect()
    }

    fn all_fits(&self, name: &str) -> (BTreeSet<usize>, bool) {
        if is_of_container(name) {
            let runs_it = |at: &usize| {
                self.hosts[*at]
                    .containers
                    .iter()
                    .any(|one| one.is_called(name.trim()))
            };
            let fits = BTreeSet::from_iter((0..self.hosts.len()).filter(runs_it));
            // The id of a machine in a cloud has slashes too.
            if !fits.is_empty() {
                return (fits, true);
            }
        }
        let name = normal(name);
        if name.is_empty() {
            return (BTreeSet::new(), false);
        }
        if let Ok(at) = self.hosts.binary_search_by(|host| host.id.as_str().cmp(&name)) {
            return (BTreeSet::from([at]), false);
        }
        let address: Option<IpAddr> = name.parse().ok();
        if address.is_none() {
            let fits = self.called(&name);
            if !fits.is_empty() {
                return (fits, false);
            }
        }
        let index = self.index.get_or_init(|| Index::of(&self.hosts));
        if let Some(fits) = index.by_label.get(&name) {
            return (fits.clone(), false);
        }
        if let Some(address) = address {
            let fits = index.by_address.get(&address.to_canonical());
            return (fits.cloned().unwrap_or_default(), true);
        }
        let alike = index.by_hostname.get(stem(&name)).into_iter().flatten();
        let fits = alike.filter(|(_, hostname)| is_same(hostname, &name));
        (fits.map(|(at, _)| *at).collect(), true)
    }

    /// The most similar ids.
    fn near(&self, name: &str) -> Vec<String> {
        let name = normal(name);
        let ids = self.hosts.iter().map(|host| host.id.as_str());
        let near = nearest::all_near(stem(&name), ids, NAMED_MAX);
        near.into_iter().map(str::to_owned).collect()
    }
}

impl Index {
    fn of(hosts: &[HostNames<'_>]) -> Index {
        let mut index = Index::default();
        for (at, host) in hosts.iter().enumerate() {
            if let Some(uid) = host.labels.get(DEVICE_LABEL) {
                index.by_label.entry(normal(uid)).or_default().insert(at);
            }
            let Reported { hostname, addresses } = host.reported();
            for address in addresses
                .iter()
                .filter_map(|address| address.parse::<IpAddr>().ok())
            {
                let hosts = index.by_address.entry(address.to_canonical()).or_default();
                hosts.insert(at);
            }
            let hostname = normal(&hostname);
            if !hostname.is_empty() {
                let hosts = index.by_hostname.entry(stem(&hostname).to_owned()).or_default();
                hosts.insert((at, hostname));
            }
        }
        index
    }
}

/// Whether a name has the form of a pod's, a workload's or a container's.
pub(crate) fn is_of_container(name: &str) -> bool {
    !name.starts_with('/') && (1..=2).contains(&name.matches('/').count())
}

/// Normalises case, surrounding whitespace and the trailing dot.
fn normal(name: &str) -> String {
    trimmed(name).to_ascii_lowercase()
}

fn trimmed(name: &str) -> &str {
    name.trim().trim_end_matches('.')
}

/// Whether two names have the same [`normal`] form. An empty name equals none.
pub(crate) fn is_equal(one: &str, other: &str) -> bool {
    !trimmed(one).is_empty() && trimmed(one).eq_ignore_ascii_case(trimmed(other))
}

/// The name without its domain.
pub(crate) fn stem(name: &str) -> &str {
    name.split('.').next().unwrap_or(name)
}

/// Whether two names are equal, ignoring the domain if either lacks one.
fn is_same(one: &str, other: &str) -> bool {
    one == other || (stem(one) == stem(other) && (!one.contains('.') || !other.contains('.')))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Of hosts given as (id, host name at enrolment, labels, facts), what each name means.
    fn found(hosts: &[(&str, &str, Value, Value)], names: &[Value]) -> Vec<String> {
        let hosts: Vec<_> = hosts
            .iter()
            .map(|(id, enrolled_as, labels, facts)| {
                let labels: BTreeMap<String, String> =
                    serde_json::from_value(labels.clone()).expect("labels");
                (
                    id.parse::<AgentId>().expect("an id"),
                    *enrolled_as,
                    labels,
                    facts.to_string(),
                )
            })
            .collect();
        let all = Names::new(hosts.iter().map(|(id, enrolled_as, labels, facts)| HostNames {
            containers: &[],
            presence: Presence::Online,
            id,
            enrolled_as,
            labels,
            facts,
        }));
        let mut directory = Directory::default();
        for host in &all.hosts {
            directory.update(host.id, &BTreeSet::new(), &Directory::keys_of(*host));
        }
        for name in names {
            let ids = directory.candidates(name);
            let is_candidate = |host: &HostNames<'_>| ids.as_ref().is_none_or(|ids| ids.contains(host.id));
            let few = Names::new(all.hosts.iter().copied().filter(is_candidate));
            match (few.find_value(name), all.find_value(name)) {
                (Err(NoHost::Unknown { .. }), Err(NoHost::Unknown { .. })) => {}
                (among_few, among_all) => assert_eq!(among_few, among_all, "{name}"),
            }
        }
        let said = |name: &Value| match all.find_value(name) {
            Ok(found) if found.is_reported => format!("{} says so", found.id),
            Ok(found) => found.id.to_string(),
            Err(why) => why.to_string(),
        };
        names.iter().map(said).collect()
    }

    #[test]
    fn case_and_domain_make_no_other_host() {
        let hosts = [
            (
                "db-1",
                "db-1",
                json!({}),
                json!({"hostname": "web-1", "addresses": ["10.0.0.7"]}),
            ),
            ("mail-corp-example", "mail.corp.example", json!({}), json!({})),
            ("web-1", "WEB-1", json!({}), json!({})),
            ("web-10", "web-10", json!({}), json!({})),
        ];
        let names = [
            json!("web-1"),
            json!("WEB-1"),
            json!(" web-1.corp.example. "),
            json!("mail"),
            json!("MAIL.corp.example"),
        ];
        // db-1 says that it is web-1 as well: that changes nothing.
        assert_eq!(
            found(&hosts, &names),
            [
                "web-1",
                "web-1",
                "web-1",
                "mail-corp-example",
                "mail-corp-example"
            ]
        );
    }

    #[test]
    fn a_name_in_another_domain_is_another_host() {
        let hosts = [
            ("app", "", json!({}), json!({"hostname": "app.prod.example"})),
            ("app-2", "", json!({}), json!({"hostname": "app.stg.example"})),
            (
                "web-1",
                "web-1.prod.example",
                json!({}),
                json!({"hostname": "web-1.evil.example"}),
            ),
        ];
        let names = [
            json!("app.stg.example"),
            json!("APP.prod.example"),
            json!("app"),
            json!("app.other.example"),
            json!("web-1.prod.example"),
        ];
        assert_eq!(
            found(&hosts, &names),
            [
                "app-2 says so",
                "app",
                "app",
                r#"there is no agent "app.other.example"; the nearest: app, app-2"#,
                "web-1",
            ]
        );
    }

    #[test]
    fn what_fits_two_hosts_or_none_is_no_name() {
        let hosts = [
            ("mail-corp-example", "mail.corp.example", json!({}), json!({})),
            ("mail-lab-example", "mail.lab.example", json!({}), json!({})),
            ("web-1", "web-1", json!({}), json!({"addresses": ["10.0.0.7"]})),
            ("web-2", "web-2", json!({}), json!({"addresses": ["10.0.0.7"]})),
        ];
        let names = [
            json!("mail"),
            json!("10.0.0.7"),
            json!("WEB-3"),
            json!("web 1"),
            json!("web_1"),
            json!("printer"),
            json!(""),
        ];
        assert_eq!(
            found(&hosts, &names),
            [
                r#""mail" may be mail-corp-example or mail-lab-example: use the agent's id"#,
                r#""10.0.0.7" may be web-1 or web-2: use the agent's id"#,
                r#"there is no agent "WEB-3"; the nearest: web-1, web-2"#,
                r#"there is no agent "web 1"; the nearest: web-1, web-2"#,
                r#"there is no agent "web_1"; the nearest: web-1, web-2"#,
                r#"there is no agent "printer""#,
                r#"there is no agent """#,
            ]
        );
    }

    #[test]
    fn a_device_is_found_by_all_that_it_says() {
        let hosts = [
            (
                "asset-7",
                "asset-7",
                json!({}),
                json!({"hostname": "laptop.lab.example"}),
            ),
            ("db-1", "db-1", json!({"device_uid": "AB-12"}), json!({})),
            (
                "mail-corp-example",
                "mail.corp.example",
                json!({}),
                json!({"addresses": ["10.0.0.7"]}),
            ),
            (
                "mail-lab-example",
                "mail.lab.example",
                json!({}),
                json!({"addresses": ["10.0.0.8"]}),
            ),
        ];
        let names = [
            json!({"hostname": "DB-1", "ip": "192.0.2.1"}),
            json!({"uid": "ab-12", "type_id": 1}),
            json!({"hostname": "mail", "ip": "10.0.0.8"}),
            json!({"ip": "::ffff:10.0.0.7"}),
            json!({"hostname": "laptop"}),
            json!({"hostname": "mail", "ip": "192.0.2.1"}),
            json!({"hostname": "db-1", "ip": "10.0.0.7"}),
            json!({"hostname": "mail.corp.example", "name": "Ann's mail", "uid": "AB-12"}),
        ];
        assert_eq!(
            found(&hosts, &names),
            [
                "db-1",
                "db-1",
                "mail-lab-example says so",
                "mail-corp-example says so",
                "asset-7 says so",
                r#""mail, 192.0.2.1" may be mail-corp-example or mail-lab-example: use the agent's id"#,
                r#"the device's fields name different hosts: its hostname "db-1" means db-1, and its ip "10.0.0.7" means mail-corp-example"#,
                r#"the device's fields name different hosts: its hostname "mail.corp.example" means mail-corp-example, and its uid "AB-12" means db-1"#,
            ]
        );
    }

    #[test]
    fn names_mean_the_node_and_the_pod_that_run_now() {
        let ids = ["node-1", "node-1-0a1b2c"].map(|id| id.parse::<AgentId>().unwrap());
        let (labels, pods) = (
            BTreeMap::new(),
            [Summary {
                pod: "shop/db-0".into(),
                ..Summary::default()
            }],
        );
        let host = |id, presence| HostNames {
            id,
            enrolled_as: "node-1",
            labels: &labels,
            facts: r#"{"addresses": ["10.0.0.7"]}"#,
            containers: &pods,
            presence,
        };
        let (old, new) = (Some(&ids[0]), Some(&ids[1]));
        for (presence, expected) in [
            (Presence::Leaving, [old, new, new, new]),
            (Presence::Offline, [old, old, None, new]),
            (Presence::Online, [old, old, None, None]),
        ] {
            let names = Names::new([host(&ids[0], presence), host(&ids[1], Presence::Online)]);
            let asked = [
                json!("node-1"),
                json!({"hostname": "node-1"}),
                json!("10.0.0.7"),
                json!("shop/db-0"),
            ];
            assert_eq!(
                asked.map(|name| Some(names.find_value(&name).ok()?.id)),
                expected,
                "{presence:?}"
            );
        }
    }
}
