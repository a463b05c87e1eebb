//! Measures: what an action leaves in force until its inverse ends it.
//!
//! Agents report their measures, and the cluster derives the same names from its tasks. So the two can be compared.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::Action;

/// The label with a host's name in the EDR, if that is not its id. A name that the host reports could be another's.
pub const DEVICE_LABEL: &str = "edr-device";
/// The label with the connection that isolates a host in place of its agent.
pub const CONNECTION_LABEL: &str = "edr-connection";

/// The most measures that one host reports. It only counts the others.
pub const REPORTED_MAX: usize = 200;
/// The most runs that are named for one measure.
pub const RUNS_MAX: usize = 8;
/// A longer subject is cut.
pub const SUBJECT_CHARS_MAX: usize = 300;
/// Longer parameters of a measure's inverse are not reported.
pub const INVERSE_BYTES_MAX: usize = 2048;

/// A kind of measure. The order is that of lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// An isolated host.
    Isolation,
    /// An isolated pod or container.
    Container,
    /// A disabled account.
    Account,
    /// A paused process.
    Process,
    /// A disabled unit or cron line.
    Service,
    /// A removed SSH key.
    Key,
    /// A quarantined file.
    File,
    /// A blocked address or network.
    Block,
}

impl Kind {
    /// Every kind.
    pub const ALL: [Kind; 8] = [
        Kind::Isolation,
        Kind::Container,
        Kind::Account,
        Kind::Process,
        Kind::Service,
        Kind::Key,
        Kind::File,
        Kind::Block,
    ];

    /// The name, as in the API.
    pub fn as_str(self) -> &'static str {
        match self {
            Kind::Isolation => "isolation",
            Kind::Container => "container",
            Kind::Account => "account",
            Kind::Process => "process",
            Kind::Service => "service",
            Kind::Key => "key",
            Kind::File => "file",
            Kind::Block => "block",
        }
    }

    /// The kind of this name.
    pub fn named(name: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| kind.as_str() == name)
    }

    /// The kind that an action begins (true) or ends (false).
    pub fn of_action(action: &str) -> Option<(Kind, bool)> {
        crate::all().iter().find_map(|begins| {
            let kind = begins.containment()?.measure?;
            let is_begin = begins.name == action;
            (is_begin || begins.inverse == Some(action)).then_some((kind, is_begin))
        })
    }

    /// What the parameters of the action or of its inverse name. An agent's own isolation has an empty subject.
    pub fn subjects(self, parameters: &Value) -> Vec<String> {
        let text = |name: &str| {
            let value = &parameters[name];
            value.as_str().or(value["path"].as_str()).unwrap_or_default()
        };
        let subject = match self {
            Kind::Isolation => text("device").to_owned(),
            Kind::Container => text("container").to_owned(),
            Kind::Account => text("user").to_owned(),
            Kind::Service if parameters["unit"].is_string() => text("unit").to_owned(),
            Kind::Service => format!("{}: {}", text("path"), text("text").trim()),
            Kind::Key => format!("{} {}", text("user"), text("fingerprint")),
            Kind::File if parameters["only"].is_string() => format!("{}: {}", text("path"), text("only")),
            Kind::File => text("path").to_owned(),
            Kind::Block => text("address").to_owned(),
            Kind::Process => {
                let processes = parameters["processes"].as_array().into_iter().flatten();
                return processes.map(|process| process["pid"].to_string()).collect();
            }
        };
        vec![values::first_chars(&subject, SUBJECT_CHARS_MAX).to_owned()]
    }

    /// The action that ends a measure of this kind.
    pub fn inverse(self) -> &'static Action {
        let inverse = crate::all().iter().find_map(|begins| {
            let is_own = begins.containment()?.measure == Some(self);
            crate::find(begins.inverse.filter(|_| is_own)?)
        });
        inverse.expect("each kind is that of an action with an inverse")
    }

    /// Of the parameters that began a measure, those that its inverse takes.
    pub fn inverse_parameters(self, parameters: &Value) -> Value {
        let taken = &self.inverse().parameters_schema()["properties"];
        let all = parameters.as_object().into_iter().flatten();
        all.filter(|(name, _)| taken.get(name).is_some())
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect()
    }

    /// The parameters of the inverse, if the subject has them all. That of a file lacks the hash, for example.
    pub fn parameters_in(self, subject: &str) -> Option<Value> {
        Some(match self {
            // It may have been cut.
            _ if subject.chars().count() >= SUBJECT_CHARS_MAX => return None,
            Kind::Isolation if subject.is_empty() => json!({}),
            Kind::Isolation => json!({"device": subject}),
            Kind::Container => json!({"container": subject}),
            Kind::Account => json!({"user": subject}),
            Kind::Block => json!({"address": subject}),
            Kind::Service if !subject.contains(": ") => json!({"unit": subject}),
            Kind::Key => {
                let (user, fingerprint) = subject.rsplit_once(' ')?;
                json!({"user": user, "fingerprint": fingerprint})
            }
            Kind::Service | Kind::File | Kind::Process => return None,
        })
    }
}
