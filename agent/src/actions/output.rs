//! The bounded lists of an action's output.
//!
//! An output goes through the replicated log and is limited to 64 KiB. Every list therefore has a count limit and a
//! byte limit, and reports truncation.

use catalogue::Json;
use serde::Serialize;

/// All lists of one output together stay below this; the rest of the 64 KiB is for its other fields.
pub(crate) const LISTS_BYTES_MAX: usize = 56 * 1024;

/// Errors that are listed beside the results, at most this many bytes of them.
pub(crate) const ERRORS_BYTES_MAX: usize = 8 * 1024;

/// A list with a limit on its count and on its size as JSON.
#[derive(Debug)]
pub struct Listing<T> {
    items: Vec<T>,
    items_max: usize,
    bytes: usize,
    bytes_max: usize,
    truncated: bool,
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

/// The room that the lists of one output share.
#[derive(Default)]
pub(crate) struct Room {
    wanted_bytes: usize,
}

impl Room {
    /// Cuts a list to the room that earlier lists have left. Returns its true length.
    pub fn fit(&mut self, list: &mut Vec<impl Json>) -> u64 {
        let length = list.len() as u64;
        list.retain(|entry| {
            self.wanted_bytes += entry.to_json().to_string().len() + 1;
            !self.is_exceeded()
        });
        length
    }

    /// Whether a list was cut.
    pub fn is_exceeded(&self) -> bool {
        self.wanted_bytes > LISTS_BYTES_MAX
    }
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
