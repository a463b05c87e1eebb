//! Files of the system. Without one of them a host may not boot, or may let anybody in.

use catalogue::{OnAgent, Sensitive};
use serde_json::Value;

use crate::secrets::{Defaults, covers};

/// The state machine reads this list, so a change here changes the meaning of stored logs.
const PATTERNS: &[&str] = &["/bin", "/boot", "/efi", "/etc", "/lib*", "/sbin", "/usr"];

/// Whether an absolute path is in one of the system's folders.
pub fn is_system_file(path: &[u8]) -> bool {
    PATTERNS.iter().any(|pattern| covers(pattern, path))
}

/// Whether a task quarantines a file of the system or a secret one. A host that demands signatures demands them for it.
pub fn is_removed_by(action: &str, parameters_json: &str, defaults: Defaults) -> bool {
    let Some(Sensitive::IfRemovesSystemFile(parameter)) = OnAgent::of(action).map(|agent| agent.sensitive)
    else {
        return false;
    };
    serde_json::from_str::<Value>(parameters_json).is_ok_and(|parameters| {
        let file = &parameters[parameter];
        let path = file.as_str().or(file["path"].as_str()).unwrap_or_default();
        is_system_file(path.as_bytes()) || defaults.cover(path.as_bytes())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_removed_by_covers_the_system_and_secrets() {
        for (parameters, expected) in [
            (r#"{"path":"/usr/bin/ls"}"#, true),
            (r#"{"path":{"path":"//lib64/./x"}}"#, true),
            (r#"{"path":"/home/ann/.ssh/id_rsa"}"#, true),
            (r#"{"path":"/tmp/etc/x"}"#, false),
            ("[", false),
        ] {
            assert_eq!(
                is_removed_by("file.quarantine", parameters, Defaults::Current),
                expected,
                "{parameters}"
            );
        }
        assert!(!is_removed_by(
            "file.restore",
            r#"{"path":"/usr/bin/ls"}"#,
            Defaults::Current
        ));
    }
}
