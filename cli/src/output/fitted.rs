//! Tables with one line for each row.
//!
//! A table that is too wide loses its empty columns, then its extra ones, then the ends of its longest cells. If that is
//! not enough, it loses further columns, and a note names them.

use clap::builder::styling::{AnsiColor, Style};
use unicode_width::UnicodeWidthStr;

use super::{
    clean,
    column::{Column, Kind},
};

const GAP: &str = "  ";
/// Text is not cut to less than this.
const TEXT_WIDTH_MIN: usize = 10;
/// An extra column does not cut other text to less than this.
const TEXT_WIDTH_AMPLE: usize = 60;

/// Where a table is shown.
#[derive(Clone, Copy, Debug)]
pub struct Screen {
    /// None: nothing is shortened.
    pub width: Option<usize>,
    pub now_ms: u64,
    pub has_colour: bool,
}

/// A column with its cells. The first cell is the header.
struct Filled<'a> {
    column: Column<'a>,
    cells: Vec<String>,
    width: usize,
}

pub fn table(columns: &[Column<'_>], rows: &[Vec<String>], screen: Screen) -> String {
    let fill = |at| Filled::new(columns[at], rows, at, screen);
    let mut shown: Vec<Filled<'_>> = (0..columns.len()).map(fill).collect();
    let dropped = screen
        .width
        .map(|width| fit(&mut shown, width))
        .unwrap_or_default();
    let mut text = String::new();
    for row in 0..=rows.len() {
        let cells = shown.iter().map(|filled| filled.cell(row, screen.has_colour));
        text += cells.collect::<Vec<_>>().join(GAP).trim_end();
        text.push('\n');
    }
    if !dropped.is_empty() {
        text += &format!("(`-o wide` also shows: {})\n", clean(&dropped.join(", ")));
    }
    text
}

/// Makes the columns fit. Returns the names of those that had to go although they are neither empty nor extra.
fn fit<'a>(shown: &mut Vec<Filled<'a>>, width: usize) -> Vec<&'a str> {
    let needed = |shown: &[Filled<'_>], of: fn(&Filled<'_>) -> usize| {
        shown
            .iter()
            .map(|filled| of(filled) + GAP.len())
            .sum::<usize>()
            .saturating_sub(GAP.len())
    };
    if needed(shown, |filled| filled.width) > width && !shown.iter().all(Filled::is_empty) {
        shown.retain(|filled| !filled.is_empty());
    }
    while needed(shown, |filled| filled.width_within(TEXT_WIDTH_AMPLE)) > width
        && let Some(at) = shown.iter().rposition(|filled| filled.column.is_extra)
    {
        shown.remove(at);
    }
    let mut dropped = Vec::new();
    // The first column says which row it is, and the last one usually what happened. Of the others, text goes first.
    while needed(shown, |filled| filled.width_within(TEXT_WIDTH_MIN)) > width && shown.len() > 1 {
        let between = 1..shown.len() - 1;
        let text = between.clone().rfind(|at| shown[*at].column.kind == Kind::Text);
        let at = text.or(between.max()).unwrap_or(1);
        dropped.insert(0, shown.remove(at).column.name);
    }
    // No cell needs more than the whole line, and the loop below takes one step for each character.
    for filled in shown.iter_mut() {
        filled.width = filled.width_within(width);
    }
    while needed(shown, |filled| filled.width) > width {
        let can_shrink = shown
            .iter_mut()
            .filter(|filled| filled.width > filled.width_within(TEXT_WIDTH_MIN));
        match can_shrink.max_by_key(|filled| filled.cut_rank()) {
            Some(widest) => widest.width -= 1,
            None => break,
        }
    }
    dropped
}

impl<'a> Filled<'a> {
    fn new(column: Column<'a>, rows: &[Vec<String>], at: usize, screen: Screen) -> Filled<'a> {
        let cells = rows.iter().map(|row| {
            let cell = row.get(at).map_or("", String::as_str);
            match screen.width {
                Some(_) => clean(&column.shorten(cell, screen.now_ms)),
                None => clean(cell),
            }
        });
        let cells: Vec<String> = [clean(&column.name.to_uppercase())]
            .into_iter()
            .chain(cells)
            .collect();
        let width = cells.iter().map(|cell| cell.width()).max().unwrap_or(0);
        Filled { column, cells, width }
    }

    fn is_empty(&self) -> bool {
        self.cells[1..].iter().all(String::is_empty)
    }

    /// The width if cells that may be cut get at most `limit`. The header is never cut.
    fn width_within(&self, limit: usize) -> usize {
        match self.column.kind {
            Kind::Text | Kind::Status => self.width.min(limit.max(self.cells[0].width())),
            Kind::Name | Kind::Id | Kind::Hash | Kind::Time => self.width,
        }
    }

    /// The column with the highest rank is cut next.
    fn cut_rank(&self) -> (bool, usize) {
        (self.column.kind == Kind::Text, self.width)
    }

    /// A cell, cut or padded to the column's width.
    fn cell(&self, row: usize, has_colour: bool) -> String {
        let whole = &self.cells[row];
        let text = cut(whole, self.width);
        let padding = " ".repeat(self.width.saturating_sub(text.width()));
        let style = match (has_colour, row, self.column.kind) {
            (true, 0, _) => Style::new().bold(),
            (true, _, Kind::Status) => status_style(whole),
            _ => Style::new(),
        };
        format!("{style}{text}{style:#}{padding}")
    }
}

fn cut(text: &str, width: usize) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let ends = text.char_indices().map(|(end, _)| end);
    let end = ends.take_while(|end| text[..*end].width() < width).last();
    format!("{}…", &text[..end.unwrap_or(0)])
}

/// The gravest word decides. A state with a remark is never green.
fn status_style(status: &str) -> Style {
    let has = |words: &[&str]| words.iter().any(|word| status.contains(word));
    let colour = match status {
        "" | "closed" | "skipped" => None,
        "succeeded" | "online" | "approved" | "answered" | "armed" | "following" | "leader" | "follower" => {
            Some(AnsiColor::Green)
        }
        _ if has(&[
            "fail",
            "unknown",
            "denied",
            "revoked",
            "unreachable",
            "incomplete",
            "ISOLATED",
        ]) =>
        {
            Some(AnsiColor::Red)
        }
        _ => Some(AnsiColor::Yellow),
    };
    Style::new().fg_color(colour.map(Into::into))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::column::{id, name, status, text, time};

    const RUN: &str = "0193a5c4-7e1b-7cc1-b0a4-0242ac120002";

    fn screen(width: Option<usize>) -> Screen {
        Screen {
            width,
            now_ms: 1_700_000_300_000,
            has_colour: false,
        }
    }

    fn runs(screen: Screen) -> String {
        let columns = [
            id("id"),
            status("status"),
            text("by").extra(),
            time("at"),
            text("alarm"),
            text("reason"),
        ];
        let row = [
            RUN,
            "failed",
            "responder",
            "2023-11-14T22:13:20Z",
            "",
            "the host did not answer",
        ];
        table(&columns, &[row.map(str::to_owned).to_vec()], screen)
    }

    #[test]
    fn table_gives_up_the_least_important_first() {
        for (width, expected) in [
            (
                80,
                "ID        STATUS  BY         AT      ALARM  REASON\nac120002  failed  responder  5m ago         the host did not answer\n",
            ),
            (
                60,
                "ID        STATUS  BY         AT      REASON\nac120002  failed  responder  5m ago  the host did not answer\n",
            ),
            (
                40,
                "ID        STATUS  AT      REASON\nac120002  failed  5m ago  the host did …\n",
            ),
            (
                30,
                "ID        STATUS  REASON\nac120002  failed  the host di…\n(`-o wide` also shows: at)\n",
            ),
        ] {
            assert_eq!(runs(screen(Some(width))), expected);
        }
    }

    #[test]
    fn table_without_a_width_is_whole() {
        let whole =
            format!("{RUN}  failed  responder  2023-11-14T22:13:20Z         the host did not answer\n");
        assert!(runs(screen(None)).ends_with(&whole));
    }

    #[test]
    fn table_fits_any_width_and_keeps_names_and_values() {
        let columns = [name("host"), text("value"), text("path")];
        let row = ["a-host-with-a-long-name", RUN, &"漢字\u{1b}".repeat(500)].map(str::to_owned);
        for width in 25..200 {
            let text = table(&columns, &[row.to_vec()], screen(Some(width)));
            let line = text.lines().nth(1).unwrap();
            assert!(
                line.width() <= width && line.starts_with(&row[0]),
                "{width}: {line}"
            );
            assert!(
                !text.contains('\u{1b}') && (width < 110 || line.contains(RUN)),
                "{line}"
            );
        }
    }

    #[test]
    fn table_colours_headers_and_states() {
        let text = runs(Screen {
            has_colour: true,
            ..screen(Some(80))
        });
        assert!(
            text.starts_with("\x1b[1mID\x1b[0m  ") && text.contains("  \x1b[31mfailed\x1b[0m  "),
            "{text:?}"
        );
        assert_ne!(status_style("succeeded, 1 unknown"), status_style("succeeded"));
    }
}
