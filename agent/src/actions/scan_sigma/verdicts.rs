//! Tests events with the rules, and keeps what each rule has seen and found.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};

use catalogue::Gap;
use catalogue::host::{Match, NotEvaluated, Scanner, Untested};
use host::ExactPath;
use host::process::Process;
use rulesets::Refused;
use rulesets::sigma::{ANY_LOG, Event, PROCESS_CREATION, Rule, Set, WINDOWS, WINDOWS_PROCESS_CREATION};

/// The source of the rules about this host's running processes.
pub(super) const OWN_PROCESSES: &str = if cfg!(windows) {
    WINDOWS_PROCESS_CREATION
} else {
    PROCESS_CREATION
};

/// The most of a record that a match shows.
const RECORD_BYTES_MAX: usize = 2048;
/// How far apart the times of a journal's record and its copy in a file may be. syslog may drop the fraction of a second,
/// or write the time at which it received the record.
const COPY_SKEW_MS_MAX: u64 = 5_000;

/// Where an event was read.
#[derive(Clone, Copy)]
pub(super) enum Place<'a> {
    /// With the path of its program.
    Process(&'a Process, &'a [u8]),
    File(&'a [u8]),
    Journal,
    /// The host's record.
    Record,
}

struct Kept {
    found: Match,
    /// For a match in a file: the hash of the event's identity, until the journal shows the same event.
    fingerprint: Option<u64>,
}

pub(super) struct Verdicts {
    /// The rules of each source.
    sources: BTreeMap<String, Vec<Tested>>,
    refused: Vec<Refused>,
    /// The sources of rules of which a log had an event.
    logged: BTreeSet<String>,
    /// This host's system, and those of which a log was read.
    platforms: BTreeSet<&'static str>,
    records: u64,
    /// How many more matches are kept.
    room: usize,
    is_cut: bool,
    hasher: RandomState,
}

struct Tested {
    rule: Rule,
    /// It has seen an event that it could have matched.
    is_evaluated: bool,
    /// An event lacked a field that would have decided.
    is_in_doubt: bool,
    matches: Vec<Kept>,
}

/// The outcome of all rules.
pub(super) struct Judged {
    pub matches: Vec<Match>,
    pub records: u64,
    pub is_cut: bool,
    /// Some rule had something to test.
    pub has_tested: bool,
    pub evaluated: usize,
    pub not_evaluated: Vec<NotEvaluated>,
    /// One for each source that the host lacks in whole or in part.
    pub gaps: Vec<Gap>,
}

impl Verdicts {
    pub fn new(set: Set, matches_max: usize) -> Verdicts {
        let mut sources = BTreeMap::<_, Vec<_>>::new();
        for rule in set.rules {
            sources.entry(rule.source.clone()).or_default().push(Tested {
                rule,
                is_evaluated: false,
                is_in_doubt: false,
                matches: Vec::new(),
            });
        }
        Verdicts {
            sources,
            refused: set.refused,
            logged: BTreeSet::new(),
            platforms: BTreeSet::from([std::env::consts::OS]),
            records: 0,
            room: matches_max,
            is_cut: false,
            hasher: RandomState::new(),
        }
    }

    pub fn has_rules_for(&self, source: &str) -> bool {
        self.sources.contains_key(source)
    }

    /// Tests events of one place.
    pub fn test(&mut self, events: &[Event], place: Place<'_>) {
        for event in events {
            // The events of categories are made of records that are counted already.
            let platform = [ANY_LOG, WINDOWS]
                .into_iter()
                .find(|name| event.sources.iter().any(|source| source == name));
            self.platforms.extend(platform);
            let is_record = matches!(place, Place::Process(..) | Place::Record) || platform.is_some();
            self.records += u64::from(is_record);
            for source in &event.sources {
                self.test_rules_of(source, event, place);
            }
        }
    }

    fn test_rules_of(&mut self, source: &str, event: &Event, place: Place<'_>) {
        let Some(rules) = self.sources.get_mut(source) else {
            return;
        };
        if !matches!(place, Place::Process(..)) && !self.logged.contains(source) {
            self.logged.insert(source.to_owned());
        }
        let mut added = 0;
        for tested in rules {
            tested.is_evaluated = tested.is_evaluated || tested.rule.fits(event);
            let verdict = tested.rule.judge(event);
            tested.is_in_doubt |= verdict.is_none();
            if verdict == Some(true) {
                let fingerprint = self.hasher.hash_one(&event.identity);
                added += usize::from(tested.add(event, place, fingerprint));
            }
        }
        (0..added).for_each(|_| self.take_room());
    }

    /// When there is no room, the rule with the most matches loses one. So a noisy rule hides no other.
    fn take_room(&mut self) {
        if self.room > 0 {
            self.room -= 1;
            return;
        }
        self.is_cut = true;
        let rules = self.sources.values_mut().flatten();
        let noisiest = rules.max_by_key(|tested| (tested.matches.len(), tested.urgency()));
        if let Some(tested) = noisiest {
            tested.matches.pop();
        }
    }

    pub fn finish(self) -> Judged {
        let mut judged = Judged {
            matches: Vec::new(),
            records: self.records,
            is_cut: self.is_cut,
            has_tested: self.sources.values().flatten().any(|tested| tested.is_evaluated),
            evaluated: 0,
            not_evaluated: Vec::new(),
            gaps: Vec::new(),
        };
        let mut evaluated = Vec::new();
        for (source, mut rules) in self.sources {
            // One set serves a mixed fleet. The rules for another system leave nothing unknown about this host.
            rules.retain(|tested| {
                !judged.has_tested
                    || tested.is_evaluated
                    || tested
                        .rule
                        .platform
                        .is_none_or(|name| self.platforms.contains(name))
            });
            if rules.is_empty() {
                continue;
            }
            let (ran, idle): (Vec<_>, Vec<_>) = rules.into_iter().partition(|tested| tested.is_evaluated);
            let (is_logged, has_processes) = (self.logged.contains(&source), source == OWN_PROCESSES);
            let code = if is_logged || has_processes {
                Untested::NoSuchRecords
            } else {
                Untested::NoLog
            };
            let gap = |code| Gap::new(format!("sigma:{source}").as_bytes(), code);
            judged.gaps.extend((!idle.is_empty()).then(|| gap(code.as_str())));
            judged
                .gaps
                .extend((has_processes && !is_logged).then(|| gap("only_running")));
            judged.gaps.extend(
                ran.iter()
                    .any(|tested| tested.is_in_doubt)
                    .then(|| gap("missing_fields")),
            );
            // Older coordinators know no code of its own for these rules.
            let (unjudged, ran): (Vec<_>, Vec<_>) = ran
                .into_iter()
                .partition(|tested| tested.is_in_doubt && tested.matches.is_empty());
            judged
                .not_evaluated
                .extend(idle.into_iter().chain(unjudged).map(|tested| NotEvaluated {
                    rule: tested.rule.title,
                    source: Some(source.clone()),
                    code,
                }));
            evaluated.extend(ran);
        }
        for refused in &self.refused {
            judged.not_evaluated.push(NotEvaluated {
                rule: refused.name.clone(),
                source: None,
                code: Untested::Refused,
            });
        }
        if !self.refused.is_empty() {
            judged.gaps.push(Gap::new(b"sigma:rules", "refused"));
        }
        judged.evaluated = evaluated.len();
        evaluated.sort_by_key(Tested::urgency);
        judged.matches = evaluated
            .into_iter()
            .flat_map(|tested| tested.matches)
            .map(|kept| kept.found)
            .collect();
        judged
    }
}

impl Kept {
    /// Whether this match in a file is the copy of a record of the journal.
    fn is_copy_of(&self, event: &Event, fingerprint: u64) -> bool {
        let is_near = match (self.found.at_ms, event.at_ms) {
            (Some(copy_ms), Some(record_ms)) => copy_ms.abs_diff(record_ms) <= COPY_SKEW_MS_MAX,
            _ => false,
        };
        is_near && self.fingerprint == Some(fingerprint)
    }
}

impl Tested {
    /// Sorts the highest level first.
    fn urgency(&self) -> std::cmp::Reverse<usize> {
        std::cmp::Reverse(self.rule.severity())
    }

    /// Returns false for a record of the journal that a file has shown already.
    fn add(&mut self, event: &Event, place: Place<'_>, fingerprint: u64) -> bool {
        let (path, process) = match place {
            Place::Process(process, program) => (program, Some(process)),
            Place::File(path) => (path, None),
            Place::Record => (catalogue::recorder::PLACE.as_bytes(), None),
            Place::Journal => {
                let mut known = self.matches.iter_mut();
                if let Some(twin) = known.find(|known| known.is_copy_of(event, fingerprint)) {
                    twin.fingerprint = None;
                    return false;
                }
                (&b"log:journal"[..], None)
            }
        };
        let found = Match {
            by: Scanner::Sigma,
            rule: self.rule.title.clone(),
            id: self.rule.id.clone(),
            level: self.rule.level.clone(),
            author: self.rule.author.clone(),
            tags: self.rule.tags.clone(),
            path: ExactPath::new(path),
            sha256: None,
            pid: process.map(|process| process.pid),
            start_ticks: process.map(|process| process.start_ticks),
            at_ms: event.at_ms,
            record: Some(values::first_bytes(event.text(), RECORD_BYTES_MAX).to_owned()),
        };
        let fingerprint = matches!(place, Place::File(_)).then_some(fingerprint);
        self.matches.push(Kept { found, fingerprint });
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULE: &str = "title: Key\nlogsource: {product: linux}\ndetection: {a: [bad key], condition: a}\n";

    /// The number of matches, if a file and the journal have the same message at these times.
    fn count_matches(file_ms: &[u64], journal_ms: &[u64]) -> usize {
        let mut verdicts = Verdicts::new(Set::load(RULE), 10);
        for (times, place) in [
            (file_ms, Place::File(b"/var/log/syslog")),
            (journal_ms, Place::Journal),
        ] {
            for at_ms in times {
                verdicts.test(&[Event::new(ANY_LOG, Some(*at_ms), "bad key")], place);
            }
        }
        verdicts.finish().matches.len()
    }

    #[test]
    fn sigma_counts_a_record_and_its_copy_once_across_a_full_second() {
        assert_eq!(count_matches(&[10_001], &[9_999]), 1);
        assert_eq!(count_matches(&[9_000], &[9_999]), 1);
        // A copy stands for one record, and only for one of its time.
        assert_eq!(count_matches(&[10_001], &[9_999, 10_002]), 2);
        assert_eq!(count_matches(&[10_000], &[70_000]), 2);
    }
}
