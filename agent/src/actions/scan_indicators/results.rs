//! The matches and the gaps of a search, and the output that they become.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};

use catalogue::indicators::{Counts, FoundIn, Match, Scanned};
use catalogue::{Gap, Json, Missing};
use host::path::bytes_of;
use host::process::Process;
use host::table::Gaps;
use host::{ActionError, ExactPath, MissingTargets, Refusal};
use indicators::{Indicator, Kind};

use crate::actions::missing;
use crate::actions::output::{ERRORS_BYTES_MAX, LISTS_BYTES_MAX, Listing};
use crate::actions::whole_list::LongList;
use crate::context::Context;

const ROOTS_BYTES_MAX: usize = 4096;
/// Further matches of one indicator in one kind of place are only counted.
const LISTED_PER_INDICATOR_MAX: usize = 1000;
/// The room for repeats in the list, so that long paths cannot fill it.
const REPEATS_BYTES_MAX: usize = 2 << 20;
/// Beyond this many matches, one that nested roots lead to twice is counted twice.
const SEEN_MAX: usize = 1_000_000;

pub(super) fn new_match(
    indicator: Indicator,
    found_in: FoundIn,
    path: &[u8],
    process: Option<&Process>,
) -> Match {
    Match {
        kind: indicator.kind.name().to_owned(),
        indicator: indicator.value,
        found_in,
        path: ExactPath::new(path),
        pid: process.map(|process| process.pid),
        start_ticks: process.map(|process| process.start_ticks),
        socket: None,
        line: None,
        times: None,
        at_ms: None,
        command: None,
    }
}

pub(super) struct Results {
    matches: LongList<Match>,
    /// A keyed hash of each match. Nested roots lead to a file twice.
    seen: HashSet<u64>,
    hasher: RandomState,
    /// The number of listed matches, by a keyed hash of the indicator and the kind of place.
    listed: HashMap<u64, usize>,
    /// Repeats get half of the list, so that frequent indicators cannot hide a rare one.
    repeats_left: usize,
    repeats_bytes: usize,
    unlisted: usize,
    skipped: Listing<Gap>,
    skipped_total: u64,
    pub(super) roots: Listing<String>,
    pub(super) searched: Counts,
    pub(super) kinds_not_searched: Vec<Kind>,
    /// A limit has ended the search.
    pub(super) is_stopped: bool,
    pub(super) record_since_ms: Option<u64>,
}

impl Results {
    pub(super) fn new(matches_max: usize, kinds: Vec<Kind>) -> Results {
        Results {
            matches: LongList::new(matches_max, LISTS_BYTES_MAX - ERRORS_BYTES_MAX - ROOTS_BYTES_MAX),
            seen: HashSet::new(),
            hasher: RandomState::new(),
            listed: HashMap::new(),
            repeats_left: matches_max / 2,
            repeats_bytes: 0,
            unlisted: 0,
            skipped: Listing::of_problems(),
            skipped_total: 0,
            roots: Listing::new(usize::MAX, ROOTS_BYTES_MAX),
            searched: Counts::default(),
            kinds_not_searched: kinds,
            is_stopped: false,
            record_since_ms: None,
        }
    }

    pub(super) fn add(&mut self, found: Match) {
        let place = (
            found.found_in,
            &found.path.path,
            &found.path.path_base64,
            found.pid,
            &found.socket,
        );
        let key = self.hasher.hash_one((&found.indicator, place));
        if self.seen.contains(&key) {
            return;
        }
        let indicator = self.hasher.hash_one((&found.indicator, found.found_in));
        let listed = self.listed.get(&indicator).copied().unwrap_or(0);
        if listed > 0 && (listed >= LISTED_PER_INDICATOR_MAX || !self.reserve_repeat(&found)) {
            self.unlisted += 1;
        } else if self.matches.push(found) {
            self.listed.insert(indicator, listed + 1);
        } else {
            self.is_stopped = true;
            return;
        }
        if self.seen.len() < SEEN_MAX {
            self.seen.insert(key);
        }
    }

    /// Returns whether the list has room for another match of an indicator that it has already.
    fn reserve_repeat(&mut self, found: &Match) -> bool {
        let has_room = self.repeats_left > 0 && self.repeats_bytes < REPEATS_BYTES_MAX;
        if has_room {
            self.repeats_left -= 1;
            self.repeats_bytes += found.to_json().to_string().len();
        }
        has_room
    }

    /// Records a place that was not searched.
    pub(super) fn skip(&mut self, path: &[u8], code: Refusal) {
        self.skipped_total += 1;
        self.skipped.push(Gap::new(path, code));
    }

    pub(super) fn skip_all(&mut self, gaps: &Gaps) {
        for gap in &gaps.all {
            self.skip(&bytes_of(&gap.path), gap.code);
        }
    }

    pub(super) async fn finish(self, context: &Context, missing: Missing) -> Result<Scanned, ActionError> {
        let mut unseen = MissingTargets::default();
        let kinds: Vec<_> = self
            .kinds_not_searched
            .iter()
            .map(|kind| kind.name().to_owned())
            .collect();
        if !kinds.is_empty() {
            unseen.add(format!("nothing was searched for {}", kinds.join(", ")));
        }
        if self.is_stopped {
            unseen.add("a limit on matches or files ended the search");
        }
        for problem in self.skipped.items() {
            unseen.add_path(problem.path.path.as_bytes(), &problem.code);
        }
        if self.skipped.truncated() {
            unseen.add("further places were skipped");
        }
        let matches = self
            .matches
            .finish(
                context,
                "scan.indicators/matches.jsonl",
                self.is_stopped || self.unlisted > 0,
            )
            .await?;
        let found = self.listed.values().sum::<usize>() + self.unlisted;
        let output = Scanned {
            matches: matches.items,
            whole_list: matches.whole,
            found: found as u64,
            complete: unseen.is_empty(),
            searched: self.searched,
            roots: self.roots.into_items(),
            skipped: self.skipped.into_items(),
            skipped_total: self.skipped_total,
            kinds_not_searched: kinds,
            stopped: self.is_stopped,
            record_since_ms: self.record_since_ms,
            truncated: matches.truncated,
        };
        missing::end(missing, &unseen, output)
    }
}
