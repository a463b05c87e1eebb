//! What an action changes or reads besides the targets of its step. Scopes and caps go by this.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Action;

/// How an action reaches hosts that are not among its targets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// Over a connection, it changes the host that this parameter names.
    Device(&'static str),
    /// It reads or marks the evidence that this parameter names.
    Evidence(&'static str),
    /// It reads about any host.
    Fleet,
}

/// What actions change besides hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Asset {
    /// An account, on a host or in a directory.
    Account,
    /// A mailbox.
    Mailbox,
    /// An address or a network.
    Address,
}

impl Asset {
    /// Every kind.
    pub const ALL: [Asset; 3] = [Asset::Account, Asset::Mailbox, Asset::Address];

    /// The name of several, as in messages and flags.
    pub fn plural(self) -> &'static str {
        match self {
            Asset::Account => "accounts",
            Asset::Mailbox => "mailboxes",
            Asset::Address => "addresses",
        }
    }

    /// The assets of this kind that an action's parameters name.
    pub fn named_in(self, parameters: &Value) -> Vec<&str> {
        match self {
            Asset::Account => Vec::from_iter(parameters["user"].as_str()),
            Asset::Address => Vec::from_iter(parameters["address"].as_str()),
            Asset::Mailbox => {
                let messages = parameters["messages"].as_array().into_iter().flatten();
                messages
                    .filter_map(|message| message["mailbox"].as_str())
                    .collect()
            }
        }
    }
}

impl Action {
    /// How it reaches hosts that are not among its targets, if it does.
    pub fn reach(&self) -> Option<Reach> {
        self.reach
    }

    /// The parameter that names the host which a call changes. The cluster's policy and scopes apply to that host.
    pub fn device_parameter(&self) -> Option<&'static str> {
        match self.reach()? {
            Reach::Device(parameter) => Some(parameter),
            Reach::Evidence(_) | Reach::Fleet => None,
        }
    }

    /// The host that a call with these parameters changes. A resource counts as one, under a name that no host can have.
    pub fn device_in(&self, parameters: &Value) -> Option<String> {
        match self.custom() {
            Some(custom) if self.acts_on_resource() => Some(format!(
                "the resource {} of {}",
                custom.object_in(parameters),
                parameters[crate::CONNECTION].as_str()?
            )),
            _ => parameters[self.device_parameter()?].as_str().map(str::to_owned),
        }
    }

    /// The assets that a task with these parameters restricts.
    pub fn assets_in<'a>(&self, parameters: &'a Value) -> Vec<&'a str> {
        let named = self
            .custom()
            .and_then(|custom| custom.acts_on.as_ref()?.parameters.first());
        match (self.restricts(), named) {
            (None, _) => Vec::new(),
            (Some(_), Some(name)) => Vec::from_iter(parameters[name].as_str()),
            (Some(asset), None) => asset.named_in(parameters),
        }
    }

    /// The kind of asset that it restricts. None for an action that ends a restriction.
    pub fn restricts(&self) -> Option<Asset> {
        self.containment()?.restricts
    }
}

/// Whether a value of this schema can name evidence, at any depth.
pub fn can_name_evidence(schema: &Value) -> bool {
    crate::schema::has_title_within(schema, "artifact")
}

/// The SHA-256 of each file that a value of this schema names as an `artifact`.
pub fn evidence_named_in<'a>(schema: &Value, value: &'a Value) -> Vec<&'a str> {
    match value {
        Value::String(sha256) if schema["title"] == "artifact" => vec![sha256],
        Value::Array(items) => items
            .iter()
            .flat_map(|item| evidence_named_in(&schema["items"], item))
            .collect(),
        Value::Object(fields) => fields
            .iter()
            .flat_map(|(name, field)| evidence_named_in(&schema["properties"][name], field))
            .collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Impact, RunsOn};

    #[test]
    fn reach_names_parameters_that_exist() {
        for action in crate::all() {
            if let Some(Reach::Device(name) | Reach::Evidence(name)) = action.reach() {
                let schema = &action.parameters_schema()["properties"][name];
                assert!(schema.is_object(), "{} has no `{name}`", action.name);
            }
        }
    }

    /// A new action must not be a way around scopes and caps.
    #[test]
    fn reach_or_an_asset_is_declared_for_every_call_that_changes_something() {
        let undeclared = crate::all().iter().filter(|action| {
            action.runs_on != RunsOn::Agent
                && action.impact > Impact::Collect
                && !action.undoes_another()
                && action.reach().is_none()
                && action.restricts().is_none()
        });
        // Only the other system knows what a request does, so the rule of its connection guards it.
        assert_eq!(
            Vec::from_iter(undeclared.map(|action| action.name)),
            ["http.call"]
        );
    }
}
