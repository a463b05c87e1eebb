//! Reads the steps of stories that were stored before a step had `kind` and `root`.
//!
//! Such a step has these facts only in its `record`, as `KIND NAME=CELL ...: TEXT`. Nothing else may parse that text.

use super::Step;
use crate::table::timeline::Columns;

/// The row that the step tells, with the cells that decisions need. None: it tells an alert, or a person added it.
pub(super) fn row_of(step: &Step) -> Option<Columns> {
    // The record of an alert is its title, which can be any text.
    if step.source == "the alert" || step.connection.is_some() {
        return None;
    }
    let (cells, text) = step.record.split_once(": ").unwrap_or((&step.record, ""));
    let cell = |name: &str| {
        cells
            .split(' ')
            .find_map(|word| word.strip_prefix(name))
            .map(str::to_owned)
    };
    Some(Columns {
        kind: cells.split(' ').next()?.parse().ok()?,
        target: cell("as="),
        status: cell("status="),
        text: text.to_owned(),
        ..Columns::default()
    })
}
