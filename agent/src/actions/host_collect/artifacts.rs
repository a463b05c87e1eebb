//! Finds the files of artifacts, by the definitions of ForensicArtifacts that the user has published.

mod expand;
#[cfg_attr(target_os = "linux", path = "artifacts/linux.rs")]
#[cfg_attr(windows, path = "artifacts/windows.rs")]
mod variables;

use std::collections::BTreeSet;
use std::io::{BufWriter, Write};
use std::path::PathBuf;

use catalogue::Gap;
use catalogue::host::ListedPaths;
use host::confined::Fence;
use host::path::bytes_of;
use host::threads::blocking;
use host::{ActionError, ExactPath, Refusal};
use rulesets::Kind;
use rulesets::artifacts::{Set, Source};
use serde::Serialize;

use self::expand::Expander;
use self::variables::Homes;
use super::{memory_file, upload};
use crate::actions::output::Listing;
use crate::actions::rules;
use crate::context::Context;

/// The most files of one task, and the most names that it lists.
pub(super) const FILES_MAX: usize = 10_000;
const GAPS_BYTES_MAX: usize = 6 * 1024;

/// What the artifacts name on this host.
pub(super) struct Found {
    pub files: BTreeSet<PathBuf>,
    /// What sources of the type `PATH` name, with the artifact.
    names: BTreeSet<(String, PathBuf)>,
    pub gaps: Listing<Gap>,
    /// There was more than fits.
    pub is_cut: bool,
}

/// # Errors
/// `not_found` for definitions that are not published and for a name that they lack, `invalid_rules` for a set of
/// another kind, `cancelled`.
pub(super) async fn find(
    context: &Context,
    ruleset: String,
    names: BTreeSet<String>,
) -> Result<Found, ActionError> {
    let text = rules::text(context, ruleset.clone()).await?;
    let (fence, cancel) = (Fence::new(&context.environment.roots), context.cancel.clone());
    blocking(move || {
        let ruleset = ruleset.split('@').next().unwrap_or_default();
        if Kind::of(&text) != Kind::Artifacts {
            let message = format!("{ruleset} has no definitions of artifacts");
            return Err(ActionError::new("invalid_rules", message));
        }
        let set = Set::load(&text, std::env::consts::OS);
        let expander = Expander::new(&fence, Homes::find(&fence), &cancel);
        let mut found = Found {
            files: BTreeSet::new(),
            names: BTreeSet::new(),
            gaps: Listing::new(200, GAPS_BYTES_MAX),
            is_cut: false,
        };
        for name in &names {
            let unknown = |why| ActionError::new("not_found", format!("{ruleset}: {why}"));
            let sources = set.resolve(name).map_err(unknown)?;
            let mut is_absent = true;
            for (artifact, source) in &sources {
                is_absent &= !found.add(&expander, artifact, source);
            }
            if is_absent {
                let code = if sources.is_empty() {
                    "other_platform"
                } else {
                    "not_found"
                };
                found
                    .gaps
                    .push(Gap::new(format!("artifact:{name}").as_bytes(), code));
            }
        }
        match cancel.is_cancelled() {
            true => Err(ActionError::cancelled()),
            false => Ok(found),
        }
    })
    .await
}

impl Found {
    /// Returns false if it is certain that the host has nothing of this source.
    fn add(&mut self, expander: &Expander<'_>, artifact: &str, source: &Source) -> bool {
        let pattern = match source {
            Source::File(pattern) | Source::Path(pattern) => pattern,
            Source::Command(line) => return self.add_gap(artifact, line, "command"),
            Source::Member(name) => return self.add_gap(artifact, name, "not_defined"),
            Source::Other(kind) => return self.add_gap(artifact, kind, "unsupported"),
        };
        let wants_content = matches!(source, Source::File(_));
        let expanded = expander.expand(pattern, wants_content);
        let has_any = !expanded.paths.is_empty() || !expanded.problems.is_empty();
        for code in expanded.problems {
            self.is_cut |= code == "over_limit";
            self.add_gap(artifact, pattern, code);
        }
        for path in expanded.paths {
            if self.files.len() + self.names.len() == FILES_MAX && !self.files.contains(&path) {
                self.is_cut = true;
                return self.add_gap(artifact, pattern, "over_limit");
            }
            match wants_content {
                true => self.files.insert(path),
                false => self.names.insert((artifact.to_owned(), path)),
            };
        }
        has_any
    }

    fn add_gap(&mut self, artifact: &str, source: &str, code: Refusal) -> bool {
        let name = format!("artifact:{artifact}: {}", values::shorten(source, 200));
        let gap = Gap::new(name.as_bytes(), code);
        if !self.gaps.items().contains(&gap) {
            self.is_cut |= !self.gaps.push(gap);
        }
        true
    }

    /// Keeps the names that sources of the type `PATH` found, as JSON lines.
    pub async fn keep_names(&self, context: &Context) -> Result<Option<ListedPaths>, ActionError> {
        #[derive(Serialize)]
        struct Line<'a> {
            artifact: &'a str,
            #[serde(flatten)]
            path: ExactPath,
        }
        if self.names.is_empty() {
            return Ok(None);
        }
        let file = memory_file()?;
        let write = || {
            let mut writer = BufWriter::new(&file);
            for (artifact, path) in &self.names {
                let path = ExactPath::new(&bytes_of(path));
                serde_json::to_writer(&mut writer, &Line { artifact, path })?;
                writer.write_all(b"\n")?;
            }
            writer.flush()
        };
        write().map_err(|error| ActionError::io("listing the paths of artifacts", &error))?;
        let receipt = upload(context, file, "artifacts:paths", catalogue::WHOLE_LIST_BYTES_MAX).await?;
        Ok(Some(ListedPaths {
            sha256: receipt.sha256,
            size_bytes: receipt.size_bytes,
            entries: self.names.len() as u64,
        }))
    }
}
