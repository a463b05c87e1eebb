//! A long plan on one screen: what it changes, where, who is asked, and every warning.

use adhoc::plan::step_cells;
use client::view;

use crate::output::{Output, clean, plural};

/// A longer value is cut.
const VALUE_CHARS_MAX: usize = 70;

/// `given` names the inputs that the person gave.
pub fn in_words(out: Output, plan: &view::Plan, given: &[String]) -> String {
    let (shown, others): (Vec<_>, Vec<_>) = plan.steps.iter().partition(|step| {
        let only_reads = ["", "observe", "collect"].contains(&step.impact.as_str());
        !only_reads || step.gate.is_some() || step.policy_gate.is_some() || step.starts.is_some()
    });
    let mut text = super::head(out, plan);
    if !shown.is_empty() {
        text += &out.wrapped(&shown, ["step", "does", "on", "waits for"], |step| {
            let [name, does, place, _, people, _] = step_cells(step);
            [name, does, place, people]
        });
    }
    text += &format!(
        "Not shown: {} that change no host or system, of which {} collect.\n\
         `-o wide` shows every step, with its condition, parameters and undo.\n\n",
        plural(others.len() as u32, "step"),
        others.iter().filter(|step| step.impact == "collect").count()
    );
    let mut say = |line: String| {
        if !line.is_empty() {
            text += &(clean(&line) + "\n");
        }
    };
    let inputs = plan.inputs.value();
    for name in given {
        say(format!(
            "Input {name}: {}",
            values::shorten(&client::words::json(&inputs[name]), VALUE_CHARS_MAX)
        ));
    }
    adhoc::snapshots::say(plan, &mut say);
    super::cautions(plan, &mut say);
    text
}
