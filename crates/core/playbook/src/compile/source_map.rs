//! Maps unrolled steps and parts of expressions back to their names and places in the text.

use expr::Place;
use expr::nearest;

use super::Compiler;
use super::template::Use;
use crate::loops::Unrolled;

impl Compiler {
    /// The position of a step that is named in the text, and not by an expression.
    pub(super) fn step_number(&mut self, name: &str, place: Place, names: &[String]) -> Option<usize> {
        let of_round = self.round.step(name);
        let found = match &of_round {
            Some(step) => self.positions.get::<str>(step).copied(),
            None if self.written.is_unrolled(name) => None,
            None => self.positions.get(name).copied(),
        };
        if found.is_none() {
            let (message, hint) = if self.finally.iter().any(|known| known == name) {
                (
                    format!("`{name}` is in `finally`, which begins when all steps have ended"),
                    format!("leave it out here, or move `{name}` to the steps"),
                )
            } else {
                let message = format!("there is no step `{name}`");
                (message, self.step_hint(name, self.round.any(), names))
            };
            self.report("E0118", place, message, hint);
        }
        found
    }

    /// The hint for an unknown step name. `reader` is the step that uses it.
    pub(super) fn step_hint(&self, name: &str, reader: Option<&str>, names: &[String]) -> String {
        if let Some(unrolled) = self.written.find(name) {
            return unrolled.hint();
        }
        let known = self.written.known_to(reader, names);
        nearest::hint(name, known.iter().copied())
    }

    /// Reports reads of unrolled names. A loop's steps must be read by their written names.
    pub(super) fn refuse_unrolled(&mut self, source: &str, place: Place) {
        if let Some(name) = self.written.read_by(source) {
            let hint = self.written.find(name).map_or(String::new(), Unrolled::hint);
            self.report("E0307", place, format!("there is no step `{name}`"), hint);
        }
    }

    /// Points further problems of this expression at the given path within it.
    pub(super) fn focus_on(&mut self, used: &Use, path: &[String]) {
        if !self.repeated {
            let part = self.written.text(path.join("."));
            self.source.focus_on(used.place, &used.source, part);
        }
    }
}
