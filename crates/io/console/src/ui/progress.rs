//! How far a run that asks hosts has come.

use client::{view::Run, words::plural};
use maud::{Markup, html};

/// The hosts that are done with the run's widest step. Nothing once the run has ended.
pub fn progress(run: &Run) -> Markup {
    let step = run.steps.iter().rev().max_by_key(|step| step.tasks.total);
    let (total, open) = step.map_or((0, 0), |step| {
        let tasks = &step.tasks;
        (tasks.total, tasks.waiting + tasks.gated + tasks.running)
    });
    let (done, waiting) = (
        total.saturating_sub(open),
        step.map_or(0, |step| step.tasks.waiting),
    );
    html! {
        @if run.ended_at_ms == 0 {
            div #progress .card.progress {
                p {
                    strong { @if total == 0 { "Starting…" } @else { (done) " of " (plural(total, "host")) " done" } }
                    span.muted {
                        @if waiting > 0 { (waiting) " not begun, which may be offline. " }
                        @if total > 0 && open == 0 { "Cordon is comparing the answers. " }
                        "Running for " (super::span(program::now_ms().saturating_sub(run.created_at_ms))) "."
                    }
                }
                progress aria-label="Hosts that are done" max=(total.max(1)) value=(done) {}
            }
        }
    }
}
