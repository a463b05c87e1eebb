//! Reads lists of indicators, and says what was read.

use std::collections::{BTreeMap, BTreeSet};

use client::{Result, words::plural};
use indicators::{LeftOut, List, Report};
use serde_json::Value;

use crate::{bare_invalid, invalid};

/// The summary names this many entries that were left out, and this many unread ones.
const LEFT_OUT_SHOWN_MAX: usize = 10;
const UNREAD_SHOWN_MAX: usize = 20;

client::view! {
    /// What was read from one file.
    pub struct Summary(report: &Report, file: &str) {
        file: String = file.to_owned(), format: &'static str,
        /// A number for each kind.
        counts: Value = report.counts.iter().map(|(kind, count)| (kind.name(), *count)).collect(),
        duplicates: usize, refanged: usize, comments: usize,
        left_out: Vec<Entry>, unread: Vec<Entry>, unread_total: usize, left_out_total: usize,
        private: usize,
        ignored_columns: BTreeSet<String> = report.ignored_columns.clone(),
        notes: BTreeMap<&'static str, usize> = report.notes.clone(),
    }

    pub struct Entry(entry: &LeftOut) { place: String, text: String, reason: String }
}

/// Adds the content of a file to the list, and its summary to `notes`.
///
/// # Errors
/// The content cannot be read, or has no indicator.
pub fn add(
    list: &mut List,
    name: &str,
    content: &[u8],
    columns: &[String],
    notes: &mut Vec<String>,
) -> Result<Summary> {
    if content.trim_ascii().is_empty() {
        return Err(invalid(
            format!("{name} is empty"),
            "check the export or the download",
        ));
    }
    let report = list
        .read_with(content, columns, |file| {
            mail::parts(file).map_err(|error| error.to_string())
        })
        .map_err(|error| bare_invalid(format!("cannot use {name}: {error}")))?;
    notes.extend(summary(name, &report));
    if report.counts.is_empty() && report.duplicates == 0 {
        return Err(invalid(
            format!("{name} has no indicator that can be searched for"),
            "write one on each line, or name the column: `hunt FILE --column NAME`, `--input NAME=@FILE#COLUMN`",
        ));
    }
    Ok(Summary::new(&report, name))
}

fn summary(name: &str, report: &Report) -> Vec<String> {
    let total: usize = report.counts.values().sum();
    let kinds: Vec<_> = report
        .counts
        .iter()
        .map(|(kind, count)| format!("{count} {}", kind.name()))
        .collect();
    let heading = format!(
        "Read {} from {name} ({}): {}",
        plural(total as u32, "indicator"),
        report.format,
        kinds.join(", ")
    );
    let mut lines = vec![
        heading.trim_end_matches(": ").to_owned(),
        format!(
            "  {}, {} refanged, {}, {} left out",
            plural(report.duplicates as u32, "duplicate"),
            report.refanged,
            plural(report.comments as u32, "comment"),
            report.left_out_total
        ),
    ];
    lines.extend(first_entries(
        "left out",
        &report.left_out,
        report.left_out_total,
        LEFT_OUT_SHOWN_MAX,
    ));
    if !report.ignored_columns.is_empty() {
        let columns: Vec<_> = report.ignored_columns.iter().map(String::as_str).collect();
        lines.push(format!("  columns not read: {}", columns.join(", ")));
    }
    lines.extend(
        report
            .notes
            .iter()
            .map(|(note, times)| format!("  note ({times}x): {note}")),
    );
    if let Some(first) = &report.first_private {
        lines.push(format!(
            "warning: {name} has {} with private addresses, such as {first}; your own hosts may have them",
            plural(report.private as u32, "value")
        ));
    }
    if report.unread_total > 0 {
        lines.push(format!(
            "warning: {name} has {} that will not be searched for",
            plural(report.unread_total as u32, "possible indicator")
        ));
        lines.extend(first_entries(
            "unread",
            &report.unread,
            report.unread_total,
            UNREAD_SHOWN_MAX,
        ));
    }
    lines
}

fn first_entries(label: &str, entries: &[LeftOut], total: usize, shown_max: usize) -> Vec<String> {
    let shown = entries.iter().take(shown_max);
    let mut lines: Vec<_> = shown
        .map(|entry| format!("  {label}, {}: `{}`: {}", entry.place, entry.text, entry.reason))
        .collect();
    if total > shown_max {
        lines.push(format!(
            "  and {} more: see `cordon hunt FILE --dry-run -o json`",
            total - shown_max
        ));
    }
    lines
}
