//! A playbook's steps from left to right, and the progress of a step's tasks.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use playbook::{
    graph::layout::layout,
    manifest::{Kind, Manifest, NeedState, Step},
};
use proto::v1;

use super::Tone;
use crate::link;

/// A larger graph cannot be read.
const STEPS_MAX: usize = 120;
/// The size of a step, in pixels, and the characters that fit into one of its lines.
const WIDTH: f64 = 164.0;
const HEIGHT: f64 = 50.0;
const CHARS_MAX: usize = 21;
const MARGIN: f64 = 4.0;

/// With a run, each step shows its state, and is a link.
pub fn draw(manifest: &Manifest, run: Option<&v1::Run>) -> Markup {
    draw_only(
        manifest,
        run,
        &Vec::from_iter(0..usize::from(manifest.step_count())),
    )
}

/// Draws the steps with these numbers, which must ascend. An edge leads through the steps that are left out.
pub fn draw_only(manifest: &Manifest, run: Option<&v1::Run>, numbers: &[usize]) -> Markup {
    let all: Vec<&Step> = manifest.steps.iter().chain(&manifest.finally).collect();
    // A run also has steps that undo and that notify.
    let numbers = &numbers[..numbers.partition_point(|number| *number < all.len())];
    if numbers.len() > STEPS_MAX {
        return html! { p.muted { "A playbook of more than " (STEPS_MAX) " steps is not drawn." } };
    }
    let steps: Vec<&Step> = numbers.iter().map(|number| all[*number]).collect();
    let needs = needs(manifest, numbers);
    let edges: Vec<_> = needs.iter().map(|&(from, to, _)| (from, to)).collect();
    // The layout goes from top to bottom, so the axes change places.
    let laid = layout(&vec![(HEIGHT - 12.0, WIDTH - 16.0); steps.len()], &edges);
    let (width, height) = (
        laid.height + 16.0 + 2.0 * MARGIN,
        laid.width + 12.0 + 2.0 * MARGIN,
    );
    let picture = html! {
        svg width=(width.ceil()) height=(height.ceil())
            viewBox=(format!("{} {} {width:.0} {height:.0}", -8.0 - MARGIN, -6.0 - MARGIN)) {
            @for (points, (_, _, state)) in laid.edges.iter().zip(&needs) {
                path.done[*state == NeedState::Done].failed[*state == NeedState::Failed] d=(path(points)) {}
            }
            @for (at, (step, (y, x))) in steps.iter().zip(&laid.nodes).enumerate() {
                g transform=(format!("translate({:.0} {:.0})", x - WIDTH / 2.0, y - HEIGHT / 2.0)) {
                    @match run.and_then(|run| Some((run, step_with_number(run, numbers[at])?))) {
                        Some((run, state)) => {
                            a class=(Tone::of(word(state)).class()) href=(link::step(&run.id, &state.name)) {
                                (node(&state.name, step, &progress_words(state)))
                            }
                        }
                        None => { g.plain { (node(&step.name, step, does(step))) } }
                    }
                }
            }
        }
    };
    html! {
        div.graph {
            div.scroll tabindex="0" { (picture) }
            div.row.muted {
                label.check { input type="checkbox"; span { "Fit to the page" } }
                @if needs.iter().any(|need| need.2 != NeedState::Succeeded) {
                    span { "Dashed: after any end of the step before. Dotted and red: after its failure." }
                }
            }
        }
    }
}

/// The manifest's number for the step at this position of a run. An older cluster lists every step, without numbers.
pub fn number_of(run: &v1::Run, position: usize) -> usize {
    run.steps[position]
        .number
        .map_or(position, |number| number as usize)
}

fn step_with_number(run: &v1::Run, number: usize) -> Option<&v1::Step> {
    let position = (0..run.steps.len()).find(|&position| number_of(run, position) == number)?;
    run.steps.get(position)
}

/// A step's status. One whose open tasks all wait for people is `gated`.
pub fn word(step: &v1::Step) -> &str {
    let counts = step.tasks.unwrap_or_default();
    match step.status.as_str() {
        // "isolations succeeded" would say that a host was isolated.
        "succeeded"
            if !step.action.is_empty() && step.tasks.is_some_and(|tasks| tasks.total == tasks.skipped) =>
        {
            "skipped"
        }
        "running" if step.kind == "ask" || counts.gated > 0 && counts.running == 0 => "gated",
        status => status,
    }
}

/// The statuses that these tasks have, each with its number.
pub fn counts(counts: &v1::TaskCounts) -> impl Iterator<Item = (&'static str, u32)> + use<> {
    let all = [
        ("succeeded", counts.succeeded),
        ("failed", counts.failed),
        ("expired", counts.expired),
        ("unknown", counts.unknown),
        ("cancelled", counts.cancelled),
        ("skipped", counts.skipped),
        ("running", counts.running),
        ("gated", counts.gated),
        ("waiting", counts.waiting),
    ];
    all.into_iter().filter(|(_, count)| *count > 0)
}

/// A bar with a part for each status. The numbers must stand beside it.
pub fn bar(tasks: &v1::TaskCounts) -> Markup {
    // One failure among thousands must still be seen.
    let length = |count: u32| count.max(tasks.total / 40);
    let (mut parts, mut end) = (Vec::new(), 0);
    for (status, count) in counts(tasks) {
        parts.push((Tone::of(status), end, length(count)));
        end += length(count);
    }
    html! {
        svg.bar viewBox={ "0 0 " (end.max(1)) " 1" } preserveAspectRatio="none" aria-hidden="true" {
            @for (tone, x, width) in parts { rect class=(tone.class()) x=(x) width=(width) height="1" {} }
        }
    }
}

fn node(name: &str, step: &Step, second_line: &str) -> Markup {
    html! {
        title { (name) ": " (does(step)) }
        rect width=(WIDTH) height=(HEIGHT) rx="8" {}
        text.name x="12" y="21" { (values::shorten(name, CHARS_MAX - 3).as_ref()) }
        text x="12" y="38" { (values::shorten(second_line, CHARS_MAX + 3).as_ref()) }
    }
}

fn does(step: &Step) -> &str {
    match &step.kind {
        Kind::Do { action, .. } => action,
        Kind::Playbook { name, .. } => name,
        other => other.name(),
    }
}

fn progress_words(step: &v1::Step) -> String {
    let tasks = step.tasks.unwrap_or_default();
    let open = tasks.waiting + tasks.gated + tasks.running;
    let bad = tasks.failed + tasks.expired + tasks.unknown;
    let status = super::words(word(step));
    match word(step) {
        // A step that follows another host by host gets its tasks one after another.
        "running" if tasks.total > 0 && open == 0 => format!("{status}, {} so far", tasks.total),
        "running" if tasks.total > 1 => format!("{status}, {}/{}", tasks.total - open, tasks.total),
        "succeeded" if bad > 0 => format!("{status}, {bad} did not"),
        _ => status,
    }
}

/// The edges to draw: from, to, and what is needed. Both ends are positions in `numbers`. A need that a longer way
/// implies is left out.
fn needs(manifest: &Manifest, numbers: &[usize]) -> Vec<(usize, usize, NeedState)> {
    let count = numbers.partition_point(|number| *number < manifest.steps.len());
    let direct = Vec::from_iter(
        numbers[..count]
            .iter()
            .map(|step| drawn_needs(manifest, *step, numbers)),
    );
    let before = |step: usize| {
        let (mut seen, mut next) = (BTreeSet::new(), vec![step]);
        while let Some(step) = next.pop() {
            let needed = direct[step].keys().copied();
            next.extend(needed.filter(|needed| seen.insert(*needed)));
        }
        seen
    };
    let before: Vec<_> = (0..count).map(before).collect();
    let mut edges = Vec::new();
    for (to, needs) in direct.iter().enumerate() {
        for (&from, &state) in needs {
            let is_implied = needs.keys().any(|other| before[*other].contains(&from));
            if !is_implied || state == NeedState::Failed {
                edges.push((from, to, state));
            }
        }
    }
    // `finally` follows everything, one step after another.
    let mut last: Vec<_> = (0..count)
        .filter(|step| !before.iter().any(|all| all.contains(step)))
        .collect();
    for to in count..numbers.len() {
        edges.extend(last.iter().map(|from| (*from, to, NeedState::Done)));
        last = vec![to];
    }
    edges
}

/// The nearest drawn steps that a step needs, by their positions in `numbers`.
fn drawn_needs(manifest: &Manifest, step: usize, numbers: &[usize]) -> BTreeMap<usize, NeedState> {
    let (mut found, mut seen, mut next) = (BTreeMap::new(), BTreeSet::new(), vec![step]);
    while let Some(needing) = next.pop() {
        for need in &manifest.steps[needing].needs {
            let needed = usize::from(need.step);
            match numbers.binary_search(&needed) {
                // What a step that is not drawn has needed says nothing about this step, apart from the order.
                Ok(position) => {
                    let state = if needing == step {
                        need.state
                    } else {
                        NeedState::Succeeded
                    };
                    found.entry(position).or_insert(state);
                }
                Err(_) => next.extend(seen.insert(needed).then_some(needed)),
            }
        }
    }
    found
}

/// An edge bends between two layers, and goes straight through a layer.
fn path(points: &[(f64, f64)]) -> String {
    let part = |(at, &(y, x)): (usize, &(f64, f64))| match at {
        0 => format!("M{x:.0} {y:.0}"),
        _ if at % 2 == 1 => {
            let (from_y, from_x) = points[at - 1];
            let middle = (from_x + x) / 2.0;
            format!("C{middle:.0} {from_y:.0} {middle:.0} {y:.0} {x:.0} {y:.0}")
        }
        _ => format!("L{x:.0} {y:.0}"),
    };
    points.iter().enumerate().map(part).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn graph_leaves_out_implied_needs_and_ends_in_finally() {
        let text = "
playbook: p
version: 1
targets: {all: {select: 'true'}}
steps:
  a: {do: host.info, targets: all}
  b: {needs: [a], do: host.info, targets: all}
  c: {needs: [a, b], do: host.info, targets: all}
  d: {needs: [a.failed], do: host.info, targets: all}
finally:
  e: {do: host.info, targets: all}
";
        let manifest = playbook::compile(text).unwrap().manifest;
        let edges = |numbers| Vec::from_iter(needs(&manifest, numbers).iter().map(|edge| (edge.0, edge.1)));
        assert_eq!(edges(&[0, 1, 2, 3, 4]), [(0, 1), (1, 2), (0, 3), (2, 4), (3, 4)]);
        // Without b and d, the steps a, c and e stand in one line.
        assert_eq!(edges(&[0, 2, 4]), [(0, 1), (1, 2)]);
    }

    #[test]
    fn bar_shows_one_failure_among_thousands() {
        let tasks = v1::TaskCounts {
            total: 10_000,
            succeeded: 9_999,
            failed: 1,
            ..v1::TaskCounts::default()
        };
        assert!(bar(&tasks).0.contains(r#"class="bad" x="9999" width="250""#));
    }
}
