//! Searches hosts' answers, and sorts them by one of their columns.

use std::cmp::Reverse;

use adhoc::Row;
use maud::{Markup, html};
use serde_json::Value;

use crate::{
    params::Params,
    ui::{self, SEARCH, SORT, form},
};

/// The fields of the form. Each column sorts in both directions.
pub(super) fn controls(columns: &[String], query: &Params) -> Markup {
    let both = |name: &String| {
        [
            (name.clone(), name.clone()),
            (format!("-{name}"), format!("{name}, descending")),
        ]
    };
    let orders = Vec::from_iter(columns.iter().flat_map(both));
    let mut options = vec![("", "Usual order")];
    options.extend(
        orders
            .iter()
            .map(|(value, words)| (value.as_str(), words.as_str())),
    );
    html! {
        (form::search("Search for words", SEARCH, query.text(SEARCH)))
        (form::select("Sort by", SORT, query.text(SORT), &options))
    }
}

/// Numbers sort by their value, and empty cells come last.
pub(super) fn apply<T>(items: &mut Vec<T>, row_of: fn(&T) -> &Row, query: &Params) {
    if query.has(SEARCH) {
        let text = |row: &Row| {
            Vec::from_iter(
                row.iter()
                    .map(|(name, cell)| adhoc::words::cell(name, Some(cell))),
            )
            .join(" ")
        };
        items.retain(|item| ui::fits(&text(row_of(item)), query));
    }
    let cell = |item: &T, name: &str| match row_of(item).get(name).unwrap_or(&Value::Null) {
        Value::Null => None,
        Value::String(text) => Some((None, text.to_lowercase())),
        other => Some((
            other.as_f64().map(|number| number.floor() as i128),
            other.to_string(),
        )),
    };
    let order = query.text(SORT);
    match order.strip_prefix('-') {
        Some(name) => items.sort_by_cached_key(|item| Reverse(cell(item, name))),
        None if order.is_empty() => {}
        None => items.sort_by_cached_key(|item| cell(item, order).ok_or(())),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn numbers_sort_by_value_and_empty_cells_come_last() {
        let sorted = |query: &str| {
            let mut rows = [json!(null), json!(10), json!(9.5), json!(100)]
                .map(|size| Row::from_iter([("size".to_owned(), size)]))
                .to_vec();
            apply(&mut rows, |row| row, &Params::parse(query.as_bytes()));
            json!(Vec::from_iter(rows.iter().map(|row| &row["size"])))
        };
        assert_eq!(sorted("sort=size"), json!([9.5, 10, 100, null]));
        assert_eq!(sorted("sort=-size"), json!([100, 10, 9.5, null]));
        assert_eq!(sorted("q=10&sort=-size"), json!([100, 10]));
        assert_eq!(sorted(""), json!([null, 10, 9.5, 100]));
    }
}
