//! Turns CSV, aligned text and plain lists into a table.

use std::collections::BTreeSet;

use client::Result;

use super::{Table, cells, columns, left_out, quote};
use crate::invalid;

const SEPARATORS: [u8; 4] = [b'\t', b';', b',', b'|'];
/// The header is among so many first rows.
const TITLE_ROWS_MAX: usize = 20;
/// What a second header row has below the header of the names.
const TYPE_WORDS: &[&str] = &["string", "text", "str", "unit", "units", "required"];
/// It is appended to a text. If the last row is not just this, a quote was never closed.
const END_MARK: &str = "\0";

type Row = Vec<String>;

pub(super) fn to_table(text: &str, wanted: Option<&str>) -> Result<Table> {
    // Proxmox and others draw boxes around their tables.
    let text = text.replace('│', "|");
    let is_known = |cell: &str| {
        let is_wanted = wanted.is_some_and(|wanted| {
            !cells::is_number(wanted) && columns::plain(wanted) == columns::plain(cell)
        });
        columns::is_known(cell) || is_wanted && !cell.is_empty()
    };
    let separators = SEPARATORS
        .into_iter()
        .filter(|separator| text.contains(char::from(*separator)));
    let splits = Vec::from_iter(separators.map(|separator| Split::new(&text, separator)));
    // The right separator gives the most rows as many cells as the header has. Of equal ones, the first is taken.
    let with_header = splits
        .iter()
        .rev()
        .filter_map(|split| Some((split, find_header(&split.rows, is_known)?)));
    let with_header = with_header.filter(|(split, at)| split.rows[*at].len() > 1);
    if let Some((split, at)) = with_header.max_by_key(|(split, at)| split.rows_like(*at)) {
        return below_header(split.checked_rows(at)?, at);
    }
    let lines = Vec::from_iter(text.lines().filter(|line| !is_filler(line)));
    let whole_lines = Vec::from_iter(
        lines
            .iter()
            .map(|line| vec![unquote(without_comment(line)).to_owned()]),
    );
    if let Some(at) = find_header(&whole_lines, is_known) {
        return below_header(whole_lines, at);
    }
    let words = Vec::from_iter(lines.iter().map(|line| texts(&header_words(line))));
    let has_columns = |at: &usize| words[at + 1..].iter().any(|row| row.len() > 1);
    let is_separated = |at: &usize| lines[*at].contains(SEPARATORS.map(char::from));
    if let Some(at) = find_header(&words, is_known).filter(|at| has_columns(at) && !is_separated(at)) {
        let header = header_words(lines[at]);
        let mut rows = words[..=at].to_vec();
        rows.extend(lines[at + 1..].iter().map(|line| aligned_cells(line, &header)));
        return below_header(rows, at);
    }
    let listed = Vec::from_iter(
        lines
            .iter()
            .filter(|line| !is_label(line))
            .map(|line| list_words(line)),
    );
    if is_list(&listed) {
        return Ok(Table {
            header: vec!["host".to_owned()],
            rows: listed.into_iter().flatten().map(|name| vec![name]).collect(),
            notes: Vec::new(),
        });
    }
    let is_table = |split: &&Split| {
        split.rows.len() > 1 && split.rows[0].len() > 1 && 2 * split.rows_like(0) > split.rows.len()
    };
    match splits
        .iter()
        .rev()
        .filter(is_table)
        .max_by_key(|split| split.rows_like(0))
    {
        Some(split) => without_known_header(split.checked_rows(0)?),
        None if listed.len() > 1 && listed.iter().all(|row| row.len() > 1) => without_known_header(listed),
        None => {
            let line = listed.iter().find(|row| row.len() > 1).map(|row| row.join(" "));
            let what = format!(
                "the line {} is not the name of one host",
                quote(&line.unwrap_or_default())
            );
            Err(invalid(
                what,
                "write one host on each line, and begin other lines with `#`",
            ))
        }
    }
}

/// A text as CSV with one of the separators.
struct Split {
    /// Without comments and empty rows.
    rows: Vec<Row>,
    separator: char,
    has_open_quote: bool,
}

impl Split {
    fn new(text: &str, separator: u8) -> Split {
        // The reader takes a quote only at the very start of a cell.
        let sign = char::from(separator);
        let text = format!("{text}\n{END_MARK}").replace(&format!("{sign} \""), &format!("{sign}\""));
        let mut reader = csv::ReaderBuilder::new()
            .has_headers(false)
            .flexible(true)
            .delimiter(separator)
            .from_reader(text.as_bytes());
        let records = reader
            .records()
            .map(|record| record.expect("text in memory with rows of any length is valid CSV"));
        let mut rows = Vec::from_iter(
            records.map(|record| Row::from_iter(record.iter().map(|cell| cell.trim().to_owned()))),
        );
        let has_open_quote = rows.pop_if(|last| *last == [END_MARK]).is_none();
        // A column of row numbers may have the header `#`.
        rows.retain(|row| row.len() > 1 && row[0] == "#" || !is_filler(&row.join(&sign.to_string())));
        Split {
            rows,
            separator: sign,
            has_open_quote,
        }
    }

    fn rows_like(&self, at: usize) -> usize {
        self.rows
            .iter()
            .filter(|row| row.len() == self.rows[at].len())
            .count()
    }

    /// The rows, unless a stray quote has swallowed some of them.
    fn checked_rows(&self, header: usize) -> Result<Vec<Row>> {
        let width = self.rows[header].len();
        let has_rows_inside = |cell: &&String| {
            let mut lines = cell.lines().skip(1);
            cell.ends_with(END_MARK) && self.has_open_quote
                || lines.any(|line| line.split(self.separator).count() == width && width > 2)
        };
        match self.rows.iter().flatten().find(has_rows_inside) {
            None if !self.has_open_quote => Ok(self.rows.clone()),
            cell => {
                let start = cell.and_then(|cell| cell.lines().next()).unwrap_or_default();
                let what = format!("the quote before {} is not closed in its row", quote(start));
                Err(invalid(what, "close the quote, or remove it"))
            }
        }
    }
}

/// The place of the row that has the headers. Titles and a row of group names have fewer different cells than it.
fn find_header(rows: &[Row], is_known: impl Fn(&str) -> bool) -> Option<usize> {
    let is_data = |cell: &String| !is_known(cell) && (cells::is_surely_name(cell) || cells::is_number(cell));
    let widest = rows.iter().take(TITLE_ROWS_MAX).map(filled).max()?;
    let empty = |row: &Row| row.iter().filter(|cell| cell.is_empty()).count();
    let mut found: Option<usize> = None;
    for (at, row) in rows.iter().enumerate().take(TITLE_ROWS_MAX) {
        let data_cells = row.iter().filter(|cell| is_data(cell)).count();
        // A column of roles may have `server` in many rows.
        let is_header = |(column, cell): (usize, &String)| {
            is_known(cell)
                && !rows[at + 1..]
                    .iter()
                    .any(|other| other.get(column) == Some(cell) && other != row)
        };
        let fits = match found {
            None => 2 * data_cells < filled(row) && rows[..at].iter().all(|above| is_title(above, row)),
            Some(earlier) => {
                data_cells == 0
                    && (filled(row) > filled(&rows[earlier]) || empty(row) < empty(&rows[earlier]))
            }
        };
        if fits && row.iter().enumerate().any(is_header) {
            found = Some(at);
        } else if filled(row) >= found.map_or(widest, |header| filled(&rows[header]))
            && row.iter().any(|cell| is_data(cell) && cells::is_name(cell))
        {
            // This row is data, so no later one is the header.
            break;
        }
    }
    found
}

/// Whether a row can stand above this header. A host called `server` must not turn the hosts before it into titles.
fn is_title(row: &Row, header: &Row) -> bool {
    let is_capitalised = row[0].starts_with(char::is_uppercase) && row[0].ends_with(char::is_lowercase);
    filled(row) < filled(header) || !cells::is_name(&row[0]) || is_capitalised
}

/// The table of the rows below the header, without those that name no server.
fn below_header(mut rows: Vec<Row>, at: usize) -> Result<Table> {
    let mut body = rows.split_off(at + 1);
    let header = rows.pop().unwrap_or_default();
    let naming = Vec::from_iter((0..header.len()).filter(|at| columns::is_naming(&header[*at])));
    // Printed tables repeat their header on each page.
    body.retain(|row| *row != header);
    let width = header.len();
    for row in &mut body {
        // An unquoted separator has moved the later cells, which is harmless only if the names come before it.
        if row.iter().skip(width).any(|cell| !cell.is_empty()) && naming != [0] {
            let what = format!("the row {} has more cells than the header", quote(&row.join(",")));
            return Err(invalid(
                what,
                "put quotes around a cell that contains the separator",
            ));
        }
        row.resize(width, String::new());
    }
    let is_second_header = |row: &Row| {
        let is_type = |cell: &str| TYPE_WORDS.contains(&columns::plain(cell).as_str());
        let is_no_name = |cell: &str| {
            cells::is_empty(cell) || columns::is_known(cell) || is_type(cell) || cell.starts_with(['(', '['])
        };
        let has_data = row
            .iter()
            .any(|cell| cells::is_surely_name(cell) || cell.starts_with(|c: char| c.is_ascii_digit()));
        width > 1 && !has_data && !naming.is_empty() && naming.iter().all(|at| is_no_name(&row[*at]))
    };
    if body.len() > 1 && is_second_header(&body[0]) {
        rows.push(body.remove(0));
    }
    let is_other_header = |row: &&Row| {
        naming.iter().any(|at| columns::is_known(&row[*at]))
            && row.iter().filter(|cell| columns::is_known(cell)).count() > 1
    };
    if let Some(row) = body.iter().find(is_other_header) {
        let what = format!("another table begins at {}", quote(&row.join(",")));
        return Err(invalid(what, "give all rows the same columns, below one header"));
    }
    let is_total = |row: &mut Row| {
        let is_named = naming
            .iter()
            .any(|at| cells::is_name(&row[*at]) && !cells::is_total(&row[*at]));
        let has_address = row.iter().any(|cell| cells::is_address(cell));
        let mut labels = naming
            .iter()
            .map(|at| &row[*at])
            .chain(row.iter().find(|cell| !cell.is_empty()));
        !is_named && !has_address && labels.any(|cell| cells::is_total(cell))
    };
    let totals = Vec::from_iter(body.extract_if(.., is_total));
    // A heading between the rows, or a remark below them.
    let is_remark =
        |row: &mut Row| width > 2 && row[0].contains(' ') && row[1..].iter().all(String::is_empty);
    let remarks = Vec::from_iter(body.extract_if(.., is_remark));
    let note = |reason, rows: &[Row]| {
        let text = |row: &Row| {
            Vec::from_iter(row.iter().filter(|cell| !cell.is_empty()).map(String::as_str)).join(" ")
        };
        left_out(reason, &Vec::from_iter(rows.iter().map(text)))
    };
    let notes = [
        note("as a title or a second header", &rows),
        note("as totals", &totals),
        note("as remarks", &remarks),
    ];
    Ok(Table {
        header,
        rows: body,
        notes: notes.into_iter().flatten().collect(),
    })
}

/// A table whose first row is data, or a header that we do not know. A person must choose its column.
fn without_known_header(mut rows: Vec<Row>) -> Result<Table> {
    let has_data = |row: &Row| {
        row.iter()
            .any(|cell| cells::is_surely_name(cell) || cells::is_number(cell))
    };
    if has_data(&rows[0]) || !rows.iter().any(has_data) {
        let width = rows.iter().map(Vec::len).max().unwrap_or_default();
        rows.insert(0, (1..=width).map(|number| number.to_string()).collect());
    }
    below_header(rows, 0)
}

/// Whether all these words are hosts. Otherwise they are the columns of a table, or some line is a title.
fn is_list(lines: &[Row]) -> bool {
    let words = Vec::from_iter(lines.iter().flatten());
    let addresses = words.iter().filter(|word| cells::is_address(word)).count();
    match lines {
        _ if lines.iter().all(|line| line.len() <= 1) => true,
        [line] => line.iter().all(|word| cells::is_name(word)),
        _ => {
            let mut shared = lines.iter().filter(|line| line.len() > 1).flatten();
            shared.all(|word| cells::is_surely_name(word))
                && [0, words.len()].contains(&addresses)
                && BTreeSet::from_iter(&words).len() == words.len()
        }
    }
}

/// Whether a line is a comment, Excel's `sep=;`, the rule below a header, or a row of empty cells.
fn is_filler(line: &str) -> bool {
    let line = line.trim();
    let is_rule = |c: char| "-=+|:,; \t".contains(c) || ('─'..='╿').contains(&c);
    ["#", "//", "```", "sep="]
        .iter()
        .any(|start| line.starts_with(start))
        || line.chars().all(is_rule)
}

/// Whether a line introduces a list, as `hosts (2):` does in the output of `ansible --list-hosts`.
fn is_label(line: &str) -> bool {
    let line = without_comment(line);
    line.strip_suffix(':')
        .is_some_and(|label| !cells::is_surely_name(label) && !cells::is_address(line))
}

fn without_comment(line: &str) -> &str {
    line.split('#').next().unwrap_or_default().trim()
}

fn unquote(word: &str) -> &str {
    word.trim_matches(['"', '\'', '`'])
}

fn list_words(line: &str) -> Row {
    let words = without_comment(line).split(|c: char| c.is_whitespace() || ",;".contains(c));
    let words = words
        .map(unquote)
        .filter(|word| !["", "-", "*", "•"].contains(word));
    words.map(str::to_owned).collect()
}

/// The number of different cells that have a value.
fn filled(row: &Row) -> usize {
    BTreeSet::from_iter(row.iter().filter(|cell| !cell.is_empty())).len()
}

/// A word of aligned text.
struct Word {
    /// The number of characters before it.
    start: usize,
    text: String,
}

impl Word {
    fn end(&self) -> usize {
        self.start + self.text.chars().count()
    }
}

fn words(line: &str) -> Vec<Word> {
    let mut words = Vec::<Word>::new();
    for (at, c) in line.chars().enumerate().filter(|(_, c)| !c.is_whitespace()) {
        match words.last_mut().filter(|word| word.end() == at) {
            Some(word) => word.text.push(c),
            None => words.push(Word {
                start: at,
                text: c.to_string(),
            }),
        }
    }
    words
}

/// Like [`words`], but `Host Name` is one header.
fn header_words(line: &str) -> Vec<Word> {
    let mut headers = Vec::<Word>::new();
    for word in words(line) {
        let goes_on = |last: &&mut Word| {
            last.end() + 1 == word.start && columns::is_known(&format!("{}{}", last.text, word.text))
        };
        match headers.last_mut().filter(goes_on) {
            Some(last) => last.text += &format!(" {}", word.text),
            None => headers.push(word),
        }
    }
    headers
}

fn texts(words: &[Word]) -> Row {
    words.iter().map(|word| word.text.clone()).collect()
}

/// The cells of a line. If one is empty or has blanks, each word belongs to the header above it.
fn aligned_cells(line: &str, header: &[Word]) -> Row {
    let words = words(line);
    if words.len() == header.len() {
        return texts(&words);
    }
    let mut row = vec![String::new(); header.len()];
    for word in words {
        let above = header
            .iter()
            .position(|column| column.start < word.end() && word.start < column.end());
        let before = header.iter().rposition(|column| column.start <= word.start);
        let cell = &mut row[above.or(before).unwrap_or(0)];
        *cell = format!("{cell} {}", word.text).trim().to_owned();
    }
    row
}
