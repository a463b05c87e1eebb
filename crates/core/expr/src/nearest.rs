//! The nearest name, for typos.

/// The candidate that is at most about a third of its length away, if any.
pub fn nearest<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    candidates
        .into_iter()
        .map(|candidate| (distance(name, candidate), candidate))
        .filter(|(distance, candidate)| *distance <= candidate.len().div_ceil(3))
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, candidate)| candidate)
}

/// Up to `max` candidates within the distance that [`nearest`] allows, the nearest first.
pub fn all_near<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>, max: usize) -> Vec<&'a str> {
    let near = candidates
        .into_iter()
        .map(|candidate| (distance(name, candidate), candidate))
        .filter(|(distance, candidate)| *distance <= candidate.len().div_ceil(3));
    let mut near: Vec<_> = near.collect();
    near.sort_unstable();
    near.into_iter()
        .take(max)
        .map(|(_, candidate)| candidate)
        .collect()
}

/// A hint that names the nearest candidate, or lists them all.
pub fn hint<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str> + Clone) -> String {
    match nearest(name, candidates.clone()) {
        Some(candidate) => format!("did you mean `{candidate}`?"),
        None => {
            let all: Vec<&str> = candidates.into_iter().collect();
            if all.is_empty() {
                "there are none".to_owned()
            } else {
                format!("expected one of: {}", all.join(", "))
            }
        }
    }
}

/// Levenshtein's distance, in characters; names longer than 64 are far from everything.
fn distance(a: &str, b: &str) -> usize {
    match a.chars().nth(64).or(b.chars().nth(64)) {
        Some(_) => usize::MAX,
        None => strsim::levenshtein(a, b),
    }
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn typos_find_their_name() {
        assert_eq!(
            nearest("tragets", ["targets", "steps", "inputs"]),
            Some("targets")
        );
        assert_eq!(nearest("nedes", ["needs", "when"]), Some("needs"));
        assert_eq!(nearest("completely", ["needs", "when"]), None);
    }
}
