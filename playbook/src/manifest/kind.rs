//! The kinds of steps.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Expression, Input, Template};

/// What a step does.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// An action of the catalogue.
    Do {
        /// Its name, e.g. `host.isolate`.
        action: String,
        /// Its parameters: a map of templates.
        with: BTreeMap<String, Template>,
    },
    /// The first rule that holds decides; its `set` is the step's output.
    Decide {
        /// In order; the last is the `else`, without a condition.
        rules: Vec<Rule>,
    },
    /// Adds up the rules that hold, and records them.
    Score {
        /// In order.
        rules: Vec<ScoreRule>,
    },
    /// Asks people; what they fill in is the step's output.
    Ask {
        /// Who may answer: any of these roles.
        roles: Vec<String>,
        /// What they are told; may be empty.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        text: Option<Template>,
        /// How long the question stands; then the step has failed, with the code `expired`.
        expires_ms: u64,
        /// What is asked for, by name.
        form: BTreeMap<String, Field>,
    },
    /// Sends a message: one task per recipient, and per item of a `foreach`.
    Notify {
        /// `KIND:ADDRESS`, each.
        to: Vec<Template>,
        /// The severity, in the terms of the receiving system.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        severity: Option<Template>,
        /// The message.
        text: Template,
    },
    /// Waits for an event; it is the step's output.
    WaitEvent {
        /// The OCSF class's name.
        class: String,
        /// Which of them; `event` is in scope beside what the step sees.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        when: Option<Expression>,
        /// How long; then the step has failed, with the code `expired`.
        expires_ms: u64,
    },
    /// Another playbook, as a run of its own.
    Playbook {
        /// Its name.
        name: String,
        /// Which of its versions; None: the newest that is published when the step begins.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<u32>,
        /// The step ends as that run does, and its outputs are the step's; otherwise it ends when the run began.
        wait: bool,
        /// How deep such runs may be nested, at least 1.
        depth_max: u32,
        /// Its inputs.
        with: BTreeMap<String, Template>,
    },
}

impl Kind {
    /// The word of the language.
    pub fn name(&self) -> &'static str {
        match self {
            Kind::Do { .. } => "do",
            Kind::Decide { .. } => "decide",
            Kind::Score { .. } => "score",
            Kind::Ask { .. } => "ask",
            Kind::Notify { .. } => "notify",
            Kind::WaitEvent { .. } => "wait_event",
            Kind::Playbook { .. } => "playbook",
        }
    }
}

/// One rule of a `score`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ScoreRule {
    /// What it adds when it holds; may be negative.
    pub add: i64,
    /// When it holds.
    pub when: Expression,
    /// For people; they read its condition where there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// A field of a form.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Field {
    /// What values it takes.
    pub input: Input,
    /// What it holds unless people say otherwise. None: they must fill it in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default: Option<Template>,
}

/// One rule of a `decide`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Rule {
    /// None: the `else`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<Expression>,
    /// The output, name by name.
    pub set: BTreeMap<String, Template>,
}

/// What an action does with these parameters, as far as they are written out.
pub fn impact_of(action: &catalogue::Action, with: &BTreeMap<String, Template>) -> catalogue::Impact {
    action.impact_with(|name| match with.get(name) {
        Some(Template::Literal(value)) => Some(value.clone()),
        _ => None,
    })
}
