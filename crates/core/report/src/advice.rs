//! Points out what deserves a change in a playbook, with the numbers that show it.

use crate::figures::PlaybookFigures;

/// Fewer runs or cases than this show no habit.
const EVIDENCE_MIN: u64 = 10;
/// A branch may be meant for rare cases, so it needs more runs.
const UNTAKEN_RUNS_MIN: u64 = 50;
/// A step keeps failing from this share of its runs on.
const FAILING_PERCENT_MIN: u64 = 20;

/// What is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AdviceKind {
    MostlyFalse,
    KeepsFailing,
    AlwaysApproved,
    NeverTaken,
}

/// It was so in `count` of `of` runs or cases.
#[derive(Debug, PartialEq, Eq)]
pub struct Advice<'a> {
    pub kind: AdviceKind,
    /// Empty: it is about the whole playbook.
    pub step: &'a str,
    pub count: u64,
    pub of: u64,
}

impl AdviceKind {
    pub fn as_str(self) -> &'static str {
        match self {
            AdviceKind::MostlyFalse => "mostly_false",
            AdviceKind::KeepsFailing => "keeps_failing",
            AdviceKind::AlwaysApproved => "always_approved",
            AdviceKind::NeverTaken => "never_taken",
        }
    }
}

impl Advice<'_> {
    pub fn in_words(&self) -> String {
        let Advice { step, count, of, .. } = self;
        match self.kind {
            AdviceKind::MostlyFalse => {
                format!(
                    "{count} of {of} judged incidents were false alarms. Backtest a narrower trigger or condition."
                )
            }
            AdviceKind::KeepsFailing => format!(
                "Step {step} has failed in {count} of {of} runs. Fix its cause, or give it a `retry`."
            ),
            AdviceKind::AlwaysApproved => {
                format!(
                    "People have approved step {step} all {of} times. A `when` on its gate could ask only about unusual cases."
                )
            }
            AdviceKind::NeverTaken => {
                format!("Step {step} has run in none of {of} runs. Check that its condition can hold.")
            }
        }
    }
}

impl PlaybookFigures {
    /// The most important first.
    pub fn advice(&self) -> Vec<Advice<'_>> {
        let cases = self.total.cases.counts();
        let judged = cases.right + cases.wrong();
        let mut all = Vec::new();
        let mut add = |kind, step, count, of| {
            all.push(Advice {
                kind,
                step,
                count,
                of,
            });
        };
        if judged >= EVIDENCE_MIN && cases.false_alarms * 2 > judged {
            add(AdviceKind::MostlyFalse, "", cases.false_alarms, judged);
        }
        for (step, failed) in self.failures() {
            let runs = self.steps.get(step).map_or(0, |figures| figures.runs);
            if runs >= EVIDENCE_MIN && failed.runs * 100 >= runs * FAILING_PERCENT_MIN {
                add(AdviceKind::KeepsFailing, step, failed.runs, runs);
            }
        }
        for (step, figures) in &self.steps {
            if figures.asked >= EVIDENCE_MIN && figures.approved == figures.asked {
                add(AdviceKind::AlwaysApproved, step, figures.approved, figures.asked);
            }
            if figures.untaken >= UNTAKEN_RUNS_MIN && figures.runs == 0 {
                add(AdviceKind::NeverTaken, step, 0, figures.untaken);
            }
        }
        all
    }
}
