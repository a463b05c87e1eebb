//! A compiled integration.

use catalogue::custom::Declaration;
use expr::nearest;
use expr::{Expression, Template};
use serde_json::{Map, Value};

use crate::contract::{Contract, Effect, PREFLIGHT, READ_BACK};
use crate::example::Example;

/// The actions that one product's API provides, and how.
#[derive(Debug)]
pub struct Integration {
    /// The `kind` of its connections.
    pub name: String,
    /// One line for people.
    pub summary: String,
    /// What it was tried against, in its author's words.
    pub tried_against: Option<String>,
    /// What people must prepare in the other system.
    pub instructions: Option<String>,
    /// How many requests the API allows. The driver paces them.
    pub calls_per_minute: Option<u32>,
    /// What a connection can or must configure.
    pub settings: Vec<Setting>,
    /// The keys of a connection that `cordon connection add` asks for, such as `url` or `oauth.client_id`.
    pub connection: Vec<Setting>,
    /// A pattern for the names of the devices that it can isolate. None: it may know any host.
    pub devices: Option<String>,
    /// What a connection can poll for alerts.
    pub alerts: Vec<AlertSource>,
    /// Its custom actions as the file has them. [`Integration::custom_actions`] gives what counts.
    pub(crate) declared: Vec<Declaration>,
    /// Sent with every request but the login.
    pub(crate) headers: NamedTemplates,
    pub(crate) errors: Vec<Rule>,
    /// Extracts the server's own words from an error response.
    pub(crate) error_message: Option<Template>,
    pub(crate) login: Option<Box<Exchange>>,
    pub(crate) logout: Option<Box<Exchange>>,
    pub(crate) actions: Vec<Action>,
    pub(crate) examples: Vec<Example>,
}

/// Alerts that a system keeps until they are fetched.
#[derive(Clone, Debug)]
pub struct AlertSource {
    /// Its name in the connection's `alerts`.
    pub name: String,
    /// The mapping that turns each alert into events.
    pub mapping: String,
    /// The pause between two polls.
    pub every_ms: u64,
    /// How far each poll reaches back into what was read before, for alerts that appear late.
    pub overlap_ms: u64,
}

impl AlertSource {
    /// The name of the call that fetches alerts.
    pub fn poll_call(&self) -> String {
        format!("alerts/{}", self.name)
    }

    /// The name of the call that follows once they are stored. Only a queue has it.
    pub fn acknowledge_call(&self) -> String {
        format!("acknowledge/{}", self.name)
    }
}

/// A value that differs between connections.
#[derive(Clone, Debug)]
pub struct Setting {
    /// Its key in `settings` or `secret_files`.
    pub name: String,
    /// One line for people.
    pub about: String,
    /// Whether it is read from a file and never shown.
    pub is_secret: bool,
    /// Its value if the connection gives none.
    pub default: Option<Value>,
    /// Whether the connection must give it.
    pub is_required: bool,
}

/// Headers, query parameters or form fields, in the order of the text.
pub(crate) type NamedTemplates = Vec<(String, Template)>;

#[derive(Debug)]
pub(crate) struct Action {
    pub contract: Contract,
    /// What a plan tells people about it.
    pub warning: Option<String>,
    /// How many calls of it the system's quotas allow in a day.
    pub calls_per_day: Option<u32>,
    pub steps: Vec<Step>,
    pub output: Option<Template>,
}

#[derive(Debug)]
pub(crate) struct Step {
    pub name: String,
    pub when: Option<Expression>,
    pub foreach: Option<ForEach>,
    /// The result of an item whose request fails. None: such a failure ends the action.
    pub failed_item: Option<Template>,
    pub work: Work,
}

#[derive(Debug)]
pub(crate) struct ForEach {
    pub list: Expression,
    pub variable: String,
}

#[derive(Debug)]
pub(crate) enum Work {
    Exchange(Box<Exchange>),
    Compute(Template),
    Fail(DeclaredFailure),
}

/// A request, and how its response is read.
#[derive(Debug)]
pub(crate) struct Exchange {
    pub method: &'static str,
    pub path: Option<Template>,
    pub query: NamedTemplates,
    pub headers: NamedTemplates,
    pub body: Option<Body>,
    pub only_reads: bool,
    /// The part of the API that the request is for. It has its own limit of requests, and may have its own URL.
    pub api: Option<String>,
    /// The user in whose name the request is made.
    pub as_user: Option<Template>,
    pub answer: Answer,
    /// Lets a response pass whatever its status.
    pub accept: Option<Expression>,
    pub errors: Vec<Rule>,
    pub repeat: Option<Repeat>,
    pub records: Option<Box<Records>>,
    pub result: Option<Template>,
}

/// What the body of a successful response must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Json,
    Xml,
    Text,
    /// Anything. It becomes evidence.
    File,
}

/// The records of a response, which a mapping turns into events.
#[derive(Debug)]
pub(crate) struct Records {
    pub each: ForEach,
    pub mapping: String,
}

#[derive(Debug)]
pub(crate) enum Body {
    Json(Template),
    Form(NamedTemplates),
    Text(Template),
    /// The SHA-256 of a file of the evidence.
    File(Template),
    Multipart {
        form: NamedTemplates,
        files: Template,
    },
}

#[derive(Debug)]
pub(crate) enum Repeat {
    Pages(Box<Pages>),
    Poll(Poll),
}

/// How the request for the next page differs from the first one.
#[derive(Debug)]
pub(crate) struct Pages {
    pub has_more: Expression,
    pub url: Option<Template>,
    pub query: NamedTemplates,
    pub json: NamedTemplates,
    /// The pause before the next page.
    pub after: Option<Template>,
    pub max: u32,
}

#[derive(Debug)]
pub(crate) struct Poll {
    pub until: Expression,
    pub every_ms: u64,
    pub timeout_ms: u64,
}

#[derive(Debug)]
pub(crate) struct Rule {
    pub when: Expression,
    pub raise: DeclaredFailure,
}

/// A failure that the file describes.
#[derive(Debug)]
pub(crate) struct DeclaredFailure {
    pub code: String,
    pub message: Option<Template>,
    pub retry_after: Option<Template>,
    pub is_effect_unknown: bool,
}

impl Action {
    pub fn exchanges(&self) -> impl Iterator<Item = &Exchange> {
        self.steps.iter().filter_map(|step| match &step.work {
            Work::Exchange(exchange) => Some(&**exchange),
            Work::Compute(_) | Work::Fail(_) => None,
        })
    }

    /// Whether it has a request that can write. `read_only` is only the file's word, so it does not count here.
    pub fn may_write(&self) -> bool {
        self.exchanges()
            .any(|exchange| !exchange.only_reads || !matches!(exchange.method, "GET" | "HEAD"))
    }
}

impl Integration {
    /// Whether it has this action, or [`PREFLIGHT`].
    pub fn provides(&self, action: &str) -> bool {
        self.action(action).is_some()
    }

    /// The names of its actions, without [`PREFLIGHT`] and the calls of an [`AlertSource`].
    pub fn actions(&self) -> impl Iterator<Item = &str> {
        self.actions
            .iter()
            .map(|action| action.contract.name.as_str())
            .filter(|name| *name != PREFLIGHT && !name.contains('/'))
    }

    /// The name of the call that reads the measure of an action back, if it has one.
    pub fn read_back_call(&self, action: &str) -> Option<String> {
        Some(format!("{READ_BACK}{action}")).filter(|call| self.provides(call))
    }

    /// The source of alerts with this name.
    ///
    /// # Errors
    /// There is none. The text names the others.
    pub fn alert_source(&self, name: &str) -> Result<&AlertSource, String> {
        self.alerts
            .iter()
            .find(|source| source.name == name)
            .ok_or_else(|| {
                let hint = nearest::hint(name, self.alerts.iter().map(|source| source.name.as_str()));
                format!("`{}` has no source of alerts `{name}`; {hint}", self.name)
            })
    }

    /// What a plan must tell people about an action.
    pub fn warning(&self, action: &str) -> Option<&str> {
        self.action(action)?.warning.as_deref()
    }

    /// How many calls of an action the system's quotas allow in a day, to all its clients together.
    pub fn calls_per_day(&self, action: &str) -> Option<u32> {
        self.action(action)?.calls_per_day
    }

    /// Whether it sends or stores evidence, which needs [`catalogue::http::FILES_LEVEL`].
    pub fn uses_evidence(&self) -> bool {
        let moves_files = |exchange: &Exchange| {
            exchange.answer == Answer::File
                || matches!(exchange.body, Some(Body::File(_) | Body::Multipart { .. }))
        };
        let mut schemas = self
            .declared
            .iter()
            .flat_map(|action| [&action.parameters, &action.output]);
        self.actions.iter().flat_map(Action::exchanges).any(moves_files)
            || schemas.any(catalogue::can_name_evidence)
    }

    /// Whether it takes or returns secret values, which needs [`catalogue::secret::LEVEL`].
    pub fn uses_secret_values(&self) -> bool {
        let mut schemas = self
            .declared
            .iter()
            .flat_map(|action| [&action.parameters, &action.output]);
        schemas.any(catalogue::secret::can_hold_secret)
    }

    /// Whether an action changes the other system.
    pub fn changes(&self, action: &str) -> bool {
        self.action(action)
            .is_some_and(|action| action.contract.effect == Effect::Changes)
    }

    /// The calls that change nothing, as far as the file says: actions, the preflight, polls and reads of measures.
    pub fn reading_calls(&self) -> impl Iterator<Item = &Contract> {
        let only_reads = |action: &&Action| {
            let declared = self
                .declared
                .iter()
                .find(|declared| declared.name == action.contract.name);
            action.contract.effect == Effect::Reads
                && action.exchanges().all(|exchange| exchange.only_reads)
                && declared.is_none_or(|declared| declared.impact <= catalogue::Impact::Collect)
        };
        self.actions
            .iter()
            .filter(only_reads)
            .map(|action| &action.contract)
    }

    /// The `api` of each request of an action that has one.
    pub fn apis_of(&self, action: &str) -> impl Iterator<Item = &str> {
        self.action(action)
            .into_iter()
            .flat_map(Action::exchanges)
            .filter_map(|exchange| exchange.api.as_deref())
    }

    /// Checks a connection's settings and the names of its secrets.
    ///
    /// # Errors
    /// One is unknown, missing, or of another type than its default. The text says how to fix it.
    pub fn check_settings(&self, settings: &Map<String, Value>, secret_names: &[&str]) -> Result<(), String> {
        let kind = &self.name;
        let table = |is_secret| if is_secret { "secret_files" } else { "settings" };
        let plain = settings.keys().map(|name| (name.as_str(), false));
        for (name, is_secret) in plain.chain(secret_names.iter().map(|name| (*name, true))) {
            let Some(setting) = self.settings.iter().find(|setting| setting.name == name) else {
                let known = self
                    .settings
                    .iter()
                    .filter(|setting| setting.is_secret == is_secret);
                let hint = nearest::hint(name, known.map(|setting| setting.name.as_str()));
                return Err(format!("`{kind}` has no `{}.{name}`; {hint}", table(is_secret)));
            };
            if setting.is_secret != is_secret {
                return Err(format!(
                    "`{name}` of `{kind}` belongs in `{}`",
                    table(setting.is_secret)
                ));
            }
            if let (Some(given), Some(default)) = (settings.get(name), &setting.default)
                && std::mem::discriminant(given) != std::mem::discriminant(default)
            {
                return Err(format!(
                    "`settings.{name}` of `{kind}` has the wrong type; write it like its default, {default}"
                ));
            }
        }
        let is_given = |name: &str| settings.contains_key(name) || secret_names.contains(&name);
        match self
            .settings
            .iter()
            .find(|setting| setting.is_required && !is_given(&setting.name))
        {
            Some(Setting {
                name,
                about,
                is_secret,
                ..
            }) => Err(format!("`{kind}` needs `{}.{name}`: {about}", table(*is_secret))),
            None => Ok(()),
        }
    }

    pub(crate) fn action(&self, name: &str) -> Option<&Action> {
        self.actions.iter().find(|action| action.contract.name == name)
    }
}
