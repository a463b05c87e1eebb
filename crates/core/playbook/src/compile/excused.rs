//! Keeps one mistake from being reported again through its consequences.

use expr::Place;

use super::Compiler;
use super::index::Steps;

/// What later checks pass over, because its cause is already reported.
#[derive(Default)]
pub(super) struct Excused {
    /// Names that a refused field would have declared.
    pub names: Vec<String>,
    /// Steps whose `needs` has an error, so that their order is unknown.
    pub unordered: Vec<String>,
    /// Steps with an error about where they run, so that their hosts are unknown.
    pub misplaced: Vec<String>,
}

impl Compiler {
    /// Runs a part of the compilation. Also returns whether it reported an error.
    pub(super) fn watch<T>(&mut self, part: impl FnOnce(&mut Compiler) -> T) -> (T, bool) {
        let before = self.found.len();
        let result = part(self);
        (
            result,
            self.found[before..].iter().any(|problem| !problem.is_warning()),
        )
    }

    /// Whether the `needs` of this step, or of one before it, has an error.
    pub(super) fn is_unordered(&self, steps: &Steps<'_>, at: usize) -> bool {
        let mut unordered = self
            .excused
            .unordered
            .iter()
            .filter_map(|name| steps.position(name));
        unordered.any(|step| step == at || steps.order.before[at].contains(step))
    }

    /// Whether an error is reported at this very place.
    pub(super) fn has_error_at(&self, place: Place) -> bool {
        self.found
            .iter()
            .any(|problem| problem.place == place && !problem.is_warning())
    }
}
