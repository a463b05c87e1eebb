//! The buttons of messages in chat. Each carries what it stands for, with the cluster's signature, so nobody can make one up.

use aws_lc_rs::hmac;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use engine::State;
use engine::command::incidents::IncidentId;
use engine::command::links::Link;
use engine::id::{ApprovalId, Digest, RunId};
use engine::state::Approval;
use engine::state::incidents::Incident;
use playbook::manifest::{Kind, Type};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::Context;

/// The most choices of a question that become buttons.
const CHOICES_MAX: usize = 10;
/// The most holds of one message that get a button.
const HOLDS_MAX: usize = 3;

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Button {
    label: String,
    value: String,
}

/// What a button does. Each can take effect once, so a click that is sent again does nothing.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Meaning {
    /// It answers this round of calls, and no later one.
    Acknowledge {
        incident: IncidentId,
        round: u32,
    },
    UndoHold(RunId),
    /// Answers a `person.ask`. `account` is the one that was asked in a direct message.
    Answer {
        link: Link,
        choice: String,
        account: Option<String>,
    },
    /// Answers the question of an `ask` step.
    Fill {
        approval: ApprovalId,
        binding: Digest,
        output: Value,
    },
    /// Answers a request and those that are staged with it. `bindings` names all of them as the message showed them.
    Approve {
        approval: ApprovalId,
        bindings: Digest,
        is_yes: bool,
    },
}

pub(super) fn new(context: &Context, label: &str, meaning: &Meaning) -> Button {
    let text = json!(meaning).to_string();
    let tag = hmac::sign(
        &key_of(&context.authorities.get().issuers.coordinator),
        text.as_bytes(),
    );
    Button {
        label: label.to_owned(),
        value: format!("{}.{text}", BASE64_URL_SAFE_NO_PAD.encode(tag)),
    }
}

/// None: no coordinator of this cluster has made the button.
pub(super) fn read(context: &Context, value: &str) -> Option<Meaning> {
    let (tag, text) = value.split_once('.')?;
    let (tag, authorities) = (
        BASE64_URL_SAFE_NO_PAD.decode(tag).ok()?,
        context.authorities.get(),
    );
    let mut keys = authorities.coordinator_cas().map(key_of);
    keys.find(|key| hmac::verify(key, text.as_bytes(), &tag).is_ok())?;
    serde_json::from_str(text).ok()
}

pub(super) fn of_incident(context: &Context, state: &State, incident: &Incident) -> Vec<Button> {
    let mut buttons = Vec::new();
    if incident.closure.is_none() && incident.acknowledged_by().is_none() {
        let meaning = Meaning::Acknowledge {
            incident: incident.id,
            round: incident.round_of_calls(),
        };
        buttons.push(new(context, "Acknowledge", &meaning));
    }
    let holds = incident
        .attack
        .holds
        .iter()
        .filter_map(|hold| Some((&hold.host, hold.run?)));
    let in_force = holds.filter(|(_, run)| state.run(run).is_some_and(|run| !run.status.is_end()));
    for (host, run) in in_force.take(HOLDS_MAX) {
        buttons.push(new(
            context,
            &format!("Undo the pause on {host}"),
            &Meaning::UndoHold(run),
        ));
    }
    buttons
}

pub(crate) fn of_approval(context: &Context, state: &State, approval: &Approval) -> Vec<Button> {
    if approval.question.is_some() {
        let button = |(label, output): (String, Value)| {
            let meaning = Meaning::Fill {
                approval: approval.id,
                binding: approval.binding,
                output,
            };
            new(context, &label, &meaning)
        };
        return choices_of(state, approval).into_iter().map(button).collect();
    }
    let Some(requests) = approvable_in_chat(state, approval) else {
        return Vec::new();
    };
    let bindings = bindings_of(&requests);
    let button = |(label, is_yes)| {
        new(
            context,
            label,
            &Meaning::Approve {
                approval: approval.id,
                bindings,
                is_yes,
            },
        )
    };
    [("Approve", true), ("Deny", false)].map(button).to_vec()
}

/// The request and those that are staged with it. None: the policy, their kind or their hosts rule an answer in chat out.
pub(super) fn approvable_in_chat<'a>(state: &'a State, approval: &'a Approval) -> Option<Vec<&'a Approval>> {
    let staged = state
        .requests_staged_with(approval)
        .into_iter()
        .filter_map(|id| state.approval(id));
    let requests = Vec::from_iter(std::iter::once(approval).chain(staged));
    let is_plain = |one: &&Approval| {
        one.change.is_none()
            && one.question.is_none()
            && !one.needs_signatures
            && state.signatures_demanded(one) == 0
    };
    (state.policy()?.chat_approvals && requests.iter().all(is_plain)).then_some(requests)
}

pub(super) fn bindings_of(requests: &[&Approval]) -> Digest {
    Digest(Sha256::digest(Vec::from_iter(requests.iter().flat_map(|one| one.binding.0))).into())
}

/// Why an account's click or change does not count, and how to fix that.
pub(super) fn not_linked(connection: &str, user: &str) -> String {
    format!(
        "the account is linked to nobody. An admin links it with `cordon user link NAME {} --connection {connection}`",
        values::first_chars(user, 130)
    )
}

/// The label and the output of each answer to a form with a single choice. Other forms need the console or the command.
fn choices_of(state: &State, approval: &Approval) -> Vec<(String, Value)> {
    let kind = state
        .run(&approval.run)
        .map(|run| &run.declared(approval.step).kind);
    let Some(Kind::Ask { form, .. }) = kind else {
        return Vec::new();
    };
    let Some((name, field)) = form.iter().next().filter(|_| form.len() == 1) else {
        return Vec::new();
    };
    let choices = match &field.input.kind {
        Type::Bool => vec![("Yes".to_owned(), json!(true)), ("No".to_owned(), json!(false))],
        Type::Enum(words) if words.len() <= CHOICES_MAX => {
            words.iter().map(|word| (word.clone(), json!(word))).collect()
        }
        _ => Vec::new(),
    };
    choices
        .into_iter()
        .map(|(label, value)| (label, json!({name: value})))
        .collect()
}

fn key_of(coordinator_ca: &certs::IssuingCa) -> hmac::Key {
    hmac::Key::new(
        hmac::HMAC_SHA256,
        &coordinator_ca.derive_key("cordon buttons in chat"),
    )
}
