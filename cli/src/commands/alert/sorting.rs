//! Sorts the alerts of an export by their times, so that the order of its records does not matter.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::io::{self, BufRead, BufReader, BufWriter, Seek, Write};

use triage::Alert;

/// Further alerts wait in temporary files without a name.
pub(super) const IN_MEMORY_MAX: usize = 200_000;

/// Alerts of the same time are in the order of their content.
type Timed = (u64, Box<Alert>);
type Sorted = Box<dyn Iterator<Item = io::Result<Timed>>>;

/// Sorts parts of `in_memory_max` alerts, and merges them.
pub(super) fn by_time(
    alerts: impl Iterator<Item = Box<Alert>>,
    in_memory_max: usize,
) -> io::Result<impl Iterator<Item = io::Result<Box<Alert>>>> {
    let (mut parts, mut waiting) = (Vec::new(), Vec::new());
    for alert in alerts {
        if waiting.len() == in_memory_max {
            parts.push(spill(std::mem::take(&mut waiting))?);
        }
        waiting.push((alert.time_ms, alert));
    }
    waiting.sort_unstable();
    parts.push(Box::new(waiting.into_iter().map(Ok)));
    let mut heads = BinaryHeap::new();
    for (at, part) in parts.iter_mut().enumerate() {
        heads.extend(part.next().transpose()?.map(|head| Reverse((head, at))));
    }
    Ok(std::iter::from_fn(move || {
        let Reverse(((_, alert), at)) = heads.pop()?;
        Some(parts[at].next().transpose().map(|next| {
            heads.extend(next.map(|head| Reverse((head, at))));
            alert
        }))
    }))
}

fn spill(mut alerts: Vec<Timed>) -> io::Result<Sorted> {
    alerts.sort_unstable();
    let mut writer = BufWriter::new(tempfile::tempfile()?);
    for alert in &alerts {
        serde_json::to_writer(&mut writer, alert)?;
        writer.write_all(b"\n")?;
    }
    let mut file = writer.into_inner()?;
    file.rewind()?;
    let lines = BufReader::new(file).lines();
    Ok(Box::new(lines.map(|line| Ok(serde_json::from_str(&line?)?))))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use triage::NoInventory;

    use super::*;

    #[test]
    fn sorting_gives_one_order_for_any_input_also_through_files() {
        let alerts = (0..20_u64).map(|number| {
            let event = json!({"class_uid": 2004, "finding_info": {"title": format!("rule {number}")}});
            Box::new(Alert::read(&event, number % 3, &NoInventory).unwrap())
        });
        let in_memory = Vec::from_iter(by_time(alerts.clone(), 100).unwrap().map(Result::unwrap));
        let through_files = Vec::from_iter(by_time(alerts.rev(), 6).unwrap().map(Result::unwrap));
        assert_eq!(in_memory.len(), 20);
        assert!(in_memory.is_sorted_by_key(|alert| alert.time_ms));
        assert_eq!(in_memory, through_files);
    }
}
