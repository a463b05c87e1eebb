//! Reads what people do to a run, during it and afterwards.

use expr::yaml::{Data, Node};
use playbook::manifest::Manifest;

use super::fields::Reader;
use super::host_of;
use super::named::step_of;
use super::schema::{DEEDS, HAPPENING, RETRY, SETTLE};
use crate::suite::{COMMANDER, OperatorCommand, ScheduledCommand, Settled, TaskSelector};

/// All operators' commands, sorted by time.
pub(super) fn read_commands(
    reader: &mut Reader,
    manifest: &Manifest,
    fleet: &[&str],
    case: &Node,
) -> Vec<ScheduledCommand> {
    let mut all = Vec::new();
    let Some(node) = case.get("meanwhile") else {
        return all;
    };
    for node in reader.list(node, "`meanwhile`") {
        all.extend(read_command(reader, manifest, fleet, node));
    }
    all.sort_by_key(|happening| happening.at_ms);
    all
}

fn read_command(
    reader: &mut Reader,
    manifest: &Manifest,
    fleet: &[&str],
    node: &Node,
) -> Option<ScheduledCommand> {
    let fields = reader.fields(node, "what happens meanwhile", HAPPENING)?;
    let deeds: Vec<&str> = DEEDS
        .iter()
        .copied()
        .filter(|deed| fields.get(deed).is_some())
        .collect();
    let (Some(at), [deed]) = (fields.get("at"), &deeds[..]) else {
        let hint = "write `{at: 10m, cancel: WHY}`, or one of `cancel_and_rollback: WHY`, `rollback: WHY`, `pause: WHY`, \
                    `resume: true`, `retry: {step: NAME}` and `settle: {step: NAME, as: succeeded, reason: WHY}`";
        let what = "a command needs a time (`at`) and exactly one operation";
        reader.problem("T0103", node.place, what, hint);
        return None;
    };
    let at_ms = reader.duration(at, "`at`");
    let by = match fields.get("by") {
        None => Some(COMMANDER.to_owned()),
        Some(node) => reader.text(node, "`by`"),
    };
    let refused = match fields.get("refused") {
        None => Some(None),
        Some(node) => reader.text(node, "`refused`").map(Some),
    };
    let what = read_deed(reader, manifest, fleet, deed, fields.get(deed)?);
    Some(ScheduledCommand {
        place: node.place,
        at_ms: at_ms?,
        by: by?,
        what: what?,
        refused: refused?,
    })
}

fn read_deed(
    reader: &mut Reader,
    manifest: &Manifest,
    fleet: &[&str],
    deed: &str,
    node: &Node,
) -> Option<OperatorCommand> {
    let what = format!("`{deed}`");
    match deed {
        "cancel" => reader.text(node, &what).map(OperatorCommand::Cancel),
        "cancel_and_rollback" => reader.text(node, &what).map(OperatorCommand::CancelAndRollBack),
        "rollback" => reader.text(node, &what).map(OperatorCommand::RollBack),
        "pause" => reader.text(node, &what).map(OperatorCommand::Pause),
        "resume" => match reader.flag(node, &what)? {
            true => Some(OperatorCommand::Resume),
            false => {
                reader.problem("T0101", node.place, "`resume` must be true", "");
                None
            }
        },
        "retry" => {
            if matches!(node.data, Data::Null) {
                return Some(OperatorCommand::Retry {
                    step: None,
                    unknown: false,
                });
            }
            let node = reader.fields(node, &what, RETRY)?;
            let step = match node.get("step") {
                None => None,
                Some(node) => {
                    let name = reader.text(node, "a step's name")?;
                    Some(step_of(reader, manifest, &name, node.place)?.name)
                }
            };
            let unknown = match node.get("unknown") {
                None => false,
                Some(node) => reader.flag(node, "`unknown`")?,
            };
            Some(OperatorCommand::Retry { step, unknown })
        }
        _ => settle(reader, manifest, fleet, node).map(OperatorCommand::Settle),
    }
}

fn settle(reader: &mut Reader, manifest: &Manifest, fleet: &[&str], node: &Node) -> Option<Settled> {
    let node = reader.fields(node, "`settle`", SETTLE)?;
    let (Some(step), Some(as_what), Some(reason)) = (node.get("step"), node.get("as"), node.get("reason"))
    else {
        let hint = "write `{step: NAME, host: NAME, as: succeeded, reason: WHY}`, or `as: failed`";
        let what = "the task, the outcome or the reason is missing";
        reader.problem("T0103", node.place, what, hint);
        return None;
    };
    let which = match (node.get("host"), node.get("item")) {
        (Some(host), None) => TaskSelector::Host(host_of(reader, fleet, host)?),
        (None, Some(item)) => TaskSelector::Item(item.to_json()),
        (None, None) => TaskSelector::Only,
        (Some(_), Some(item)) => {
            let what = "a task is named by its host or its item, not both";
            reader.problem("T0103", item.place, what, "remove one of them");
            return None;
        }
    };
    let name = reader.text(step, "a step's name")?;
    Some(Settled {
        step: step_of(reader, manifest, &name, step.place)?.name,
        which,
        succeeded: reader.word(as_what, "way to settle a task", &["succeeded", "failed"])? == "succeeded",
        reason: reader.text(reason, "`reason`")?,
    })
}
