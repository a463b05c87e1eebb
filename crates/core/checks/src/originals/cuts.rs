//! Guesses which part of a file was inserted. A wrong guess costs only a hash, so no language is parsed.

use std::collections::BTreeSet;
use std::ops::Range;

/// How far an insertion may reach from its sign in each direction, in bytes and in enclosing brackets.
const REACH_BYTES_MAX: usize = 64 << 10;
const LEVELS_MAX: usize = 8;
/// The most starts, and the most ends, that are tried within one pair of brackets.
const BOUNDS_MAX: usize = 100;

/// The ranges around any of these offsets that may have been inserted. The likeliest comes first.
pub(super) fn guess(content: &[u8], offsets: &[usize]) -> Vec<Range<usize>> {
    let is_edge = |at: usize| at == 0 || at == content.len();
    let between_lines = |at: usize| is_edge(at) || content[at - 1] == b'\n';
    let between_tokens = |at: usize| {
        is_edge(at) || {
            let pair = &content[at - 1..=at];
            pair != b"  " && !pair.iter().all(u8::is_ascii_alphanumeric)
        }
    };
    let mut ranked = Vec::new();
    for &offset in offsets.iter().filter(|offset| **offset < content.len()) {
        // Most code is added at the end of a file, whose last line may have had no break, or at its start.
        let starts = (1..=offset).rev().filter(|at| between_lines(*at));
        for (rank, start) in starts.take(BOUNDS_MAX).enumerate() {
            ranked.extend([(rank / 4, start..content.len()), (rank, start - 1..content.len())]);
        }
        let ends = (offset + 1..content.len()).filter(|at| between_lines(*at));
        ranked.extend(ends.take(BOUNDS_MAX).map(|end| 0..end).enumerate());
        ranked.extend(balanced(content, offset, between_lines));
        ranked.extend(balanced(content, offset, between_tokens).map(|(rank, range)| (rank + 2, range)));
    }
    ranked.sort_by_key(|(rank, range)| (*rank, range.len()));
    let mut known = BTreeSet::new();
    let ranges = ranked.into_iter().map(|(_, range)| range);
    Vec::from_iter(ranges.filter(|range| !range.is_empty() && known.insert((range.start, range.end))))
}

/// The ranges around an offset whose brackets are balanced, each with the number of bounds that it passes.
fn balanced(
    content: &[u8],
    offset: usize,
    is_bound: impl Fn(usize) -> bool,
) -> impl Iterator<Item = (usize, Range<usize>)> {
    let backwards = (0..=offset).rev().map(|at| (at, content[..at].last()));
    let forwards = (offset..=content.len()).map(|at| (at, content.get(at)));
    let starts = bounds(backwards, b")]}", b"([{", &is_bound);
    let ends = bounds(forwards, b"([{", b")]}", &is_bound);
    let mut all = Vec::new();
    for (starts, ends) in starts.iter().zip(&ends) {
        for (passed, start) in starts.iter().enumerate() {
            all.extend((passed..BOUNDS_MAX).zip(ends.iter().map(|end| *start..*end)));
        }
    }
    all.into_iter()
}

/// The bounds along a walk, by the number of brackets that it has left. A step is an offset and the byte ahead of it.
fn bounds<'a>(
    steps: impl Iterator<Item = (usize, Option<&'a u8>)>,
    entering: &[u8],
    leaving: &[u8],
    is_bound: impl Fn(usize) -> bool,
) -> [Vec<usize>; LEVELS_MAX] {
    let mut levels = [const { Vec::new() }; LEVELS_MAX];
    let (mut left, mut entered) = (0, 0_usize);
    for (at, byte) in steps.take(REACH_BYTES_MAX) {
        let Some(level) = levels.get_mut(left) else { break };
        if entered == 0 && level.len() < BOUNDS_MAX && is_bound(at) {
            level.push(at);
        }
        match byte {
            Some(byte) if entering.contains(byte) => entered += 1,
            Some(byte) if leaving.contains(byte) && entered > 0 => entered -= 1,
            Some(byte) if leaving.contains(byte) => left += 1,
            _ => {}
        }
    }
    levels
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::originals::CUTS_MAX;

    #[test]
    fn cuts_include_the_insertion_among_those_that_are_tried() {
        let code = "site(1);\n".repeat(200);
        for (before, inserted, after) in [
            ("", "\nif (a) {\n  b();\n  evil();\n}\n", ""),
            (
                "def a():\n",
                "  try:\n    evil()\n  except:\n    pass\n",
                "  b()\n",
            ),
            ("<?php", " if (isset($a['b'])) { evil($c); }", "\n"),
            ("app", ".use((a, b) => a.c ? evil(a) : b())", ".listen();\n"),
            ("a = {b: 1", ", evil: '--load /a/b/c.js'", "};\n"),
        ] {
            let content = format!("{code}{before}{inserted}{after}{code}");
            let all = guess(content.as_bytes(), &[content.find("evil").unwrap()]);
            let mut rests =
                (all.iter().take(CUTS_MAX)).map(|cut| [&content[..cut.start], &content[cut.end..]].concat());
            assert!(
                rests.any(|rest| rest == format!("{code}{before}{after}{code}")),
                "{inserted}"
            );
        }
    }
}
