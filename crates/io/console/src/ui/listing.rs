//! Searches and sorts a list across all its pages.

use std::cmp::Ordering;

use maud::{Markup, html};

use super::{ROWS, form, warnings, window};
use crate::{error::Result, params::Params};

/// The most rows that are read from the cluster to search or sort them.
pub const ARRANGED_ROWS_MAX: usize = 10_000;
const ROWS_PER_CALL: u32 = 500;
/// The query's field with the words to find.
pub const SEARCH: &str = "q";
/// The query's field with the order.
pub const SORT: &str = "sort";

/// An order, with its words.
pub type Order<T> = (&'static str, fn(&T, &T) -> Ordering);

/// What a search finds, in words, and the text of a row in which it looks.
pub type Search<T> = (&'static str, fn(&T) -> String);

/// How the rows of one list are searched and sorted.
pub struct Listing<'a, T> {
    pub path: &'a str,
    /// None: the cluster searches this list.
    pub text: Option<Search<T>>,
    /// The words for the order in which the rows come.
    pub usual: &'static str,
    pub orders: &'a [Order<T>],
}

/// Whether the query searches or sorts. Such a page reads the whole list, so it should not be live.
pub fn is_arranged(query: &Params) -> bool {
    query.has(SEARCH) || query.has(SORT)
}

/// Whether the text has every word of the query's search, in upper or lower case.
pub fn fits(text: &str, query: &Params) -> bool {
    has_words(text, query.text(SEARCH))
}

pub fn has_words(text: &str, words: &str) -> bool {
    let (text, words) = (text.to_lowercase(), words.to_lowercase());
    words.split_whitespace().all(|word| text.contains(word))
}

/// The warning for a list that is too long to be arranged as a whole.
pub fn only_first(rows: usize) -> String {
    format!("only the first {rows} rows were searched and sorted: narrow the list, or use the command below")
}

impl<T> Listing<'_, T> {
    /// The fields for a [`form::filter`].
    pub fn controls(&self, query: &Params) -> Markup {
        let mut options = vec![("", self.usual)];
        options.extend(self.orders.iter().map(|(words, _)| (*words, *words)));
        html! {
            @if let Some((what, _)) = self.text {
                div.grow { (form::search(&format!("Search for {what}"), SEARCH, query.text(SEARCH))) }
            }
            (form::select("Sort by", SORT, query.text(SORT), &options))
        }
    }

    /// A form of only these fields. It keeps the query's field `tab`.
    pub fn form(&self, query: &Params, tab: &str) -> Markup {
        let fields =
            html! { @if query.has(tab) { (form::hidden(tab, query.text(tab))) } (self.controls(query)) };
        form::filter(self.path, "Show", fields)
    }

    /// What stands in place of the table if there are no rows: `usual`, unless a search found nothing.
    pub fn empty(&self, query: &Params, usual: Markup) -> Markup {
        match query.has(SEARCH) {
            true => super::empty(
                "Nothing fits",
                html! { "Search for less, or " a href=(query.link(self.path, SEARCH, "")) { "show all" } "." },
            ),
            false => usual,
        }
    }

    /// Keeps the rows that the query searches for, in its order.
    pub fn apply(&self, rows: &mut Vec<T>, query: &Params) {
        if let Some((_, text)) = self.text.filter(|_| query.has(SEARCH)) {
            rows.retain(|row| fits(&text(row), query));
        }
        if let Some((_, order)) = self.orders.iter().find(|(words, _)| *words == query.text(SORT)) {
            rows.sort_by(order);
        }
    }

    /// The form, the page of these rows as `draw` shows it, and the links. The form keeps the query's `view`.
    pub fn show(&self, rows: Vec<T>, query: &Params, draw: impl Fn(&[T]) -> Markup) -> Result<Markup> {
        if rows.is_empty() {
            return Ok(draw(&rows));
        }
        let (shown, links) = self.arrange(rows, query)?;
        Ok(html! {
            (self.form(query, "view"))
            @if shown.is_empty() { (self.empty(query, html! {})) } @else { (draw(&shown)) }
            (links)
        })
    }

    /// The page of these rows that the query asks for, and the links to other pages.
    pub fn arrange(&self, mut rows: Vec<T>, query: &Params) -> Result<(Vec<T>, Markup)> {
        self.apply(&mut rows, query);
        let links = window(&rows, self.path, query)?.1;
        Ok((
            rows.into_iter()
                .skip(query.number(super::SKIP)?)
                .take(ROWS as usize)
                .collect(),
            links,
        ))
    }

    /// The same for a list that the cluster sends page by page. `fetch` takes a value of the query's field `cursor`
    /// and a limit. It returns the rows and the next value, which is empty at the end.
    pub async fn read<F>(
        &self,
        query: &Params,
        cursor: &str,
        fetch: impl Fn(String, u32) -> F,
    ) -> Result<(Vec<T>, Markup)>
    where
        F: Future<Output = Result<(Vec<T>, String)>>,
    {
        if !is_arranged(query) {
            let (rows, next) = fetch(query.text(cursor).to_owned(), ROWS).await?;
            return Ok((rows, super::cursor(self.path, query, cursor, &next)));
        }
        let (mut rows, mut next) = fetch(String::new(), ROWS_PER_CALL).await?;
        while !next.is_empty() && rows.len() < ARRANGED_ROWS_MAX {
            let (more, after) = fetch(next.clone(), ROWS_PER_CALL).await?;
            if after == next {
                break;
            }
            rows.extend(more);
            next = after;
        }
        let gap = (!next.is_empty()).then(|| only_first(rows.len()));
        let (rows, links) = self.arrange(rows, query)?;
        Ok((rows, html! { (warnings(gap.as_slice())) (links) }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NUMBERS: Listing<'_, u32> = Listing {
        path: "numbers",
        text: Some(("number", |number| format!("Number {number}"))),
        usual: "Smallest",
        orders: &[("Largest", |a, b| b.cmp(a))],
    };

    async fn read(total: u32, query: &str) -> (Vec<u32>, String) {
        let fetch = |from: String, limit| async move {
            let from: u32 = from.parse().unwrap_or(0);
            let end = total.min(from + limit);
            Ok((
                Vec::from_iter(from..end),
                if end < total {
                    end.to_string()
                } else {
                    String::new()
                },
            ))
        };
        let (rows, links) = NUMBERS
            .read(&Params::parse(query.as_bytes()), "from", fetch)
            .await
            .unwrap();
        (rows, links.0)
    }

    #[tokio::test]
    async fn listing_searches_and_sorts_beyond_the_first_page() {
        assert_eq!(
            read(2_000, "q=777+NUMBER&sort=Largest").await,
            (vec![1_777, 777], String::new())
        );
        assert_eq!(read(2_000, "sort=Largest&skip=50").await.0[0], 1_949);
        assert!(read(2_000, "from=50").await.1.contains("numbers?from=100"));
    }

    #[tokio::test]
    async fn listing_says_what_it_has_not_searched() {
        let (rows, links) = read(20_000, "q=19999").await;
        assert!(
            rows.is_empty() && links.contains("Only the first 10000 rows"),
            "{links}"
        );
    }
}
