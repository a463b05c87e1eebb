//! What triage reads of an OCSF finding.

use std::collections::BTreeSet;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use values::{AddressKind, first_bytes};

use crate::attack::{self, STOLEN_CREDENTIAL, Technique};
use crate::workload::{self, Pod};
use crate::{CRITICAL, GroupId, HIGH, Rule, common, extend_distinct, key_of};

/// The OCSF classes of alerts: security, detection, incident and data security findings.
pub const CLASSES: [u64; 4] = [2001, 2004, 2005, 2006];
/// The product's name in the events that Cordon makes itself.
pub const PRODUCT: &str = "Cordon";

/// Entities, agents or tactics of one alert or row.
pub(crate) const LIST_MAX: usize = 8;
const TITLE_BYTES_MAX: usize = 200;
const UNTITLED: &str = "An alert without a title";
const NAME_BYTES_MAX: usize = 80;
/// The `finding_info.types` of findings that describe the state of a host, and no attack on it.
const NO_ATTACK_TYPES: [&str; 3] = ["vulnerability", "compliance", "health"];
/// The `finding_info.types` of findings that are about their first account, unless they name a device.
const ACCOUNT_TYPES: [&str; 3] = [STOLEN_CREDENTIAL, "suspicious_login", "account_activity"];
/// What products write for a value that they lack.
const PLACEHOLDERS: [&str; 9] = [
    "",
    "-",
    "?",
    "n/a",
    "null",
    "(null)",
    "(none)",
    "(unknown)",
    "unset",
];

/// Something that an alert names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Entity {
    Host(String),
    Address(String),
    Account(String),
    Hash(String),
    /// The pods of one controller, as `NAMESPACE/NAME`.
    Workload(String),
    /// A pod as `NAMESPACE/NAME`, or a container outside of Kubernetes.
    Container(String),
    Image(String),
}

/// What a cluster knows beyond the alerts.
pub trait Inventory {
    /// The id of the only agent with this name or address.
    fn agent(&self, _name: &str) -> Option<String> {
        None
    }

    fn is_critical(&self, _agent: &str) -> bool {
        false
    }

    /// Whether incidents can store workloads, containers and images.
    fn takes_workloads(&self) -> bool {
        true
    }

    /// Names who may see an alert about these agents. Alerts with different audiences never share a group.
    fn audience(&self, _agents: &[String]) -> String {
        String::new()
    }

    /// The group of the open incident that this run belongs to.
    fn group_of_run(&self, _run: &str) -> Option<GroupId> {
        None
    }
}

/// For triage without a cluster.
pub struct NoInventory;

impl Inventory for NoInventory {}

/// One alert. Its order is arbitrary, but depends only on its content.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Alert {
    /// Its place in the order of arrival. The caller sets it.
    pub position: u64,
    /// The people who may have written it. The caller sets them.
    pub senders: BTreeSet<String>,
    /// `finding_info.uid`.
    pub uid: Option<String>,
    /// The event's time, but not later than its receipt.
    pub time_ms: u64,
    pub rule: Rule,
    pub title: String,
    /// OCSF's `severity_id`. 0: unknown.
    pub severity: u8,
    /// What it is about: a host, an account or key that was used, or else the first thing that it names.
    pub subject: Option<Entity>,
    /// The other things that it names.
    pub entities: Vec<Entity>,
    /// The agents of the hosts that it is about.
    pub agents: Vec<String>,
    pub(crate) tactics: Vec<String>,
    pub(crate) category: Option<String>,
    /// It reports a vulnerability, a breach of compliance or a fault.
    pub(crate) is_no_attack: bool,
    /// It shows that somebody knocked, and not that they got in: a scan, a guessed password, an attempt to exploit.
    pub(crate) is_probe: bool,
    /// It is a probe, but its product says that it worked.
    pub(crate) is_success: bool,
    /// The address or host that the activity came from.
    pub(crate) source: Option<Entity>,
    /// The victim, if the subject is the source.
    pub(crate) target: Option<Entity>,
    /// A value that threat intelligence calls malicious.
    pub(crate) indicator: Option<String>,
    pub(crate) is_on_critical_host: bool,
    pub(crate) audience: u64,
    /// See [`Inventory::audience`]. The field `audience` also depends on the namespace of a pod.
    #[serde(default)]
    pub(crate) scopes: String,
    /// The subject's address, as the alert gives it.
    pub(crate) own_address: Option<Entity>,
    /// Its subject has no agent, but another host with the same short name has one.
    pub(crate) has_namesake: bool,
    /// The entities that the alert itself shows to be shared by all hosts.
    pub(crate) shared: Vec<Entity>,
    /// The incident whose run has found this.
    pub(crate) answers: Option<GroupId>,
    /// The key of its id. None: it has no id.
    pub(crate) fingerprint: Option<u64>,
    /// Tells apart the alerts to which a product gives one id.
    pub(crate) occurrence: u64,
    /// Its product updates it, so its id alone identifies it.
    pub(crate) is_updatable: bool,
    /// Its product says that it is over.
    pub(crate) is_resolved: bool,
    /// See [`Alert::follow_cleanup`]. 0: it follows none.
    pub(crate) cleaned_at_ms: u64,
}

impl Entity {
    pub fn kind(&self) -> &'static str {
        match self {
            Entity::Host(_) => "host",
            Entity::Address(_) => "address",
            Entity::Account(_) => "account",
            Entity::Hash(_) => "hash",
            Entity::Workload(_) => "workload",
            Entity::Container(_) => "container",
            Entity::Image(_) => "image",
        }
    }

    pub fn name(&self) -> &str {
        let (Entity::Host(name)
        | Entity::Address(name)
        | Entity::Account(name)
        | Entity::Hash(name)
        | Entity::Workload(name)
        | Entity::Container(name)
        | Entity::Image(name)) = self;
        name
    }

    /// Products write hosts and accounts with and without their domains. PAM writes `root(uid=0)`.
    pub(crate) fn short_name(&self) -> &str {
        match self {
            Entity::Host(name) => name.split('.').next().unwrap_or(name),
            Entity::Account(name) => {
                let name = name.rsplit('\\').next().unwrap_or(name);
                name.split(['@', '(']).next().unwrap_or(name)
            }
            _ => self.name(),
        }
    }

    pub(crate) fn key(&self) -> u64 {
        key_of(&[self.kind(), &self.short_name().to_lowercase()])
    }

    /// Whether it is a host or an address of the organisation.
    pub(crate) fn is_ours(&self) -> bool {
        matches!(self, Entity::Host(_) | Entity::Workload(_)) || is_internal(self)
    }
}

impl Alert {
    /// None: the event is not an alert. A field of a wrong type counts as absent.
    pub fn read(event: &Value, time_ms: u64, inventory: &dyn Inventory) -> Option<Alert> {
        if !CLASSES.contains(&event["class_uid"].as_u64()?) || incident_of_event(event).is_some() {
            return None;
        }
        let infos = [
            &event["finding_info"],
            &event["finding"],
            &event["finding_info_list"][0],
        ];
        let info = infos
            .into_iter()
            .find(|info| info.is_object())
            .unwrap_or(&Value::Null);
        let (analytic, product) = (&info["analytic"], &event["metadata"]["product"]);
        let title = first_text(
            [
                &info["title"],
                &analytic["name"],
                &event["message"],
                &info["desc"],
            ],
            TITLE_BYTES_MAX,
        );
        let title = title.unwrap_or_else(|| UNTITLED.to_owned());
        let rule = Rule {
            product: first_text([&product["name"], &product["vendor_name"]], NAME_BYTES_MAX)
                .unwrap_or_default(),
            id: first_text([&analytic["uid"], &analytic["name"]], TITLE_BYTES_MAX)
                .unwrap_or_else(|| title.clone()),
        };
        let severity = crate::severity_of(event).unwrap_or(0);
        let attacks = items(&info["attacks"]).chain(items(&event["attacks"]));
        let mut technique = Technique::read(attacks, &title, severity);
        let has_type = |name: &str| {
            items(&info["types"]).any(|one| one.as_str().is_some_and(|one| one.eq_ignore_ascii_case(name)))
        };
        // OCSF's activity 3 closes a finding. The statuses from 4 on are resolved, closed or archived, and deleted.
        let is_resolved = event["activity_id"] == 3 || matches!(event["status_id"].as_u64(), Some(4..=6));
        if has_type(STOLEN_CREDENTIAL) && !is_resolved {
            technique.mark_as_theft();
        }
        // OCSF had one class for all findings at first.
        let is_about_state = NO_ATTACK_TYPES.into_iter().any(has_type)
            || (event["class_uid"] == 2001
                && (event["compliance"].is_object() || items(&event["vulnerabilities"]).next().is_some()));
        // A tactic overrules the type, except the impact that products attribute to any outage.
        let is_no_attack = is_about_state && technique.category.as_ref().is_none_or(|name| name == "impact");
        let run = event["unmapped"]["run"]
            .as_str()
            .filter(|_| rule.product == PRODUCT);
        let mut alert = Alert {
            position: 0,
            senders: BTreeSet::new(),
            uid: first_text([&info["uid"]], usize::MAX),
            time_ms,
            rule,
            title,
            severity,
            subject: None,
            entities: Vec::new(),
            agents: Vec::new(),
            tactics: technique.tactics,
            category: technique.category,
            is_no_attack,
            is_probe: technique.is_probe,
            is_success: false,
            source: None,
            target: None,
            indicator: indicator(event),
            is_on_critical_host: false,
            audience: 0,
            scopes: String::new(),
            own_address: address(&event["device"]["ip"])
                .or_else(|| address(&event["device"]["network_interfaces"][0]["ip"])),
            has_namesake: false,
            shared: Vec::new(),
            answers: run.and_then(|run| inventory.group_of_run(run)),
            fingerprint: None,
            occurrence: 0,
            is_updatable: event["class_uid"] == 2005
                || matches!(event["activity_id"].as_u64(), Some(2 | 3))
                || !info["modified_time"].is_null(),
            is_resolved,
            cleaned_at_ms: 0,
        };
        alert.read_entities(event, ACCOUNT_TYPES.into_iter().any(has_type), inventory);
        let pod = Pod::of(event).filter(|_| inventory.takes_workloads());
        if inventory.takes_workloads() {
            alert.read_container(event, pod.as_ref());
            alert.add_node(event, pod.as_ref(), inventory);
        }
        // Without a technique, a lesser alert that names a success is usually a login.
        alert.is_success = (technique.is_probe || (alert.is_probe && severity >= HIGH))
            && alert.category.as_deref() != Some(attack::RECONNAISSANCE)
            && attack::names_success(&alert.title);
        if alert.rule.id == UNTITLED && severity >= CRITICAL {
            alert.rule.id = alert.untitled_rule();
        }
        alert.is_on_critical_host = alert.agents.iter().any(|agent| inventory.is_critical(agent));
        alert.scopes = inventory.audience(&alert.agents);
        alert.audience = workload::audience(&alert.scopes, alert.subject.as_ref());
        alert.fingerprint = alert.uid.as_ref().map(|uid| key_of(&[&alert.rule.product, uid]));
        let time = event["time"].as_u64().unwrap_or(time_ms);
        alert.occurrence = key_of(&[&format!("{time} {}", alert.row_key())]);
        Some(alert)
    }

    /// The same for all alerts of one rule about one subject.
    pub(crate) fn row_key(&self) -> u64 {
        key_of(&[
            &self.rule.product,
            &self.rule.id,
            self.subject.as_ref().map_or("", Entity::name),
        ])
    }

    /// Cordon itself has found it. Cordon raises a finding only if it is new or has returned.
    pub(crate) fn is_finding(&self) -> bool {
        self.rule.product == PRODUCT
    }

    /// It states that a credential is stolen.
    pub(crate) fn is_theft(&self) -> bool {
        self.category.as_deref() == Some(STOLEN_CREDENTIAL)
    }

    pub(crate) fn victim(&self) -> Option<&Entity> {
        self.target.as_ref().or(self.subject.as_ref())
    }

    /// Who acted: the source, or else an account that is not built in.
    pub(crate) fn actor(&self) -> Option<&Entity> {
        let is_account = |one: &&Entity| matches!(one, Entity::Account(_)) && !self.shared.contains(one);
        self.source
            .as_ref()
            .or_else(|| self.entities.iter().find(is_account))
    }

    /// Nothing shows that two critical alerts without a rule have one cause. As one rule they would be one outbreak,
    /// and the second would call nobody.
    fn untitled_rule(&self) -> String {
        let about = self.subject.as_ref().map(Entity::name).or(self.uid.as_deref());
        let parts = [Some(UNTITLED), self.category.as_deref(), about];
        let id = Vec::from_iter(parts.into_iter().flatten()).join(", ");
        first_bytes(&id, TITLE_BYTES_MAX).to_owned()
    }

    fn read_entities(&mut self, event: &Value, is_about_account: bool, inventory: &dyn Inventory) {
        let (mut devices, mut others) = (Vec::new(), Vec::new());
        let (mut source, mut destination, mut sees_inside_host) = (None, None, false);
        let mut credential_owner = None;
        for part in std::iter::once(event).chain(items(&event["evidences"])) {
            devices.extend(host(&part["device"], inventory).or_else(|| address(&part["device"]["ip"])));
            for (side, first) in [("src_endpoint", &mut source), ("dst_endpoint", &mut destination)] {
                let endpoint = &part[side];
                // An endpoint may be any site, such as `www.example.org`, whose short name says nothing.
                let own = host(endpoint, inventory).filter(|host| !host.name().contains('.'));
                let named = Vec::from_iter(own.into_iter().chain(address(&endpoint["ip"])));
                if common::is_server(endpoint) {
                    self.shared.extend(named.clone());
                }
                *first = first.take().or(named.first().cloned());
                others.extend(named);
            }
            for user in [&part["user"], &part["actor"]["user"], &part["process"]["user"]] {
                let name = first_text(
                    [&user["name"], &user["email_addr"], &user["credential_uid"]],
                    NAME_BYTES_MAX,
                );
                let Some(account) = name.map(Entity::Account) else {
                    continue;
                };
                if common::is_account(&account, user, devices.first()) {
                    self.shared.push(account.clone());
                }
                if first_text([&user["credential_uid"]], NAME_BYTES_MAX).is_some() {
                    credential_owner.get_or_insert_with(|| account.clone());
                }
                others.push(account);
            }
            // Some products give a process its program as the `file` beside it.
            let is_image = part["process"].is_object() && part["process"]["file"].is_null();
            for (file, is_running) in [
                (&part["file"], is_image),
                (&part["process"]["file"], true),
                (&part["actor"]["process"]["file"], true),
            ] {
                let hashes = hashes(file);
                if !hashes.is_empty() && common::is_program(file, is_running) {
                    self.shared.extend(hashes.clone());
                }
                others.extend(hashes);
            }
            sees_inside_host |= part["process"].is_object() || part["file"].is_object();
        }
        let is_from_sensor = devices.is_empty();
        let account = others.iter().find(|one| matches!(one, Entity::Account(_)));
        if let Some(account) = account.filter(|_| is_from_sensor && is_about_account) {
            // Each host has an `admin` of its own, but a directory has only one.
            self.shared.retain(|one| one != account);
            devices.push(account.clone());
        } else if is_from_sensor {
            let best = others.iter().min_by_key(|entity| {
                let is_owner = Some(*entity) == credential_owner.as_ref();
                (self.shared.contains(entity), !entity.is_ours(), !is_owner)
            });
            devices.extend(best.cloned());
        }
        let hosts = devices.iter().filter(|device| matches!(device, Entity::Host(_)));
        let agents = Vec::from_iter(hosts.filter_map(|host| inventory.agent(host.name())));
        extend_distinct(&mut self.agents, &agents, LIST_MAX);
        self.subject = devices.first().cloned();
        devices.extend(others);
        devices.retain(|entity| Some(entity) != self.subject.as_ref());
        extend_distinct(&mut self.entities, &devices, LIST_MAX);
        self.has_namesake = self.agents.is_empty()
            && matches!(&self.subject, Some(host @ Entity::Host(_)) if inventory.agent(host.short_name()).is_some());
        self.read_direction(source, destination);
        // A rule without a tactic that has seen only traffic to its victim cannot know of a success. A caller who has a
        // credential is already inside.
        let sees_only_traffic = self.source.is_some() && !sees_inside_host && credential_owner.is_none();
        if self.tactics.is_empty() && sees_only_traffic && self.severity < CRITICAL {
            self.is_probe = true;
            if is_from_sensor && self.source.as_ref().is_some_and(|source| !source.is_ours()) {
                self.category = Some(attack::INITIAL_ACCESS.to_owned());
            }
        }
    }

    /// Makes a pod's workload the subject. Its node and its image are only named, because other workloads have them too.
    fn read_container(&mut self, event: &Value, pod: Option<&Pod>) {
        let mut named = Vec::from_iter(workload::parts(event, pod));
        if let Some(pod) = pod {
            match self.subject.replace(pod.workload()) {
                Some(node @ Entity::Host(_)) => named.push(node),
                other => self.entities.extend(other),
            }
            self.own_address = None;
        }
        self.shared.extend(named.clone());
        self.entities.truncate(LIST_MAX - named.len());
        self.entities.extend(named);
    }

    fn read_direction(&mut self, source: Option<Entity>, destination: Option<Entity>) {
        let source = source.filter(|one| !self.shared.contains(one));
        if source.is_some() && (source == self.subject || source == self.own_address) {
            // A host that calls out to the internet is itself the victim.
            self.target = destination
                .filter(|one| self.entities.contains(one) && !self.shared.contains(one))
                .filter(|one| one.is_ours() || self.is_probe);
            self.source = self.subject.clone().filter(|_| self.target.is_some());
        } else {
            self.source = source;
        }
    }
}

/// The incident's id, if this is Cordon's own event about an incident.
pub fn incident_of_event(event: &Value) -> Option<&str> {
    let is_own = event["class_uid"] == 2005 && event["metadata"]["product"]["name"] == PRODUCT;
    event["finding_info"]["uid"].as_str().filter(|_| is_own)
}

/// Whether this is an address of a private network.
pub fn is_internal(entity: &Entity) -> bool {
    AddressKind::of_text(entity.name()).is_some_and(AddressKind::is_internal)
}

/// A name wins over an address, because addresses move between hosts.
fn host(device: &Value, inventory: &dyn Inventory) -> Option<Entity> {
    let by = |field: &str| inventory.agent(device[field].as_str()?);
    let Some(name) = first_text([&device["hostname"], &device["name"]], NAME_BYTES_MAX) else {
        // A cloud isolates an instance that has no agent by its id.
        let instance = || first_text([&device["instance_uid"]], NAME_BYTES_MAX);
        return by("uid").or_else(|| by("ip")).or_else(instance).map(Entity::Host);
    };
    Some(match inventory.agent(&name).or_else(|| by("uid")) {
        Some(agent) => Entity::Host(agent),
        None if name.parse::<IpAddr>().is_ok() => Entity::Address(name),
        None => Entity::Host(name.to_lowercase()),
    })
}

fn address(value: &Value) -> Option<Entity> {
    let ip = value.as_str()?.parse::<IpAddr>().ok()?.to_canonical();
    match AddressKind::of(ip) {
        AddressKind::Loopback | AddressKind::Unspecified | AddressKind::Multicast => None,
        _ => Some(Entity::Address(ip.to_string())),
    }
}

fn hashes(file: &Value) -> Vec<Entity> {
    items(&file["hashes"])
        .filter_map(|hash| first_text([&hash["value"]], NAME_BYTES_MAX))
        .map(|hash| hash.to_ascii_lowercase())
        .filter(|hash| !common::HASHES_OF_EMPTY_FILE.contains(&hash.as_str()))
        .map(Entity::Hash)
        .collect()
}

/// OCSF's reputations 8 to 10 are "possibly malicious" to "malicious".
fn indicator(event: &Value) -> Option<String> {
    let mut known = ["observables", "enrichments", "osint"]
        .into_iter()
        .flat_map(|list| items(&event[list]));
    let bad = known.find(|one| matches!(one["reputation"]["score_id"].as_u64(), Some(8..=10)))?;
    first_text([&bad["value"], &bad["name"]], NAME_BYTES_MAX)
}

pub(crate) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub(crate) fn first_text<const N: usize>(fields: [&Value; N], bytes_max: usize) -> Option<String> {
    fields.into_iter().find_map(|field| match field {
        Value::String(text)
            if !PLACEHOLDERS
                .iter()
                .any(|none| none.eq_ignore_ascii_case(text.trim())) =>
        {
            Some(first_bytes(text.trim(), bytes_max).to_owned())
        }
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    })
}
