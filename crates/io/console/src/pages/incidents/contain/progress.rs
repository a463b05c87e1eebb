//! How far the run that works out a plan has come.

use client::view::StepStatus;
use maud::{Markup, html};
use proto::v1;

use crate::{
    link,
    ui::{self, Tone},
};

/// The library's `contain-propose` first traces, and last writes the plan. All steps between them examine.
/// `trace` is the run of its first step.
pub(super) fn show(run: &v1::Run, trace: Option<&v1::Run>) -> Markup {
    let (first, rest) = run.steps.split_at(run.steps.len().min(1));
    let (middle, last) = rest.split_at(rest.len().saturating_sub(1));
    let body = html! {
        ol.phases {
            (phase("Trace the incident", first, trace.map_or(&[], |trace| &trace.steps)))
            (phase("Examine hosts and accounts", middle, middle))
            (phase("Write the plan", last, &[]))
        }
        p.muted {
            "This changes nothing, and goes on if you leave the page. The plan appears here by itself. "
            a href=(link::run(&run.id)) { "See the run" }
        }
    };
    let elapsed = ui::span(program::now_ms().saturating_sub(run.created_at_ms));
    ui::card_with(
        "Working out the plan",
        html! { span.muted { "for " (elapsed) } },
        body,
    )
}

/// `asking` are the steps whose tasks are the phase's questions.
fn phase(title: &str, steps: &[v1::Step], asking: &[v1::Step]) -> Markup {
    let is = |step: &v1::Step, status| StepStatus::of(&step.status) == status;
    let (tone, state) = if steps.iter().all(|step| is(step, StepStatus::Waiting)) {
        (Tone::Plain, "to come")
    } else if (steps.iter()).any(|step| is(step, StepStatus::Waiting) || is(step, StepStatus::Running)) {
        (Tone::Busy, "under way")
    } else if steps.iter().any(|step| is(step, StepStatus::Failed)) {
        (Tone::Warn, "partly failed")
    } else {
        (Tone::Good, "done")
    };
    let sum = |count: fn(v1::TaskCounts) -> u32| {
        asking
            .iter()
            .filter_map(|step| step.tasks)
            .map(count)
            .sum::<u32>()
    };
    let (asked, answered) = (
        sum(|tasks| tasks.total - tasks.skipped),
        sum(|tasks| tasks.succeeded),
    );
    html! {
        li {
            (ui::badge(tone, state)) strong { (title) }
            @if asked > 0 { span.muted { (answered) " of " (asked) " questions answered" } }
            // Each answer can raise new questions, so the bar has no end to measure against.
            @if tone == Tone::Busy { progress aria-label=(title) {} }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_tells_the_phases_apart_and_counts_answers() {
        let step = |status: &str, total, succeeded| v1::Step {
            status: status.to_owned(),
            tasks: Some(v1::TaskCounts {
                total,
                succeeded,
                ..v1::TaskCounts::default()
            }),
            ..v1::Step::default()
        };
        let run = v1::Run {
            steps: vec![
                step("succeeded", 1, 1),
                step("succeeded", 3, 3),
                step("running", 3, 1),
                step("waiting", 0, 0),
            ],
            ..v1::Run::default()
        };
        let page = show(&run, None).0;
        let phases = Vec::from_iter(page.split("<li>").skip(1));
        assert!(
            phases[0].contains(">done<") && phases[2].contains(">to come<"),
            "{page}"
        );
        assert!(
            phases[1].contains(">under way<") && phases[1].contains("4 of 6 questions"),
            "{page}"
        );
    }
}
