//! Lays a report out for people: the first page, the timeline, the tables, and a folded appendix.

use serde_json::Value;

use crate::markup::{Markup, is_blank};
use crate::render::within_limit;
use crate::section::Table;
use crate::{Report, Section, observable_in_words};

/// The lines of one cell in the appendix, and in the tables before it.
const CELL_LINES_MAX: usize = 200;
const OPEN_CELL_LINES_MAX: usize = 8;

/// The style sheet that a report has inline.
pub const STYLE: &str = include_str!("page.css");

/// The page loads and runs nothing.
const HTML_HEAD: &str = concat!(
    r#"<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width">
<style>
"#,
    include_str!("page.css"),
    "</style>\n"
);

/// The order of a whole report. Each section is in it once.
#[rustfmt::skip]
const ORDER: [Section; Section::ALL.len()] = [
    Section::Summary, Section::Timeline, Section::OpenItems, Section::Changes, Section::Approvals, Section::Score,
    Section::Observables, Section::Evidence, Section::Tasks, Section::Metrics, Section::Decision, Section::Findings,
    Section::Actions, Section::Undo, Section::Hosts, Section::Offered, Section::Trigger,
];

/// Fields that are for programs. An expression is no reason for a reader.
const HIDDEN: [(Section, &str); 5] = [
    (Section::Decision, "because"),
    (Section::Score, "fired"),
    (Section::Timeline, "skipped"),
    (Section::Trigger, "event"),
    (Section::Trigger, "group"),
];

impl Report {
    /// Writes these sections in this order, and folds the appendix. Without any, it writes all that have rows.
    pub(crate) fn page(&self, markup: Markup, asked: &[Section]) -> String {
        let (id, title) = (&self.incident.id, markup.text(&self.incident.title));
        let mut page = match markup {
            Markup::Markdown => format!("# {id}: {title}\n"),
            Markup::Html => {
                format!("{HTML_HEAD}<title>{id}: {title}</title>\n<main>\n<h1>{id}: {title}</h1>\n")
            }
        };
        let (mut appendix, mut listed) = (String::new(), 0);
        for &section in if asked.is_empty() { &ORDER[..] } else { asked } {
            match section {
                Section::Summary => {
                    page += &self.brief(markup);
                    listed = self.listed_deeds();
                }
                Section::Timeline => page += &self.timeline(markup, listed),
                // The story says what these raw rows mean. The export has them.
                Section::Findings if asked.is_empty() && self.incident.attack.story.is_some() => continue,
                _ => {}
            }
            let is_folded = self.is_folded(section, asked);
            let lines_max = if is_folded || !asked.is_empty() {
                CELL_LINES_MAX
            } else {
                OPEN_CELL_LINES_MAX
            };
            let body = match self.section(markup, section, lines_max) {
                _ if section == Section::Summary => continue,
                body if !body.is_empty() => body,
                _ if asked.is_empty() => continue,
                _ => markup.paragraph("None recorded."),
            };
            match is_folded {
                true => appendix += &markup.fold(section.title(), &body),
                false => page += &(markup.heading(section.title()) + &body),
            }
            if section == Section::Trigger && !self.events.is_empty() {
                let events = self.table(markup, &self.events, None, CELL_LINES_MAX);
                appendix += &markup.fold("Raw events", &events);
            }
        }
        if !appendix.is_empty() {
            page += &markup.heading("Appendix");
            page += &markup.note("All times are in UTC. A part is printed only if it is unfolded.");
        }
        page + &appendix
            + if matches!(markup, Markup::Html) {
                "</main>\n"
            } else {
                ""
            }
    }

    /// Of the sections that were asked for by name, only the steps behind the drawn timeline are folded.
    fn is_folded(&self, section: Section, asked: &[Section]) -> bool {
        use Section::*;
        let has_story = self.incident.attack.intrusion().is_some();
        match section {
            Timeline => true,
            // The pages of an intrusion have these facts in sentences.
            Approvals | Score | Metrics => asked.is_empty() && has_story,
            Tasks => asked.is_empty() && has_story && self.is_brief_complete(),
            OpenItems => asked.is_empty() && self.is_brief_complete(),
            Changes | Decision | Findings | Actions | Undo | Hosts | Offered | Trigger => asked.is_empty(),
            _ => false,
        }
    }

    fn section(&self, markup: Markup, section: Section, lines_max: usize) -> String {
        self.table(markup, &self.tables[section as usize], Some(section), lines_max)
    }

    /// Empty if it has no rows to show.
    fn table(&self, markup: Markup, table: &Table, section: Option<Section>, lines_max: usize) -> String {
        let shown = Vec::from_iter(table.rows.iter().filter_map(|row| for_people(section, row)));
        let fields = shown
            .first()
            .and_then(Value::as_object)
            .into_iter()
            .flat_map(|row| row.keys());
        let columns: Vec<&String> = fields
            .filter(|name| *name != "run" || self.totals.runs > 1)
            .filter(|name| section.is_none_or(|section| !HIDDEN.contains(&(section, name.as_str()))))
            .filter(|name| shown.iter().any(|row| !is_blank(&row[name])))
            .collect();
        let is_vertical = section.is_some_and(Section::is_vertical);
        let (rows, omitted) = within_limit(&shown, &|row| {
            let cell = |name: &str| markup.cell(name, &row[name], lines_max);
            if !is_vertical {
                return markup.row(&Vec::from_iter(columns.iter().map(|name| cell(name))));
            }
            let filled = columns.iter().filter(|name| !is_blank(&row[name]));
            markup.record(filled.map(|name| [label(name), cell(name)]))
        });
        let mut text = rows.concat();
        if !is_vertical && !rows.is_empty() {
            text = markup.table(&Vec::from_iter(columns.iter().map(|name| label(name))), &text);
        }
        if let omitted @ 1.. = omitted + table.omitted {
            text += &markup.paragraph(&format!("Rows left out for lack of room: {omitted}."));
        }
        text
    }
}

/// None for a skipped step, and for a rule that did not fire. A rule's note stands for its condition.
fn for_people(section: Option<Section>, row: &Value) -> Option<Value> {
    let mut row = row.clone();
    match section {
        Some(Section::Timeline) if row["skipped"] == true => return None,
        Some(Section::Observables) => row["type"] = observable_in_words(row["type"].as_str()?).into(),
        Some(Section::Score) if row["fired"] == false => return None,
        Some(Section::Score) if row["note"].is_string() => row["rule"] = Value::Null,
        _ => {}
    }
    Some(row)
}

fn label(column: &str) -> String {
    match column {
        "at_ms" => "time".to_owned(),
        _ => column.trim_end_matches("_ms").replace('_', " "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_has_every_section_once() {
        let mut sections = ORDER;
        sections.sort_unstable();
        assert_eq!(sections, Section::ALL);
    }
}
