//! The functions on lists.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::meter::{Fault, Meter};
use super::signatures::usage;
use super::value::Cel;

/// The first items of a list: at most `count`, and as many as fit `bytes` as a JSON list.
pub(super) fn take(arguments: &[Cel], meter: &mut Meter) -> Result<Cel, Fault> {
    let (items, count, bytes_max) = match arguments {
        [Cel::List(items), Cel::Int(count @ 0..)] => (items, *count, None),
        [Cel::List(items), Cel::Int(count @ 0..), Cel::Int(bytes @ 0..)] => {
            (items, *count, Some(*bytes as u64))
        }
        _ => {
            return Err(Fault::error(format!(
                "`{}` expects a list and non-negative integers",
                usage("take")
            )));
        }
    };
    let mut taken = Vec::new();
    // The opening bracket. Each item adds a comma or the closing bracket.
    let mut bytes = 1;
    for item in items.iter().take(usize::try_from(count).unwrap_or(usize::MAX)) {
        meter.steps(1)?;
        if let Some(bytes_max) = bytes_max {
            let item_bytes = item.to_json().map_err(Fault::Limit)?.to_string().len() as u64;
            meter.steps(item_bytes / 8)?;
            bytes += item_bytes + 1;
            if bytes > bytes_max {
                break;
            }
        }
        taken.push(item.clone());
    }
    meter.list(taken)
}

pub(super) fn join(items: &[Cel], by: Option<&Cel>, meter: &mut Meter) -> Result<Cel, Fault> {
    let by = match by {
        None => "",
        Some(Cel::Text(by)) => by.as_ref(),
        Some(other) => {
            return Err(Fault::error(format!(
                "`join`: the separator must be text, found {}",
                other.kind()
            )));
        }
    };
    let mut text = String::new();
    for (at, item) in items.iter().enumerate() {
        let Cel::Text(item) = item else {
            return Err(Fault::error(format!(
                "`join`: item {at} is {}, not text",
                item.kind()
            )));
        };
        meter.bytes((item.len() + by.len()) as u64)?;
        meter.steps(1)?;
        if at > 0 {
            text.push_str(by);
        }
        text.push_str(item);
    }
    Ok(Cel::Text(Arc::from(text)))
}

pub(super) fn of_list(name: &str, items: &[Cel], meter: &mut Meter) -> Result<Cel, Fault> {
    let steps = items.len() as u64 * u64::from(items.len().max(1).ilog2() + 1);
    meter.steps(steps)?;
    let no_order = || Fault::error(format!("`{name}`: the items cannot be compared with each other"));
    match name {
        "flatten" => {
            let mut flat = Vec::new();
            for item in items {
                match item {
                    Cel::List(inner) => {
                        meter.steps(inner.len() as u64)?;
                        meter.items(inner.len() as u64)?;
                        flat.extend(inner.iter().cloned());
                    }
                    other => flat.push(other.clone()),
                }
            }
            meter.list(flat)
        }
        "distinct" => distinct(items, meter),
        _ => {
            if items.iter().any(|item| items[0].compare(item).is_none()) {
                return Err(no_order());
            }
            let mut sorted = items.to_vec();
            sorted.sort_by(|a, b| a.compare(b).unwrap_or(std::cmp::Ordering::Equal));
            match name {
                "sort" => meter.list(sorted),
                "min" => sorted
                    .into_iter()
                    .next()
                    .ok_or_else(|| Fault::error("`min`: the list is empty")),
                _ => sorted
                    .pop()
                    .ok_or_else(|| Fault::error("`max`: the list is empty")),
            }
        }
    }
}

pub(super) fn distinct(items: &[Cel], meter: &mut Meter) -> Result<Cel, Fault> {
    let (mut seen, mut kept) = (Numbering::default(), Vec::new());
    for item in items {
        if seen.number(item, meter)? == kept.len() {
            kept.push(item.clone());
        }
    }
    meter.list(kept)
}

/// What to do about entries or tasks that are compared with texts.
pub(super) const ENTRIES_HINT: &str =
    "turn entries or tasks into texts first, with `.hosts()` or `.map(e, e.FIELD)`";

/// The items that are not among `others`, in linear time.
pub(super) fn except(items: &[Cel], others: &[Cel], meter: &mut Meter) -> Result<Cel, Fault> {
    meter.steps((items.len() + others.len()) as u64)?;
    // Removing nothing in silence would let a forgotten `.hosts()` act on the very hosts that were meant to be left out.
    let has_maps = |list: &[Cel]| list.iter().any(|item| matches!(item, Cel::Map(_)));
    let has_texts = |list: &[Cel]| list.iter().any(|item| matches!(item, Cel::Text(_)));
    let differs = |maps: &[Cel], texts: &[Cel]| {
        has_maps(maps) && !has_texts(maps) && has_texts(texts) && !has_maps(texts)
    };
    if differs(items, others) || differs(others, items) {
        return Err(Fault::error(format!(
            "`except` cannot compare maps with texts; {ENTRIES_HINT}"
        )));
    }
    let (mut seen, mut kept) = (Numbering::default(), Vec::new());
    for other in others {
        seen.number(other, meter)?;
    }
    let excluded = seen.count;
    for item in items {
        if seen.number(item, meter)? >= excluded {
            kept.push(item.clone());
        }
    }
    meter.list(kept)
}

/// One `{key, items}` for each key, in the order in which the keys first appear. `keys` has the key of each item.
pub(super) fn group_by(items: &[Cel], keys: &[Cel], meter: &mut Meter) -> Result<Cel, Fault> {
    let (mut seen, mut groups) = (Numbering::default(), Vec::<(&Cel, Vec<Cel>)>::new());
    for (item, key) in items.iter().zip(keys) {
        match groups.get_mut(seen.number(key, meter)?) {
            Some((_, group)) => group.push(item.clone()),
            None => groups.push((key, vec![item.clone()])),
        }
    }
    meter.items((items.len() + 4 * groups.len()) as u64)?;
    let group =
        |(key, items): (&Cel, _)| Cel::map([("key", key.clone()), ("items", Cel::list(items))].into_iter());
    meter.list(groups.into_iter().map(group).collect())
}

/// Numbers values from 0 in the order in which they first appear. Equal values get the same number.
#[derive(Default)]
struct Numbering<'a> {
    texts: BTreeMap<&'a str, usize>,
    others: BTreeMap<u64, Vec<(&'a Cel, usize)>>,
    count: usize,
}

impl<'a> Numbering<'a> {
    fn number(&mut self, value: &'a Cel, meter: &mut Meter) -> Result<usize, Fault> {
        let number = match value {
            Cel::Text(text) => *self.texts.entry(text).or_insert(self.count),
            _ => {
                let alike = self.others.entry(fingerprint(value, meter)?).or_default();
                let mut steps = 0;
                let known = alike.iter().find(|(other, _)| other.equals(value, &mut steps));
                let known = known.map(|(_, number)| *number);
                meter.steps(steps)?;
                alike.extend(known.is_none().then_some((value, self.count)));
                known.unwrap_or(self.count)
            }
        };
        self.count = self.count.max(number + 1);
        Ok(number)
    }
}

/// A hash that equal values share. It is the same on every machine, so the steps of `distinct` are too.
fn fingerprint(value: &Cel, meter: &mut Meter) -> Result<u64, Fault> {
    let mix = |hash: u64, part: u64| (hash.rotate_left(23) ^ part).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    meter.steps(1)?;
    Ok(match value {
        Cel::Null => 0,
        Cel::Bool(flag) => u64::from(*flag),
        Cel::Int(number) | Cel::Span(number) => *number as u64,
        Cel::LargeInt(number) => *number,
        // `1.0` equals `1`.
        Cel::Float(number) if number.fract() == 0.0 => *number as i128 as u64,
        Cel::Float(number) => number.to_bits(),
        Cel::Time(at) => at.as_nanosecond() as u64,
        Cel::Text(text) => {
            meter.steps(text.len() as u64 / 64)?;
            text.bytes().map(u64::from).fold(1, mix)
        }
        Cel::List(items) => items.iter().try_fold(2, |hash, item| {
            fingerprint(item, meter).map(|part| mix(hash, part))
        })?,
        Cel::Map(entries) => entries.values().try_fold(3, |hash, item| {
            fingerprint(item, meter).map(|part| mix(hash, part))
        })?,
    })
}
