//! The variables of ForensicArtifacts on Windows.

use std::collections::BTreeSet;
use std::path::PathBuf;

use host::Refusal;
use host::confined::Fence;
use host::layout::of_artifact_variable;
use host::table::Gaps;

/// The registry names them when a pattern needs them.
pub(super) struct Homes;

impl Homes {
    pub fn find(_: &Fence) -> Homes {
        Homes
    }

    /// The folders in which a pattern begins, each with the rest of the pattern.
    pub fn resolve(&self, pattern: &str, problems: &mut BTreeSet<Refusal>) -> Vec<(PathBuf, String)> {
        let pattern = pattern
            .replace('\\', "/")
            .replace("%%users.sid%%", "S-1-*")
            .replace("%%users.username%%", "*");
        if values::path::has_drive(pattern.as_bytes()) {
            return vec![(format!("{}\\", &pattern[..2]).into(), pattern[2..].to_owned())];
        }
        let named = pattern.strip_prefix("%%").and_then(|rest| rest.split_once("%%"));
        let ((variable, rest), mut gaps) = (
            named.unwrap_or(("environ_systemdrive", &pattern)),
            Gaps::default(),
        );
        let folders = of_artifact_variable(variable, &mut gaps);
        problems.extend(
            gaps.all
                .iter()
                .map(|gap| gap.code)
                .chain(folders.is_none().then_some("unsupported")),
        );
        folders
            .into_iter()
            .flatten()
            .map(|folder| (folder, rest.to_owned()))
            .collect()
    }
}
