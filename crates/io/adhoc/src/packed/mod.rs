//! The rows of many hosts, with each equal row once. They are filtered and counted without being unpacked.

mod scan;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use client::{Api, Client, ErrorKind, Result};
use pack::{Builder, Invalid, List, Pack};
use proto::v1::{GetListsRequest, PackedList};
use serde_json::Value;

use self::scan::{PackedRow, Scanner};
use crate::{
    Row,
    results::{Answer, RESULT_ROWS_MAX, condition_failed, too_many_rows},
    view::Filter,
};

/// The most lists that one request names.
const ASKED_MAX: usize = 10_000;

/// The rows of packed lists that fit a filter. Each has been parsed once, so it can be parsed again.
#[derive(Debug, Default)]
pub struct PackedRows {
    pack: Pack,
    /// The index and the host of the answer of each list in the pack. Sorted.
    answers: Vec<(usize, String)>,
    /// Has every column that some row has.
    columns: Row,
    count: usize,
}

/// Keeps the rows that fit a filter, page by page.
struct Loader<'a> {
    filter: &'a Filter,
    group_by: &'a [String],
    /// How many more rows are kept whose group depends on their host or their numbers. Each may be a group.
    varying_left: usize,
    with_numbers: bool,
    builder: Builder,
    /// By the index of their answer, with its host.
    lists: BTreeMap<usize, (String, List)>,
    columns: Row,
}

#[derive(Clone)]
struct KeptLine {
    index: u32,
    /// How many numbers each of its rows must have.
    numbers: usize,
    /// Whether its rows can be in different groups.
    is_varying: bool,
}

impl PackedRows {
    /// Fetches the packed lists of these answers. A row that is lost on the way is a gap of its answer. Without the
    /// numbers, only the columns that the filter names can be read.
    pub(crate) async fn load(
        client: &mut Client,
        answers: &mut [Answer],
        filter: &Filter,
        group_by: &[String],
        with_numbers: bool,
    ) -> Result<PackedRows> {
        let mut loader = Loader::new(filter, group_by, with_numbers);
        let names = Vec::from_iter(BTreeSet::from_iter(
            answers.iter().filter_map(list_of).map(str::to_owned),
        ));
        for names in names.chunks(ASKED_MAX) {
            let mut request = GetListsRequest {
                sha256: names.to_vec(),
                with_numbers,
                after: String::new(),
            };
            loop {
                let page = match client.call(Api::get_lists, &request).await {
                    Ok(page) => page,
                    Err(error) if matches!(error.kind, ErrorKind::Denied | ErrorKind::Unavailable) => {
                        loader.give_up(answers, &error.message);
                        break;
                    }
                    Err(error) => return Err(error),
                };
                let lists = page.lists.into_iter().map(
                    |PackedList {
                         sha256,
                         ranges,
                         numbers,
                     }| List {
                        sha256,
                        ranges,
                        numbers,
                    },
                );
                loader.add(
                    &Pack {
                        lines: page.lines,
                        lists: lists.collect(),
                    },
                    answers,
                );
                if page.next_after <= request.after {
                    break;
                }
                request.after = page.next_after;
            }
        }
        Ok(loader.finish())
    }

    pub(crate) fn count(&self) -> usize {
        self.count
    }

    /// A row of empty cells, with every column that some row has.
    pub(crate) fn columns(&self) -> &Row {
        &self.columns
    }

    /// The host of each list.
    pub(crate) fn hosts(&self) -> impl Iterator<Item = &str> {
        self.answers.iter().map(|(_, host)| host.as_str())
    }

    /// The place among the lists of this answer's list. None: it is not packed, or the cluster cannot read its pack.
    pub(crate) fn list_of_answer(&self, answer: usize) -> Option<usize> {
        self.answers
            .binary_search_by_key(&answer, |(answer, _)| *answer)
            .ok()
    }

    /// Appends the rows of one list, up to the limit of a result. Returns whether all of them fit.
    pub(crate) fn unpack(&self, list: usize, rows: &mut Vec<Row>) -> std::result::Result<bool, Invalid> {
        let (host, list) = (&self.answers[list].1, &self.pack.lists[list]);
        let mut numbers = pack::decode_numbers(&list.numbers)?.into_iter();
        for index in list.indexes() {
            if rows.len() >= RESULT_ROWS_MAX {
                return Ok(false);
            }
            let line = self.pack.line(index)?;
            let numbers = &Vec::from_iter(numbers.by_ref().take(pack::count_holes(line)));
            rows.push(
                PackedRow {
                    host,
                    index,
                    line,
                    numbers,
                }
                .parse()?,
            );
        }
        Ok(true)
    }

    /// Passes each row to `visit`, with the place of its list and the verdict of `judge`, which reads only `columns`.
    pub(crate) fn scan<T>(
        &self,
        columns: &[String],
        judge: impl FnMut(&Row) -> T,
        mut visit: impl FnMut(usize, PackedRow<'_>, &T),
    ) {
        let mut scanner = Scanner::new(&self.pack, columns, judge);
        for (at, (host, list)) in self.hosts().zip(&self.pack.lists).enumerate() {
            scanner
                .scan(host, list, |row, verdict| visit(at, row, verdict))
                .expect("the loader has checked each row");
        }
    }
}

impl<'a> Loader<'a> {
    fn new(filter: &'a Filter, group_by: &'a [String], with_numbers: bool) -> Self {
        Loader {
            filter,
            group_by,
            varying_left: RESULT_ROWS_MAX,
            with_numbers,
            builder: Builder::default(),
            lists: BTreeMap::new(),
            columns: Row::new(),
        }
    }

    fn add(&mut self, page: &Pack, answers: &mut [Answer]) {
        let lists = BTreeMap::from_iter(page.lists.iter().map(|list| (list.sha256.as_str(), list)));
        let (filter, tested) = (self.filter, self.filter.tested_columns());
        let mut scanner = Scanner::new(page, &tested, |row| filter.holds(row));
        let mut copied = vec![None; page.lines.len()];
        for (at, answer) in answers.iter_mut().enumerate() {
            let Some(list) = list_of(answer).and_then(|name| lists.get(name)) else {
                continue;
            };
            let (mut kept, mut numbers, mut lost) = (List::default(), Vec::new(), None);
            let scanned = scanner.scan(&answer.agent_id, list, |row, holds| match holds {
                Ok(true) => match copied[row.index].get_or_insert_with(|| self.copy(row)) {
                    Ok(line) if line.is_varying && self.varying_left == 0 => {
                        lost.get_or_insert_with(too_many_rows);
                    }
                    Ok(line) if line.numbers == row.numbers.len() => {
                        self.varying_left -= usize::from(line.is_varying);
                        kept.push(line.index);
                        numbers.extend_from_slice(row.numbers);
                    }
                    Ok(_) => lost = Some("a row lacks its numbers".to_owned()),
                    Err(why) => lost = Some(why.clone()),
                },
                Ok(false) => {}
                Err(why) => lost = Some(condition_failed(why)),
            });
            answer.note_lost_rows(scanned.err().map(|error| error.to_string()).or(lost));
            kept.numbers = pack::encode_numbers(&numbers);
            self.lists.insert(at, (answer.agent_id.clone(), kept));
        }
    }

    /// Keeps a row's line, or says why it is lost.
    fn copy(&mut self, row: PackedRow<'_>) -> std::result::Result<KeptLine, String> {
        if self.builder.pack().lines.len() >= RESULT_ROWS_MAX {
            return Err(too_many_rows());
        }
        // If each hole is a whole value, a line that parses with one number parses with all.
        pack::count_lines(row.line).map_err(|error| error.to_string())?;
        let sample = row.sample(1).map_err(|error| error.to_string())?;
        let named = Vec::from_iter(self.filter.columns().map(str::to_owned));
        let is_varying = scan::is_fixed(row, &sample, self.group_by) != Ok(true);
        // Only a host that puts a number into a text column needs numbers that were not fetched.
        let needs_numbers = self.with_numbers || scan::is_fixed(row, &sample, &named) != Ok(true);
        self.columns
            .extend(sample.into_iter().map(|(name, _)| (name, Value::Null)));
        let needed = if needs_numbers {
            pack::count_holes(row.line)
        } else {
            0
        };
        Ok(KeptLine {
            index: self.builder.add_line(row.line),
            numbers: needed,
            is_varying,
        })
    }

    /// Makes a gap of each list that is still missing.
    fn give_up(&mut self, answers: &mut [Answer], why: &str) {
        for (at, answer) in answers
            .iter_mut()
            .enumerate()
            .filter(|(_, answer)| list_of(answer).is_some())
        {
            self.lists.entry(at).or_insert_with(|| {
                answer.note_lost_rows(Some(format!("the rows could not be read: {why}")));
                (answer.agent_id.clone(), List::default())
            });
        }
    }

    fn finish(self) -> PackedRows {
        let (answers, lists): (_, Vec<_>) = self
            .lists
            .into_iter()
            .map(|(at, (host, list))| ((at, host), list))
            .unzip();
        PackedRows {
            count: lists.iter().map(|list| list.indexes().count()).sum(),
            pack: Pack {
                lists,
                ..self.builder.finish()
            },
            answers,
            columns: self.columns,
        }
    }
}

/// The hash of an answer's list, if all its rows are only there.
fn list_of(answer: &Answer) -> Option<&str> {
    let has_no_rows = answer.output["rows"].as_array()?.is_empty();
    answer.output["whole_list"]["sha256"]
        .as_str()
        .filter(|name| has_no_rows && name.len() == 64)
}
