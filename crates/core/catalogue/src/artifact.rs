//! `artifact.*`: bytes that the cluster holds as evidence.

use std::sync::OnceLock;

use crate::output::{outputs, returns};
use crate::parameters::parameters;
use crate::schema::artifact;
use crate::{Action, Impact, RunsOn};

pub(crate) const fn quarantine() -> Action {
    Action {
        name: "artifact.quarantine",
        summary: "Marks evidence as dangerous. It is then exported only in an encrypted archive, and never previewed.",
        success: "The evidence is marked on every coordinator that holds it.",
        impact: Impact::Contain,
        inverse: Some("artifact.release"),
        idempotent: true,
        urgent: true,
        runs_on: RunsOn::Coordinator,
        opt_in: false,
        platforms: &[],
        default_timeout_ms: 30_000,
        parameters: Quarantine::schema,
        output: returns::<Marked>(),
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn release() -> Action {
    Action {
        name: "artifact.release",
        summary: "Ends a quarantine. Does nothing if there is none. As an undo, it leaves the quarantine of other runs.",
        success: "The evidence is not in quarantine, or, after an undo, only in that of other runs.",
        impact: Impact::Contain,
        inverse: None,
        idempotent: true,
        urgent: true,
        runs_on: RunsOn::Coordinator,
        opt_in: false,
        platforms: &[],
        default_timeout_ms: 30_000,
        parameters: Quarantine::schema,
        output: returns::<Marked>(),
        schemas: OnceLock::new(),
    }
}

parameters! {
    /// The parameters of `artifact.quarantine` and `artifact.release`.
    pub struct Quarantine<Digest> {
        /// The evidence, by its SHA-256.
        artifact: Digest => artifact(),
    }
}

outputs! {
    /// The output of `artifact.quarantine` and `artifact.release`.
    pub struct Marked {
        artifact: String => artifact(),
        was_quarantined: bool,
    }
}
