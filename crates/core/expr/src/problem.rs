//! Errors and warnings in a playbook, with their positions and suggested fixes.

use std::fmt;

/// A place in the text, from line 1 and column 1 (in characters).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The line. 0: no particular position.
    pub line: u32,
    /// The column of the first character.
    pub column: u32,
}

/// One problem.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Stable: `E0xxx`, or `W0xxx` for a warning; `cordon explain` says what it means.
    pub code: &'static str,
    /// The position in the text.
    pub place: Place,
    /// The problem and its reason.
    pub message: String,
    /// A suggested fix. Empty if there is none.
    pub hint: String,
}

/// All errors and warnings of one text. Its display shows each with its line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problems {
    /// Sorted by place; never empty.
    pub list: Vec<Problem>,
    /// The lines that the problems name, sorted by number.
    lines: Vec<(u32, String)>,
}

impl std::error::Error for Problems {}

impl Problems {
    /// Sorts them and keeps the lines of the text that they name.
    pub fn new(mut list: Vec<Problem>, text: &str) -> Problems {
        list.sort_by_key(|p| (p.place, p.code));
        list.dedup();
        let mut lines: Vec<(u32, String)> = Vec::new();
        let mut all = (1..).zip(text.lines());
        for problem in &list {
            let number = problem.place.line;
            if number > 0 && lines.last().is_none_or(|(last, _)| *last != number) {
                let line = all.find(|(at, _)| *at == number).map_or("", |(_, line)| line);
                lines.push((number, line.to_owned()));
            }
        }
        Problems { list, lines }
    }

    /// The messages of the errors in one line, for a place that has no room for more.
    pub fn in_short(&self) -> String {
        let errors = self.list.iter().filter(|problem| !problem.is_warning());
        let all: Vec<&str> = errors.map(|problem| problem.message.as_str()).collect();
        all.join("; ")
    }
}

impl fmt::Display for Problems {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, problem) in self.list.iter().enumerate() {
            if at > 0 {
                writeln!(f)?;
            }
            let line = self
                .lines
                .binary_search_by_key(&problem.place.line, |(number, _)| *number)
                .ok()
                .map(|at| self.lines[at].1.as_str());
            problem.render(f, line)?;
        }
        Ok(())
    }
}

impl Problem {
    /// Whether the problem is a warning, which leaves the playbook valid.
    pub fn is_warning(&self) -> bool {
        self.code.starts_with('W')
    }

    /// The problem in one line, without its severity.
    pub fn in_line(&self) -> String {
        let (Place { line, column }, message) = (self.place, clean(&self.message));
        let place = format!("{message} (line {line}, column {column}; {})", self.code);
        match self.hint.is_empty() {
            true => place,
            false => format!("{place}: {}", clean(&self.hint)),
        }
    }

    fn level(&self) -> &'static str {
        if self.is_warning() { "warning" } else { "error" }
    }

    fn render(&self, f: &mut fmt::Formatter<'_>, line: Option<&str>) -> fmt::Result {
        writeln!(f, "{}[{}]: {}", self.level(), self.code, clean(&self.message))?;
        if let Some(line) = line {
            let Place { line: number, column } = self.place;
            let margin = " ".repeat(number.to_string().len());
            // A long line is shown around the place.
            let skip = (column as usize).saturating_sub(90);
            let shown: String = clean(line).chars().skip(skip).take(110).collect();
            writeln!(f, "{margin}--> line {number}, column {column}")?;
            writeln!(f, "{number} | {shown}")?;
            writeln!(
                f,
                "{margin} | {}^",
                " ".repeat((column as usize).saturating_sub(1 + skip))
            )?;
        }
        if !self.hint.is_empty() {
            writeln!(f, "  = help: {}", clean(&self.hint))?;
        }
        Ok(())
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}[{}]: {}", self.level(), self.code, clean(&self.message))?;
        if self.place.line > 0 {
            write!(f, " (line {}, column {})", self.place.line, self.place.column)?;
        }
        Ok(())
    }
}

/// Control characters, which a terminal could obey, become visible.
pub fn clean(text: &str) -> String {
    text.chars()
        .map(|c| {
            if c.is_control() && c != '\n' {
                '\u{fffd}'
            } else {
                c
            }
        })
        .collect()
}
