//! The text and the tables of HTML, Word and OpenDocument.

use std::collections::BTreeMap;
use std::mem::take;

use super::Part;
use super::archive::Budget;
use super::cells::write_row;
use super::markup::Token;
use super::suspects::{self, SuspicionLevel};
use crate::ReadError;

/// Elements that end a line.
#[rustfmt::skip]
const BLOCKS: &[&str] = &[
    "article", "blockquote", "br", "button", "caption", "dd", "div", "dt", "figcaption", "h", "h1", "h2",
    "h3", "h4", "h5", "h6", "header", "hr", "li", "line-break", "option", "p", "pre", "section", "summary",
    "title", "ul", "address", "aside", "center", "details", "dl", "fieldset", "figure", "form", "label", "legend",
    "listing", "main", "noscript", "ol", "plaintext", "select", "textarea", "xmp",
];
/// OpenDocument repeats an empty cell to the edge of the sheet.
const SPAN_MAX: usize = 64;

/// Collects the tokens of a document.
#[derive(Default)]
pub(super) struct Document {
    text: String,
    tables: Vec<Part>,
    table: String,
    row: Vec<String>,
    next_column: usize,
    row_number: usize,
    /// For each column, the first row that no cell above reaches into.
    covered_until: BTreeMap<usize, usize>,
    /// Word keeps deleted text and the targets of links in elements.
    is_hidden: bool,
    /// Menus and footers name the publisher's own site and address.
    is_frame: bool,
}

impl Document {
    pub(super) fn add(&mut self, token: Token<'_>, budget: &mut Budget) -> Result<(), ReadError> {
        let (name, attributes) = match token {
            Token::Text(text) => {
                let is_frame = self.is_frame && suspects::find(text, SuspicionLevel::Unmistakable).is_empty();
                if !self.is_hidden && !is_frame {
                    self.target().push_str(text);
                }
                return Ok(());
            }
            Token::Open(name, attributes) => (name, Some(attributes)),
            Token::Close(name) => (name, None),
        };
        match (name.to_ascii_lowercase().as_str(), &attributes) {
            ("deltext" | "instrtext", _) => self.is_hidden = attributes.is_some(),
            ("nav" | "footer", _) => {
                self.is_frame = attributes.is_some();
                self.end_line();
            }
            ("table" | "tbl", _) => self.end_table(budget)?,
            ("tr" | "table-row", _) => self.end_row(budget)?,
            ("td" | "th" | "tc" | "table-cell" | "covered-table-cell", Some(attributes)) => {
                self.begin_cell(attributes);
                budget.spend(SPAN_MAX)?;
            }
            ("tab" | "s" | "code", _) => self.target().push(' '),
            ("nobreakhyphen", None) => self.target().push('-'),
            (name, _) if BLOCKS.contains(&name) => self.end_line(),
            _ => {}
        }
        Ok(())
    }

    /// The running text, then each table.
    pub(super) fn into_parts(mut self, budget: &mut Budget) -> Result<Vec<Part>, ReadError> {
        self.end_table(budget)?;
        self.tables.insert(0, ("text".to_owned(), self.text.into()));
        Ok(self.tables)
    }

    fn target(&mut self) -> &mut String {
        self.row.last_mut().unwrap_or(&mut self.text)
    }

    fn begin_cell(&mut self, attributes: &[(String, String)]) {
        let span = |wanted| {
            let mut attributes = attributes.iter();
            attributes
                .find(|(name, _)| name.rsplit(':').next() == Some(wanted))
                .and_then(|(_, span)| span.parse::<u16>().ok())
                .map_or(1, usize::from)
        };
        while self
            .covered_until
            .get(&self.next_column)
            .is_some_and(|row| *row > self.row_number)
        {
            self.next_column += 1;
        }
        self.covered_until
            .insert(self.next_column, self.row_number + span("rowspan"));
        self.row.resize(self.next_column + 1, String::new());
        self.next_column += span("colspan")
            .max(span("number-columns-repeated"))
            .clamp(1, SPAN_MAX);
    }

    fn end_line(&mut self) {
        let target = self.target();
        if !target.is_empty() && !target.ends_with('\n') {
            target.push('\n');
        }
    }

    fn end_row(&mut self, budget: &mut Budget) -> Result<(), ReadError> {
        self.next_column = 0;
        if !self.row.is_empty() {
            self.row_number += 1;
            write_row(&take(&mut self.row), &mut self.table, budget)?;
        }
        Ok(())
    }

    fn end_table(&mut self, budget: &mut Budget) -> Result<(), ReadError> {
        self.end_row(budget)?;
        self.covered_until.clear();
        self.end_line();
        if !self.table.is_empty() {
            self.tables.push((
                format!("table {}", self.tables.len() + 1),
                take(&mut self.table).into(),
            ));
        }
        Ok(())
    }
}
