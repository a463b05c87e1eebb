//! Maps CACAO's agents and targets to Cordon's roles, hosts and connections.
//!
//! In CACAO, a step's agent executes its commands against its targets. Cordon acts as an orchestrator, which delegates
//! the execution.

use serde_json::{Map, Value};

use super::command;
use super::names::slug;
use super::steps::{Mapper, list, text};
use super::variable::INPUT_LENGTH_MAX;

/// The role that is asked if the document names nobody.
const ROLE: &str = "responder";

/// How Cordon classifies a CACAO agent or target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Party {
    /// People, who are asked through a role.
    People,
    /// A computer that can run a Cordon agent.
    Host,
    /// An orchestrator, which Cordon replaces.
    Orchestrator,
    /// A device, a service, another tool, a place.
    Other,
}

impl Party {
    fn of(definition: &Map<String, Value>) -> Party {
        const HOSTS: &[&str] = &[
            "desktop",
            "endpoint",
            "kali",
            "os-linux",
            "os-mac",
            "os-windows",
            "server",
        ];
        let is = |word: &str| list(definition, "category").any(|own| own == word);
        match text(definition, "type").unwrap_or_default() {
            "group" | "individual" | "organization" => Party::People,
            _ if is("orchestrator") => Party::Orchestrator,
            "linux" => Party::Host,
            "net-address" | "ssh" if !definition.contains_key("category") => Party::Host,
            "net-address" | "security-category" | "ssh" if HOSTS.iter().any(|word| is(word)) => Party::Host,
            _ => Party::Other,
        }
    }
}

impl<'a> Mapper<'a> {
    fn definition(&self, id: &str) -> Option<&'a Map<String, Value>> {
        ["target_definitions", "agent_definitions"]
            .into_iter()
            .find_map(|dictionary| self.root.get(dictionary)?.get(id)?.as_object())
    }

    fn party(&self, id: &str) -> Party {
        self.definition(id).map_or(Party::Other, Party::of)
    }

    /// The name of an agent or target in the document.
    fn named(&self, id: &str) -> &'a str {
        self.definition(id)
            .and_then(|found| text(found, "name"))
            .unwrap_or_default()
    }

    /// The people who carry the commands of a step out.
    pub(super) fn people(&self, step: &Map<String, Value>) -> Option<&'a str> {
        let agent = text(step, "agent").unwrap_or_default();
        (self.party(agent) == Party::People).then(|| self.named(agent))
    }

    /// The hosts that carry a command out. The error says why there are none.
    pub(super) fn executing_hosts(
        &self,
        kind: &str,
        step: &'a Map<String, Value>,
    ) -> Result<Vec<&'a str>, String> {
        let agent = text(step, "agent").unwrap_or_default();
        let targets: Vec<&str> = list(step, "targets").filter_map(Value::as_str).collect();
        // An SSH command runs on the target, whichever agent opens the connection.
        let at_targets = kind == "ssh" || self.party(agent) == Party::Orchestrator;
        let on = if at_targets && !targets.is_empty() {
            targets
        } else {
            vec![agent]
        };
        let is_host = |id: &str| {
            let party = self.party(id);
            party == Party::Host || (party == Party::Orchestrator && id == agent)
        };
        match on.iter().find(|id| !is_host(id)) {
            Some(other) => Err(format!(
                "it would run on `{}`, which is not a host",
                self.named(other)
            )),
            None => Ok(on),
        }
    }

    /// The host from which a request to its targets would come.
    pub(super) fn sender(&self, step: &Map<String, Value>) -> Option<&'a str> {
        let agent = text(step, "agent").unwrap_or_default();
        (step.contains_key("targets") && self.party(agent) == Party::Host).then(|| self.named(agent))
    }

    /// Describes the targets of a command by name and address.
    pub(super) fn about(&self, targets: &[&str]) -> String {
        let all: Vec<String> = targets
            .iter()
            .map(|id| format!("{}{}", self.named(id), self.address(id)))
            .collect();
        if all.is_empty() {
            String::new()
        } else {
            format!("\nTargets: {}", all.join("; "))
        }
    }

    /// The role that is asked at a step.
    pub(super) fn role(&mut self, id: &'a str) -> String {
        let agent = text(self.shape.steps[id], "agent").unwrap_or_default();
        if self.party(agent) != Party::People {
            return ROLE.to_owned();
        }
        let filled = self.variables.filled(id, self.named(agent));
        let role = match filled.open {
            Some((_, false)) => String::new(),
            _ => slug(&filled.text, '-', 63),
        };
        let role = if role.is_empty() { ROLE.to_owned() } else { role };
        self.guessed(agent, filled.open, "role", &role);
        role
    }

    /// The connection to a system, as in the coordinators' configuration.
    pub(super) fn connection(&mut self, id: &'a str, system: &'a str) -> String {
        let filled = self.variables.filled(id, self.named(system));
        let connection = command::connection(&filled.text);
        self.guessed(system, filled.open, "connection", &connection);
        connection
    }

    /// Notes, once, that a fixed name was derived from a variable that can change.
    fn guessed(&mut self, id: &str, open: Option<(&str, bool)>, what: &str, name: &str) {
        let Some((variable, known)) = open else { return };
        let why = if known {
            "can be another in a run"
        } else {
            "is only known in a run"
        };
        let message = format!(
            "its name is that of `{variable}`, which {why}: put the {what} that is meant in place of `{name}`"
        );
        if !self
            .notes
            .iter()
            .any(|note| note.id == id && note.message == message)
        {
            self.note(id, message);
        }
    }

    /// The set of the hosts that stand for these agents or targets; people name them when a run starts.
    pub(super) fn set(&mut self, step: &'a str, of: &[&'a str]) -> String {
        if let Some((name, _)) = self.sets.get(of) {
            return name.clone();
        }
        let mut inputs = Vec::new();
        for id in of {
            if !self.hosts.contains_key(id) {
                let kind = self
                    .definition(id)
                    .and_then(|found| text(found, "type"))
                    .unwrap_or_default();
                let name = self.variables.filled(step, self.named(id)).text;
                let input = self
                    .variables
                    .names
                    .identifier(&format!("hosts {name}"), id, INPUT_LENGTH_MAX);
                let about = format!("the agents' ids of: {name} ({kind}{})", self.address(id));
                self.hosts.insert(id, (input, about));
            }
            inputs.push(self.hosts[id].0.clone());
        }
        let name = self
            .set_names
            .identifier(inputs[0].trim_start_matches("hosts_"), "all", INPUT_LENGTH_MAX);
        let source = inputs
            .iter()
            .map(|input| format!("inputs.{input}"))
            .collect::<Vec<_>>()
            .join(" + ");
        self.sets.insert(of.to_vec(), (name.clone(), source));
        name
    }

    /// Where the document says that an agent or target is.
    fn address(&self, id: &str) -> String {
        let found = self
            .definition(id)
            .and_then(|found| found.get("address")?.as_object());
        let all: Vec<&str> = found
            .into_iter()
            .flatten()
            .flat_map(|(_, list)| list.as_array().into_iter().flatten())
            .filter_map(Value::as_str)
            .take(4)
            .collect();
        if all.is_empty() {
            String::new()
        } else {
            format!(", {}", all.join(", "))
        }
    }
}
