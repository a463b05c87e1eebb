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
    /// The first matching rule decides; its `set` is the step's output.
    Decide {
        /// In order; the last is the `else`, without a condition.
        rules: Vec<Rule>,
    },
    /// Adds up the rules that hold, and records them.
    Score {
        /// In order.
        rules: Vec<ScoreRule>,
    },
    /// Asks people to fill in a form. Their answer is the step's output.
    Ask {
        /// Who may answer: any of these roles.
        roles: Vec<String>,
        /// The question's text, if any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        text: Option<Template>,
        /// How long the question stays open. Then the step fails with the code `expired`.
        expires_ms: u64,
        /// The form's fields, by name.
        form: BTreeMap<String, Field>,
    },
    /// Sends a message: one task per recipient, and per item of a `foreach`.
    Notify {
        /// The recipients, each as `KIND:ADDRESS`.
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
        /// The condition that the event must match. It sees the step's scope and `event`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        when: Option<Expression>,
        /// How long to wait. Then the step fails with the code `expired`.
        expires_ms: u64,
    },
    /// Another playbook, as a run of its own.
    Playbook {
        /// Its name.
        name: String,
        /// The version to run. None: the newest that is published when the step begins.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<u32>,
        /// Whether the step waits for the child run and takes its status and outputs. Otherwise it ends once the run
        /// starts.
        wait: bool,
        /// How deep such runs may be nested, at least 1.
        depth_max: u32,
        /// Its inputs.
        with: BTreeMap<String, Template>,
    },
}

impl Kind {
    /// The kind's keyword in playbooks.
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
    /// The points added if the rule matches; may be negative.
    pub add: i64,
    /// The rule's condition.
    pub when: Expression,
    /// A description for people. Without one, the condition is shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// A field of a form.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Field {
    /// The field's type and bounds.
    pub input: Input,
    /// The default value. None: the field is required. A literal null: the field is optional.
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

/// The impact of an action, judged by its literal parameters.
pub fn impact_of(action: &catalogue::Action, with: &BTreeMap<String, Template>) -> catalogue::Impact {
    action.impact_with(|name| match with.get(name) {
        Some(Template::Literal(value)) => Some(value.clone()),
        _ => None,
    })
}
