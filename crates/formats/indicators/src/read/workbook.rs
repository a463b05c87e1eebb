//! The sheets of an Excel workbook (.xlsx), as tables with tabs.
//!
//! `.ods` is read as an OpenDocument text. `calamine` would expand its repeated cells first, and a file of a few hundred
//! bytes then takes gigabytes.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::io::{self, Cursor, Read, Seek, SeekFrom, Write};

use calamine::{Data, DataRef, Reader, SheetType, Xlsx, XlsxError, XlsxFormulaMetadata};
use zip::result::ZipResult;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use super::Part;
use super::archive::Budget;
use super::cells::write_row;
use crate::ReadError;
use crate::collector::Collector;

const SHEETS_MAX: usize = 10_000;
/// The file that tells where the workbook is in the archive.
const ROOT: (&str, &str) = (
    "_rels/.rels",
    r#"<Relationships><Relationship Type="/relationships/officeDocument" Target="xl/workbook.xml"/></Relationships>"#,
);

/// All sheets, also hidden ones.
pub(super) fn sheets(
    files: &[Part],
    budget: &mut Budget,
    out: &mut Collector<'_>,
) -> Result<Vec<Part>, ReadError> {
    let archive = repack(files).map_err(damaged)?;
    let mut workbook = Xlsx::new(Metered(archive, Budget::new())).map_err(damaged)?;
    let listed = workbook.sheets_metadata().to_vec();
    if listed.len() > SHEETS_MAX {
        return Err(ReadError::Format("a workbook with too many sheets", "split it"));
    }
    let (mut sheets, mut names) = (Vec::new(), BTreeSet::new());
    for sheet in &listed {
        if !names.insert(&sheet.name) {
            return Err(damaged("two sheets have the same name"));
        }
        if !matches!(sheet.typ, SheetType::ChartSheet | SheetType::DialogSheet) {
            let cells = cells(&mut workbook, &sheet.name, out).map_err(damaged)?;
            sheets.push((format!("sheet {}", sheet.name), table(&cells, budget)?.into()));
        }
    }
    if sheets.is_empty() {
        return Err(damaged("it has no sheet"));
    }
    Ok(sheets)
}

fn damaged(cause: impl ToString) -> ReadError {
    ReadError::Damaged("workbook", cause.to_string())
}

/// The workbook without compression, so that `calamine` unpacks nothing. Styles and the theme stay out: `calamine`
/// copies a font for each of its uses, without a bound.
fn repack(files: &[Part]) -> ZipResult<Cursor<Vec<u8>>> {
    let options = SimpleFileOptions::DEFAULT.compression_method(CompressionMethod::Stored);
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    zip.start_file(ROOT.0, options)?;
    zip.write_all(ROOT.1.as_bytes())?;
    for (name, content) in files {
        let lower = name.to_lowercase();
        if lower.starts_with("xl/")
            && (lower.ends_with(".xml") || lower.ends_with(".rels"))
            && !lower.ends_with("styles.xml")
            && !lower.ends_with("theme1.xml")
        {
            zip.start_file(name, options)?;
            zip.write_all(values::text::decode_lossy(content).as_bytes())?;
        }
    }
    zip.finish()
}

/// Bounds all that is read from an archive, because many sheets may name one large file.
struct Metered(Cursor<Vec<u8>>, Budget);

impl Read for Metered {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.0.read(buffer)?;
        self.1.spend(length).map_err(io::Error::other)?;
        Ok(length)
    }
}

impl Seek for Metered {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.0.seek(position)
    }
}

/// Rows and columns count from 0.
struct Cell<'a> {
    row: usize,
    column: usize,
    text: Cow<'a, str>,
}

/// The cells that have a value. They are read one by one, because a range has room for all the empty cells too.
fn cells<'a>(
    workbook: &'a mut Xlsx<Metered>,
    sheet: &str,
    out: &mut Collector<'_>,
) -> Result<Vec<Cell<'a>>, XlsxError> {
    use XlsxFormulaMetadata::{Normal, Shared};
    let (mut reader, mut cells) = (workbook.worksheet_cells_reader(sheet)?, Vec::new());
    while let Some(cell) = reader.next_cell_with_formula_metadata()? {
        let (row, column) = (cell.pos.0 as usize, cell.pos.1 as usize);
        let text: Cow<'_, str> = match (cell.value, cell.formula) {
            (DataRef::Empty, Some(Normal { formula } | Shared { formula, .. })) if !formula.is_empty() => {
                out.mark_unread(
                    &format_args!("sheet {sheet}, line {}", row + 1),
                    formula.trim_matches('"'),
                    "a formula without a result; open the workbook and save it again",
                );
                formula.into()
            }
            (DataRef::SharedString(text), _) => text.into(),
            // Written out, a number that has lost digits could pass for a hash.
            (DataRef::Float(number), _) if number.abs() >= 1e15 => format!("{number:E}").into(),
            (value, _) => Data::from(value).to_string().into(),
        };
        if !text.is_empty() {
            cells.push(Cell { row, column, text });
        }
    }
    Ok(cells)
}

fn table(cells: &[Cell<'_>], budget: &mut Budget) -> Result<String, ReadError> {
    let width = cells.iter().map(|cell| cell.column + 1).max().unwrap_or(0);
    let (mut table, mut next_row) = (String::new(), 0);
    for cells in cells.chunk_by(|a, b| a.row == b.row && a.column < b.column) {
        // Empty rows are kept, so that messages have the numbers that Excel shows.
        for _ in next_row..cells[0].row {
            write_row(&[""], &mut table, budget)?;
        }
        next_row = cells[0].row + 1;
        let mut row = vec![""; width];
        for cell in cells {
            row[cell.column] = &cell.text;
        }
        write_row(&row, &mut table, budget)?;
    }
    Ok(table)
}
