//! Tables: CSV, TSV and Markdown, with or without a header, a title and comments.

use std::borrow::Cow;
use std::cmp::Reverse;

use super::cells::{Row, rows};
use super::classify::{Candidate, Hint, classify};
use super::names::{self, Role};
use super::record::{Layout, is_column};
use super::suspects::{self, SuspicionLevel};
use super::{network, prose};
use crate::collector::Collector;
use crate::{Kind, ReadError};

/// The shape of a table is judged by its first rows.
const SAMPLE_ROWS: usize = 500;
const HEADER_WORDS_MAX: usize = 5;
/// A longer line is an enumeration.
const COLUMNS_MAX: usize = 1000;

/// The delimiter, if the text is a table.
pub(super) fn delimiter(text: &str, columns: &[String]) -> Option<char> {
    let score = |delimiter: char| {
        let sample: Vec<_> = rows(text, delimiter).take(SAMPLE_ROWS).collect();
        let data = || sample.iter().filter(|row| !row.is_comment);
        let wide = data().filter(|row| row.cells.len() > 1).count();
        // Tables with tabs and bars also stand within reports. A comma or a semicolon also stands in sentences.
        let is_possible = matches!(delimiter, '\t' | '|') || 2 * wide >= data().count();
        if columns.is_empty() && (!is_possible || data().any(|row| row.cells.len() > COLUMNS_MAX)) {
            return None;
        }
        let has_header = header(&sample, columns).is_some_and(|at| sample[at].cells.len() > 1);
        let width = data().next_back().map_or(0, |row| row.cells.len());
        let regular = data().filter(|row| row.cells.len() == width && has_indicator(row));
        let regular = regular.count();
        // Hosts files may have tabs, and plain enumerations have commas. A title above them changes nothing.
        let is_value = |cell: &str| classify(cell, Hint::Any).is_ok_and(|value| value.kind != Kind::Url);
        let mut cells = data()
            .filter(|row| row.cells.len() > 1)
            .flat_map(|row| &row.cells);
        let has_other_cells = cells.any(|cell| !cell.is_empty() && !is_value(cell));
        let is_hosts_file =
            data().any(|row| matches!(row.text.split_once('\t'), Some(("0.0.0.0" | "127.0.0.1", _))));
        let is_regular =
            width > 1 && regular > 1 && 2 * regular > data().count() && has_other_cells && !is_hosts_file;
        (has_header || is_regular || !columns.is_empty()).then_some((has_header, wide, delimiter))
    };
    let best = ['|', ',', ';', '\t']
        .into_iter()
        .filter_map(score)
        .max_by_key(|(has_header, wide, _)| (*has_header, *wide));
    best.map(|(.., delimiter)| delimiter)
}

pub(super) fn read(
    text: &str,
    delimiter: char,
    columns: &[String],
    out: &mut Collector<'_>,
) -> Result<(), ReadError> {
    let sample: Vec<_> = rows(text, delimiter).take(SAMPLE_ROWS).collect();
    let header = header(&sample, columns).or_else(|| sample.iter().take(1).position(is_unknown_header));
    let mut layout = first_layout(&sample, header, columns)?;
    let mut prose = prose::Reader::default();
    let suspicion = match columns {
        [] => SuspicionLevel::Field,
        _ => SuspicionLevel::Exempt,
    };
    for (index, mut row) in rows(text, delimiter).enumerate() {
        let is_title = header.is_some_and(|header| index < header);
        let is_prose = row.cells.len() == 1 && columns.is_empty();
        if header == Some(index) {
            out.inspect(&row.line, row.text, suspicion, "it is in the header of the table");
        } else if row.is_comment || is_prose {
            prose.read(row.line, row.text, out);
        } else if is_title {
            let is_labelled = is_name(&row.cells[0]) && names::role(&row.cells[0]) == Role::Context;
            let suspicion = match is_labelled {
                true => suspicion.min(SuspicionLevel::Unmistakable),
                false => suspicion,
            };
            out.skip(&row.line, row.text, suspicion, "above the header of the table");
        } else if is_further_header(&row, &layout, columns) {
            layout = Layout::new(names_of(&row), columns);
        } else {
            let was_read = layout.read(&row.line, &mut row.cells, out);
            if !was_read {
                out.leave_out(&row.line, row.text, "no value in a column of indicators");
            }
            for (index, cell) in row.cells.iter().enumerate().filter(|(_, cell)| !cell.is_empty()) {
                if index >= layout.names.len() {
                    let reason = "the row has more cells than the header";
                    out.skip(&row.line, cell, SuspicionLevel::Prose, reason);
                } else if !was_read && columns.is_empty() {
                    layout.inspect(&row.line, index, cell, true, out);
                }
            }
        }
    }
    Ok(())
}

/// The index of the header: the row of names that fits best, before the data.
fn header(sample: &[Row<'_>], columns: &[String]) -> Option<usize> {
    let mut best: Option<(usize, usize)> = None;
    for (index, row) in sample.iter().enumerate() {
        if has_indicator(row) {
            // A title block may have a link or an address, behind a label such as `Source`.
            let is_label =
                names::role(&row.cells[0]) == Role::Context && classify(&row.cells[0], Hint::Any).is_err();
            if best.is_some() && !row.is_comment && !is_label {
                break;
            }
            continue;
        }
        let is_chosen = |cell: &str| columns.iter().any(|column| column.eq_ignore_ascii_case(cell));
        let count = |test: &dyn Fn(&str) -> bool| row.cells.iter().filter(|cell| test(cell)).count();
        let Some(next) = sample[index + 1..].iter().find(|next| !next.is_comment) else {
            // An export without results has only its header.
            if best.is_none() && count(&is_chosen) > 0 {
                return Some(index);
            }
            break;
        };
        let known = count(&|cell| is_chosen(cell) || (is_name(cell) && names::role(cell) != Role::Unknown));
        let fits =
            row.cells.len() == next.cells.len() || (!row.is_comment && known > 1 && next.cells.len() > 1);
        let is_data = |row: &Row<'_>| !row.is_comment && row.cells.len() > 1 && has_indicator(row);
        let is_header = match count(&|cell| !cell.is_empty()) {
            1 => count(&is_chosen) > 0,
            // One known word may also be the type in a row of data.
            _ => known > 1 || (known == 1 && !sample[..index].iter().any(is_data)),
        };
        // A sentence with a comma is no header.
        let is_sentence = 2 * count(&|cell| is_name(cell) || !cell.contains(' ')) <= row.cells.len()
            || !suspects::find(row.text, SuspicionLevel::Unmistakable).is_empty();
        let is_better = best.is_none_or(|(_, most)| known > most || (known == most && row.is_after_gap));
        if fits && !is_sentence && is_header && is_better {
            best = Some((index, known));
        }
    }
    // A row that follows data of its own shape is data too.
    let follows_data = |index: usize| {
        let rows = sample[..index]
            .iter()
            .filter(|row| !row.is_comment && row.cells.len() == sample[index].cells.len());
        rows.flat_map(|row| &row.cells)
            .any(|cell| classify(cell, Hint::Any).is_ok_and(|value| value.is_unmistakable()))
    };
    best.map(|(index, _)| index).filter(|index| !follows_data(*index))
}

/// Whether a first row is only capitalised words, such as `Start,End,Hits`.
fn is_unknown_header(row: &Row<'_>) -> bool {
    let is_title = |cell: &str| {
        let mut letters = cell.chars();
        letters.next().is_some_and(char::is_uppercase) && letters.all(|c| c.is_lowercase() || c == ' ')
    };
    !row.is_comment && row.cells.len() > 1 && row.cells.iter().all(|cell| is_title(cell))
}

/// Whether a row is the header of a further table in the same file.
fn is_further_header(row: &Row<'_>, layout: &Layout, columns: &[String]) -> bool {
    let filled = || row.cells.iter().filter(|cell| !cell.is_empty());
    let repeats = row.cells == layout.names;
    (row.is_after_gap || repeats)
        && filled().count() > 1
        && filled().all(|cell| is_name(cell))
        && !has_indicator(row)
        // `filename,miner` is data in a table with a column of types.
        && (!layout.roles.contains(&Role::Type) || filled().filter(|cell| names::role(cell) != Role::Unknown).count() > 1)
        && !Layout::new(names_of(row), columns).groups.is_empty()
}

fn first_layout(sample: &[Row<'_>], header: Option<usize>, columns: &[String]) -> Result<Layout, ReadError> {
    let below = &sample[header.map_or(0, |at| at + 1)..];
    let data = Vec::from_iter(below.iter().filter(|row| !row.is_comment));
    let width = data.iter().map(|row| row.cells.len()).max().unwrap_or(0);
    let names = header.map_or_else(
        || (1..=width).map(|number| number.to_string()).collect(),
        |at| names_of(&sample[at]),
    );
    let exists = |column: &&String| (0..names.len()).any(|index| is_column(column, index, &names[index]));
    if let Some(name) = columns.iter().find(|column| !exists(column)) {
        return Err(ReadError::NoColumn {
            name: name.clone(),
            known: names.join(", "),
        });
    }
    let mut layout = Layout::new(names, columns);
    if columns.is_empty() {
        find_type_column(&mut layout, &data);
        choose_by_content(&mut layout, &data);
        // One row proves too little against a header that names no prefix.
        layout.has_lengths = (header.is_none() || data.len() > 1) && network::has_lengths(&data);
    }
    Ok(layout)
}

/// Finds a column of types that has no header, or the header `Indicator`.
fn find_type_column(layout: &mut Layout, data: &[&Row<'_>]) {
    let holds_types = |index: &usize| {
        let cells = cells_of(data, *index);
        let count = |test: &dyn Fn(&str) -> bool| cells.iter().filter(|cell| test(cell)).count();
        let is_type = |cell: &str| is_name(cell) && names::hint(cell).is_some();
        match layout.roles[*index] {
            Role::Unknown => 2 * count(&|cell| is_type(cell) && !cell.contains(' ')) > cells.len(),
            Role::Value(Hint::Any) => count(&is_type) > count(&|cell| classify(cell, Hint::Any).is_ok()),
            _ => false,
        }
    };
    if !layout.roles.contains(&Role::Type)
        && let Some(index) = (0..layout.roles.len()).find(holds_types)
    {
        layout.roles[index] = Role::Type;
        layout.groups.retain_mut(|group| {
            group.retain(|(chosen, _)| *chosen != index);
            !group.is_empty()
        });
    }
}

/// Chooses among columns whose names say nothing. A column of plain links is read only if there is no other.
fn choose_by_content(layout: &mut Layout, data: &[&Row<'_>]) {
    let is_named = |role: &Role| matches!(role, Role::Value(hint) if *hint != Hint::File);
    let has_named = layout.roles.iter().any(is_named);
    let (mut chosen, mut others) = (Vec::new(), Vec::new());
    for (index, name) in layout.names.iter().enumerate() {
        // `Source` is a reference, unless it holds addresses.
        let is_endpoint =
            ["source", "src", "destination", "dest", "dst"].contains(&name.to_lowercase().as_str());
        if layout.roles[index] != Role::Unknown && !is_endpoint {
            continue;
        }
        let cells = cells_of(data, index);
        let values = Vec::from_iter(cells.iter().filter_map(|cell| classify(cell, Hint::Any).ok()));
        let all = |test: fn(&Candidate) -> bool| values.iter().all(test);
        let has_addresses = is_endpoint && all(|value| value.kind.is_address());
        if values.is_empty() || (layout.roles[index] != Role::Unknown && !has_addresses) {
            continue;
        }
        let is_full = 2 * values.len() >= cells.len();
        let follows_type =
            index > 0 && layout.roles[index - 1] == Role::Type && chosen.is_empty() && others.is_empty();
        let is_first_name = index == 0 && all(|value| matches!(value.kind, Kind::Domain | Kind::Email));
        let is_certain = match has_named {
            true => has_addresses || all(|value| value.kind == Kind::Sha256 || value.was_defanged),
            false => is_first_name || values.iter().any(Candidate::is_unmistakable),
        };
        if (is_full && is_certain) || (follows_type && !has_named) {
            chosen.push((index, Hint::Any));
        } else {
            others.push((is_full, !all(|value| value.kind == Kind::Url), Reverse(index)));
        }
    }
    if chosen.is_empty() && layout.groups.is_empty() {
        let best = others.into_iter().max();
        chosen.extend(best.map(|(.., Reverse(index))| (index, Hint::Any)));
    }
    match layout.groups.first_mut() {
        Some(named) if has_named => named.extend(chosen),
        _ => layout.groups.insert(0, chosen),
    }
}

fn cells_of<'a>(data: &[&'a Row<'_>], index: usize) -> Vec<&'a str> {
    let cells = data.iter().filter_map(|row| row.cells.get(index));
    Vec::from_iter(cells.map(|cell| &**cell).filter(|cell| !cell.is_empty()))
}

/// A column without a name is called by its number.
fn names_of(row: &Row<'_>) -> Vec<String> {
    let name = |(number, cell): (usize, &Cow<'_, str>)| match cell.is_empty() {
        true => number.to_string(),
        false => cell.to_string(),
    };
    (1..).zip(&row.cells).map(name).collect()
}

fn is_name(cell: &str) -> bool {
    cell.len() < 32
        && cell.split_whitespace().count() <= HEADER_WORDS_MAX
        && (!cell.contains(['.', '\\']) || is_dotted_name(cell))
        && !cell.starts_with(['/', '-'])
        && !cell.contains(": ")
}

/// Whether it is a name such as `source.ip`, which has the form of a domain.
fn is_dotted_name(cell: &str) -> bool {
    classify(cell, Hint::Any).map_or(cell.contains(".hash."), |value| {
        value.kind == Kind::Domain && !value.was_defanged && !suspects::is_plausible_site(cell, &value)
    }) && names::role(cell) != Role::Unknown
}

fn has_indicator(row: &Row<'_>) -> bool {
    row.cells
        .iter()
        .any(|cell| classify(cell, Hint::Any).is_ok() && !is_dotted_name(cell))
}
