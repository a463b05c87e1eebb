//! What an action changes, as the policy, rollbacks, `cordon active` and reports need to know it.

use crate::{Action, Asset, measure};

/// What a task that succeeds has changed.
#[derive(Clone, Copy, Debug)]
pub enum Effect {
    /// Nothing. It reads or collects, and may record what it found.
    Reads,
    /// The record of an incident.
    KeepsIncident,
    /// A mark on Cordon's own evidence.
    MarksEvidence,
    /// It holds an attacker back.
    Contains(Containment),
    /// Any other change of a host or a system, such as an undo, a restore, or the unknown work of a program.
    Changes {
        /// As [`Containment::verb`].
        verb: &'static str,
    },
}

/// How an action holds an attacker back.
#[derive(Clone, Copy, Debug)]
pub struct Containment {
    /// What it did, for reports. `{}` stands for its objects. Without `{}`, its hosts follow the verb.
    pub verb: &'static str,
    /// What stays in force until its inverse ends it. An action on hosts has one exactly if it has an inverse.
    pub measure: Option<measure::Kind>,
    /// The kind of asset that it restricts, for the policy's guards and caps.
    pub restricts: Option<Asset>,
    /// The output field that is true if a call changed nothing. A rollback skips the inverse of such a call.
    pub already_done: Option<&'static str>,
    /// Whether it ends processes on hosts. No undo brings them back, so break-glass access does not cover it.
    pub ends_processes: bool,
    /// Whether the agent may upload what it takes away as evidence.
    pub keeps_evidence: bool,
}

impl Action {
    /// How it holds an attacker back, if it does.
    pub const fn containment(&self) -> Option<Containment> {
        match self.effect {
            Effect::Contains(containment) => Some(containment),
            Effect::Reads | Effect::KeepsIncident | Effect::MarksEvidence | Effect::Changes { .. } => None,
        }
    }

    /// Whether the agent may upload evidence although the action does not collect: what it takes away, or what
    /// Kubernetes may delete because of it.
    pub fn keeps_evidence(&self) -> bool {
        self.containment().is_some_and(|it| it.keeps_evidence)
            || self.output_schema()["properties"]["kept"].is_object()
    }

    /// See [`Containment::verb`]. None: it changes neither a host nor another system.
    pub fn verb(&self) -> Option<&'static str> {
        match self.effect {
            Effect::Contains(Containment { verb, .. }) | Effect::Changes { verb } => Some(verb),
            Effect::Reads | Effect::KeepsIncident | Effect::MarksEvidence => None,
        }
    }

    /// See [`Containment::already_done`].
    pub fn found_already_done(&self) -> Option<&'static str> {
        self.containment()?.already_done
    }
}
