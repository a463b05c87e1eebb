//! Building blocks for an action's output: problems and bounded lists.
//!
//! An output goes through the replicated log and is limited to 64 KiB. Every list therefore has a count limit and a
//! byte limit, and reports truncation.

use host::{ActionError, ExactPath};
use serde::Serialize;

/// All lists of one output together stay below this; the rest of the 64 KiB is for its other fields.
pub(crate) const LISTS_BYTES_MAX: usize = 56 * 1024;

/// Errors that are listed beside the results, at most this many bytes of them.
pub(crate) const ERRORS_BYTES_MAX: usize = 8 * 1024;

/// A path that could not be examined, with the reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct FileProblem {
    /// The affected path.
    #[serde(flatten)]
    pub path: ExactPath,
    /// `denied`, `symlink`, `not_regular`, `other_mount`, ...
    pub code: &'static str,
}

/// A list with a limit on its count and on its size as JSON.
#[derive(Debug)]
pub struct Listing<T> {
    items: Vec<T>,
    items_max: usize,
    bytes: usize,
    bytes_max: usize,
    truncated: bool,
}

impl FileProblem {
    /// Pairs a path with an error code.
    pub fn new(path: &[u8], code: &'static str) -> Self {
        FileProblem {
            path: ExactPath::new(path),
            code,
        }
    }
}

impl<T: Serialize> Listing<T> {
    /// An empty list that takes at most `items_max` items and `bytes_max` bytes of JSON.
    pub fn new(items_max: usize, bytes_max: usize) -> Self {
        Listing {
            items: Vec::new(),
            items_max,
            bytes: 0,
            bytes_max,
            truncated: false,
        }
    }

    /// A list of problems, with the usual limits.
    pub(crate) fn of_problems() -> Self {
        Self::new(200, ERRORS_BYTES_MAX)
    }

    /// Adds an item. False: it did not fit, was left out, and the list counts as truncated.
    pub fn push(&mut self, item: T) -> bool {
        self.offer(item).is_ok()
    }

    /// Adds an item, or gives it back: then it did not fit, and the list counts as truncated.
    pub fn offer(&mut self, item: T) -> Result<(), T> {
        // All our item types serialise. If one ever fails, omit it and mark the list as truncated.
        let size = serde_json::to_vec(&item).map_or(usize::MAX, |json| json.len());
        let bytes = self.bytes.saturating_add(size).saturating_add(1);
        if self.items.len() >= self.items_max || bytes > self.bytes_max {
            self.truncated = true;
            return Err(item);
        }
        self.bytes = bytes;
        self.items.push(item);
        Ok(())
    }

    /// Whether any item was omitted.
    pub fn truncated(&self) -> bool {
        self.truncated
    }

    /// The items so far.
    pub fn items(&self) -> &[T] {
        &self.items
    }

    /// The items.
    pub(crate) fn into_items(self) -> Vec<T> {
        self.items
    }
}

/// Cuts these lists of an output to fit an answer, the last ones first. `counts` then has their true lengths.
pub(crate) fn cut_lists(mut output: serde_json::Value, names: &[&str]) -> serde_json::Value {
    let (mut counts, mut bytes) = (serde_json::Map::new(), 0);
    for name in names {
        let Some(list) = output[name].as_array_mut() else {
            continue;
        };
        counts.insert((*name).to_owned(), list.len().into());
        list.retain(|entry| {
            bytes += entry.to_string().len() + 1;
            bytes <= LISTS_BYTES_MAX
        });
    }
    if bytes > LISTS_BYTES_MAX {
        output["counts"] = counts.into();
    }
    output
}

/// The output as JSON.
pub(crate) fn to_json(output: impl Serialize) -> Result<serde_json::Value, ActionError> {
    serde_json::to_value(output).map_err(|error| {
        ActionError::new(
            "internal",
            format!("an output could not be written as JSON: {error}"),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_stops_at_its_limits_and_says_so() {
        let mut by_count = Listing::new(2, 1000);
        assert!(by_count.push("a") && by_count.push("b") && !by_count.truncated());
        assert!(!by_count.push("c"));
        assert!(by_count.truncated());

        let mut by_bytes = Listing::new(100, 10);
        assert!(by_bytes.push("12345"));
        assert!(!by_bytes.push("12345"));
        assert!(by_bytes.truncated());
        assert_eq!(by_bytes.into_items(), ["12345"]);
    }
}
