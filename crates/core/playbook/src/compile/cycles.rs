//! Detects dependency cycles between steps.

use expr::document::ReadFields;

use super::Compiler;
use super::step::Placed;

impl Compiler {
    /// Reports each circle. Returns whether there is one.
    pub(super) fn cycles(&mut self, steps: &[Placed]) -> bool {
        let cycles = cycles(&edges(steps));
        for circle in &cycles {
            let names: Vec<&str> = circle.iter().map(|&at| steps[at].step.name.as_str()).collect();
            let names = self.written.steps(&names);
            let message = match names.as_slice() {
                [one] => format!("`{one}` needs itself, so it never starts"),
                all => format!(
                    "these steps form a dependency cycle and never start: {}",
                    all.join(", ")
                ),
            };
            let hint = "remove one `needs` to break the cycle";
            self.problem("E0301", steps[circle[0]].place, message, hint);
        }
        !cycles.is_empty()
    }
}

/// The positions of all steps. Outside of circles, each comes after those that it needs.
pub(super) fn needs_first(steps: &[Placed]) -> Vec<usize> {
    let needs = edges(steps);
    let (mut is_seen, mut sorted) = (vec![false; steps.len()], Vec::new());
    for first in 0..steps.len() {
        walk(first, &needs, &mut is_seen, &mut sorted);
    }
    sorted
}

fn edges(steps: &[Placed]) -> Vec<Vec<usize>> {
    steps
        .iter()
        .map(|placed| placed.step.needs.iter().map(|n| usize::from(n.step)).collect())
        .collect()
}

/// The strongly connected components that contain a cycle, each sorted, ordered by their first node. Kosaraju's
/// algorithm runs without recursion here, because a playbook may chain thousands of steps.
fn cycles(needs: &[Vec<usize>]) -> Vec<Vec<usize>> {
    let mut needed_by = vec![Vec::new(); needs.len()];
    for (at, needs) in needs.iter().enumerate() {
        needs.iter().for_each(|&need| needed_by[need].push(at));
    }
    let mut is_seen = vec![false; needs.len()];
    let mut left = Vec::new();
    for first in 0..needs.len() {
        walk(first, needs, &mut is_seen, &mut left);
    }
    is_seen.fill(false);
    let mut cycles = Vec::new();
    for &first in left.iter().rev() {
        let mut part = Vec::new();
        walk(first, &needed_by, &mut is_seen, &mut part);
        part.sort_unstable();
        if part.len() > 1 || part.iter().any(|&at| needs[at].contains(&at)) {
            cycles.push(part);
        }
    }
    cycles.sort();
    cycles
}

/// Visits all unseen reachable nodes depth first, and records them in post-order.
fn walk(first: usize, edges: &[Vec<usize>], is_seen: &mut [bool], left: &mut Vec<usize>) {
    if std::mem::replace(&mut is_seen[first], true) {
        return;
    }
    let mut way = vec![(first, 0)];
    while let Some((at, next)) = way.last_mut() {
        match edges[*at].get(*next) {
            Some(&to) => {
                *next += 1;
                if !std::mem::replace(&mut is_seen[to], true) {
                    way.push((to, 0));
                }
            }
            None => {
                left.push(*at);
                way.pop();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::cycles;

    #[test]
    fn each_circle_is_one_and_what_waits_behind_it_is_none() {
        // The circles are 0-1, 2 and 3-5. Step 6 needs all three, and step 7 has no needs.
        let needs = [
            vec![1],
            vec![0],
            vec![2],
            vec![4],
            vec![5],
            vec![3, 4, 0],
            vec![1, 2, 3],
            vec![],
        ];
        assert_eq!(cycles(&needs), [vec![0, 1], vec![2], vec![3, 4, 5]]);
        let long: Vec<Vec<usize>> = (0..60_000).map(|at| vec![(at + 1) % 60_000]).collect();
        assert_eq!(cycles(&long)[0].len(), 60_000);
    }
}
