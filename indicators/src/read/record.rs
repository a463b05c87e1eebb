//! Chooses the fields that hold indicators, for a row of a table or an object in JSON.

use std::fmt::Display;

use super::classify::Hint;
use super::misp;
use super::names::{self, Role};
use crate::list::Collector;

pub(super) const UNSUPPORTED: &str = "this type of indicator cannot be searched for";

/// The meaning of each field of a record.
pub(super) struct Layout {
    pub(super) names: Vec<String>,
    pub(super) roles: Vec<Role>,
    /// The fields to read, in groups. The first group that has a value is read, and the others describe that value.
    pub(super) groups: Vec<Vec<(usize, Hint)>>,
}

impl Layout {
    /// `columns` are the names or numbers that the user chose, if any.
    pub(super) fn new(names: Vec<String>, columns: &[String]) -> Layout {
        let roles: Vec<Role> = names.iter().map(|name| names::role(name)).collect();
        let has_generic = roles.contains(&Role::Value(Hint::Any));
        let has_hash = roles.contains(&Role::Value(Hint::Hash));
        let mut groups = vec![Vec::new(), Vec::new()];
        for (index, name) in names.iter().enumerate() {
            let field = (index, names::hint(name).unwrap_or_default());
            let lower = name.to_lowercase();
            match roles[index] {
                _ if columns.iter().any(|column| is_column(column, index, name)) => groups[0].push(field),
                _ if !columns.is_empty() => {}
                // Beside `indicator`, a URL leads to the source.
                Role::Value(Hint::Network) if has_generic && lower.contains("url") => {}
                // Beside a hash, a host is where the file was seen.
                Role::Value(Hint::Network) if (has_generic || has_hash) && lower.contains("host") => {}
                Role::Value(Hint::File) => groups[1].push(field),
                Role::Value(_) => groups[0].push(field),
                _ => {}
            }
        }
        groups.retain(|group| !group.is_empty());
        Layout { names, roles, groups }
    }

    /// Reads a record. False: it has no value in the chosen fields.
    pub(super) fn read(
        &self,
        place: &dyn Display,
        cells: &[impl AsRef<str>],
        out: &mut Collector<'_>,
    ) -> bool {
        let cell = |index: usize| {
            cells
                .get(index)
                .map(|cell| cell.as_ref())
                .filter(|cell| !is_blank(cell))
        };
        let with_role = |wanted| self.roles.iter().position(|role| *role == wanted).and_then(cell);
        let Some(group) = self
            .groups
            .iter()
            .find(|group| group.iter().any(|(index, _)| cell(*index).is_some()))
        else {
            return false;
        };
        let is_off =
            with_role(Role::ToIds).is_some_and(|flag| flag == "0" || flag.eq_ignore_ascii_case("false"));
        for (index, name) in self.names.iter().enumerate() {
            let Some(text) = cell(index) else { continue };
            match (
                group.iter().find(|(chosen, _)| *chosen == index),
                with_role(Role::Type),
            ) {
                (None, _) if matches!(self.roles[index], Role::Type | Role::ToIds) => {}
                (None, _) => out.ignore_column(name),
                (Some(_), _) if is_off && out.obeys_to_ids => out.leave_out_unflagged(place, text),
                (Some((_, Hint::Any)), Some(kind)) => take_typed(place, kind, text, out),
                (Some((_, hint)), _) => out.take(place, text, *hint),
            }
        }
        true
    }
}

/// Whether the user's `column` is this one, by name or by its number from 1.
pub(super) fn is_column(column: &str, index: usize, name: &str) -> bool {
    column.trim().eq_ignore_ascii_case(name) || column.parse() == Ok(index + 1)
}

fn take_typed(place: &dyn Display, kind: &str, text: &str, out: &mut Collector<'_>) {
    if kind.contains('|') {
        return misp::take(place, kind, text, out);
    }
    let lower = kind.to_lowercase();
    let is_free_text = lower == "text" || (lower.starts_with("command") && !lower.contains("control"));
    if is_free_text || matches!(names::role(kind), Role::Context | Role::Unsupported) {
        return out.leave_out(
            place,
            text,
            format_args!("the type `{kind}` cannot be searched for"),
        );
    }
    out.take(place, text, names::hint(kind).unwrap_or_default());
}

fn is_blank(cell: &str) -> bool {
    ["", "-", "n/a", "none", "null", "unknown"]
        .iter()
        .any(|blank| cell.eq_ignore_ascii_case(blank))
}
