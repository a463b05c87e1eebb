//! The sections of a report, and the table that each one is.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::SECTION_BYTES_MAX;

/// A section of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Section {
    Summary,
    OpenItems,
    Trigger,
    Score,
    Decision,
    Findings,
    Changes,
    Approvals,
    Actions,
    Undo,
    Hosts,
    Offered,
    Observables,
    Evidence,
    Tasks,
    Timeline,
    Metrics,
}

impl Section {
    #[rustfmt::skip]
    pub(crate) const ALL: [Section; 17] = [
        Self::Summary, Self::OpenItems, Self::Trigger, Self::Score, Self::Decision, Self::Findings, Self::Changes,
        Self::Approvals, Self::Actions, Self::Undo, Self::Hosts, Self::Offered, Self::Observables, Self::Evidence,
        Self::Tasks, Self::Timeline, Self::Metrics,
    ];

    /// The sections that mean something for a run without an incident.
    #[rustfmt::skip]
    pub const OF_RUN: [Section; 12] = [
        Self::OpenItems, Self::Trigger, Self::Score, Self::Decision, Self::Findings, Self::Changes, Self::Approvals,
        Self::Actions, Self::Undo, Self::Hosts, Self::Evidence, Self::Timeline,
    ];

    pub(crate) fn title(self) -> &'static str {
        match self {
            Section::Summary => "Summary",
            Section::OpenItems => "What failed or is open",
            Section::Trigger => "Runs and their triggers",
            Section::Score => "What raised or lowered the score",
            Section::Decision => "Decisions",
            Section::Findings => "Findings",
            Section::Changes => "What was contained, removed and restored",
            Section::Offered => "Other runs on its hosts",
            Section::Approvals => "Approvals",
            Section::Actions => "Actions",
            Section::Undo => "Undo",
            Section::Hosts => "Hosts",
            Section::Observables => "Observables",
            Section::Evidence => "Evidence",
            Section::Tasks => "To-dos",
            Section::Timeline => "Step by step",
            Section::Metrics => "Metrics",
        }
    }

    /// Whether the section has one row, which is an object in JSON.
    pub(crate) fn is_single(self) -> bool {
        matches!(self, Section::Summary | Section::Metrics)
    }

    /// Whether each row is shown as a table of its own, with a line for each field.
    pub(crate) fn is_vertical(self) -> bool {
        self.is_single() || matches!(self, Section::Trigger | Section::Approvals)
    }
}

/// JSON objects with the same fields. A field that ends in `at_ms` is a time, and another `_ms` a duration.
#[derive(Debug, Default)]
pub(crate) struct Table {
    pub rows: Vec<Value>,
    /// The number of rows that did not fit.
    pub omitted: usize,
    size_bytes: usize,
}

impl Table {
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.omitted == 0
    }

    pub fn push(&mut self, row: Value) {
        let size_bytes = self.size_bytes + row.to_string().len() + 1;
        if size_bytes > SECTION_BYTES_MAX {
            self.omitted += 1;
        } else {
            self.size_bytes = size_bytes;
            self.rows.push(row);
        }
    }
}
