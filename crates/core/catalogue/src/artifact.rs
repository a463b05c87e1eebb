//! `artifact.*`: bytes that the cluster holds as evidence.

use crate::declaration::*;
use crate::output::outputs;
use crate::parameters::parameters;
use crate::schema::artifact;

pub static ARTIFACT_QUARANTINE: Action = Action {
    name: "artifact.quarantine",
    summary: "Marks evidence as dangerous. It is then exported only in an encrypted archive, and never previewed.",
    success: "The evidence is marked on every coordinator that holds it.",
    example: r#"{"artifact": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"}"#,
    levels: Levels::since(1),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::MarksEvidence,
    reach: Some(Reach::Evidence("artifact")),
    inverse: Some("artifact.release"),
    idempotent: true,
    urgent: true,
    default_timeout_ms: 30_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Quarantine::schema,
    check: None,
    output: returns_without_gaps::<Marked>(),
    schemas: OnceLock::new(),
};

pub static ARTIFACT_RELEASE: Action = Action {
    name: "artifact.release",
    summary: "Ends a quarantine. Does nothing if there is none. As an undo, it leaves the quarantine of other runs.",
    success: "The evidence is not in quarantine, or, after an undo, only in that of other runs.",
    example: r#"{"artifact": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"}"#,
    levels: Levels::since(1),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::MarksEvidence,
    reach: Some(Reach::Evidence("artifact")),
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 30_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Quarantine::schema,
    check: None,
    output: returns_without_gaps::<Marked>(),
    schemas: OnceLock::new(),
};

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
