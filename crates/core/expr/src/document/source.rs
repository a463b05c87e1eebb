//! The text of a document, to find where a part of an expression stands in it.

use crate::yaml::{self, Node};
use crate::{Place, Problem, Problems};

/// The longest text of a document.
pub const TEXT_BYTES_MAX: usize = 512 << 10;

/// The lines of a document.
#[derive(Default)]
pub struct Source {
    lines: Vec<String>,
    focus: Option<Focus>,
}

/// The part of an expression that is being checked.
struct Focus {
    /// The place of the expression.
    place: Place,
    expression: String,
    part: String,
}

impl Source {
    /// Parses a document. `what` is its kind, as in "a mapping". `hint` says what to do if it is too long.
    ///
    /// # Errors
    /// The text is too long or not YAML.
    pub fn parse(text: &str, what: &str, hint: &str) -> Result<(Source, Node), Problems> {
        if text.len() > TEXT_BYTES_MAX {
            let problem = Problem {
                code: "E0002",
                place: Place::default(),
                message: format!(
                    "{what} can have at most {TEXT_BYTES_MAX} bytes; this one has {}",
                    text.len()
                ),
                hint: hint.to_owned(),
            };
            return Err(Problems::new(vec![problem], text));
        }
        let root = yaml::read_as(text, what).map_err(|problem| Problems::new(vec![*problem], text))?;
        Ok((Source::of(text), root))
    }

    /// The lines of any text.
    pub fn of(text: &str) -> Source {
        let lines = text.lines().map(str::to_owned).collect();
        Source { lines, focus: None }
    }

    /// The problems, with the lines that they name.
    pub(super) fn quote(&self, problems: Vec<Problem>) -> Problems {
        Problems::new(problems, &self.lines.join("\n"))
    }

    /// Keeps problems from quoting the rest of a line.
    pub(super) fn hide_from(&mut self, place: Place) {
        if let Some(line) = self.lines.get_mut((place.line as usize).saturating_sub(1)) {
            *line = format!(
                "{}...",
                values::first_chars(line, (place.column as usize).saturating_sub(1))
            );
        }
    }

    /// Points further problems of the expression at `place` at a chain of names within it.
    pub fn focus_on(&mut self, place: Place, expression: &str, part: String) {
        let expression = expression.to_owned();
        self.focus = Some(Focus {
            place,
            expression,
            part,
        });
    }

    /// Undoes [`Source::focus_on`].
    pub fn clear_focus(&mut self) {
        self.focus = None;
    }

    /// Narrows the place of an expression to the part in focus.
    pub fn place_of(&self, place: Place) -> Place {
        let Some(focus) = self.focus.as_ref().filter(|focus| focus.place == place) else {
            return place;
        };
        find_name(&focus.expression, &focus.part)
            .and_then(|at| self.place_within(place, &focus.expression, at))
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
    let is_of_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let (at, _) = source.match_indices(name).find(|&(at, _)| {
        let before = source[..at].chars().next_back();
        let after = source[at + name.len()..].chars().next();
        !before.is_some_and(|c| is_of_name(c) || c == '.') && !after.is_some_and(is_of_name)
    })?;
    Some(source[..at].chars().count())
}
