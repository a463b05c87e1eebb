//! Lists that may be longer than an answer.
//!
//! An answer travels through the replicated log and has 64 KiB at most. From the first item that does not fit on,
//! the whole list is also written to memory as JSON lines, and becomes one piece of evidence that the answer names.
//! The leader loads that evidence for the expressions of later steps.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::time::Duration;

use catalogue::{WHOLE_LIST_BYTES_MAX, WholeList};
use host::ActionError;
use serde::Serialize;

use super::output::Listing;
use crate::context::{Context, Receipt};

/// The timeout for uploading the list.
const KEPT_WITHIN: Duration = Duration::from_secs(60);

/// A list that becomes evidence when it outgrows the answer.
#[derive(Debug)]
pub struct LongList<T> {
    /// Its beginning, for the answer.
    shown: Listing<T>,
    /// Every item, once one did not fit `shown`.
    whole: Option<Whole>,
    entries: usize,
    entries_max: usize,
    is_cut: bool,
}

#[derive(Debug)]
struct Whole {
    lines: BufWriter<File>,
    bytes: u64,
}

/// A finished list, ready for the output.
#[derive(Debug)]
pub struct Listed<T> {
    /// The items that fit the answer.
    pub items: Vec<T>,
    /// The evidence with all items, if some did not fit.
    pub whole: Option<WholeList>,
    /// The output's `truncated`: something is missing from the answer.
    pub truncated: bool,
}

impl<T: Serialize> LongList<T> {
    /// An empty list of at most `entries_max`, of which `shown_bytes_max` bytes go into the answer.
    pub fn new(entries_max: usize, shown_bytes_max: usize) -> Self {
        LongList {
            shown: Listing::new(entries_max, shown_bytes_max),
            whole: None,
            entries: 0,
            entries_max,
            is_cut: false,
        }
    }

    /// Adds an item. False: the list is full, and the item is in no list.
    pub fn push(&mut self, item: T) -> bool {
        if self.entries == self.entries_max {
            self.is_cut = true;
            return false;
        }
        let kept = match &mut self.whole {
            Some(whole) => whole.add(&item),
            None => match self.shown.offer(item) {
                Ok(()) => Ok(()),
                Err(item) => self.spill(&item),
            },
        };
        self.count(kept)
    }

    /// The items that go into the answer.
    pub(crate) fn shown(&self) -> &[T] {
        self.shown.items()
    }

    fn count(&mut self, kept: std::io::Result<()>) -> bool {
        match kept {
            Ok(()) => self.entries += 1,
            Err(error) => {
                tracing::warn!(%error, "a long list is truncated");
                self.is_cut = true;
            }
        }
        !self.is_cut
    }

    fn spill(&mut self, item: &T) -> std::io::Result<()> {
        let file = os::memory_file("cordon-list")?;
        let mut whole = Whole {
            lines: BufWriter::new(file),
            bytes: 0,
        };
        for shown in self.shown.items() {
            whole.add(shown)?;
        }
        whole.add(item)?;
        self.whole = Some(whole);
        Ok(())
    }

    /// Ends the list. A long list becomes evidence under `name`, which has the form `action/field.jsonl`.
    /// `is_incomplete`: the action left something out for another reason than the length of this list.
    ///
    /// # Errors
    /// `cancelled`. If the upload fails, the list is marked as truncated instead.
    pub async fn finish(
        self,
        context: &Context,
        name: &str,
        is_incomplete: bool,
    ) -> Result<Listed<T>, ActionError> {
        let is_incomplete = is_incomplete || self.is_cut;
        let truncated = is_incomplete || self.whole.is_some();
        let mut whole = None;
        if let Some(kept) = self.whole {
            match kept.store(context, name).await {
                Ok((sha256, size_bytes)) => {
                    whole = Some(WholeList {
                        sha256,
                        size_bytes,
                        entries: self.entries as u64,
                        truncated: Some(is_incomplete),
                    });
                }
                Err(error) if error.code == "cancelled" => return Err(error),
                Err(error) => tracing::warn!(%error, "a long list could not be kept as evidence"),
            }
        }
        Ok(Listed {
            items: self.shown.into_items(),
            whole,
            truncated,
        })
    }
}

impl LongList<serde_json::Value> {
    /// As [`LongList::push`]. Only the items of the answer become trees of JSON.
    pub(crate) fn push_as_json(&mut self, item: &impl Serialize) -> bool {
        let kept = match &mut self.whole {
            Some(whole) if self.entries < self.entries_max => whole.add(item),
            _ => match serde_json::to_value(item) {
                Ok(item) => return self.push(item),
                Err(error) => Err(error.into()),
            },
        };
        self.count(kept)
    }
}

impl<T> Listed<T> {
    /// Whether items are missing from both the output and the evidence.
    pub(crate) fn is_incomplete(&self) -> bool {
        self.whole
            .as_ref()
            .map_or(self.truncated, |whole| whole.truncated == Some(true))
    }

    /// Notes that another list of the same output is incomplete.
    pub(crate) fn set_incomplete(&mut self) {
        self.truncated = true;
        if let Some(whole) = &mut self.whole {
            whole.truncated = Some(true);
        }
    }
}

impl Whole {
    fn add(&mut self, item: &impl Serialize) -> std::io::Result<()> {
        let mut line = serde_json::to_vec(item)?;
        line.push(b'\n');
        let bytes = self.bytes + line.len() as u64;
        if bytes > WHOLE_LIST_BYTES_MAX {
            return Err(std::io::Error::other("the list exceeds the size limit"));
        }
        self.lines.write_all(&line)?;
        self.bytes = bytes;
        Ok(())
    }

    /// Stores the list as evidence, and returns its hash and size.
    async fn store(self, context: &Context, name: &str) -> Result<(String, u64), ActionError> {
        let file = self
            .lines
            .into_inner()
            .map_err(|error| ActionError::io("writing a long list", error.error()))?;
        let receipt = store(context, file, name, WHOLE_LIST_BYTES_MAX).await?;
        Ok((receipt.sha256, receipt.size_bytes))
    }
}

/// Stores a part of an action's result as evidence.
pub(super) async fn store(
    context: &Context,
    file: File,
    name: &str,
    bytes_max: u64,
) -> Result<Receipt, ActionError> {
    let path = name.as_bytes().to_vec();
    let (key, cancel) = (context.key.clone(), context.cancel.clone());
    let evidence = &context.environment.evidence;
    let kept = evidence.put(key, file, path, bytes_max, cancel);
    tokio::time::timeout(KEPT_WITHIN, kept).await.map_err(|_| {
        ActionError::new(
            "timeout",
            format!("the upload did not finish within {KEPT_WITHIN:?}"),
        )
    })?
}
