//! A copy of the state that planning reads, so that planning blocks nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use catalogue::Impact;
use catalogue::container::Summary;
use expr::eval::{HostAliases, Shared};
use imbl::{OrdMap, OrdSet};
use playbook::manifest::{Kind, Manifest};
use serde_json::{Map, Value};

use crate::access::{Scope, ends_processes, is_containment};
use crate::id::{AgentId, Digest, RunId};
use crate::names::{HostNames, Names, Presence, aliases_of_devices};
use crate::plan::child::{Source, source};
use crate::plan::policy::PolicyView;
use crate::sources::parsed;
use crate::state::fleet::agents::{Agent, Agents};
use crate::state::runs::claims::Claims;
use crate::state::{Published, Roles, Run, State};
use crate::time::Timestamp;

/// In a larger fleet, the error of an unattended plan suggests no similar ids. Finding them reads every agent, and
/// alerts about unknown devices would hold up the others.
const SUGGESTING_FLEET_MAX: usize = 256;

/// The cluster as it was at one index of the log.
#[derive(Clone, Debug)]
pub struct ClusterView {
    /// All agents, shared with the state. None: `agents` has all that can be targets.
    pub(super) enrolled: Option<Agents>,
    /// A target must be within each of these.
    pub(super) scopes: Vec<Scope>,
    /// The agents of [`ClusterView::load_hosts`], sorted by id.
    pub(super) agents: Vec<AgentView>,
    /// How many agents there are.
    pub(super) fleet: usize,
    pub(super) roles: Roles,
    /// The two-person policy, if the cluster has one. Only [`ClusterView::for_person`] sets it.
    pub(super) policy: Option<PolicyView>,
    /// Locked values (canonical JSON), each with the active runs that hold it.
    pub(super) held: OrdMap<String, OrdSet<RunId>>,
    /// The values that earlier runs of the same batch will lock.
    pub(super) promised: OrdMap<String, RunId>,
    /// The runs whose locks do not count.
    pub(super) excluded_runs: BTreeSet<RunId>,
    /// Occupied concurrency slots: (playbook, key, run).
    pub(super) places: Vec<(String, Option<String>, RunId)>,
    /// The published playbooks that the planned one starts, by name and the version that it asks for.
    pub(super) playbooks: BTreeMap<(String, Option<u32>), Source>,
    /// See [`crate::command::StartRun::publishers`]. Empty while roles are off.
    pub(super) publishers: BTreeSet<String>,
    /// The requester's reason to break the glass, if any.
    pub(super) break_glass: Option<String>,
    /// The triggering event. Null if a person or another run starts the run.
    pub(super) event: Value,
    /// The triggering group of events, or null.
    pub(super) group: Value,
    /// The agents of the devices in `event` and `group`.
    pub(super) aliases: Arc<HostAliases>,
    /// Nobody looks at the plan before it is carried out.
    pub(super) unattended: bool,
    /// The cluster's feature level.
    pub(super) level: u32,
    /// The connections that can isolate a host.
    pub(super) edrs: Vec<String>,
    /// The one of them that the requester chose, for hosts that need an EDR and whose labels name none.
    pub(super) chosen_edr: Option<String>,
}

/// An agent, as far as plans look at it.
#[derive(Clone, Debug)]
pub(super) struct AgentView {
    pub id: AgentId,
    pub labels: BTreeMap<String, String>,
    pub facts: Arc<str>,
    pub containers: Arc<[Summary]>,
    pub version: String,
    pub presence: Presence,
    /// The names under which its agent reports isolated containers.
    pub isolated_containers: Vec<String>,
    /// Its agent reports an isolation that is in force.
    pub isolated: bool,
    /// It chose its id itself, and no admin has confirmed it.
    pub unconfirmed: bool,
    /// The host name with which it enrolled.
    pub enrolled_as: String,
    /// See [`Agent::platform`].
    pub platform: String,
    /// A warning, if several machines present this identity.
    pub copied: Option<String>,
}

impl ClusterView {
    /// Copies the state, at a cost that does not grow with the fleet.
    pub fn of(state: &State) -> ClusterView {
        ClusterView {
            enrolled: Some(state.agents.clone()),
            scopes: Vec::new(),
            agents: Vec::new(),
            fleet: state.agents_total(),
            roles: state.roles().clone(),
            policy: None,
            held: OrdMap::new(),
            promised: OrdMap::new(),
            excluded_runs: BTreeSet::new(),
            places: Vec::new(),
            playbooks: BTreeMap::new(),
            publishers: BTreeSet::new(),
            break_glass: None,
            event: Value::Null,
            group: Value::Null,
            aliases: Arc::default(),
            unattended: false,
            level: state.feature_level(),
            edrs: Vec::new(),
            chosen_edr: None,
        }
    }

    /// Loads the agents that these names or OCSF devices may mean. None: all agents.
    pub fn load_hosts(&mut self, hosts: Option<&[Value]>) {
        let Some(enrolled) = &self.enrolled else { return };
        let can_be_target = |agent: &&Agent| self.can_be_target(agent);
        let suggests = !self.unattended || self.fleet <= SUGGESTING_FLEET_MAX;
        let candidates = hosts.and_then(|hosts| {
            let mut ids = BTreeSet::new();
            for host in hosts {
                ids.extend(enrolled.directory().candidates(host)?);
            }
            let agents = Vec::from_iter(ids.iter().filter_map(|id| enrolled.get(id)).filter(can_be_target));
            let names = Names::new(agents.iter().copied().map(HostNames::of));
            (!suggests || hosts.iter().all(|host| names.find_value(host).is_ok())).then_some(agents)
        });
        if let Some(candidates) = candidates {
            self.agents = candidates.into_iter().map(AgentView::of).collect();
        } else {
            self.agents = enrolled.iter().filter(can_be_target).map(AgentView::of).collect();
            self.enrolled = None;
        }
    }

    /// All hosts within the scopes that run containers, also those that are not loaded.
    pub(super) fn container_hosts(&self) -> Vec<AgentView> {
        let Some(enrolled) = &self.enrolled else {
            return self
                .agents
                .iter()
                .filter(|host| !host.containers.is_empty())
                .cloned()
                .collect();
        };
        let hosts = enrolled
            .iter()
            .filter(|agent| !agent.observed.containers.is_empty() && self.can_be_target(agent));
        hosts.map(AgentView::of).collect()
    }

    fn can_be_target(&self, agent: &Agent) -> bool {
        agent.revoked.is_none() && self.scopes.iter().all(|scope| scope.covers(&agent.labels))
    }

    /// The newest run that has locked a value.
    pub(super) fn holder(&self, value: &str) -> Option<RunId> {
        let holders = self
            .held
            .get(value)
            .into_iter()
            .flatten()
            .chain(self.promised.get(value))
            .copied();
        holders.filter(|run| !self.excluded_runs.contains(run)).max()
    }

    /// Adds the claims that a run of this manifest can conflict with. Those of `excluded_runs` are ignored, so that a run
    /// conflicts neither with its ancestors nor with a repeat of its own request.
    pub(super) fn with_claims(
        mut self,
        state: &State,
        manifest: &Manifest,
        excluded_runs: &BTreeSet<RunId>,
    ) -> ClusterView {
        let is_other = |run: &&Run| !excluded_runs.contains(&run.id);
        if manifest.limits.lock.is_some() {
            self.held = state.runs.locks().clone();
            self.excluded_runs.clone_from(excluded_runs);
        }
        if manifest.limits.concurrency.is_some() {
            let others = state.runs.active_of(&manifest.playbook).filter(is_other);
            self.places = others
                .filter(|run| run.manifest().limits.concurrency.is_some())
                .map(|run| (run.manifest().playbook.clone(), run.claims.key.clone(), run.id))
                .collect();
        }
        self
    }

    /// Leaves out the hosts outside a scope.
    pub fn within(mut self, scope: &Scope) -> ClusterView {
        self.scopes.push(scope.clone());
        self
    }

    /// Prepares for a plan that a person reads: applies the person's scope and adds the policy.
    pub fn for_person(mut self, state: &State, operator: &str, now: Timestamp) -> ClusterView {
        self.policy = PolicyView::of(state, now);
        self.within(state.scope_of(operator))
    }

    /// Plans with a broken glass, if there is a reason. [`State::check_break_glass`] says whether that is allowed.
    pub fn breaking_glass(mut self, reason: Option<String>) -> ClusterView {
        self.break_glass = reason;
        self
    }

    /// Adds the connections that can isolate a host. They are in the coordinators' configuration, not in the state.
    pub fn with_edrs(mut self, edrs: &[String], chosen: Option<String>) -> ClusterView {
        (self.edrs, self.chosen_edr) = (edrs.to_vec(), chosen);
        self
    }

    /// Whether the broken glass covers an action.
    pub(super) fn breaks_glass(
        &self,
        action: Option<&catalogue::Action>,
        impact: Impact,
        is_on_hosts: bool,
    ) -> bool {
        self.break_glass.is_some() && is_containment(action, impact) && !ends_processes(action, is_on_hosts)
    }

    /// Sets the triggering event or group of events.
    pub fn with_event(mut self, state: &State, event: Value, group: Value) -> ClusterView {
        self.aliases = aliases_of_devices(state, [&event, &group]);
        self.unattended = !event.is_null() || !group.is_null();
        (self.event, self.group) = (event, group);
        self
    }

    /// Sets whether the run starts without anybody reviewing its plan.
    pub(super) fn unattended(mut self, unattended: bool) -> ClusterView {
        self.unattended = unattended;
        self
    }

    /// A resolver for the names of the loaded hosts.
    pub fn names(&self) -> Names<'_> {
        Names::new(self.agents.iter().map(|known| HostNames {
            id: &known.id,
            enrolled_as: &known.enrolled_as,
            labels: &known.labels,
            facts: &known.facts,
            containers: &known.containers,
            presence: known.presence,
        }))
    }

    /// Adds the published playbooks that the manifest's steps start, and their publishers.
    pub(crate) fn with_playbooks(mut self, state: &State, manifest: &Manifest, hash: Digest) -> ClusterView {
        let own = state.playbooks().get(&manifest.playbook, Some(manifest.version));
        let mut published =
            Vec::from_iter(own.filter(|own| is_written_by_publisher(state, manifest, hash, own)));
        for step in manifest.steps.iter().chain(&manifest.finally) {
            if let Kind::Playbook { name, version, .. } = &step.kind
                && let Some(source) = source(state, None, name, *version)
            {
                self.playbooks.insert((name.clone(), *version), source);
                published.extend(state.playbooks().get(name, *version));
            }
        }
        if state.policy().is_some() {
            self.publishers
                .extend(published.iter().map(|one| one.published_by.clone()));
        }
        self
    }

    /// The published playbook that a step would start, if it can run.
    pub(super) fn playbook(&self, own: &Manifest, name: &str, version: Option<u32>) -> Option<Arc<Manifest>> {
        let published = self.playbooks.get(&(name.to_owned(), version));
        // Compiling is slow, and a playbook that starts its own version needs none.
        let is_own = own.playbook == name && version == Some(own.version);
        let published = published.filter(|_| !is_own).and_then(|source| source.manifest());
        let asked = version.or(published.as_ref().map(|published| published.version));
        if own.playbook == name && asked.is_none_or(|asked| asked == own.version) {
            return Some(Arc::new(own.clone()));
        }
        published
    }

    /// Why a run with these claims would be refused as the cluster is.
    pub(super) fn in_the_way(&self, manifest: &Manifest, claims: &Claims) -> Vec<String> {
        let mut all = Vec::new();
        if let Some(limit) = &manifest.limits.concurrency {
            let rivals = self
                .places
                .iter()
                .filter(|(playbook, key, _)| *playbook == manifest.playbook && *key == claims.key);
            let rivals: Vec<_> = rivals.map(|(_, _, run)| run).collect();
            if rivals.len() >= limit.max as usize {
                all.push(format!(
                    "{} runs of the playbook are active, as many as limits.concurrency allows ({} among them): \
                     a new run would be refused",
                    rivals.len(),
                    rivals[0]
                ));
            }
        }
        for (value, run) in claims
            .locked
            .iter()
            .filter_map(|value| Some((value, self.holder(value)?)))
        {
            all.push(format!(
                "{value} is locked by run {run}: this plan is refused until that run ends"
            ));
        }
        all
    }

    /// Maps self-reported addresses to hosts. If several hosts report an address, the last wins.
    pub(super) fn by_address(&self) -> BTreeMap<String, &AgentId> {
        let mut all = BTreeMap::new();
        for known in &self.agents {
            if let Value::Object(facts) = parsed(&known.facts) {
                all.extend(texts(&facts, "addresses").map(|address| (address.to_owned(), &known.id)));
            }
        }
        all
    }

    pub(super) fn get(&self, id: &AgentId) -> Option<&AgentView> {
        let at = self.agents.binary_search_by(|known| known.id.cmp(id)).ok()?;
        self.agents.get(at)
    }

    pub(super) fn labels(&self, id: &AgentId) -> Option<&BTreeMap<String, String>> {
        self.get(id).map(|known| &known.labels)
    }
}

impl AgentView {
    fn of(agent: &Agent) -> AgentView {
        AgentView {
            id: agent.id.clone(),
            labels: agent.labels.clone(),
            facts: agent.facts.clone(),
            containers: agent.observed.containers.clone(),
            version: agent.version.clone(),
            presence: agent.presence(),
            isolated_containers: agent
                .observed
                .reported()
                .filter(|measure| measure.kind == catalogue::measure::Kind::Container && measure.is_in_force)
                .map(|measure| measure.subject.to_owned())
                .collect(),
            isolated: (agent.observed.reported())
                .any(|one| one.kind == catalogue::measure::Kind::Isolation && one.is_in_force),
            unconfirmed: agent.unconfirmed,
            enrolled_as: agent.enrolled_as.clone(),
            platform: agent.platform.clone(),
            copied: agent.copied(),
        }
    }

    pub fn is_online(&self) -> bool {
        self.presence == Presence::Online
    }

    /// The `agent` of a target set's condition, without its id. Reported facts are large, so they are optional. `at` has
    /// the owner of each address.
    pub(crate) fn without_id(&self, with_reported: bool, at: &BTreeMap<String, &AgentId>) -> Shared {
        let labels = self
            .labels
            .iter()
            .map(|(name, value)| (name.as_str(), Shared::text(value)));
        let agent = Shared::map([
            ("online", Shared::new(&self.is_online().into())),
            ("labels", Shared::map(labels)),
        ]);
        if !with_reported {
            return agent;
        }
        let facts = match parsed(&self.facts) {
            Value::Object(facts) => facts,
            _ => Map::new(),
        };
        let connected = texts(&facts, "connected").filter_map(|address| Some(at.get(address)?.as_str()));
        let peers: BTreeSet<&str> = connected.chain(texts(&facts, "peers")).collect();
        agent
            .with("peers", Shared::list(peers.into_iter().map(Shared::text)))
            .with("facts", Shared::new(&Value::Object(facts)))
            .with("isolated", Shared::new(&self.isolated.into()))
            .with("version", Shared::text(&self.version))
    }
}

/// Whether a manifest is that of a published playbook. The library's own text does not count: `agent isolate` must not
/// lose an approver because somebody has also published `isolate`.
fn is_written_by_publisher(state: &State, manifest: &Manifest, hash: Digest, published: &Published) -> bool {
    let is_same = || {
        // An earlier version may have compiled the same text to another hash.
        published.manifest_hash == hash
            || playbook::compile_with(
                &published.text,
                &state.custom_actions().behind(manifest.custom_actions()),
            )
            .is_ok_and(|compiled| compiled.manifest == *manifest)
    };
    !playbook::library::has_text(&published.text) && is_same()
}

/// The strings of a list in a host's facts. Empty if the fact is not a list.
fn texts<'a>(facts: &'a Map<String, Value>, name: &str) -> impl Iterator<Item = &'a str> {
    let list = facts.get(name).and_then(Value::as_array);
    list.into_iter().flatten().filter_map(Value::as_str)
}
