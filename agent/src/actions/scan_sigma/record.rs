//! Tests the events of the host's record.

use std::ops::ControlFlow;
use std::path::PathBuf;

use catalogue::recorder::PLACE;
use host::confined::Fence;

use super::Search;
use super::verdicts::Place;
use crate::actions::record::{self, sigma};
use crate::guard::Secrets;

pub(super) fn search(search: &mut Search, folder: Option<PathBuf>, fence: &Fence, secrets: &Secrets) {
    let filter = sigma::filter(search.since_ms.cast_signed(), |category| {
        search.verdicts.has_rules_for(category)
    });
    if filter.kinds.is_empty() {
        return;
    }
    let reader = match record::open(folder, fence, secrets) {
        Ok(Some(reader)) => reader,
        Ok(None) => return,
        Err(code) => return search.skip(PLACE.as_bytes(), code),
    };
    let searched = record::search(&reader, &filter, |recorded| {
        search.verdicts.test(
            sigma::event_of(recorded, &search.owners).as_slice(),
            Place::Record,
        );
        search
            .rest()
            .map_or(ControlFlow::Break(()), ControlFlow::Continue)
    });
    for code in searched.gaps {
        search.skip(PLACE.as_bytes(), code);
    }
    search.record_since_ms = Some(searched.since_ms);
}
