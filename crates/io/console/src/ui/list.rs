//! Long lists and long texts, cut to the size of a page.

use maud::{Markup, html};

use super::{ROWS, paging};
use crate::{error::Result, params::Params};

/// The field of a query that says how many rows come before this page.
pub const SKIP: &str = "skip";
/// The field of a query that asks for Cordon's internal rows too.
pub const INTERNAL: &str = "internal";
/// The most pages of the cluster that are read to fill one page.
const CALLS_MAX: usize = 10;

/// The rows of the page that the query asks for, and the links to other pages.
pub fn window<'a, T>(rows: &'a [T], path: &str, query: &Params) -> Result<(&'a [T], Markup)> {
    let (range, links) = window_of(rows.len(), path, query)?;
    Ok((&rows[range], links))
}

/// As [`window`], for so many rows that are not in a slice.
pub fn window_of(count: usize, path: &str, query: &Params) -> Result<(std::ops::Range<usize>, Markup)> {
    let start = query.number::<usize>(SKIP)?.min(count);
    let end = count.min(start + ROWS as usize);
    let first = (start > 0).then(|| query.link(path, SKIP, ""));
    let next = (end < count).then(|| query.link(path, SKIP, &end.to_string()));
    let links = html! {
        @if first.is_some() || next.is_some() {
            div.window {
                span.muted { (end.min(start + 1)) " to " (end) " of " (count) }
                (paging(first, next))
            }
        }
    };
    Ok((start..end, links))
}

/// The links of a list that goes on after the value `next` of the field `cursor`. Empty: this is its last page.
pub fn cursor(path: &str, query: &Params, cursor: &str, next: &str) -> Markup {
    paging(
        query.has(cursor).then(|| query.link(path, cursor, "")),
        (!next.is_empty()).then(|| query.link(path, cursor, next)),
    )
}

/// Up to `limit` rows that are not internal, from a list that the cluster sends page by page. `fetch` takes a cursor. It
/// returns rows, each with the cursor after it, and whether more follow. The cursor of the result is empty at the end.
pub async fn without_internal<T, F>(
    mut cursor: String,
    limit: u32,
    is_internal: impl Fn(&T) -> bool,
    fetch: impl Fn(String) -> F,
) -> Result<(Vec<T>, String)>
where
    F: Future<Output = Result<(Vec<(T, String)>, bool)>>,
{
    let mut kept = Vec::new();
    for _ in 0..CALLS_MAX {
        let (rows, has_more) = fetch(cursor.clone()).await?;
        for (row, after) in rows {
            if kept.len() == limit as usize {
                return Ok((kept, cursor));
            }
            cursor = after;
            kept.extend((!is_internal(&row)).then_some(row));
        }
        if !has_more {
            return Ok((kept, String::new()));
        }
        if kept.len() == limit as usize {
            break;
        }
    }
    Ok((kept, cursor))
}

/// Foreign text of any length, in one line of at most `chars_max` characters.
pub fn short(text: &str, chars_max: usize) -> String {
    values::shorten(
        &values::escape::visible(values::first_chars(text, chars_max + 1)),
        chars_max,
    )
    .into_owned()
}

/// Links to the first hosts of `total`, for a cell.
pub fn few_hosts<'a>(ids: impl IntoIterator<Item = &'a str>, total: usize) -> Markup {
    const SHOWN: usize = 3;
    let shown: Vec<&str> = ids.into_iter().take(SHOWN).collect();
    html! {
        (super::hosts(&shown))
        @if total > shown.len() { span.muted.nowrap { " and " (total - shown.len()) " more" } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn pages_without_internal_rows_lose_and_repeat_nothing() {
        let fetch = |from: String| async move {
            let from: u32 = from.parse().unwrap_or(0);
            let rows = (from..100.min(from + 4)).map(|row| (row, (row + 1).to_string()));
            Ok((rows.collect(), from + 4 < 100))
        };
        let (mut pages, mut cursor) = (Vec::new(), String::new());
        while pages.is_empty() || !cursor.is_empty() {
            let rows;
            (rows, cursor) = without_internal(cursor, 2, |row| (3..99).contains(row), fetch)
                .await
                .unwrap();
            pages.push(rows);
        }
        assert_eq!(pages, [vec![0, 1], vec![2], vec![], vec![99]]);
    }

    #[test]
    fn window_keeps_the_filter_and_survives_a_skip_beyond_the_end() {
        let rows = Vec::from_iter(0..120);
        let page = |query: &str| window(&rows, "list", &Params::parse(query.as_bytes())).unwrap();
        let (shown, links) = page("q=a&skip=50");
        assert_eq!((shown[0], shown.len()), (50, 50));
        assert!(links.0.contains("list?q=a&amp;skip=100"), "{}", links.0);
        assert!(!page("skip=100").1.0.contains("Next"));
        assert!(page("skip=18446744073709551615").0.is_empty());
    }
}
