//! The log encoding of commands.
//!
//! A cancel with a rollback has its own variants in the log. A reader that predates rollbacks must halt there, and it
//! would silently ignore an extra field of `cancel_run`. Everywhere else a cancel is one command.
//! For the same reason, events with a block or a cursor are logged as `stored_events`, and the start of a run in an
//! incident as `start_run_in_incident`.

use std::fmt;

use serde::de::value::{EnumAccessDeserializer, StringDeserializer};
use serde::de::{DeserializeSeed, EnumAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::command::{Command, Rollback};
use crate::id::RunId;

/// The log forms of a cancel with a rollback.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum LoggedCancel {
    CancelAndRollBack {
        run: RunId,
        reason: String,
    },
    CancelAsShown {
        run: RunId,
        reason: String,
        shown: Vec<u16>,
    },
}

/// The names of the variants of [`LoggedCancel`].
const CANCELS: [&str; 2] = ["cancel_and_roll_back", "cancel_as_shown"];

impl From<LoggedCancel> for Command {
    fn from(cancel: LoggedCancel) -> Command {
        let (run, reason, rollback) = match cancel {
            LoggedCancel::CancelAndRollBack { run, reason } => (run, reason, Rollback::Everything),
            LoggedCancel::CancelAsShown { run, reason, shown } => (run, reason, Rollback::IfShown(shown)),
        };
        Command::CancelRun {
            run,
            reason,
            rollback: Some(rollback),
        }
    }
}

/// A command in its log form. Repeated requests are also recognised by this form.
pub(crate) struct Logged<'a>(pub &'a Command);

impl Serialize for Logged<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if let Command::Events(taken) = self.0
            && (taken.block.is_some() || taken.progress.is_some())
        {
            return to.serialize_newtype_variant("Command", 0, "stored_events", taken);
        }
        if let Command::StartRun(start) = self.0
            && start.incident.is_some()
        {
            return to.serialize_newtype_variant("Command", 0, "start_run_in_incident", start);
        }
        let Command::CancelRun {
            run,
            reason,
            rollback: Some(rollback),
        } = self.0
        else {
            return self.0.serialize(to);
        };
        let (run, reason) = (*run, reason.clone());
        let cancel = match rollback {
            Rollback::Everything => LoggedCancel::CancelAndRollBack { run, reason },
            Rollback::IfShown(shown) => LoggedCancel::CancelAsShown {
                run,
                reason,
                shown: shown.clone(),
            },
        };
        cancel.serialize(to)
    }
}

/// Writes a command.
///
/// # Errors
/// The serializer failed.
pub(crate) fn serialize<S: Serializer>(command: &Command, to: S) -> Result<S::Ok, S::Error> {
    Logged(command).serialize(to)
}

/// Reads a command.
///
/// # Errors
/// The data is not a command that this build knows.
pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Command, D::Error> {
    from.deserialize_enum("Command", &[], CommandVisitor)
}

/// Chooses by the name of a variant which type reads it.
struct CommandVisitor;

impl<'de> Visitor<'de> for CommandVisitor {
    type Value = Command;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a command")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<Command, A::Error> {
        let (name, content) = data.variant::<String>()?;
        let is_cancel = CANCELS.contains(&name.as_str());
        let variant = EnumAccessDeserializer::new(NamedVariant::<A> { name, content });
        match is_cancel {
            true => LoggedCancel::deserialize(variant).map(Command::from),
            false => Command::deserialize(variant),
        }
    }
}

/// A variant whose name is already read.
struct NamedVariant<'de, A: EnumAccess<'de>> {
    name: String,
    content: A::Variant,
}

impl<'de, A: EnumAccess<'de>> EnumAccess<'de> for NamedVariant<'de, A> {
    type Error = A::Error;
    type Variant = A::Variant;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, A::Variant), A::Error> {
        let name = seed.deserialize(StringDeserializer::<A::Error>::new(self.name))?;
        Ok((name, self.content))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::to_bytes;
    use crate::{Actor, Envelope};

    /// Each kind of cancel is logged under its own variant name.
    #[test]
    fn a_cancel_keeps_its_variants_in_the_log() {
        let run = RunId(uuid::Uuid::nil());
        let reason = "enough".to_owned();
        let cancel = |rollback| Envelope {
            request: None,
            actor: Actor::Leader,
            command: Command::CancelRun {
                run,
                reason: reason.clone(),
                rollback,
            },
        };
        let all = [
            (None, "cancel_run"),
            (Some(Rollback::Everything), "cancel_and_roll_back"),
            (Some(Rollback::IfShown(vec![2])), "cancel_as_shown"),
        ];
        for (rollback, variant) in all {
            let envelope = cancel(rollback);
            let bytes = envelope.encode();
            let text = String::from_utf8_lossy(&bytes).into_owned();
            assert!(text.contains(variant), "{text}");
            assert!(!text.contains("rollback"), "{text}");
            assert_eq!(Envelope::decode(&bytes).expect("an envelope"), envelope);
        }
        let old = LoggedCancel::CancelAndRollBack {
            run,
            reason: reason.clone(),
        };
        let new = cancel(Some(Rollback::Everything)).command;
        assert_eq!(
            to_bytes(&old),
            to_bytes(&Logged(&new)),
            "a repeated request is recognised"
        );
    }
}
