//! `container.*`: isolates and releases one pod or container, and keeps what would be deleted with it.

mod names;

use serde_json::Value;

pub use self::names::{FOLDER, NAME_CHARS_MAX, REPORTED_MAX, Summary, root_of};
use crate::coverage::{Coverage, Covered, Ending};
use crate::declaration::*;
use crate::file::CollectedFile;
use crate::host::Cut;
use crate::output::{Gap, outputs};
use crate::parameters::{Size, Span, parameters};
use crate::schema::{
    about, boolean, code, container, duration, list, listing, pid, secrets, size, text, truncated,
};

/// The parameter that names a container.
pub const PARAMETER: &str = "container";
/// The most evidence that an isolation, a release or a pause keeps.
pub const KEPT_BYTES_DEFAULT: u64 = 1 << 30;

pub static CONTAINER_COLLECT: Action = Action {
    name: "container.collect",
    summary: "Keeps what is deleted with a pod or a container as evidence: its running programs, its writable layer and its logs.",
    success: "All of that is evidence, except what `skipped` names.",
    example: r#"{"container": "shop/web-5479745f77-gmbwx"}"#,
    levels: Levels::since(4),
    impact: Impact::Collect,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 3_600_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess, Protection::Links],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Collect::schema,
    check: None,
    output: returns::<Kept>(),
    schemas: OnceLock::new(),
};

pub static CONTAINER_ISOLATE: Action = Action {
    name: "container.isolate",
    summary: "Cuts one pod or container off the network, and keeps its evidence. Its processes run on.",
    success: "The rules are in force in its own network namespace, and the kernel ends them by itself. The task fails with `host_network` for one that uses the network of its host. `kept.skipped` names the evidence that is missing.",
    example: r#"{"container": "shop/web-5479745f77-gmbwx", "ttl": "4h"}"#,
    levels: Levels::since(4),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "isolated the container {}",
        measure: Some(measure::Kind::Container),
        restricts: None,
        already_done: None,
        ends_processes: false,
        keeps_evidence: true,
    }),
    reach: None,
    inverse: Some("container.release"),
    idempotent: true,
    urgent: true,
    default_timeout_ms: 120_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess, Protection::Links],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Isolate::schema,
    check: None,
    output: returns::<Isolated>(),
    schemas: OnceLock::new(),
};

pub static CONTAINER_RELEASE: Action = Action {
    name: "container.release",
    summary: "Ends the isolation of a pod or a container. Does nothing if there is none.",
    success: "Cordon no longer isolates it. As an undo, only the isolation by its own run ends: if other runs isolate it too, `released` is false, and `isolated_by` names them.",
    example: r#"{"container": "shop/web-5479745f77-gmbwx"}"#,
    levels: Levels::since(4),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Changes {
        verb: "ended the isolation of the container {}",
        keeps_evidence: false,
    },
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Release::schema,
    check: None,
    output: returns_without_gaps::<Released>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `container.collect`.
    pub struct Collect {
        container: String => target(),
        /// The limit for all evidence together. Default: `1GiB`.
        max_bytes: Size = Size(KEPT_BYTES_DEFAULT) => size(),
        secrets: bool = false => secrets(),
    }

    /// The parameters of `container.isolate`.
    pub struct Isolate {
        container: String => target(),
        /// How long the isolation lasts. The host's `ttl_max` may shorten it.
        ttl: Span => duration(),
        /// Programs on a pod's node can still connect to it, so that its probes pass and Kubernetes does not restart it.
        /// Default: true.
        probes: bool = true => boolean(),
    }

    /// The parameters of `container.release`.
    pub struct Release {
        container: String => target(),
    }
}

outputs! {
    /// A container, as findings and evidence name it.
    #[derive(Eq, PartialOrd, Ord)]
    pub struct Described {
        /// `NAMESPACE/POD/CONTAINER` in Kubernetes, and otherwise its own name.
        name: String => name_text(),
        /// The first 12 characters of its id.
        id: String => name_text(),
        /// The controller of its pod, such as `deployment/web`. Empty if it has none.
        owner: String => name_text(),
        image: String => name_text(),
        /// The digest of its image. Empty if its runtime does not say.
        image_id: String => name_text(),
    }

    /// The output of `container.collect`, and the evidence that other actions keep of containers.
    #[derive(Default)]
    pub struct Kept {
        /// The first pieces of evidence. `cordon evidence list` has all.
        files: Vec<CollectedFile>,
        /// The number of all pieces.
        pieces: u64,
        /// What was not kept, and why.
        skipped: Vec<Gap>,
        truncated: bool => truncated(),
    }

    /// The output of `container.isolate`.
    pub struct Isolated {
        isolated: bool,
        lease_until_ms: u64,
        /// The containers that share the isolated network.
        containers: Vec<Described>,
        /// What stays reachable.
        allowed: Vec<String> => listing(text(128)),
        connections_cut: u64,
        /// The TCP connections that were cut, with their processes.
        cut: Option<Cut>,
        /// Codes of limits, such as `privileged`: the container has the rights to get around its isolation.
        warnings: Vec<String> => list(code(), 32),
        kept: Kept,
    }

    /// The output of `container.release`.
    pub struct Released {
        released: bool,
        was_isolated: bool,
        /// Changes that others made to Cordon's firewall rules.
        foreign_edits: Vec<String> => list(text(1024), 100),
        /// After an undo: other runs that still isolate it, the newest first.
        isolated_by: Vec<String> => list(text(64), 100),
    }

    /// What became of a program after its process in a container was ended.
    pub struct Restart {
        container: String => name_text(),
        /// The process that runs the same command now. Missing if the container has ended, and is not back yet.
        pid: Option<i32> => pid(),
        /// The same in words.
        text: String => text(1024),
    }
}

impl Described {
    /// The namespace and the name of its pod. None outside of Kubernetes.
    pub fn pod(&self) -> Option<(&str, &str)> {
        let mut parts = self.name.split('/');
        parts.next().zip(parts.next())
    }

    /// The same for this container in all replicas of its workload.
    pub fn workload(&self) -> String {
        match (self.pod(), self.name.rsplit('/').next()) {
            (Some((namespace, _)), Some(own)) if !self.owner.is_empty() => {
                format!("{namespace}/{}/{own}", self.owner)
            }
            _ => self.name.clone(),
        }
    }
}

impl Action {
    /// Whether it changes only the container that [`PARAMETER`] names, and not its host.
    pub fn changes_one_container(&self) -> bool {
        matches!(
            measure::Kind::of_action(self.name),
            Some((measure::Kind::Container, _))
        )
    }
}

impl Coverage {
    /// Adds the evidence of containers that is missing.
    pub(crate) fn kept(self, kept: Option<&Kept>) -> Coverage {
        match kept {
            Some(kept) => self.paths(&kept.skipped).cut(kept.truncated),
            None => self,
        }
    }
}

impl Covered for Kept {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(self.pieces).kept(Some(self))
    }
}

impl Covered for Isolated {
    fn coverage(&self, _: Ending) -> Coverage {
        Cut::coverage(self.cut.as_ref()).kept(Some(&self.kept))
    }
}

fn target() -> Value {
    about(
        container(),
        "A pod as `NAMESPACE/NAME`, or a container by its name or id.",
    )
}

fn name_text() -> Value {
    text(NAME_CHARS_MAX as u64)
}
