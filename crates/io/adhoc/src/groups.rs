//! Equal rows, counted.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::{Row, columns::AGENT, packed::PackedRows};

/// The rows that have the same values in some columns.
#[derive(Clone, Debug, Serialize)]
pub struct Group {
    pub values: Row,
    pub rows: usize,
    pub agents: Hosts,
}

/// A set of hosts. Most groups have nearly all hosts or nearly none, and both take little memory.
#[derive(Clone, Debug)]
pub struct Hosts {
    /// The hosts of all groups, sorted.
    all: Arc<[String]>,
    /// A bit for each of them, in numbered words. Sorted, and without empty words.
    words: Vec<(usize, u64)>,
}

/// The cells of a group, in a form that sorts numbers by their value.
type Key = Vec<(Option<i64>, String)>;

impl Group {
    /// Whether a row belongs to it.
    pub fn has(&self, row: &Row) -> bool {
        self.values
            .iter()
            .all(|(name, value)| row.get(name).unwrap_or(&Value::Null) == value)
    }
}

impl Hosts {
    pub fn len(&self) -> usize {
        self.words
            .iter()
            .map(|(_, bits)| bits.count_ones() as usize)
            .sum()
    }

    pub fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// Their ids, sorted.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.words.iter().flat_map(move |(word, bits)| {
            (0..64)
                .filter(move |bit| bits >> bit & 1 == 1)
                .map(move |bit| self.all[word * 64 + bit].as_str())
        })
    }

    fn insert(&mut self, host: usize) {
        let (word, bit) = (host / 64, 1 << (host % 64));
        match self.words.binary_search_by_key(&word, |(word, _)| *word) {
            Ok(at) => self.words[at].1 |= bit,
            Err(at) => self.words.insert(at, (word, bit)),
        }
    }
}

impl Serialize for Hosts {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(self.iter())
    }
}

/// Groups rows by these columns. The rarest group is first: the one on the fewest hosts, then with the fewest rows.
pub(crate) fn group(rows: &[Row], packed: &PackedRows, by: &[String]) -> Vec<Group> {
    let all = BTreeSet::from_iter(rows.iter().filter_map(host_of).chain(packed.hosts()));
    let all: Arc<[String]> = all.into_iter().map(str::to_owned).collect();
    let number_of = |host: &str| all.binary_search_by(|other| other.as_str().cmp(host)).ok();

    let mut keys: BTreeMap<Key, (usize, Row)> = BTreeMap::new();
    let mut index_of = |row: &Row| {
        let (cell, next) = (|name: &String| row.get(name).unwrap_or(&Value::Null), keys.len());
        let key = by
            .iter()
            .map(|name| (cell(name).as_i64(), cell(name).to_string()));
        let values = by.iter().map(|name| (name.clone(), cell(name).clone()));
        keys.entry(key.collect())
            .or_insert_with(|| (next, values.collect()))
            .0
    };
    let mut counts: Vec<(usize, Hosts)> = Vec::new();
    let mut count = |index: usize, host: Option<usize>| {
        if index == counts.len() {
            counts.push((
                0,
                Hosts {
                    all: all.clone(),
                    words: Vec::new(),
                },
            ));
        }
        counts[index].0 += 1;
        if let Some(host) = host {
            counts[index].1.insert(host);
        }
    };
    for row in rows {
        count(index_of(row), host_of(row).and_then(number_of));
    }
    let numbers = Vec::from_iter(packed.hosts().map(number_of));
    packed.scan(by, index_of, |list, _, index| count(*index, numbers[list]));

    let group = |(index, values): (usize, Row)| Group {
        values,
        rows: counts[index].0,
        agents: counts[index].1.clone(),
    };
    let mut groups = Vec::from_iter(keys.into_values().map(group));
    groups.sort_by_cached_key(|group| (group.agents.len(), group.rows));
    groups
}

fn host_of(row: &Row) -> Option<&str> {
    row.get(AGENT)?.as_str()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn groups_begin_with_the_fewest_hosts() {
        let rows = [
            ("a", 22),
            ("b", 22),
            ("b", 4444),
            ("b", 4444),
            ("b", 4444),
            ("a", 100),
            ("a", 80),
        ];
        let rows = rows.map(|(agent, port)| crate::output::row(agent, json!({"port": port})));
        let groups = group(&rows, &PackedRows::default(), &["port".to_owned()]);
        let counts = groups
            .iter()
            .map(|group| json!([group.values["port"], group.agents.len(), group.rows]));
        assert_eq!(
            Value::from_iter(counts),
            json!([[80, 1, 1], [100, 1, 1], [4444, 1, 3], [22, 2, 2]])
        );
    }
}
