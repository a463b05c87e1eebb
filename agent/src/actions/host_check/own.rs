//! What the agent itself brings to a host. Without a package, the checks would report it.

use std::path::{Path, PathBuf};

use serde_json::Value;
use sha2::{Digest, Sha256};

/// The agent's program and units.
#[derive(Default)]
pub struct Own {
    program: Option<PathBuf>,
    /// The name and the SHA-256 of each unit. An intruder can use the name, so the whole text must fit.
    units: Vec<(&'static str, String)>,
}

impl Own {
    pub fn new(program: PathBuf, state_dir: &Path) -> Own {
        let units = crate::isolation::own_units(&program, state_dir).into_iter();
        Own {
            units: units
                .map(|(name, text)| (name, hex::encode(Sha256::digest(text))))
                .collect(),
            program: Some(program),
        }
    }

    /// Whether a row is about the program, one of its processes, one of the units, or a link that enables one.
    pub fn has(&self, row: &Value) -> bool {
        // A container has its own file at the same path.
        let is_on_host = row["container"].as_str().is_none_or(str::is_empty);
        let named = row["exe"].as_str().or(row["path"].as_str());
        let is_program = named
            .zip(self.program.as_ref())
            .is_some_and(|(path, own)| own.as_os_str() == path);
        let is_unit = matches!(row["kind"].as_str(), Some("systemd_unit" | "systemd_link"))
            && row["per_user"] == false
            && self
                .units
                .iter()
                .any(|(name, sha256)| row["name"] == *name && row["sha256"] == *sha256);
        (is_program || is_unit)
            && is_on_host
            && matches!(row["provenance"].as_str(), Some("unowned" | "unknown"))
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use serde_json::json;

    use super::*;

    const PROGRAM: &str = "/usr/local/bin/cordon-agent";

    #[test]
    fn own_units_are_known_by_their_whole_text() {
        let own = Own::new(PROGRAM.into(), "/var/lib/cordon".as_ref());
        for (name, packaged) in [
            (
                "cordon-agent.service",
                include_str!("../../../../packaging/systemd/cordon-agent.service"),
            ),
            (
                "cordon-isolation.service",
                include_str!("../../../../packaging/systemd/cordon-isolation.service"),
            ),
        ] {
            let has = |kind: &str, name: &str, added: &str| {
                let text = packaged.replace("/usr/bin/cordon-agent", PROGRAM) + added;
                own.has(&json!({
                    "kind": kind, "name": name, "command": PROGRAM, "per_user": false, "provenance": "unowned",
                    "sha256": hex::encode(Sha256::digest(text)),
                }))
            };
            assert!(
                has("systemd_unit", name, "") && has("systemd_link", name, ""),
                "{name}"
            );
            assert!(!has("systemd_unit", name, "ExecStartPost=/tmp/x\n"));
            assert!(!has("systemd_dropin", name, ""));
            assert!(!has("systemd_unit", "other.service", ""));
        }
    }

    #[test]
    fn own_program_is_not_modified_and_in_no_container() {
        let own = Own::new(PROGRAM.into(), "/var/lib/cordon".as_ref());
        let has = |provenance: &str, container: &str| {
            own.has(&json!({"exe": PROGRAM, "provenance": provenance, "container": container}))
        };
        assert!(has("unowned", ""));
        assert!(!has("modified", "") && !has("unknown", "0a0a0a0a0a0a"));
    }
}
