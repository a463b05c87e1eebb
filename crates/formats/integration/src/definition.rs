//! A compiled integration.

use expr::nearest;
use expr::{Expression, Template};
use serde_json::{Map, Value};

use crate::contract::{Contract, PREFLIGHT};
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
    /// How many requests the API allows. The driver paces them.
    pub calls_per_minute: Option<u32>,
    /// What a connection can or must configure.
    pub settings: Vec<Setting>,
    /// The keys of a connection that `cordon connection add` asks for, such as `url` or `oauth.client_id`.
    pub connection: Vec<Setting>,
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
    pub contract: &'static Contract,
    pub steps: Vec<Step>,
    pub output: Option<Template>,
}

#[derive(Debug)]
pub(crate) struct Step {
    pub name: String,
    pub when: Option<Expression>,
    pub foreach: Option<ForEach>,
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
    /// The part of the API that counts this request against a limit of its own.
    pub api: Option<String>,
    pub expects_json: bool,
    /// Lets a response pass whatever its status.
    pub accept: Option<Expression>,
    pub errors: Vec<Rule>,
    pub repeat: Option<Repeat>,
    pub records: Option<Box<Records>>,
    pub result: Option<Template>,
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

impl Integration {
    /// Whether it has this action, or [`PREFLIGHT`].
    pub fn provides(&self, action: &str) -> bool {
        self.action(action).is_some()
    }

    /// The names of its actions, without [`PREFLIGHT`].
    pub fn actions(&self) -> impl Iterator<Item = &str> {
        self.actions
            .iter()
            .map(|action| action.contract.name)
            .filter(|name| *name != PREFLIGHT)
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
