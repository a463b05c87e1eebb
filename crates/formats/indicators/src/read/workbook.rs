//! The sheets of an Excel workbook (.xlsx), as tables with tabs.

use std::mem::take;

use super::Part;
use super::archive::{Budget, text_of};
use super::cells::write_row;
use super::markup::{Token, attribute, tokens};
use crate::ReadError;
use crate::collector::Collector;

const DAMAGED: ReadError = ReadError::Format("a damaged workbook", "save its sheets as CSV");

/// All sheets, also hidden ones.
pub(super) fn sheets(
    files: &[Part],
    budget: &mut Budget,
    out: &mut Collector<'_>,
) -> Result<Vec<Part>, ReadError> {
    let shared = cells(&text_of(files, "xl/sharedStrings.xml"), "si")
        .map(|cell| cell.text)
        .collect::<Vec<_>>();
    let names = pairs(&text_of(files, "xl/workbook.xml"), "id", "name");
    let targets = pairs(&text_of(files, "xl/_rels/workbook.xml.rels"), "Id", "Target");
    let mut sheets = Vec::new();
    for (path, content) in files {
        if path.starts_with("xl/worksheets/") && path.ends_with(".xml") {
            let target = targets
                .iter()
                .find(|(_, target)| path.ends_with(target.trim_start_matches('/')));
            let name = target.and_then(|(wanted, _)| names.iter().find(|(id, _)| id == wanted));
            let name = format!("sheet {}", name.map_or(path, |(_, name)| name));
            let xml = values::text::decode_lossy(content);
            let cells: Vec<_> = cells(&xml, "c").filter(|cell| !cell.text.is_empty()).collect();
            for cell in cells.iter().filter(|cell| cell.is_uncomputed) {
                let reason = "a formula without a result; open the workbook and save it again";
                out.mark_unread(
                    &format_args!("{name}, line {}", cell.row),
                    cell.text.trim_matches('"'),
                    reason,
                );
            }
            sheets.push((name, table(&cells, &shared, budget)?.into()));
        }
    }
    if sheets.is_empty() {
        Err(DAMAGED)
    } else {
        Ok(sheets)
    }
}

fn table(cells: &[Cell], shared: &[String], budget: &mut Budget) -> Result<String, ReadError> {
    let width = cells.iter().map(|cell| cell.column).max().unwrap_or(0);
    let (mut table, mut previous_row) = (String::new(), 0);
    for cells in cells.chunk_by(|a, b| a.row == b.row && a.column < b.column) {
        // Empty rows are kept, so that messages have the numbers that Excel shows.
        for _ in previous_row + 1..cells[0].row {
            write_row(&[""], &mut table, budget)?;
        }
        previous_row = cells[0].row;
        let mut row = vec![""; width];
        for cell in cells {
            row[cell.column - 1] = match cell.is_shared {
                true => cell
                    .text
                    .parse()
                    .ok()
                    .and_then(|index: usize| shared.get(index))
                    .ok_or(DAMAGED)?,
                false => &cell.text,
            };
        }
        write_row(&row, &mut table, budget)?;
    }
    Ok(table)
}

/// Rows and columns count from 1.
struct Cell {
    row: usize,
    column: usize,
    /// The text is an index into the shared strings.
    is_shared: bool,
    /// The text is a formula, because the program that wrote it stored no result.
    is_uncomputed: bool,
    text: String,
}

/// The values of the elements of this name, without phonetic guides. A formula that was never computed counts as text.
fn cells<'a>(xml: &'a str, element: &'a str) -> impl Iterator<Item = Cell> {
    let (mut row, mut column, mut text) = (0, 0, String::new());
    let (mut is_shared, mut is_value, mut is_phonetic) = (false, false, false);
    let (mut is_formula, mut has_text_result, mut formula) = (false, false, String::new());
    tokens(xml).filter_map(move |token| {
        match token {
            Token::Open("row", attributes) => {
                let number = attribute(attributes, "r").and_then(|number| number.parse::<u32>().ok());
                (row, column) = (number.map_or(row + 1, |number| number as usize), 0);
            }
            Token::Open(name, attributes) if name == element => {
                column = attribute(attributes, "r")
                    .and_then(|name| column_of(&name))
                    .unwrap_or(column + 1);
                is_shared = attribute(attributes, "t").is_some_and(|kind| kind == "s");
                has_text_result = attribute(attributes, "t").is_some_and(|kind| kind == "str");
            }
            Token::Close(name) if name == element && column > 0 => {
                let formula = take(&mut formula);
                let is_uncomputed = text.is_empty() && !has_text_result;
                if is_uncomputed {
                    text = formula;
                }
                return Some(Cell {
                    row,
                    column,
                    is_shared,
                    is_uncomputed,
                    text: take(&mut text).replace("_x000D_", ""),
                });
            }
            Token::Open("t" | "v", _) => is_value = true,
            Token::Close("t" | "v") => is_value = false,
            Token::Open("f", _) => is_formula = true,
            Token::Close("f") => is_formula = false,
            Token::Open("rPh", _) => is_phonetic = true,
            Token::Close("rPh") => is_phonetic = false,
            Token::Text(piece) if is_value && !is_phonetic => text.push_str(&piece),
            Token::Text(piece) if is_formula => formula.push_str(&piece),
            _ => {}
        }
        None
    })
}

/// The column of a cell such as `AB7`.
fn column_of(name: &str) -> Option<usize> {
    let letters = name.bytes().take_while(u8::is_ascii_uppercase).take(3);
    letters
        .map(|letter| usize::from(letter - b'A') + 1)
        .reduce(|sum, digit| 26 * sum + digit)
}

/// The values of two attributes, from each element that has both.
fn pairs(xml: &str, first: &str, second: &str) -> Vec<(String, String)> {
    let pair = |token| match token {
        Token::Open(_, attributes) => attribute(attributes, first).zip(attribute(attributes, second)),
        _ => None,
    };
    tokens(xml).filter_map(pair).collect()
}
