//! Long lists and long texts, cut to the size of a page.

use maud::{Markup, html};

use super::{ROWS, paging};
use crate::{error::Result, params::Params};

/// The field of a query that says how many rows come before this page.
pub const SKIP: &str = "skip";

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
