//! The contracts by which pagers, chats and the sources of alerts follow an incident, and report back.

use serde_json::{Value, json};

use crate::contract::{Contract, Effect, list, object, one_of, text};

/// Brings an incident's alert at a pager, or its thread in chat, up to date.
pub const SHOW: &str = "incident.show";
/// Lists what people have done to an alert or a ticket.
pub const CHANGES: &str = "incident.changes";
/// Gives alerts the verdict of their incident.
pub const VERDICT: &str = "alert.verdict";
/// Returns the address of a socket on which the clicks of buttons arrive.
pub const CONNECT: &str = "chat.connect";
/// Tells somebody what their click has done.
pub const REPLY: &str = "chat.reply";

pub(crate) fn buttons() -> Value {
    list(&object(
        json!({"label": text(), "value": text()}),
        &["label", "value"],
    ))
}

pub(crate) fn contracts() -> [Contract; 5] {
    let (flag, nothing) = (json!({"type": "boolean"}), object(json!({}), &[]));
    let status = one_of(&["open", "acknowledged", "closed"]);
    let shown = json!({
        "incident": text(), "to": text(), "key": text(), "id": text(), "change_key": text(),
        "status": status, "previous_status": status, "pages": flag, "may_have_paged": flag,
        "severity": text(), "subject": text(), "text": text(), "note": text(), "link": text(), "buttons": buttons(),
    });
    let change = json!({
        "id": text(), "kind": one_of(&["acknowledged", "commented", "closed"]), "user": text(), "name": text(),
        "at": text(), "text": text(), "verdict": one_of(&["true_positive", "false_positive", "benign", "duplicate", "inconclusive"]),
    });
    let alert = object(json!({"id": text(), "product": text()}), &["id", "product"]);
    [
        Contract::new(
            SHOW,
            Effect::Informs,
            object(shown, &[]),
            object(json!({"id": text(), "url": text()}), &["id"]),
        ),
        Contract::new(
            CHANGES,
            Effect::Reads,
            object(json!({"id": text()}), &["id"]),
            object(
                json!({"changes": list(&object(change, &["id", "kind", "user"]))}),
                &["changes"],
            ),
        ),
        Contract::new(
            VERDICT,
            Effect::Informs,
            object(
                json!({"alerts": list(&alert), "verdict": one_of(&["true_positive", "false_positive", "benign"]), "note": text()}),
                &["alerts", "verdict", "note"],
            ),
            nothing.clone(),
        ),
        Contract::new(
            CONNECT,
            Effect::Informs,
            nothing.clone(),
            object(json!({"url": text()}), &["url"]),
        ),
        Contract::new(
            REPLY,
            Effect::Informs,
            object(
                json!({"channel": text(), "user": text(), "message": text(), "text": text(), "replaces": flag}),
                &["channel", "user", "message", "text", "replaces"],
            ),
            nothing,
        ),
    ]
}
