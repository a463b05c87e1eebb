//! The parts from which each output builds its coverage.

use super::{Coverage, Ending, Gap, INCOMPLETE};
use crate::{WholeList, output};

/// The codes of places without content, in which a search can overlook nothing.
const NOTHING_THERE: [&str; 3] = ["not_found", "gone", "not_regular"];

/// An answer with a long list is always `truncated`, so the list's own flag decides. Older agents send none.
pub(crate) fn is_cut(truncated: bool, long: &[Option<&WholeList>]) -> bool {
    let flags = long.iter().flatten().map(|list| list.truncated != Some(false));
    flags.max().unwrap_or(truncated)
}

impl Coverage {
    pub(crate) fn listed<T>(entries: &[T]) -> Coverage {
        Coverage::new(entries.len() as u64)
    }

    pub(crate) fn paths(self, paths: &[output::Gap]) -> Coverage {
        self.with(paths.iter().map(|one| Gap::at(&one.path.path, &one.code)))
    }

    /// The gaps so far are the first of `total`.
    pub(crate) fn out_of(self, total: u64) -> Coverage {
        let more = total.saturating_sub(self.gaps.len() as u64);
        self.with((more > 0).then(|| Gap::of_all(INCOMPLETE, format!("{more} further places"))))
    }

    pub(crate) fn lists(self, truncated: bool, long: &[Option<&WholeList>]) -> Coverage {
        self.cut(is_cut(truncated, long))
    }

    /// An answer that calls itself incomplete has a gap, even if it names none.
    pub(crate) fn claimed(self, is_complete: bool) -> Coverage {
        let is_unexplained = self.complete && !is_complete;
        self.with(is_unexplained.then(|| Gap::of_all(INCOMPLETE, "the answer says that it is not complete")))
    }

    /// A search that read nothing keeps all its gaps: they say why, such as a mistyped root.
    pub(crate) fn of_search(self, ending: Ending) -> Coverage {
        match self.read {
            0 => Coverage {
                is_empty_search: true,
                ..self
            },
            _ => self.without_empty_places(ending),
        }
    }

    /// For a search that fails over a missing root, unless the playbook allows that.
    pub(crate) fn without_empty_places(self, ending: Ending) -> Coverage {
        let counts = |gap: &Gap| ending == Ending::Unfinished || !NOTHING_THERE.contains(&gap.code.as_str());
        Coverage::new(self.read).with(self.gaps.into_iter().filter(counts))
    }
}
