//! Selects files by glob, size and age.

use std::ops::ControlFlow;
use std::path::Path;

use catalogue::Span;
use catalogue::file::Find;
use host::confined::Fence;
use host::patterns::{Patterns, beyond_roots};
use host::times::changed_ms;
use host::walk::{Entry, Selection, Step, Walked, walk};
use host::{ActionError, Refusal};
use tokio_util::sync::CancellationToken;

use super::parameters::FilePath;

/// A compiled file filter.
#[derive(Debug)]
pub struct Filter {
    globs: Patterns,
    /// Paths that the walk skips. A matching folder is skipped entirely.
    exclude: Patterns,
    size_min: u64,
    size_max: u64,
    /// Milliseconds since 1970: changed after this.
    changed_after_ms: Option<i64>,
    /// Milliseconds since 1970: changed before this.
    changed_before_ms: Option<i64>,
}

impl Filter {
    /// Compiles the choice; ages count back from now.
    ///
    /// # Errors
    /// `invalid_parameters`.
    pub fn new(parameters: &Find<FilePath>) -> Result<Self, ActionError> {
        let now_ms = program::now_ms();
        let back = |span: Span| now_ms.saturating_sub(span.ms()) as i64;
        Ok(Filter {
            globs: Patterns::new("globs", &parameters.globs)?,
            exclude: Patterns::new("exclude", &parameters.exclude)?,
            size_min: parameters.size_min.0,
            size_max: parameters.size_max.0,
            changed_after_ms: parameters.newer_than.map(back),
            changed_before_ms: parameters.older_than.map(back),
        })
    }

    /// Selects files by these globs alone.
    ///
    /// # Errors
    /// `invalid_parameters`.
    pub fn matching(globs: &[String]) -> Result<Self, ActionError> {
        Ok(Filter {
            globs: Patterns::new("globs", globs)?,
            exclude: Patterns::new("exclude", &[])?,
            size_min: 0,
            size_max: u64::MAX,
            changed_after_ms: None,
            changed_before_ms: None,
        })
    }

    /// Walks the roots, and passes the matching files and all problems to `visit`.
    ///
    /// # Errors
    /// `cancelled`.
    pub(super) fn walk(
        &self,
        fence: &Fence,
        roots: &[FilePath],
        cancel: &CancellationToken,
        mut visit: impl FnMut(Step<'_>) -> ControlFlow<()>,
    ) -> Result<Walked, ActionError> {
        for (glob, problem) in self.futile_globs(fence, roots) {
            // Visitors stop only when they have enough files.
            let _ = visit(Step::Problem(glob.as_bytes(), problem));
        }
        let selection = Selection {
            globs: Some(&self.globs),
            exclude: &self.exclude,
            wants_linked: &|entry| self.admits(entry),
            opens_linked: false,
        };
        walk(fence, roots, selection, cancel, |step| match step {
            Step::File(entry) if !self.admits(&entry) => ControlFlow::Continue(()),
            step => visit(step),
        })
    }

    /// The absolute globs that may not find all that they name, each with the code of its gap.
    fn futile_globs(&self, fence: &Fence, roots: &[FilePath]) -> Vec<(&str, Refusal)> {
        let matches = |path: &str| self.globs.matches(path.as_bytes(), path.as_bytes());
        let problem = |glob: &str| {
            if let Some(code) = beyond_roots(glob, roots) {
                Some(code)
            } else if !matches(&format!("{glob}/any")) && fence.open_folder(Path::new(glob)).is_ok() {
                Some("glob_is_folder")
            } else if !matches(glob) && fence.open_file(Path::new(glob)).is_ok() {
                Some("glob_not_escaped")
            } else {
                None
            }
        };
        let globs = self.globs.absolute().filter(|_| !roots.is_empty());
        globs.filter_map(|glob| Some((glob, problem(glob)?))).collect()
    }

    /// Whether the file matches the filter. An empty list of globs matches every name.
    fn admits(&self, entry: &Entry<'_>) -> bool {
        let stat = entry.stat;
        let size_bytes = u64::try_from(stat.st_size).unwrap_or(0);
        (self.size_min..=self.size_max).contains(&size_bytes)
            && self
                .changed_after_ms
                .is_none_or(|limit| changed_ms(stat) >= limit)
            && self
                .changed_before_ms
                .is_none_or(|limit| changed_ms(stat) <= limit)
            && (self.globs.is_empty() || self.globs.matches(entry.relative, entry.absolute))
    }
}
