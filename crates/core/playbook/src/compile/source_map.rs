//! Maps unrolled steps and parts of expressions back to their names and places in the text.

use expr::Place;
use expr::nearest;

use super::Compiler;
use super::template::Use;
use crate::loops::{Unrolled, is_of_name};

/// The part of an expression that is being checked.
pub(super) struct Focus {
    /// The place of the expression.
    place: Place,
    source: String,
    part: String,
}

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
            self.focus = Some(Focus {
                place: used.place,
                source: used.source.clone(),
                part: path.join("."),
            });
        }
    }

    /// Narrows the place of an expression to the part in focus.
    pub(super) fn place_of(&self, place: Place) -> Place {
        let Some(focus) = self.focus.as_ref().filter(|focus| focus.place == place) else {
            return place;
        };
        let part = self.written.text(focus.part.clone());
        find_name(&focus.source, &part)
            .and_then(|at| self.place_within(place, &focus.source, at))
            .unwrap_or(place)
    }

    /// The place of character `at` of an expression whose YAML value begins at `place`. None: escapes hide it.
    pub(super) fn place_within(&self, place: Place, source: &str, at: usize) -> Option<Place> {
        let is_ink = |c: &char| !c.is_whitespace() && *c != '\\';
        let wanted: String = source.chars().filter(is_ink).collect();
        let before = source.chars().take(at).filter(is_ink).count();
        // YAML changes whitespace and escapes, so the search ignores both.
        let (mut ink, mut places) = (String::new(), Vec::new());
        let above = place.line.checked_sub(1)?;
        for (line, text) in (place.line..).zip(self.lines.get(above as usize..)?) {
            let skipped = if line == place.line {
                place.column.saturating_sub(1)
            } else {
                0
            };
            for (column, c) in (1..).zip(text.chars()).skip(skipped as usize) {
                if is_ink(&c) {
                    ink.push(c);
                    places.push(Place { line, column });
                }
            }
            let is_found = ink.find(&wanted).is_some_and(|at| at + wanted.len() < ink.len());
            if is_found || ink.len() > wanted.len() + BEFORE_BYTES_MAX {
                break;
            }
        }
        let found = ink.find(&wanted)?;
        let first = ink[..found].chars().count();
        places.get(first + before).or(places.last()).copied()
    }
}

/// How far into a value an expression is searched for, without whitespace.
const BEFORE_BYTES_MAX: usize = 4_096;

/// Where a chain of names stands in an expression, in characters.
fn find_name(source: &str, name: &str) -> Option<usize> {
    let (at, _) = source.match_indices(name).find(|&(at, _)| {
        let before = source[..at].chars().next_back();
        let after = source[at + name.len()..].chars().next();
        !before.is_some_and(|c| is_of_name(c) || c == '.') && !after.is_some_and(is_of_name)
    })?;
    Some(source[..at].chars().count())
}
