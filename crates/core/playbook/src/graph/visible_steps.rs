//! Selects the steps to draw. They appear as written, so a loop is drawn once and not for each round.

use super::lines;
use crate::loops::{Loops, Unrolled};
use crate::manifest::{Kind, NeedState, Step};

/// A step in the picture.
pub(super) struct GraphStep<'a> {
    pub name: String,
    pub kind: &'a Kind,
    /// Its text; the first line is its name.
    pub lines: Vec<String>,
    /// The shown steps that it needs.
    pub needs: Vec<(usize, NeedState)>,
}

/// The steps to draw for one section.
pub(super) fn visible_steps<'a>(steps: &'a [Step], loops: &Loops) -> Vec<GraphStep<'a>> {
    let mut all: Vec<GraphStep<'a>> = Vec::new();
    // Where each step of the manifest is shown.
    let mut places: Vec<usize> = Vec::with_capacity(steps.len());
    for step in steps {
        let unrolled = loops.find(&step.name);
        let name = unrolled.map_or_else(|| step.name.clone(), Unrolled::whole_name);
        if !loops.is_shown(&step.name) {
            places.push(all.iter().position(|shown| shown.name == name).unwrap_or(0));
            continue;
        }
        let mut lines: Vec<String> = match loops.get(&name) {
            Some(declared) => vec![
                String::new(),
                format!("up to {} rounds", declared.rounds_max),
                format!("while {}", super::on_one_line(&declared.condition)),
            ],
            None => lines(step).into_iter().map(|line| loops.text(line)).collect(),
        };
        lines[0].clone_from(&name);
        places.push(all.len());
        all.push(GraphStep {
            name,
            kind: &step.kind,
            lines,
            needs: Vec::new(),
        });
    }
    for (step, &to) in steps.iter().zip(&places) {
        // A loop waits for what its first round waits for, and its end for its own steps.
        let needs = step.needs.iter().filter(|_| loops.is_shown(&step.name));
        for need in needs {
            let Some(&from) = places.get(usize::from(need.step)) else {
                continue;
            };
            if !all[to].needs.contains(&(from, need.state)) {
                all[to].needs.push((from, need.state));
            }
        }
    }
    all
}
