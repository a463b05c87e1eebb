//! Tables that show everything, such as a plan that a person confirms. Long cells continue on further lines.

use comfy_table::{ColumnConstraint, ContentArrangement, Table, Width, presets};

use super::clean;

/// The gap between two columns.
const GAP: u16 = 2;
/// The indent of a row's continuation lines.
const INDENT: u16 = 4;
/// If the last column can have this width, it is the only one that wraps.
const PROSE_WIDTH_MIN: u16 = 30;
/// Words up to this length are never wrapped, so that ids and hashes can be copied.
const WORD_MAX: usize = 64;

/// Wraps between words, so that ids can be copied. Columns that have no room beside the others stand on a line below them.
pub fn table(columns: &[&str], rows: &[Vec<String>], width: Option<u16>) -> String {
    let header: Vec<String> = columns.iter().map(|column| column.to_uppercase()).collect();
    let rows: Vec<Vec<String>> = rows
        .iter()
        .map(|row| row.iter().map(|cell| clean(cell)).collect())
        .collect();
    let longest_word = |column: usize| {
        let cells = rows.iter().chain([&header]).filter_map(|row| row.get(column));
        let words = cells.flat_map(|cell| cell.split(' '));
        let longest = words.map(|word| word.chars().count()).max().unwrap_or(0);
        longest.min(WORD_MAX) as u16 + GAP
    };
    let widths: Vec<u16> = (0..columns.len()).map(longest_word).collect();
    if let Some(width) = width.filter(|width| widths.iter().sum::<u16>() > *width) {
        return on_several_lines(&header, &rows, &widths, width);
    }
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(&header);
    table.add_rows(&rows);
    for (column, width) in table.column_iter_mut().zip(&widths) {
        column.set_padding((0, GAP));
        column.set_constraint(ColumnConstraint::LowerBoundary(Width::Fixed(*width)));
    }
    // The library would leave a part of the line unused.
    let natural = table.column_max_content_widths();
    let before: usize = natural
        .iter()
        .rev()
        .skip(1)
        .map(|own| usize::from(*own) + usize::from(GAP))
        .sum();
    let rest = width.and_then(|width| width.checked_sub(u16::try_from(before).ok()?));
    if let Some(rest) = rest.filter(|rest| *rest >= PROSE_WIDTH_MIN && widths.last() <= Some(rest)) {
        for (at, column) in table.column_iter_mut().enumerate() {
            column.set_constraint(match at + 1 == columns.len() {
                true => ColumnConstraint::Absolute(Width::Fixed(rest)),
                false => ColumnConstraint::ContentWidth,
            });
        }
    }
    match width {
        Some(width) => table
            .set_width(width)
            .set_content_arrangement(ContentArrangement::Dynamic),
        None => table.set_content_arrangement(ContentArrangement::Disabled),
    };
    let text = table.to_string();
    text.lines()
        .map(|line| format!("{}\n", line.trim_end()))
        .collect()
}

/// A table of which each row takes several lines, with as many columns on each as have room for their longest words.
fn on_several_lines(header: &[String], rows: &[Vec<String>], least: &[u16], width: u16) -> String {
    let mut lines: Vec<std::ops::Range<usize>> = Vec::new();
    for column in 0..least.len() {
        let indent = if lines.len() > 1 { INDENT } else { 0 };
        match lines.last_mut() {
            Some(line) if indent + least[line.start..=column].iter().sum::<u16>() <= width => {
                line.end = column + 1;
            }
            _ => lines.push(column..column + 1),
        }
    }
    let mut text = String::new();
    for row in std::iter::once(&header.to_vec()).chain(rows) {
        for (number, line) in lines.iter().enumerate() {
            let cells = &row[line.start.min(row.len())..line.end.min(row.len())];
            if cells.iter().all(String::is_empty) {
                continue;
            }
            let indent = if number > 0 { INDENT } else { 0 };
            let mut table = Table::new();
            table.load_style(presets::NOTHING);
            table.add_row(cells);
            for (at, column) in table.column_iter_mut().enumerate() {
                column.set_padding((0, GAP));
                // The last column gets the remaining width.
                let own = match line.start + at + 1 == line.end {
                    true => {
                        let before: u16 = least[line.start..line.start + at].iter().sum();
                        (width + GAP).saturating_sub(indent + before)
                    }
                    false => least[line.start + at],
                };
                column.set_constraint(ColumnConstraint::Absolute(Width::Fixed(own)));
            }
            table.set_content_arrangement(ContentArrangement::Dynamic);
            for line in table.to_string().lines() {
                let line = format!("{:indent$}{line}", "", indent = usize::from(indent));
                text.push_str(line.trim_end());
                text.push('\n');
            }
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_wraps_between_words() {
        let id = "0193a5c4-7e1b-7cc1-b0a4-0242ac120002";
        let rows = [vec![
            String::new(),
            id.to_owned(),
            "one two three four five six seven".to_owned(),
        ]];
        let wrapped = table(&["n", "id", "reason"], &rows, Some(60));
        assert_eq!(
            wrapped,
            format!(
                "\
N  ID                                    REASON
   {id}  one two three
{0:41}four five six
{0:41}seven
",
                ""
            )
        );
        let whole = format!("   {id}  one two three four five six seven\n");
        assert!(table(&["n", "id", "reason"], &rows, None).ends_with(&whole));
    }

    #[test]
    fn columns_without_room_stand_below_the_others() {
        let id = "0193a5c4-7e1b-7cc1-b0a4-0242ac120002";
        let row = |reason: &str| ["2", id, "succeeded", reason].map(str::to_owned).to_vec();
        let rows = [row("one two three four five six seven eight"), row("")];
        assert_eq!(
            table(&["n", "id", "status", "reason"], &rows, Some(42)),
            format!(
                "\
N  ID
    STATUS     REASON
2  {id}
    succeeded  one two three four five six
               seven eight
2  {id}
    succeeded
"
            )
        );
    }
}
