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

/// What stands between the two paths in the subject of a move.
const MOVED_TO: &str = ": moved to ";

/// A kind of measure. The order is that of lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// An isolated host.
    Isolation,
    /// An isolated pod or container.
    Container,
    /// A disabled account, or a locked password.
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
    /// What a custom action has changed in another system.
    Resource,
    /// A mail rule, role, consent or key of an account at a provider that is turned off.
    Access,
}

/// What another system says about a measure when it is read back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reading {
    /// The change is still there.
    InForce,
    /// Somebody has undone it.
    Absent,
    /// Its subject no longer exists.
    Gone,
    /// The system gave no usable answer.
    Failed,
}

/// The parts of a measure's subject. Agents and coordinators store and send a subject as one text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject<'a> {
    /// A name, an address, a process id or a path.
    Whole(&'a str),
    /// A line that was removed from a file.
    Line {
        /// The file.
        path: &'a str,
        /// The line, which may hold secrets.
        text: &'a str,
    },
    /// A file that has lost only one trait, such as its setuid bit.
    Trait {
        /// The file.
        path: &'a str,
    },
    /// A file that was moved back.
    Move {
        /// Where it was found.
        path: &'a str,
        /// Where it is now.
        to: &'a str,
    },
    /// A password that is locked.
    Password {
        /// Its account.
        user: &'a str,
    },
    /// An SSH key.
    Key {
        /// The account that accepted the key.
        user: &'a str,
        /// As `ssh-keygen -l` prints it.
        fingerprint: &'a str,
    },
}

impl Kind {
    /// Every kind.
    pub const ALL: [Kind; 10] = [
        Kind::Isolation,
        Kind::Container,
        Kind::Account,
        Kind::Process,
        Kind::Service,
        Kind::Key,
        Kind::File,
        Kind::Block,
        Kind::Resource,
        Kind::Access,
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
            Kind::Resource => "resource",
            Kind::Access => "access",
        }
    }

    /// The kind of this name.
    pub fn named(name: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| kind.as_str() == name)
    }

    /// The kind that a built-in action begins (true) or ends (false).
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
            Kind::Account if parameters["only"].is_string() => format!("{}: {}", text("user"), text("only")),
            Kind::Account => text("user").to_owned(),
            Kind::Service if parameters["unit"].is_string() => text("unit").to_owned(),
            Kind::Service => format!("{}: {}", text("path"), text("text").trim()),
            Kind::Key => format!("{} {}", text("user"), text("fingerprint")),
            Kind::File if parameters["only"].is_string() => format!("{}: {}", text("path"), text("only")),
            Kind::File if !parameters["to"].is_null() => [text("path"), MOVED_TO, text("to")].concat(),
            Kind::File => text("path").to_owned(),
            Kind::Block => text("address").to_owned(),
            Kind::Access => format!("{} {} {}", text("user"), text("kind"), text("id")),
            // Only the action knows: see `Action::subjects_in`.
            Kind::Resource => return Vec::new(),
            Kind::Process => {
                let processes = parameters["processes"].as_array().into_iter().flatten();
                return processes.map(|process| process["pid"].to_string()).collect();
            }
        };
        vec![values::first_chars(&subject, SUBJECT_CHARS_MAX).to_owned()]
    }

    /// Takes apart what [`Kind::subjects`] has joined. A path that contains `: ` is cut there.
    pub fn parse_subject(self, subject: &str) -> Subject<'_> {
        let parts = match self {
            Kind::Service => subject
                .split_once(": ")
                .map(|(path, text)| Subject::Line { path, text }),
            Kind::File => match subject.split_once(MOVED_TO) {
                Some((path, to)) => Some(Subject::Move { path, to }),
                None => subject.split_once(": ").map(|(path, _)| Subject::Trait { path }),
            },
            Kind::Account => subject
                .strip_suffix(": password")
                .map(|user| Subject::Password { user }),
            Kind::Key => subject
                .rsplit_once(' ')
                .map(|(user, fingerprint)| Subject::Key { user, fingerprint }),
            _ => None,
        };
        parts.unwrap_or(Subject::Whole(subject))
    }

    /// The action that ends a measure of this kind. None: each custom action has its own.
    pub fn inverse(self) -> Option<&'static Action> {
        let is_own = |action: &&&Action| action.containment().is_some_and(|it| it.measure == Some(self));
        crate::all().iter().find(is_own)?.undone_by()
    }

    /// Of the parameters that began a measure, those that its inverse takes.
    pub fn inverse_parameters(self, parameters: &Value) -> Value {
        self.inverse()
            .map(|inverse| inverse.parameters_to_undo(parameters, &Value::Null))
            .unwrap_or_default()
    }

    /// The parameters of the inverse, if the subject has them all. That of a file lacks the hash, for example.
    pub fn parameters_in(self, subject: &str) -> Option<Value> {
        Some(match self {
            // It may have been cut.
            _ if subject.chars().count() >= SUBJECT_CHARS_MAX => return None,
            Kind::Isolation if subject.is_empty() => json!({}),
            Kind::Isolation => json!({"device": subject}),
            Kind::Container => json!({"container": subject}),
            Kind::Account => match self.parse_subject(subject) {
                Subject::Password { user } => json!({"user": user, "only": "password"}),
                _ => json!({"user": subject}),
            },
            Kind::Block => json!({"address": subject}),
            Kind::Service | Kind::Key => match self.parse_subject(subject) {
                Subject::Whole(unit) if self == Kind::Service => json!({"unit": unit}),
                Subject::Key { user, fingerprint } => json!({"user": user, "fingerprint": fingerprint}),
                _ => return None,
            },
            Kind::File | Kind::Process | Kind::Resource | Kind::Access => return None,
        })
    }
}

impl Action {
    /// The kind of measure that it begins (true) or ends (false).
    pub fn measure(&self) -> Option<(Kind, bool)> {
        match self.custom() {
            Some(custom) if custom.undoes.is_some() => Some((Kind::Resource, false)),
            Some(_) => Some((self.containment()?.measure?, true)),
            None => Kind::of_action(self.name),
        }
    }

    /// The subjects of the measures that a task with these parameters begins or ends. `kind` is that of [`Action::measure`].
    pub fn subjects_in(&self, kind: Kind, parameters: &Value) -> Vec<String> {
        self.custom().map_or_else(
            || kind.subjects(parameters),
            |custom| vec![custom.subject_in(parameters)],
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_subject_finds_the_parameters_again() {
        let (path, text, user, fingerprint) = ("/etc/crontab", "curl -H 'a: b'", "ann lee", "SHA256:x");
        for (kind, parameters, expected) in [
            (
                Kind::Service,
                json!({"unit": "a.service"}),
                Subject::Whole("a.service"),
            ),
            (
                Kind::Service,
                json!({"path": path, "text": text}),
                Subject::Line { path, text },
            ),
            (Kind::File, json!({"path": path}), Subject::Whole(path)),
            (
                Kind::File,
                json!({"path": path, "only": "setuid"}),
                Subject::Trait { path },
            ),
            (
                Kind::Key,
                json!({"user": user, "fingerprint": fingerprint}),
                Subject::Key { user, fingerprint },
            ),
            (Kind::Account, json!({"user": user}), Subject::Whole(user)),
            (
                Kind::Account,
                json!({"user": user, "only": "password"}),
                Subject::Password { user },
            ),
            (
                Kind::File,
                json!({"path": path, "to": "/b"}),
                Subject::Move { path, to: "/b" },
            ),
        ] {
            assert_eq!(kind.parse_subject(&kind.subjects(&parameters)[0]), expected);
        }
    }
}
