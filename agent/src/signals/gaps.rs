//! The periods that the record lacks although the recorder is on, as after a restart or with a full disk.

/// The code of a gap in which the recorder could not keep up.
const LOST_EVENTS: &str = "lost_events";
/// The code of a gap for a kind of event that the kernel does not report. Such a gap never ends, so looks ignore it.
const REFUSED: &str = "refused";
/// A file's time is coarser than that of the recorder.
const MARGIN_MS: i64 = 1_000;
/// A gap may last this much longer than the record says, because an idle recorder notes its end only every few seconds.
const LASTING_MS: i64 = 5_000;

/// The gaps in the period of one look.
#[derive(Clone, Default)]
pub(super) struct Gaps(Vec<Gap>);

#[derive(Clone)]
struct Gap {
    from_ms: i64,
    to_ms: i64,
    code: String,
}

impl Gaps {
    pub fn join<'a>(all: impl Iterator<Item = &'a Gaps>) -> Gaps {
        Gaps(all.flat_map(|gaps| &gaps.0).cloned().collect())
    }

    pub fn add(&mut self, from_ms: i64, to_ms: i64, code: String) {
        if code != REFUSED {
            self.0.push(Gap { from_ms, to_ms, code });
        }
    }

    /// Whether files, processes and logs must stand in for the record.
    pub fn needs_stand_in(&self) -> bool {
        !self.0.is_empty()
    }

    /// Whether the record may lack what happened at this time.
    pub fn may_have_hidden(&self, time_ms: i64) -> bool {
        let includes = |gap: &Gap| gap.from_ms - MARGIN_MS <= time_ms && time_ms <= gap.to_ms + LASTING_MS;
        self.0.iter().any(includes)
    }

    /// Why the host may still miss signals. The short gap of a restart is over before it counts as a problem of the host.
    pub fn problem(&self, now_ms: i64) -> Option<String> {
        let is_problem = |gap: &&Gap| gap.code == LOST_EVENTS || now_ms < gap.to_ms + LASTING_MS;
        let gap = self.0.iter().find(is_problem)?;
        Some(format!("the record lacks events ({})", gap.code))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gap_is_a_problem_only_while_it_lasts() {
        let mut gaps = Gaps::default();
        gaps.add(0, 60_000, REFUSED.to_owned());
        assert!(!gaps.needs_stand_in());

        gaps.add(10_000, 20_000, "disk_full".to_owned());
        assert_eq!(
            [5_000, 15_000, 30_000].map(|time_ms| gaps.may_have_hidden(time_ms)),
            [false, true, false]
        );
        assert_eq!(
            [21_000, 30_000].map(|now_ms| gaps.problem(now_ms).is_some()),
            [true, false]
        );
    }
}
